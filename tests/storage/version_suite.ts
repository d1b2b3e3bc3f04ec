/** Tests of versions for every store. */
import { assert, assertEquals } from "@std/assert";
import { History } from "../../lib/files/history/history.ts";
import { fileAt } from "../../lib/files/versions/past_steps.ts";
import { type FileRecord, inlineBytesMax, purgedFolder, stagingFolder } from "../../lib/ring/file_record.ts";
import type { RecordWrite } from "../../lib/ring/step.ts";
import type { EndedVersion, Store } from "../../lib/storage/store.ts";
import { RecordTotals } from "../../lib/storage/store_rules.ts";
import { versionsMax } from "../../lib/storage/versions/version_rules.ts";
import { bytesOf, inline, readAll, recordOf, sha256Of, stampAt, tombstone, upload } from "./sample.ts";
import type { StoreTest } from "./store_suite.ts";

const largeBytes = inlineBytesMax + 1;
const dayMs = 24 * 60 * 60 * 1000;

/** Defines the tests with `testWithStore`. */
export function testVersions(testWithStore: StoreTest): void {
  /** The time, in milliseconds since 1970. */
  const now = Date.now();

  /** The options of a store whose clock stands still. */
  const still = { versions: { date: () => now } };

  testWithStore("reads the records and versions of several files together", (store) => {
    store.keepVersions([], { until: now });
    const writes = ["b", "a", "b", "é", "b"].map((name, at) => ({
      record: recordOf(name, { stamp: now + at, body: bytesOf(0) }),
    }));
    for (const write of [...writes, tombstone("a", now + 9)]) store.write([write]);
    const found = store.recordsOf(["a", "é", "b", "none"]);
    assertEquals([...found.keys()], ["a", "é", "b", "none"]);
    for (const [name, records] of found) {
      const versions = store.versions({ name, limit: 9 });
      assertEquals(records, [store.look(name) ?? [], versions].flat());
    }
    assertEquals([...found.values()].map(({ length }) => length), [2, 1, 3, 0]);
  }, still);

  testWithStore("finds the writes of one command in the log", (store) => {
    store.keepVersions([], { until: now });
    const moreOf = (command: string) => `{"by":"10.0.0.7","command":"${command}"}`;
    const writes = ["1", "2", undefined, "1", "2"].map((command, at) => {
      const record = recordOf(at === 4 ? "0" : `${at}`, { stamp: now + at, body: bytesOf(0) });
      return { record: { ...record, ...(command !== undefined && { more: moreOf(command) }) } };
    });
    for (const write of writes) store.write([write]);
    const found = (moreWith: string) => {
      const first = store.history({ limit: 3, moreWith });
      const rest = store.history({ limit: 3, moreWith, before: first.next ?? "" });
      return [...first.records, ...rest.records].map(({ stamp }) => stamp);
    };
    const stampsOf = (...places: number[]) => places.map((at) => writes[at]?.record.stamp);
    assertEquals([found('"1"'), found('"2"')], [stampsOf(3, 0), stampsOf(4, 1)]);
    assertEquals(found("").length, 5);
  }, still);

  testWithStore("keeps each record that is replaced as a version", async (store) => {
    store.keepVersions([], { until: now });
    for (const size of [0, 100, largeBytes]) {
      const name = `file ${size}`;
      const [first, second] = [1, 2].map((seed) => bytesOf(size, seed));
      assert(first !== undefined && second !== undefined);
      await upload(store, first);
      await upload(store, second);
      const writes = [
        { record: recordOf(name, { stamp: now + 1, body: first }) },
        { record: recordOf(name, { stamp: now + 2, body: second }) },
        tombstone(name, now + 3),
        { record: recordOf(name, { stamp: now + 4, body: second }) },
      ];
      for (const write of writes) store.write([write]);
      await store.sync();
      const [, ...older] = writes.toReversed().map(({ record }) => record);
      assertEquals(store.versions({ name, limit: 10 }), older);
      assertEquals(await readAll(store.openBody(sha256Of(first))), first);
      assertEquals(store.scan({ prefix: name, limit: 9, tombstones: true }).length, 1);
    }
    assertEquals(store.summary().files, 3);
  }, still);

  testWithStore("keeps a write that is older than the stored record as a version", async (store) => {
    store.keepVersions([], { until: now });
    const [current, late] = [bytesOf(10), bytesOf(20)];
    store.write([inline("a", { stamp: now + 3, body: current })]);
    const writes = [inline("a", { stamp: now + 1, body: late }), tombstone("a", now + 2)];
    for (const write of [...writes, ...writes]) {
      assertEquals(store.write([write])[0]?.outcome, "superseded");
    }
    assertEquals(store.versions({ name: "a", limit: 10 }), recordsOf(writes).toReversed());
    assertEquals(await readAll(store.openBody(sha256Of(late))), late);
    assertEquals(await readAll(store.openBody(sha256Of(current))), current);
  }, still);

  testWithStore("lists the versions of a folder by name, and never splits a name", (store) => {
    store.keepVersions([], { until: now });
    const names = ["a", "b/1", "b/2", "b/3", "c"];
    const writes = names.flatMap((name, i) =>
      [1, 2, 3, 4].map((n) => inline(name, { stamp: now + 10 * n + i, body: bytesOf(n) }))
    );
    store.write(writes);
    const expected = (name: string) =>
      recordsOf(writes.filter(({ record }) => record.name === name)).toReversed().slice(1);
    assertEquals(store.versions({ limit: 100 }), names.flatMap(expected));
    assertEquals(store.versions({ prefix: "b/", limit: 2 }), expected("b/1"));
    assertEquals(store.versions({ prefix: "b/", after: "b/1", limit: 4 }), [...expected("b/2"), ...expected("b/3")]);
    assertEquals(store.versions({ prefix: "b/", after: "b/3", limit: 4 }), []);
  }, still);

  testWithStore("lists all writes, the newest first", (store) => {
    store.keepVersions([], { until: now });
    const writes = [
      inline("a", { stamp: now + 1, body: bytesOf(1) }),
      inline("b", { stamp: now + 3, body: bytesOf(1) }),
      tombstone("a", now + 4),
      inline("a", { stamp: now + 5, body: bytesOf(2) }),
      inline("b", { stamp: now + 2, body: bytesOf(3) }),
    ];
    const own = inline("_ring/locks/a", { stamp: now + 6, body: bytesOf(1) });
    store.write([...writes, own]);
    const expected = recordsOf(writes).sort((a, b) => a.stamp < b.stamp ? 1 : -1);
    assertEquals(store.history({ limit: 10 }).records, expected);
    assertEquals(store.history({ limit: 2 }).records, expected.slice(0, 2));
    assertEquals(store.history({ before: stampAt(now + 3), limit: 9 }).records, expected.slice(3));
  }, still);

  testWithStore("keeps the deletion in its log when the tombstone is dropped", (store) => {
    store.keepVersions([], { until: now });
    const writes = [inline("a", { stamp: now + 1, body: bytesOf(1) }), tombstone("a", now + 2)];
    store.write(writes);
    assertEquals(store.collect({ upTo: stampAt(now + 9), limit: 9 }), 1);
    assertEquals(store.look("a"), undefined);
    assertEquals(store.summary().digest, "0".repeat(64));
    assertEquals(store.history({ limit: 9 }).records, recordsOf(writes).toReversed());
    assertEquals(store.versions({ name: "a", limit: 9 }), recordsOf(writes).toReversed());
    assertEquals(store.collect({ upTo: stampAt(now + 9), limit: 9 }), 0);
  }, still);

  testWithStore("lists versions for another server in the order of their ends", (store) => {
    store.keepVersions([], { until: now });
    store.write([
      inline("a", { stamp: now + 1, body: bytesOf(1) }),
      inline("a", { stamp: now + 3, body: bytesOf(2) }),
      inline("b", { stamp: now + 2, body: bytesOf(3) }),
      tombstone("b", now + 3),
      inline("b", { stamp: now + 5, body: bytesOf(4) }),
    ]);
    const all = endedAfter(store, "");
    assertEquals(all.map(({ ended }) => ended), [now + 3, now + 3, now + 5]);
    assertEquals(endedAfter(store, `${now + 4}`), all.slice(2));
    assertEquals(endedAfter(store, `${now + 5}`), all.slice(2));
    assertEquals(endedAfter(store, `${now + 6}`), []);
  }, still);

  testWithStore("adds the versions that another server has kept", async (store) => {
    store.keepVersions([], { until: now });
    const [small, large] = [bytesOf(10), bytesOf(largeBytes)];
    await upload(store, large);
    const versions: (EndedVersion & { body?: Uint8Array })[] = [
      { record: recordOf("a", { stamp: now + 1, body: small }), ended: now + 2, body: small },
      { record: recordOf("a", { stamp: now + 2, body: large }), ended: now + 3 },
      { record: tombstone("a", now + 3).record, ended: now + 4 },
    ];
    const missing = { record: recordOf("a", { stamp: now, body: bytesOf(7) }), ended: now + 1 };
    const old = { record: tombstone("a", 1).record, ended: 2 };
    store.keepVersions([...versions, missing, old], { until: now - 5 });
    store.keepVersions(versions);
    await store.sync();
    const expected = recordsOf(versions).toReversed();
    assertEquals(store.versions({ name: "a", limit: 9 }), expected);
    assertEquals(store.history({ limit: 9 }).records, expected);
    assertEquals(endedAfter(store, "").map(({ ended }) => ended), [now + 2, now + 3, now + 4]);
    assertEquals(await readAll(store.openBody(sha256Of(small))), small);
    assertEquals(await readAll(store.openBody(sha256Of(large))), large);
    assertEquals(store.versionsFrom, now - 5);
    assertEquals([store.look("a"), store.summary().files], [undefined, 0]);
  }, still);

  const clock = { now };
  testWithStore("drops the versions that ended more than 30 days ago", async (store) => {
    store.keepVersions([], { until: now });
    const [small, large, last] = [bytesOf(10), bytesOf(largeBytes), bytesOf(3)];
    await upload(store, large);
    store.write([inline("a", { stamp: now + 1, body: small })]);
    store.write([{ record: recordOf("a", { stamp: now + 2, body: large }) }]);
    store.write([inline("a", { stamp: now + dayMs, body: last })]);
    clock.now = now + 30 * dayMs + 2;
    store.write([inline("b", { stamp: clock.now, body: last })]);
    await store.sync();
    assertEquals(store.hasBody(sha256Of(small)), false);
    assertEquals(store.versions({ limit: 9 }).length, 1);
    assertEquals(store.versionsFrom, now + 2);
    clock.now += dayMs;
    await store.scrub("", 100);
    await store.sync();
    assertEquals(store.hasBody(sha256Of(large)), false);
    assertEquals(store.versions({ limit: 9 }), []);
    assertEquals(store.history({ limit: 9 }).records.length, 1);
  }, { versions: { date: () => clock.now } });

  testWithStore("lets versions take a tenth of its quota, and what files leave free", async (store) => {
    store.keepVersions([], { until: now });
    store.write([1, 2].map((n) => inline(`b/${n}`, { stamp: now + n, body: bytesOf(45_000, n) })));
    for (let n = 3; n < 50; n++) {
      store.write([inline("a", { stamp: now + n, body: bytesOf(1000, n) })]);
    }
    await store.sync();
    const versions = store.versions({ name: "a", limit: 100 });
    assert(versions.length > 12 && versions.length <= 15, `${versions.length} versions`);
    assertEquals(versions[0]?.stamp, stampAt(now + 48));
    assertEquals(store.versionsFrom, now + 49 - versions.length);
    assertEquals(store.hasBody(sha256Of(bytesOf(1000, 3))), false);
    assertEquals(store.isFull, false);
  }, { ...still, quota: { bytesMax: 100_000 } });

  /** Writes to a store with a quota of 100,000 bytes, one after the other. */
  function testWithQuota(what: string, body: (store: Store, writer: Writer) => void): void {
    testWithStore(what, (store) => body(store, new Writer(store, now)), { ...still, quota: { bytesMax: 100_000 } });
  }

  testWithQuota(
    "drops nothing for a deletion, a move or an undo, although versions are over their limit",
    (store, files) => {
      const [old, photo] = [files.put("old", 60_000), files.put("photo", 30_000)];
      files.restore({ ...photo, name: "old" });
      files.delete("photo");
      files.restore({ ...photo, name: "moved" });
      files.restore(old);
      files.delete("old", "moved");
      files.restore(photo);
      files.restore(old);
      assertEquals(store.removals.countOf("room").versions, 0);
      assert(store.versionBytes > 200_000, `${store.versionBytes} bytes`);
    },
  );

  testWithQuota(
    "drops deleted files only beyond its quota and a tenth, the oldest first, and the fewest",
    (_, files) => {
      const names = ["a", "b", "c", "d"];
      for (const name of names) files.put(name, 20_000);
      files.delete("b", "a", "c", "d");
      files.put("fits", 28_000);
      assertEquals(files.keptNames, names);
      files.put("needs two", 25_000);
      assertEquals(files.keptNames, ["c", "d"]);
      files.put("fits again", 10_000);
      assertEquals(files.keptNames, ["c", "d"]);
    },
  );

  testWithQuota("drops older versions first, then deleted files and newest versions by age", (store, files) => {
    for (const name of ["photo 1", "photo 2", "letter"]) files.put(name, 15_000);
    files.delete("photo 1");
    files.put("letter", 100);
    files.delete("photo 2");
    for (let night = 0; night < 4; night++) files.put("dump", 15_000);
    const kept = () => store.versions({ limit: 99 }).map(({ name }) => name);
    const dropped = [1, 2, 3, 4, 5].map((n) => {
      const before = kept();
      files.put(`new ${n}`, 15_000);
      return before.find((name, index) => name !== kept()[index]);
    });
    assertEquals(dropped, ["dump", "dump", "photo 1", "letter", "photo 2"]);
    assertEquals(store.removals.lastCopies?.names, ["photo 2", "letter", "photo 1"]);
  });

  for (
    const [what, night] of Object.entries<(files: Writer) => unknown>({
      "a dump that is deleted before each upload": (files) => [files.delete("dump"), files.put("dump", 15_000)],
      "a log that is deleted after each use": (files) => [files.put("dump", 15_000), files.delete("dump")],
    })
  ) {
    testWithQuota(`drops the older versions of ${what} before a deleted file`, (store, files) => {
      for (const name of ["photo", "dump"]) files.put(name, 15_000);
      files.delete("photo");
      for (let count = 0; count < 9; count++) night(files);
      assert(files.keptNames.includes("photo") && store.removals.countOf("room").versions > 0);
      assertEquals(store.removals.lastCopies, undefined);
    });
  }

  testWithQuota(
    "keeps the newest version of a deleted file as long as before, and drops the others",
    (store, files) => {
      files.put("photo", 15_000);
      files.delete("photo");
      for (let count = 0; count < 5; count++) files.put("log", 15_000);
      files.delete("log");
      files.put("new", 60_000);
      assertEquals(["photo", "log"].map((name) => store.versions({ name, limit: 9 }).length), [1, 2]);
    },
  );

  let date = now;
  testWithStore("protects a last copy only for its time, and drops it silently after a week", (store) => {
    const files = new Writer(store, date = now);
    for (let count = 0; count < 2; count++) files.put("photo", 54_000);
    date += 6 * dayMs;
    assertEquals([store.lacksSpaceFor("new", 30_000), store.isFull], ["protection", true]);
    assertEquals(store.write([inline("new", { stamp: date, body: bytesOf(30_000) })]), [{ outcome: "full" }]);
    date += 2 * dayMs;
    assertEquals(store.isFull, false);
    files.put("new", 30_000);
    assertEquals([files.keptNames, store.removals.lastCopies], [[], undefined]);
  }, { versions: { date: () => date, keepAtLeastMs: 7 * dayMs }, quota: { bytesMax: 100_000 } });

  testWithStore("protects a file if it has missed the write before its move", (store) => {
    const files = new Writer(store, now);
    files.put("a", 60_000);
    files.restore({ ...tombstone("a", 0).record, more: '{"moved":{"from":"a","to":"b"}}' });
    assertEquals(store.lacksSpaceFor("b", 60_000), "protection");
  }, { versions: { date: () => now, keepAtLeastMs: dayMs }, quota: { bytesMax: 100_000 } });

  const protecting = { versions: { date: () => now, keepAtLeastMs: 7 * dayMs }, quota: { bytesMax: 100_000 } };

  for (
    const [what, upload] of Object.entries<(files: Writer) => FileRecord>({
      "a new file": (files) => files.put("photo", 15_000),
      "a file that began empty": (files) => (files.put("photo", 0), files.put("photo", 15_000)),
      "a file whose name was used before": (files) => {
        files.put("photo", 10);
        files.delete("photo");
        return files.put("photo", 15_000);
      },
      "a moved file": (files) => {
        const record = files.put("upload", 15_000);
        move(files, { record, to: "photo" });
        return record;
      },
    })
  ) {
    testWithStore(`protects the first content of ${what} from thinning and for room`, (store) => {
      const files = new Writer(store, now);
      const { sha256 } = upload(files);
      for (let count = 0; count < 120; count++) files.put("photo", count < 110 ? 10 : 15_000);
      assert(store.versions({ name: "photo", limit: 200 }).some((version) => version.sha256 === sha256));
      assert(store.removals.countOf("room").versions > 0);
    }, protecting);
  }

  testWithQuota("drops a young first content like any older version without --keep-at-least", (store, files) => {
    const first = files.put("photo", 30_000);
    for (let count = 0; count < 3; count++) files.put("photo", 30_000);
    assertEquals([store.endOf(first), store.removals.lastCopies], [undefined, undefined]);
  });

  for (
    const { what, keepDays = 30, name = "dump" } of [
      { what: "a nightly dump" },
      { what: "a dump that is renamed into place", name: "dump.tmp" },
      { what: "a dump whose first copy expires", keepDays: 7 },
    ]
  ) {
    let date = now;
    testWithStore(`refuses ${what} with three times its room only in its first week`, (store) => {
      const [files, nights] = [new Writer(store, now), [] as number[]];
      for (let night = 0; night < 45; night++) {
        files.skipTo(date = now + night * (dayMs + 100));
        files.put("other", 0);
        const size = 32_000 + 10 * night;
        if (store.lacksSpaceFor(name, size) !== undefined) nights.push(night);
        else if (name === "dump") files.put(name, size);
        else move(files, { record: files.put(name, size), to: "dump" });
      }
      assertEquals([nights, store.removals.lastCopies], [[3, 4, 5, 6, 7], undefined]);
    }, {
      ...protecting,
      versions: { ...protecting.versions, date: () => date, now: () => date, keepMs: keepDays * dayMs },
    });
  }

  testWithQuota("reports no loss for the content that a restore has replaced", (store, files) => {
    const [photo, junk] = [files.put("photo", 40_000), files.put("photo", 40_000)];
    files.restore({ ...photo, more: '{"what":"restore photo"}' });
    files.put("new", 50_000);
    assertEquals([store.endOf(junk), store.removals.lastCopies], [undefined, undefined]);
  });

  for (const [when, start] of [["at once", now], ["a day late", now - dayMs]] as const) {
    testWithStore(`knows the time of a version whose successor arrived ${when}, and was dropped`, (store) => {
      const files = new Writer(store, start);
      const [first, , third] = [1, 2, 3, 4].map(() => files.put("photo", 25_000));
      files.put("new", 25_000);
      const records = store.recordsOf(["photo"]).get("photo") ?? [];
      assertEquals([1, 2, 3].map((ms) => fileAt(store, records, start + ms)), [first, "forgotten", third]);
    }, protecting);
  }

  /** Writes both records of a move. */
  function move(files: Writer, { record, to }: { readonly record: FileRecord; readonly to: string }): void {
    const more = JSON.stringify({ moved: { from: record.name, to } });
    files.restore({ ...record, name: to, more });
    files.restore({ ...tombstone(record.name, 0).record, more });
  }

  testWithQuota("drops the older versions of a file that is saved by a rename before a deleted file", (_, files) => {
    files.put("photo", 15_000);
    files.delete("photo");
    for (let night = 0; night < 9; night++) move(files, { record: files.put(`part ${night}`, 15_000), to: "dump" });
    assertEquals(["photo", "part 0", "part 7"].map((name) => files.keptNames.includes(name)), [true, false, true]);
  });

  testWithQuota("keeps the order of a file's versions when it is renamed, and of one deleted then", (store, files) => {
    move(files, { record: files.put("scan", 15_000), to: "photo" });
    files.delete("photo");
    for (let night = 0; night < 3; night++) files.put("dump", 15_000);
    move(files, { record: files.put("dump", 15_000), to: "renamed" });
    files.put("large", 30_000);
    const counts = [1, 2, 3].map((n) => {
      files.put(`new ${n}`, 15_000);
      return ["dump", "photo"].map((name) => store.versions({ name, limit: 9 }).length);
    });
    assertEquals(counts, [[3, 1], [2, 1], [2, 0]]);
    assertEquals(store.removals.lastCopies?.names, ["photo"]);
  });

  testWithQuota("reports a dropped deleted file whose name another file has had since", (store, files) => {
    files.put("scan", 60_000);
    files.delete("scan");
    move(files, { record: files.put("scan", 1000), to: "rent" });
    files.put("new", 60_000);
    assertEquals(store.removals.lastCopies?.names, ["scan"]);
  });

  testWithQuota("does not report the dropped version of a moved file as a deleted file", (store, files) => {
    files.put("a", 60_000);
    files.restore({ ...tombstone("a", 0).record, more: '{"moved":{"from":"a","to":"b"}}' });
    files.put("b", 60_000);
    assertEquals([files.keptNames, store.removals.lastCopies], [[], undefined]);
  });

  testWithQuota("keeps the last other content of a file that was saved again unchanged", (_, files) => {
    files.put("letter", 15_000);
    files.restore(files.put("letter", 100));
    files.put("large", 60_000);
    for (let night = 0; night < 6; night++) files.put("dump", 15_000);
    assert(files.store.versions({ name: "letter", limit: 1 }).some(({ size }) => size === 15_000));
  });

  testWithQuota("keeps a deleted file as such when its name is used again", (_, files) => {
    files.put("scan", 50_000);
    files.delete("scan");
    files.put("scan", 1000);
    for (let n = 0; n < 30; n++) files.put("scan", 5000);
    assert(files.store.versions({ name: "scan", limit: 1 }).some(({ size }) => size === 50_000));
  });

  testWithQuota("takes older versions from the file that has the most", (store, files) => {
    files.put("large", 65_000);
    for (let n = 0; n < 3; n++) files.put("letter", 2000);
    for (let n = 0; n < 60; n++) files.put("log", 2000);
    assertEquals(store.versions({ name: "letter", limit: 1 }).length, 2);
    assert(store.versionBytes < 45_000, `${store.versionBytes} bytes`);
    assertEquals(["letter", "log"].map((name) => store.retention.mayLack(now + 3, name)), [false, true]);
  });

  testWithQuota("does not count the versions that a rename leaves", (store, files) => {
    files.put("thesis", 5000);
    files.delete("thesis");
    const film = files.put("film 0", 60_000);
    for (let n = 1; n < 5; n++) {
      files.delete(`film ${n - 1}`);
      files.restore({ ...film, name: `film ${n}` });
    }
    files.put("note", 20_000);
    assertEquals(store.removals.countOf("room").versions, 0);
  });

  testWithQuota("drops no more for small writes than they store, in whole versions", (store, files) => {
    const kept = files.put("kept", 22_000);
    // Each file gets the content of another one: its version is over the limit, and no write has paid for that.
    for (const name of ["a", "b", "c"]) files.put(name, 22_000);
    for (const name of ["a", "b", "c"]) files.restore({ ...kept, name });
    for (let n = 0; n < 20; n++) files.put(`note ${n}`, 100);
    assertEquals(files.keptNames, ["b", "c"]);
    assertEquals(store.removals.countOf("room").bytes, 22_000);
  });

  testWithQuota("makes room with a deleted file that is still in the staging area", (store, files) => {
    const body = bytesOf(60_000);
    store.write([inline(stagingFolder + sha256Of(body), { stamp: now, body })]);
    files.restore(recordOf("film", { body }));
    files.delete("film");
    files.put("other", 60_000);
    assertEquals(store.hasBody(sha256Of(body)), false);
  });

  testWithStore("keeps older versions when a file is replaced that is too large for a version", (store) => {
    store.keepVersions([], { until: now });
    const [small, large, other] = [bytesOf(100), bytesOf(60_000), bytesOf(60_000, 2)];
    store.write([inline("small", { stamp: now + 1, body: small })]);
    store.write([inline("large", { stamp: now + 2, body: large })]);
    store.write([inline("small", { stamp: now + 3, body: bytesOf(1) })]);
    store.write([inline("large", { stamp: now + 4, body: other })]);
    assertEquals(store.versions({ name: "large", limit: 9 }), []);
    assertEquals(store.versions({ name: "small", limit: 9 }).length, 1);
    assertEquals(store.versionsFrom, now + 4);
  }, { ...still, quota: { bytesMax: 100_000 } });

  testWithQuota("thins out no versions for a deletion or an undo of a file that has 100", (store, files) => {
    const last = Array.from({ length: versionsMax + 1 }, () => files.put("a", 4)).at(-1);
    assert(last !== undefined);
    files.delete("a");
    files.restore(last);
    assertEquals(store.versions({ name: "a", limit: 1 }).length, versionsMax + 2);
    for (let n = 0; n < 3 * versionsMax; n++) files.restore(last);
    assert(store.versions({ name: "a", limit: 1 }).length <= 2 * versionsMax);
  });

  const late = { now };
  testWithStore("keeps a version for 30 days from when it has made it, however old its stamps are", async (store) => {
    const [loser, deleted] = [bytesOf(10), bytesOf(20)];
    const long = now - 50 * dayMs;
    late.now = now;
    store.write([inline("split", { stamp: long + 1, body: bytesOf(1) }), inline("b", { stamp: long, body: deleted })]);
    store.write([inline("split", { stamp: long, body: loser }), tombstone("b", long + 1)]);
    for (const [days, isKept] of [[29, true], [31, false]] as const) {
      late.now = now + days * dayMs;
      await store.scrub("", 9);
      assertEquals([loser, deleted].map((body) => store.hasBody(sha256Of(body))), [isKept, isKept]);
      if (!isKept) continue;
      assertEquals(new History((read) => read(store)).fileAt("b", long), recordOf("b", { stamp: long, body: deleted }));
    }
  }, { versions: { date: () => late.now } });

  testWithStore("keeps at most 100 versions of one name, and fewer of the older ones", (store) => {
    store.keepVersions([], { until: now });
    const second = 1000;
    const count = 1000;
    for (let n = 0; n <= count; n++) {
      store.write([inline("a", { stamp: now + n * second, body: bytesOf(4, n) })]);
    }
    const ages = store.versions({ name: "a", limit: 1 }).map(({ stamp }) =>
      count - (parseInt(stamp.slice(0, 12), 16) - now) / second
    );
    assert(ages.length <= versionsMax && ages.length >= 0.9 * versionsMax, `${ages.length}`);
    assertEquals(ages.slice(0, 9), [1, 2, 3, 4, 5, 6, 7, 8, 9]);
    assert((ages.at(-1) ?? 0) > 0.9 * count, `${ages}`);
    assert(store.versionsFrom <= now);
  }, still);

  testWithStore("drops versions before it refuses a write", async (store) => {
    store.keepVersions([], { until: now });
    const body = (n: number) => bytesOf(inlineBytesMax, n);
    for (let n = 0; n < 40; n++) {
      assertEquals(store.write([inline("a", { stamp: now + n, body: body(n) })])[0]?.outcome, "stored");
      await store.sync();
      assertEquals([store.isFull, store.lacksSpaceFor("b", 1000)], [false, undefined]);
    }
    assertEquals(await readAll(store.openBody(sha256Of(body(39)))), body(39));
  }, { ...still, isLittle: true });

  testWithStore("keeps no version that is older than the mark of a purge", async (store) => {
    store.keepVersions([], { until: now });
    const secret = bytesOf(100);
    const file = inline("a", { stamp: now + 1, body: secret });
    store.write([file, tombstone("a", now + 2), inline("b", { stamp: now + 1, body: bytesOf(1) })]);
    store.write([tombstone("b", now + 2)]);
    assertEquals(store.hasBody(file.record.sha256), true);
    const mark = inline(`${purgedFolder}a`, { stamp: now + 3, body: bytesOf(0) });
    store.write([mark]);
    await store.sync();
    assertEquals(store.hasBody(file.record.sha256), false);
    assertEquals(store.versions({ limit: 9 }).map(({ name }) => name), ["b"]);
    store.write([file]);
    store.keepVersions([{ ...file, ended: now + 2 }]);
    assertEquals(store.versions({ name: "a", limit: 9 }), []);
    store.collect({ upTo: stampAt(now + 3), limit: 9 });
    assertEquals(store.versions({ name: "a", limit: 9 }), []);
    store.write([inline("a", { stamp: now + 4, body: secret }), tombstone("a", now + 5)]);
    assertEquals(store.versions({ name: "a", limit: 9 }).length, 1);
  }, still);

  for (
    const { what, order } of [
      { what: "before", order: ["mark", "deletion"] },
      { what: "after", order: ["deletion", "mark"] },
    ]
  ) {
    testWithStore(`drops staged content of a purged file if the mark comes ${what} the deletion`, async (store) => {
      store.keepVersions([], { until: now });
      const bodies = [bytesOf(100), bytesOf(largeBytes)];
      for (const [n, body] of bodies.entries()) {
        const sha256 = sha256Of(body);
        const isLarge = body.length > inlineBytesMax;
        if (isLarge) await upload(store, body);
        for (const name of [`${stagingFolder}${sha256}`, `file ${n}`]) {
          const record = recordOf(name, { stamp: now + 1, body });
          store.write([isLarge ? { record } : { record, body }]);
        }
        const writes = {
          deletion: tombstone(`file ${n}`, now + 2),
          mark: inline(`${purgedFolder}file ${n}`, { stamp: now + 3, body: bytesOf(0) }),
        };
        for (const next of order) store.write([next === "mark" ? writes.mark : writes.deletion]);
        await store.sync();
        assertEquals(store.hasBody(sha256), false);
        assertEquals(store.versions({ name: `${stagingFolder}${sha256}`, limit: 1 }), []);
      }
    }, still);
  }

  const clocks = { date: now, monotonic: 0 };
  const twoClocks = { date: () => clocks.date, now: () => clocks.monotonic };

  testWithStore(
    "keeps versions while the clock is wrong for a while, and drops them when time has passed",
    async (store) => {
      Object.assign(clocks, { date: now, monotonic: 0 });
      const staged = recordOf(`${stagingFolder}${sha256Of(bytesOf(30))}`, { body: bytesOf(30) });
      const write = async (stamp: number) => {
        store.write([inline("b", { stamp: now + stamp, body: bytesOf(stamp) })]);
        await store.scrub("", 9);
      };
      const kept =
        () => [store.versions({ name: "a", limit: 9 }).length, store.versions({ name: staged.name, limit: 9 }).length];
      const pass = (milliseconds: number) => {
        clocks.date += milliseconds;
        clocks.monotonic += milliseconds;
      };
      store.keepVersions([], { until: now });
      store.write([{ record: staged, body: bytesOf(30) }]);
      store.write([inline("a", { stamp: now + 1, body: bytesOf(10) })]);
      store.write([tombstone("a", now + 2)]);
      for (const ahead of [0, 40 * dayMs, -40 * dayMs, 40 * dayMs]) {
        clocks.date += ahead;
        pass(30_000);
        await write(3);
        assertEquals(kept(), [1, 1]);
        assert(!store.retention.mayLack(now + 2, "a") && store.versionsFrom <= now);
      }
      // The clock may have been behind until the last jump.
      pass(29 * dayMs);
      await write(4);
      assertEquals(kept()[0], 1);
      pass(2 * dayMs);
      await write(5);
      assertEquals(kept(), [0, 0]);
      assert(store.retention.mayLack(now + 2, "a"));
    },
    { versions: twoClocks },
  );

  testWithStore("keeps no versions if `keepMs` is 0", async (store) => {
    const first = inline("a", { stamp: now + 1, body: bytesOf(10) });
    store.write([first, inline("a", { stamp: now + 2, body: bytesOf(20) })]);
    await store.sync();
    assertEquals(store.versions({ limit: 9 }), []);
    assertEquals(store.hasBody(first.record.sha256), false);
    assertEquals(store.retention.oldest, now);
  }, { versions: { keepMs: 0, date: () => now } });

  testWithStore("stores the field `more`, but leaves it out of the digests, as older servers drop it", (store) => {
    store.keepVersions([], { until: now });
    const plain = inline("a", { stamp: now + 1, body: bytesOf(10) });
    const full = { ...plain, record: { ...plain.record, more: '{"by":"10.0.0.4"}' } };
    const deletion = { ...tombstone("b", now + 1).record, more: '{"é":1}' };
    store.write([full, { record: deletion }]);
    assertEquals(store.write([plain]), [{ outcome: "superseded", previous: full.record }]);
    assertEquals([store.look("a"), store.look("b")], [full.record, deletion]);
    const other = new RecordTotals();
    other.add({ name: "a", previous: undefined, record: plain.record });
    other.add({ name: "b", previous: undefined, record: tombstone("b", now + 1).record });
    assertEquals([store.summary(), store.digests()], [other.summary, other.bucketDigests]);
    store.write([tombstone("a", now + 2)]);
    assertEquals(store.versions({ limit: 9 }), [full.record]);
  }, still);
}

