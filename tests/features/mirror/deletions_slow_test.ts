/** Deletions do not spread from a mirror by accident, and can be taken back. */
import { cpSync } from "node:fs";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { folderTexts } from "./folder_texts.ts";
import { manyTexts, PlayedMirrors } from "./played_mirrors.ts";
import { share } from "./renames.ts";

testWithoutSite("many deletions are one change, which an undo brings back into every folder", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { a, b } = mirrors;
  owner.save({ ...manyTexts("a/stays", 4), ...manyTexts("a/many", 30) });
  await mirrors.pass(1000);
  // A folder that is deleted and written again loses nothing.
  owner.save({ "b/many": undefined });
  await mirrors.pass(9000);
  owner.save(manyTexts("b/many", 30));
  await mirrors.pass(30_000);
  assert(!/deleted many/.test(b.output), b.output);
  owner.save({ "a/many": undefined });
  await mirrors.pass(30_000);
  mirrors.assertTexts(manyTexts("b/many", 30, { isGone: true }));
  const [, id] = /30 deleted in the ring; to undo this: ring undo (\S+)/.exec(a.output) ?? [];
  assertEquals((await owner.run(`undo ${id}`)).exitCode, 0);
  await mirrors.pass(1000);
  mirrors.assertTexts({ ...manyTexts("a/many", 30), ...manyTexts("b/many", 30) });
});

testWithoutSite("a checkout that deletes and writes with short pauses is one change", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const countCommands = async () => (await owner.context().ask((client) => Array.fromAsync(client.log()))).length;
  owner.save({ ...manyTexts("a/same", 30), ...manyTexts("a/old", 10) });
  await mirrors.pass(1000);
  const before = await countCommands();
  const added = ["a/one", "a/two", "a/three"].map((folder) => manyTexts(folder, 10));
  for (const texts of [{ "a/old": undefined }, ...added]) {
    owner.save(texts);
    // This passes twice for `a`.
    await mirrors.pass(100);
  }
  await mirrors.pass(30_000);
  mirrors.assertTexts({ ...manyTexts("b/old", 10, { isGone: true }), ...manyTexts("b/three", 10) });
  assertEquals(await countCommands(), before + 1);
});

for (const isOff of [false, true]) {
  testWithoutSite(`an emptied inbox stays empty, and an undo fills it again (off: ${isOff})`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, ["--to", "inbox/", "--private"]);
    const { a } = mirrors;
    owner.save(manyTexts("a", 12));
    await mirrors.pass(1000);
    const findPlace = await share(owner, "inbox/");
    if (isOff) await a.stop();
    owner.save(manyTexts("a", 12, { isGone: true }));
    if (isOff) await a.start(0);
    await mirrors.pass(30_000);
    assertEquals([await owner.names(), folderTexts(owner, "a"), folderTexts(owner, "b")], [[], {}, {}]);
    assert(a.isCurrent && mirrors.b.isCurrent);
    assertEquals(await findPlace(), "inbox/");
    const [, id] = /12 deleted in the ring; to undo this: ring undo (\S+)/.exec(a.output) ?? [];
    assertEquals((await owner.run(`undo ${id}`)).exitCode, 0);
    await mirrors.pass(1000);
    mirrors.assertTexts({ ...manyTexts("a", 12), ...manyTexts("b", 12) });
  });
}

for (const disk of ["ext4", "ntfs-3g"]) {
  testWithoutSite(`another disk with ${disk} that has only the state deletes nothing in the ring`, async (owner) => {
    using stack = new DisposableStack();
    for (const name of disk === "ext4" ? [] : ["statSync", "lstatSync"] as const) {
      stack.use(replaceMethod(Deno, name, (stat) => (path) => {
        const info = stat(path);
        const isOnDisk = String(path).startsWith(owner.path("a"));
        return isOnDisk ? Object.assign(info, { birthtime: null, mode: (info.mode ?? 0) | 0o777 }) : info;
      }));
    }
    await using mirrors = await PlayedMirrors.start(owner);
    owner.save(manyTexts("a/many", 12));
    await mirrors.pass(1000);
    await mirrors.a.stop();
    Deno.renameSync(owner.path("a"), owner.path("old"));
    cpSync(owner.path("old/.ring"), owner.path("a/.ring"), { recursive: true, preserveTimestamps: true });
    await mirrors.a.start(0);
    await mirrors.pass(30_000);
    assertMatch(mirrors.a.output, /is a copy that may be incomplete, so 12 files stay/);
    mirrors.assertTexts({ ...manyTexts("a/many", 12), ...manyTexts("b/many", 12) });
  });
}

