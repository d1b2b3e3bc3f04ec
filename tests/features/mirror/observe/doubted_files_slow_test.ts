/** A mirror deletes nothing that nobody has deleted. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { cpSync } from "node:fs";
import { testWithoutSite } from "../../../cli/owner.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

testWithoutSite("an incomplete copy of a folder gets the missing files", async (owner) => {
  owner.save({ "a/1.txt": "1", "a/cut.txt": "whole", "a/photos/1.jpg": "2", "a/tax/a.txt": "3" });
  owner.save({ "a/.ringignore": "*.log" });
  await owner.mark("tax/");
  await owner.mirrorOnce("~/a --to /");
  cpSync(owner.path("a"), owner.path("b"), { recursive: true });
  owner.save({ "b/photos": undefined, "b/cut.txt": "", "b/.ringignore": undefined });
  await assertRejects(() => owner.run("mirror ~/b --to / --dry-run"), Error, "lacks its .ringignore");
  owner.save({ "b/.ringignore": "" });
  Deno.renameSync(owner.path("b/tax/a.txt"), owner.path("b/moved.txt"));
  assertMatch(await owner.mirrorOnce("~/b --to /"), /is a copy .* 1 file stays as in the ring: "photos\/1.jpg"/);
  const read = (name: string) => Deno.readTextFileSync(owner.path(name));
  assertEquals([read("b/photos/1.jpg"), read("b/cut.txt")], ["2", "whole"]);
  await owner.assertFiles({ public: ["1.txt", "cut.txt", "photos/1.jpg"], private: ["moved.txt"] });
  // From now on, a missing file is a deleted one.
  owner.save({ "b/1.txt": undefined });
  assertEquals((await owner.run("mirror ~/b --to / --dry-run")).json.deletedInRing, ["1.txt"]);
});

testWithoutSite("files that were removed while they were ignored come back", async (owner) => {
  owner.save({ "a/1.txt": "1", "a/videos/1.mp4": "2", "a/music/1.mp3": "3" });
  await owner.mirrorOnce("~/a --to /");
  owner.save({ "a/.ringignore": "videos/\nmusic/", "a/videos": undefined, "a/music": undefined });
  {
    await using mirror = await owner.mirror("~/a --to /");
    owner.save({ "a/.ringignore": "music/" });
    await mirror.says(/got videos\/1.mp4/);
  }
  owner.save({ "a/.ringignore": undefined });
  assertEquals((await owner.run("mirror ~/a --to / --dry-run")).json.deletedInRing, []);
  assertEquals(await owner.names(), ["1.txt", "music/1.mp3", "videos/1.mp4"]);
});

testWithoutSite("a change of the file that .ringignore links to counts, too", async (owner) => {
  owner.save({ "a/1.txt": "1", "a/videos/1.mp4": "2", rules: "videos/" });
  await owner.mirrorOnce("~/a --to /");
  Deno.symlinkSync(owner.path("rules"), owner.path("a/.ringignore"));
  owner.save({ "a/videos": undefined });
  await owner.mirrorOnce("~/a --to /");
  owner.save({ rules: "" });
  await owner.mirrorOnce("~/a --to /");
  assertEquals(await owner.names(), ["1.txt", "videos/1.mp4"]);
});

testWithoutSite("the rules of a .ringignore that git has removed still count", async (owner) => {
  owner.save({ "a/.git/HEAD": "", "a/.ringignore": "drafts/", "a/drafts/1.txt": "1" });
  {
    await using mirror = await owner.mirror("~/a --to /");
    owner.save({ "a/.ringignore": undefined, "a/.ring": undefined, "a/1.txt": "2" });
    await mirror.says(/comparing all files again[^]*equal with the ring/);
  }
  assertMatch(await owner.mirrorOnce("~/a --to /"), /its rules still apply/);
  assertEquals(await owner.names(), ["1.txt"]);
  owner.save({ "a/.ringignore": "" });
  await owner.mirrorOnce("~/a --to /");
  assertEquals(await owner.names(), ["1.txt", "drafts/1.txt"]);
});

testWithoutSite("the rules of a removed .ringignore also count in a subfolder of a repository", async (owner) => {
  owner.save({ "a/.git/HEAD": "", "a/web/public/.ringignore": "drafts/" });
  owner.save({ "a/web/public/1.txt": "1", "a/web/public/drafts/1.txt": "2" });
  await owner.mirrorOnce("~/a/web/public --to /");
  owner.save({ "a/web/public/.ringignore": undefined });
  const output = await owner.mirrorOnce("~/a/web/public --to /");
  assertEquals(await owner.names(), ["1.txt"]);
  assertMatch(output, /its rules still apply/);
});

testWithoutSite("a file that a copy has cut off replaces nothing, but a shorter save does", async (owner) => {
  owner.save({ "a/cut.txt": "the whole text", "a/saved.txt": "the whole plan" });
  await owner.mirrorOnce("~/a --to /");
  cpSync(owner.path("a"), owner.path("b"), { recursive: true });
  owner.save({ "b/cut.txt": "the wh", "b/saved.txt": "a plan" });
  const output = await owner.mirrorOnce("~/b --to /");
  assertEquals(output.match(/Conflict in \S+/g), ["Conflict in cut.txt:"]);
  const read = (name: string) => Deno.readTextFileSync(owner.path(name));
  assertEquals([read("b/cut.txt"), read("b/saved.txt")], ["the whole text", "a plan"]);
});

testWithoutSite("an older state that is copied into a folder brings no deleted or purged file back", async (owner) => {
  owner.save({ "a/kept.txt": "kept", "a/changed.txt": "first" });
  await owner.mirrorOnce("~/a --to /");
  cpSync(owner.path("a/.ring"), owner.path("state"), { recursive: true });
  owner.save({ "a/changed.txt": "second", "a/deleted.txt": "deleted", "a/purged.txt": "password" });
  await owner.mirrorOnce("~/a --to /");
  for (const line of ["delete changed.txt", "delete deleted.txt", "purge purged.txt"]) await owner.run(line);
  owner.save({ "a/.ring": undefined });
  Deno.renameSync(owner.path("state"), owner.path("a/.ring"));
  assertMatch(await owner.mirrorOnce("~/a --to /"), /3 that are stuck: "changed.txt", "deleted.txt", "purged.txt"/);
  assertEquals(await owner.names(), ["kept.txt"]);
  // They stay, and the copy is trusted from now on.
  owner.save({ "a/kept.txt": undefined });
  const { put, deleted, deletedInRing } = (await owner.run("mirror ~/a --to / --dry-run")).json;
  assertEquals([put, deleted, deletedInRing], [[], [], ["kept.txt"]]);
});

testWithoutSite("the unchanged files of a copy with its state follow the ring", async (owner) => {
  owner.save({ "a/kept.txt": "kept", "a/album/1.jpg": "1" });
  await owner.mirrorOnce("~/a --to /");
  cpSync(owner.path("a"), owner.path("b"), { recursive: true, preserveTimestamps: true });
  await owner.run("delete album/");
  assertMatch(await owner.mirrorOnce("~/b --to /"), /deleted album\/1.jpg/);
  await owner.run("restore album/ --deleted --yes");
  await owner.mirrorOnce("~/b --to /");
  assertEquals(Deno.readTextFileSync(owner.path("b/album/1.jpg")), "1");
});

testWithoutSite("a new line doubts only the missing files that an old or a new line covers", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { a } = mirrors;
  owner.save({ "a/culled.jpg": "1", "a/videos/1.mp4": "2", "a/music/1.mp3": "3" });
  await mirrors.pass(1000);
  owner.save({ "a/.ringignore": "/videos/\n", "a/videos": undefined });
  await mirrors.pass(1000);
  a.isOnline = false;
  await mirrors.pass(1000);
  owner.save({ "a/.ringignore": "/music/\n", "a/music": undefined });
  await mirrors.pass(3000);
  await a.stop();
  owner.save({ "a/.ringignore": "*.tmp\n", "a/culled.jpg": undefined });
  a.isOnline = true;
  await a.start(0);
  await mirrors.pass(30_000);
  assertEquals(await owner.names(), ["music/1.mp3", "videos/1.mp4"]);
});
