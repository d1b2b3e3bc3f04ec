/** Commands at servers whose quota also bounds their staged files. No command that fits is refused. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { startServer } from "../../../lib/server/server.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { eventually } from "../../support/eventually.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const bytesMax = 1_000_000;
const fileBytes = 100_000;

/** Replaces a local folder by one with new files of a tenth of the quota each. */
function fill(owner: Owner, folder: string, { count, size = fileBytes }: { count: number; size?: number }): void {
  owner.save({ [`${folder}/x`]: "" });
  owner.save({ [folder]: undefined });
  for (const id of Array.from({ length: count }, () => crypto.randomUUID())) {
    owner.save({ [`${folder}/${id}`]: id.padEnd(size, ".") });
  }
}

async function succeeds(owner: Owner, line: string): Promise<string> {
  const { exitCode, output } = await owner.run(line);
  assertEquals(exitCode, 0, output);
  return output;
}

/** Adds a server without a quota. Returns the addresses of the small server and the large one. */
async function addHome({ ring, secret }: Owner): Promise<readonly [string, string]> {
  assert(secret !== undefined);
  const { address } = ring.server();
  ring.servers.push(await startServer({ ip, port: 0, secret, previous: address }));
  await untilAlive(address, 2, secret);
  return [address, ring.server(1).address];
}

function untilWithinQuota({ ring }: Owner): Promise<unknown> {
  return eventually(() => ring.bodies().kept.length <= 11, { what: "at most the quota and its tenth" });
}

for (const onDisk of [true, false]) {
  testAsOwner(`a site of most of the quota is replaced whole, ${onDisk ? "on disk" : "in memory"}`, async (owner) => {
    const [small, large] = await addHome(owner);
    const deploys = [[small, 6, fileBytes], [large, 6, fileBytes], [small, 1, 6 * fileBytes], [
      large,
      60,
      10_000,
    ]] as const;
    for (const [address, count, size] of deploys) {
      owner.address = address;
      fill(owner, "site", { count, size });
      assertStringIncludes(await succeeds(owner, "sync ~/site/ --to www/ --yes"), "2 copies");
    }
    if (onDisk) await untilWithinQuota(owner);
  }, { onDisk, server: { bytesMax } });
}

testAsOwner("refused commands do not add up, and leave space for a file that fits", async (owner) => {
  fill(owner, "old", { count: 6 });
  await succeeds(owner, "put ~/old");
  for (const count of [8, 14, 8]) {
    fill(owner, "new", { count });
    assertEquals((await owner.run("put ~/new")).exitCode, 1);
  }
  await untilWithinQuota(owner);
  fill(owner, "new", { count: 3 });
  await succeeds(owner, "put ~/new");
  await succeeds(owner, "move old/ older/");
}, { onDisk: true, server: { bytesMax } });

testAsOwner("folders that only the large server can hold are stored there, through either server", async (owner) => {
  for (const [index, address] of (await addHome(owner)).entries()) {
    for (const count of [20, 9]) {
      owner.address = address;
      fill(owner, `${index}-${count}`, { count, size: fileBytes - 10_000 * index });
      const { exitCode, output } = await owner.run(`put ~/${index}-${count}`);
      // A small server that has reached its quota refuses the uploads of its own clients.
      assert(exitCode === 0 || (index === 0 && count === 9), output);
      await untilWithinQuota(owner);
    }
  }
}, { onDisk: true, server: { bytesMax } });

testAsOwner("a new preview evicts the oldest one, and files leave the space of previews", async (owner) => {
  fill(owner, "site", { count: 3 });
  await succeeds(owner, "sync ~/site/ --to www/ --yes");
  for (let round = 0; round < 4; round++) {
    fill(owner, "site", { count: 3 });
    await succeeds(owner, "sync ~/site/ --to www/ --preview");
    await untilWithinQuota(owner);
  }
  fill(owner, "new", { count: 4 });
  assertEquals((await owner.run("put ~/new")).exitCode, 1);
}, { onDisk: true, server: { bytesMax } });
