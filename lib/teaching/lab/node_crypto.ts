/** Replaces `node:crypto` in browsers, whose own hash function is asynchronous. */
import { sha256 } from "@noble/hashes/sha2";
import { bytesToHex } from "@noble/hashes/utils";

const encoder = new TextEncoder();

/** SHA-256 at once. */
export function hash(_algorithm: "sha256", data: string | Uint8Array, encoding = "hex"): string | Uint8Array {
  const digest = sha256(bytesOf(data));
  return encoding === "hex" ? bytesToHex(digest) : digest;
}

/** SHA-256 chunk by chunk. */
export function createHash(_algorithm: "sha256"): Hash {
  return new Hash();
}

class Hash {
  readonly #hash = sha256.create();

  update(data: string | Uint8Array): this {
    this.#hash.update(bytesOf(data));
    return this;
  }

  digest(_encoding: "hex"): string {
    return bytesToHex(this.#hash.digest());
  }
}

function bytesOf(data: string | Uint8Array): Uint8Array {
  return typeof data === "string" ? encoder.encode(data) : data;
}