testWithoutSite("a folder that is deleted with its state deletes nothing in the ring", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save(manyTexts("a/many", 12));
  await mirrors.pass(1000);
  // `rm -r` may reach the state last.
  owner.save({ "a/many": undefined });
  await mirrors.pass(3000);
  owner.save({ "a": undefined });
  await mirrors.pass(30_000);
  assertEquals((await owner.names()).length, 12);
});

testWithoutSite("a folder whose disk is gone deletes nothing in the ring", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { b } = mirrors;
  owner.save(manyTexts("a/many", 20));
  await mirrors.pass(1000);
  // The disk of the folder is taken away, and comes back.
  Deno.renameSync(owner.path("b"), owner.path("away"));
  Deno.mkdirSync(owner.path("b"));
  owner.save({ "a/meanwhile.txt": "new" });
  await mirrors.pass(30_000);
  assertMatch(b.output, /b is gone, perhaps with its disk/);
  Deno.renameSync(owner.path("away"), owner.path("b"));
  await mirrors.pass(30_000);
  mirrors.assertTexts({ ...manyTexts("b/many", 20), "b/meanwhile.txt": "new" });
  assertEquals((await owner.names()).length, 21);
});

testWithoutSite("a folder that takes the place of a mirror with a damaged state is not uploaded", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/one.txt": "one" });
  await mirrors.pass(1000);
  Deno.renameSync(owner.path("b"), owner.path("away"));
  await mirrors.pass(30_000);
  owner.save({ "b/diary.txt": "private", "b/.ring/mirror.db": "no database".repeat(1000) });
  await mirrors.pass(30_000);
  assertMatch(mirrors.b.output, /it may be another folder than before/);
  assertEquals(await owner.names(), ["one.txt"]);
});

testWithoutSite("a write into a file that the mirror has replaced is kept", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { b } = mirrors;
  owner.save({ "a/text.txt": "one" });
  await mirrors.pass(1000);
  using late = Deno.openSync(owner.path("b/text.txt"), { append: true });
  owner.save({ "a/text.txt": "two" });
  await mirrors.pass(1000);
  late.writeSync(new TextEncoder().encode(" and more"));
  await mirrors.pass(30_000);
  const [, copy] =
    /text\.txt was changed here after the mirror had replaced it. Your change is kept: (.*)/.exec(b.output) ?? [];
  mirrors.assertTexts({ "b/text.txt": "two", [`b/${copy}`]: "one and more" });
  const versions = await owner.context().ask((client) => Array.fromAsync(client.versions("text.txt")));
  assertEquals(versions.map(({ size }) => size), [3, 12, 3]);
});

testWithoutSite(
  "a key that loses a folder for a while reports no loss, and sends no deleted file again",
  async (owner) => {
    const mirrorWith = async (write: string[]) => {
      owner.logIn(await owner.addKey({ name: "ada", write, read: [] }));
      return await owner.mirrorOnce("~/a --to /").finally(() => owner.logIn());
    };
    owner.save({ "a/own/1": "1", "a/club/2": "2" });
    await owner.mark("club/");
    await mirrorWith(["own/", "club/"]);
    const output = await mirrorWith(["own/"]);
    assert(/may no longer read 1 file, .*"club\/2"/.test(output) && !/lacks/.test(output), output);
    await owner.run("delete club/2");
    assertMatch(await mirrorWith(["own/", "club/"]), /^deleted club\/2$/m);
  },
);
