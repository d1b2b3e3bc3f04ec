/** Checks played histories in tests. */
import { assert, assertEquals } from "@std/assert";
import { formatPlayed, type Player } from "./players.ts";
import type { Played, Script } from "./script.ts";

/** Checks that no rule was broken; otherwise the error shows the history. */
export function assertHolds(played: Played): void {
  assert(played.findings.length === 0, `\n${formatPlayed(played)}`);
}

/** Checks that no step was left out: otherwise a script would hold although it tests nothing any more. */
export function assertComplete({ script }: Played, { steps }: Script): void {
  assertEquals(steps.filter(({ id }) => script.steps.every((step) => step.id !== id)), []);
}

/** Plays the three histories of a seed, as steps of a test: the plain one, with mirrors, and with troubles. */
export async function assertSeedHolds(
  seed: number,
  { player, test }: { player: Player; test: Deno.TestContext },
): Promise<void> {
  await test.step(`seed ${seed}`, async () => {
    assertHolds((await player.run({ type: "seed", seed, steps: 30 })).played);
  });
  await test.step(`seed ${seed} with mirrors`, async () => {
    assertHolds((await player.run({ type: "seed", seed, steps: 30, hasMirrors: true })).played);
  });
  await test.step(`seed ${seed} with troubles`, async () => {
    assertHolds((await player.run({ type: "seed", seed, steps: 30, hasTroubles: true })).played);
  });
}
