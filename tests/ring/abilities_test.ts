import { assertEquals } from "@std/assert";
import { describeAbsence } from "../../lib/ring/abilities.ts";

Deno.test("the sentence for an absent ability names the last release without it", () => {
  assertEquals(describeAbsence("mounts"), "a server runs ring 0.1.0, which cannot mount buckets");
  assertEquals(describeAbsence("rotates", "pi"), "pi runs ring 0.1.0, which cannot change the secret");
  assertEquals(describeAbsence("keepsSite", "pi"), "pi runs ring 0.9.0 or older, which does not know site folders");
  assertEquals(describeAbsence("bin", "pi"), "pi runs ring 0.10.0 or older, which has no trash");
  assertEquals(describeAbsence("bin", "10.0.0.2.c2f54653.hidden:4043").split(" ")[0], "10.0.0.2:4043");
});
