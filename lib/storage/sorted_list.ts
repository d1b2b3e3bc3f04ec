/** Sorted lists, for the records that are in memory. */
import type { ScanOptions } from "./store.ts";
import { compareName } from "./store_rules.ts";

/** The most items in a part of a list: to add an item moves only those of its part. */
const partItemsMax = 512;

/** A list of items that are all different, in the order of a function. The list must not change while it is read. */
export class SortedList<Key, Item extends Key = Key> {
  readonly #compare: (a: Key, b: Key) => number;
  /** All items in order. No part is empty. */
  readonly #parts: Item[][];

  constructor(compare: (a: Key, b: Key) => number, items: Iterable<Item> = []) {
    this.#compare = compare;
    const sorted = [...items].sort(compare);
    const count = Math.ceil(sorted.length / partItemsMax);
    this.#parts = Array.from({ length: count }, (_, i) => sorted.slice(i * partItemsMax, (i + 1) * partItemsMax));
  }

  /** Adds an item that is not in the list. */
  add(item: Item): void {
    const at = Math.min(this.#partOf(item), this.#parts.length - 1);
    const part = this.#parts[at];
    if (part === undefined) {
      this.#parts.push([item]);
      return;
    }
    part.splice(this.#indexIn(part, item), 0, item);
    if (part.length > partItemsMax) {
      this.#parts.splice(at + 1, 0, part.splice(partItemsMax >> 1));
    }
  }

  /** Removes an item that is in the list. */
  remove(item: Item): void {
    const at = this.#partOf(item);
    const part = this.#parts[at] ?? [];
    part.splice(this.#indexIn(part, item), 1);
    if (part.length === 0) this.#parts.splice(at, 1);
  }

  /** The items from a key on. */
  *from(start: Key): Generator<Item, void> {
    const first = this.#partOf(start);
    for (let at = first; at < this.#parts.length; at++) {
      const part = this.#parts[at] ?? [];
      for (let i = at === first ? this.#indexIn(part, start) : 0; i < part.length; i++) {
        const item = part[i];
        if (item !== undefined) yield item;
      }
    }
  }

  /** The items before a key, the last one first. */
  *before(end: Key): Generator<Item, void> {
    const last = this.#partOf(end);
    for (let at = last; at >= 0; at--) {
      const part = this.#parts[at] ?? [];
      for (let i = (at === last ? this.#indexIn(part, end) : part.length) - 1; i >= 0; i--) {
        const item = part[i];
        if (item !== undefined) yield item;
      }
    }
  }

  /** The first part that does not end before a key. */
  #partOf(key: Key): number {
    return firstIndex(this.#parts.length, (at) => {
      const last = this.#parts[at]?.at(-1);
      return last === undefined || this.#compare(last, key) >= 0;
    });
  }

  /** The index of the first item of a part that is not before a key. */
  #indexIn(part: readonly Item[], key: Key): number {
    return firstIndex(part.length, (i) => {
      const item = part[i];
      return item === undefined || this.#compare(item, key) >= 0;
    });
  }
}

/**
 * The first index below `length` for which `isAfter` is true; then it is for all that follow. `length` if there is
 * none.
 */
export function firstIndex(length: number, isAfter: (index: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAfter(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

export type NameRange = Pick<ScanOptions, "prefix" | "after">;

/** Names in the order of their bytes. */
export class SortedNames extends SortedList<string> {
  constructor(names: Iterable<string> = []) {
    // The order of UTF-16 units is almost the same, and much quicker to find.
    super(compareName, [...names].sort());
  }

  /** The names with a prefix and after a name. */
  *within({ prefix = "", after = "" }: NameRange): Generator<string, void> {
    for (const name of this.from(compareName(after, prefix) > 0 ? after : prefix)) {
      if (!name.startsWith(prefix)) return;
      if (name !== after) yield name;
    }
  }
}
