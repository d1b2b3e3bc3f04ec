/** Records, totals and bodies that were damaged or changed outside the store. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { RecordTable } from "../../../lib/storage/database/record_table.ts";
import { sortKeyOf } from "../../../lib/storage/store_rules.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { BodyDamagedError, type BodyRange, type ScrubResult } from "../../../lib/storage/store.ts";
import { replaceMethod } from "../../server/double.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { bytesOf, contentsOf, inline, readAll, recordOf, sha256Of, stampAt, tombstone, upload } from "../sample.ts";

const writes = [
  ...Array.from({ length: 7 }, (_, i) => inline(`file-${i}`, { body: bytesOf(100, i) })),
  tombstone("gone", 1),
];
const victim = "file-3";

function flipByte(path: string, at: number): void {
  const bytes = Deno.readFileSync(path);
  bytes[at] = 255 - (bytes[at] ?? 0);
  Deno.writeFileSync(path, bytes);
}

function change(directory: string, statement: string): void {
  const database = openSqlite(`${directory}/ring.db`);
  database.exec(statement);
  database.close();
}

/** Runs one pass of a scrub with `limit` records in each step, and returns everything that it finds. */
async function scrubAll(store: DiskStore, limit: number): Promise<Required<Omit<ScrubResult, "damagedBodies">>> {
  const found = { damaged: new Array<string>(), totalsRepaired: false, next: "" };
  for (let after: string | undefined = ""; after !== undefined;) {
    const step: ScrubResult = await store.scrub(after, limit);
    found.damaged.push(...step.damaged);
    found.totalsRepaired ||= step.totalsRepaired;
    after = step.next;
  }
  return found;
}

const changes: readonly { what: string; set: string; name?: string }[] = [
  { what: "a stamp that no server has made", set: `stamp = '${stampAt(0xffffffff)}'` },
  { what: "the hash of another body", set: `sha256 = x'${sha256Of(bytesOf(100, 4))}'` },
  { what: "an invalid hash", set: "sha256 = x''" },
  { what: "another size", set: "size = size + 1" },
  { what: "a size that is too large for a JavaScript number", set: "size = 9007199254740993" },
  { what: "another content type", set: "content_type = 'text/html'" },
  { what: "a tombstone", set: "deleted = 1" },
  { what: "another name", set: "name = 'file-30'", name: "file-30" },
  { what: "a name that is not valid UTF-8", set: "name = CAST(x'ff80' AS TEXT)", name: "\u{FFFD}\u{FFFD}" },
  { what: "another place", set: "place = place + 1" },
  { what: "another checksum", set: "checksum = checksum + 1" },
];

for (const { what, set, name = victim } of changes) {
  testInDirectory(`DiskStore ignores a record that was changed to ${what}`, async (directory) => {
    await visit(directory, (store) => store.write(writes));
    const before = await visit(directory, (store) => store.summary());
    change(directory, `UPDATE records SET ${set} WHERE name = '${victim}'`);
    await visit(directory, async (store) => {
      assertEquals(store.look(victim), undefined);
      const names = writes.map(({ record }) => record.name).filter((name) => name !== victim);
      const scanned = store.scan({ limit: 7, tombstones: true }).map(({ name }) => name);
      assertEquals(scanned, names);

      const { damaged, totalsRepaired } = await scrubAll(store, 2);
      assertEquals(damaged, [name]);
      assertEquals(totalsRepaired, true);
      assertEquals(store.summary().files, before.files - 1);
      assert(store.summary().digest !== before.digest);
      assertEquals(await scrubAll(store, 3), { damaged: [], totalsRepaired: false, next: "" });

      const again = writes.filter(({ record }) => record.name === victim);
      assertEquals(store.write(again), [{ outcome: "stored" }]);
      assertEquals(store.summary(), before);
      assertEquals(await readAll(store.openBody(sha256Of(bytesOf(100, 3)))), bytesOf(100, 3));
    });
    await visit(directory, async (store) => {
      assertEquals(store.summary(), before);
      assertEquals(await scrubAll(store, 100), { damaged: [], totalsRepaired: false, next: "" });
    });
  });
}

