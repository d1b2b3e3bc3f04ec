/** Plays the tour, the shortest histories that once failed, and a few random ones. `deno task histories` plays more. */
import { assert, assertEquals } from "@std/assert";
import { needs } from "../permission.ts";
import { applyMutant } from "../simulator/mutants/mutant.ts";
import { exemptions, listFeatures, listUnused } from "./features.ts";
import { plantedBugs } from "./planted_bugs.ts";
import { formatPlayed, Player } from "./players.ts";
import { rules } from "./rules.ts";
import type { Played, Script } from "./script.ts";
import { tour } from "./tour.ts";

const permissions = needs("read", "env", "run");

const seeds = [1, 2, 3];

function assertHolds(played: Played): void {
  assert(played.findings.length === 0, `\n${formatPlayed(played)}`);
}

/** Checks that no step was left out: otherwise a script would hold although it tests nothing any more. */
function assertComplete({ script }: Played, { steps }: Script): void {
  assertEquals(steps.filter(({ id }) => script.steps.every((step) => step.id !== id)), []);
}

Deno.test("every bug can be planted, and every rule has one", needs("read"), () => {
  for (const bug of plantedBugs) {
    applyMutant(bug, Deno.readTextFileSync(new URL(`../../${bug.file}`, import.meta.url)));
  }
  assertEquals(new Set(plantedBugs.map(({ rule }) => rule)), new Set(Object.keys(rules)));
});

Deno.test("histories of the whole product hold", permissions, async (test) => {
  await using player = new Player();

  await test.step("every command, method, route and operation of S3 has a step", async () => {
    const { played, used } = await player.run({ type: "replay", script: tour, isQuick: true });
    assertHolds(played);
    assertComplete(played, tour);
    assertEquals(listUnused(used), []);
    const needless = Object.keys(exemptions)
      .filter((feature) => used.includes(feature) || !listFeatures().includes(feature));
    assertEquals(needless, []);
  });

  const shortest = await Deno.readTextFile(new URL("./shortest.txt", import.meta.url));
  for (const [, found, json = ""] of shortest.matchAll(/^# (.*)\n(\{.*)$/gm)) {
    await test.step(`no longer: ${found}`, async () => {
      const script: Script = JSON.parse(json);
      const { played } = await player.run({ type: "replay", script });
      assertHolds(played);
      assertComplete(played, script);
    });
  }

  for (const seed of seeds) {
    await test.step(`seed ${seed}`, async () => {
      assertHolds((await player.run({ type: "seed", seed, steps: 30 })).played);
    });
    await test.step(`seed ${seed} with mirrors`, async () => {
      assertHolds((await player.run({ type: "seed", seed, steps: 30, hasMirrors: true })).played);
    });
  }
});
