import { LRUCache } from "lru-cache";

/**
 * A map that cannot grow beyond a limit, for caches and for things that clients can make without end. If it is full,
 * `set` drops the entry that was set or read longest ago.
 */
export class BoundedMap<Key extends string | number, Value extends NonNullable<unknown>> extends LRUCache<Key, Value> {
  constructor(sizeMax: number) {
    // The option `max` would allocate all entries at once.
    super({ maxSize: sizeMax, sizeCalculation: () => 1 });
  }
}
