/** A cache that is limited by the bytes of its entries. */

/** Approximate size of an entry without its value, in bytes. */
const entryBytes = 1024;

/**
 * A cache with a limit in bytes. It evicts entries with the second-chance algorithm (CLOCK; Corbató 1968): it removes
 * the oldest entry, unless that was used since it was last checked.
 */
export class ByteCache<Value> {
  readonly #bytesMax: number;
  /** In the order in which they are checked for eviction. */
  readonly #entries = new Map<string, { value: Value; bytes: number; isUsed: boolean }>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The size of all entries, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  get(key: string): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    entry.isUsed = true;
    return entry.value;
  }

  /** Keeps a value, unless it is too large for the cache. */
  set(key: string, value: Value, bytes: number): void {
    this.delete(key);
    const cost = bytes + 2 * key.length + entryBytes;
    if (cost > this.#bytesMax) return;
    this.#makeSpace(cost);
    this.#entries.set(key, { value, bytes: cost, isUsed: false });
    this.#bytes += cost;
  }

  delete(key: string): void {
    this.#bytes -= this.#entries.get(key)?.bytes ?? 0;
    this.#entries.delete(key);
  }

  /** Evicts entries until there is space. The loop ends, because each entry gets only one second chance. */
  #makeSpace(bytes: number): void {
    for (const [key, entry] of this.#entries) {
      if (this.#bytes + bytes <= this.#bytesMax) return;
      this.delete(key);
      if (!entry.isUsed) continue;
      entry.isUsed = false;
      this.#entries.set(key, entry);
      this.#bytes += entry.bytes;
    }
  }
}
