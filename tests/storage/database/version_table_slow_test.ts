/** Versions in the database: after restarts, damage and purges. */
import { assert, assertEquals } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { inlineBytesMax, purgedFolder, stagingFolder } from "../../../lib/ring/file_record.ts";
import type { RecordWrite } from "../../../lib/ring/step.ts";
import { RecordTable } from "../../../lib/storage/database/record_table.ts";
import { openDatabase } from "../../../lib/storage/database/schema.ts";
import { VersionTable } from "../../../lib/storage/database/version_table.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import type { Store } from "../../../lib/storage/store.ts";
import { versionsMax } from "../../../lib/storage/versions/version_rules.ts";
import { needs } from "../../support/permission.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { openDiskStoreToHarm } from "../open_disk_store.ts";
import { bytesOf, inline, readAll, recordOf, sha256Of, stampAt, tombstone, upload } from "../sample.ts";

const now = Date.now();
const large = bytesOf(inlineBytesMax + 1);

/** New files, replacements, deletions, and one write that is older than the stored record. */
const writes: readonly RecordWrite[] = [
  inline("a", { stamp: now + 1, body: bytesOf(100, 1) }),
  inline("a", { stamp: now + 2, body: bytesOf(3000, 2) }),
  inline("a", { stamp: now + 4, body: bytesOf(100, 3) }),
  inline("a", { stamp: now + 3, body: bytesOf(100, 4) }),
  { record: recordOf("b", { stamp: now + 1, body: large }) },
  tombstone("b", now + 2),
  inline("b", { stamp: now + 3, body: bytesOf(100, 5) }),
  tombstone("b", now + 4),
];

/** Applies `writes`. Then all records except for the newest one of each name are versions. */
async function fill(store: Store): Promise<void> {
  await upload(store, large);
  for (const write of writes) store.write([write]);
  await store.sync();
}

/** All versions, the log, and the hashes of all bodies. */
async function historyOf(store: DiskStore) {
  const versions = store.versions({ limit: 100 });
  const files = versions.filter(({ deleted }) => !deleted);
  const bodies = [];
  for (const { sha256 } of files) bodies.push(sha256Of(await readAll(store.openBody(sha256))));
  assertEquals(bodies, files.map(({ sha256 }) => sha256));
  const { versions: ended } = store.endedAfter({ after: "", limit: 100 });
  return { versions, ended, log: store.history({ limit: 100 }).records, digest: store.summary() };
}

async function scrub(store: Store) {
  const steps = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const step = await store.scrub(after, 1);
    steps.push(step);
    after = step.next;
  }
  return {
    damaged: steps.flatMap(({ damaged }) => damaged),
    totalsRepaired: steps.some(({ totalsRepaired }) => totalsRepaired),
  };
}

testInDirectory("DiskStore has all versions after a restart", async (directory) => {
  await visit(directory, fill);
  const expected = await visit(directory, historyOf);
  assertEquals([expected.versions.length, expected.log.length], [6, 8]);
  await visit(directory, async (store) => {
    assertEquals(await scrub(store), { damaged: [], totalsRepaired: false });
    assertEquals(await historyOf(store), expected);
  });
});

testInDirectory("the staged files that no file has are counted in steps", (directory) => {
  using database = openDatabase(`${directory}/ring.db`);
  const records = new RecordTable(database);
  const versions = new VersionTable(database, { records });
  const changes = { totals: records.totals(), add: () => {}, released: new Set<string>(), removals: [], staged: [] };
  for (let n = 0; n < 2500; n++) {
    const { record, body } = inline(`${n}`, { body: new TextEncoder().encode(`${10_000 + n}`) });
    versions.add({ record: { ...record, name: stagingFolder + record.sha256 }, ended: 0, body }, changes);
    if (n % 5 === 0) records.put(record, { found: undefined });
  }
  const steps = versions.staged.count();
  assertEquals([steps.next().done, steps.next().done, steps.next().value], [false, false, 2000 * 5]);
  return Promise.resolve();
});

testInDirectory("DiskStore recovers the versions in a damaged database", async (directory) => {
  await visit(directory, fill);
  const expected = await visit(directory, historyOf);
  const store = openDiskStore(directory, { isDamaged: true });
  try {
    const found = await historyOf(store);
    const [ends, expectedEnds] = [found, expected].map((each) => each.ended.map(({ ended }) => ended));
    assertEquals(ends, expectedEnds);
    assertEquals({ ...found, ended: [] }, { ...expected, ended: [] });
    assertEquals(await scrub(store), { damaged: [], totalsRepaired: false });
    assert(store.versionsFrom > now);
  } finally {
    store.close();
  }
});

