/** Every read of a large body is checked, whatever its range. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { blockBytes } from "../../../lib/storage/bodies/block_checksums.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { BodyDamagedError, type BodyRange } from "../../../lib/storage/store.ts";
import { put, remove, whole } from "../deltas/large_versions.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { flipBit, readAll, sha256Of } from "../sample.ts";

const body = randomBytes(20 * blockBytes + 5);
const sha256 = sha256Of(body);
const middle = body.length >> 1;

async function read(store: DiskStore, range: BodyRange, hash = sha256): Promise<Buffer> {
  const reader = store.openBody(hash);
  assert(reader !== undefined);
  return Buffer.concat(await Array.fromAsync(reader.chunks(range)).finally(() => reader.close()));
}

function flip(path: string): void {
  const bytes = Deno.readFileSync(path);
  flipBit(bytes);
  Deno.writeFileSync(path, bytes);
}

function reportsOf(store: DiskStore): readonly string[] {
  const reports: string[] = [];
  store.onDamage = (sha256) => void reports.push(sha256);
  return reports;
}

testInDirectory(
  "ranges have the right bytes, wherever they begin and end",
  (directory) =>
    visit(directory, async (store) => {
      await put(store, "a", body);
      const places = [0, 1, blockBytes - 1, blockBytes, blockBytes + 1, 17 * blockBytes, body.length - 1, body.length];
      for (const start of places) {
        for (const end of places.filter((end) => end >= start)) {
          assert(body.subarray(start, end).equals(await read(store, { start, end })), `${start} to ${end}`);
        }
      }
    }),
);

testInDirectory(
  "a range with a damaged block fails, is reported, and removes nothing by itself",
  (directory) =>
    visit(directory, async (store) => {
      await put(store, "a", body);
      const reports = reportsOf(store);
      flip(`${directory}/bodies/${whole(body)}`);
      assertEquals((await read(store, { start: 0, end: blockBytes })).length, blockBytes);
      await assertRejects(() => read(store, { start: middle, end: middle + 1 }), BodyDamagedError);
      assertEquals([reports, store.hasBody(sha256), store.mayRecover(sha256)], [[sha256], false, true]);
      assert(existsSync(`${directory}/bodies/${whole(body)}`));
      assertEquals(await store.checkBody(sha256), [{ sha256, names: ["a"], versions: [] }]);
      assertEquals([existsSync(`${directory}/bodies/${whole(body)}`), store.mayRecover(sha256)], [false, false]);
    }),
);

for (const size of [0, 1000, body.length + 1]) {
  testInDirectory(
    `a file of ${size} bytes in the place of a body is never opened`,
    (directory) =>
      visit(directory, async (store) => {
        await put(store, "a", body);
        const reports = reportsOf(store);
        Deno.removeSync(`${directory}/checksums`, { recursive: true });
        Deno.truncateSync(`${directory}/bodies/${whole(body)}`, size);
        assertEquals([store.openBody(sha256), reports], [undefined, [sha256]]);
      }),
  );
}

testInDirectory(
  "a body without checksums is checked by its hash, and gets them from the scrub",
  (directory) =>
    visit(directory, async (store) => {
      await put(store, "a", body);
      Deno.removeSync(`${directory}/checksums`, { recursive: true });
      const path = `${directory}/bodies/${whole(body)}`;
      flip(path);
      await assertRejects(() => readAll(store.openBody(sha256)), BodyDamagedError);
      flip(path);
      assertEquals((await store.scrub("", 99)).damaged, []);
      flip(path);
      await assertRejects(() => read(store, { start: middle, end: middle + 1 }), BodyDamagedError);
    }),
);

testInDirectory(
  "damaged checksums cost no body, also on their second page",
  (directory) =>
    visit(directory, async (store) => {
      const long = randomBytes(1030 * blockBytes);
      const [hash, end] = [sha256Of(long), { start: long.length - 10, end: long.length }];
      await put(store, "a", long);
      Deno.truncateSync(`${directory}/checksums/${whole(long)}`, 4100);
      await assertRejects(() => read(store, end, hash), BodyDamagedError);
      assertEquals(await store.checkBody(hash), []);
      // An open body can be read to its end even if it is removed meanwhile.
      const reader = store.openBody(hash);
      await remove(store, "a", { purges: true });
      assert(!existsSync(`${directory}/checksums/${whole(long)}`));
      assertEquals(sha256Of(await readAll(reader)), hash);
    }),
);

testInDirectory("a start removes the checksums of bodies that are gone", async (directory) => {
  await visit(directory, (store) => put(store, "a", body));
  Deno.removeSync(`${directory}/bodies/${whole(body)}`);
  await visit(directory, () => assert(!existsSync(`${directory}/checksums/${whole(body)}`)));
});
