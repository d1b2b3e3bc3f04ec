/**
 * Lets another program fill the given file system while the log of a store is long, and throws if a file is lost or
 * cannot be deleted. `full_disk_test.ts` runs this program if it may mount file systems.
 */
import { assert, assertEquals } from "@std/assert";
import { reserveBytes } from "../../../lib/storage/space/disk_space.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { assertHasAll, copyAsAfterCrash, fillLongLog } from "../../storage/database/long_logs.ts";
import { tombstone } from "../../storage/sample.ts";
import { fillDisk } from "./fill_disk.ts";

const [disk = ""] = Deno.args;

const running = openDiskStore(`${disk}/running`, { now: () => 0 });
const count = await fillLongLog(running, `${disk}/running`);
copyAsAfterCrash(`${disk}/running`, `${disk}/crashed`);
for (const name of ["running", "crashed"]) {
  fillDisk(disk);
  const store = name === "running" ? running : openDiskStore(`${disk}/${name}`);
  assertHasAll(store, count);
  for (let index = 0; index < count; index++) {
    assertEquals(store.write([tombstone(`${index}`, Date.now())])[0]?.outcome, "stored", `${name} ${index}`);
    await store.sync();
  }
  assert(Deno.statSync(`${disk}/${name}/ring.db-wal`).size <= reserveBytes, `the log of ${name} is still long`);
  store.close();
}
