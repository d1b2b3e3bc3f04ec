/** The status in a ring with older servers: it claims nothing that those cannot know. */
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { Remote } from "../../../lib/client/remote.ts";
import type { Health } from "../../../lib/protocol/requests.ts";
import { reportInstallation } from "../../../lib/sync/backup/backup_report.ts";
import { eventually } from "../../support/eventually.ts";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { putOverWeb } from "../web_front.ts";
import { fetchStatus, waitForSameFiles } from "./asking.ts";
import { testReleases } from "./release.ts";

testReleases("a released server is shown as unknown, and its client shows today's server", async (machine, then) => {
  const old = await machine.startServer([], then);
  const now = await machine.startServer(["--prev-port", "4043"]);
  await waitForRing([old, now]);
  await putOverWeb(old, "a.txt", new TextEncoder().encode("text"));
  await waitForSameFiles([old, now]);
  const [{ id: oldId }, { id: nowId }] = [await fetchStatus(old), await fetchStatus(now)];
  const status = (server: ServerProcess, ...flags: readonly string[]) =>
    machine.run(["status", ...flags, ...server.clientFlags]);
  const healthAt = async (server: ServerProcess): Promise<Health> =>
    JSON.parse((await status(server, "--json")).stdout).health;
  const holdingIn = ({ servers }: Health, id: string) => servers.find((server) => server.id === id)?.has;
  await eventually(async () => holdingIn(await healthAt(now), nowId) === "everything");

  for (const server of [now, old]) {
    const health = await healthAt(server);
    assertEquals(holdingIn(health, oldId), "unknown");
    assertEquals(new Set(health.problems.map(({ kind }) => kind)), new Set(["unknown"]));
    const { code, stdout } = await status(server);
    assertEquals(code, 0);
    assertStringIncludes(stdout, "unknown");
    assertEquals(stdout.includes("All is well"), false, stdout);
    assertEquals((await status(server, "--check")).code, 1);
  }

  const { code, stdout, stderr } = await machine.run(["status", ...now.clientFlags], then);
  assertEquals([code, stderr], [0, ""]);
  for (const { address } of [old, now]) assertMatch(stdout, new RegExp(`^${address} +alive `, "m"));
  assertMatch(stdout, /^files +1 file, 4 B$/m);
}, { only: ["31be1fd9"] });

testReleases("a released server takes no installed backup for a complete one", async (machine, then) => {
  const old = await machine.startServer([], then);
  const now = await machine.startServer(["--prev-port", "4043"]);
  await waitForRing([old, now]);
  const install = ({ address }: ServerProcess, folder: string) =>
    reportInstallation(
      new Remote({ addresses: [address], readOptions: () => Promise.resolve({ timeoutMs: 30_000 }) }),
      { folder },
    );
  await assertRejects(() => install(old, "/old"), Error, "learns of a backup only when it runs");
  await install(now, "/now");
  // The older server writes the list again.
  await machine.run(["backup", "stick", ...old.clientFlags], then);
  const { stdout } = await machine.run(["status", ...old.clientFlags], then);
  assertMatch(stdout, /stick: last complete .*\nbackup .*\/now: never complete\n(?!backup)/);
  assertMatch((await machine.run(["status", ...now.clientFlags])).stdout, /\/now: installed .*, not run yet/);
}, { only: ["c5a9f00d"] });
