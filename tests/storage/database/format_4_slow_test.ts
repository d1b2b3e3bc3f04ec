/** Stores of format 4: all data can be read right after the start, and during the conversion. */
import { assert, assertEquals } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import type { RecordWrite } from "../../../lib/ring/step.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { checksumOf, recordOf as recordIn } from "../../../lib/storage/database/record_table.ts";
import { bucketOf } from "../../../lib/storage/store_rules.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { testModel } from "../model_suite.ts";
import { bytesOf, contentsOf, inline, readAll, recordOf, sha256Of, tombstone, upload } from "../sample.ts";

const tables = `
  CREATE TABLE records (
    name TEXT PRIMARY KEY,
    stamp TEXT NOT NULL,
    sha256 BLOB NOT NULL,
    size INTEGER NOT NULL,
    content_type TEXT NOT NULL,
    deleted INTEGER NOT NULL,
    bucket INTEGER NOT NULL,
    checksum INTEGER NOT NULL
  ) STRICT, WITHOUT ROWID;
  CREATE INDEX records_by_body ON records (sha256) WHERE deleted = 0;
  CREATE INDEX records_by_bucket ON records (bucket, name);
  CREATE INDEX tombstones_by_stamp ON records (stamp, name) WHERE deleted = 1;
  CREATE TABLE bodies (sha256 BLOB PRIMARY KEY, bytes BLOB NOT NULL) STRICT;`;

const large = bytesOf(inlineBytesMax + 1);

/** Files and tombstones. Some files have the same body. */
const writes: readonly RecordWrite[] = Array.from(
  { length: 700 },
  (_, n) =>
    n % 7 === 0
      ? tombstone(`file/${n}`, n + 1)
      : inline(`file/${n}`, { stamp: n + 1, body: bytesOf(n % 5 === 0 ? 9 : n * 10, n % 90) }),
);

/** Creates a store of format 4, and returns its contents. */
async function make(directory: string, batch = writes) {
  const contents = await visit(directory, async (store) => {
    store.write(batch.map(withoutDate));
    await upload(store, large);
    store.write([withoutDate({ record: recordOf("large", { body: large }) })]);
    return allOf(store);
  });
  changeToFormat4(directory);
  return contents;
}

/** Format 4 has no dates. */
function withoutDate({ record, ...write }: RecordWrite): RecordWrite {
  const { modified: _, ...rest } = record;
  return { ...write, record: rest };
}

/** Converts the database of a closed store back to format 4. */
function changeToFormat4(directory: string): void {
  using database = openSqlite(`${directory}/ring.db`);
  const read = database.prepare("SELECT * FROM records");
  read.setReadBigInts(true);
  const rows = read.all();
  database.exec(`BEGIN; DROP TABLE records; DROP TABLE dormant; ${tables}`);
  const insert = database.prepare("INSERT INTO records VALUES (?, ?, ?, ?, ?, ?, ?, ?)");
  const putBody = database.prepare("INSERT OR IGNORE INTO bodies VALUES (?, ?)");
  for (const row of rows) {
    const record = recordIn(row);
    if (record === undefined) throw new Error("a record is damaged");
    const { name, stamp, sha256, size, contentType, deleted } = record;
    const hash = Uint8Array.fromHex(sha256);
    const bucket = bucketOf(name);
    const checksum = checksumOf(record, bucket);
    insert.run(name, stamp, hash, size, contentType, deleted ? 1 : 0, bucket, checksum);
    if (row.body instanceof Uint8Array) putBody.run(hash, row.body);
  }
  for (const column of ["version_bytes", "versions_from", "changing"]) {
    database.exec(`ALTER TABLE server DROP COLUMN ${column}`);
  }
  database.exec("DROP TABLE log; PRAGMA user_version = 4; COMMIT");
}

/** Everything in a store, with the hashes of all bodies, and the order in which it is compared. */
async function allOf(store: DiskStore) {
  const contents = contentsOf(store);
  const bodies: string[] = [];
  for (const { sha256, deleted } of contents.records) {
    if (!deleted) bodies.push(sha256Of(await readAll(store.openBody(sha256))));
  }
  const digests = "f".repeat(contents.digests.length);
  const compared = ["", "file/9"].map((after) => store.compare({ digests, after, limit: 77 }));
  const page = store.scan({ prefix: "file/", after: "file/2", limit: 9, tombstones: false });
  return { contents, bodies, compared, page };
}

testInDirectory("DiskStore reads all data of format 4 before, during and after the conversion", async (directory) => {
  const data = `${directory}/data`;
  const expected = await make(data);
  // Copies of the store after each step, as a crash would leave it.
  const copies: string[] = [];
  await visit(data, async (store) => {
    assertEquals(await allOf(store), expected);
    let isDone = false;
    const converted = store.convert().then(() => isDone = true);
    while (!isDone) {
      const copy = `${directory}/${copies.length}`;
      copyDatabase(data, copy);
      copies.push(copy);
      assertEquals(contentsOf(store), expected.contents);
      await new Promise((resolve) => setTimeout(resolve));
    }
    await converted;
    assertEquals(await allOf(store), expected);
    assertEquals(await store.scrub("", 1000), { damaged: [], totalsRepaired: false });
  });
  assert(copies.length > 2);
  for (const copy of copies) {
    await visit(copy, async (store) => assertEquals(await allOf(store), expected));
  }
  await visit(data, async (store) => assertEquals(await allOf(store), expected));
  using database = openSqlite(`${data}/ring.db`);
  const tables = database.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'").all();
  assertEquals(tables.map(({ name }) => name).sort(), [...["dormant", "log", "members", "records", "server"]]);
});

