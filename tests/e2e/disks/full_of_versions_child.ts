/**
 * Replaces files on the given small file system until old versions have filled it, and throws if a write is refused.
 * `full_disk_test.ts` runs this program if it may mount file systems.
 */
import { assert, assertEquals } from "@std/assert";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { bytesOf, readAll, recordOf, sha256Of, upload } from "../../storage/sample.ts";

const [directory = ""] = Deno.args;
/** More than the disk holds. */
const writtenBytes = 50 * 1024 * 1024;
const now = Date.now();
let stamp = now;

// This process may not read the size of the disk, so the store lets versions use all of it.
const store = openDiskStore(directory);
for (const size of [inlineBytesMax, 1024 * 1024, 5000, 300_000]) {
  for (let written = 0; written < writtenBytes; written += Math.max(size, inlineBytesMax)) {
    const body = bytesOf(size, ++stamp);
    const record = recordOf(`${size}/${stamp % 3}`, { stamp, body });
    if (size > inlineBytesMax) await upload(store, body);
    const [answer] = store.write([size > inlineBytesMax ? { record } : { record, body }]);
    await store.sync();
    const what = `${written} bytes in files of ${size}`;
    assertEquals(answer?.outcome, "stored", what);
    assertEquals([store.isFull, store.lacksSpaceFor("new", size)], [false, undefined], what);
  }
}
for (const { sha256 } of store.scan({ limit: 100, tombstones: false })) {
  assertEquals(sha256Of(await readAll(store.openBody(sha256))), sha256);
}
assert(store.versionsFrom > now);
store.close();
