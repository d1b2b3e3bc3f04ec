import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { flushBytes, Flusher } from "../../../lib/storage/bodies/file_writer.ts";
import { gatheringMax } from "../../../lib/storage/bodies/large_bodies.ts";
import { chunkBytesMax, sha256Of } from "../../../lib/storage/body.ts";
import { BodyFiles, readBytesMax } from "../../../lib/storage/deltas/body_files.ts";
import { replaceMethod } from "../../server/double.ts";
import { needs } from "../../support/permission.ts";
import { testInDirectory } from "../in_directory.ts";

/** A file that can be written, but whose sync fails. */
const unsyncable = "/dev/null";

Deno.test({
  name: "Flusher syncs a file after every flushBytes, and reports an error at the end",
  ...needs("read"),
  async fn() {
    const flusher = new Flusher(unsyncable);
    flusher.noteGrowth(flushBytes - 1);
    await flusher.finish();
    flusher.noteGrowth(1);
    await assertRejects(() => flusher.finish(), Error);
  },
});

Deno.test("Flusher ignores a file that was removed", async () => {
  const flusher = new Flusher("/nowhere/at/all");
  flusher.noteGrowth(flushBytes);
  await flusher.finish();
});

testInDirectory("BodyFiles keeps many uploads apart, gathered or not", async (directory) => {
  const bodies = new BodyFiles(directory);
  const options = { onArrival() {}, attempts: () => [undefined].values() };
  const upload = async () => {
    const body = randomBytes(chunkBytesMax + 50_000);
    const writer = bodies.create(options);
    for (let at = 0; at < body.length; at += 70_000) {
      await writer.write(body.subarray(at, at + 70_000));
    }
    const { sha256, size } = await writer.commit();
    assertEquals([sha256, size], [sha256Of(body), body.length]);
    assert(body.equals(Buffer.concat(await Array.fromAsync(bodies.open(sha256)?.chunks() ?? []))));
  };
  await Promise.all(Array.from({ length: gatheringMax + 2 }, upload));
  bodies.close();
  // These get the memory that the first have used.
  await Promise.all([upload(), upload()]);
  bodies.close();
});

testInDirectory("a new body blocks nothing, and appears only when its name is durable", async (directory) => {
  const bodies = new BodyFiles(directory);
  const body = randomBytes(100_000);
  const sha256 = sha256Of(body);
  /** For each sync: whether the body could be found while it ran. */
  let seen: boolean[] = [];
  using _ = replaceMethod(Deno.FsFile.prototype, "syncSync", () => () => assert(false, "a sync blocks the server"));
  using __ = replaceMethod(Deno.FsFile.prototype, "sync", (sync) =>
    async function (this: Deno.FsFile) {
      await sync.call(this);
      seen.push(bodies.has(sha256));
      // The cleaner may remove an older copy at any moment.
      if (seen.length > 1) bodies.remove(sha256);
    });
  const upload = async () => {
    seen = [];
    const writer = bodies.create({ onArrival() {}, attempts: () => [undefined].values() });
    await writer.write(body);
    await writer.commit();
    return [...seen, bodies.has(sha256)];
  };
  // The file, the new folder's parent, the folder, and the result.
  assertEquals(await upload(), [false, false, false, true]);
  // The older copy stays visible.
  assertEquals(await upload(), [true, true, true]);
  bodies.close();
});

testInDirectory("BodyFiles reads smaller chunks for many clients", async (directory) => {
  const bodies = new BodyFiles(directory);
  const writer = bodies.create({ onArrival() {}, attempts: () => [undefined].values() });
  await writer.write(new Uint8Array(2 * chunkBytesMax).fill(1));
  const { sha256 } = await writer.commit();
  const readers = Array.from({ length: 500 }, () => bodies.open(sha256));
  const chunks = await Promise.all(readers.map(async (reader) => {
    const { value } = await reader?.chunks()[Symbol.asyncIterator]().next() ?? {};
    return value?.length ?? 0;
  }));
  const bytes = chunks.reduce((sum, length) => sum + length, 0);
  assert(bytes > readBytesMax / 2 && bytes < readBytesMax + 500, `${bytes} bytes`);
  const encrypted = await readers[1]?.chunks(undefined, { isEncrypted: true })[Symbol.asyncIterator]().next();
  assertEquals(encrypted?.value.length, 16 * 1024);
  for (const reader of readers.slice(1)) reader?.close();
  const { value } = await readers[0]?.chunks()[Symbol.asyncIterator]().next() ?? {};
  assertEquals(value?.length, chunkBytesMax);
  bodies.close();
});