testInDirectory("DiskStore continues a conversion that an older version has begun", async (directory) => {
  const expected = await make(directory);
  await visit(directory, (store) => {
    store.write([tombstone("file/1", 1000)]); // is converted first
  });
  {
    using database = openSqlite(`${directory}/ring.db`);
    // That version added a column for dates to the old table.
    database.exec("ALTER TABLE former_records ADD COLUMN modified INTEGER");
  }
  await visit(directory, async (store) => {
    assertEquals(store.summary().files, expected.contents.summary.files - 1);
    assertEquals(store.scan({ limit: 1000, tombstones: true }).length, writes.length + 1);
    assertEquals(await store.scrub("", 1000), { damaged: [], totalsRepaired: false });
  });
});

testModel((what, body) => {
  testInDirectory(`DiskStore during a conversion ${what}`, async (directory) => {
    // Leaves out tombstones, because during the conversion the store drops them in another order than the model.
    await make(directory, writes.filter(({ record }) => !record.deleted));
    await visit(directory, body);
  });
});

testInDirectory("DiskStore keeps records that are written during a conversion", async (directory) => {
  await make(directory);
  const changes = [
    ...writes.slice(0, 100).map(({ record: { name } }, n) =>
      n % 2 === 0 ? tombstone(name, 1000) : inline(name, { stamp: 1000, body: bytesOf(9, n) })
    ),
    inline("new", { body: bytesOf(9, 5) }),
  ];
  const changed = await visit(directory, async (store) => {
    const converted = store.convert();
    for (const write of changes) {
      assertEquals(store.write([write])[0]?.outcome, "stored");
      await new Promise((resolve) => setTimeout(resolve));
    }
    await converted;
    return await allOf(store);
  });
  for (const { record } of changes) {
    assertEquals(changed.contents.records.find(({ name }) => name === record.name), record);
  }
  await visit(directory, async (store) => {
    assertEquals(await allOf(store), changed);
    assertEquals(await store.scrub("", 1000), { damaged: [], totalsRepaired: false });
  });
});

testInDirectory(
  "DiskStore drops damaged records in a conversion, but keeps bodies that other records need",
  async (directory) => {
    await make(directory);
    const shared = { body: bytesOf(9, 5) };
    {
      using database = openSqlite(`${directory}/ring.db`);
      const hash = sha256Of(shared.body);
      const damage = database.prepare(
        "UPDATE records SET content_type = 'x' WHERE sha256 = unhex(?) AND name > 'file/5'",
      );
      assert(Number(damage.run(hash).changes) > 0);
    }
    await visit(directory, async (store) => {
      const names = () => store.scan({ limit: 500, tombstones: false }).map(({ name }) => name);
      const before = names();
      assertEquals(before.length, 500);
      await store.convert();
      assertEquals(names(), before);
      assertEquals(await readAll(store.openBody(sha256Of(shared.body))), shared.body);
      assertEquals((await store.scrub("", 1000)).totalsRepaired, true);
      assertEquals((await store.scrub("", 1000)).damaged, []);
    });
  },
);

testInDirectory(
  "DiskStore can read all data of format 4 even if the disk has no room for the conversion",
  async (directory) => {
    const expected = await make(directory);
    const pages = (() => {
      using database = openSqlite(`${directory}/ring.db`);
      // No page is free.
      database.prepare("PRAGMA incremental_vacuum").all();
      return Number(database.prepare("PRAGMA page_count").get()?.page_count);
    })();
    // Otherwise the store would assume that the disk has room.
    Deno.removeSync(`${directory}/reserve`);
    const store = openDiskStore(directory, { pagesMax: pages + 8 });
    try {
      assertEquals(store.isFull, true);
      await store.convert();
      assertEquals(await store.scrub("", 1000), { damaged: [], totalsRepaired: false });
      assertEquals(await allOf(store), expected);
      assertEquals(store.write([tombstone("file/1", 1000)])[0]?.outcome, "stored");
    } finally {
      store.close();
    }
    await visit(directory, async (store) => {
      await store.convert();
      assertEquals(await store.scrub("", 1000), { damaged: [], totalsRepaired: false });
      assertEquals(store.summary().files, expected.contents.summary.files - 1);
    });
  },
);

/** Copies the database files of a store, and links to its large bodies. */
function copyDatabase(from: string, to: string): void {
  Deno.mkdirSync(to);
  for (const name of ["ring.db", "ring.db-wal"]) {
    Deno.copyFileSync(`${from}/${name}`, `${to}/${name}`);
  }
  Deno.symlinkSync(`${from}/bodies`, `${to}/bodies`);
}
