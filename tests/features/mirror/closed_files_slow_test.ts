/** Files that only their owner may read, in two mirrors. */
import { assertEquals, assertMatch } from "@std/assert";
import { cpSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { originOf } from "../../../lib/protocol/records/origin.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { assertModes, chmod, downloadedMode, run, save, stampsOf } from "../../sync/folder/modes.ts";
import { manyTexts, PlayedMirrors } from "./played_mirrors.ts";
import { type } from "./renames.ts";

const privateMirror = ["--to", "docs/", "--private"];

testAsOwner("a mirror creates a file that only its owner could read with the mode 600", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, privateMirror);
  owner.save(manyTexts("a/many", 70));
  chmod(owner, { "a/many/1.txt": "600", "a/many/2.txt": "700" });
  save(owner, { "a/key": "600", "a/film": "644", "a/run": "700" });
  save(owner, { "a/large": "600" }, "x".repeat(100_000));
  await mirrors.pass(5000);
  assertModes(owner, { "b/key": "600", "b/film": "644", "b/run": "700", "b/large": "600" });
  assertModes(owner, { "b/many/0.txt": "644", "b/many/1.txt": "600", "b/many/2.txt": "700" });
  save(owner, { "a/single": "600" });
  await mirrors.pass(5000);
  assertModes(owner, { "b/single": "600" });
});

/** Starts two private mirrors that have these files of the first one. */
async function mirrorsWith(owner: Owner, modes: Record<string, string>): Promise<PlayedMirrors> {
  const mirrors = await PlayedMirrors.start(owner, privateMirror);
  save(owner, modes);
  await mirrors.pass(5000);
  return mirrors;
}

/** Saves a file as many editors do: the new inode has the usual mode. */
function saveByRenaming(owner: Owner, name: string, text: string): void {
  owner.save({ "saved": text });
  Deno.renameSync(owner.path("saved"), owner.path(name));
}

/** Checks that the mirrors write nothing more, also after a restart. */
async function assertAtRest(mirrors: PlayedMirrors, stamps?: readonly string[]): Promise<void> {
  stamps ??= await stampsOf(mirrors.owner);
  for (const machine of [mirrors.a, mirrors.b]) {
    await machine.stop();
    await machine.start(0);
  }
  await mirrors.pass(20_000);
  assertEquals(await stampsOf(mirrors.owner), stamps);
  assertEquals([mirrors.a.isCurrent, mirrors.b.isCurrent], [true, true]);
}

const chmods = [
  { name: "a/in/deep/file", closed: "600", open: "644" },
  { name: "a/in/deep", closed: "700", open: "755" },
  { name: "a/in", closed: "744", open: "711" },
];

for (const { name, closed, open } of chmods) {
  for (const off of [undefined, "a", "b"] as const) {
    testAsOwner(`chmod ${closed} and ${open} of ${name} arrive, while ${off ?? "no mirror"} is off`, async (owner) => {
      await using mirrors = await mirrorsWith(owner, { "a/in/deep/file": "644", "a/other": "644" });
      for (const [mode, expected] of [[closed, "600"], [open, "644"], [closed, "600"]] as const) {
        if (off) await mirrors[off].stop();
        chmod(owner, { [name]: mode });
        await mirrors.pass(20_000);
        // The second mirror gets only the edit if it was off.
        if (off === "b") owner.save({ "a/in/deep/file": `${await stampsOf(owner)}` });
        await mirrors.pass(20_000);
        if (off) await mirrors[off].start(0);
        await mirrors.pass(20_000);
        assertModes(owner, { [name]: mode, "b/in/deep/file": expected, "b/other": "644" });
      }
      await assertAtRest(mirrors);
    });
  }
}

testAsOwner(
  "the files of a closed folder arrive closed, but the mirrored folder itself does not count",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, privateMirror);
    owner.save({ ...manyTexts("a/diary/2026", 70), "a/diary/may": "may", "a/list": "milk" });
    chmod(owner, { "a": "700", "a/diary": "700" });
    await mirrors.pass(5000);
    assertModes(owner, { "b/diary/2026/0.txt": "600", "b/diary/may": "600", "b/list": "644" });
    await assertAtRest(mirrors);
  },
);

