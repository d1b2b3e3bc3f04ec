/**
 * Writes small files into the store in the given directory until a write fails, and prints the error.
 * `system/disk_error_slow_test.ts` runs this program so that every sync of the database file fails.
 */
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { bytesOf, inline } from "../sample.ts";

/** Enough to fill the log several times. */
const filesMax = 500;

const [directory = ""] = Deno.args;
const store = openDiskStore(directory);
try {
  for (let n = 0; n < filesMax; n++) {
    store.write([inline(`${n}`, { body: bytesOf(inlineBytesMax, n) })]);
    await store.sync();
  }
} catch (error) {
  console.log(error instanceof Error ? `${error.name}: ${error.message}` : String(error));
}