for (
  const { what, statement } of [
    { what: "whose record is damaged", statement: "UPDATE records SET size = 7" },
    { what: "whose body is damaged", statement: "UPDATE records SET body = x'00'" },
    { what: "whose body is lost", statement: "UPDATE records SET body = NULL" },
  ]
) {
  testInDirectory(`DiskStore reports no file for a version ${what}, and can drop it`, async (directory) => {
    await visit(directory, fill);
    const { versions } = await visit(directory, historyOf);
    const lost = versions.find(({ size }) => size === 3000);
    {
      using database = openSqlite(`${directory}/ring.db`);
      database.exec(`${statement} WHERE sha256 = x'${lost?.sha256}'`);
    }
    await visit(directory, async (store) => {
      assertEquals((await scrub(store)).damaged, []);
      // The row of a sound record stays until the server has asked the others.
      assertEquals(store.dropLost(lost?.sha256 ?? "").length, what.includes("body") ? 1 : 0);
      assertEquals((await historyOf(store)).versions, versions.filter((each) => each !== lost));
      assertEquals(await scrub(store), { damaged: [], totalsRepaired: false });
    });
  });
}

testInDirectory("DiskStore keeps versions that are about to be restored, even on a full disk", (directory) => {
  const store = openDiskStore(directory, { pagesMax: 100 });
  try {
    const old = [1, 2, 3].map((n) => inline(`old ${n}`, { stamp: now, body: bytesOf(inlineBytesMax, n) }));
    const hashes = old.map(({ record }) => record.sha256);
    store.write([...old, ...old.map(({ record }) => tombstone(record.name, now + 1))]);
    const release = store.holdVersions(hashes);
    let count = 0;
    const write = () => store.write([inline(`${++count}`, { stamp: now, body: bytesOf(20_000, count) })])[0]?.outcome;
    while (write() === "stored");
    assert(hashes.every((sha256) => store.hasBody(sha256)));
    release();
    assertEquals(write(), "stored");
    assert(!hashes.every((sha256) => store.hasBody(sha256)));
  } finally {
    store.close();
  }
});

testInDirectory("DiskStore lets no version expire that is about to be restored", async (directory) => {
  let date = now;
  const store = openDiskStore(directory, { versions: { date: () => date, now: () => date, keepMs: 1000 } });
  try {
    const old = bytesOf(100, 1);
    store.write([inline("a", { stamp: now, body: old }), tombstone("a", now + 1)]);
    const passTime = async () => {
      store.write([inline("b", { stamp: date += 5000, body: bytesOf(100, 2) })]);
      await store.sync();
      return store.hasBody(sha256Of(old));
    };
    const release = store.holdVersions([sha256Of(old)]);
    assertEquals(await passTime(), true);
    release();
    assertEquals(await passTime(), false);
  } finally {
    store.close();
  }
});

for (const isInterrupted of [false, true]) {
  const when = isInterrupted ? ", even if it is closed right after the purge" : "";
  testInDirectory(`DiskStore erases all bytes of a purged file${when}`, async (directory) => {
    const secret = "PASSWORD=hunter2";
    const hasSecret = () =>
      Deno.readDirSync(directory).filter(({ isFile }) => isFile).some(({ name }) =>
        new TextDecoder("latin1").decode(Deno.readFileSync(`${directory}/${name}`)).includes(secret)
      );
    let stamp = now;
    await visit(directory, async (store) => {
      for (let n = 0; n < 60; n++) {
        const text = secret.padEnd([20, 700, 3000, 9000][n % 4] ?? 0, "x");
        const body = new TextEncoder().encode(text);
        const others = [1, 2, 3].map((i) => inline(`${n % 7}/${i}`, { stamp: ++stamp, body: bytesOf(300 * i, stamp) }));
        store.write([inline(".env", { stamp: ++stamp, body }), ...others]);
        await store.sync();
      }
      assert(hasSecret());
      store.write([tombstone(".env", ++stamp)]);
      store.write([inline(`${purgedFolder}.env`, { stamp: ++stamp, body: new Uint8Array() })]);
      if (!isInterrupted) await store.sync();
    });
    assertEquals(hasSecret(), isInterrupted);
    await visit(directory, async (store) => {
      await store.sync();
      assertEquals(hasSecret(), false);
      assertEquals(store.versions({ name: ".env", limit: 9 }), []);
      assertEquals(await scrub(store), { damaged: [], totalsRepaired: false });
    });
  });
}

