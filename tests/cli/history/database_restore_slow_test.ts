/** A restore gives an SQLite database the logs that it had, and no others. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { DatabaseSync } from "node:sqlite";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { askPage } from "./trash/household.ts";
import { type Owner, testWithoutSite } from "../owner.ts";

interface Version {
  readonly stamp: string;
  readonly time: string;
}

/** Uploads the folder, and returns the current version of a file in it. */
async function upload(owner: Owner, name: string): Promise<Version> {
  await owner.run("sync ~/d/ --to d/ --yes");
  const { stamp = "" } = await owner.context().ask((client) => client.newestVersion(`d/${name}`)) ?? {};
  return { stamp, time: new Date(stampMillis(stamp)).toISOString() };
}

function addBooks(database: DatabaseSync, count: number): void {
  for (let n = 0; n < count; n++) database.exec("INSERT INTO books VALUES (randomblob(3000))");
}

function openBooks(owner: Owner): DatabaseSync {
  owner.save({ "d/readme": "" });
  const database = openSqlite(owner.path("d/books.db"));
  database.exec("PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS books (cover)");
  return database;
}

/** Downloads the folder, and counts the rows. Throws if the database is malformed. */
async function countBooks(owner: Owner): Promise<unknown> {
  await owner.run("get d/ -o ~/copy");
  using database = openSqlite(owner.path("copy/books.db"));
  assertEquals(database.prepare("PRAGMA integrity_check").get()?.integrity_check, "ok");
  return database.prepare("SELECT count(*) AS count FROM books").get()?.count;
}

const doors: Record<string, (owner: Owner, version: Version) => Promise<unknown>> = {
  "the file": (owner, { time }) => owner.run(`restore d/books.db --at ${time}`),
  "its folder": (owner, { time }) => owner.run(`restore d/ --at ${time}`),
  "the file from a backup": (owner) => owner.run("restore d/books.db --from ~/backup --yes"),
  "its folder from a backup": (owner) => owner.run("restore d/ --from ~/backup --yes"),
  "a version on the page": async (owner, { stamp }) => {
    const answer = await askPage(owner, `POST restore?name=d/books.db&stamp=${stamp}`);
    assertEquals(JSON.parse(answer.text), { name: "d/books.db", copies: 1 });
  },
};

for (const [door, restore] of Object.entries(doors)) {
  for (const wasOpen of [false, true]) {
    testWithoutSite(
      `a restore of ${door} gives a database that was ${wasOpen ? "open" : "closed"} its rows`,
      async (owner) => {
        const first = openBooks(owner);
        addBooks(first, 3);
        if (!wasOpen) first.close();
        const version = await upload(owner, "books.db");
        if (door.endsWith("backup")) await owner.run("backup ~/backup");
        using database = wasOpen ? first : openBooks(owner);
        addBooks(database, 20);
        database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
        addBooks(database, 2);
        await upload(owner, "books.db");
        const { output } = await owner.run(`get d/books.db --at ${version.time} -o ~/old.db`);
        assertEquals(output.includes('"d/books.db-wal"'), wasOpen);
        await restore(owner, version);
        const stampOf = async (name: string) =>
          (await owner.context().ask((client) => client.newestVersion(name)))?.stamp;
        assertEquals(await stampOf("d/books.db-wal"), await stampOf("d/books.db"));
        assertEquals(await countBooks(owner), 3);
      },
    );
  }
}

testWithoutSite("a restore deletes the later log of a database that has not changed itself", async (owner) => {
  openBooks(owner).close();
  const { time } = await upload(owner, "books.db");
  using database = openBooks(owner);
  addBooks(database, 2);
  await upload(owner, "books.db");
  assertStringIncludes((await owner.run(`restore d/books.db --at ${time}`)).output, "deleted d/books.db-wal");
  assertEquals(await countBooks(owner), 0);
});

testWithoutSite("a file that is no database leaves its journal alone", async (owner) => {
  const texts = (day: number) => ({
    "d/travel": `the plans of day ${day}`,
    "d/travel-journal": `the notes of day ${day}`,
  });
  owner.save(texts(1));
  const { time } = await upload(owner, "travel");
  owner.save(texts(22));
  await upload(owner, "travel");
  for (const line of [`get d/travel --at ${time} -o ~/old`, `restore d/travel --at ${time}`]) {
    const { exitCode, output } = await owner.run(line);
    assert(exitCode === 0 && !output.includes("journal"), output);
  }
});

testWithoutSite(
  "a backup leaves the log of a damaged database alone, and the journal of another file",
  async (owner) => {
    using database = openBooks(owner);
    addBooks(database, 3);
    owner.save({ "d/travel": "plans" });
    await upload(owner, "books.db");
    await owner.run("backup ~/backup");
    database.exec("PRAGMA wal_checkpoint(TRUNCATE)");
    addBooks(database, 2);
    owner.save({ "d/travel": "other plans", "d/travel-journal": "notes", "backup/d/books.db": undefined });
    await upload(owner, "books.db");
    await owner.run("restore d/ --from ~/backup --yes");
    assertEquals(await countBooks(owner), 5);
    const read = (name: string) => Deno.readTextFileSync(owner.path(`copy/${name}`));
    assertEquals([read("travel"), read("travel-journal")], ["plans", "notes"]);
  },
);
