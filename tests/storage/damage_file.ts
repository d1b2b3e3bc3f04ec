/** Damages a database file at random. */
import { Buffer } from "node:buffer";
import type { Random } from "../../lib/simulator/random.ts";
import { pageBytes } from "../../lib/storage/database/schema.ts";
import { bytesOf } from "./sample.ts";

/** Ways to damage a file. */
const damages: readonly ((bytes: Uint8Array, random: Random) => Uint8Array)[] = [
  // A flipped bit anywhere, in the header, or in the schema.
  ...[Infinity, 100, pageBytes].map((end) => (bytes: Uint8Array, random: Random) => {
    const at = random.integer(Math.min(end, bytes.length));
    return bytes.with(at, (bytes[at] ?? 0) ^ 1 << random.integer(8));
  }),
  // One or four pages that have only zeros, or random bytes.
  ...[1, 4].flatMap((pages) =>
    [false, true].map((isNoise) => (bytes: Uint8Array, random: Random) => {
      const at = random.integer(Math.ceil(bytes.length / pageBytes)) * pageBytes;
      const end = Math.min(bytes.length, at + pages * pageBytes);
      const harmed = new Uint8Array(bytes).fill(0, at, end);
      if (isNoise) harmed.set(bytesOf(end - at, random.integer(1000)), at);
      return harmed;
    })
  ),
  // A file that was truncated, or has extra bytes at its end.
  (bytes, random) => bytes.slice(0, random.integer(bytes.length)),
  (bytes) => Buffer.concat([bytes, bytesOf(pageBytes / 2)]),
];

/** Damages a file in one to three ways. */
export function damageFile(path: string, random: Random): void {
  let bytes: Uint8Array = Deno.readFileSync(path);
  for (let left = random.between(1, 3); left > 0 && bytes.length > 0; left--) {
    bytes = random.pick(damages)?.(bytes, random) ?? bytes;
  }
  Deno.writeFileSync(path, bytes);
}