testAsOwner("a chmod for a group opens nothing elsewhere, but a later one for all does", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, privateMirror);
  save(owner, { "a/key": "600", "a/diary/may": "644" });
  const rows = [["600", "700", "600"], ["640", "750", "600"], ["644", "755", "644"]] as const;
  for (const [file, folder, expected] of rows) {
    chmod(owner, { "a/key": file, "a/diary": folder });
    await mirrors.pass(20_000);
    assertModes(owner, { "a/key": file, "b/key": expected, "b/diary/may": expected });
    await assertAtRest(mirrors);
  }
});

testAsOwner("a folder that is closed and opened again opens no file that was closed by itself", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/in/key": "600", "a/in/tax": "644", "a/in/film": "644" });
  saveByRenaming(owner, "b/in/key", "a/in/key");
  await mirrors.pass(20_000);
  for (const modes of [{ "b/in": "700" }, { "a/in/tax": "644" }] as const) {
    chmod(owner, modes);
    await mirrors.pass(20_000);
  }
  chmod(owner, { "a/in/tax": "600" });
  await mirrors.pass(20_000);
  await assertAtRest(mirrors);
  chmod(owner, { "b/in": "755" });
  await mirrors.pass(20_000);
  assertModes(owner, { "a/in/key": "600", "a/in/tax": "600", "b/in/tax": "600", "a/in/film": "644" });
  await assertAtRest(mirrors);
});

testAsOwner(
  "a computer with the umask 077 closes its new files elsewhere, but not those that it edits",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, privateMirror);
    // The real umask is that of all tests in the process.
    using _ = replaceMethod(Deno, "openSync", (open) => (path, options) => {
      const isInB = `${path}`.startsWith(mirrors.b.folder.root) && options?.createNew;
      return open(path, isInB ? { ...options, mode: 0o600 } : options);
    });
    owner.save({ ...manyTexts("a/many", 70), "a/list": "milk", "a/in/plan": "plan" });
    await mirrors.pass(20_000);
    owner.save({ "a/list": "tea" });
    type(owner, "mv in moved");
    await mirrors.pass(20_000);
    Deno.renameSync(owner.path("b/many/1.txt"), owner.path("b/one"));
    await mirrors.pass(20_000);
    save(owner, { "b/many/0.txt": "600", "b/one": "600", "b/list": "600", "b/moved/plan": "600", "b/new": "600" }, "b");
    await mirrors.pass(20_000);
    mirrors.assertTexts({ "a/many/0.txt": "b", "a/one": "b", "a/list": "b", "a/moved/plan": "b" });
    assertModes(owner, {
      "a/many/0.txt": "644",
      "a/one": "644",
      "a/list": "644",
      "a/moved/plan": "644",
      "a/new": "600",
    });
    await assertAtRest(mirrors);
  },
);

testAsOwner("a chmod arrives together with an edit, and keeps a file executable", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/key": "644", "a/run": "700" });
  save(owner, { "a/key": "600", "a/run": "755" }, "edited");
  await mirrors.pass(20_000);
  mirrors.assertTexts({ "b/key": "edited", "b/run": "edited" });
  assertModes(owner, { "b/key": "600", "b/run": "755" });
  await assertAtRest(mirrors);
});

for (const [first, second] of [["a", "b"], ["b", "a"]] as const) {
  testAsOwner(`a chmod on a and an edit on b both arrive if ${first} sends first`, async (owner) => {
    await using mirrors = await mirrorsWith(owner, { "a/key": "644" });
    await mirrors[second].stop();
    chmod(owner, { "a/key": "600" });
    owner.save({ "b/key": "edited" });
    await mirrors.pass(20_000);
    await mirrors[second].start(0);
    await mirrors.pass(20_000);
    mirrors.assertTexts({ "a/key": "edited" });
    assertModes(owner, { "a/key": "600", "b/key": "600" });
    assertEquals(await downloadedMode(owner, "docs/key"), "600");
    await assertAtRest(mirrors);
  });
}

