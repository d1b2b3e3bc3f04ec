import { assertRejects } from "@std/assert";
import { makeRelease } from "../../lib/build/release.ts";
import { BuildError } from "../../lib/build/run_deno.ts";

Deno.test("makeRelease() lists the known platforms if the given one is unknown", async () => {
  const options = { chosen: ["linux-x64", "haiku-x64"], print: () => {} };
  await assertRejects(
    () => makeRelease("unused", options),
    BuildError,
    'There is no platform "haiku-x64": use macos-arm64, macos-x64, linux-arm64, linux-x64, windows-x64.',
  );
});
