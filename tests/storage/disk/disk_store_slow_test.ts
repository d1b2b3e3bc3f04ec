import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { createHash } from "node:crypto";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { queries, statements } from "../../../lib/storage/database/record_table.ts";
import { deltasFormat } from "../../../lib/storage/database/schema.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { reserveBytes } from "../../../lib/storage/space/disk_space.ts";
import { filterByWords } from "../../../lib/storage/word_search.ts";
import { type SearchPage, StoreOpenError } from "../../../lib/storage/store.ts";
import { needs } from "../../support/permission.ts";
import { changeOf, putStaged } from "../change_suite.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { openDiskStoreToHarm } from "../open_disk_store.ts";
import { bytesOf, contentsOf, inline, readAll, recordOf, sha256Of, stampAt, tombstone, upload } from "../sample.ts";
import { testStore } from "../store_suite.ts";

const disk = needs("read", "write");
const large = bytesOf(inlineBytesMax + 1);

testStore("DiskStore", { ...disk, open: openDiskStoreToHarm });

/** The paths of all files under `directory`, sorted. */
function filesIn(directory: string): string[] {
  return [...Deno.readDirSync(directory)].flatMap(({ name, isDirectory }) => {
    const path = `${directory}/${name}`;
    return isDirectory ? filesIn(path) : [path];
  }).sort();
}

testInDirectory("DiskStore keeps everything across a restart", async (directory) => {
  const small = bytesOf(1000);
  const member = {
    id: "a".repeat(32),
    incarnation: 3,
    status: "suspect",
    address: "[::1]:4043",
    position: "80",
  } as const;
  const before = await visit(directory, async (store) => {
    store.save({ incarnation: 5, members: [member], stampCeiling: stampAt(8) });
    await upload(store, large);
    store.write([inline("small", { body: small }), { record: recordOf("large", { body: large }) }]);
    store.write([tombstone("gone", 9)]);
    return contentsOf(store);
  });
  await visit(directory, async (store) => {
    assertEquals(contentsOf(store), before);
    assertEquals(before.ring, { incarnation: 5, members: [member], highestStamp: stampAt(9) });
    assertEquals(await readAll(store.openBody(sha256Of(small))), small);
    assertEquals(await readAll(store.openBody(sha256Of(large))), large);
  });
});

testInDirectory(
  "DiskStore remembers the highest stamp across restarts, even if its tombstone was dropped",
  async (directory) => {
    const load = (change: (store: DiskStore) => void) =>
      visit(directory, (store) => {
        change(store);
        return store.load().highestStamp;
      });
    await load((store) => store.write([tombstone("gone", 9), inline("a", { body: bytesOf(1) })]));
    assertEquals(await load((store) => store.collect({ upTo: stampAt(9), limit: 1 })), stampAt(9));
    assertEquals(await load((store) => store.write([tombstone("b", 5)])), stampAt(9));
    const ring = { incarnation: 1, members: [], stampCeiling: stampAt(12) };
    assertEquals(await load((store) => store.save(ring)), stampAt(12));
    assertEquals(await load(() => {}), stampAt(12));
  },
);

testInDirectory("openDiskStore() creates a directory that only its owner can read", async (directory) => {
  await visit(`${directory}/ring-data/4043`, () => {});
  const { mode } = Deno.statSync(`${directory}/ring-data/4043`);
  if (mode !== null) assertEquals(mode & 0o777, 0o700);
});

testInDirectory("openDiskStore() refuses a directory that is in use", async (directory) => {
  await visit(directory, () => {
    const error = assertThrows(() => openDiskStore(directory), StoreOpenError);
    assertEquals(
      error.message,
      `Cannot open the data folder "${directory}": it is in use by another ring server ` + `(process ${Deno.pid})`,
    );
  });
  await visit(directory, () => {});
});

testInDirectory("openDiskStore() refuses the format of another version", async (directory) => {
  await visit(directory, () => {});
  const database = openSqlite(`${directory}/ring.db`);
  database.exec(`CREATE TABLE later (a); PRAGMA user_version = ${deltasFormat + 1}`);
  database.close();
  const message = `another version of ring wrote it (format ${deltasFormat + 1})`;
  assertThrows(() => openDiskStore(directory), StoreOpenError, message);
  // The directory was unlocked.
  assertThrows(() => openDiskStore(directory), StoreOpenError, message);
});

