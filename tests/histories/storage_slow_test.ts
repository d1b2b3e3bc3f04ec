/** Plays the steps with a full disk, a wrong clock and a kill. Random histories have them only with `--deploys`. */
import { needs } from "../support/permission.ts";
import { assertComplete, assertHolds } from "./assert_holds.ts";
import { Player } from "./players.ts";

const commands = ["status", "delete", "gc", "log", "trash", "undo", "purge", "verify"];

const steps = [
  { do: "takenDisk", servers: 1, commits: 2, events: [...commands, "deploy", "kill", "wait"] },
  { do: "takenDisk", servers: 1, commits: "decided", events: [...commands, "deploy", "kill", "wait"] },
  { do: "takenDisk", servers: 1, commits: "decided", copiesOnWrite: true, events: ["delete", "restart"] },
  { do: "takenDisk", servers: 2, commits: "decided", events: ["gc", "restartOther", "deployAtOther", "kill"] },
  { do: "takenDisk", servers: 2, commits: "decided", isAlone: true, events: ["restartOther", "restart"] },
  { do: "wrongClock", days: [365, 730, 365], offDays: 42 },
  { do: "wrongClock", days: [40, -365, 40], isUpgrade: true, offDays: 10 },
  { do: "killedCatchUp", moment: "fetch" },
  { do: "killedCatchUp", moment: "fetch", killsBoth: true },
  { do: "killedCatchUp", moment: "partition" },
];

Deno.test("servers keep their files and versions on bad days", needs("read", "env", "run"), async (test) => {
  await using player = new Player();
  for (const step of steps) {
    await test.step(JSON.stringify(step), async () => {
      const script = { setup: { servers: 1 }, steps: [{ id: 1, ...step }] };
      const { played } = await player.run({ type: "replay", script, isQuick: true });
      assertHolds(played);
      assertComplete(played, script);
    });
  }
});
