import { LRUCache } from "lru-cache";

/** Approximate size of an entry without its value, in bytes. */
const entryBytes = 1024;

/** A cache with a limit in bytes. It evicts the entries that were used longest ago. */
export class ByteCache<Value extends NonNullable<unknown>> extends LRUCache<string, Value> {
  constructor(bytesMax: number) {
    super({ maxSize: bytesMax });
  }

  /** Keeps a value of so many bytes, unless it is too large for the cache. */
  keep(key: string, value: Value, bytes: number): void {
    this.set(key, value, { size: bytes + 2 * key.length + entryBytes });
  }
}
