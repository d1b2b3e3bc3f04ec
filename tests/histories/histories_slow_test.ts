/** Plays the shortest histories that once failed, and a few random ones. `deno task histories` plays more. */
import { needs } from "../permission.ts";
import { assertComplete, assertHolds, assertSeedHolds } from "./assert_holds.ts";
import { Player } from "./players.ts";
import type { Script } from "./script.ts";

const permissions = needs("read", "env", "run");

Deno.test("the histories that once failed hold", permissions, async (test) => {
  await using player = new Player();
  const shortest = await Deno.readTextFile(new URL("./shortest.txt", import.meta.url));
  for (const [, found, json = ""] of shortest.matchAll(/^# (.*)\n(\{.*)$/gm)) {
    await test.step(`no longer: ${found}`, async () => {
      const script: Script = JSON.parse(json);
      const { played } = await player.run({ type: "replay", script });
      assertHolds(played);
      assertComplete(played, script);
    });
  }
});

Deno.test("further random histories hold", permissions, async (test) => {
  await using player = new Player();
  for (const seed of [2, 3]) await assertSeedHolds(seed, { player, test });
});
