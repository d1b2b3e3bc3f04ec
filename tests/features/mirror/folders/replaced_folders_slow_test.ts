/** The links of a folder that another one replaces in a mirror. */
import { cpSync } from "node:fs";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { RingClient } from "../../../../lib/client/client.ts";
import { RingError } from "../../../../lib/client/ring_error.ts";
import { type Owner, testAsOwner } from "../../../cli/owner.ts";
import { replaceMethod } from "../../../server/double.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";
import { share, type } from "../renames.ts";

const privately = ["--to", "docs/", "--private"];

/** Mirrors an album with an inner folder, and an empty folder. */
async function mirrorAlbum(owner: Owner, flags = privately): Promise<PlayedMirrors> {
  const mirrors = await PlayedMirrors.start(owner, flags);
  owner.save({ "a/album/1": "one", "a/album/in/2": "two", "a/other": "other", "a/more": "more", "a/most": "most" });
  type(owner, "mkdir empty");
  await mirrors.pass(2000);
  return mirrors;
}

/** The shared folder, the commands, and the folder that the link opens afterwards. */
const cases = [
  ["album/", "rm album; save album/tax", undefined],
  ["album/", "rm album; save album/1; save album/in/2", undefined],
  ["album/", "cp album x; rm album; mv x album; save album/tax", undefined],
  ["album/", "mkdir x; mv album/1 x/1; rm album; mv x album", undefined],
  ["album/in/", "rm album; save album/in/2", undefined],
  ["album/in/", "mv album new; cp new/in x; rm new/in; mv x new/in; save new/in/tax", undefined],
  ["empty/", "rm empty; save empty/tax", undefined],
  ["empty/", "rm empty; mkdir empty", undefined],
  ["album/", "mv album old; save album/1; save album/in/2", "old/"],
  ["album/", "mv album old; save album/tax", "old/"],
  ["album/", "rm album/in; save album/in/3", "album/"],
  ["album/", "rm album/1; rm album/in; save album/3", "album/"],
  ["album/", "cp album x; rm album; mv x album", "album/"],
  ["album/in/", "cp album x; rm album; mv x album", "album/in/"],
  ["album/", "mv album x; mkdir album; rm album; mv x album; save album/3", "album/"],
] as const;

for (const [shared, commands, place] of cases) {
  for (const isOff of [true, false]) {
    const result = place ? `opens ${place}` : "ends";
    testAsOwner(`a link to ${shared} ${result} after: ${commands} (off: ${isOff})`, async (owner) => {
      await using mirrors = await mirrorAlbum(owner);
      const findPlace = await share(owner, `docs/${shared}`);
      await mirrors.pass(1000);
      if (isOff) await mirrors.a.stop();
      type(owner, commands);
      if (isOff) await mirrors.a.start(0);
      await mirrors.pass(15_000);
      assertEquals(await findPlace(), place && `docs/${place}`, mirrors.a.output);
      assertEquals(folderTexts(owner, "b"), folderTexts(owner, "a"));
    });
  }
}

testAsOwner("a link follows its folder although a large file takes the old name", async (owner) => {
  await using mirrors = await mirrorAlbum(owner);
  const findPlace = await share(owner, "docs/album/");
  await mirrors.a.stop();
  type(owner, "mv album old");
  owner.save({ "a/album/film": "film".repeat(1_100_000) });
  await mirrors.a.start(0);
  await mirrors.pass(15_000);
  assertEquals(await findPlace(), "docs/old/", mirrors.a.output);
});

for (const user of ["the owner", "a key"]) {
  testAsOwner(`no new file of ${user} arrives before the link has ended, also after a restart`, async (owner) => {
    if (user === "a key") owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["docs/"] }));
    await using mirrors = await mirrorAlbum(owner);
    owner.logIn();
    const findPlace = await share(owner, "docs/album/");
    await mirrors.a.stop();
    type(owner, "rm album; save album/1; save album/tax");
    {
      using _ = replaceMethod(
        RingClient.prototype,
        "endLinks",
        () => () => Promise.reject(new RingError("failed", "No")),
      );
      await mirrors.a.start(0);
      await mirrors.pass(15_000);
      await mirrors.a.stop({ isKilled: true });
    }
    mirrors.assertTexts({ "b/album/1": "one", "b/album/tax": undefined });
    await mirrors.a.start(0);
    await mirrors.pass(15_000);
    mirrors.assertTexts({ "b/album/tax": "saved as album/tax" });
    assertEquals(await findPlace(), undefined);
    assertMatch(mirrors.a.output, /The share link to "docs\/album\/" no longer works/);
  });
}

