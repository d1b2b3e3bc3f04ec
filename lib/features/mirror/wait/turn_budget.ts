/**
 * Limits how many new files one turn takes up. So the first files travel before the last are read, a turn is short, and
 * only a few thousand files have a step in memory. Files that were found at different times do not wait for each other.
 */

/** How many new files are planned ahead of their transfers. */
export const plannedFilesMax = 2500;

/**
 * How many new files of the folder that were found together are hashed in a turn: at least this number, or an eighth of
 * all.
 */
const hashedMin = 1000;

/** A file counts once more for each so many bytes that are hashed. */
const hashedBytes = 64 * 1024;

/** The work of a mirror at the beginning of a turn. */
export interface Workload {
  /** The names that may have changed in the folder. */
  readonly changedCount: number;
  /** The files that wait for their transfer, or are in one. */
  readonly transferCount: number;
  /** Whether deletions in the folder wait. Any new file may be a renamed one, so these wait for all hashes. */
  readonly hasGone: boolean;
}

/** The budget of one turn. */
export class TurnBudget {
  /** Whether the files that earlier turns have left over stay so, as enough others wait for their transfers. */
  readonly isCrowded: boolean;
  readonly #hasGone: boolean;
  readonly #hashedMax: number;
  readonly #downloadsMax: number;
  /** The hashed files, by the times at which they were found. */
  readonly #hashed = new Map<number, number>();
  /** The planned downloads: of files that were left over, and of those that the ring has just reported. */
  readonly #downloads = { leftOver: 0, fresh: 0 };

  /** Without a workload, there is no limit. */
  constructor(load?: Workload) {
    const { changedCount = Infinity, transferCount = 0, hasGone = true } = load ?? {};
    this.isCrowded = transferCount >= plannedFilesMax;
    this.#hasGone = hasGone;
    this.#hashedMax = Math.min(Math.max(hashedMin, changedCount / 8), hasGone ? Infinity : plannedFilesMax);
    this.#downloadsMax = load === undefined ? Infinity : plannedFilesMax;
  }

  /** Whether a file of the folder that was left over has to wait again. */
  delaysHash(foundAt: number): boolean {
    return (this.isCrowded && !this.#hasGone) || (this.#hashed.get(foundAt) ?? 0) >= this.#hashedMax;
  }

  /** Returns whether a file of this size may be hashed. */
  spendHash(foundAt: number, size: number): boolean {
    const spent = this.#hashed.get(foundAt) ?? 0;
    if (spent >= this.#hashedMax) return false;
    this.#hashed.set(foundAt, spent + 1 + size / hashedBytes);
    return true;
  }

  /** Whether a file of the ring that was left over may still be planned. */
  get admitsLeftOver(): boolean {
    return !this.isCrowded && this.#downloads.leftOver < this.#downloadsMax;
  }

  /** Returns whether a new file of the ring may be planned. */
  spendDownload(kind: "leftOver" | "fresh"): boolean {
    return (kind === "fresh" || this.admitsLeftOver) && this.#downloads[kind]++ < this.#downloadsMax;
  }
}
