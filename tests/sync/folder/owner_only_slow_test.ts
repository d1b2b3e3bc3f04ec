/** Files that only their owner may read, on their way through the ring to other disks. */
import { assertEquals, assertMatch } from "@std/assert";
import { cpSync } from "node:fs";
import { saveFile } from "../../../lib/sync/folder/part_files.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { manyTexts, PlayedMirrors } from "../mirror/played_mirrors.ts";

/** Modes in octal digits, by the paths in the owner's home. */
type Modes = Readonly<Record<string, string>>;

const privateMirror = ["--to", "docs/", "--private"];

function modeOf(path: string): string {
  return ((Deno.statSync(path).mode ?? 0) & 0o7777).toString(8);
}

function chmod(owner: Owner, modes: Modes): void {
  for (const [name, mode] of Object.entries(modes)) Deno.chmodSync(owner.path(name), parseInt(mode, 8));
}

/** Saves files with these modes. Each has its name as its text, unless `text` is given. */
function save(owner: Owner, modes: Modes, text?: string): void {
  owner.save(Object.fromEntries(Object.keys(modes).map((name) => [name, text ?? name])));
  chmod(owner, modes);
}

function assertModes(owner: Owner, modes: Modes): void {
  assertEquals(Object.fromEntries(Object.keys(modes).map((name) => [name, modeOf(owner.path(name))])), modes);
}

/** Runs commands that have to succeed. Returns the output of the last one. */
async function run(owner: Owner, ...lines: readonly string[]): Promise<string> {
  let last = "";
  for (const line of lines) {
    const { exitCode, output } = await owner.run(line);
    assertEquals(exitCode, 0, `${line}: ${output}`);
    last = output;
  }
  return last;
}

/** The mode with which a file of the ring is created. */
async function downloadedMode(owner: Owner, words: string): Promise<string> {
  await run(owner, `get ${words} -o ~/downloaded`);
  const mode = modeOf(owner.path("downloaded"));
  owner.save({ downloaded: undefined });
  return mode;
}

async function stampsOf(owner: Owner): Promise<readonly string[]> {
  const records = await owner.context().ask((client) => Array.fromAsync(client.list()));
  return records.map(({ name, stamp }) => `${name} ${stamp}`);
}

testAsOwner("get creates a file that only its owner could read with the mode 600", async (owner) => {
  save(owner, { "in/closed": "600", "in/read-only": "400", "in/group": "640", "in/open": "644", "one": "600" });
  save(owner, { "in/deep/large": "600" }, "x".repeat(3_000_000));
  await run(owner, "put ~/in", "put ~/one", "sync ~/in/ --to synced/");
  await run(owner, "get in/ -o ~/out", "get one in/open in/closed -o ~/named", "get synced/ -o ~/synced");
  assertModes(owner, { "out/closed": "600", "out/read-only": "600", "out/deep/large": "600", "synced/closed": "600" });
  assertModes(owner, { "out/group": "644", "out/open": "644", "out/deep": "755" });
  assertModes(owner, { "named/one": "600", "named/open": "644", "named/closed": "600" });
  assertEquals([await downloadedMode(owner, "one"), await downloadedMode(owner, "in/open")], ["600", "644"]);
});

testAsOwner("get keeps the mode of an existing file, and closes no file in a setgid folder", async (owner) => {
  save(owner, { "in/a": "600", "in/b": "644", "out/a": "664", "out/b": "600", "one": "644", "team/x": "644" });
  chmod(owner, { team: "2775" });
  await run(owner, "put ~/in", "get in/ -o ~/out", "get in/a -o ~/one", "get in/a -o ~/team", "get / -o ~/team");
  assertModes(owner, { "out/a": "664", "out/b": "600", "one": "644", "team/a": "644", "team/in/a": "644" });
});

testAsOwner("a file ignores the mark while it is published", async (owner) => {
  save(owner, { "a.txt": "600" });
  await run(owner, "put ~/a.txt --to www/", "put ~/a.txt --to blog/");
  assertEquals([await downloadedMode(owner, "www/a.txt"), await downloadedMode(owner, "blog/a.txt")], ["644", "600"]);
  await run(owner, "public blog/ --yes");
  assertEquals(await downloadedMode(owner, "blog/a.txt"), "644");
});

testWithoutSite(
  "where the site is the whole ring, the mark counts in private places, also for a key",
  async (owner) => {
    save(owner, { "a": "600" });
    await owner.mark("closed/");
    await run(owner, "put ~/a --to open/", "put ~/a --to closed/in/", "put ~/a --as alone", "private alone");
    assertEquals(await downloadedMode(owner, "alone"), "600");
    owner.logIn(await owner.addKey({ name: "ben", read: ["closed/in/", "open/"], write: [] }));
    assertEquals([await downloadedMode(owner, "open/a"), await downloadedMode(owner, "closed/in/a")], ["644", "600"]);
  },
);

