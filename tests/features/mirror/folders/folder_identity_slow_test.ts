/** The link to an album, while a person changes the album in a mirror. */
import { existsSync } from "node:fs";
import { assertEquals, assertMatch } from "@std/assert";
import { testWithoutSite } from "../../../cli/owner.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";
import { renameWhileOff, share, type } from "../renames.ts";

const cases = [
  ["mv album trip; save trip/3; mv loose trip/4", "trip/"],
  ["mv album trip; save trip/1", "trip/"],
  ["mv album trip; mkdir album; save album/tax", "trip/"],
  ["mv album trip; rm trip/1", "trip/"],
  ["mv album trip; rm trip/sub; save trip/1", "trip/"],
  ["mv album trip; save trip/1; save trip/sub/2", "trip/"],
  ["mv album trip; mv trip/1 trip/best", "trip/"],
  ["mv album trip; mv trip/1 1", "trip/"],
  ["mv album trip; mv trip/sub out", "trip/"],
  ["mv album trip; mv trip/sub trip/day; save trip/day/2", "trip/"],
  ["mv album tax; rm tax/1; rm tax/sub; save tax/form", undefined],
  ["mkdir tax; mv album/1 tax/1; mv album/sub/2 2; mkdir tax/sub; mv 2 tax/sub/2; rm album", undefined],
  // On ext4, the new folder gets the inode of the album.
  ["mv album/1 1; mv album/sub sub; rm album; mkdir tax; mv 1 tax/1; mv sub tax/sub", undefined],
  ["rm album/1; rm album/sub/2", "album/"],
  ["rm album/1; rm album/sub", "album/"],
  ["rm album", undefined],
  ["rm album; mkdir album", undefined],
] as const;

for (const [commands, place] of cases) {
  testWithoutSite(`a link ${place ? `opens ${place}` : "ends"} after: ${commands}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    type(owner, "save album/1; save album/sub/2; save loose");
    await mirrors.pass(1000);
    const findPlace = await share(owner, "album/");
    await mirrors.pass(1000);
    await mirrors.a.stop();
    type(owner, commands);
    await mirrors.a.start(0);
    await mirrors.pass(45_000);
    assertEquals(await findPlace(), place, mirrors.a.output);
    assertEquals(mirrors.a.output.includes("can now read"), commands.includes("mv loose"));
    // This file may be one of the private album's, so it is held back.
    owner.save({ ...commands.includes("tax/form") && { "a/tax/form": undefined } });
    assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"));
  });
}

testWithoutSite("a mirror says that a moved folder is open to a link", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save album/1; save tax/1; save tax/2");
  await mirrors.pass(1000);
  await share(owner, "album/");
  type(owner, "mv tax album/tax");
  await mirrors.pass(3000);
  assertMatch(mirrors.a.output, /link "Oma" can now read \d files?: .*"album\/tax\/1"/);
});

for (const edits of ["save album/tax/1", "save album/tax/1; save album/tax/2"]) {
  testWithoutSite(`a mirror names all files of a folder that guests gain, after: ${edits}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    type(owner, "save album/1; save tax/1; save tax/2");
    await mirrors.pass(1000);
    await share(owner, "album/");
    type(owner, `mv tax album/tax; ${edits}`);
    await mirrors.pass(15_000);
    type(owner, "save album/tax/1; save album/tax/later");
    await mirrors.pass(15_000);
    const named = mirrors.a.output.match(/(?<=can now read.*)album\/tax\/\w+/g);
    assertEquals(named?.toSorted(), ["album/tax/1", "album/tax/2"], mirrors.a.output);
  });
}

testWithoutSite("a link ends if its folder is swapped for one with the same file names", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save album/1; save export/1; save export/2");
  await mirrors.pass(1000);
  const findPlace = await share(owner, "album/");
  type(owner, "mv album old; mv export album");
  await mirrors.pass(15_000);
  assertEquals(await findPlace(), undefined);
  assertMatch(mirrors.a.output, /The share link to "album\/" no longer works/);
});