/** Writes files to a store, each with a later stamp. */
class Writer {
  #stamp: number;

  constructor(readonly store: Store, now: number) {
    this.#stamp = now;
    store.keepVersions([], { until: now });
  }

  /** The names that have versions with content. */
  get keptNames(): readonly string[] {
    return [...new Set(this.store.versions({ limit: 999 }).filter(({ size }) => size > 0).map(({ name }) => name))];
  }

  /** Dates the next writes after this time. */
  skipTo(time: number): void {
    this.#stamp = time;
  }

  /** Puts new content. */
  put(name: string, size: number): FileRecord {
    return this.#write(inline(name, { stamp: ++this.#stamp, body: bytesOf(size, this.#stamp % 2 ** 31) }));
  }

  /** Writes a record whose body the store has. */
  restore(record: FileRecord): void {
    this.#write({ record: { ...record, stamp: stampAt(++this.#stamp) } });
  }

  delete(...names: string[]): void {
    for (const name of names) this.#write(tombstone(name, ++this.#stamp));
  }

  #write(write: RecordWrite): FileRecord {
    assertEquals(this.store.write([write])[0]?.outcome, "stored");
    return write.record;
  }
}

function recordsOf(writes: readonly Pick<RecordWrite, "record">[]): FileRecord[] {
  return writes.map(({ record }) => record);
}

/** Reads all pages of the versions that ended after a moment. */
function endedAfter(store: Store, after: string): EndedVersion[] {
  const { versions, next } = store.endedAfter({ after, limit: 1 });
  return next === undefined ? versions : [...versions, ...endedAfter(store, next)];
}
