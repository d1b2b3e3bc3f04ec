import { assert, assertEquals } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { expectVisitor } from "../../../lib/runtime/turn.ts";
import { extraBytesMax, nextExtraBytes, restMs, stepBytes } from "../../../lib/storage/database/long_log.ts";
import { WriteAheadLog } from "../../../lib/storage/database/write_ahead_log.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import type { DiskStoreOptions } from "../../../lib/storage/disk/store_parts.ts";
import { reserveBytes } from "../../../lib/storage/space/disk_space.ts";
import { eventually } from "../../support/eventually.ts";
import { TestClock } from "../../support/test_clock.ts";
import { testInDirectory } from "../in_directory.ts";
import { addFiles, assertHasAll, copyAsAfterCrash, fillLongLog } from "./long_logs.ts";
import { SmallDisk } from "../small_disk.ts";

/** Opens a store on a disk with 10 GB of room. */
function open(directory: string, options: DiskStoreOptions = {}) {
  const stack = new DisposableStack();
  const store = stack.adopt(openDiskStore(directory, { ...options, now: () => 0 }), (store) => store.close());
  stack.use(new SmallDisk(directory, { freeBytes: 1e10, isReported: true }));
  const sizeOf = (name: string) => Deno.statSync(`${directory}/${name}`).size;
  return Object.assign(stack, { store, sizeOf });
}

Deno.test("the log grows step by step, but only on a quick disk with much room", () => {
  const usual = { extraBytes: 2 * stepBytes, tookMs: 100, databaseBytes: 1e9, spaceBytes: 1e10 };
  const cases = [
    [{}, 3 * stepBytes],
    [{ extraBytes: extraBytesMax }, extraBytesMax],
    [{ tookMs: 1500 }, 2 * stepBytes],
    [{ tookMs: 5000 }, stepBytes],
    [{ tookMs: 5000, extraBytes: 0 }, 0],
    [{ databaseBytes: 1e7 }, 0],
    [{ spaceBytes: 2e8 }, stepBytes],
    [{ spaceBytes: 1e8 }, 0],
  ] as const;
  for (const [facts, bytes] of cases) {
    assertEquals(nextExtraBytes({ ...usual, ...facts }), bytes, JSON.stringify(facts));
  }
});

testInDirectory("a long log survives a crash, and gives its room back at a start and at rest", async (directory) => {
  using clock = new TestClock();
  using running = open(`${directory}/running`);
  const count = await fillLongLog(running.store, `${directory}/running`);
  assert(running.sizeOf("reserve") > running.sizeOf("ring.db-wal"));
  copyAsAfterCrash(`${directory}/running`, `${directory}/crashed`);
  using crashed = open(`${directory}/crashed`);
  clock.advance(restMs);
  for (const { store, sizeOf } of [crashed, running]) {
    await eventually(() => sizeOf("reserve") === reserveBytes);
    assertEquals(sizeOf("ring.db-wal"), 0);
    assertHasAll(store, count);
  }
});

testInDirectory("the log stays short if the quota has little room left", async (directory) => {
  using opened = open(directory, { quota: { bytesMax: 1e8 } });
  while (opened.store.summary().bytes < 4 * stepBytes) await addFiles(opened.store);
  assertEquals(opened.sizeOf("reserve"), reserveBytes);
  assert(opened.sizeOf("ring.db-wal") < reserveBytes);
});

testInDirectory("a very long log is copied earlier while visitors come", async (directory) => {
  using database = openSqlite(`${directory}/test.db`);
  database.exec("PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; CREATE TABLE bodies (body)");
  using log = new WriteAheadLog(`${directory}/test.db`, { database });
  log.extraBytes = extraBytesMax;
  database.exec(`INSERT INTO bodies VALUES (zeroblob(${extraBytesMax / 3}))`);
  assertEquals(log.copyIfLong(), false);
  using _ = expectVisitor();
  assertEquals(log.copyIfLong(), true);
  await log.whenWritable();
});
