/** Runs many requests, a few at a time. */

/**
 * How many requests run at the same time. The browser allows six connections to a server, and the stream of events
 * needs one.
 */
export const parallelMax = 3;

/**
 * Calls `act` for each item, and waits for all. Throws the first error at once, without stopping the calls that are
 * under way.
 *
 * @template Item
 * @param {readonly Item[]} items
 * @param {(item: Item) => Promise<void>} act
 */
export async function inParallel(items, act) {
  // The workers share one iterator, so each item is taken once.
  const left = items.values();
  const work = async () => {
    for (const item of left) await act(item);
  };
  await Promise.all(Array.from({ length: parallelMax }, work));
}
