/** Commands at a server that has to drop versions. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { randomBytes } from "node:crypto";
import { startServer } from "../../../lib/server/server.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { eventually } from "../../support/eventually.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { type Owner, testWithoutSite } from "../owner.ts";

function putRandom(owner: Owner, name: string, size: number): Promise<unknown> {
  return owner.context().ask((client) => client.put(name, { size, body: randomBytes(size) }));
}

testWithoutSite("`get --at` of a folder lacks only the file that has lost its version", async (owner) => {
  await putRandom(owner, "d/dump", 40_000);
  owner.save({ letter: "first" });
  await owner.run("put ~/letter --to d/");
  const time = new Date().toISOString();
  await owner.run("list");
  await owner.run("delete d/letter");
  for (let night = 0; night < 3; night++) await putRandom(owner, "d/dump", 40_000);
  const { exitCode, output } = await owner.run(`get d/ --at ${time} -o ~/old`);
  assert(exitCode === 1 && output.includes('Cannot get "d/dump"'), output);
  assertEquals(Deno.readTextFileSync(owner.path("old/letter")), "first");
}, { server: { bytesMax: 100_000 } });

testWithoutSite("a full disk says how much room the deleted files have", async (owner) => {
  await putRandom(owner, "photo", 400_000);
  await owner.run("delete photo");
  using _ = new SmallDisk(owner.ring.directories[0] ?? "", { freeBytes: 0, isReported: true });
  await assertRejects(() => putRandom(owner, "film", 900_000), Error, "Deleted files take 400 kB");
}, { onDisk: true, server: { keepAtLeastMs: 0 } });

testWithoutSite("a full server that has missed a move does not stop its undo", async (owner) => {
  const { address } = owner.ring.server();
  owner.ring.servers.push(await startServer({ ip, port: 0, previous: address, bytesMax: 50_000 }));
  await untilAlive(address, 2);
  for (const name of ["d/a", "d/b"]) await putRandom(owner, name, 40_000);
  await eventually(async () => (await owner.context().status()).members.some(({ full }) => full));
  for (const line of ["move d/ e/", "undo"]) await owner.run(line);
  assertEquals(await owner.names(), ["d/a", "d/b"]);
}, { hasSecret: false });
