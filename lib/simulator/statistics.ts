/** Counts the faults that a simulation has injected, and the situations that it has reached. */

/** The situations that some seeds must reach. If no seed reaches one, the simulator has a bug. */
export const situations = [
  "a server joins while others join",
  "a server joins while a write is in flight",
  "a server finds no previous server",
  "a ring of one serves",
  "a dead server is removed from the circle",
  "a live server that is said to be dead denies it",
  "a server returns at its old address",
  "a server returns at a new address",
  "a server is told the new address of another one",
  "a server dies in the middle of a step",
  "a server leaves in time",
  "a lost server is forgotten",
  "a write is refused before it is stored",
  "a creator dies with a write in flight",
  "a connection breaks",
  "several writes share one message",
  "a write is sent again in a message of its own",
  "a write is superseded",
  "a write lacks its body",
  "a body is fetched",
  "no server has a body",
  "a body is sent on from another server",
  "a large file is put",
  "a large body is sent ahead of its record",
  "there is no room for a large body",
  "a circle is sent again",
  "a GET asks all servers",
  "a GET is answered 200",
  "a GET is answered 404",
  "a PUT is answered 200",
  "a PUT is answered 201",
  "a DELETE is answered 200",
  "a DELETE is answered 404",
  "a GET is answered 503",
  "a write is answered 504",
  "a write is answered 507",
  "a conditional write is done",
  "a conditional write is refused",
  "a version is added before another one",
  "a lock is taken",
  "there is no room for a write",
  "a write is acknowledged with fewer copies",
  "a GC is answered 200",
  "a GC is answered 409",
  "a tombstone is dropped",
  "a file is purged",
  "a body is missing on the disk",
  "a damaged file is recovered",
  "the ring is one again in time after a partition",
  "a server stops as its disk fails",
  "a slow server is not declared dead too early",
  "a message takes another way around a broken link",
  "a client gets no answer",
  "a client tries again",
  "a change of several files is done",
  "a change of several files is refused",
  "a server hears of a first file that it has not stored",
  "a lone server is asked for a private file that it lacks",
  "a server with a closed port answers a visitor",
] as const;

/** One of {@linkcode situations}. */
export type Situation = typeof situations[number];

/** The counts as plain data. */
export interface Counts {
  readonly faults: readonly (readonly [string, number])[];
  readonly reached: readonly (readonly [Situation, number])[];
}

/** Counts how often each fault and each situation has happened. */
export class Statistics implements Counts {
  readonly #faults = new Map<string, number>();
  readonly #situations = new Map<Situation, number>();

  /** The faults and their counts, ordered by name. */
  get faults(): readonly (readonly [string, number])[] {
    return [...this.#faults].sort(([a], [b]) => a < b ? -1 : 1);
  }

  /** All situations and their counts. */
  get reached(): readonly (readonly [Situation, number])[] {
    return situations.map((situation) => [situation, this.#situations.get(situation) ?? 0]);
  }

  countFault(kind: string, by = 1): void {
    this.#faults.set(kind, (this.#faults.get(kind) ?? 0) + by);
  }

  countSituation(situation: Situation, by = 1): void {
    this.#situations.set(situation, (this.#situations.get(situation) ?? 0) + by);
  }

  /** Adds the counts of another simulation. */
  add(other: Counts): void {
    for (const [kind, count] of other.faults) this.countFault(kind, count);
    for (const [situation, count] of other.reached) this.countSituation(situation, count);
  }
}
