/** The trash and moves in a ring with a server of 0.10.0. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { putOverWeb } from "../web_front.ts";
import { waitForSameFiles } from "./asking.ts";
import { testReleases } from "./release.ts";

testReleases(
  "a released server keeps the fact of a move, and the bin is not emptied beside it",
  async (machine, then) => {
    const old = await machine.startServer([], then);
    const now = await machine.startServer(["--prev-port", "4043"]);
    await waitForRing([old, now]);
    const run = (server: ServerProcess, line: string) => machine.run([...line.split(" "), ...server.clientFlags]);
    await putOverWeb(now, "d/a", new TextEncoder().encode("text"));
    assertEquals((await machine.run(["move", "d/a", "d/b", ...now.clientFlags], then)).code, 0);
    await waitForSameFiles([old, now]);
    assertStringIncludes((await run(old, "versions d/b")).stdout, "moved from d/a");
    assertStringIncludes((await run(old, "purge d/ --deleted --yes")).stderr, "runs an older release");
    assertStringIncludes((await run(now, "purge d/ --deleted --yes")).stderr, "runs ring 0.10.0 or older");
    assertEquals((await run(now, "list")).stdout, "d/b\n");
    for (const line of ["get d/a", "get none/ -o none"]) assertEquals((await run(old, line)).code, 3);
  },
  { only: ["bc8057f2"] },
);
