/** Staged files that nobody needs give way before any version, and all others stay. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { randomBytes } from "node:crypto";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { type FileRecord, stagingFolder } from "../../../lib/ring/file_record.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { claimedMs, StagingNeeds } from "../../../lib/storage/space/staging_needs.ts";
import { StoreFullError } from "../../../lib/storage/store.ts";
import type { VersionOptions } from "../../../lib/storage/versions/version_rules.ts";
import { changeOf } from "../change_suite.ts";
import { nextStamp, put, remove } from "../deltas/large_versions.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { inline, stampAt, upload } from "../sample.ts";
import { SmallDisk } from "../small_disk.ts";

const size = 100_000;
const [ended, running] = ["0000000001", "0000000002"];

function stagedWrite(body: Uint8Array, command: string) {
  const { record } = inline("", { body });
  const more = withFacts(undefined, { isContent: true, command });
  return { record: { ...record, name: stagingFolder + record.sha256, more }, ...(body.length < size && { body }) };
}

async function stage(store: DiskStore, body: Uint8Array): Promise<FileRecord> {
  const write = stagedWrite(body, ended);
  await upload(store, body);
  store.write([write]);
  return write.record;
}

interface Scene {
  readonly store: DiskStore;
  readonly disk: SmallDisk;
  readonly previews: { areRead: boolean };
  readonly photo: Uint8Array;
  /** The four files of a command that has ended. */
  readonly films: readonly FileRecord[];
  /** How many of them the store has, and whether it has the deleted photo. */
  readonly kept: () => readonly [number, boolean];
}

function testOnFullDisk(
  name: string,
  test: (scene: Scene) => void | Promise<void>,
  versions: VersionOptions = {},
): void {
  testInDirectory(name, (directory) =>
    visit(directory, async (store) => {
      const previews = {
        areRead: true,
        has: () => false,
        evictOldest: () => false,
        isEvicted: () => false,
        noteStaged() {},
      };
      const commands = { isRunning: (id: string) => id === running, noteStaged() {} };
      store.abandoned.needs.users = { previews, commands, due: { has: () => false, reserveBytes: 0 } };
      const [photo, films] = [randomBytes(size), new Array<FileRecord>()];
      await put(store, "photo", photo);
      await remove(store, "photo");
      while (films.length < 4) films.push(await stage(store, randomBytes(size)));
      using disk = new SmallDisk(directory, { freeBytes: 0, isReported: true });
      const hasPhoto = () => store.versions({ name: "photo", limit: 1 }).length > 0;
      const kept = () => [films.filter(({ sha256 }) => store.hasBody(sha256)).length, hasPhoto()] as const;
      await test({ store, disk, previews, photo, films, kept });
    }, versions));
}

async function send(store: DiskStore, bytes: number): Promise<void> {
  const writer = store.createBody({ size: bytes });
  await writer.write(randomBytes(bytes));
  await writer.commit();
}

for (const keepAtLeastMs of [0, 86_400_000]) {
  const flag = `${keepAtLeastMs === 0 ? "without" : "with"} --keep-at-least`;
  testOnFullDisk(`abandoned files are free room, and only the needed ones go, ${flag}`, async ({ store, kept }) => {
    assert((store.bytesLeft ?? 0) > 3.5 * size);
    await assertRejects(() => send(store, 6 * size), StoreFullError);
    assertEquals(kept(), [4, true]);
    await send(store, 1.5 * size);
    assertEquals(kept(), [2, true]);
  }, { keepAtLeastMs });
}

testOnFullDisk("a repeated command keeps the files that it has taken over", async ({ store, films, kept }) => {
  for (const command of [running, "0000000003"]) {
    store.write(films.map((film) => ({ record: { ...film, more: withFacts(film.more, { command }) } })));
  }
  await assertRejects(() => send(store, 2 * size), StoreFullError);
  assertEquals(kept(), [4, true]);
});

testOnFullDisk("a change keeps its files while it looks for room, and when it is decided", (scene) => {
  const { store, films, kept } = scene;
  const stamp = stampAt(nextStamp());
  const listed = films.slice(0, 3).map((film, index) => ({ ...film, name: `film${index}`, stamp }));
  assertEquals(store.write([changeOf(listed)]), [{ outcome: "stored" }]);
  assertEquals([store.abandoned.drop(Infinity), kept()], [false, [3, true]]);
  assert(listed.every(({ sha256 }) => store.hasBody(sha256)));
});

testOnFullDisk("nothing goes while a preview is not read yet", async ({ store, previews, kept }) => {
  previews.areRead = false;
  await assertRejects(() => send(store, size / 2), StoreFullError);
  assertEquals(kept(), [4, true]);
});

testOnFullDisk("a deleted file gives way last, also if a cancelled command has staged it again", async (scene) => {
  scene.store.write([stagedWrite(scene.photo, ended)]);
  await send(scene.store, 4 * size);
  assertEquals(scene.kept(), [0, true]);
  await send(scene.store, size / 2);
  assertEquals(scene.kept(), [0, false]);
});

testOnFullDisk("thousands of abandoned files are counted and dropped in steps", ({ store, store: { abandoned } }) => {
  const before = abandoned.bytes;
  store.write(Array.from({ length: 1500 }, (_, n) => stagedWrite(randomBytes(44), n % 3 === 0 ? running : ended)));
  abandoned.needs.version++;
  assertEquals([abandoned.knownBytes, abandoned.bytes], [before, before + 1000 * 300]);
  assertEquals([1, 2, 3].map(() => abandoned.drop(Infinity)), [true, true, false]);
  assertEquals(store.versions({ prefix: stagingFolder, limit: 1000 }).length, 500);
});

Deno.test("a claim lasts while its files are fetched, and for a while after that", async () => {
  let now = 0;
  const needs = new StagingNeeds(() => now);
  const isClaimedAfter = (ms: number) => (now += ms, needs.isClaimed("bb"));
  const whileFetched = await needs.claim("aa", (claim) => {
    claim.add("bb");
    return Promise.resolve(isClaimedAfter(10 * claimedMs));
  });
  assertEquals([whileFetched, isClaimedAfter(claimedMs - 1), isClaimedAfter(1)], [true, true, false]);
});
