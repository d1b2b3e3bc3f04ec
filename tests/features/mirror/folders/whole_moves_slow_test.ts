/** A folder that is renamed and changed while its mirror is off. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { hash } from "node:crypto";
import { type Owner, testAsOwner, testWithoutSite } from "../../../cli/owner.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";
import { renameWhileOff, share, type } from "../renames.ts";

/** Whether a name has ever had the text that was saved as `source`. */
async function hasHad(owner: Owner, { name, source }: { name: string; source: string }): Promise<boolean> {
  const versions = await owner.context().ask((client) => Array.fromAsync(client.versions(name)));
  return versions.some(({ sha256 }) => sha256 === hash("sha256", `saved as ${source}`));
}

const edits = [
  ["mv draft book; save book/1", "book/1", "draft/1"],
  ["mv draft book; save book/1; save book/in/2", "book/in/2", "draft/in/2"],
  ["mv draft book; mv book/in book/part; save book/part/2", "book/part/2", "draft/in/2"],
  ["mv draft book; mv book/in part; save part/2", "part/2", "draft/in/2"],
  ["mv draft x; mkdir draft; mv x draft/2026; save draft/2026/1", "draft/2026/1", "draft/1"],
  ["mv draft book; save book/1; mv log log.1; save log", "book/1", "draft/1"],
] as const;

for (const user of ["the owner", "a key"]) {
  for (const [commands, name, source] of user === "a key" ? edits.slice(0, 2) : edits) {
    testAsOwner(`${name} of ${user} keeps its past after: ${commands}`, async (owner) => {
      if (user === "a key") owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["docs/"] }));
      await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
      type(owner, "save draft/1; save draft/in/2; save other");
      owner.save({ "a/log": "yesterday" });
      await renameWhileOff(mirrors, { commands });
      assert(await hasHad(owner, { name: `docs/${name}`, source }), mirrors.a.output);
      assert(!(await owner.run("list --deleted")).output.includes("draft"));
      mirrors.assertTexts({ [`b/${name}`]: `saved as ${name}` });
      assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"));
    });
  }
}

testWithoutSite("an edited file of a private folder keeps its past, and stays private", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save tax/1; save tax/2; save tax/3; save other");
  await mirrors.pass(1000);
  await owner.mark("tax/");
  await renameWhileOff(mirrors, { commands: "mv tax new; save new/1; rm new/2" });
  assert(await hasHad(owner, { name: "new/1", source: "tax/1" }));
  await owner.assertFiles({ public: ["other"], private: ["new/1", "new/3"] });
});

const widerPlaces: Record<string, (owner: Owner) => Promise<unknown>> = {
  "www/trip": () => Promise.resolve(),
  "album/trip": (owner) => share(owner, "album/"),
  "kids": (owner) => owner.addKey({ name: "kid", read: ["kids/"], write: [] }),
  "club": (owner) => owner.addKey({ name: "club", read: ["club/in/"], write: [] }),
};

for (const [place, open] of Object.entries(widerPlaces)) {
  testAsOwner(`${place}/ has more readers, and gets no older or deleted content of a moved folder`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    type(owner, "save trip/beach; save trip/in/blurred; save trip/in/passport; save www/1; save album/1");
    await mirrors.pass(1000);
    await open(owner);
    const commands = `mv trip ${place}; save ${place}/in/blurred; rm ${place}/in/passport`;
    await renameWhileOff(mirrors, { commands });
    for (const file of ["beach", "in/blurred", "in/passport"]) {
      assertEquals(await hasHad(owner, { name: `${place}/${file}`, source: `trip/${file}` }), file === "beach", file);
    }
    assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"));
  });
}

testAsOwner("the old name of a folder that leaves the site gets no newer content", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save www/trip/1; save www/trip/2; save www/other");
  await renameWhileOff(mirrors, { commands: "mv www/trip trip; save trip/1" });
  assert(await hasHad(owner, { name: "trip/1", source: "www/trip/1" }));
  assert(!await hasHad(owner, { name: "www/trip/1", source: "trip/1" }));
});

testAsOwner("the link of an inner folder follows that, and not its files", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save all/1; save all/rome/2; save all/oslo/3");
  await mirrors.pass(1000);
  const links = [await share(owner, "all/rome/"), await share(owner, "all/oslo/")];
  const commands = "mv all new; mv new/rome new/italy; mkdir new/tax; mv new/oslo/3 new/tax/3; rm new/oslo";
  await renameWhileOff(mirrors, { commands });
  assertEquals(await Promise.all(links.map((findPlace) => findPlace())), ["new/italy/", undefined]);
});

