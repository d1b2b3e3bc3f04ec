/**
 * The time by which versions and staged files expire.
 *
 * A machine may start with a wrong clock, or get a wrong time, until somebody or something corrects it.
 *
 * 1. This time stands still after a start, and after the clock was set, until the clock has run evenly for an hour. If
 *    the server was really off for 40 days, old versions expire that much later.
 * 2. If the clock jumps ahead by a day or more, it may have been behind: then the versions from before are younger than
 *    their dates. So this time leaves out the jump for as long as versions are kept.
 */
import { keepMsDefault, type VersionOptions } from "./version_rules.ts";

/** How long a clock must run evenly by default until versions expire by it, in milliseconds. */
export const evenMsDefault = 60 * 60 * 1000;

/** A clock was set if it differs by more than this from a monotonic one, in milliseconds. */
const setMsMin = 60 * 1000;

/** The shortest jump that is left out, in milliseconds. A laptop's sleep looks like a jump, too. */
const jumpMsMin = 24 * 60 * 60 * 1000;

/** The times that a clock has shown before and after it jumped ahead, in milliseconds since 1970. */
type Jump = readonly [from: number, to: number];

/** A file that keeps the jumps for the next start. */
export interface JumpFile {
  read(): string;
  write(text: string): void;
}

/** The expiry clock of one store. */
export class ExpiryClock {
  readonly #date: () => number;
  readonly #now: () => number;
  readonly #evenMs: number;
  readonly #keepMs: number;
  readonly #file: JumpFile | undefined;
  /** The delta between the two clocks. */
  #offset: number;
  /** When the clock began to run evenly, by the monotonic clock. */
  #evenSince: number;
  #jumps: readonly Jump[];
  #time = 0;

  constructor(options: VersionOptions, file?: JumpFile) {
    const { date = Date.now, now = () => performance.now() } = options;
    [this.#date, this.#now] = [date, now];
    this.#evenMs = options.evenMs ?? evenMsDefault;
    this.#keepMs = options.keepMs ?? keepMsDefault;
    this.#evenSince = now();
    this.#offset = date() - this.#evenSince;
    this.#file = file;
    this.#jumps = decodeJumps(file?.read() ?? "");
  }

  /** Milliseconds since 1970; 0 until the clock has run evenly for the first time. */
  get time(): number {
    const [date, now] = [this.#date(), this.#now()];
    const shiftMs = Math.round(date - now - this.#offset);
    if (Math.abs(shiftMs) > setMsMin) [this.#offset, this.#evenSince] = [date - now, now];
    if (shiftMs >= jumpMsMin && this.#evenMs > 0) this.#noteJump([date - shiftMs, date]);
    if (now - this.#evenSince >= this.#evenMs) {
      this.#time = this.#jumpsAt(date).reduce((time, [from, to]) => time - (to - from), date);
    }
    return Math.min(this.#time, date);
  }

  /** Versions that ended up to this time are too old, in milliseconds since 1970. */
  get oldest(): number {
    // If none are kept, this does not depend on the clock.
    return this.#keepMs === 0 ? this.#date() : this.time - this.#keepMs;
  }

  /** The jumps that count at a time. A jump that was taken back lies in the future. */
  #jumpsAt(date: number): readonly Jump[] {
    return this.#jumps.filter(([, to]) => to - jumpMsMin < date && date < to + this.#keepMs);
  }

  #noteJump(jump: Jump): void {
    const [from] = jump;
    this.#jumps = [...this.#jumpsAt(from), jump];
    this.#file?.write(this.#jumps.map((one) => `${one.join(" ")}\n`).join(""));
  }
}

/** Reads the whole lines of a {@linkcode JumpFile}. */
function decodeJumps(text: string): readonly Jump[] {
  return [...text.matchAll(/^(\d+) (\d+)\n/gm)].map(([, from, to]) => [Number(from), Number(to)]);
}
