/** Plays the short tour. `tour_slow_test.ts`, `histories_slow_test.ts` and `deno task histories` play more. */
import { assertEquals } from "@std/assert";
import { applyMutant } from "../simulator/mutants/mutant.ts";
import { needs } from "../support/permission.ts";
import { assertComplete, assertHolds } from "./assert_holds.ts";
import { listUnused } from "./features.ts";
import { plantedBugs } from "./planted_bugs.ts";
import { Player } from "./players.ts";
import { rules } from "./rules.ts";
import { shortTour } from "./short_tour.ts";
import { smallBounds, withConstants } from "./small_bounds.ts";

const permissions = needs("read", "env", "run");

Deno.test("every bug can be planted, and every rule has one to three", needs("read"), () => {
  for (const bug of plantedBugs) {
    applyMutant(bug, Deno.readTextFileSync(new URL(`../../${bug.file}`, import.meta.url)));
  }
  assertEquals(new Set(plantedBugs.map(({ rule }) => rule)), new Set(Object.keys(rules)));
  assertEquals(Object.keys(rules).filter((name) => plantedBugs.filter(({ rule }) => rule === name).length > 3), []);
});

Deno.test("every small bound is a constant of the product", needs("read"), () => {
  for (const [path, constants] of Object.entries(smallBounds)) {
    withConstants(Deno.readTextFileSync(new URL(`../../lib/${path}`, import.meta.url)), constants);
  }
});

Deno.test("a short history with every command holds", permissions, async () => {
  await using player = new Player();
  const { played, used } = await player.run({ type: "replay", script: shortTour, isQuick: true });
  assertHolds(played);
  assertComplete(played, shortTour);
  const commands = listUnused(used).filter((feature) => feature.startsWith("ring "));
  assertEquals(commands, [], "each of these needs a step in short_tour.ts: see docs/contributing.md");
});
