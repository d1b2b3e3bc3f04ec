/** Plays the tour: one history that uses every feature. */
import { assertEquals } from "@std/assert";
import { needs } from "../support/permission.ts";
import { assertComplete, assertHolds } from "./assert_holds.ts";
import { exemptions, listFeatures, listUnused } from "./features.ts";
import { Player } from "./players.ts";
import { tour } from "./tour.ts";

Deno.test("every command, method, route and operation of S3 has a step", needs("read", "env", "run"), async () => {
  await using player = new Player();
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
