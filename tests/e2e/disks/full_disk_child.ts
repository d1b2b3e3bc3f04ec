/**
 * Fills the given small file system, and throws if the store does not handle the full disk correctly.
 * `full_disk_test.ts` runs this program if it may mount file systems.
 */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { existsSync } from "node:fs";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { checkIntervalMs, reserveBytes } from "../../../lib/storage/space/disk_space.ts";
import { StoreFullError } from "../../../lib/storage/store.ts";
import { bytesOf, inline, readAll, recordOf, sha256Of, stampAt, tombstone, upload } from "../../storage/sample.ts";

const chunkBytes = 1 << 20;
const filesMax = 1000;
const tombstonesDropped = 256;
const looksMax = 100;

let time = 0;
/** Without versions, nothing can give way to a write. */
const options = { now: () => time, versions: { keepMs: 0 } };
const [directory = ""] = Deno.args;
const ballast = `${directory}/ballast`;
const reserve = `${directory}/reserve`;
Deno.writeFileSync(ballast, new Uint8Array(5 * chunkBytes));
let store = openDiskStore(directory, options);
assertEquals(Deno.statSync(reserve).size, reserveBytes);
store.write(Array.from({ length: 8 * tombstonesDropped }, (_, n) => tombstone(`old/${n}`, 0)));

// Tombstones can be dropped even if another program has filled the disk.
store.close();
store = openDiskStore(directory, options);
fillDisk(`${directory}/others`);
assertEquals(store.isFull, false);
const collection = { upTo: stampAt(0), limit: tombstonesDropped };
assertEquals(store.collect(collection), tombstonesDropped);
assertEquals(existsSync(reserve), false);
Deno.removeSync(`${directory}/others`);
time += checkIntervalMs;
assertEquals(store.isFull, false);

// Larger than what the database may take from the reserve: its deletion ends a full disk.
const large = bytesOf(4 * chunkBytes);
await upload(store, large);
store.write([{ record: recordOf("large", { body: large }) }]);

// A body that does not fit leaves nothing behind, and the store takes others.
const writer = store.createBody();
await assertRejects(
  async () => {
    for (;;) await writer.write(large);
  },
  StoreFullError,
  "Cannot write a body: the disk is full",
);
await writer.abort();
assertEquals([...Deno.readDirSync(`${directory}/bodies/tmp`)], []);
assertEquals(store.isFull, false);

// Records are refused when there is no room, and only then.
let stored = 0;
fill();
assertEquals(await readAll(store.openBody(sha256Of(large))), large);
checkFull("when a record was refused");

// All that was acknowledged is there after a restart, and a full disk does not prevent that.
for (let restart = 0; restart < 3; restart++) {
  store.close();
  store = openDiskStore(directory, options);
  assertEquals(store.summary().files, stored + 1);
  for (let n = 0; n < stored; n++) assert(store.look(`small/${n}`) !== undefined);
  fill();
  checkFull(`after restart ${restart}`);
}

// The store can also be opened if another program has filled the disk to the last byte.
store.close();
Deno.removeSync(ballast);
store = openDiskStore(directory, options);
store.close();
fillDisk(ballast);
store = openDiskStore(directory, options);
assertEquals(store.write([tombstone("deleted/again", 1)])[0]?.outcome, "stored");

// When there is room again, the store accepts writes, and restores its reserve.
Deno.removeSync(ballast);
time += checkIntervalMs;
assertEquals(store.isFull, false);
assertEquals(Deno.statSync(reserve).size, reserveBytes);
assertEquals(store.write([inline("again", { body: bytesOf(10) })]), [{ outcome: "stored" }]);

// Deleted files free their space: large bodies at once, small ones gradually.
fill();
assertEquals(store.write([tombstone("large", 2)])[0]?.outcome, "stored");
await store.sync();
assertEquals(store.isFull, false);
fill();
for (let n = 0; n < stored; n++) {
  assertEquals(store.write([tombstone(`small/${n}`, 2)])[0]?.outcome, "stored");
}
for (let look = 0; store.isFull; look++) {
  assert(look < looksMax, `there is still no room after ${look} attempts`);
  time += checkIntervalMs;
}
assertEquals(store.write([inline("last", { body: bytesOf(10) })]), [{ outcome: "stored" }]);
store.close();

/** Stores small files until one is refused. */
function fill(): void {
  for (const start = stored; stored - start < filesMax; stored++) {
    if (store.lacksSpaceFor("small", inlineBytesMax) !== undefined) return;
    const summary = store.summary();
    const body = bytesOf(inlineBytesMax, stored);
    const [answer] = store.write([inline(`small/${stored}`, { body })]);
    if (answer?.outcome === "stored") continue;
    assertEquals(answer, { outcome: "full" });
    assertEquals(store.summary(), summary);
    assertEquals(store.isFull, true);
    return;
  }
  throw new Error(`${filesMax} files fitted`);
}

/** Writes a file until there is no room at all. */
function fillDisk(path: string): void {
  using file = Deno.openSync(path, { createNew: true, write: true });
  const page = bytesOf(4096);
  assertThrows(
    () => {
      for (;;) file.writeSync(page);
    },
    Error,
    "os error",
  );
}

/** Checks that the full store refuses files, but still accepts tombstones and the list of members. */
function checkFull(when: string): void {
  assertEquals(store.isFull, true, when);
  const marker = time++;
  assertThrows(() => store.createBody(), StoreFullError, "the disk is full");
  const batch = [
    inline("refused", { body: bytesOf(inlineBytesMax, filesMax) }),
    tombstone(`deleted/${marker}`, 1),
    inline("small/0", { body: bytesOf(inlineBytesMax, 0) }),
  ];
  assertEquals(store.write(batch).map(({ outcome }) => outcome), ["full", "stored", "superseded"], when);
  assert(store.look(`deleted/${marker}`)?.deleted);
  assertEquals(store.collect(collection), tombstonesDropped, when);
  store.save({ incarnation: marker + 1, members: [], stampCeiling: stampAt(marker) });
  assertEquals(store.load().incarnation, marker + 1);
}
