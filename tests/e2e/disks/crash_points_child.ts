/**
 * Performs the operations of a seed on the store in the given directory. Prints the number of each operation when it
 * is acknowledged; first 0 and the store's id when the store is open. `crash_points_test.ts` records the system calls
 * of this process.
 */
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { operationsOf, versions } from "./crash_trace.ts";
import { upload } from "../../storage/sample.ts";

/** A small limit, so that the log is copied into the database after every few operations. */
const options = { copyBytes: 64 * 1024, versions };

const [directory = "", seed = ""] = Deno.args;
let store = openDiskStore(directory, options);
acknowledge(`0 ${store.id}`);
for (const [index, operation] of operationsOf(Number(seed)).entries()) {
  switch (operation.type) {
    case "reopen":
      store.close();
      store = openDiskStore(directory, options);
      break;
    case "collect":
      store.collect(operation);
      break;
    case "save":
      store.save(operation);
      break;
    case "upload":
      await upload(store, operation.body);
      store.write([operation.write]);
      await store.sync();
      break;
    case "write":
      store.write(operation.batch);
      await store.sync();
      break;
  }
  acknowledge(`${index + 1}`);
}
store.close();

function acknowledge(text: string): void {
  Deno.stdout.writeSync(new TextEncoder().encode(`${text}\n`));
}
