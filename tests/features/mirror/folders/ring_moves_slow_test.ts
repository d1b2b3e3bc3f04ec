/** A `.git` follows its folder, or the mirror says that it stays behind. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { randomBytes } from "node:crypto";
import { dirname } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { chunkedBytesMin } from "../../../../lib/protocol/chunks.ts";
import { type Owner, testAsOwner } from "../../../cli/owner.ts";
import { useSmallDisk } from "../../../histories/mirrors/small_disk.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";
import { renameWhileOff, type } from "../renames.ts";

/** Mirrors the project `code/`, whose `.git` is in the second folder. */
async function mirrorProject(owner: Owner): Promise<PlayedMirrors> {
  const mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
  type(owner, "save code/1; save code/2; save code/in/3; save other/4; save 5; save 6; save 7");
  await mirrors.pass(1000);
  owner.save({ "b/code/.git/HEAD": "main" });
  return mirrors;
}

/** Lets the first mirror send each part of the commands, while the second is off or running. */
async function play(mirrors: PlayedMirrors, { commands, isOff }: { commands: string; isOff: boolean }): Promise<void> {
  if (isOff) await mirrors.b.stop();
  for (const part of commands.split(" | ")) await renameWhileOff(mirrors, { commands: part });
  if (isOff) await mirrors.b.start(0);
  await mirrors.pass(30_000);
}

function assertRepositoryIn({ owner, b }: PlayedMirrors, folder: string): void {
  assertEquals(folderTexts(owner, "b"), { ...folderTexts(owner, "a"), [`${folder}/.git/HEAD`]: "main" }, b.output);
}

const followed = [
  ["mv code new; save new/1; save new/2; save new/in/3", "new"],
  ["mv code x | mv x new | save new/1; save new/2; save new/in/3", "new"],
  ["mv code x | mv x new | save x/1; save x/2; save x/in/3", "new"],
  ["mv code x; mkdir code; mv x code/2026", "code/2026"],
  ["mv code/1 other/1; mv code/2 other/2 | mv code new", "new"],
  ["mv code new; mv new/1 new/in/1; mv new/2 new/in/2", "new"],
  ["mv code new; mv other more; mv new/1 more/1", "new"],
  ["mv code new; rm new/1; mv other/4 4.old; mv 5 other/4", "new"],
  ["mv other another; mv code new; mv another/4 new/4; mv new/1 another/1", "new"],
  ["mv other more; mv code new; mv more new/more", "new"],
  ["mv code/in code/src | mv code new", "new"],
  // These only look like a folder that goes.
  ["rm code/1; rm code/2; rm code/in; save code/4", "code"],
  ["rm code/in | mv code/1 code/one; mv code/2 code/two", "code"],
  ["mv code/in other/in; mv code/1 1", "code"],
] as const;

for (const [commands, folder] of followed) {
  testAsOwner(`.git is in ${folder}/, without a warning, after: ${commands}`, async (owner) => {
    await using mirrors = await mirrorProject(owner);
    await play(mirrors, { commands, isOff: true });
    assertRepositoryIn(mirrors, folder);
    assert(!mirrors.b.output.includes("stays behind"), mirrors.b.output);
  });
}

const left = [
  ["mv code/1 other/1; mv code/2 other/2; mv code/in other/in; rm code", /have moved to other\/$/],
  ["mv code ../outside", /were moved or deleted in the ring/],
] as const;

for (const [commands, fate] of left) {
  testAsOwner(`a mirror says that .git stays behind after: ${commands}`, async (owner) => {
    await using mirrors = await mirrorProject(owner);
    await play(mirrors, { commands, isOff: false });
    assertRepositoryIn(mirrors, "code");
    assertMatch(/code\/\.git stays behind.*/.exec(mirrors.b.output)?.[0] ?? "", fate);
  });
}

testAsOwner("a mirror names the .git of a deleted folder in a renamed one", async (owner) => {
  await using mirrors = await mirrorProject(owner);
  owner.save({ "b/code/in/.git/HEAD": "inner" });
  await play(mirrors, { commands: "mv code new; rm new/in", isOff: true });
  assertEquals(mirrors.b.output.match(/\S+ stays behind/g), ["new/in/.git stays behind"]);
});

testAsOwner("a .git follows its folder out of a renamed one", async (owner) => {
  await using mirrors = await mirrorProject(owner);
  owner.save({ "b/code/in/.git/HEAD": "inner" });
  await play(mirrors, { commands: "mv code new; mv new/in out", isOff: true });
  mirrors.assertTexts({ "b/new/.git/HEAD": "main", "b/out/.git/HEAD": "inner" });
});

for (const winner of ["a/new/1", "b/code/1"]) {
  testAsOwner(`.git follows an offline rename with a conflict, in which ${winner} is newer`, async (owner) => {
    await using mirrors = await mirrorProject(owner);
    await mirrors.a.stop();
    type(owner, "mv code new");
    for (const path of ["a/new/1", "b/code/1"]) {
      owner.save({ [path]: path === winner ? "newer" : "older" });
      if (path !== winner) Deno.utimeSync(owner.path(path), 1e9, 1e9);
    }
    await mirrors.pass(1000);
    await mirrors.a.start(0);
    await mirrors.pass(45_000);
    assertRepositoryIn(mirrors, "new");
    const texts = folderTexts(owner, "b");
    assertEquals([texts["new/1"], texts["new/1 (conflict)"], texts["code/1"]], ["newer", "older", undefined]);
  });
}

