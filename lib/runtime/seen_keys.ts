/**
 * Remembers which keys were seen lately, so that a cache can admit an entry only when it is asked for again (the
 * "doorkeeper" of TinyLFU; Einziger, Friedman and Manes 2017).
 *
 * It keeps hashes in a table of a fixed size. A set of the keys themselves would make the garbage collector copy each
 * one.
 */
import { crc32 } from "node:zlib";

/** The hashes of the last keys. A key replaces an earlier one that has the same slot. */
export class SeenKeys {
  readonly #hashes: Uint32Array;

  constructor(slots: number) {
    this.#hashes = new Uint32Array(slots);
  }

  /** Notes a key. Returns whether it was seen before; rarely, this is true for a new key. */
  see(key: string): boolean {
    const hash = crc32(key);
    const slot = hash % this.#hashes.length;
    const isSeen = this.#hashes[slot] === hash;
    this.#hashes[slot] = hash;
    return isSeen;
  }
}
