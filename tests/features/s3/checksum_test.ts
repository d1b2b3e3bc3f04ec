import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { type Algorithm, createChecksum } from "../../../lib/features/s3/checksum.ts";

const digits = new TextEncoder().encode("123456789");

/** The check values of the catalogue of CRC algorithms, and the hashes of the same text. */
const expected: Readonly<Record<Algorithm, string>> = {
  CRC32: "cbf43926",
  CRC32C: "e3069283",
  CRC64NVME: "ae8b14860a799888",
  SHA1: "f7c3bc1d808e04732adf679965ccc34ca7ae3441",
  SHA256: "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225",
};

for (const algorithm of Object.keys(expected) as Algorithm[]) {
  Deno.test(`${algorithm} is correct, in whatever pieces the body arrives`, async () => {
    for (let at = 0; at <= digits.length; at++) {
      const checksum = await createChecksum(algorithm);
      checksum.update(digits.subarray(0, at));
      checksum.update(digits.subarray(at));
      assertEquals(Buffer.from(checksum.digest(), "base64").toString("hex"), expected[algorithm]);
    }
  });

  Deno.test(`${algorithm} of a long body is the same in one piece and byte by byte`, async () => {
    const body = Uint8Array.from({ length: 1003 }, (_, index) => index * index * 31 & 0xff);
    const [whole, bytes] = [await createChecksum(algorithm), await createChecksum(algorithm)];
    for (let at = 0; at < body.length; at++) {
      // Two bodies arrive at the same time.
      if (at === 500) whole.update(body);
      bytes.update(body.subarray(at, at + 1));
    }
    assertEquals(whole.digest(), bytes.digest());
  });
}