testWithoutSite("a ring without a secret closes no file", async (owner) => {
  save(owner, { "a": "600" });
  await run(owner, "put ~/a");
  assertEquals(await downloadedMode(owner, "a"), "644");
}, { hasSecret: false });

testAsOwner("the mark outlasts moves, copies, the trash, undo, and edits over WebDAV", async (owner) => {
  const send = async (method: string, path: string, to?: string) => {
    const fields = to === undefined ? { body: method === "PUT" ? path : "" } : { headers: { Destination: to } };
    assertMatch(`${await owner.send({ method, target: path, ...fields })}`, /^20/);
  };
  save(owner, { "a": "600" });
  await run(
    owner,
    "put ~/a --to one/",
    "move one/ two/",
    "delete two/a",
    "restore two/a --deleted",
    "delete two/a",
    "undo",
  );
  assertEquals(await downloadedMode(owner, "two/a"), "600");
  await send("COPY", "/two/a", "/two/b");
  await send("COPY", "/two/", "/three/");
  await send("PUT", "/two/a");
  // KeePass saves a file in this way.
  await send("PUT", "/three/a.tmp");
  await send("DELETE", "/three/a");
  await send("MOVE", "/three/a.tmp", "/three/a");
  await run(owner, "get / -o ~/out");
  assertModes(owner, { "out/two/a": "600", "out/two/b": "600", "out/three/a": "600", "out/three/b": "600" });
});

testAsOwner("the upload of a file that others may read ends the mark, and an older version keeps it", async (owner) => {
  save(owner, { "in/a": "600", "in/b": "600" });
  await run(owner, "put ~/in");
  save(owner, { "in/a": "644", "in/b": "644" }, "new");
  await run(owner, "put ~/in/a --to in/");
  assertEquals(await downloadedMode(owner, "in/a"), "644");
  await run(owner, "put ~/in");
  const id = /ring undo (\w+)/.exec(await run(owner, "delete in/a"))?.[1];
  assertEquals(await downloadedMode(owner, "in/b"), "644");
  await run(owner, "put ~/in/a --to in/");
  assertEquals(await downloadedMode(owner, `in/a --at ${id}`), "644");
  save(owner, { "in/b": "600" }, "closed");
  await run(owner, "put ~/in/b --to in/");
  const deletion = /ring undo (\w+)/.exec(await run(owner, "delete in/b"))?.[1];
  assertEquals(await downloadedMode(owner, `in/b --at ${deletion}`), "600");
});

testAsOwner("a backup restores the mark, and the mark alone makes no sync or restore upload a file", async (owner) => {
  save(owner, { "in/a": "600", "in/b": "644" });
  await run(owner, "sync ~/in/ --to in/", "backup ~/backup", "purge in/a --yes", "restore in/ --from ~/backup");
  assertEquals(await downloadedMode(owner, "in/a"), "600");
  chmod(owner, { "in/a": "644", "in/b": "600" });
  const stamps = await stampsOf(owner);
  await run(owner, "sync ~/in/ --to in/");
  assertEquals(await stampsOf(owner), stamps);
  await run(owner, "put ~/in/b --to in/");
  const marked = await stampsOf(owner);
  await run(owner, "restore in/ --from ~/backup");
  assertEquals(await stampsOf(owner), marked);
});

testInDirectory("the part of a download is never open to more users than the complete file", async (folder) => {
  Deno.writeTextFileSync(`${folder}/existing`, "", { mode: 0o600 });
  const modes: string[] = [];
  async function* body() {
    yield await Promise.resolve(new Uint8Array(1));
    for (const { name } of Deno.readDirSync(folder)) {
      if (name.endsWith(".part")) modes.push(modeOf(`${folder}/${name}`));
    }
  }
  await saveFile(`${folder}/new`, body(), { isOwnerOnly: true });
  await saveFile(`${folder}/existing`, body());
  assertEquals(modes, ["600", "600"]);
});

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

testAsOwner("a mirror writes nothing for the mark alone, and existing files keep their modes", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, privateMirror);
  save(owner, { "a/older": "644", "a/film": "600" });
  await mirrors.pass(5000);
  const stamps = await stampsOf(owner);
  chmod(owner, { "a/older": "600", "b/film": "644" });
  await mirrors.pass(5000);
  for (const machine of [mirrors.a, mirrors.b]) {
    await machine.stop();
    await machine.start(0);
  }
  await mirrors.pass(5000);
  assertEquals(await stampsOf(owner), stamps);
  owner.save({ "a/older": "edited" });
  Deno.renameSync(owner.path("a/film"), owner.path("a/moved"));
  await mirrors.pass(20_000);
  mirrors.assertTexts({ "b/older": "edited", "b/film": undefined });
  assertModes(owner, { "b/older": "644", "b/moved": "644" });
  assertEquals([await downloadedMode(owner, "docs/older"), await downloadedMode(owner, "docs/moved")], ["600", "600"]);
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
  assertModes(owner, { [`a/${copy}`]: "600", [`b/${copy}`]: "600", "a/plan": "600", "b/plan": "644" });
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