testAsOwner("a key ends no link to a folder that it may only read", async (owner) => {
  owner.save({ "album/1": "one" });
  await owner.run("put ~/album");
  const findPlace = await share(owner, "album/");
  owner.logIn(await owner.addKey({ name: "ada", read: ["album/"], write: ["docs/"] }));
  await owner.context().ask((client) => client.endLinks("album"));
  assertEquals(await findPlace(), "album/");
});

for (const then of ["save album/3", "mv album old; mv old/1 old/one; mv old album"]) {
  testAsOwner(`a mirror that was copied as a whole keeps its links after: ${then}`, async (owner) => {
    await using mirrors = await mirrorAlbum(owner);
    const links = await Array.fromAsync(["album/", "album/in/", "empty/"], (folder) => share(owner, `docs/${folder}`));
    await mirrors.pass(1000);
    await mirrors.a.stop();
    cpSync(owner.path("a"), owner.path("copy"), { recursive: true, preserveTimestamps: true });
    owner.save({ a: undefined });
    Deno.renameSync(owner.path("copy"), owner.path("a"));
    type(owner, then);
    await mirrors.a.start(0);
    await mirrors.pass(15_000);
    assertEquals(await Promise.all(links.map((find) => find())), ["docs/album/", "docs/album/in/", "docs/empty/"]);
  });
}

testAsOwner("a mirror ends no link of a folder that it has removed and made again itself", async (owner) => {
  await using mirrors = await mirrorAlbum(owner);
  type(owner, "rm album; rm empty");
  await mirrors.pass(15_000);
  await mirrors.b.stop();
  type(owner, "save album/3; mkdir empty");
  await mirrors.pass(2000);
  const links = [await share(owner, "docs/album/"), await share(owner, "docs/empty/")];
  await mirrors.b.start(0);
  await Array.fromAsync(mirrors.b.run({ ms: 1000, events: "late" }));
  owner.save({ "b/album/4": "four", "b/empty/5": "five" });
  await mirrors.pass(15_000);
  mirrors.assertTexts({ "a/album/4": "four", "b/album/3": "saved as album/3" });
  assertEquals(await Promise.all(links.map((find) => find())), ["docs/album/", "docs/empty/"]);
});

testAsOwner("a link ends if the ring has renamed its folder, which was replaced here", async (owner) => {
  await using mirrors = await mirrorAlbum(owner);
  const findPlace = await share(owner, "docs/album/");
  await mirrors.a.stop();
  type(owner, "cp album x; rm album; mv x album; save album/tax");
  await owner.run("move docs/album/ docs/new/");
  await mirrors.a.start(0);
  await mirrors.pass(15_000);
  mirrors.assertTexts({ "b/new/tax": "saved as album/tax" });
  assertEquals(await findPlace(), undefined);
});

testAsOwner("a link works again after the undo of a replacement", async (owner) => {
  await using mirrors = await mirrorAlbum(owner);
  const findPlace = await share(owner, "docs/album/");
  await mirrors.pass(1000);
  await mirrors.a.stop();
  type(owner, "rm album; save album/1; save album/in/2");
  await mirrors.a.start(0);
  await mirrors.pass(15_000);
  await owner.run(`${mirrors.a.output.match(/(?<=ring )undo \w+/g)?.at(-1)} --yes`);
  await mirrors.pass(15_000);
  mirrors.assertTexts({ "a/album/1": "one" });
  assertEquals(await findPlace(), "docs/album/");
});

testAsOwner("a published folder stays public when a program builds it again", async (owner) => {
  await using mirrors = await mirrorAlbum(owner, ["--to", "/"]);
  assertEquals((await owner.run("public album/ --yes")).exitCode, 0);
  type(owner, "rm album; save album/1; save album/3");
  await mirrors.pass(15_000);
  assert((await owner.context().status()).published?.includes("album/"), mirrors.a.output);
});
