/**
 * Types for comparisons with other programs: rows of a table, and the code that measures them.
 *
 * A comparison measures its rows in rounds. In each round ring and the peer take turns: one is stopped or
 * idle while the other works. The table shows the medians, and the ratio of ring's median to the peer's.
 */

/** One line of the table. */
export interface Row {
  /** The operation and the measured quantity, without the unit. */
  readonly work: string;
  /** The program or baseline to compare with; absent if only ring is measured. */
  readonly peer?: string;
  readonly unit: string;
}

/** The result of one round for a row. */
export interface Pair {
  readonly ours: number;
  /** Absent if the row has no peer. */
  readonly theirs?: number;
}

/** A comparison: one or more rows that are measured together. */
export interface Comparison {
  readonly rows: readonly Row[];
  /** The exact conditions of the comparison, such as copies, fsync and protocol. In Markdown. */
  readonly fairness: string;
  /** The programs that the comparison needs. */
  readonly programs: readonly string[];
  /** The maximum number of rounds, if a round takes long. */
  readonly roundsMax?: number;
  /** Measures every row once. `round` counts from 0; {@linkcode inTurn} uses it to alternate the order. */
  measure(round: number): Promise<ReadonlyMap<Row, Pair>>;
}

/** The results of a row: a number for each round. */
export interface Finding {
  readonly row: Row;
  readonly ours: readonly number[];
  readonly theirs: readonly number[];
  /** The reason why there are no results. */
  readonly missing?: string;
}

/** Runs two measurements one after the other. In odd rounds the second one runs first. */
export async function inTurn<A, B>(
  round: number,
  ours: () => Promise<A>,
  theirs: () => Promise<B>,
): Promise<{ ours: A; theirs: B }> {
  if (round % 2 === 0) return { ours: await ours(), theirs: await theirs() };
  const first = await theirs();
  return { ours: await ours(), theirs: first };
}
