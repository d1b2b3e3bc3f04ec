import { assertEquals, assertThrows } from "@std/assert";
import { seedKinds } from "../../lib/simulator/seed_kinds.ts";
import { newSeeds, parseSeeds } from "./seeds.ts";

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

Deno.test("newSeeds() leaves out the recorded seeds of its kind", () => {
  assertEquals(newSeeds("plain", { first: 7, last: 9 }), [7, 9]);
  assertEquals(newSeeds("links", { first: 7, last: 9 }), [7, 8, 9]);
});