testInDirectory("openDiskStore() refuses files and databases that are not a store", (directory) => {
  const file = `${directory}/file`;
  Deno.writeTextFileSync(file, "");
  assertThrows(() => openDiskStore(file), StoreOpenError, "it is not a folder");
  assertThrows(() => openDiskStore(`${file}/data`), StoreOpenError, "it is not a folder");

  const text = `${directory}/text`;
  Deno.mkdirSync(text);
  Deno.writeTextFileSync(`${text}/ring.db`, "This is no database. ".repeat(100));
  assertThrows(() => openDiskStore(text), StoreOpenError, "its ring.db is not a database");

  const foreign = `${directory}/foreign`;
  Deno.mkdirSync(foreign);
  const database = openSqlite(`${foreign}/ring.db`);
  database.exec("CREATE TABLE songs (title TEXT)");
  database.close();
  assertThrows(() => openDiskStore(foreign), StoreOpenError, "another program");
});

testInDirectory("openDiskStore() reports a missing permission", (directory) => {
  const closed = `${directory}/closed`;
  Deno.mkdirSync(closed, { mode: 0o500 });
  if (Deno.uid() === 0) return; // Root may write anywhere.
  assertThrows(() => openDiskStore(closed), StoreOpenError, "permission denied");
});

testInDirectory("openDiskStore() removes unneeded bodies after a crash", async (directory) => {
  const orphan = bytesOf(large.length, 2);
  await visit(directory, async (store) => {
    await upload(store, large);
    store.write([{ record: recordOf("large", { body: large }) }]);
    await upload(store, orphan);
  });
  Deno.writeTextFileSync(`${directory}/bodies/tmp/0123`, "half a body");
  await visit(directory, async (store) => {
    assertEquals(store.hasBody(sha256Of(orphan)), false);
    assertEquals(await readAll(store.openBody(sha256Of(large))), large);
    const sha256 = sha256Of(large);
    const path = `${directory}/bodies/${sha256.slice(0, 2)}/${sha256}`;
    assertEquals(filesIn(`${directory}/bodies`), [path]);
  });
});

testInDirectory("DiskStore leaves no file of an unfinished body", async (directory) => {
  await visit(directory, async (store) => {
    const aborted = store.createBody();
    await aborted.write(large);
    assertEquals(filesIn(`${directory}/bodies`).length, 1);
    await aborted.abort();
    await aborted.abort();
    await assertRejects(() => aborted.commit(), Error, "its writer is closed");
    assertEquals(filesIn(`${directory}/bodies`), []);

    const again = await upload(store, large);
    assertEquals(await upload(store, large), again);
    assertEquals(filesIn(`${directory}/bodies`).length, 1);
    store.write([{ record: recordOf("a", { body: large }) }]);
    // The body was uploaded twice, and one record has arrived. So the store keeps the body for a second record.
    store.write([{ record: recordOf("b", { body: large }) }]);
    store.write([tombstone("a", 2), tombstone("b", 2)]);
    assertEquals(filesIn(`${directory}/bodies`).length, 1, "a crash could still bring the records back");
    await store.sync();
    assertEquals(filesIn(`${directory}/bodies`), []);
  }, { keepMs: 0 });
});

testInDirectory("DiskStore keeps a body while a crash could bring back its record", async (directory) => {
  await visit(directory, async (store) => {
    await upload(store, large);
    store.write([{ record: recordOf("a", { body: large }) }]);
    const earlier = store.sync();
    store.write([tombstone("a", 2)]);
    await earlier;
    assertEquals(filesIn(`${directory}/bodies`).length, 1, "the tombstone may be lost");
    await store.sync();
    assertEquals(filesIn(`${directory}/bodies`), []);
  }, { keepMs: 0 });
});

testInDirectory("DiskStore.close() closes the bodies that are open", async (directory) => {
  const [reader, writer] = await visit(directory, async (store) => {
    await upload(store, large);
    store.write([{ record: recordOf("a", { body: large }) }]);
    const writer = store.createBody();
    await writer.write(large);
    return [store.openBody(sha256Of(large)), writer];
  });
  await assertRejects(() => writer.write(large), Error, "its writer is closed");
  await assertRejects(() => readAll(reader));
  await visit(directory, () => assertEquals(filesIn(`${directory}/bodies`).length, 1));
});

testInDirectory("DiskStore streams 40 MiB in chunks of random sizes", async (directory) => {
  const size = 40 * 1024 * 1024;
  const source = bytesOf(1 << 20);
  await visit(directory, async (store) => {
    const expected = createHash("sha256");
    const writer = store.createBody();
    for (let left = size; left > 0;) {
      const chunk = source.subarray(0, Math.min(left, 1 + Math.floor(Math.random() * (1 << 20))));
      expected.update(chunk);
      await writer.write(chunk);
      left -= chunk.length;
    }
    const body = await writer.commit();
    assertEquals(body, { sha256: expected.digest("hex"), size });

    const actual = createHash("sha256");
    const reader = store.openBody(body.sha256);
    for await (const chunk of reader?.chunks() ?? []) actual.update(chunk);
    reader?.close();
    assertEquals(actual.digest("hex"), body.sha256);
  });
});

