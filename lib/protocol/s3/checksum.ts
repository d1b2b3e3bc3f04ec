/**
 * Checksums that clients of S3 send with a body: CRC32, CRC32C, CRC64NVME, SHA1 and SHA256.
 *
 * Node has all but CRC32C and CRC64NVME. These read eight bytes at a time, with eight tables ("slicing-by-8": Kounavis
 * and Berry, "A systematic approach to building high performance software-based CRC generators", 2005).
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { type Algorithm, algorithms } from "../records/facts.ts";

export type { Algorithm };

/** Finds an algorithm by its name; `undefined` if the name is unknown. */
export function algorithmOf(name: string | undefined): Algorithm | undefined {
  return algorithms.find((algorithm) => algorithm === name?.toUpperCase());
}

/** A checksum that is computed while a body arrives. */
export interface Checksum {
  update(bytes: Uint8Array): void;
  /** The checksum in base64. Call this once, at the end. */
  digest(): string;
}

/** Begins a checksum. */
export function createChecksum(algorithm: Algorithm): Checksum {
  if (algorithm === "SHA1" || algorithm === "SHA256") {
    const hash = createHash(algorithm.toLowerCase());
    return { update: (bytes) => void hash.update(bytes), digest: () => hash.digest("base64") };
  }
  if (algorithm === "CRC32") {
    let sum = 0;
    return { update: (bytes) => void (sum = crc32(bytes, sum)), digest: () => encodeWords(sum) };
  }
  return algorithm === "CRC32C" ? new Crc32c() : new Crc64();
}

/** How many tables there are, and so how many bytes are read at a time. */
const tableCount = 8;

/** The reflected polynomials, with their lower 32 bits in `low`. */
const crc32cPolynomial = { low: 0x82f63b78, high: 0 };
const crc64Polynomial = { low: 0xac4bc9b5, high: 0x9a6c9329 };

/** 64 bits for each byte in each of eight places; CRC32C needs only the lower half. */
interface Tables {
  readonly low: Uint32Array;
  readonly high: Uint32Array;
}

function makeTables(polynomial: { readonly low: number; readonly high: number }): Tables {
  const low = new Uint32Array(256 * tableCount);
  const high = new Uint32Array(256 * tableCount);
  for (let byte = 0; byte < 256; byte++) {
    let [l, h] = [byte, 0];
    for (let bit = 0; bit < 8; bit++) {
      const isOdd = (l & 1) === 1;
      l = (l >>> 1) | (h << 31);
      h >>>= 1;
      if (isOdd) [l, h] = [l ^ polynomial.low, h ^ polynomial.high];
    }
    [low[byte], high[byte]] = [l, h];
  }
  for (let at = 256; at < low.length; at++) {
    const [l, h] = [low[at - 256] ?? 0, high[at - 256] ?? 0];
    low[at] = ((l >>> 8) | (h << 24)) ^ (low[l & 0xff] ?? 0);
    high[at] = (h >>> 8) ^ (high[l & 0xff] ?? 0);
  }
  return { low, high };
}

/** Computed at the first use, because few clients need these checksums. */
let crc32cTables: Tables | undefined;
let crc64Tables: Tables | undefined;

class Crc32c implements Checksum {
  readonly #tables = (crc32cTables ??= makeTables(crc32cPolynomial)).low;
  #sum = ~0;

  update(bytes: Uint8Array): void {
    const table = this.#tables;
    let sum = this.#sum;
    let at = 0;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (; at + 8 <= bytes.length; at += 8) {
      const a = sum ^ view.getUint32(at, true);
      const b = view.getUint32(at + 4, true);
      sum = table[1792 + (a & 0xff)]! ^ table[1536 + (a >>> 8 & 0xff)]! ^
        table[1280 + (a >>> 16 & 0xff)]! ^ table[1024 + (a >>> 24)]! ^
        table[768 + (b & 0xff)]! ^ table[512 + (b >>> 8 & 0xff)]! ^
        table[256 + (b >>> 16 & 0xff)]! ^ table[b >>> 24]!;
    }
    for (; at < bytes.length; at++) sum = (sum >>> 8) ^ table[(sum ^ bytes[at]!) & 0xff]!;
    this.#sum = sum;
  }

  digest(): string {
    return encodeWords(~this.#sum);
  }
}

class Crc64 implements Checksum {
  readonly #tables = crc64Tables ??= makeTables(crc64Polynomial);
  #low = ~0;
  #high = ~0;

  update(bytes: Uint8Array): void {
    const { low, high } = this.#tables;
    let [l, h] = [this.#low, this.#high];
    let at = 0;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    for (; at + 8 <= bytes.length; at += 8) {
      const a = l ^ view.getUint32(at, true);
      const b = h ^ view.getUint32(at + 4, true);
      const [a0, a1, a2, a3] = [a & 0xff, a >>> 8 & 0xff, a >>> 16 & 0xff, a >>> 24];
      const [b0, b1, b2, b3] = [b & 0xff, b >>> 8 & 0xff, b >>> 16 & 0xff, b >>> 24];
      l = low[1792 + a0]! ^ low[1536 + a1]! ^ low[1280 + a2]! ^ low[1024 + a3]! ^
        low[768 + b0]! ^ low[512 + b1]! ^ low[256 + b2]! ^ low[b3]!;
      h = high[1792 + a0]! ^ high[1536 + a1]! ^ high[1280 + a2]! ^ high[1024 + a3]! ^
        high[768 + b0]! ^ high[512 + b1]! ^ high[256 + b2]! ^ high[b3]!;
    }
    for (; at < bytes.length; at++) {
      const index = (l ^ bytes[at]!) & 0xff;
      l = ((l >>> 8) | (h << 24)) ^ low[index]!;
      h = (h >>> 8) ^ high[index]!;
    }
    [this.#low, this.#high] = [l, h];
  }

  digest(): string {
    return encodeWords(~this.#high, ~this.#low);
  }
}

/** Words of 32 bits in base64, the highest byte first. */
function encodeWords(...words: readonly number[]): string {
  const bytes = Buffer.alloc(4 * words.length);
  words.forEach((word, index) => bytes.writeUInt32BE(word >>> 0, 4 * index));
  return bytes.toString("base64");
}
