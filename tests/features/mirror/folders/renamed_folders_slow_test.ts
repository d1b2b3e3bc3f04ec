/** Folders that are renamed, swapped, or gone in the ring. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

function move(owner: Owner, from: string, to: string): Promise<number> {
  return owner.send({ method: "MOVE", target: `/${from}`, headers: { Destination: `/${to}` } });
}

for (const where of ["on a machine", "while the mirrors are off", "in the ring"]) {
  testWithoutSite(`a folder that is renamed ${where} keeps its mode and its hidden files`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const { a, b } = mirrors;
    owner.save({ "a/old/a.txt": "a", "a/old/sub/b.txt": "b" });
    Deno.mkdirSync(owner.path("a/old/empty"));
    await owner.send({ method: "PUT", target: "/old/.config/c.txt", body: "c" });
    await mirrors.pass(3000);
    await owner.mark("old/");
    owner.save({ "b/old/.env": "secret" });
    Deno.chmodSync(owner.path("b/old"), 0o700);
    await mirrors.pass(3000);
    const isOff = where.includes("off");
    for (const machine of isOff ? [a, b] : []) await machine.stop();
    if (where === "in the ring") await move(owner, "old/", "new/");
    else Deno.renameSync(owner.path("a/old"), owner.path("a/new"));
    for (const machine of isOff ? [a, b] : []) await machine.start(0);
    await mirrors.pass(30_000);
    const texts = { "new/a.txt": "a", "new/sub/b.txt": "b", "new/.config/c.txt": "c" };
    for (const name of ["a", "b"]) assertEquals(folderTexts(owner, name), { ...texts, "new/.env": "secret" });
    assertEquals(/deleted old\/\.(env|config)/.exec(a.output + b.output), null);
    assertEquals((Deno.statSync(owner.path("b/new")).mode ?? 0) & 0o777, 0o700);
    assertEquals(["new/empty", "old"].map((name) => b.folder.typeOf(name)), ["folder", undefined]);
    await owner.assertFiles({ private: [...Object.keys(texts), "new/.env"].sort() });
  });
}

testWithoutSite("an empty folder that takes the name of a renamed one is mirrored", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/inbox/a.txt": "a", "a/site/drafts/b.txt": "b", "b/site/.git/HEAD": "old" });
  await mirrors.pass(3000);
  for (const name of ["inbox", "site"]) Deno.renameSync(owner.path(`a/${name}`), owner.path(`a/old-${name}`));
  const empty = ["inbox", "site/drafts"];
  for (const name of empty) Deno.mkdirSync(owner.path(`a/${name}`), { recursive: true });
  await mirrors.pass(30_000);
  mirrors.assertTexts({ "b/old-inbox/a.txt": "a", "b/old-site/drafts/b.txt": "b", "b/old-site/.git/HEAD": "old" });
  for (const { folder } of [mirrors.a, mirrors.b]) {
    assertEquals(empty.map((name) => folder.typeOf(name)), ["folder", "folder"]);
  }
});

testWithoutSite(
  "a file that moves with its folder while it is sent leaves no copy under the old name",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const { b } = mirrors;
    owner.save({ "a/old/a.txt": "a", "a/loose.txt": "loose", "a/other.txt": "other" });
    await mirrors.pass(3000);
    await b.stop();
    Deno.renameSync(owner.path("a/old"), owner.path("a/new"));
    owner.save({ "b/old/added.txt": "added" });
    Deno.renameSync(owner.path("b/loose.txt"), owner.path("b/old/loose.txt"));
    await mirrors.pass(5000);
    await b.start(0);
    // The event of a renamed folder misses the files that are still being sent. The test ends before the next scan.
    await Array.fromAsync(b.run({ ms: 4000, events: "never" }));
    await mirrors.pass(1000);
    const texts = { "new/a.txt": "a", "new/added.txt": "added", "new/loose.txt": "loose", "other.txt": "other" };
    for (const name of ["a", "b"]) assertEquals(folderTexts(owner, name), texts);
  },
);

testWithoutSite("a folder is not renamed if it stays, or if an ignored file would be sent", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/old/a.txt": "a", "a/stays/b.txt": "b", "a/stays/.git/HEAD": "" });
  owner.save({ "b/.ringignore": "/old/diary.txt", "b/old/diary.txt": "x", "b/stays/.env": "y" });
  await mirrors.pass(3000);
  Deno.renameSync(owner.path("a/old"), owner.path("a/new"));
  Deno.mkdirSync(owner.path("a/other"));
  Deno.renameSync(owner.path("a/stays/b.txt"), owner.path("a/other/b.txt"));
  await mirrors.pass(30_000);
  mirrors.assertTexts({ "b/old/diary.txt": "x", "b/stays/.env": "y", "b/other/b.txt": "b" });
  assertEquals(await owner.names(), ["new/a.txt", "other/b.txt"]);
  assertMatch(mirrors.b.output, /old\/ was renamed to new\/\. Its files that are not mirrored stay in old\//);
});

testWithoutSite("a deleted folder is not renamed to a new one that has one equal file", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/old/LICENSE": "text", "a/old/a.txt": "a", "a/old/b.txt": "b", "b/old/.git/HEAD": "old" });
  owner.save({ "a/1": "1", "a/2": "2", "a/3": "3" });
  await mirrors.pass(3000);
  await mirrors.b.stop();
  owner.save({ "a/old": undefined });
  await mirrors.pass(30_000);
  owner.save({ "a/new/LICENSE": "text" });
  await mirrors.pass(3000);
  await mirrors.b.start(0);
  await mirrors.pass(30_000);
  mirrors.assertTexts({ "b/old/.git/HEAD": "old", "b/new/.git/HEAD": undefined, "b/new/LICENSE": "text" });
});

testWithoutSite("two folders that swap names are noticed, also with equal sizes and dates", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const texts = { "a/blue/sub/v.txt": "1", "a/green/sub/v.txt": "2" };
  owner.save(texts);
  for (const name in texts) Deno.utimeSync(owner.path(name), 1e9 + 0.5, 1e9 + 0.5);
  await mirrors.pass(3000);
  for (const [from, to] of [["blue", "x"], ["green", "blue"], ["x", "green"]]) {
    Deno.renameSync(owner.path(`a/${from}`), owner.path(`a/${to}`));
  }
  await mirrors.pass(3000);
  assertEquals(folderTexts(owner, "b"), { "blue/sub/v.txt": "2", "green/sub/v.txt": "1" });
});

for (const fate of ["moved", "deleted"]) {
  testWithoutSite(`a mirror whose folder is ${fate} in the ring waits, and says so`, async (owner) => {
    owner.save({ "docs/a.txt": "a", "docs/sub/b.txt": "b" });
    await using mirror = await owner.mirror("~/docs --private");
    await (fate === "moved" ? move(owner, "docs/", "papers/") : owner.run("delete docs/ --yes"));
    await mirror.says(/the folder docs\/ was moved or deleted in the ring/);
    owner.save({ "docs/c.txt": "c" });
    assertEquals(folderTexts(owner, "docs"), { "a.txt": "a", "sub/b.txt": "b", "c.txt": "c" });
    const [, id] = /To bring it back: ring undo (\w+)/.exec(mirror.output) ?? [];
    await owner.run(`undo ${id} --yes`);
    await mirror.says(/put c\.txt[^]*equal with the ring/);
    await owner.assertFiles({ private: ["docs/a.txt", "docs/c.txt", "docs/sub/b.txt"] });
    assert(!/^deleted/m.test(mirror.output), mirror.output);
  });
}

// deno-fmt-ignore
const meetings = [
  // the changes of the machine that is off; those in the renamed folder; the result, besides the unchanged files
  [{ "1": "train" }, {}, { "1": "train", "2": "two" }],
  [{ "1": undefined, "new": "new" }, {}, { "2": "two", "new": "new" }],
  [{ "1": undefined, "intro": "one" }, { "2": "desk" }, { "intro": "one", "2": "desk" }],
  [{ "1": "train" }, { "2": undefined, "end": "two" }, { "1": "train", "end": "two" }],
  [{ "1": "train" }, { "1": "desk", "2": undefined }, { "1": "train", "1 (conflict)": "desk" }],
] as const;

for (const [here, there, expected] of meetings) {
  const below = (folder: string, texts: Readonly<Record<string, string | undefined>>) =>
    Object.fromEntries(Object.entries(texts).map(([name, text]) => [`${folder}/${name}`, text]));
  testWithoutSite(
    `${Deno.inspect(here)} and .git follow a folder that is renamed with ${Deno.inspect(there)}`,
    async (owner) => {
      await using mirrors = await PlayedMirrors.start(owner);
      const { b } = mirrors;
      const unchanged = { "sub/3": "three", ".git/HEAD": "history" };
      owner.save(below("b/thesis", { "1": "one", "2": "two", ...unchanged }));
      await mirrors.pass(3000);
      await b.stop();
      Deno.renameSync(owner.path("a/thesis"), owner.path("a/book"));
      owner.save(below("a/book", there));
      await mirrors.pass(30_000);
      owner.save(below("b/thesis", here));
      await b.start(0);
      await mirrors.pass(30_000);
      assertEquals(folderTexts(owner, "b"), below("book", { ...unchanged, ...expected }));
      assertEquals([[...b.folder.replaced], b.folder.typeOf("thesis")], [[], undefined]);
      const sent = Object.entries(folderTexts(owner, "b")).filter(([name]) => !/git|conflict/.test(name));
      assertEquals(folderTexts(owner, "a"), Object.fromEntries(sent));
    },
  );
}

for (
  const [from, to, unsentIn] of [
    ["trip", "www/trip", "trip"],
    ["trip", "www/members/trip", "trip"],
    ["www/members/trip", "www/trip", "www/members/trip"],
    ["trip", "journey", "journey"],
    ["www/trip", "www/journey", "www/journey"],
    ["www/trip", "trip", "trip"],
  ]
) {
  testWithoutSite(`unsent changes are in ${unsentIn}/ after a move of ${from}/ to ${to}/`, async (owner) => {
    await owner.run("site www/ --yes");
    owner.save({ "_headers": "/members/*\n  Basic-Auth: ada:wonder\n/trip/*\n  ! Basic-Auth\n" });
    await owner.run("put ~/_headers --to www/");
    await using mirrors = await PlayedMirrors.start(owner);
    owner.save({ [`b/${from}/plan`]: "reviewed", "b/www/members/list": "names" });
    await mirrors.pass(3000);
    await mirrors.b.stop();
    owner.save({ [`b/${from}/plan`]: "edited", [`b/${from}/passport`]: "scan" });
    const { exitCode, output } = await owner.run(`move ${from}/ ${to}/`);
    assertEquals(exitCode, 0, output);
    await mirrors.b.start(0);
    await mirrors.pass(30_000);
    mirrors.assertTexts({ [`a/${unsentIn}/plan`]: "edited", [`a/${unsentIn}/passport`]: "scan" });
    if (unsentIn === to) return;
    mirrors.assertTexts({ [`a/${to}/plan`]: "reviewed", [`a/${to}/passport`]: undefined });
    assertMatch(mirrors.b.output, /which more people may read/);
  });
}

testWithoutSite("an edit is no conflict with a folder that was moved out and back", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/work/plan": "old" });
  await mirrors.pass(3000);
  await mirrors.b.stop();
  for (const [from, to] of [["a/work", "out"], ["out", "a/work"]] as const) {
    Deno.renameSync(owner.path(from), owner.path(to));
    await mirrors.pass(30_000);
  }
  owner.save({ "b/work/plan": "new" });
  await mirrors.b.start(0);
  await mirrors.pass(3000);
  for (const name of ["a", "b"]) assertEquals(folderTexts(owner, name), { "work/plan": "new" });
});

testWithoutSite("a folder that is renamed here sends no file that was ignored or withheld in it", async (owner) => {
  await owner.send({ method: "PUT", target: "/old/purged", body: "password" });
  await owner.run("purge old/purged");
  owner.save({ "a/old/sent": "1", "a/old/purged": "password", "a/old/raw/1": "2", "a/.ringignore": "/old/raw/" });
  Deno.utimeSync(owner.path("a/old/purged"), 1e9, 1e9);
  await owner.mirrorOnce("~/a --to /");
  Deno.renameSync(owner.path("a/old"), owner.path("a/new"));
  owner.save({ "a/old/other": "3" });
  for (const _ of ["start", "restart"]) {
    assertMatch(await owner.mirrorOnce("~/a --to /"), /Files in new\/ are not uploaded, as .ringignore left them out/);
    assertEquals(await owner.names(), ["new/sent", "old/other"]);
  }
  owner.save({ "a/.ringignore": "" });
  await owner.mirrorOnce("~/a --to /");
  assertEquals(await owner.names(), ["new/raw/1", "new/sent", "old/other"]);
});