testInDirectory("DiskStore refuses files on a full disk, and can still be read", async (directory) => {
  const store = openDiskStore(directory, { pagesMax: 40 });
  const room = bytesOf(inlineBytesMax);
  try {
    await upload(store, large);
    assertEquals(store.write([inline("a", { body: room })])[0]?.outcome, "stored");
    const before = [store.summary(), store.digests(), store.load()];
    const batch = [inline("small", { stamp: 2, body: bytesOf(1) }), {
      record: recordOf("large", { stamp: 2, body: large }),
    }, ...[2, 3, 4, 5].map((i) => inline(`${i}`, { body: bytesOf(inlineBytesMax, i) }))];
    assertEquals(store.write(batch), batch.map(() => ({ outcome: "full" })));

    assertEquals([store.summary(), store.digests(), store.load()], before);
    assertEquals(store.scan({ limit: 9, tombstones: true }).map(({ name }) => name), ["a"]);
    assertEquals(await readAll(store.openBody(sha256Of(room))), room);
    // The record of the large body was refused, so the body is removed.
    await store.sync();
    assertEquals(store.hasBody(sha256Of(large)), false);

    assertEquals(store.write([tombstone("a", 3)])[0]?.outcome, "stored");
    assertEquals(store.write(batch.slice(0, 1)), [{ outcome: "stored" }]);
  } finally {
    store.close();
  }
  await visit(directory, (store) => assertEquals(store.summary().files, 1));
});

testInDirectory("DiskStore limits the size of its log", async (directory) => {
  await visit(directory, (store) => {
    for (let i = 0; i < 600; i++) {
      store.write([inline(`${i % 10}`, { stamp: i + 1, body: bytesOf(inlineBytesMax, i) })]);
    }
    const { size } = Deno.statSync(`${directory}/ring.db-wal`);
    assert(size <= 8 * 1024 * 1024, `the log has ${size} bytes`);
    assert(Deno.statSync(`${directory}/ring.db`).size <= 8 * 1024 * 1024);
  }, { keepMs: 0 });
});

testInDirectory("DiskStore copies its log before the copy needs more space than the reserve has", async (directory) => {
  const size = 10 * 1024;
  await visit(directory, (store) => {
    for (let batch = 0; batch < 12; batch++) {
      const names = Array.from({ length: 256 }, (_, n) => 256 * batch + n);
      store.write(names.map((n) => inline(`${n}`, { body: bytesOf(size, n) })));
      const behind = store.summary().bytes - Deno.statSync(`${directory}/ring.db`).size;
      assert(behind < reserveBytes, `${behind} bytes are only in the log`);
      const log = Deno.statSync(`${directory}/ring.db-wal`).size;
      assert(log <= 12 * 1024 * 1024, `the log has ${log} bytes`);
    }
  });
});

for (
  const { what, query, plan } of [
    {
      what: "the records of a body",
      query: statements.findByBody,
      plan: "SEARCH records USING INDEX records_by_hash (<expr>=?)",
    },
    {
      what: "the records of a bucket, in order,",
      query: queries.sortKeys,
      plan: "SEARCH records USING INDEX records_by_place (place>? AND place<?)",
    },
    {
      what: "the records of a folder, in order,",
      query: queries.scan,
      plan: "SEARCH records USING INDEX records_by_name (name>? AND name<?)",
    },
    {
      what: "the oldest tombstones",
      query: queries.tombstones,
      plan: "SEARCH records USING INDEX deleted_by_stamp (stamp<?)",
    },
  ]
) {
  testInDirectory(`DiskStore finds ${what} by an index`, async (directory) => {
    await visit(directory, () => {});
    const database = openSqlite(`${directory}/ring.db`);
    const steps = database.prepare(`EXPLAIN QUERY PLAN ${query}`).all().map(({ detail }) => detail);
    database.close();
    // Ignores the step that sorts the names of records with the same hash or stamp.
    const lastTerm = "USE TEMP B-TREE FOR LAST TERM OF ORDER BY";
    assertEquals(steps.filter((step) => step !== lastTerm), [plan]);
  });
}

