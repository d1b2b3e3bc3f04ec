/** Older versions that keep only what differs, together with a released program. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { hasDeltas } from "../../../lib/storage/disk/data_trial.ts";
import { bodyFilesIn, first, second, whole } from "../../storage/deltas/large_versions.ts";
import { eventually } from "../../support/eventually.ts";
import { sha256 } from "../sample.ts";
import { putOverWeb } from "../web_front.ts";
import { testReleases } from "./release.ts";

testReleases(
  "a released server fetches a version that is a difference, and opens such data after --expand",
  async (machine, { program }) => {
    const data = machine.path("ring-data/4043");
    const expand = () => machine.run(["upgrade", "--expand", "--data", data]);
    const server = await machine.startServer([]);
    for (const body of [first, second]) await putOverWeb(server, "a", new Uint8Array(body));
    await eventually(() => hasDeltas(data) && !bodyFilesIn(data).includes(whole(first)));
    const joined = await machine.startServer(["--port", "4044", "--prev-port", "4043"], { program });
    await eventually(() => bodyFilesIn(machine.path("ring-data/4044")).includes(whole(first)));
    assertStringIncludes((await expand()).stderr, "Stop the server");
    await Promise.all([server.stop("SIGKILL"), joined.stop("SIGKILL")]);

    const check = () => machine.run(["upgrade", "--check", "--data", data], { program });
    assertStringIncludes((await check()).stderr, "another version of ring wrote it (format 8)");
    assertStringIncludes((await expand()).stdout, "in format 7");
    assertStringIncludes((await check()).stdout, "format 7\nfiles 1");
    assertEquals(sha256(Deno.readFileSync(`${data}/bodies/${whole(first)}`)), sha256(first));
  },
  { only: ["b001c4b7"] },
);
