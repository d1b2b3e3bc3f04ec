import { assertEquals, assertThrows } from "@std/assert";
import { assertHolds } from "./assert_holds.ts";
import { parseSeeds, recordedSeeds } from "./seeds.ts";

Deno.test("the core passes all checks for every seed that once failed", () => {
  for (const { seed, kind } of recordedSeeds) assertHolds(seed, kind);
});

Deno.test("parseSeeds() reads a number and a sentence from each line, and refuses anything else", () => {
  assertEquals(parseSeeds("# comment\n\n12 Found something.\n3 (links) Found more.\n"), [
    { seed: 12, kind: "plain", found: "Found something." },
    { seed: 3, kind: "links", found: "Found more." },
  ]);
  assertThrows(() => parseSeeds("twelve"), Error, "twelve");
});
