/** A mirror makes no deletion by itself that a server of an older release cannot undo. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { PlayedMirrors } from "./played_mirrors.ts";

/** Lets all servers report this room for an undo. Only those of older releases have a limit. */
function reportUndoBytes(undoBytes: () => number): Disposable {
  return replaceMethod(RingClient.prototype, "status", (status) =>
    async function (this: RingClient) {
      return { ...await status.call(this), undoBytes: undoBytes() };
    });
}

testWithoutSite("files that are too large for an undo are deleted only with --yes", async (owner) => {
  using _ = reportUndoBytes(() => 100_000);
  const [one, two] = ["1", "2"].map((digit) => digit.repeat(300_000));
  owner.save({ "a/videos/1.mp4": one, "a/old.mp4": two, "a/small.txt": "small" });
  {
    await using mirror = await owner.mirror("~/a --to /");
    Deno.renameSync(owner.path("a/old.mp4"), owner.path("a/new.mp4"));
    owner.save({ "a/videos": undefined });
    await mirror.says(/Left 1 deleted file of .* in the ring, at videos\/1.mp4: the server runs ring 0\.9\.0 or older/);
    owner.save({ "a/small.txt": undefined });
    await mirror.says(/deleted small.txt in the ring/);
    assertEquals(await owner.names(), ["new.mp4", "videos/1.mp4"]);
  }
  await owner.mirrorOnce("~/a --to / --yes");
  assertEquals(await owner.names(), ["new.mp4"]);
});

testWithoutSite("the deletions go on when the server is updated", async (owner) => {
  let undoBytes = 1;
  using _ = reportUndoBytes(() => undoBytes);
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/1.mp4": "film" });
  await mirrors.pass(1000);
  owner.save({ "a/1.mp4": undefined });
  await mirrors.pass(30_000);
  assertEquals(await owner.names(), ["1.mp4"]);
  undoBytes = Number.MAX_SAFE_INTEGER;
  await mirrors.pass(90_000);
  assertEquals(await owner.names(), []);
});
