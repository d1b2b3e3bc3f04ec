/** A mirror makes no deletion by itself that cannot be undone. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";

testAsOwner("files that are too large for an undo are deleted only with --yes", async (owner) => {
  const [one, two] = ["1", "2"].map((digit) => digit.repeat(300_000));
  owner.save({ "a/videos/1.mp4": one, "a/old.mp4": two, "a/small.txt": "small" });
  {
    await using mirror = await owner.mirror("~/a");
    Deno.renameSync(owner.path("a/old.mp4"), owner.path("a/new.mp4"));
    owner.save({ "a/videos": undefined });
    await mirror.says(/Left 1 deleted file of .* in the ring, at videos\/1.mp4/);
    owner.save({ "a/small.txt": undefined });
    await mirror.says(/deleted small.txt in the ring/);
    assertEquals(await owner.names(), ["new.mp4", "videos/1.mp4"]);
  }
  await owner.mirrorOnce("~/a --yes");
  assertEquals(await owner.names(), ["new.mp4"]);
}, { server: { onStore: (store) => Object.defineProperty(store, "undoBytesMax", { value: 100_000 }) } });
