/** A store whose disk has no free byte, as another program takes each one that the store frees. */
import { assert, assertEquals, assertThrows } from "@std/assert";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { type Member, membersMax } from "../../../lib/ring/membership/member.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { checkIntervalMs } from "../../../lib/storage/space/disk_space.ts";
import { randomId, type Store, StoreFullError } from "../../../lib/storage/store.ts";
import { changeOf, putStaged } from "../change_suite.ts";
import { testInDirectory } from "../in_directory.ts";
import { bytesOf, inline, recordOf, stampAt, tombstone, upload } from "../sample.ts";
import { TakenDisk } from "../taken_disk.ts";

/** A store on such a disk. */
class Machine implements Disposable {
  readonly disk: TakenDisk;
  store: Store;
  #now = 0;

  constructor(readonly directory: string) {
    this.disk = new TakenDisk(directory);
    this.store = this.#open();
  }

  restart(): void {
    this.store.close();
    this.store = this.#open();
  }

  /** Frees the disk, and does what the server's job does then. */
  free(): void {
    this.disk.commitsLeft = Infinity;
    this.#now += checkIntervalMs;
    if (this.store.mayResumeWrites) { while (this.store.applyChange()); }
  }

  [Symbol.dispose](): void {
    this.store.close();
    this.disk[Symbol.dispose]();
  }

  #open(): Store {
    return openDiskStore(this.directory, { now: () => this.#now });
  }
}

testInDirectory("the longest list of members is saved without a free byte, and later moves to the database", (path) => {
  using machine = new Machine(path);
  const members = Array.from({ length: membersMax }, (_, n): Member => ({
    id: randomId(),
    incarnation: n,
    status: "alive",
    address: `10.0.${n >> 8}.${n & 255}:4043`,
    position: randomId().slice(0, 8),
    web: `http://10.0.${n >> 8}.${n & 255}:8043/`,
  }));
  machine.disk.commitsLeft = 0;
  for (const incarnation of [1, 2, 3]) {
    machine.store.save({ incarnation, members, stampCeiling: stampAt(incarnation) });
    machine.restart();
    assertEquals(machine.store.load(), { incarnation, members, highestStamp: stampAt(incarnation) });
  }
  machine.free();
  assertEquals(machine.store.mayResumeWrites, false);
  machine.store.save({ incarnation: 3, members: [], stampCeiling: stampAt(4) });
  machine.restart();
  assertEquals(machine.store.load(), { incarnation: 3, members: [], highestStamp: stampAt(4) });
});

/** All records, as another server without files would get them page by page. */
function compared(store: Store): readonly FileRecord[] {
  const [digests, found] = [new MemoryStore().digests(), [] as FileRecord[]];
  for (;;) {
    const page = store.compare({ digests, after: found.at(-1)?.name ?? "", limit: 7 });
    if (page.length === 0) return found;
    found.push(...page);
  }
}

testInDirectory("a change whose rows do not fit is read and compared whole, also after a restart", (path) => {
  using machine = new Machine(path);
  const [model, body] = [new MemoryStore(), bytesOf(10, 2)];
  const names = Array.from({ length: 400 }, (_, n) => `file ${n}`);
  const change = changeOf(
    names.slice(100).map((name, n) => n % 5 === 0 ? tombstone(name, 2).record : recordOf(name, { stamp: 2, body })),
  );
  for (const store of [model, machine.store]) {
    store.write(names.slice(0, 300).map((name) => inline(name, { body: bytesOf(9) })));
    putStaged(store, body);
    store.write([change]);
  }
  const readsOf = (store: Store) => [
    [store.digests(), store.summary(), compared(store), store.scan({ limit: 999, tombstones: true })],
    [store.recordsOf(names), names.map((name) => store.versions({ name, limit: 9 }))],
  ];
  assert(machine.store.applyChange(), "a part of the rows is written");
  machine.disk.commitsLeft = 0;
  assertEquals(machine.store.applyChange(), false);
  assertEquals(readsOf(machine.store), readsOf(model));
  assertEquals(machine.store.write([tombstone("file 399", 3)]), [{ outcome: "full" }]);
  assertThrows(() => machine.store.history({ limit: 1 }), StoreFullError);

  machine.restart();
  assertEquals(machine.store.write([change]), [{ outcome: "stored" }]);
  assertEquals(readsOf(machine.store), readsOf(model));
  machine.free();
  assertEquals(machine.store.unfinishedChange, undefined);
  assertEquals(readsOf(machine.store), readsOf(model));
});

testInDirectory("an eviction that does not fit refuses the write, and leaves no gap", async (path) => {
  using machine = new Machine(path);
  const { store, disk } = machine;
  // More than the reserve needs.
  for (const seed of [1, 2, 3, 4, 5]) {
    const body = new Uint8Array(3_000_000).fill(seed);
    await upload(store, body);
    store.write([{ record: recordOf("dump", { stamp: Date.now() + seed, body }) }]);
  }
  const past = () => [store.versions({ name: "dump", limit: 9 }), store.retention.gaps.list()];
  const before = past();
  disk.commitsLeft = 0;
  const note = inline("note", { body: bytesOf(9) });
  assertEquals(store.write([note]), [{ outcome: "full" }]);
  assertEquals([past(), store.isFull], [before, true]);
  machine.free();
  assertEquals([store.isFull, store.write([note])[0]?.outcome], [false, "stored"]);
});
