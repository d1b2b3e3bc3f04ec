/** Older versions of large files keep only what differs. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { chunkBytesMax } from "../../../lib/protocol/chunks.ts";
import { tryData } from "../../../lib/storage/disk/data_trial.ts";
import { DiskSpace } from "../../../lib/storage/space/disk_space.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { BodyDamagedError } from "../../../lib/storage/store.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { flipBit, readAll, sha256Of, upload } from "../sample.ts";
import { SmallDisk } from "../small_disk.ts";
import {
  assertReadable,
  bodyFilesIn,
  delta,
  first,
  formatIn,
  hashesIn,
  put,
  remove,
  second,
  third,
  unrelated,
  whole,
  withInsertion,
} from "./large_versions.ts";

const chain = [delta(first), delta(second), whole(third)];

async function assertCompacted(store: DiskStore, directory: string, files: string[]) {
  await store.compaction.finish();
  assertEquals(bodyFilesIn(directory), files.toSorted());
  await assertReadable(store);
}

/** Opens a store in which the file `a` has three versions. */
async function visitChain(directory: string, body: (store: DiskStore) => Promise<void>): Promise<void> {
  await visit(directory, async (store) => {
    await put(store, "a", first, second, third);
    await store.compaction.finish();
    await body(store);
  });
}

/** Lets all disks report that they are almost full. */
function withoutSpace(): Disposable {
  const original = Object.getOwnPropertyDescriptor(DiskSpace.prototype, "bytesLeft") ?? {};
  Object.defineProperty(DiskSpace.prototype, "bytesLeft", { get: () => 10_000_000 });
  return { [Symbol.dispose]: () => Object.defineProperty(DiskSpace.prototype, "bytesLeft", original) };
}

function damage(path: string): void {
  const bytes = Deno.readFileSync(path);
  flipBit(bytes);
  Deno.writeFileSync(path, bytes);
}

testInDirectory("an older version keeps only its own pieces, and has all its ranges", async (directory) => {
  await visitChain(directory, async (store) => {
    await assertCompacted(store, directory, chain);
    assert(store.versionBytes < 2 * chunkBytesMax, `${store.versionBytes} bytes`);
    const body = store.openBody(sha256Of(first));
    const places = [0, 1, 70_000, 2_900_000, 3_000_000, 3_400_000, first.length - 1, first.length];
    for (const [index, start] of places.entries()) {
      const end = places[index + 2] ?? first.length;
      const chunks = await Array.fromAsync(body?.chunks({ start, end }) ?? []);
      assert(Buffer.concat(chunks).equals(first.subarray(start, end)), `${start} to ${end}`);
    }
  });
});

testInDirectory(
  "a version stays whole if it is unrelated, or another file has it",
  (directory) =>
    visit(directory, async (store) => {
      const other = unrelated();
      await put(store, "a", other, first);
      await put(store, "copy", first);
      await remove(store, "a");
      await put(store, "a", second);
      await assertCompacted(store, directory, [other, first, second].map(whole));
      await remove(store, "copy");
      await assertCompacted(store, directory, [whole(other), delta(first), whole(second)]);
    }),
);

testInDirectory("a restored version becomes whole, also while it is read", async (directory) => {
  await visitChain(directory, async (store) => {
    const reading = store.openBody(sha256Of(first))?.chunks()[Symbol.asyncIterator]();
    assert(reading);
    const { value: start } = await reading.next();
    await put(store, "a", first);
    await assertCompacted(store, directory, [whole(first), delta(second), delta(third)]);
    const rest = await Array.fromAsync({ [Symbol.asyncIterator]: () => reading });
    assert(Buffer.concat([start, ...rest]).equals(first));
  });
});

testInDirectory("a purge leaves only the contents of other files, as soon as they have room", async (directory) => {
  await visitChain(directory, async (store) => {
    await put(store, "b", first);
    await remove(store, "b");
    await remove(store, "a", { purges: true });
    {
      using _ = withoutSpace();
      await assertCompacted(store, directory, chain);
    }
    await assertCompacted(store, directory, [whole(first)]);
    await remove(store, "b", { purges: true });
    assertEquals(bodyFilesIn(directory), []);
    assert(store.versionBytes < 2000);
  });
});

