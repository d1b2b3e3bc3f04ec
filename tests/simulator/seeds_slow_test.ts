import { assertHolds } from "./assert_holds.ts";
import { recordedSeeds } from "./seeds.ts";

Deno.test("the core passes all checks for every seed that once failed", () => {
  for (const { seed, kind } of recordedSeeds) assertHolds(seed, kind);
});
