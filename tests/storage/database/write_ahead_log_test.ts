import { assert, assertEquals } from "@std/assert";
import { openDatabase } from "../../../lib/storage/database/schema.ts";
import { SyncPace } from "../../../lib/storage/database/write_ahead_log.ts";
import { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { loggedBytesMax } from "../../../lib/storage/space/batch_writer.ts";
import { needs } from "../../support/permission.ts";
import { bytesOf, inline } from "../sample.ts";

Deno.test("SyncPace waits for few writes on a disk that has been quick", () => {
  const pace = new SyncPace();
  assertEquals(pace.isWorthWaiting(1), false, "the disk is not measured yet");
  for (let count = 0; count < 60; count++) pace.observe(0.2);
  assertEquals([1, 4, 5].map((writes) => pace.isWorthWaiting(writes)), [true, true, false]);
  pace.observe(40);
  assertEquals(pace.isWorthWaiting(1), false, "the disk has stalled");
});

Deno.test("SyncPace never waits for a slow disk", () => {
  const pace = new SyncPace();
  for (let count = 0; count < 1000; count++) {
    pace.observe(8);
    assertEquals(pace.isWorthWaiting(1), false);
  }
});

Deno.test({
  name: "no record adds more to the log than DiskStore assumes",
  ...needs("read", "write"),
  fn: () => {
    using opened = new DisposableStack();
    const directory = opened.adopt(
      Deno.makeTempDirSync(),
      (directory) => Deno.removeSync(directory, { recursive: true }),
    );
    const database = openDatabase(`${directory}/ring.db`);
    const store = new DiskStore(directory, { database, opened: new DisposableStack() });
    opened.defer(() => database.close());
    opened.defer(() => store.close());
    const state = database.prepare("PRAGMA wal_checkpoint(NOOP)");
    const pages = () => Number(state.get()?.log);
    // Old stamps would expire in the log of changes, at moments that depend on the speed of the machine.
    const now = Date.now();
    let most = 0;
    for (let stamp = 1; stamp <= 300; stamp++) {
      const before = pages();
      // Long names fill pages quickly. Each body is stored twice, and replaced later.
      const name = `${stamp % 100}`.repeat(500).slice(0, 900);
      const body = bytesOf(stamp % 3 === 0 ? 10 : 65_536, Math.floor(stamp / 2));
      store.write([inline(name, { stamp: now + stamp, body })]);
      most = Math.max(most, (pages() - before) * 4096);
    }
    assert(most > 65_536 && most <= loggedBytesMax, `a record has added ${most} bytes`);
  },
});