testInDirectory("DiskStore forgets the log of dropped versions, and never reads it all at once", async (directory) => {
  const countEntries = () => {
    using database = openSqlite(`${directory}/ring.db`);
    return Number(database.prepare("SELECT count(*) AS count FROM log").get()?.count);
  };
  await visit(directory, async (store) => {
    for (let n = 0; n < 3 * versionsMax; n++) {
      store.write([inline("kitchen.json", { stamp: now + n, body: bytesOf(10, n) })]);
    }
    await store.sync();
  });
  const kept = countEntries();
  assert(kept <= versionsMax + 1, `${kept} entries`);
  {
    // Older releases of the server have left such entries.
    using database = openSqlite(`${directory}/ring.db`);
    const insert = database.prepare("INSERT INTO log VALUES (?, 'kitchen.json')");
    for (let n = 0; n < 2000; n++) insert.run(stampAt(now + 10_000 + n));
  }
  await visit(directory, async (store) => {
    const page = store.history({ limit: 100 });
    assertEquals(page.records, []);
    assert(page.next !== undefined);
    await scrub(store);
    assertEquals(store.history({ limit: 1 }).records.length, 1);
  });
  assertEquals(countEntries(), kept);
});

testInDirectory("the versions and the log of files with long names do not fill a small disk", (directory) => {
  let time = 0;
  const store = openDiskStore(directory, { pagesMax: 150, now: () => time });
  try {
    for (let i = 0; i < 250; i++) {
      const name = `${i}`.padEnd(900, "x");
      const stamp = now + 2 * i;
      const outcomes = [
        ...store.write([inline(name, { stamp, body: new Uint8Array([i]) })]),
        ...store.write([tombstone(name, stamp + 1)]),
      ];
      assertEquals(outcomes.map(({ outcome }) => outcome), ["stored", "stored"], `file ${i}`);
      store.collect({ upTo: stampAt(stamp + 1), limit: 1 });
      time += 1000;
    }
    assert(store.removals.countOf("room").versions > 0);
  } finally {
    store.close();
  }
});

Deno.test({
  name: "DiskStore finds lost bodies of files and versions, and takes that of a version back",
  ...needs("read", "write"),
  fn: async () => {
    using opened = openDiskStoreToHarm({});
    const { store, loseBody } = opened;
    // More hashes than one step reads, and bodies that no row holds although they are not lost.
    const bodies = Array.from({ length: 1500 }, (_, seed) => bytesOf(8, seed));
    store.write(bodies.map((body, i) => inline(`many/${i}`, { stamp: now, body })));
    store.write([inline("empty", { stamp: now, body: bytesOf(0) })]);
    const [inFile, shared] = [bytesOf(50, 7), bytesOf(60, 7)];
    await upload(store, inFile);
    store.write([{ record: recordOf("in a file", { stamp: now, body: inFile }) }]);
    store.write(["x", "y"].map((name) => inline(name, { stamp: now, body: shared })));
    await fill(store);
    const search = () => {
      const pages = [store.findLost("")];
      for (let next; (next = pages.at(-1)?.next) !== undefined;) pages.push(store.findLost(next));
      return {
        names: pages.flatMap(({ bodies }) => bodies).flatMap(({ names }) => names).sort(),
        versions: pages.flatMap(({ bodies }) => bodies).flatMap(({ versions }) => versions),
      };
    };
    assertEquals(search(), { names: [], versions: [] });

    const body = bytesOf(100, 1);
    for (const lost of [shared, body, ...bodies]) loseBody(sha256Of(lost));
    const version = { record: recordOf("a", { stamp: now + 1, body }), ended: now + 2 };
    const names = [...bodies.map((_, i) => `many/${i}`), "x", "y"].sort();
    assertEquals(search(), { names, versions: [version] });
    store.keepVersions([{ ...version, body }]);
    assertEquals(await readAll(store.openBody(sha256Of(body))), body);
  },
});

Deno.test({
  name: "DiskStore notes that a version is missing after it was dropped for its lost body",
  ...needs("read", "write"),
  fn: async () => {
    using opened = openDiskStoreToHarm({});
    const { store, loseBody } = opened;
    store.keepVersions([], { until: now });
    await fill(store);
    loseBody(sha256Of(bytesOf(100, 4)));
    await scrub(store);
    assert(!store.retention.mayLack(now + 4, "a"));
    store.dropLost(sha256Of(bytesOf(100, 4)));
    assertEquals([store.retention.mayLack(now + 4, "a"), store.retention.mayLack(now + 4, "b")], [true, false]);
  },
});