testWithoutSite("an unsent file follows a shared folder, but not a folder that is moved into one", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save album/1; save trip/1; save loose; save other");
  await mirrors.pass(1000);
  await share(owner, "album/");
  await owner.mark("trip/");
  for (const [from, to, unsentIn] of [["album", "summer", "summer"], ["trip", "summer/trip", "trip"]]) {
    await mirrors.b.stop();
    owner.save({ [`b/${from}/unsent`]: from });
    type(owner, `mv ${from} ${to}`);
    await mirrors.pass(15_000);
    await mirrors.b.start(0);
    await mirrors.pass(15_000);
    mirrors.assertTexts({ [`a/${unsentIn}/unsent`]: from, "a/summer/trip/unsent": undefined });
  }
});

testWithoutSite(
  "a mirror names a move into a shared folder also if a new file has taken the old name",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    owner.save({ "a/album/1": "photo", "a/tax/1": "last year", "a/tax/2": "receipt" });
    await mirrors.pass(1000);
    await owner.mark("tax/");
    await share(owner, "album/");
    type(owner, "mv tax album/tax; save tax/1");
    await mirrors.pass(15_000);
    assertMatch(mirrors.a.output, /link "Oma" can now read \d files?: .*"album\/tax\/2"/);
  },
);

for (const user of ["the owner", "a key"]) {
  testWithoutSite(`an unsent file of ${user} does not follow into a folder that another key reads`, async (owner) => {
    await owner.addKey({ name: "kid", read: ["kids/"], write: [] });
    if (user === "a key") owner.logIn(await owner.addKey({ name: "ada", read: [], write: [""] }));
    await using mirrors = await PlayedMirrors.start(owner);
    type(owner, "save kids/1; save trip/1; save loose; save other");
    await mirrors.pass(1000);
    for (const [from, to, unsentIn] of [["trip", "rome", "rome"], ["rome", "kids/rome", "rome"]]) {
      await mirrors.b.stop();
      owner.save({ [`b/${from}/in-${from}`]: from });
      type(owner, `mv ${from} ${to}`);
      await mirrors.pass(15_000);
      await mirrors.b.start(0);
      await mirrors.pass(15_000);
      mirrors.assertTexts({ [`a/${unsentIn}/in-${from}`]: from, "a/kids/rome/in-rome": undefined });
    }
  });
}

const followings = [
  ["an edit", { "b/tax/in/2": "newer" }, { "a/new/in/2": "newer" }],
  ["edits of all files", { "b/tax/1": "x", "b/tax/in/2": "y", "b/tax/in/3": "z" }, { "a/new/1": "x" }],
  ["new files", { "b/tax/4": "4", "b/tax/more/5": "5" }, { "a/new/4": "4", "a/new/more/5": "5" }],
  ["a large file", { "b/tax/1": "film".repeat(100_000) }, { "a/new/1": "film".repeat(100_000) }],
  ["a deletion", { "b/tax/in/2": undefined }, { "a/new/in/2": undefined }],
  ["a move", { "b/tax/1": undefined, "b/1": "saved as tax/1" }, { "a/new/1": undefined, "a/1": "saved as tax/1" }],
  ["an edit of a file that was deleted here", { "a/new/1": undefined, "b/tax/1": "newer" }, { "a/new/1": "newer" }],
  ["an edit that has arrived before a crash", { "a/new/1": "newer", "b/tax/1": "newer" }, { "a/new/1": "newer" }],
] as const;

for (const [change, meanwhile, expected] of followings) {
  testWithoutSite(`a folder that was renamed offline gets ${change}, and is renamed elsewhere`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
    type(owner, "save tax/1; save tax/in/2; save tax/in/3; save other");
    await mirrors.pass(1000);
    const findPlace = await share(owner, "docs/tax/");
    owner.save({ "b/tax/.git/HEAD": "main" });
    await renameWhileOff(mirrors, { commands: "mv tax new", meanwhile });
    mirrors.assertTexts({ ...expected, "b/new/.git/HEAD": "main" });
    owner.save({ "b/new/.git": undefined });
    assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"));
    assertEquals(["a/tax", "b/tax", "a/.ring/replaced"].filter((path) => existsSync(owner.path(path))), []);
    assertEquals(await findPlace(), "docs/new/", mirrors.a.output);
  });
}

