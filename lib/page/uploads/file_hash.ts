/** The SHA-256 of a file that is uploaded. The browser's own function needs HTTPS, and the whole file in memory. */
import { sha256 } from "@noble/hashes/sha2";

/** The largest file that is hashed in one piece, and the size of a piece of other files, in bytes. */
const hashedBytes = { whole: 32 * 1024 ** 2, piece: 1024 ** 2 };

/** The largest file that JavaScript hashes in a moment, in bytes. */
const slowlyHashedBytes = 8 * 1024 ** 2;

/** How much of each end of a file its sample has, in bytes. */
const sampleBytes = 64 * 1024;

/** Whether the hash of a file takes so long that its upload should begin without it. */
export function takesLong({ size }: Blob): boolean {
  return size > (isSecureContext ? hashedBytes.whole : slowlyHashedBytes);
}

/** The hash, in base64. It is wrong after an abort. */
export async function digestOf(file: Blob, signal?: AbortSignal): Promise<string> {
  if (isSecureContext && file.size <= hashedBytes.whole) {
    return toBase64(new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer())));
  }
  const hash = sha256.create();
  for (let start = 0; start < file.size && !signal?.aborted; start += hashedBytes.piece) {
    hash.update(new Uint8Array(await file.slice(start, start + hashedBytes.piece).arrayBuffer()));
  }
  return toBase64(hash.digest());
}

/** The hash of the two ends of a file. It finds an unfinished upload again, and proves nothing. */
export function sampleOf(file: Blob): Promise<string> {
  return digestOf(new Blob([file.slice(0, sampleBytes), file.slice(-sampleBytes)]));
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes));
}
