/** Reads histograms in the text format of Prometheus. */

/** A bucket of a histogram: the number of measurements up to a bound. */
export interface Bucket {
  /** The upper bound in the unit of the metric; infinite for the last bucket. */
  readonly bound: number;
  /** The number of measurements up to the bound, including those of all smaller buckets. */
  readonly count: number;
}

/**
 * Returns the buckets of a histogram in their order.
 *
 * @throws {Error} if there is no such histogram.
 */
export function parseBuckets(text: string, name: string): readonly Bucket[] {
  const pattern = new RegExp(`^${name}_bucket\\{le="([^"]+)"\\} (\\d+)$`, "gm");
  const buckets = [...text.matchAll(pattern)].map(([, bound, count]) => ({
    bound: bound === "+Inf" ? Infinity : Number(bound),
    count: Number(count),
  }));
  if (buckets.length === 0) throw new Error(`There is no histogram ${name}`);
  return buckets;
}

/**
 * Returns the bound of the first bucket that contains at least this share of the measurements.
 *
 * @throws {Error} if there are no measurements.
 */
export function quantileOfBuckets(buckets: readonly Bucket[], share: number): number {
  const total = buckets.at(-1)?.count ?? 0;
  const found = buckets.find(({ count }) => count >= share * total);
  if (total === 0 || found === undefined) throw new Error("Nothing was measured");
  return found.bound;
}
