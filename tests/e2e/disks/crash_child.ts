/**
 * Writes batches into the store in the given directory until `crash_test.ts` kills this process. Prints the number of
 * each batch when the store has acknowledged it.
 */
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { batchAt, largeBodyAt } from "./crash_batch.ts";
import { upload } from "../../storage/sample.ts";

const [directory = ""] = Deno.args;
const store = openDiskStore(directory);
for (let n = 0;; n++) {
  const large = largeBodyAt(n);
  if (large !== undefined) await upload(store, large);
  const refused = store.write(batchAt(n)).find(({ outcome }) => outcome !== "stored");
  if (refused !== undefined) throw new Error(`batch ${n}: ${refused.outcome}`);
  await store.sync();
  Deno.stdout.writeSync(new TextEncoder().encode(`${n}\n`));
}
