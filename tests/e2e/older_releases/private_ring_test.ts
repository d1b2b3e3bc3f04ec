/** A released server knows only its own `--private`. The servers of today never pretend that it follows the ring. */
import { assertEquals, assertMatch } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { waitForRing } from "../ring_process.ts";
import { testReleases } from "./release.ts";

testReleases("a private ring names a released server that shows its files", async (machine, released) => {
  await Deno.writeTextFile(machine.path("secret"), Secret.generate(), { mode: 0o600 });
  const secret = ["--secret-file", "secret"];
  const today = await machine.startServer(["--private", ...secret]);
  const older = await machine.startServer(["--prev-port", "4043", ...secret], released);
  await waitForRing([today, older]);
  await eventually(() => /\[WRN\].*runs ring 0\.1\.0, .* so it shows the files/.test(today.stderr));
  const run = (...words: string[]) => machine.run([...words, "--ip", machine.ip, ...secret]);
  assertMatch((await run("private")).stderr, /:4044 shows the files to everybody/);
  const refused = await run("private", "/");
  assertEquals(refused.code, 1);
  assertMatch(refused.stderr, /Cannot make the ring private: .*:4044 runs ring 0\.1\.0/);
}, { only: ["b001c4b7"] });
