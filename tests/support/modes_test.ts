import { assertEquals } from "@std/assert";
import { modeOfSeed } from "./modes.ts";

function modesFrom(first: number): string[] {
  return Array.from({ length: 7 }, (_, index) => modeOfSeed(first + index, { often: 4, twice: 2, once: 1 }));
}

Deno.test("the first seeds have one mode each", () => {
  assertEquals(modesFrom(1).slice(0, 3), ["often", "twice", "once"]);
});

Deno.test("each mode gets its share of a cycle of seeds, wherever the cycle begins", () => {
  for (const first of [0, 1, 5, 1_234_000]) {
    assertEquals(modesFrom(first).sort(), ["often", "often", "often", "often", "once", "twice", "twice"]);
  }
});
