/**
 * Checksums that clients of S3 send with a body: CRC32, CRC32C, CRC64NVME, SHA1 and SHA256.
 *
 * Node has all but CRC32C and CRC64NVME, which come from `hash-wasm`.
 */
import { createCRC32, createCRC64, type IHasher } from "hash-wasm";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { type Algorithm, algorithms } from "../../protocol/records/facts.ts";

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
export async function createChecksum(algorithm: Algorithm): Promise<Checksum> {
  if (algorithm === "SHA1" || algorithm === "SHA256") {
    const hash = createHash(algorithm.toLowerCase());
    return { update: (bytes) => void hash.update(bytes), digest: () => hash.digest("base64") };
  }
  if (algorithm === "CRC32") {
    let sum = 0;
    const digest = () => Buffer.from(sum.toString(16).padStart(8, "0"), "hex").toString("base64");
    return { update: (bytes) => void (sum = crc32(bytes, sum)), digest };
  }
  const hasher = await (hashers[algorithm] ??= createHashers[algorithm]());
  let state = hasher.init().save();
  return {
    update: (bytes) => void (state = hasher.load(state).update(bytes).save()),
    digest: () => Buffer.from(hasher.load(state).digest("binary")).toString("base64"),
  };
}

/** The arguments are the reflected polynomials. */
const createHashers = { CRC32C: () => createCRC32(0x82f63b78), CRC64NVME: () => createCRC64("9a6c9329ac4bc9b5") };

/** Made at the first use, and shared by all bodies: a new one takes 80 µs, and the checksum of a KiB takes 4. */
const hashers: { CRC32C?: Promise<IHasher>; CRC64NVME?: Promise<IHasher> } = {};
