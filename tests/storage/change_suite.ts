/** Tests for every store: changes of many files, and staged files (`stagingFolder`). */
import { assert, assertEquals } from "@std/assert";
import {
  changeName,
  type FileRecord,
  inlineBytesMax,
  purgedFolder,
  stagingFolder,
} from "../../lib/ring/file_record.ts";
import type { RecordWrite } from "../../lib/ring/step.ts";
import { MemoryStore } from "../../lib/storage/memory/memory_store.ts";
import type { Store } from "../../lib/storage/store.ts";
import { compareName } from "../../lib/storage/store_rules.ts";
import { formatLogCursor, stagedMs } from "../../lib/storage/versions/version_rules.ts";
import { replaceMethod } from "../server/double.ts";
import { bytesOf, inline, readAll, recordOf, sha256Of, stampAt, tombstone, upload } from "./sample.ts";
import type { StoreTest } from "./store_suite.ts";

/** More than a store writes to the table in one step. */
const manyFiles = 300;

/** Stages a body ({@linkcode stagingFolder}), and returns its hash. */
export function putStaged(store: Store, body: Uint8Array): string {
  const { record } = inline("", { body });
  const name = stagingFolder + record.sha256;
  const isSmall = body.length <= inlineBytesMax;
  const write = { record: { ...record, name }, ...(isSmall && { body }) };
  assertEquals(store.write([write]), [{ outcome: "stored" }]);
  return record.sha256;
}

/** A change of these files, with their stamps. */
export function changeOf(listed: readonly FileRecord[]): RecordWrite {
  const body = bytesOf(10);
  const { record } = inline(changeName, { body });
  return { record: { ...record, stamp: listed[0]?.stamp ?? record.stamp }, listed };
}

