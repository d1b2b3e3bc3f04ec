/** Plays the shortest histories that once failed, and a few random ones. `deno task histories` plays more. */
import { needs } from "../support/permission.ts";
import { assertComplete, assertHolds, assertSeedHolds } from "./assert_holds.ts";
import { Player } from "./players.ts";
import { readShortest } from "./shortest.ts";

const permissions = needs("read", "env", "run");

Deno.test("the histories that once failed hold", permissions, async (test) => {
  await using player = new Player();
  for (const { found, script } of readShortest()) {
    await test.step(`no longer: ${found}`, async () => {
      const { played } = await player.run({ type: "replay", script });
      assertHolds(played);
      assertComplete(played, script);
    });
  }
});

Deno.test("random histories of the whole product hold", permissions, async (test) => {
  await using player = new Player();
  for (const seed of [1, 2, 3]) await assertSeedHolds(seed, { player, test });
});
