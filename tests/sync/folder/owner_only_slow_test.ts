/** Files that only their owner may read, on their way through the ring to other disks. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { saveFile } from "../../../lib/sync/folder/part_files.ts";
import { testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { assertModes, chmod, downloadedMode, modeOf, run, save, stampsOf } from "./modes.ts";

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

testAsOwner(
  "the files in a closed folder are closed, unless the ring gets only the contents of that folder",
  async (owner) => {
    save(owner, { "home/list": "644", "home/diary/2026/may": "644", "home/team/plan": "644" });
    chmod(owner, { "home": "700", "home/diary": "700", "home/team": "750" });
    await run(
      owner,
      "put ~/home/ --to put/",
      "sync ~/home --to sync/",
      "put ~/home/diary --to named/",
      "get / -o ~/out",
    );
    for (const top of ["out/put", "out/sync"]) {
      assertModes(owner, { [`${top}/list`]: "644", [`${top}/diary/2026/may`]: "600", [`${top}/team/plan`]: "644" });
    }
    assertModes(owner, { "out/named/diary/2026/may": "600" });
  },
);

testAsOwner("get closes an existing file, opens none, and closes no file in a setgid folder", async (owner) => {
  save(owner, { "in/a": "600", "in/b": "644", "in/c": "644", "one": "755", "team/a": "664" });
  save(owner, { "out/a": "664", "out/b": "600", "out/c": "640" });
  chmod(owner, { team: "2775" });
  await run(owner, "put ~/in", "get in/ -o ~/out", "get in/a -o ~/one", "get in/a -o ~/team", "get / -o ~/team");
  assertModes(owner, { "out/a": "600", "out/b": "600", "out/c": "640", "one": "700" });
  assertModes(owner, { "team/a": "664", "team/in/a": "644" });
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

testAsOwner("the upload of an open copy keeps the mark, also from a client of 2.0.0", async (owner) => {
  save(owner, { "in/a": "600", "in/b": "600", "in/c": "600" });
  await run(owner, "put ~/in");
  save(owner, { "in/a": "644", "in/b": "644" }, "new");
  await run(owner, "put ~/in/a --to in/", "put ~/in");
  await owner.context().ask((client) => client.put("in/c", { size: 1, body: new Uint8Array(1), ownerOnly: false }));
  await run(owner, "get in/ -o ~/out");
  assertModes(owner, { "out/a": "600", "out/b": "600", "out/c": "600" });
});

testAsOwner("get --at gives a version the mode that it had", async (owner) => {
  save(owner, { "a": "644" });
  await run(owner, "put ~/a");
  save(owner, { "a": "600" }, "closed");
  const [put, deletion] = [await run(owner, "put ~/a"), await run(owner, "delete a")];
  const modeBefore = (output: string) => downloadedMode(owner, `a --at ${/ring undo (\w+)/.exec(output)?.[1]}`);
  assertEquals([await modeBefore(put), await modeBefore(deletion)], ["644", "600"]);
});

testAsOwner("a sync sends a later chmod once, but not to a site", async (owner) => {
  save(owner, { "in/a": "644", "in/index.html": "644" });
  const sync = () => run(owner, "sync ~/in/ --to in/", "sync ~/in/ --to www/");
  await sync();
  const [before = ""] = (await stampsOf(owner)).filter((line) => line.startsWith("www/a "));
  chmod(owner, { "in/a": "600" });
  await sync();
  assertEquals([await downloadedMode(owner, "in/a"), await downloadedMode(owner, "in/index.html")], ["600", "644"]);
  const stamps = await stampsOf(owner);
  assert(stamps.includes(before));
  await sync();
  chmod(owner, { "in/a": "644" });
  await sync();
  assertEquals(await stampsOf(owner), stamps);
});

testAsOwner("a backup is closed, and restores the mark, also that of a later chmod", async (owner) => {
  save(owner, { "in/a": "600", "in/b": "644", "in/c": "644" });
  await run(owner, "sync ~/in/ --to in/", "backup ~/backup");
  chmod(owner, { "in/b": "600" });
  await run(owner, "sync ~/in/ --to in/", "backup ~/backup", "purge in/ --yes", "restore in/ --from ~/backup");
  await run(owner, "get in/ -o ~/out");
  assertModes(owner, { "backup": "700", "out/a": "600", "out/b": "600", "out/c": "644" });
  chmod(owner, { "in/c": "600" });
  await run(owner, "sync ~/in/ --to in/");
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
