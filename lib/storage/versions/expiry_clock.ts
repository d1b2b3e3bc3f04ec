/**
 * The age of versions and staged files.
 *
 * A store can measure only the time for which it runs. If the date has advanced by more, it was stopped or suspended, or
 * a clock is wrong, and it cannot tell which. So it records the last date that it has seen, and each such **jump**. An
 * age is the time since a date, with three exceptions:
 *
 * 1. The longest jump since then does not count. So one wrong clock makes nothing older than it is.
 * 2. Any other jump counts for at most two weeks. So versions also expire on a laptop that is rarely on.
 * 3. A jump of more than three months does not count at all: a clock may be wrong by other years at each start.
 *
 * If the clock is set back, the jumps beyond its new date are taken back.
 */
import { ignoring } from "../../runtime/errors.ts";
import type { VersionOptions } from "./version_rules.ts";

const hourMs = 60 * 60 * 1000;

/** The shortest jump, in milliseconds. */
const jumpMsMin = 60 * 1000;

/** The most time for which a jump counts, and the longest jump that counts; in milliseconds. */
const countedMsMax = 14 * 24 * hourMs;
const countedJumpMsMax = 90 * 24 * hourMs;

/** How many jumps are recorded. Beyond that, the shortest one counts as running time. */
const jumpsMax = 64;

/** How often the last date is saved, in milliseconds. After a crash, the time since then is part of a jump. */
const saveMs = hourMs;

/** The space for the record, in bytes. */
export const clockFileBytes = 4096;

/** The dates before and after a jump ahead, in milliseconds since 1970. */
type Jump = readonly [from: number, to: number];

/** The record of a clock. */
interface Timeline {
  /** The last date that it has shown. */
  readonly seen: number;
  /** The newest is first. */
  readonly jumps: readonly Jump[];
}

/** Keeps the record for the next start. */
export interface ClockFile {
  readonly text: string | undefined;
  write(text: string): void;
}

/** The past of a store on disk. */
export interface ClockPast {
  readonly file: ClockFile;
  /** The last date at which the store is known to have run, if the file has none; absent for a new store. */
  readonly seen?: number | undefined;
}

/** The expiry clock of one store. All dates are in milliseconds since 1970. */
export class ExpiryClock {
  readonly #date: () => number;
  readonly #now: () => number;
  readonly #file: ClockFile | undefined;
  #seen: number;
  #jumps: readonly Jump[];
  /** When `#seen` was read, and when it was last saved, by the monotonic clock. */
  #seenAt: number;
  #savedAt = -Infinity;
  /** The record before the clock was set back, until something gets its date from the clock. */
  #beforeSetBack: Timeline | undefined;

  constructor({ date = Date.now, now = () => performance.now() }: VersionOptions, past?: ClockPast) {
    [this.#date, this.#now, this.#file] = [date, now, past?.file];
    const { seen, jumps } = decodeTimeline(past?.file.text) ?? { seen: past?.seen ?? date(), jumps: [] };
    [this.#seen, this.#jumps, this.#seenAt] = [seen, jumps, now()];
    this.#read();
  }

  /** Returns the date for something that begins to age now. */
  begin(): number {
    const date = this.#read();
    this.#beforeSetBack = undefined;
    return date;
  }

  /** The latest date that has an age of so many milliseconds. */
  dateAgo(ageMs: number): number {
    for (const { from, to, age } of this.#runs()) if (ageMs - age <= to - from) return to - Math.max(0, ageMs - age);
    return -Infinity;
  }

  /** When a date will have an age of so many milliseconds, if the store keeps running. */
  dateWithAge(date: number, ageMs: number): number {
    const run = [...this.#runs()].findLast(({ to }) => date <= to);
    if (run === undefined) return date + ageMs;
    // A date within a jump has the age of its end.
    return this.#seen + ageMs - (run.age + run.to - Math.max(date, run.from));
  }

  /** Saves the last date. Call this when the store is closed. */
  save(): void {
    this.#savedAt = -Infinity;
    this.#read();
  }

  /** The times between the jumps, the newest first, each with the age of its end. */
  *#runs(): Generator<{ readonly from: number; readonly to: number; readonly age: number }> {
    let [to, age, longest] = [this.#read(), 0, 0];
    for (const [before, from] of this.#jumps) {
      yield { from, to, age };
      const counted = from - before > countedJumpMsMax ? 0 : Math.min(from - before, countedMsMax);
      age += to - from + Math.min(counted, longest);
      [to, longest] = [before, Math.max(counted, longest)];
    }
    yield { from: -Infinity, to, age };
  }

  /** Reads the date, and records it. */
  #read(): number {
    const [date, now] = [this.#date(), this.#now()];
    const expected = Math.round(this.#seen + now - this.#seenAt);
    const isSet = Math.abs(date - expected) > jumpMsMin;
    if (isSet) this.#handleSet({ from: expected, to: date });
    [this.#seen, this.#seenAt] = [date, now];
    if (isSet || now - this.#savedAt >= saveMs) {
      this.#savedAt = now;
      this.#file?.write(JSON.stringify({ seen: date, jumps: this.#jumps } satisfies Timeline));
    }
    return date;
  }

  #handleSet({ from, to }: { readonly from: number; readonly to: number }): void {
    const earlier = this.#beforeSetBack;
    if (to < from) {
      this.#beforeSetBack ??= { seen: from, jumps: this.#jumps };
      this.#jumps = this.#jumps.filter(([start]) => start < to).map(([start, end]) => [start, Math.min(end, to)]);
    } else if (earlier !== undefined && earlier.seen <= to) {
      // A machine without a battery starts in the past each time. Its versions would never get older.
      this.#beforeSetBack = undefined;
      this.#jumps = withJump(earlier.jumps, [earlier.seen, to]);
    } else this.#jumps = withJump(this.#jumps, [from, to]);
  }
}

function withJump(older: readonly Jump[], jump: Jump): readonly Jump[] {
  if (older.length < jumpsMax) return [jump, ...older];
  const lengths = older.map(([from, to]) => to - from);
  return [jump, ...older.toSpliced(lengths.lastIndexOf(Math.min(...lengths)), 1)];
}

/** The file has a checksum, so its text is one that {@linkcode ExpiryClock} has written. */
function decodeTimeline(text = ""): Timeline | undefined {
  return ignoring([SyntaxError], () => JSON.parse(text));
}
