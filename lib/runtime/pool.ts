import pMap, { pMapStop } from "p-map";

/**
 * Calls `act` for every item, for at most `atOnce` of them at a time. After an error it begins no more calls, waits for
 * those that are under way, and throws the first error. `pMap` alone would throw without waiting.
 */
export async function forEachAtOnce<Item>(
  items: Iterable<Item>,
  { atOnce, act }: { readonly atOnce: number; readonly act: (item: Item) => Promise<unknown> },
): Promise<void> {
  const errors: unknown[] = [];
  const attempt = async (item: Item) => void await act(item);
  const next = (item: Item) => errors.length > 0 ? pMapStop : attempt(item).catch((error) => errors.push(error));
  await pMap(items, next, { concurrency: atOnce });
  if (errors.length > 0) throw errors[0];
}
