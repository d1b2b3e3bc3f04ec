/** A restore from a backup gives a database exactly the logs of the backup, or leaves it alone. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { crashIn, openAndAdd, rowsIn } from "../../mirror/real_databases.ts";
import { type Owner, testAsOwner } from "../../../cli/owner.ts";
import { useTerminal } from "../../../cli/terminal.ts";

async function backUp(owner: Owner): Promise<void> {
  await owner.run("put ~/d");
  await owner.run("backup ~/backup");
}

/** Restores at a terminal. Returns the files that count as newer, and the names in the ring afterwards. */
async function restore(owner: Owner, { answer }: { answer: boolean }) {
  using terminal = useTerminal(answer);
  const { output } = await owner.run("restore d/ --from ~/backup");
  const newer = Array.from(output.matchAll(/"(.*)" is newer/g), ([, name]) => name);
  assertEquals(terminal.questions.length, Math.min(1, newer.length));
  return { newer, names: await owner.names() };
}

async function rowsInRing(owner: Owner): Promise<readonly string[]> {
  await owner.run("get d/ -o ~/copy");
  return rowsIn(owner, "copy");
}

const withLogs = ["d/x.db", "d/x.db-shm", "d/x.db-wal"];

testAsOwner("a later log makes its database newer, and goes only if the database is restored", async (owner) => {
  Deno.mkdirSync(owner.path("d"));
  openAndAdd(owner, "d", { row: "1" }).close();
  await backUp(owner);
  crashIn(owner, "d", { row: "mistake" });
  await owner.run("put ~/d/x.db-wal ~/d/x.db-shm --to d/");
  assertStringIncludes((await owner.run("restore d/x.db --from ~/backup --dry-run")).output, "would delete d/x.db-wal");
  assertEquals(await restore(owner, { answer: false }), { newer: ["d/x.db"], names: withLogs });
  assertEquals(await restore(owner, { answer: true }), { newer: ["d/x.db"], names: ["d/x.db"] });
  assertEquals(await rowsInRing(owner), ["x.db: 1"]);
  await owner.run("undo");
  assertEquals(await rowsInRing(owner), ["x.db: 1 mistake"]);
});

testAsOwner("a log that has grown since the backup makes its database newer", async (owner) => {
  Deno.mkdirSync(owner.path("d"));
  using database = openAndAdd(owner, "d", { row: "1" });
  await backUp(owner);
  assertEquals(await restore(owner, { answer: false }), { newer: [], names: withLogs });
  database.exec("INSERT INTO t VALUES ('2')");
  await owner.run("put ~/d/x.db-wal --to d/");
  for (const [answer, rows] of [[false, "x.db: 1 2"], [true, "x.db: 1"]] as const) {
    assertEquals(await restore(owner, { answer }), { newer: ["d/x.db", "d/x.db-wal"], names: withLogs });
    assertEquals(await rowsInRing(owner), [rows]);
  }
});

testAsOwner(
  "the logs of a query are no change, nor are files that are only named like logs",
  async (owner) => {
    owner.save({ "d/x.db": "SQLite format 3\0", "d/travel": "p".repeat(512), "d/de": "a name" });
    await backUp(owner);
    owner.save({ "d/x.db-wal": "", "d/x.db-shm": "index", "d/travel-journal": "notes", "d/de-wal": "another" });
    await owner.run("put ~/d");
    const names = ["d/de", "d/de-wal", "d/travel", "d/travel-journal", ...withLogs];
    assertEquals(await restore(owner, { answer: false }), { newer: [], names });
  },
);

testAsOwner("an encrypted database loses its later log, unless its backup is damaged", async (owner) => {
  owner.save({ "d/x.db": "x".repeat(4096), "d/y.db": "y".repeat(4096) });
  await backUp(owner);
  owner.save({ "d/x.db-wal": "rows", "d/y.db-wal": "rows", "backup/d/y.db": "damaged" });
  await owner.run("put ~/d");
  assertEquals(await restore(owner, { answer: true }), {
    newer: ["d/x.db"],
    names: ["d/x.db", "d/y.db", "d/y.db-wal"],
  });
});
