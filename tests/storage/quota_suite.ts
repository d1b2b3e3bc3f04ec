/** Tests for every store with a quota. */
import { assertEquals } from "@std/assert";
import { partName } from "../../lib/protocol/internal_files/names.ts";
import { type Facts, withFacts } from "../../lib/protocol/records/facts.ts";
import { inlineBytesMax, stagingFolder } from "../../lib/ring/file_record.ts";
import type { RecordWrite } from "../../lib/ring/step.ts";
import type { Store } from "../../lib/storage/store.ts";
import { stagedMs } from "../../lib/storage/versions/version_rules.ts";
import { changeOf } from "./change_suite.ts";
import { bytesOf, inline, recordOf, sha256Of, tombstone, upload } from "./sample.ts";
import type { OpenOptions, StoreTest } from "./store_suite.ts";

const hundredBytes: OpenOptions = { quota: { bytesMax: 100 } };
const largerQuota: OpenOptions = { quota: { bytesMax: 100_000 } };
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

  testSharedQuota(testWithStore);
}

function testSharedQuota(testWithStore: StoreTest): void {
  testWithStore("stores a record whose body has a row, whatever its quota says", (store) => {
    store.write([recent("a", 5), recent("a", 40_000, 2), file("b", 60_000), staged(4, "a")]);
    const copies = [5, 60_000, 4].map((size) => ({ record: recordOf(`copy ${size}`, { body: bytesOf(size) }) }));
    assertEquals(outcomes(store, [...copies, file("c", 1)]), ["stored", "stored", "stored", "full"]);
  }, largerQuota);

  testWithStore("lets running commands stage at most its quota beyond its files", (store) => {
    addUsers(store).running.add(command("a"));
    store.write([file("a", 90)]);
    assertEquals(outcomes(store, [60, 40, 1].map((size) => staged(size, "a"))), ["stored", "stored", "full"]);
    assertEquals(outcomes(store, [file("b", 10)]), ["stored"], "they take no space from files");
  }, hundredBytes);

  testWithStore("lets a command that is larger than its quota stage only up to the tenth", (store) => {
    addUsers(store).running.add(command("a"));
    store.write([file("a", 90)]);
    assertEquals(outcomes(store, [staged(15, "a", { following: 100 }), staged(6, "a")]), ["stored", "full"]);
  }, hundredBytes);

  testWithStore("evicts abandoned files before versions, and only as many as exceed the tenth", (store) => {
    addUsers(store);
    const [first, second] = [staged(20_000, "a"), staged(20_001, "a")];
    store.write([recent("a", 30_000), recent("a", 30_001, 2), first, second]);
    assertEquals(outcomes(store, [recent("b", 15_000)]), ["stored"]);
    assertEquals([first, second].map(({ record }) => store.hasBody(record.sha256)), [false, true]);
    assertEquals(store.versions({ name: "a", limit: 1 }).length, 1);
  }, largerQuota);

  let date = Date.now();
  testWithStore("neither evicts nor expires the staged body of a due record, and counts it for files", (store) => {
    const { due } = addUsers(store);
    const [needed, other] = [staged(80, "a"), staged(5, "a")];
    due.add(needed.record.sha256);
    store.write([needed, other]);
    store.abandoned.needs.version++;
    assertEquals([store.lacksSpaceFor("b", 31), outcomes(store, [file("b", 31)])], ["quota", ["full"]]);
    date += 2 * stagedMs;
    assertEquals(outcomes(store, [file("b", 20)]), ["stored"]);
    assertEquals([needed, other].map(({ record }) => store.hasBody(record.sha256)), [true, false]);
    assertEquals(outcomes(store, [{ record: recordOf("due", { body: bytesOf(80) }) }]), ["stored"]);
  }, { ...hundredBytes, versions: { date: () => date } });

  testWithStore("keeps far more than its quota for due records, and still has the reserve for a deploy", (store) => {
    const { due } = addUsers(store, { reserveBytes: 10 });
    const old = [90, 91, 92].map((size) => staged(size, "a"));
    for (const write of old) {
      due.add(write.record.sha256);
      store.write([write]);
      store.abandoned.needs.version++;
    }
    store.quota.evictAbandoned();
    assertEquals(outcomes(store, [staged(9, "b"), changeOf([file("index.html", 9).record])]), ["stored", "stored"]);
    assertEquals(old.map(({ record }) => store.hasBody(record.sha256)), [true, true, true]);
  }, hundredBytes);

  testWithStore("keeps only what would fit of a refused change, when its bodies are not held any more", (store) => {
    addUsers(store).running.add(command("a"));
    const writes = [20_000, 20_001, 20_002, 20_003].map((size) => staged(size, "a"));
    const bodies = writes.map(({ record }) => record.sha256);
    store.write([file("a", 45_000), ...writes]);
    const release = store.holdVersions(bodies);
    store.quota.noteRefused({ bodies, reserveBytes: 10_000 });
    assertEquals(bodies.filter((sha256) => store.hasBody(sha256)).length, 4);
    release();
    assertEquals(bodies.filter((sha256) => store.hasBody(sha256)).length, 2);
  }, largerQuota);

  testWithStore("lets the parts of an upload exceed its quota by the file that they replace", (store) => {
    const part = (number: number, size: number) => withMore(file(partName("id", number), size), { replacing: ["a"] });
    store.write([file("a", 70)]);
    assertEquals(outcomes(store, [part(1, 40), part(2, 41), part(3, 20)]), ["stored", "stored", "full"]);
    assertEquals(outcomes(store, [file("a", 81, 2), withMore(file("a", 81, 2), { joins: "id" })]), ["full", "stored"]);
  }, hundredBytes);
}

/** Stands in for the server of a store. Returns its running commands, and the bodies of its due records. */
function addUsers(store: Store, { reserveBytes = 0 } = {}): Readonly<Record<"running" | "due", Set<string>>> {
  const [running, due] = [new Set<string>(), new Set<string>()];
  store.abandoned.needs.users = {
    commands: { isRunning: (id) => running.has(id), noteStaged() {} },
    previews: { areRead: true, has: () => false, evictOldest: () => false, isEvicted: () => false, noteStaged() {} },
    due: { has: (sha256) => due.has(sha256), reserveBytes },
  };
  return { running, due };
}

function command(letter: string): string {
  return letter.padStart(10, "0");
}

function staged(size: number, by: string, facts: Facts = {}): RecordWrite {
  const write = file(stagingFolder + sha256Of(bytesOf(size)), size);
  return withMore(write, { ...facts, isContent: true, command: command(by) });
}

function withMore(write: RecordWrite, facts: Facts): RecordWrite {
  return { ...write, record: { ...write.record, more: withFacts(undefined, facts) } };
}

/** A write whose replaced record is young enough to be kept as a version. */
function recent(name: string, size: number, stamp = 1): RecordWrite {
  return file(name, size, Date.now() + stamp);
}

function file(name: string, size: number, stamp = 1): RecordWrite {
  return inline(name, { stamp, body: bytesOf(size) });
}

function outcomes(store: Store, batch: readonly RecordWrite[]): string[] {
  return store.write(batch).map(({ outcome }) => outcome);
}