testAsOwner("a database is carried together with its log", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save old/x.db; save old/x.db-wal; save other");
  await renameWhileOff(mirrors, { commands: "mv old new; save new/x.db; rm new/x.db-wal" });
  for (const file of ["x.db", "x.db-wal"]) assert(await hasHad(owner, { name: `new/${file}`, source: `old/${file}` }));
  assertEquals(folderTexts(owner, "b"), { "new/x.db": "saved as new/x.db", "other": "saved as other" });
});

testAsOwner("a renamed folder is one line of the output", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save old/1; save old/in/2; save old/3");
  await renameWhileOff(mirrors, { commands: "mv old new; rm new/3; save new/1" });
  assertEquals(mirrors.a.output.match(/^(put|deleted|renamed) .*/gm), [
    "deleted old/3 in the ring",
    "renamed old/ to new/ in the ring",
    "put new/1 14 B",
  ]);
});

testAsOwner("an album that is renamed, too, gets no older content of a folder that is moved into it", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save album/1; save trip/beach; save trip/blurred");
  await mirrors.pass(1000);
  const findPlace = await share(owner, "album/");
  await renameWhileOff(mirrors, { commands: "mv album all; mv trip all/trip; save all/trip/blurred" });
  assertEquals(await findPlace(), "all/");
  assert(!await hasHad(owner, { name: "all/trip/blurred", source: "trip/blurred" }));
  assertMatch(mirrors.a.output, /link "Oma" can now read .*all\/trip\/beach/);
});

/** Mirrors the whole ring, whose site has two folders with passwords. */
async function mirrorClubs(owner: Owner): Promise<PlayedMirrors> {
  const mirrors = await PlayedMirrors.start(owner);
  for (const name of ["club", "team"]) {
    owner.save({ [`a/www/${name}/_headers`]: `/*\n  Basic-Auth: ${name}:wonder\n` });
    type(owner, `save www/${name}/1; save www/${name}/2`);
  }
  await mirrors.pass(3000);
  return mirrors;
}

testAsOwner("a renamed folder gets no new file before its password", async (owner) => {
  await using mirrors = await mirrorClubs(owner);
  // The ring refuses the last move, and with it the whole change.
  await renameWhileOff(mirrors, { commands: "mv www/club www/new; save www/new/3; mv www/team/1 www/1" });
  assertEquals((await owner.names()).filter((name) => name.startsWith("www/new/")), []);
  type(owner, "mv www/1 www/team/1");
  await mirrors.pass(300_000);
  assert((await owner.names()).includes("www/new/3") && mirrors.a.isCurrent, mirrors.a.output);
});

testAsOwner("an upload does not arrive under the old name of a folder with a password", async (owner) => {
  await using mirrors = await mirrorClubs(owner);
  let uploadCount = 0;
  mirrors.a.handleAnswer = (request) => {
    if (request.type === "PUT" && request.size === 2_000_000 && ++uploadCount === 1) type(owner, "mv www/club www/new");
  };
  owner.save({ "a/www/club/film": "x".repeat(2_000_000) });
  await mirrors.pass(45_000);
  assertEquals(await owner.context().ask((client) => Array.fromAsync(client.versions("www/club/film"))), []);
  assertEquals([uploadCount, (await owner.names()).includes("www/new/film")], [1, true]);
});

testAsOwner("the rename of a folder with its password raises no alarm", async (owner) => {
  await using mirrors = await mirrorClubs(owner);
  await renameWhileOff(mirrors, { commands: "mv www/club www/new; save www/new/1" });
  assert(!/Everybody can (now|read what)/.test(mirrors.a.output) && mirrors.a.isCurrent, mirrors.a.output);
});

testAsOwner("the printed undo takes back a rename together with its edits", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save old/1; save old/2; save old/3; save old/4");
  owner.save({ "b/old/.git/HEAD": "main" });
  await mirrors.pass(1000);
  const before = folderTexts(owner, "b");
  await renameWhileOff(mirrors, { commands: "mv old new; save new/1; rm new/2; mv new/3 new/three" });
  await owner.run(`${/(?<=ring )undo \w+/.exec(mirrors.a.output)} --yes`);
  await mirrors.pass(30_000);
  assertEquals(folderTexts(owner, "b"), before, mirrors.a.output + mirrors.b.output);
});

testAsOwner("a shared album that is renamed with its parent leaves no empty folder", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
  type(owner, "save all/1; save all/rome/2");
  await mirrors.pass(1000);
  const findPlace = await share(owner, "docs/all/rome/");
  await renameWhileOff(mirrors, { commands: "mv all/rome all/italy; mv all new" });
  await mirrors.pass(5000);
  assertEquals(await findPlace(), "docs/new/italy/");
  for (const { folder, output } of [mirrors.a, mirrors.b]) {
    assertEquals([folder.typeOf("new/rome"), folder.typeOf("all")], [undefined, undefined], output);
  }
});

