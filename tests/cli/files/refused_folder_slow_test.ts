/** Folders that do not fit on the disk, and commands that lose their connection there. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { randomBytes } from "node:crypto";
import { SmallDisk } from "../../storage/small_disk.ts";
import { eventually } from "../../support/eventually.ts";
import { Wire } from "../../sync/wire.ts";
import { type Owner, testAsOwner } from "../owner.ts";

function smallDisk(owner: Owner, freeBytes: number): SmallDisk {
  return new SmallDisk(owner.ring.directories[0] ?? "", { freeBytes, isReported: true });
}

function saveFolder(owner: Owner, folder: string, { count, size }: { count: number; size: number }): void {
  for (let n = 0; n < count; n++) owner.save({ [`${folder}/${n}`]: randomBytes(size / 2).toHex() });
}

async function deletePhotos(owner: Owner): Promise<void> {
  saveFolder(owner, "photos", { count: 4, size: 100_000 });
  for (const line of ["put ~/photos", "delete photos/"]) await owner.run(line);
}

async function countDeleted(owner: Owner): Promise<number> {
  return (await owner.run("list --deleted")).output.match(/photos\/\d/g)?.length ?? 0;
}

function untilFree(owner: Owner, bytes: number): Promise<unknown> {
  return eventually(async () => {
    const { condition } = await owner.context().ask((client) => client.status({ withHealth: true }));
    return (condition?.room?.freeBytes ?? 0) >= bytes;
  });
}

testAsOwner("a refused folder takes no room from the next one, and costs no deleted photo", async (owner) => {
  await deletePhotos(owner);
  using _ = smallDisk(owner, 1_000_000);
  saveFolder(owner, "films", { count: 20, size: 100_000 });
  saveFolder(owner, "new", { count: 8, size: 100_000 });
  assertEquals((await owner.run("put ~/films")).exitCode, 1);
  await untilFree(owner, 990_000);
  assertEquals([(await owner.run("put ~/new")).exitCode, await countDeleted(owner)], [0, 4]);
}, { onDisk: true });

testAsOwner("small files get the room of deleted photos only if all of them fit", async (owner) => {
  await deletePhotos(owner);
  using _ = smallDisk(owner, 0);
  saveFolder(owner, "notes", { count: 20, size: 30_000 });
  assertEquals([(await owner.run("put ~/notes")).exitCode, await countDeleted(owner)], [1, 4]);
}, { onDisk: true });

testAsOwner("a refused folder goes on where it was when there is room", async (owner) => {
  using disk = smallDisk(owner, 2_500_000);
  saveFolder(owner, "films", { count: 3, size: 1_100_000 });
  assertEquals((await owner.run("put ~/films")).exitCode, 1);
  disk.freeBytes = 1_500_000;
  using wire = new Wire();
  assertEquals((await owner.run("put ~/films")).exitCode, 0);
  assertEquals(wire.messages.filter((type) => type === "STAGE").length, 1);
}, { onDisk: true });

testAsOwner("a command that has lost files without a connection changes nothing", async (owner) => {
  using _ = smallDisk(owner, 150_000);
  const [context, size] = [owner.context(), 100_000];
  context.beginCommand("put film", { type: "put" });
  const { sha256 } = await context.ask((client) => client.put("film", { size, body: randomBytes(size), beside: true }));
  assert(sha256 !== undefined);
  await untilFree(owner, size);
  await owner.context().ask((client) => client.put("photo", { size, body: randomBytes(size) }));
  const lines = [{ name: "film", sha256, size, contentType: "video/mp4" }, { name: "photo" }];
  for (const preview of [false, true]) {
    await assertRejects(() => context.ask((client) => client.change(lines, { preview })), Error, "command again");
  }
  assertEquals(await owner.names(), ["photo"]);
}, { onDisk: true });
