/** By default, a server refuses a write rather than evict a recent last copy. The quota stands for a small disk. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { HealthNotes } from "../../../lib/server/health/health_notes.ts";
import { startServer } from "../../../lib/server/server.ts";
import { acceptDropped, withDropped } from "../../../lib/storage/versions/dropped_files.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { eventually } from "../../support/eventually.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const bytesMax = 1_000_000;

/** Saves new local files, with their sizes in percent of the quota. */
function fill(owner: Owner, percents: Readonly<Record<string, number>>): void {
  const textOf = (percent: number) => crypto.randomUUID().padEnd(percent * bytesMax / 100, ".");
  owner.save(Object.fromEntries(Object.entries(percents).map(([name, percent]) => [name, textOf(percent)])));
}

async function succeeds(owner: Owner, line: string): Promise<string> {
  const { exitCode, output } = await owner.run(line);
  assertEquals(exitCode, 0, output);
  return output;
}

async function refusal(owner: Owner, line: string): Promise<string> {
  const { exitCode, output } = await owner.run(line);
  assertEquals(exitCode, 1, output);
  return output;
}

async function deleteAlbum(owner: Owner): Promise<void> {
  fill(owner, { "Album/1.jpg": 30, "Album/2.jpg": 30, "video": 60, "Film/1": 30, "Film/2": 30 });
  await succeeds(owner, "put ~/Album");
  await succeeds(owner, "delete Album/ --yes");
}

for (const onDisk of [true, false]) {
  const [where, options] = [onDisk ? "on disk" : "in memory", { onDisk, server: { bytesMax } }];

  testAsOwner(`a deleted album outlasts a video, until the command in the refusal is run, ${where}`, async (owner) => {
    await deleteAlbum(owner);
    for (const path of ["~/video", "~/Film"]) {
      assertMatch(
        await refusal(owner, `put ${path}`),
        /601 kB of deleted files in "Album\/".*`ring purge Album\/ --deleted`/,
      );
    }
    assertStringIncludes(await succeeds(owner, "restore Album/ --deleted --dry-run"), "2 files to restore");
    await succeeds(owner, "purge Album/ --deleted --yes");
    await succeeds(owner, "put ~/video");
  }, options);

  testAsOwner(
    `the status tells of a refusal because of last copies, until they are purged, ${where}`,
    async (owner) => {
      const verdict = async () => (await owner.run("status")).output;
      fill(owner, { "note": 1, "huge": 120 });
      for (const line of ["put ~/note", "delete note"]) await succeeds(owner, line);
      await refusal(owner, "put ~/huge");
      assertStringIncludes(await verdict(), "All is well");
      await deleteAlbum(owner);
      await refusal(owner, "put ~/video");
      assertStringIncludes(await verdict(), "has refused an upload");
      await succeeds(owner, "purge Album/ --deleted --yes");
      assertStringIncludes(await verdict(), "All is well");
    },
    options,
  );

  testAsOwner(`overwritten files are protected until --older purges them, ${where}`, async (owner) => {
    for (let round = 0; round < 2; round++) {
      fill(owner, { "Photos/1.jpg": 20, "Photos/2.jpg": 20, "video": 50 });
      await succeeds(owner, "put ~/Photos");
    }
    const { value: last } = await owner.context().ask((client) => client.log().next());
    assertStringIncludes(await refusal(owner, "put ~/video"), "`ring purge Photos/ --older`");
    await assertRejects(() => owner.run("purge Photos/ --older"), Error, "add --yes");
    assertStringIncludes(await succeeds(owner, "purge Photos/ --older --yes"), "2 older versions (400 kB) purged");
    await succeeds(owner, "put ~/video");
    // Without the gaps, these files would look new, and the undo would delete them.
    await owner.run(`undo ${last?.id} --yes`).catch((error) => assert(error instanceof Error));
    assertEquals(await owner.names(), ["Photos/1.jpg", "Photos/2.jpg", "video"]);
  }, options);

  testAsOwner(`dumps that are overwritten or deleted first, and deploys, always fit, ${where}`, async (owner) => {
    for (let night = 0; night < 5; night++) {
      fill(owner, { "db/a.sql": 8, "db/b.sql": 8, "one.sql": 10, "again.sql": 10, [`site/${night}.js`]: 15 });
      owner.save({ "site/index.html": `${night}`, ...night > 0 && { [`site/${night - 1}.js`]: undefined } });
      if (night > 0) await succeeds(owner, "delete again.sql");
      for (const line of ["put ~/db", "put ~/one.sql", "put ~/again.sql", "sync ~/site/ --yes"]) {
        await succeeds(owner, line);
      }
    }
  }, options);
}

testAsOwner("--keep-at-least 0 turns the protection off", async (owner) => {
  await deleteAlbum(owner);
  await succeeds(owner, "put ~/video");
}, { server: { bytesMax, keepAtLeastMs: 0 } });

testAsOwner("the refusal names no folder that the client may not read", async (owner) => {
  await deleteAlbum(owner);
  owner.logIn(await owner.addKey({ name: "ben", read: [], write: ["Ben/"] }));
  const output = await refusal(owner, "put ~/video --to Ben/");
  assertStringIncludes(output, "protects recently deleted");
  assert(!output.includes("Album"), output);
}, { server: { bytesMax } });

testAsOwner("a small server evicts what a larger one protects, and lets that one restore it", async (owner) => {
  const { secret, ring } = owner;
  assert(secret !== undefined);
  ring.servers.push(
    await startServer({ ip, port: 0, secret, bytesMax: 100 * bytesMax, previous: ring.server().address }),
  );
  await untilAlive(ring.server().address, 2, secret);
  await deleteAlbum(owner);
  await eventually(async () => (await owner.run("put ~/video")).output.includes("2 copies"));
  await eventually(async () => (await owner.context().status()).largerServer === ring.server(1).address);
  await succeeds(owner, "delete video");
  assertStringIncludes(await succeeds(owner, "restore Album/ --deleted"), "2 files restored");
}, { onDisk: true, server: { bytesMax } });

testAsOwner("two servers of one size both refuse", async (owner) => {
  const { secret, ring } = owner;
  assert(secret !== undefined);
  ring.servers.push(await startServer({ ip, port: 0, secret, bytesMax, previous: ring.server().address }));
  await untilAlive(ring.server().address, 2, secret);
  await deleteAlbum(owner);
  for (const { address } of ring.servers) {
    owner.address = address;
    await refusal(owner, "put ~/video");
  }
}, { server: { bytesMax } });

testInDirectory("only a dismissal from before the upgrade leaves a folder unprotected", (folder) => {
  const dropped = acceptDropped(withDropped(undefined, { name: "dumps/1.sql", loss: "deleted", at: Date.now() }));
  const path = `${folder}/health.json`;
  Deno.writeTextFileSync(path, JSON.stringify({ since: [], ports: [], lost: [], dropped }));
  assertEquals(new HealthNotes(folder).rotating, ["dumps/"]);
  Deno.removeSync(path);
  Object.assign(new HealthNotes(folder), { dropped }).run();
  assertEquals(new HealthNotes(folder).rotating, []);
});
