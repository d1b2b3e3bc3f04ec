import { assertEquals } from "@std/assert";
import { containsSecret, fingerprintsOf } from "../../../lib/protocol/wire/fingerprint.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";

Deno.test("a fingerprint finds a secret in exactly the texts that contain it", () => {
  const around = ["", "x", " ", "\r\n", "\0\xff", "RING_SECRET='", "a".repeat(2000)];
  for (const secret of [Secret.generate(), "made-up-by-a-person!", "~".repeat(1024)]) {
    const fingerprints = fingerprintsOf(new Secret(secret));
    const parts = [secret, secret.slice(1), [...secret].reverse().join(""), `${secret.slice(0, 9)} ${secret.slice(9)}`];
    for (const text of parts.flatMap((part) => around.flatMap((start) => around.map((end) => start + part + end)))) {
      assertEquals(fingerprints.some((one) => containsSecret(text, one)), text.includes(secret), text);
    }
  }
});
