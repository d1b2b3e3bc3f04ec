/**
 * Gaps: the versions that a store has dropped, or never had. An undo needs them to tell a new file from one whose
 * earlier version is gone. **A dropped version is a gap only in the history of its own file.**
 *
 * All times are the ends of versions, in milliseconds since 1970.
 */
import type { ListedGaps } from "../../protocol/requests.ts";

/** How many files with gaps are known by name. Beyond that, the older half counts as a gap of all files. */
const gapNamesMax = 10_000;

/** A set of gaps. */
export class Gaps {
  /** Any version that ended up to this time may be missing. */
  #until: number;
  /** The same for single files. */
  readonly #files = new Map<string, number>();
  #latest = 0;

  constructor({ until, files = [] }: ListedGaps) {
    this.#until = until;
    for (const { name, until } of files) this.add(until, name);
  }

  /** The time from which no version is missing. */
  get completeFrom(): number {
    return Math.max(this.#until, this.#latest);
  }

  /** The time up to which versions of this file may be missing; without a name, versions of any file. */
  until(name?: string): number {
    return Math.max(this.#until, name === undefined ? 0 : this.#files.get(name) ?? 0);
  }

  /** Adds a gap of one file, or of all files. */
  add(until: number, name?: string): void {
    if (until <= this.until(name)) return;
    if (name === undefined) return void (this.#until = until);
    this.#files.set(name, until);
    this.#latest = Math.max(this.#latest, until);
    if (this.#files.size <= gapNamesMax) return;
    this.#until = this.list(gapNamesMax / 2).until;
    for (const [name, until] of this.#files) if (until <= this.#until) this.#files.delete(name);
  }

  /** Lists the gaps, with the names of the latest `limit` files. */
  list(limit = gapNamesMax): Required<ListedGaps> {
    const files = [...this.#files].map(([name, until]) => ({ name, until })).filter(({ until }) => until > this.#until)
      .sort((a, b) => b.until - a.until);
    return { until: files[limit]?.until ?? this.#until, files: files.slice(0, limit) };
  }

  /** Whether each gap of another set is in this one. */
  includes(other: Gaps): boolean {
    return other.#until <= this.#until && other.#files.entries().every(([name, until]) => until <= this.until(name));
  }

  /** The gaps that are in either set. */
  plus(other: Gaps): Gaps {
    return this.#combine(other, Math.max);
  }

  /** The gaps that are in both sets. */
  sharedWith(other: Gaps): Gaps {
    return this.#combine(other, Math.min);
  }

  #combine(other: Gaps, choose: (a: number, b: number) => number): Gaps {
    const gaps = new Gaps({ until: choose(this.#until, other.#until) });
    for (const name of [...this.#files.keys(), ...other.#files.keys()]) {
      gaps.add(choose(this.until(name), other.until(name)), name);
    }
    return gaps;
  }
}

/** The gaps of one open store. */
export class MissingVersions {
  /** The gaps that the store had at its start, or after it last fetched versions. Another server may fill them. */
  unreceived: Gaps;
  /** The versions that it has dropped since its start. */
  #dropped = new Gaps({ until: 0 });
  /** The same before the running transaction, if there is one. */
  #committed: Gaps | undefined;

  constructor(unreceived: Gaps) {
    this.unreceived = unreceived;
  }

  /** Notes that a version of one file, or all versions, were dropped up to a time. */
  noteDropped(until: number, name?: string): void {
    if (until <= this.#dropped.until(name)) return;
    if (this.#dropped === this.#committed) this.#dropped = this.#dropped.plus(new Gaps({ until: 0 }));
    this.#dropped.add(until, name);
  }

  /** Calls `transaction`. If it is rolled back, the versions that it has dropped are no gaps. */
  during<Result>(transaction: () => Result): Result {
    const committed = this.#committed = this.#dropped;
    try {
      return transaction();
    } catch (error) {
      this.#dropped = committed;
      throw error;
    } finally {
      this.#committed = undefined;
    }
  }

  get all(): Gaps {
    return this.unreceived.plus(this.#dropped);
  }

  /** See {@linkcode Gaps.completeFrom}. */
  get completeFrom(): number {
    return Math.max(this.unreceived.completeFrom, this.#dropped.completeFrom);
  }

  /** Whether the latest gap of this one file ends at a time. */
  endsAt(time: number, name: string): boolean {
    return time === this.until(name) && time > this.until();
  }

  /** See {@linkcode Gaps.until}. */
  until(name?: string): number {
    return Math.max(this.unreceived.until(name), this.#dropped.until(name));
  }
}
