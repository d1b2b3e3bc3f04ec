/** Deletions do not spread from a mirror by accident, and can be taken back. */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../eventually.ts";
import { getText, listNames } from "../direct_client.ts";
import { shareRing } from "../test_on_machine.ts";
import { manyTexts, MirroredFolder } from "./mirrored_folder.ts";

const testOnRing = shareRing(2);

testOnRing(
  "many deletions are one change, which an undo brings back into every folder",
  async (ring) => {
    const { machine, first, second } = ring;
    await using a = await MirroredFolder.start(machine, "a", { server: first });
    await using b = await MirroredFolder.start(machine, "b", { server: second });
    const texts = manyTexts("many", 200);
    a.save(manyTexts("stays", 4));
    await b.gets(manyTexts("stays", 4));
    a.save(texts);
    await b.gets(texts);
    // A folder that is deleted and written again loses nothing.
    b.save({ "many": undefined });
    b.save({ ...texts, "last.txt": "last" });
    await a.gets({ "last.txt": "last" });
    assert(!/deleted many/.test(b.output), b.output);
    // Only files from an earlier second show that the folder is not empty.
    const now = Math.floor(Date.now() / 1000);
    await eventually(() => Math.floor(Date.now() / 1000) > now);
    a.save({ "many": undefined });
    await b.gets({ "many": undefined });
    const [, id = ""] = await a.says(/200 deleted in the ring; to take this back: ring undo (\S+)/);
    const undone = await first.runClient(["--undo", id]);
    assertEquals(undone.code, 0, undone.stderr);
    await Promise.all([a.gets(texts), b.gets(texts)]);
  },
);

testOnRing("a folder that is empty or gone deletes nothing in the ring", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  const texts = manyTexts("many", 20);
  await a.isEqual();
  a.save(texts);
  await b.gets(texts);
  await a.says(/20 put/);
  // One folder is emptied while its mirror runs, the other while it does not.
  await b.stop();
  await Promise.all([a.run("rm -rf *"), b.run("rm -rf *")]);
  await b.start(second);
  await a.says(/All 20 files of a were gone, and come back from the ring/);
  await Promise.all([a.gets(texts), b.gets(texts)]);
  // The disk of the folder is taken away, and comes back.
  await Deno.rename(machine.path("b"), machine.path("away"));
  await b.says(/b is gone, perhaps with its disk/);
  await Deno.mkdir(machine.path("b"));
  a.save({ "meanwhile.txt": "new" });
  await eventually(async () => await getText(first, "meanwhile.txt") === "new");
  await Deno.remove(machine.path("b"));
  await Deno.rename(machine.path("away"), machine.path("b"));
  await b.gets({ ...texts, "meanwhile.txt": "new" });
  assertEquals((await listNames(first)).length, 21);
});
