/**
 * Lets another program take all room that the log of a store gives back, and throws if the store cannot save its list of
 * members. `full_disk_test.ts` runs this program if it may mount file systems.
 */
import { assertEquals } from "@std/assert";
import { stampZero } from "../../../lib/ring/stamp.ts";
import { WriteAheadLog } from "../../../lib/storage/database/write_ahead_log.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { checkIntervalMs } from "../../../lib/storage/space/disk_space.ts";
import { fillDisk } from "./fill_disk.ts";

const [disk = ""] = Deno.args;
const saves = 300;

const { truncate } = WriteAheadLog.prototype;
WriteAheadLog.prototype.truncate = function () {
  const isEmpty = truncate.call(this);
  fillDisk(disk);
  return isEmpty;
};

let now = 0;
const store = openDiskStore(`${disk}/data`, { now: () => now });
for (let incarnation = 1; incarnation <= saves; incarnation++) {
  fillDisk(disk);
  store.save({ incarnation, members: [], stampCeiling: stampZero });
}
assertEquals([store.load().incarnation, store.isFull], [saves, true]);

Deno.removeSync(`${disk}/other`);
now += checkIntervalMs;
assertEquals(store.isFull, false);
store.close();