testInDirectory("DiskStore replaces a damaged record when its name is written", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const before = await visit(directory, (store) => store.summary());
  change(directory, `UPDATE records SET stamp = 'z', sha256 = x'00', place = 0 WHERE name = '${victim}'`);
  await visit(directory, async (store) => {
    const again = writes.filter(({ record }) => record.name === victim);
    assertEquals(store.write(again), [{ outcome: "stored" }]);
    assertEquals((await scrubAll(store, 3)).damaged, []);
    assertEquals(store.summary(), before);
  });
});

testInDirectory("DiskStore keeps a body that a damaged record held for others", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const body = bytesOf(100, 3);
  await visit(directory, (store) => store.write([inline("copy", { body })]));
  change(directory, `UPDATE records SET content_type = 'x' WHERE name IN ('${victim}', 'file-4')`);
  await visit(directory, async (store) => {
    // Writes the same file again, before a scrub has found the damage.
    const again = writes.filter(({ record }) => record.name === "file-4");
    assertEquals(store.write(again), [{ outcome: "stored" }]);
    assertEquals(await readAll(store.openBody(sha256Of(bytesOf(100, 4)))), bytesOf(100, 4));
    assertEquals((await scrubAll(store, 3)).damaged, [victim]);
    assertEquals(await readAll(store.openBody(sha256Of(body))), body);
    assertEquals((await scrubAll(store, 3)).damaged, []);
  });
});

testInDirectory("DiskStore notices a lost record by its totals", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const before = await visit(directory, (store) => store.summary());
  change(directory, `DELETE FROM records WHERE name = '${victim}'`);
  await visit(directory, async (store) => {
    assertEquals(store.summary(), before);
    assertEquals(await scrubAll(store, 3), { damaged: [], totalsRepaired: true, next: "" });
    assertEquals(store.summary().files, before.files - 1);
    assertEquals(await scrubAll(store, 3), { damaged: [], totalsRepaired: false, next: "" });
  });
  await visit(directory, (store) => assertEquals(store.summary().files, before.files - 1));
});

const wrongTotals = [...["files = 9", "bytes = 0", "digest = '0'", `digest = '${"0".repeat(64)}'`], ...[
  "buckets = x''",
  "buckets = x'00'",
  "buckets = zeroblob(2048)",
], "buckets = randomblob(2048)"];

for (const set of wrongTotals) {
  testInDirectory(`DiskStore corrects its totals when they have ${set}`, async (directory) => {
    await visit(directory, (store) => store.write(writes));
    const before = await visit(directory, contentsOf);
    change(directory, `UPDATE server SET ${set}`);
    await visit(directory, async (store) => {
      assertEquals(store.digests().length, before.digests.length);
      assertEquals(await scrubAll(store, 3), { damaged: [], totalsRepaired: true, next: "" });
      assertEquals(contentsOf(store), before);
    });
    await visit(directory, (store) => assertEquals(contentsOf(store), before));
  });
}

testInDirectory("DiskStore opens although the digests of its buckets are damaged", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const before = await visit(directory, contentsOf);
  const path = `${directory}/ring.db`;
  const bytes = Deno.readFileSync(path);
  // Changes the type of the column in the header of the row: 4,108 is a BLOB of 2,048 bytes, 4,109 is a text.
  const [place, ...others] = offsetsOf(Uint8Array.of(0xa0, 0x0c), bytes);
  assert(place !== undefined && others.length === 0);
  bytes[place + 1] = 0x0d;
  Deno.writeFileSync(path, bytes);
  await visit(directory, async (store) => {
    assertEquals((await scrubAll(store, 3)).totalsRepaired, true);
    assertEquals(contentsOf(store), before);
  });
});