testAsOwner("a save by renaming, an edit of an open copy, and a move open nothing elsewhere", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/key": "600", "a/same": "600" });
  owner.save({ "a/diary/may": "may", "a/diary/2026/june": "june" });
  chmod(owner, { "a/diary": "700" });
  await mirrors.pass(20_000);
  saveByRenaming(owner, "a/key", "saved");
  saveByRenaming(owner, "a/same", "a/same");
  type(owner, "mv diary/may may; mv diary/2026 2026");
  await mirrors.pass(20_000);
  owner.save({ "a/key": "edited", "a/may": "edited" });
  await mirrors.pass(20_000);
  mirrors.assertTexts({ "b/key": "edited", "b/may": "edited" });
  assertModes(owner, { "b/key": "600", "b/same": "600", "b/may": "600", "b/2026/june": "600" });
  await assertAtRest(mirrors);
});

testAsOwner("files are closed if they move into a closed folder, or another computer moves them out", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/tax": "644", "a/bank/1": "644", "a/diary/2026/june": "644" });
  chmod(owner, { "a/diary": "700" });
  type(owner, "mv tax diary/tax; mv bank diary/bank");
  await mirrors.pass(20_000);
  assertModes(owner, { "b/diary/tax": "600", "b/diary/bank/1": "600" });
  await run(owner, "move docs/diary/2026/ docs/2026/", "move docs/diary/tax docs/tax");
  await mirrors.pass(20_000);
  assertModes(owner, { "a/tax": "600", "a/2026/june": "600", "b/tax": "600", "b/2026/june": "600" });
  await assertAtRest(mirrors);
});

for (const pauses of [[false, false], [true, false], [true, true]]) {
  testAsOwner(`a save by renaming over WebDAV keeps a file closed, with the pauses ${pauses}`, async (owner) => {
    await using mirrors = await mirrorsWith(owner, { "a/vault": "600" });
    await owner.send({ method: "PUT", target: "/docs/vault.new", body: "saved" });
    if (pauses[0]) await mirrors.pass(5000);
    await owner.send({ method: "DELETE", target: "/docs/vault" });
    if (pauses[1]) await mirrors.pass(5000);
    await owner.send({ method: "MOVE", target: "/docs/vault.new", headers: { Destination: "/docs/vault" } });
    await mirrors.pass(5000);
    mirrors.assertTexts({ "a/vault": "saved", "b/vault": "saved" });
    assertModes(owner, { "a/vault": "600", "b/vault": "600" });
    await assertAtRest(mirrors);
  });
}

testAsOwner("an opened version or file that replaces a closed one opens nothing", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/key": "600", "a/vault": "600", "a/other": "600" });
  chmod(owner, { "a/key": "644", "a/other": "644" });
  await mirrors.pass(20_000);
  save(owner, { "a/key": "600" }, "secret");
  await mirrors.pass(20_000);
  const [record] = await owner.context().ask((client) => Array.fromAsync(client.list("docs/key")));
  await run(owner, `undo ${originOf(record ?? {}).command}`);
  await owner.send({ method: "MOVE", target: "/docs/other", headers: { Destination: "/docs/vault" } });
  await mirrors.pass(20_000);
  mirrors.assertTexts({ "b/key": "a/key", "b/vault": "a/other" });
  assertModes(owner, { "a/key": "600", "b/key": "600", "a/vault": "600", "b/vault": "600" });
});

testAsOwner("a state of 2.0.0 changes no mode and causes no write, but the next chmod arrives", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/older": "644", "a/film": "600", "a/diary/may": "644" });
  const stamps = await stampsOf(owner);
  for (const machine of [mirrors.a, mirrors.b]) {
    await machine.stop();
    using state = new DatabaseSync(`${machine.folder.root}/.ring/mirror.db`);
    state.exec("DROP TABLE modes");
  }
  const modes = { "a/older": "600", "a/diary": "700", "b/film": "644" };
  chmod(owner, modes);
  await assertAtRest(mirrors, stamps);
  assertModes(owner, { ...modes, "b/older": "644", "b/diary/may": "644", "a/film": "600" });
  owner.save({ "b/film": "edited", "a/older": "edited" });
  chmod(owner, { "b/diary": "700" });
  await mirrors.pass(20_000);
  assertModes(owner, { "a/film": "600", "b/older": "600" });
  assertEquals(await downloadedMode(owner, "docs/diary/may"), "600");
});

