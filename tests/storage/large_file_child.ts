/**
 * Fills a store in a process whose files cannot grow above 12 MiB, and throws if the store does not handle this limit
 * correctly. `system/disk_error_slow_test.ts` runs this program.
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { inlineBytesMax } from "../../lib/ring/file_record.ts";
import { openDiskStore } from "../../lib/storage/disk/open_disk_store.ts";
import { FileTooLargeError } from "../../lib/storage/store.ts";
import { bytesOf, inline, stampAt, tombstone, upload } from "./sample.ts";

const filesMax = 1000;

const [directory = ""] = Deno.args;
let store = openDiskStore(directory);

// The disk has room, so the store still accepts smaller files.
await assertRejects(() => upload(store, bytesOf(13 << 20)), FileTooLargeError, "too large for the file system");
assertEquals(store.isFull, false);
await upload(store, bytesOf(11 << 20));

// Fills the database until it cannot grow any more. Its files can still be read and deleted.
let count = 0;
const write = () => store.write([inline(`${count}`, { body: bytesOf(inlineBytesMax, count) })]);
for (; count < filesMax && write()[0]?.outcome === "stored"; count++) await store.sync();
assert(count < filesMax, `the store is not full after ${count} files`);
for (let restart = 0; restart < 2; restart++) {
  assertEquals(store.summary().files, count - restart);
  assertEquals(store.write([tombstone(`${restart}`, 2)])[0]?.outcome, "stored");
  store.save({ incarnation: restart, members: [], stampCeiling: stampAt(2) });
  store.close();
  store = openDiskStore(directory);
}
store.close();
