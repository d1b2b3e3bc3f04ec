/** `ring list`, `ring restore` and `ring purge` with `--deleted`, and their routes. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { existsSync } from "node:fs";
import { Trash } from "../../../../lib/files/trash/trash.ts";
import { purgedFolder } from "../../../../lib/ring/file_record.ts";
import { ServerBackend } from "../../../../lib/server/backend/backend.ts";
import { startServer } from "../../../../lib/server/server.ts";
import { RecordQuery } from "../../../../lib/storage/database/record_row.ts";
import { replaceMethod } from "../../../server/double.ts";
import { ip, untilAlive } from "../../../server/ring.ts";
import { eventually } from "../../../support/eventually.ts";
import { assertRefused } from "../../../support/refusals.ts";
import { fillFolder } from "../../many_files.ts";
import { testAsOwner, testWithoutSite } from "../../owner.ts";
import { useTerminal } from "../../terminal.ts";
import { askPage, bin, contents, put } from "./household.ts";

const database = "SQLite format 3\0";

for (const onDisk of [false, true]) {
  const store = onDisk ? "on disk" : "in memory";

  testWithoutSite(`deleted files come back as they were last, and no other file changes, ${store}`, async (owner) => {
    await put(owner, { "d/a": "1", "d/b": "b", "d/é/c": "", "d/moved": "m", "e/x": "x" });
    await put(owner, { "d/a": "22" });
    await owner.run("move d/moved e/");
    await owner.run("delete d/ e/x");
    await owner.run("gc");
    await put(owner, { "d/b": "new", "d/n": "n" });
    assertEquals(await bin(owner), ["d/a", "d/é/c", "e/x"]);
    assertEquals(await bin(owner, "d/é/".normalize("NFD")), ["d/é/c"]);
    assertMatch((await owner.run("list --deleted d")).output, /^2 B {2}deleted \d.* by 127\S+ {2}until \d.* d\/a\n/);
    const [{ deleted, until }] = JSON.parse((await askPage(owner, "GET deleted.json")).text).files;
    assertEquals(Math.round((Date.parse(until) - Date.parse(deleted)) / 86_400_000), 30);
    const before = await contents(owner);
    assertStringIncludes((await owner.run("restore d/ --deleted --dry-run")).output, "2 files to restore");
    await owner.run("restore d/ --deleted --yes");
    assertEquals(await contents(owner), { ...before, "d/a": "22", "d/é/c": "" });
    await owner.run("undo");
    assertEquals(await contents(owner), before);
  }, { onDisk });

  testWithoutSite(
    `a purge of deleted files takes their earlier names, and spares live files, ${store}`,
    async (owner) => {
      await put(owner, { "d/live": "1", "d/scan": "kept", "old/a": "a", "old/b": "b", "e/x": "x" });
      await owner.run("move d/scan e/invoice");
      await owner.run("move old/ d/");
      await put(owner, { "d/live": "2", "d/scan": "junk", "old/b": "other" });
      await owner.run("delete d/scan d/a d/b e/x");
      const before = await contents(owner);
      {
        using _ = useTerminal(false);
        await assertRejects(() => owner.run("purge d/ --deleted"), Error, "2 deleted files");
      }
      assertStringIncludes((await owner.run("purge d/ --deleted --dry-run")).output, "would purge old/a");
      assertEquals(await bin(owner), ["d/a", "d/b", "d/scan", "e/x"]);
      assertEquals((await owner.run("purge d/ --deleted --yes")).json.skipped, ["old/b", "d/scan"]);
      assertEquals([await contents(owner), await bin(owner)], [before, ["d/scan", "e/x"]]);
      const kept = await owner.context().ask((client) => Array.fromAsync(client.list("", { versions: true })));
      assertEquals(kept.map(({ name }) => name).filter((name) => name[0] !== "_"), [
        "d/live",
        "d/scan",
        "e/x",
        "old/b",
      ]);
    },
    { onDisk },
  );
}

testWithoutSite(
  "a purge of deleted files names the old name of a moved file only if it was asked for",
  async (owner) => {
    await put(owner, { "d/draft": "1" });
    await owner.run("move d/draft d/final");
    assertEquals((await owner.run("purge d/ --deleted --yes")).json.skipped, []);
    assertEquals((await owner.run("purge d/draft --deleted")).json.skipped, ["d/draft"]);
    assertStringIncludes((await owner.run("versions d/final")).output, "(as d/draft)");
  },
);

testWithoutSite("--at limits a restore to the files that were deleted since", async (owner) => {
  await put(owner, { "d/a": "a", "d/b": "b" });
  await owner.run("delete d/a");
  const time = await put(owner, { "d/c": "c" });
  await owner.run("delete d/b");
  await owner.run(`restore d/ --deleted --at ${time} --yes`);
  assertEquals(await owner.names(), ["d/b", "d/c"]);
});

testWithoutSite("a log is in the bin only with the deleted database that it belongs to", async (owner) => {
  await put(owner, { "live.db": database, "live.db-wal": "w", "a.db": database, "a.db-journal": "old" });
  await owner.run("delete a.db-journal");
  await put(owner, { "a.db": `${database}2`, "a.db-wal": "rows", "travel": "t", "travel-journal": "diary" });
  for (const names of ["live.db-wal a.db-wal", "a.db travel-journal"]) await owner.run(`delete ${names}`);
  assertEquals(await bin(owner), ["a.db", "a.db-wal", "travel-journal"]);
  await assertRejects(() => owner.run("restore live.db-wal --deleted"), Error, "only with its deleted database");
  await owner.run("restore a.db --deleted --yes");
  assertEquals(await owner.names(), ["a.db", "a.db-wal", "live.db", "travel"]);
  await owner.run("delete a.db");
  await put(owner, { "a.db-wal": "later rows" });
  assertEquals(await bin(owner), ["travel-journal"]);
});

testWithoutSite("rule files and compressed twins come back with their whole folder, or by name", async (owner) => {
  const names = ["d/.ringignore", "d/a.css.gz", "d/b.tar.gz", "d/sub/_headers", "d/sub/x", "d/sub/x.br"];
  await put(owner, Object.fromEntries([...names, "d/a.css"].map((name) => [name, "#"])));
  await owner.run(`delete ${names.join(" ")}`);
  assertEquals((await owner.run("restore d/ --deleted --yes")).json.skipped, names.slice(0, 2));
  await owner.run("restore d/.ringignore --deleted --yes");
  assertEquals(await bin(owner), ["d/a.css.gz"]);
});

testAsOwner("a restore into a public folder asks at a terminal, and says what everybody reads", async (owner) => {
  await put(owner, { "www/a": "a", "d/b": "b" });
  await owner.run("delete www/a d/b");
  using terminal = useTerminal(false);
  await owner.run("restore d/ --deleted");
  await assertRejects(() => owner.run("restore www/ --deleted"), Error, "Nothing was restored");
  assertEquals(terminal.questions, ['Everybody could then read 1 file: "www/a". Restore?']);
  assertEquals(JSON.parse((await askPage(owner, "POST undelete?name=www/&dry-run")).text).opened, 1);
  assertMatch((await owner.run("restore www/ --deleted --yes")).output, /Everybody can now read 1 file:\s+www\/a/);
});

testAsOwner("a restore into a shared folder names the links that show the files", async (owner) => {
  const time = await put(owner, { "d/kept": "kept", "d/unwanted": "unwanted", "e/x": "x" });
  await owner.run("delete d/unwanted e/x");
  await owner.run("key add oma --link --read d/");
  await owner.run("key add inbox --link --add-to e/");
  assertEquals((await owner.run("restore e/ --deleted")).output.includes("link"), false);
  for (const line of ["restore d/ --deleted", `restore d/unwanted --at ${time}`, "undo"]) {
    assertStringIncludes((await owner.run(`${line} --yes`)).output, 'The guests of the link "oma" can now read');
    await owner.run("delete d/unwanted");
  }
});

testAsOwner("a file does not come back from the bin without its password", async (owner) => {
  await put(owner, { "www/_headers": "/m/*\n  Basic-Auth: ada:secret\n", "www/m/a": "a", "www/b": "b", "www/c": "c" });
  for (const name of ["m/a", "_headers", "b"]) await owner.run(`delete www/${name}`);
  assertStringIncludes((await owner.run("restore www/ --deleted --dry-run")).output, "would skip some files");
  await assertRefused(() => owner.run("restore www/ --deleted --yes"), "losesPassword");
  assertEquals(await owner.names(), ["www/b", "www/c"]);
});

testWithoutSite("a purge spares a file that was deleted after the user has seen the list", async (owner) => {
  await put(owner, { a: "a", b: "b" });
  await owner.run("delete a");
  const [{ deletion }] = JSON.parse((await askPage(owner, "GET deleted.json")).text).files;
  await owner.run("delete b");
  assertEquals((await askPage(owner, "POST empty")).status, 400);
  assertEquals(JSON.parse((await askPage(owner, `POST empty?up-to=${deletion}`)).text), { purged: 1, skipped: [] });
  assertEquals(await bin(owner), ["b"]);
});

testWithoutSite("a key has the bin of the folders that it may write, and cannot empty it", async (owner) => {
  await put(owner, { "d/a": "a", "secret/b": "b" });
  const key = await owner.addKey({ name: "anna", write: ["d/"], read: ["secret/"] });
  await owner.run("delete d/a secret/b");
  const { text } = await askPage(owner, "GET deleted.json?name=d/", key);
  assertEquals([text.includes("d/a"), text.includes("secret")], [true, false]);
  for (const line of ["GET deleted.json", "GET deleted.json?name=secret/", "POST undelete", "POST empty?name=d/"]) {
    assertEquals((await askPage(owner, line, key)).status, 403, line);
  }
  owner.logIn(key);
  assertEquals(JSON.stringify(await owner.run("list --deleted d/")).includes("secret"), false);
  assertStringIncludes((await owner.run("list --deleted d/")).output, '"Deleted files" in the web UI');
  await assertRejects(() => owner.run("restore d/ --deleted"), Error, '"Deleted files" in the web UI');
  await askPage(owner, "POST undelete?name=d/", key);
  assertEquals(await owner.names(), ["d/a"]);
});

testWithoutSite("a deleted file is in the bin again when a later file has left its name", async (owner) => {
  await put(owner, { "scan": "receipt", "letter": "letter" });
  await owner.run("delete scan letter");
  await owner.run("restore letter --deleted --yes");
  await put(owner, { "scan": "contract" });
  assertEquals(await bin(owner), []);
  for (const line of ["move scan rent", "move letter sent"]) await owner.run(line);
  assertEquals(await bin(owner), ["scan"]);
  // The name also has the past of a live file.
  await owner.run("purge / --deleted --yes");
  await owner.run("restore / --deleted --yes");
  assertEquals(await contents(owner), { scan: "receipt", rent: "contract", sent: "letter" });
});

testWithoutSite("the empty bin of a renamed folder points to its old name", async (owner) => {
  await put(owner, { "trip/a": "a", "trip/b": "b" });
  for (const line of ["delete trip/a", "move trip/ rome/"]) await owner.run(line);
  assertStringIncludes((await owner.run("list --deleted rome/")).output, "under the old name");
  assertEquals(await bin(owner), ["trip/a"]);
});

testWithoutSite("--append-only refuses to empty the bin", async (owner) => {
  assertStringIncludes((await askPage(owner, "POST empty")).text, "--append-only");
}, { web: { isAppendOnly: true } });

testWithoutSite("a bin of several pages is listed, restored and purged whole", async (owner) => {
  await fillFolder(owner, "d/", { count: 300 });
  await owner.run("delete d/");
  await owner.run("restore / --deleted --yes");
  assertEquals((await owner.names()).length, 300);
  await owner.run("delete d/");
  assertStringIncludes((await owner.run("purge / --deleted --yes")).output, "300 deleted files purged");
  assertEquals(await bin(owner), []);
});

testWithoutSite("an error for a missing name says where the file is", async (owner) => {
  await put(owner, { "a": "a", "b": "b", "d/c": "c", "e/f": "f" });
  for (const line of ["delete a d/", "move b b2", "move b2 b3", "move e/ g/"]) await owner.run(line);
  const hints = {
    "get a": "`ring restore a --deleted`",
    "move a z": "`ring restore a --deleted`",
    "delete b": 'moved to "b3"',
    "restore b --deleted": 'moved to "b3"',
    "get d/ -o ~/d": "`ring list --deleted d/`",
    "get e/ -o ~/e": 'moved to "g/f"',
  };
  for (const [line, hint] of Object.entries(hints)) await assertRejects(() => owner.run(line), Error, hint);
});

testWithoutSite("a restore from kept backups names the older one that has the file", async (owner) => {
  await put(owner, { a: "a", b: "b", c: "c" });
  for (const line of ["backup ~/b --keep 3", "delete a", "backup ~/b --keep 3"]) await owner.run(line);
  const { message } = await assertRejects(() => owner.run("restore a --from ~/b"), Error);
  await owner.run(/`ring (.*)`/.exec(message)?.[1] ?? message);
  assertEquals(await owner.names(), ["a", "b", "c"]);
});

testAsOwner("the guide gets a folder back that was deleted slowly in a mirror", async (owner) => {
  const names = Array.from({ length: 60 }, (_, index) => `Documents/taxes/${index}.pdf`);
  owner.save(Object.fromEntries([...names, "Documents/plan"].map((name) => [name, name])));
  await using _ = await owner.mirror("~/Documents --to Documents/");
  for (const end of [20, 40, 60]) {
    for (const name of names.slice(end - 20, end)) owner.save({ [name]: undefined });
    await eventually(async () => (await bin(owner)).length === end);
  }
  const guide = Deno.readTextFileSync(new URL("../../../../docs/guides/undo.md", import.meta.url));
  const [, section = ""] = /## Get a deleted folder back(.*?)\n## /s.exec(guide) ?? [];
  const lines = Array.from(section.matchAll(/^ring (.*)/gm), ([, line = ""]) => line);
  assertEquals(lines.length, 2);
  for (const line of lines) assertMatch((await owner.run(line)).output, /60 (deleted )?files/);
  await eventually(() => names.every((name) => existsSync(owner.path(name))));
  assertEquals(names.map((name) => Deno.readTextFileSync(owner.path(name))), names);
});

testWithoutSite("a file that appears during a purge stays, and keeps its versions", async (owner) => {
  await put(owner, { a: "old" });
  await owner.run("delete a");
  using _ = replaceMethod(
    ServerBackend.prototype,
    "request",
    (original) =>
      async function (this: ServerBackend, ...values: Parameters<ServerBackend["request"]>) {
        if (values[0].item === `${purgedFolder}a`) await put(owner, { a: "meanwhile" });
        return await original.apply(this, values);
      },
  );
  await owner.run("purge a --deleted");
  await put(owner, { a: "later" });
  const versions = await owner.context().ask((client) => Array.fromAsync(client.versions("a")));
  assertEquals(versions.map(({ size }) => size), ["later".length, "meanwhile".length, 0]);
}, { onDisk: true });

testWithoutSite("a purge of deleted files is refused while a server is away", async (owner) => {
  await put(owner, { a: "a" });
  await owner.run("delete a");
  const { address } = owner.ring.server();
  const other = await startServer({ ip, port: 0, previous: address });
  await untilAlive(address, 2).finally(() => other.stop());
  await assertRejects(() => owner.run("purge a --deleted"), Error, "is down");
}, { hasSecret: false });

testWithoutSite("the bin of a folder reads as many rows beside ten times the deleted files", async (owner) => {
  const counts: number[] = [];
  // The server's jobs read rows, too, so only those of the list count.
  const inTrash = new AsyncLocalStorage<true>();
  using _ = replaceMethod(
    Trash.prototype,
    "list",
    (original) =>
      function (this: Trash, ...values: Parameters<Trash["list"]>) {
        return inTrash.run(true, () => original.apply(this, values));
      },
  );
  for (const [folder, count] of [["d/", 20], ["c/", 100], ["e/", 900]] as const) {
    await fillFolder(owner, folder, { count });
    await owner.run(`delete ${folder}`);
    await bin(owner, "d/");
    let rows = 0;
    using _ = replaceMethod(
      RecordQuery.prototype,
      "all",
      (original) =>
        function (this: RecordQuery, ...values: Parameters<RecordQuery["all"]>) {
          const found = original.apply(this, values);
          if (inTrash.getStore()) rows += found.length;
          return found;
        },
    );
    assertEquals((await bin(owner, "d/")).length, 20);
    counts.push(rows);
  }
  assert(counts.every((rows) => rows === counts[0] && rows >= 20), `${counts}`);
}, { onDisk: true });