testInDirectory("differences take no room from other versions, and the oldest are dropped first", async (directory) => {
  // There is no room for a whole version.
  const store = openDiskStore(directory, { quota: { bytesMax: 1.5 * first.length } });
  try {
    let body = first;
    for (let count = 0; count < 5; count++) {
      await put(store, "a", body = withInsertion(body, 0));
      await store.compaction.finish();
    }
    assertEquals(hashesIn(store).size, 5);
    // A version that stays whole has no room.
    await put(store, "a", Buffer.concat([unrelated(), first.subarray(0, 1_500_000)]));
    await store.compaction.finish();
    assert(store.versionBytes <= store.versionBytesMax);
    // Its deltas get another base, or become whole.
    await store.compaction.finish();
    assertEquals(bodyFilesIn(directory).length, hashesIn(store).size);
    await assertReadable(store);
  } finally {
    store.close();
  }
});

testInDirectory("the versions of a damaged file wait for its repair", async (directory) => {
  await visitChain(directory, async (store) => {
    damage(`${directory}/bodies/${whole(third)}`);
    await assertRejects(() => readAll(store.openBody(sha256Of(first))), BodyDamagedError);
    for (let pass = 0; pass < 2; pass++) assertEquals((await store.scrub("", 99)).damaged, ["a"]);
    assertEquals(store.hasBody(sha256Of(first)), false);
    await upload(store, third);
    await assertCompacted(store, directory, chain);
  });
});

testInDirectory(
  "a damaged difference fails the ranges that need it, and its versions wait for a copy",
  (directory) =>
    visitChain(directory, async (store) => {
      const [oldest, damaged] = [sha256Of(first), sha256Of(second)];
      damage(`${directory}/bodies/${delta(second)}`);
      const range = { start: 1, end: first.length - 1 };
      await assertRejects(() => Array.fromAsync(store.openBody(oldest)?.chunks(range) ?? []), BodyDamagedError);
      assertEquals((await store.checkBody(oldest)).map(({ sha256 }) => sha256), [damaged, oldest]);
      assertEquals([store.mayRecover(damaged), store.mayRecover(oldest)], [false, true]);
      assertEquals(new Set((await store.scrub("", 99)).damagedBodies), new Set([damaged, oldest]));
      await upload(store, second);
      store.keepVersions(store.endedAfter({ after: "", limit: 9 }).versions);
      await assertCompacted(store, directory, chain);
    }),
);

testInDirectory("an emptied body does not become a difference", (directory) =>
  visit(directory, async (store) => {
    const reports = new Set<string>();
    store.onDamage = (sha256) => void reports.add(sha256);
    await put(store, "a", first, second);
    Deno.truncateSync(`${directory}/bodies/${whole(first)}`);
    await store.compaction.finish();
    assertEquals(bodyFilesIn(directory), [first, second].map(whole).sort());
    assertEquals(reports, new Set([sha256Of(first)]));
  }));

testInDirectory(
  "a full disk does not count on a base that a kept version needs",
  (directory) =>
    visitChain(directory, async (store) => {
      await remove(store, "a");
      const release = store.holdVersions([sha256Of(first)]);
      using _ = new SmallDisk(directory, { freeBytes: 0, isReported: true });
      assertEquals(store.canHold({ size: 1_000_000 }), false);
      release();
      await upload(store, first.subarray(0, 1_000_000));
      assertEquals(hashesIn(store).size, 0);
    }),
);

testInDirectory("whole versions are converted to format 8", async (directory) => {
  await visit(directory, (store) => put(store, "a", first, second, third));
  await visit(directory, async (store) => {
    await store.scrub("", 99);
    await assertCompacted(store, directory, chain);
  });
  assertEquals([formatIn(directory), tryData(directory).ownFormat], [8, 8]);
  const recovered = openDiskStore(directory, { isDamaged: true });
  assert(recovered.versionBytes < 2 * chunkBytesMax);
  await assertCompacted(recovered, directory, chain).finally(() => recovered.close());
});