/** Defines the tests with `testWithStore`. */
export function testChanges(testWithStore: StoreTest): void {
  testWithStore("keeps staged files for some days, outside all lists and digests", async (store) => {
    const bodies = [bytesOf(0), bytesOf(100), bytesOf(inlineBytesMax + 1)];
    const [, , large = bytesOf(0)] = bodies;
    await upload(store, large);
    const [summary, digests] = [store.summary(), store.digests()];
    for (const body of bodies) {
      const sha256 = putStaged(store, body);
      assertEquals(store.versions({ name: stagingFolder + sha256, limit: 9 }).length, 1);
      assertEquals(store.look(stagingFolder + sha256), undefined);
    }
    await store.sync();
    assertEquals([store.summary(), store.digests()], [summary, digests]);
    assertEquals(store.scan({ limit: 9, tombstones: true }), []);
    for (const body of bodies) {
      assertEquals(await readAll(store.openBody(sha256Of(body))), body);
    }
  });

  testWithStore("finds the files with a body, but no versions or staged files, also during a change", async (store) => {
    const body = bytesOf(100);
    const sha256 = putStaged(store, body);
    const namesIn = (prefix: string, limit = Infinity) =>
      store.filesWithBody({ sha256, prefix, limit })?.map(({ name }) => name).sort();
    store.write(["a/1", "a/2", "a/old", "a/gone", "b"].map((name) => inline(name, { body })));
    store.write([inline("a/old", { stamp: 2, body: bytesOf(3) }), tombstone("a/gone", 2)]);
    assertEquals([namesIn(""), namesIn("a/"), namesIn("a/", 1)?.length], [["a/1", "a/2", "b"], ["a/1", "a/2"], 1]);
    const deleted = Array.from({ length: manyFiles }, (_, index) => tombstone(`a/${manyFiles + 1 - index}`, 3).record);
    store.write([changeOf(deleted)]);
    assertEquals(namesIn("a/") ?? ["a/1"], ["a/1"]);
    store.digests();
    await store.sync();
    assertEquals(namesIn("a/"), ["a/1"]);
  });

  const clock = { now: Date.now() };
  const versions = { date: () => clock.now };

  testWithStore("drops a staged file after its time, unless it was staged again", async (store) => {
    const [kept, dropped] = [bytesOf(100, 1), bytesOf(100, 2)];
    for (const body of [kept, dropped]) putStaged(store, body);
    clock.now += stagedMs / 2;
    putStaged(store, kept);
    clock.now += stagedMs / 2 + 1;
    await store.scrub("", 9);
    await store.sync();
    assertEquals([kept, dropped].map((body) => store.hasBody(sha256Of(body))), [true, false]);
    assertEquals(await readAll(store.openBody(sha256Of(kept))), kept);
  }, { versions });

  testWithStore("purges a staged file together with the versions that have its content", (store) => {
    const body = bytesOf(100);
    const sha256 = putStaged(store, body);
    store.write([inline(".env", { stamp: clock.now, body })]);
    store.write([tombstone(".env", clock.now + 1)]);
    store.write([inline(`${purgedFolder}.env`, { stamp: clock.now + 2, body: bytesOf(0) })]);
    assertEquals(store.versions({ name: stagingFolder + sha256, limit: 9 }), []);
    assert(!store.hasBody(sha256));
  }, { versions });

  testWithStore("goes on after a change that has lost all files, and has taken no time", (store) => {
    using _ = replaceMethod(performance, "now", () => () => 0);
    store.write([inline("a", { stamp: 9, body: bytesOf(1) })]);
    for (const listed of [[], [tombstone("a", 10).record]]) {
      store.write([changeOf(listed)]);
      assertEquals(store.applyChange(), false);
    }
    assertEquals(store.look("a")?.deleted, true);
  });

  for (const keepMs of [undefined, 0]) {
    const what = keepMs === 0 ? "without versions" : "with versions";
    testWithStore(`changes many files at one moment, ${what}`, async (store) => {
      const model = new MemoryStore();
      const before = Array.from({ length: manyFiles }, (_, i) => {
        const name = `${i % 7}/${i}`;
        if (i % 5 === 4) return tombstone(name, 1);
        // Some are newer than the change.
        return inline(name, { stamp: i % 11 === 0 ? 9 : 1, body: bytesOf(20 + i, i) });
      });
      // Each file gets the content of the next one, some are new, and some are deleted.
      const listed = before.flatMap(({ record: { name } }, i) => {
        if (i % 3 === 2) return [tombstone(name, 5).record];
        const body = bytesOf(21 + i, i + 1);
        return [name, ...(i % 10 === 0 ? [`${name}.new`] : [])].map((name) => recordOf(name, { stamp: 5, body }));
      });
      for (const each of [store, model]) {
        for (let i = 0; i < manyFiles; i++) putStaged(each, bytesOf(21 + i, i + 1));
        each.write(before);
      }
      model.write(listed.map((record) => ({ record })));
      assertEquals(store.write([changeOf(listed)]), [{ outcome: "stored" }]);

      const all = { limit: 2 * manyFiles, tombstones: true };
      for (let isFirst = true;; isFirst = false) {
        assertEquals(store.scan(all), model.scan(all));
        for (const limit of [1, 100]) {
          const options = { prefix: "3/", after: "3/150", limit, tombstones: false };
          assertEquals(store.scan(options), model.scan(options));
        }
        for (const { name } of listed) assertEquals(store.look(name), model.look(name));
        if (isFirst) {
          // A write during the change is newer than the change.
          const later = inline("0/0", { stamp: 10, body: bytesOf(5) });
          for (const each of [store, model]) each.write([later]);
        }
        if (!store.applyChange()) break;
      }
      await store.sync();
      assertEquals(store.unfinishedChange, undefined);
      assertEquals([store.summary(), store.digests()], [model.summary(), model.digests()]);
      for (const { name, sha256, deleted } of model.scan(all)) {
        if (!deleted) assertEquals(sha256Of(await readAll(store.openBody(sha256))), sha256, name);
      }
      assertEquals(store.load().highestStamp, stampAt(10));
    }, { versions: { keepMs } });
  }

  testWithStore("lists the records of a change in the log, page by page", (store) => {
    const body = bytesOf(10);
    putStaged(store, body);
    const now = Date.now();
    const names = Array.from({ length: 20 }, (_, i) => `${i}`).sort(compareName);
    store.write([changeOf(names.map((name) => recordOf(name, { stamp: now, body })))]);
    const found: string[] = [];
    let before: string | undefined;
    for (;;) {
      const page = store.history({ limit: 7, ...(before === undefined ? {} : { before }) }).records;
      found.push(...page.map(({ name }) => name));
      const last = page.at(-1);
      if (last === undefined) break;
      before = formatLogCursor(last);
    }
    assertEquals(found, names.toReversed());
    assertEquals(store.history({ limit: 7, before: stampAt(now) }).records, []);
  });

  testWithStore("writes all records of a change before it compares or lists versions", (store) => {
    const names = Array.from({ length: manyFiles }, (_, i) => `${i}`).sort(compareName);
    const empty = store.digests();
    const body = bytesOf(10);
    putStaged(store, body);
    const listed = names.map((name) => recordOf(name, { stamp: 5, body }));
    store.write([changeOf(listed)]);
    const found = store.compare({ digests: empty, after: "", limit: manyFiles + 1 });
    assertEquals(found.map(({ name }) => name).sort(compareName), names);
    store.write([changeOf(names.map((name) => tombstone(name, 6).record))]);
    assertEquals(store.versions({ name: "7", limit: 9 }), [recordOf("7", { stamp: 5, body })]);
  }, { versions: { date: () => 0 } });
}
