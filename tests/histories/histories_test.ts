/** Plays the tour, and the first seed. `histories_slow_test.ts` and `deno task histories` play more. */
import { assertEquals } from "@std/assert";
import { applyMutant } from "../simulator/mutants/mutant.ts";
import { needs } from "../support/permission.ts";
import { assertComplete, assertHolds, assertSeedHolds } from "./assert_holds.ts";
import { exemptions, listFeatures, listUnused } from "./features.ts";
import { plantedBugs } from "./planted_bugs.ts";
import { Player } from "./players.ts";
import { rules } from "./rules.ts";
import { smallBounds, withConstants } from "./small_bounds.ts";
import { tour } from "./tour.ts";

const permissions = needs("read", "env", "run");

Deno.test("every bug can be planted, and every rule has one", needs("read"), () => {
  for (const bug of plantedBugs) {
    applyMutant(bug, Deno.readTextFileSync(new URL(`../../${bug.file}`, import.meta.url)));
  }
  assertEquals(new Set(plantedBugs.map(({ rule }) => rule)), new Set(Object.keys(rules)));
});

Deno.test("every small bound is a constant of the product", needs("read"), () => {
  for (const [path, constants] of Object.entries(smallBounds)) {
    withConstants(Deno.readTextFileSync(new URL(`../../lib/${path}`, import.meta.url)), constants);
  }
});

Deno.test("histories of the whole product hold", permissions, async (test) => {
  await using player = new Player();

  await test.step("every command, method, route and operation of S3 has a step", async () => {
    const { played, used } = await player.run({ type: "replay", script: tour, isQuick: true });
    assertHolds(played);
    assertComplete(played, tour);
    const advice = "each of these needs a step in tests/histories/steps/ and in tour.ts: see docs/contributing.md";
    assertEquals(listUnused(used), [], advice);
    const needless = Object.keys(exemptions).filter((feature) =>
      used.includes(feature) || !listFeatures().includes(feature)
    );
    assertEquals(needless, []);
  });

  await assertSeedHolds(1, { player, test });
});