testInDirectory("DiskStore completes a change after a crash", async (directory) => {
  const [old, body] = [bytesOf(10), bytesOf(20)];
  const names = Array.from({ length: 300 }, (_, i) => `${i}`);
  const change = changeOf(names.map((name) => recordOf(name, { stamp: 5, body })));
  await visit(directory, (store) => {
    store.write(names.map((name) => inline(name, { body: old })));
    putStaged(store, body);
    store.write([change]);
    store.applyChange();
  });
  await visit(directory, async (store) => {
    assertEquals(store.unfinishedChange, change.record);
    assertEquals(store.load().highestStamp, stampAt(5));
    // Some records were written to the table before the crash.
    assertEquals(new Set(names.map((name) => store.look(name)?.size)), new Set([10, 20]));
    store.write([change]);
    assertEquals(new Set(names.map((name) => store.look(name)?.size)), new Set([20]));
    while (store.applyChange());
    await store.sync();
  });
  await visit(directory, (store) => {
    assertEquals(store.unfinishedChange, undefined);
    assertEquals(new Set(names.map((name) => store.look(name)?.size)), new Set([20]));
  });
});

testInDirectory("DiskStore.count() counts files without tombstones and versions", (directory) => {
  return visit(directory, (store) => {
    assertEquals(store.count("a/"), { files: 0, bytes: 0 });
    const put = (name: string, stamp: number, size: number) => inline(name, { stamp, body: bytesOf(size, stamp) });
    store.write([put("a/1", 1, 10), put("a/2", 2, 20), put("b", 3, 40)]);
    store.write([put("a/1", 4, 15), tombstone("a/2", 5)]);
    assertEquals(store.count("a/"), { files: 1, bytes: 15 });
    assertEquals(store.count(""), { files: 2, bytes: 55 });
  });
});

testInDirectory("DiskStore.search() finds the same files as a scan", (directory) => {
  const names = Array.from({ length: 20_100 }, (_, index) => {
    const word = index % 16 === 0 ? "Boat" : index % 1000 === 1 ? "BÖAT" : "car";
    return `${index % 2 === 0 ? "a" : "b"}/${`${index}`.padStart(5, "0")} ${word}.jpg`;
  });
  return visit(directory, (store) => {
    store.write(names.map((name) => inline(name, { body: new Uint8Array(0) })));
    store.write([tombstone(names[0] ?? "", 9)]);
    for (const prefix of ["", "a/", "b/", "c/"]) {
      for (const text of ["boat", "7 car", ".jpg", "none"]) {
        const found: string[] = [];
        let parts = 0;
        for (let after: string | undefined = ""; after !== undefined; parts++) {
          const page: SearchPage | undefined = store.search({ text, prefix, after });
          assert(page !== undefined);
          found.push(...page.files.map(({ name }) => name));
          after = page.next;
        }
        const files = store.scan({ prefix, limit: names.length, tombstones: false });
        const expected = files.filter(({ name }) => name.toLowerCase().includes(text));
        assertEquals(found, expected.map(({ name }) => name));
        assert(parts <= 2 + found.length / 1000, `${parts} parts for ${found.length} files`);
      }
      const found: string[] = [];
      for (let after: string | undefined = ""; after !== undefined;) {
        const page: SearchPage | undefined = store.search({
          text: "",
          filter: filterByWords("jpg boat"),
          prefix,
          after,
        });
        found.push(...page?.files.map(({ name }) => name) ?? []);
        after = page?.next;
      }
      assertEquals(found, names.slice(1).filter((name) => name.startsWith(prefix) && name.includes("B")).sort());
    }
  });
});

for (const [bytesMax, isCertain] of [[100_000_000, true], [400_000, false]] as const) {
  testInDirectory(
    `DiskStore with a quota of ${bytesMax} bytes says early whether a change loses no version`,
    async (directory) => {
      const store = openDiskStore(directory, { quota: { bytesMax } });
      const names = Array.from({ length: 300 }, (_, i) => `${i}`);
      const stamp = Date.now();
      store.write(names.map((name, i) => inline(name, { stamp, body: bytesOf(1000, i) })));
      const bodyOf = (i: number) => bytesOf(1000, 1000 + i);
      for (const i of names.keys()) putStaged(store, bodyOf(i));
      store.write([changeOf(names.map((name, i) => recordOf(name, { stamp: stamp + 1, body: bodyOf(i) })))]);
      assertEquals(store.keepsAllReplaced, isCertain);
      while (store.applyChange());
      const areKept = names.every((name) => store.versions({ name, limit: 1 }).length === 1);
      assertEquals(areKept, isCertain);
      await store.sync();
      store.close();
    },
  );
}
