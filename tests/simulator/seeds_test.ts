import { assertEquals, assertThrows } from "@std/assert";
import { seedKinds } from "../../lib/simulator/seed_kinds.ts";
import { isNew, parseSeeds, seedsBetween } from "./seeds.ts";

Deno.test("parseSeeds() reads a number and a sentence from each line, and refuses anything else", () => {
  assertEquals(parseSeeds("# comment\n\n12 Found something.\n3 (links) Found more.\n"), [
    { seed: 12, kind: "plain", found: "Found something." },
    { seed: 3, kind: "links", found: "Found more." },
  ]);
  assertThrows(() => parseSeeds("twelve"), Error, "twelve");
});

Deno.test("parseSeeds() reads every kind of seed", () => {
  const text = seedKinds.map((kind) => `1 (${kind}) Found something.`).join("\n");
  assertEquals(parseSeeds(text).map(({ kind }) => kind), [...seedKinds]);
});

Deno.test("a recorded seed is new in another kind", () => {
  assertEquals([isNew({ seed: 8, kind: "plain" }), isNew({ seed: 8, kind: "links" })], [false, true]);
});

Deno.test("the first seeds choose every kind, unless one kind is forced", () => {
  assertEquals(new Set(seedsBetween(1, seedKinds.length).map(({ kind }) => kind)), new Set(seedKinds));
  assertEquals(seedsBetween(2, 3, { kind: "plain" }), [{ seed: 2, kind: "plain" }, { seed: 3, kind: "plain" }]);
});