testAsOwner("each .git follows its own folder among many with equal files", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const numbers = [1, 2, 3, 4, 5, 6];
  for (const number of numbers) {
    owner.save({
      [`b/${number}/LICENSE`]: "MIT",
      [`b/${number}/__init__.py`]: "",
      [`b/${number}/.git/HEAD`]: `${number}`,
    });
  }
  await mirrors.pass(1000);
  const renames = numbers.map((number) => `mv ${number} new${number * 3 % 7}`).join("; ");
  await play(mirrors, { commands: `rm 2/__init__.py; rm 4/__init__.py; ${renames}`, isOff: true });
  for (const number of numbers) mirrors.assertTexts({ [`b/new${number * 3 % 7}/.git/HEAD`]: `${number}` });
});

testAsOwner("an unsent file does not follow its folder to a name that a key reads", async (owner) => {
  await owner.addKey({ name: "kid", read: ["docs/kids/"], write: [] });
  await using mirrors = await mirrorProject(owner);
  await mirrors.b.stop();
  owner.save({ "b/code/diary": "unsent" });
  await play(mirrors, { commands: "mv code kids", isOff: true });
  mirrors.assertTexts({ "a/code/diary": "unsent", "a/kids/diary": undefined });
  assertMatch(mirrors.b.output, /code\/\.git stays behind/);
});

const replaced = [
  ["mv code new; save new/1", "new/1"],
  ["save code/1 | mv code new", "new/1"],
  ["mv code x | save x/1 | mv x new", "new/1"],
  ["mv code kids; save kids/1", "kids/1"],
  ["mv code new | mv new/1 new/one", "new/one"],
] as const;

for (const [commands, name] of replaced) {
  testAsOwner(`${name} keeps its mode, and nothing is set aside, after: ${commands}`, async (owner) => {
    await owner.addKey({ name: "kid", read: ["docs/kids/"], write: [] });
    await using mirrors = await mirrorProject(owner);
    owner.save({ "a/code/1": "before" });
    await mirrors.pass(1000);
    Deno.chmodSync(owner.path("b/code/1"), 0o640);
    await mirrors.pass(1000);
    await play(mirrors, { commands, isOff: true });
    assertRepositoryIn(mirrors, dirname(name));
    assertEquals((Deno.statSync(owner.path(`b/${name}`)).mode ?? 0) & 0o777, 0o640);
    assertEquals([...mirrors.b.folder.replaced], []);
  });
}

testAsOwner("a file that has to be read again is moved with its mode, and not downloaded", async (owner) => {
  await using mirrors = await mirrorProject(owner);
  await mirrors.b.stop();
  Deno.chmodSync(owner.path("b/code/1"), 0o640);
  {
    // As after a `chmod` in a later second than the download.
    using state = new DatabaseSync(owner.path("b/.ring/mirror.db"));
    state.exec("UPDATE files SET changed = changed - 1000");
  }
  await play(mirrors, { commands: "mv code new | mv new/1 new/one", isOff: true });
  assertEquals((Deno.statSync(owner.path("b/new/one")).mode ?? 0) & 0o777, 0o640, mirrors.b.output);
});

testAsOwner("an edited file of a renamed folder stays until its changes arrive, also over a restart", async (owner) => {
  await using mirrors = await mirrorProject(owner);
  const { b } = mirrors;
  const text = randomBytes(chunkedBytesMin / 2).toString("hex");
  const edited = `more${text.slice(4)}`;
  owner.save({ "a/code/1": text });
  await mirrors.pass(1000);
  await b.stop();
  owner.save({ "a/code/1": edited });
  {
    using _ = useSmallDisk(b.folder.root, 1000);
    await play(mirrors, { commands: "mv code new", isOff: true });
    assert(folderTexts(owner, "b")["new/1"] === text);
    await b.stop();
  }
  let readBytes = 0;
  b.handleAnswer = (request) => {
    if (request.type === "READ") { for (const { start, end } of request.ranges) readBytes += end - start; }
  };
  await b.start(0);
  await mirrors.pass(3000);
  assert(folderTexts(owner, "b")["new/1"] === edited && !b.output.includes("Conflict"), b.output);
  assert(readBytes > 100 && readBytes < text.length / 4, `${readBytes} bytes`);
  assertEquals([...b.folder.replaced], []);
});

testAsOwner("a mirror names a .git that an undo leaves behind with an edited file", async (owner) => {
  await using mirrors = await mirrorProject(owner);
  await play(mirrors, { commands: "mv code new", isOff: false });
  owner.save({ "b/new/1": "edited" });
  await mirrors.pass(1000);
  const { output } = await owner.run(`${/(?<=ring )undo \w+/.exec(mirrors.a.output)} --yes`);
  await mirrors.pass(3000);
  assertRepositoryIn(mirrors, "new");
  assertMatch(mirrors.b.output, /new\/\.git stays behind.* code\//, output + mirrors.b.output);
});

testAsOwner("a mirror names a .git that stays with an unsent edit in a renamed folder", async (owner) => {
  await using mirrors = await mirrorProject(owner);
  owner.save({ "b/code/in/.git/HEAD": "inner", "b/code/in/4": "four" });
  await mirrors.pass(1000);
  await mirrors.b.stop();
  owner.save({ "b/code/in/3": "edited" });
  await play(mirrors, { commands: "mv code new; rm new/in", isOff: true });
  assertEquals(mirrors.b.output.match(/\S+ stays behind/g), ["new/in/.git stays behind"]);
});
