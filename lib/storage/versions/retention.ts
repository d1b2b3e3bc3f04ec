/** How long a store keeps its versions, and which ones it lacks. The versions on disk and in memory extend this. */
import type { EndedVersion } from "../store.ts";
import { type ClockPast, ExpiryClock } from "./expiry_clock.ts";
import type { LastCopies } from "./last_copies.ts";
import { Gaps, MissingVersions } from "./version_gaps.ts";
import { keepMsDefault, type VersionOptions } from "./version_rules.ts";

/**
 * A version that a store gets later than this after its end counts as ended then, in milliseconds. Clocks differ as
 * much.
 */
const lateMsMin = 60 * 1000;

/** The retention of one store. All times are in milliseconds, and dates are since 1970. */
export class Retention {
  /** How long a version is kept after its end. */
  readonly keepMs: number;
  readonly keepAtLeastMs: number;
  readonly lastCopies: LastCopies | undefined;
  readonly expiry: ExpiryClock;
  /**
   * Any version that ended up to this date may be missing, until another server has sent those of an absence; 0 if none
   * is awaited. The server sets and saves it (`lib/server/repair/missed_versions.ts`). It is kept apart from the other
   * gaps, so that these are still known when it ends.
   */
  absentUntil = 0;
  protected readonly missing: MissingVersions;
  readonly #date: () => number;

  /** `gaps` are those that the store has at its start. */
  constructor(options: VersionOptions & { readonly clockPast?: ClockPast }, gaps: Gaps) {
    this.keepMs = options.keepMs ?? keepMsDefault;
    this.keepAtLeastMs = options.keepAtLeastMs ?? 0;
    this.lastCopies = options.lastCopies;
    this.#date = options.date ?? Date.now;
    this.expiry = new ExpiryClock(options, options.clockPast);
    this.missing = new MissingVersions(gaps);
  }

  get date(): number {
    return this.#date();
  }

  /** Whether versions are kept at all. Then a deleted file always becomes one. */
  get areKept(): boolean {
    return this.keepMs > 0;
  }

  /** Versions that ended up to this date are too old to be kept. */
  get oldest(): number {
    return this.expiry.dateAgo(this.keepMs);
  }

  /** When a version with this end will be too old, if the store keeps running. */
  keptUntil(ended: number): number {
    return this.expiry.dateWithAge(ended, this.keepMs);
  }

  /** The versions that the store may lack. */
  get gaps(): Gaps {
    return this.settledGaps.plus(new Gaps({ until: this.absentUntil }));
  }

  /** The same without {@linkcode absentUntil}. */
  get settledGaps(): Gaps {
    return this.missing.all.plus(new Gaps({ until: this.oldest }));
  }

  /** Any version that ended up to this date may be missing, whatever gaps are recorded. */
  get unknownUntil(): number {
    return Math.max(this.oldest, this.absentUntil);
  }

  /** Whether the store may lack a version of a file that ended at this date. */
  mayLack(ended: number, name: string): boolean {
    return ended <= this.unknownUntil || ended <= this.missing.until(name);
  }

  /**
   * Moves the end of a version that a write has just made to the present, if that is much later: the store was away, or
   * the clock of the newer record was behind. So every version is kept for the whole time.
   */
  received(version: EndedVersion): EndedVersion {
    const date = this.expiry.begin();
    return date - version.ended > lateMsMin ? { ...version, ended: Math.floor(date) } : version;
  }
}
