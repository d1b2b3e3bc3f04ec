/** The fingerprint of a secret: with it, a computer finds the ring's secret in a text, without knowing the secret. */
import { listOf, objectOf, readCount, readDigest } from "../field.ts";
import { Secret, secretLengthMax, secretLengthMin } from "./secret.ts";

/** The fingerprint of one secret. */
export type Fingerprint = ReturnType<typeof readFingerprint>;
const readFingerprint = objectOf({
  length: readCount,
  /** The sum of its characters, modulo `sumRange`. Only parts of a text with this sum need an HMAC. */
  sum: readCount,
  proof: readDigest,
});

const sumRange = 4096;

/** More secrets than a server admits at one time. */
const fingerprintsMax = 64;

export const readFingerprints = listOf(readFingerprint, fingerprintsMax);

/** The fingerprints of all accepted secrets. */
export function fingerprintsOf(secret: Secret): readonly Fingerprint[] {
  return secret.all.map((one) => {
    const text = one.reveal();
    const sum = [...text].reduce((sum, character) => sum + character.charCodeAt(0), 0) % sumRange;
    return { length: text.length, sum, proof: proofOf(text) };
  });
}

/** Whether a text contains the secret with this fingerprint. */
export function containsSecret(text: string, { length, sum, proof }: Fingerprint): boolean {
  if (length < secretLengthMin || length > secretLengthMax) return false;
  // `total` is the sum of the characters from `start` to `at`, all of them visible ASCII.
  for (let at = 0, start = 0, total = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code < 0x21 || code > 0x7e) {
      start = at + 1;
      total = 0;
      continue;
    }
    total += code;
    if (at + 1 - start < length) continue;
    if (total % sumRange === sum && proofOf(text.slice(start, at + 1)) === proof) return true;
    total -= text.charCodeAt(start++);
  }
  return false;
}

function proofOf(text: string): string {
  return new Secret(text).prove("ring fingerprint", []);
}
