/**
 * Replaces files with long names on the given small file system, until their rows would have filled it,
 * and throws if a write is refused. `full_disk_test.ts` runs this program if it may mount file systems.
 */
import { assertEquals } from "@std/assert";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { bytesOf, inline } from "../../storage/sample.ts";

const [directory = ""] = Deno.args;
let stamp = Date.now();

const store = openDiskStore(directory);
// Each write takes 10 KB: in its row, the index of names, and the log.
for (let round = 0; round < 50; round++) {
  const batch = Array.from(
    { length: 100 },
    (_, n) => inline(`${n}`.padEnd(1024, "x"), { stamp: ++stamp, body: bytesOf(4, stamp) }),
  );
  const outcomes = new Set(store.write(batch).map(({ outcome }) => outcome));
  await store.sync();
  assertEquals([outcomes, store.isFull], [new Set(["stored"]), false], `round ${round}`);
}
assertEquals(store.summary().files, 100);
store.close();