for (const [text, isOff] of [["another", true], ["saved as current/1", true], ["another", false]] as const) {
  testAsOwner(`a link and .git follow a folder whose old name gets "${text}" (off: ${isOff})`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
    type(owner, "save current/1; save current/2; save current/3; save other");
    owner.save({ "b/current/.git/HEAD": "main" });
    await mirrors.pass(1000);
    const findPlace = await share(owner, "docs/current/");
    await mirrors.pass(1000);
    if (isOff) await mirrors.a.stop();
    type(owner, "mv current 2026; save 2026/3");
    owner.save({ "a/current/1": text });
    if (isOff) await mirrors.a.start(0);
    await mirrors.pass(15_000);
    assertEquals(await findPlace(), "docs/2026/", mirrors.a.output);
    mirrors.assertTexts({ "a/current/1": text, "a/2026/1": "saved as current/1" });
    assertEquals(folderTexts(owner, "b"), { ...folderTexts(owner, "a"), "2026/.git/HEAD": "main" }, mirrors.b.output);
  });
}

for (const commands of ["save in/1 | mv in old", "mv in old | save old/1"]) {
  testAsOwner(`modes follow a folder whose old name is used again after: ${commands}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
    owner.save({ "a/in/1": "first", "a/in/2": "second", "a/other": "other" });
    await mirrors.pass(1000);
    await mirrors.b.stop();
    Deno.chmodSync(owner.path("b/in"), 0o700);
    Deno.chmodSync(owner.path("b/in/1"), 0o600);
    for (const part of commands.split(" | ")) await renameWhileOff(mirrors, { commands: part });
    owner.save({ "a/in/1": "another file" });
    await mirrors.pass(1000);
    await mirrors.b.start(0);
    await mirrors.pass(30_000);
    assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"), mirrors.b.output);
    assertEquals(["b/old", "b/old/1"].map((path) => Deno.statSync(owner.path(path)).mode), [0o40700, 0o100600]);
  });
}

testAsOwner("an unsent edit is kept if the old name of its renamed folder is used again", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
  owner.save({ "a/in/1": "first", "a/in/2": "second", "a/other": "other" });
  await mirrors.pass(1000);
  await mirrors.b.stop();
  owner.save({ "b/in/1": "unsent" });
  for (const commands of ["mv in old", "save old/1", "save in/1"]) await renameWhileOff(mirrors, { commands });
  await mirrors.b.start(0);
  await mirrors.pass(30_000);
  const texts = Object.values(folderTexts(owner, "a")).sort();
  assertEquals(texts, ["other", "saved as in/1", "saved as old/1", "second", "unsent"], mirrors.b.output);
});

testAsOwner("a page is never missing while a new folder of the site replaces a renamed one", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save www/blog/1; save www/blog/2; save other");
  await renameWhileOff(mirrors, { commands: "mv www/blog old", meanwhile: { "a/www/blog/1": "new" } });
  const versions = await owner.context().ask((client) => Array.fromAsync(client.versions("www/blog/1")));
  assertEquals(versions.map(({ deleted }) => deleted === true), [false, false]);
});

const safetyCopies = [
  { keepsDates: true, then: "rm p/d" },
  { keepsDates: true, then: "rm p/b; rm p/c; rm p/d" },
  { keepsDates: false, then: "rm p/d" },
];

for (const { keepsDates, then } of safetyCopies) {
  testAsOwner(`an unsent edit stays out of a safety copy (dates: ${keepsDates}; ${then})`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
    type(owner, "save p/a; save p/b; save p/c; save p/d; save other");
    await mirrors.pass(2000);
    await mirrors.b.stop();
    owner.save({ "b/p/a": "the edit" });
    type(owner, "mv p p.bak; mkdir p");
    for (const name of "abcd") {
      owner.save({ [`a/p/${name}`]: `saved as p/${name}` });
      const { mtime } = Deno.statSync(owner.path(`a/p.bak/${name}`));
      if (keepsDates && mtime) Deno.utimeSync(owner.path(`a/p/${name}`), mtime, mtime);
    }
    type(owner, then);
    await mirrors.pass(15_000);
    await mirrors.b.start(0);
    await mirrors.pass(30_000);
    mirrors.assertTexts({ "a/p/a": "the edit", "a/p.bak/a": "saved as p/a" });
    assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"));
  });
}