testAsOwner("a disk without modes causes no write, and its edits open nothing", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/key": "600", "a/film": "644" });
  const stamps = await stampsOf(owner);
  using _ = replaceMethod(Deno, "chmodSync", (real) => (path, mode) => {
    if (`${path}`.startsWith(mirrors.b.folder.root)) throw new Deno.errors.PermissionDenied();
    real(path, mode);
  });
  await mirrors.b.stop();
  await Deno.chmod(owner.path("b/key"), 0o755);
  await Deno.chmod(owner.path("b/film"), 0o700);
  await assertAtRest(mirrors, stamps);
  owner.save({ "b/key": "edited", "b/film": "edited" });
  await mirrors.pass(20_000);
  mirrors.assertTexts({ "a/key": "edited", "a/film": "edited" });
  assertModes(owner, { "a/key": "600", "a/film": "644" });
});

testAsOwner("a key that may write sends a chmod, and that of a key that may only read is no problem", async (owner) => {
  save(owner, { "docs/key": "600", "docs/film": "644", "docs/ben/key": "600", "docs/ben/film": "644" });
  await run(owner, "put ~/docs");
  owner.logIn(await owner.addKey({ name: "ben", read: ["docs/"], write: ["docs/ben/"] }));
  await owner.mirrorOnce("~/b --to docs/");
  const modes = { "b/key": "644", "b/film": "600", "b/ben/key": "644", "b/ben/film": "600" };
  chmod(owner, modes);
  assertMatch(await owner.mirrorOnce("~/b --to docs/"), /4 files, equal with the ring$/m);
  await run(owner, "get docs/ -o ~/out");
  assertModes(owner, { ...modes, "out/key": "600", "out/film": "644", "out/ben/key": "644", "out/ben/film": "600" });
});

testAsOwner("a mirror closes no file in a setgid folder", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, privateMirror);
  chmod(owner, { b: "2755", "b/.ring": "2700" });
  owner.save(manyTexts("a/many", 70));
  save(owner, { "a/key": "600", "a/many/1.txt": "600" });
  await mirrors.pass(5000);
  assertModes(owner, { "b/key": "644", "b/many/1.txt": "644" });
});

testAsOwner("a mirror of the site closes no file", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, ["--to", "www/"]);
  save(owner, { "a/index.html": "600" });
  await mirrors.pass(5000);
  assertModes(owner, { "b/index.html": "644" });
});

testAsOwner("the conflict copy of a marked file is closed on all machines", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, privateMirror);
  save(owner, { "a/plan": "644" });
  await mirrors.pass(5000);
  save(owner, { "a/plan": "600" }, "loses");
  Deno.utimeSync(owner.path("a/plan"), 1000, 1000);
  owner.save({ "b/plan": "wins" });
  await mirrors.pass(5000);
  await mirrors.pass(5000);
  const copy = [...Deno.readDirSync(owner.path("b"))].find(({ name }) => name.includes("conflict"))?.name;
  assertModes(owner, { [`a/${copy}`]: "600", [`b/${copy}`]: "600", "a/plan": "600", "b/plan": "600" });
});

testAsOwner("the conflict copy of an open copy of a closed file is closed", async (owner) => {
  await using mirrors = await mirrorsWith(owner, { "a/plan": "600" });
  saveByRenaming(owner, "b/plan", "loses");
  Deno.utimeSync(owner.path("b/plan"), 1000, 1000);
  owner.save({ "a/plan": "wins" });
  await mirrors.pass(20_000);
  const copy = [...Deno.readDirSync(owner.path("b"))].find(({ name }) => name.includes("conflict"))?.name;
  assertModes(owner, { [`a/${copy}`]: "600", [`b/${copy}`]: "600", "b/plan": "600" });
});

testAsOwner("a marked file that the copy of a mirrored folder lacks is closed again", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, privateMirror);
  save(owner, { "a/key": "600", "a/film": "644" });
  await mirrors.pass(5000);
  await mirrors.b.stop();
  Deno.renameSync(owner.path("b"), owner.path("original"));
  cpSync(owner.path("original"), owner.path("b"), { recursive: true });
  owner.save({ "b/key": undefined });
  await mirrors.b.start(0);
  await mirrors.pass(20_000);
  assertModes(owner, { "b/key": "600" });
});