testInDirectory("DiskStore.scrub() finds a flipped bit in the database's file", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const { record, body } = writes[3] ?? {};
  assert(record !== undefined && body !== undefined);
  const summary = await visit(directory, (store) => store.summary());
  const path = `${directory}/ring.db`;
  const whole = Deno.readFileSync(path);
  // Flips a bit in each place that has one of these values: in the table, in its indexes, and in the body.
  const hash = Buffer.from(record.sha256, "hex");
  const targets = [record.stamp, hash, record.contentType, body].map((target) => Buffer.from(target));
  let found = 0;
  for (const target of targets) {
    for (const offset of offsetsOf(target, whole)) {
      const bytes = whole.slice();
      const place = offset + (target.length >> 1);
      bytes[place] = (bytes[place] ?? 0) ^ 1;
      Deno.writeFileSync(path, bytes);
      await visit(directory, async (store) => {
        const { damaged } = await scrubAll(store, 3);
        found += damaged.length;
        store.write(writes);
        assertEquals((await scrubAll(store, 3)).damaged, []);
        assertEquals(store.summary(), summary);
        for (const { record, body } of writes) {
          assertEquals(store.look(record.name), record);
          if (body) assertEquals(await readAll(store.openBody(record.sha256)), body);
        }
      });
    }
  }
  assert(found >= targets.length, `${found} flips were found`);
});

testInDirectory("DiskStore.scrub() rebuilds an index that has lost a record", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const before = await visit(directory, contentsOf);
  const path = `${directory}/ring.db`;
  const whole = Deno.readFileSync(path);
  let found = 0;
  for (const record of [victim, "gone"].map((name) => recordNamed(name))) {
    for (const place of indexed(record, whole)) {
      found++;
      const bytes = whole.slice();
      bytes[place] = (bytes[place] ?? 0) ^ 1;
      Deno.writeFileSync(path, bytes);
      await visit(directory, async (store) => {
        assertEquals(await scrubAll(store, 3), { damaged: [], totalsRepaired: false, next: "" });
        const digests = "f".repeat(store.digests().length);
        const compared = store.compare({ digests, after: "", limit: 100 });
        assertEquals(compared.map(({ name }) => name).sort(), before.records.map(({ name }) => name));
        store.write(writes.map(({ record }) => tombstone(record.name, 9)));
        assertEquals(store.collect({ upTo: stampAt(9), limit: 100 }), writes.length);
        assertEquals(store.scan({ limit: 100, tombstones: true }), []);
      });
    }
  }
  // Both records are in the indexes of names and places, the file in that of hashes, the tombstone in that of stamps.
  assert(found >= 6, `${found} places`);
});

testInDirectory("DiskStore.scrub() rebuilds no index after a deletion was undone", async (directory) => {
  let rebuilds = 0;
  using _ = replaceMethod(RecordTable.prototype, "reindex", () => () => void rebuilds++);
  await visit(directory, async (store) => {
    const [now, body] = [Date.now(), bytesOf(100)];
    store.write([inline("a", { stamp: now, body }), tombstone("a", now + 1), inline("a", { stamp: now + 2, body })]);
    assertEquals(store.versions({ name: "a", limit: 9 }).map(({ deleted }) => deleted), [true, undefined]);
    assertEquals(await scrubAll(store, 1), { damaged: [], totalsRepaired: false, next: "" });
  });
  assertEquals(rebuilds, 0);
});

testInDirectory("DiskStore.scrub() finds a body that is truncated while it is read", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const body = bytesOf(300_000);
  const sha256 = sha256Of(body);
  const store = openDiskStore(directory);
  try {
    await upload(store, body);
    store.write([{ record: recordOf("large", { body }) }]);
    const reader = store.openBody(sha256);
    const scrubbed = store.scrub("", 1000);
    Deno.truncateSync(`${directory}/bodies/${sha256.slice(0, 2)}/${sha256}`, 1000);
    assertEquals((await scrubbed).damaged, ["large"]);
    await assertRejects(() => readAll(reader), BodyDamagedError, "its end is missing");
    reader?.close();
  } finally {
    store.close();
  }
});

