/** Operations on lists of files that copy a list only if it changes: each copy of a million files takes 10 MB. */

/** The items that pass a test; the list itself if all do. */
export function only<Item, Passed extends Item>(
  items: readonly Item[],
  test: (item: Item) => item is Passed,
): readonly Passed[];
export function only<Item>(items: readonly Item[], test: (item: Item) => boolean): readonly Item[];
export function only<Item>(items: readonly Item[], test: (item: Item) => boolean): readonly Item[] {
  return items.every(test) ? items : items.filter(test);
}

/** One list after the other; one of them itself if the other is empty. */
export function joined<Item>(first: readonly Item[], second: readonly Item[]): readonly Item[] {
  return first.length === 0 ? second : second.length === 0 ? first : first.concat(second);
}
