/** Tests for every store with a quota. */
import { assertEquals } from "@std/assert";
import { inlineBytesMax } from "../../lib/ring/file_record.ts";
import type { RecordWrite } from "../../lib/ring/step.ts";
import type { Store } from "../../lib/storage/store.ts";
import { bytesOf, inline, recordOf, tombstone, upload } from "./sample.ts";
import type { OpenOptions, StoreTest } from "./store_suite.ts";

const hundredBytes: OpenOptions = { quota: { bytesMax: 100 } };
const twoFiles: OpenOptions = { quota: { filesMax: 2 } };

/** Defines the tests with `testWithStore`. */
export function testQuota(testWithStore: StoreTest): void {
  testWithStore("accepts files up to its quota of bytes", (store) => {
    const batch = [file("a", 60), file("b", 40), file("c", 1)];
    assertEquals(outcomes(store, batch), ["stored", "stored", "full"]);
    assertEquals([store.isFull, store.summary().bytes], [true, 100]);
    assertEquals(outcomes(store, [file("c", 1)]), ["full"]);
  }, hundredBytes);

  testWithStore("accepts files up to its quota of files", (store) => {
    assertEquals(outcomes(store, ["a", "b", "c"].map((name) => file(name, 0))), ["stored", "stored", "full"]);
    assertEquals([store.isFull, store.summary().files], [true, 2]);
  }, twoFiles);

  testWithStore("accepts deletions and smaller files when its quota is reached", (store) => {
    store.write([file("a", 60), file("b", 40), file("c", 1)]);
    assertEquals(outcomes(store, [file("a", 60, 2), file("b", 39, 2)]), ["stored", "stored"]);
    assertEquals(outcomes(store, [file("a", 62, 3)]), ["full"]);
    assertEquals(outcomes(store, [tombstone("a", 4), file("c", 61)]), ["stored", "stored"]);
    assertEquals(store.summary().bytes, 100);
  }, hundredBytes);

  testWithStore("is not full any more when a refused file would fit into its quota", (store) => {
    store.write([file("a", 60), file("b", 40), file("c", 10)]);
    store.write([tombstone("b", 2)]);
    assertEquals([store.isFull, outcomes(store, [file("c", 10)])], [false, ["stored"]]);
  }, hundredBytes);

  testWithStore("checks its quota before a file is written", (store) => {
    store.write([file("a", 60)]);
    assertEquals(store.bytesLeft, 40);
    assertEquals(store.lacksSpaceFor("b", 40), undefined);
    assertEquals(store.isFull, false);
    assertEquals(store.lacksSpaceFor("b", 41), "quota");
    assertEquals(store.isFull, true);
    assertEquals(store.lacksSpaceFor("a", 100), undefined);
    assertEquals(store.lacksSpaceFor("a", 101), "quota");
  }, hundredBytes);

  testWithStore("removes a large body that exceeds its quota", async (store) => {
    const body = bytesOf(inlineBytesMax + 1);
    const sha256 = await upload(store, body);
    assertEquals(outcomes(store, [{ record: recordOf("a", { body }) }]), ["full"]);
    await store.sync();
    assertEquals(store.hasBody(sha256), false);
  }, hundredBytes);
}

function file(name: string, size: number, stamp = 1): RecordWrite {
  return inline(name, { stamp, body: bytesOf(size) });
}

function outcomes(store: Store, batch: readonly RecordWrite[]): string[] {
  return store.write(batch).map(({ outcome }) => outcome);
}