for (const at of [0, 150_000, 299_999]) {
  testInDirectory(`DiskStore.openBody() reports that byte ${at} was changed`, async (directory) => {
    await visit(directory, (store) => store.write(writes));
    const body = bytesOf(300_000);
    const sha256 = sha256Of(body);
    await visit(directory, async (store) => {
      await upload(store, body);
      flipByte(`${directory}/bodies/${sha256.slice(0, 2)}/${sha256}`, at);
      const reader = store.openBody(sha256);
      assert(reader !== undefined);
      let given = 0;
      const read = async (range?: BodyRange) => {
        for await (const chunk of reader.chunks(range)) given += chunk.length;
      };
      await assertRejects(() => read(), BodyDamagedError, "it is damaged");
      assert(given < body.length);
      await assertRejects(() => read({ start: 0, end: body.length }), BodyDamagedError);
      await assertRejects(() => read({ start: 1, end: body.length }), BodyDamagedError);
      reader.close();
    });
  });
}

testInDirectory("DiskStore.scrub() returns nothing if the store is closed meanwhile", async (directory) => {
  await visit(directory, (store) => store.write(writes));
  const store = openDiskStore(directory);
  const large = bytesOf(1 << 20);
  const writer = store.createBody();
  await writer.write(large);
  const { sha256, size } = await writer.commit();
  const record = { name: "a", stamp: stampAt(1), sha256, size, contentType: "" };
  store.write([{ record }]);
  const scrubbed = store.scrub("", 100);
  store.close();
  assertEquals(await scrubbed, { damaged: [], totalsRepaired: false });
});

testInDirectory(
  "DiskStore.scrub() can leave out a pass if no other program has changed anything",
  async (directory) => {
    await visit(directory, (store) => store.write(writes));
    await visit(directory, async (store) => {
      const body = bytesOf(300_000);
      const path = `${directory}/bodies/${sha256Of(body).slice(0, 2)}/${sha256Of(body)}`;
      const isChecked = async () => {
        return (await store.scrub("", 1, { ifTouched: true })).next !== undefined;
      };
      assertEquals([await isChecked(), await isChecked()], [true, false]);
      await upload(store, body);
      store.write([{ record: recordOf("large", { body }) }, tombstone(victim, 9)]);
      assertEquals(await isChecked(), false);
      const changes = [
        () => flipByte(path, 0),
        () => Deno.truncateSync(path, 1000),
        () => Deno.removeSync(path),
        () => flipByte(`${directory}/ring.db`, 99),
      ];
      for (const change of changes) {
        change();
        assertEquals([await isChecked(), await isChecked()], [true, false]);
      }
    });
  },
);

function recordNamed(name: string): FileRecord {
  const record = writes.find(({ record }) => record.name === name)?.record;
  assert(record !== undefined);
  return record;
}

/**
 * Finds the offsets at which the indexes of a database have the name, place, hash or stamp of a record. Ignores the
 * rows of the table.
 */
function indexed({ name, stamp, sha256, deleted }: FileRecord, database: Uint8Array): number[] {
  const place = Buffer.from(sortKeyOf(name).toString(16).padStart(12, "0"), "hex");
  const key = deleted ? Buffer.from(stamp) : Buffer.from(sha256.slice(0, 12), "hex");
  // Finds the rows of the table: there, the stamp follows soon after the name. All records have the same stamp.
  const rows = writes.flatMap(({ record }) => offsetsOf(Buffer.from(record.name), database)).filter((at) =>
    offsetsOf(Buffer.from(stamp), database.subarray(at, at + 80)).length > 0
  );
  return [Buffer.from(name), place, key].flatMap((part) => offsetsOf(part, database)).filter((at) =>
    !rows.some((row) => at >= row && at <= row + 80)
  );
}

/** Returns all offsets of `target` in `bytes`. */
function offsetsOf(target: Uint8Array, bytes: Uint8Array): number[] {
  const buffer = Buffer.from(bytes);
  const offsets: number[] = [];
  for (let at = buffer.indexOf(target); at >= 0; at = buffer.indexOf(target, at + 1)) {
    offsets.push(at);
  }
  return offsets;
}
