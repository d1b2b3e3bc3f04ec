/**
 * Lets another program take each byte that a store frees, the reserve and the spare too, while the store writes a change.
 * Throws if the store fails or loses something. `full_disk_test.ts` runs this program if it may mount file systems.
 */
import { assert, assertEquals } from "@std/assert";
import { WriteAheadLog } from "../../../lib/storage/database/write_ahead_log.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { checkIntervalMs } from "../../../lib/storage/space/disk_space.ts";
import { replaceMethod } from "../../server/double.ts";
import { changeOf, putStaged } from "../../storage/change_suite.ts";
import { bytesOf, inline, recordOf, stampAt, upload } from "../../storage/sample.ts";
import { fillDisk } from "./fill_disk.ts";

const [disk = ""] = Deno.args;

/** Fills the disk after each call of a function. */
function thenFill<This, Args extends unknown[], Result>(free: (this: This, ...args: Args) => Result) {
  return function (this: This, ...args: Args): Result {
    const result = free.apply(this, args);
    fillDisk(disk);
    return result;
  };
}

let now = 0;
const open = () => openDiskStore(`${disk}/data`, { now: () => now });
let store = open();
for (const seed of [1, 2, 3, 4, 5]) {
  const body = new Uint8Array(3_000_000).fill(seed);
  await upload(store, body);
  store.write([{ record: recordOf("dump", { stamp: Date.now() + seed, body }) }]);
}
const body = bytesOf(10);
const change = changeOf(Array.from({ length: 5000 }, (_, n) => recordOf(`www/${n}`, { body })));
putStaged(store, body);
assertEquals(store.write([change]), [{ outcome: "stored" }]);
await store.sync();
store.close();

{
  using greedy = new DisposableStack();
  greedy.use(replaceMethod(WriteAheadLog.prototype, "truncate", thenFill));
  greedy.use(replaceMethod(Deno, "truncateSync", thenFill));
  greedy.use(replaceMethod(Deno, "removeSync", thenFill));
  for (const incarnation of [1, 2, 3]) {
    fillDisk(disk);
    store = open();
    assertEquals(store.load().incarnation, incarnation - 1);
    assertEquals(store.write([change]), [{ outcome: "stored" }]);
    while (store.applyChange());
    assert(store.unfinishedChange !== undefined, "the rows do not fit");
    assertEquals(store.write([inline("note", { body: bytesOf(60_000) })]), [{ outcome: "full" }]);
    store.save({ incarnation, members: [], stampCeiling: stampAt(9) });
    assertEquals([store.summary().files, store.look("www/4999")?.size, store.isFull], [5001, body.length, true]);
    if (incarnation < 3) store.close();
  }
}

Deno.removeSync(`${disk}/other`);
now += checkIntervalMs;
assert(store.mayResumeWrites);
while (store.applyChange());
store.close();
store = open();
assertEquals([store.load().incarnation, store.summary().files, store.unfinishedChange], [3, 5001, undefined]);
store.close();