testWithoutSite(
  "an offline rename stays one change while the changes of others arrive one after another",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    type(owner, "save tax/1; save tax/2; save other");
    await mirrors.pass(1000);
    await mirrors.a.stop();
    type(owner, "mv tax new");
    owner.save({ "b/tax/film": "film".repeat(100_000), "b/tax/.git/HEAD": "main" });
    await mirrors.pass(1000);
    mirrors.a.slowLine = { ms: 40_000, bytesMin: 100_000 };
    await mirrors.a.start(0);
    owner.save({ "b/tax/3": "three" });
    await mirrors.pass(10_000);
    mirrors.assertTexts({ "a/new/3": "three", "a/new/film": undefined, "b/tax/3": "three" });
    await mirrors.pass(60_000);
    mirrors.assertTexts({ "b/new/3": "three", "b/new/.git/HEAD": "main" });
  },
);

testWithoutSite("changes follow an inner folder that was moved out of a renamed one", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save tax/1; save tax/in/2; save tax/in/3; save other");
  const meanwhile = { "b/tax/1": "one", "b/tax/in/2": "two" };
  await renameWhileOff(mirrors, { commands: "mv tax new; mv new/in out", meanwhile });
  assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"));
  mirrors.assertTexts({ "b/new/1": "one", "b/out/2": "two", "b/tax/1": undefined, "b/tax/in/2": undefined });
});

testWithoutSite("a folder that was renamed offline stays if another machine has deleted all of it", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save tax/1; save tax/2; save other; save more; save most");
  await renameWhileOff(mirrors, { commands: "mv tax new", meanwhile: { "b/tax": undefined } });
  mirrors.assertTexts({ "b/new/1": "saved as tax/1", "b/new/2": "saved as tax/2" });
});

for (const place of ["kids/", "kids/tax/"]) {
  testWithoutSite(
    `the changes of others do not follow an offline rename into ${place}, which a key reads`,
    async (owner) => {
      await owner.addKey({ name: "kid", read: [place], write: [] });
      await using mirrors = await PlayedMirrors.start(owner);
      type(owner, "save tax/1; save kids/1; save other");
      await renameWhileOff(mirrors, { commands: "mv tax kids/tax", meanwhile: { "b/tax/secret": "secret" } });
      mirrors.assertTexts({
        "a/tax/secret": "secret",
        "b/kids/tax/secret": undefined,
        "b/kids/tax/1": "saved as tax/1",
      });
    },
  );
}

testWithoutSite("the changes of others stay private when they follow a private folder", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save tax/1; save tax/2; save other");
  await mirrors.pass(1000);
  await owner.mark("tax/");
  await renameWhileOff(mirrors, { commands: "mv tax new", meanwhile: { "b/tax/1": "one", "b/tax/3": "three" } });
  mirrors.assertTexts({ "b/new/1": "one", "b/new/3": "three" });
  await owner.assertFiles({ public: ["other"], private: ["new/1", "new/2", "new/3"] });
});

for (const lines of [["site www/ --yes"], ["private /", "public www/"]]) {
  testWithoutSite(`the changes of others do not follow an offline rename into www/ after: ${lines}`, async (owner) => {
    for (const line of lines) assertEquals((await owner.run(line)).exitCode, 0);
    await using mirrors = await PlayedMirrors.start(owner);
    type(owner, "save tax/1; save www/index.html; save other");
    await renameWhileOff(mirrors, { commands: "mv tax www/tax", meanwhile: { "b/tax/secret": "secret" } });
    mirrors.assertTexts({ "a/tax/secret": "secret", "b/www/tax/secret": undefined, "b/www/tax/1": "saved as tax/1" });
  });
}

testWithoutSite("a mirror names the databases of a renamed folder that both sides have changed", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  type(owner, "save all/tax/1; save all/tax/in/2; save all/tax/in/3; save all/trip/1; save all/other");
  const [mine, yours] = ["SQLite format 3\0mine", "SQLite format 3\0yours"];
  const meanwhile = { "a/all/new/in/2": mine, "b/all/tax/in/2": yours, "b/all/tax/1": "1", "b/all/other": "newer" };
  await renameWhileOff(mirrors, { commands: "mv all/tax all/new; mv all/trip all/rome", meanwhile });
  mirrors.assertTexts({ "a/all/tax/in/2": yours, "b/all/new/in/2": mine, "b/all/new/1": "1" });
  assertEquals(mirrors.a.output.match(/You have renamed.*/g), [
    'You have renamed all/tax/ to all/new/. Newer files from other computers stay in all/tax/: "all/tax/in/2". ' +
    "Compare them with yours, and move or delete them",
  ]);
});
