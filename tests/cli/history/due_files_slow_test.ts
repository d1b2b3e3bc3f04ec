/** The past at a full server that is alone: no older content comes back in the place of a file that it lacks. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { describeFailure } from "../../../lib/cli/failure.ts";
import type { RunningServer } from "../../../lib/server/options.ts";
import { atPage } from "../../server/access/site_ring.ts";
import { checkIntervalMs, startSecond } from "../../server/access/club.ts";
import { untilAlive } from "../../server/ring.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { eventually } from "../../support/eventually.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const options = { onDisk: true, server: { checkIntervalMs } };
const small = { bytesMax: 100_000, siteReserveBytes: 0 };

/** A content for which the small server has no space. */
function large(text: string): string {
  return text.padEnd(200_000);
}

/** Uploads files in one command, and returns its ID. */
async function put(owner: Owner, files: Readonly<Record<string, string>>): Promise<string> {
  const folder = crypto.randomUUID();
  owner.save(Object.fromEntries(Object.entries(files).map(([name, text]) => [`${folder}/${name}`, text])));
  await owner.run(`put ~/${folder}/`);
  return await lastCommand(owner);
}

async function lastCommand(owner: Owner): Promise<string> {
  const [last] = await owner.context().ask((client) => Array.fromAsync(client.log({ limit: 1 })));
  return last?.id ?? "";
}

/** Lets a small server join. Its quota alone would not keep the staged contents away. */
async function joinSmall(owner: Owner): Promise<SmallDisk> {
  const { address } = await startSecond(owner, { previous: owner.ring.server().address, ...small });
  await untilAlive(address, 2, owner.secret);
  return new SmallDisk(owner.path("second"), { freeBytes: 150_000, isReported: true });
}

async function useAlone(owner: Owner, server: RunningServer): Promise<void> {
  owner.address = server.address;
  await eventually(async () => {
    const { members, lacksVersions } = await owner.context().status();
    return !lacksVersions && members.map(({ status }) => status === "alive").join() === "true,false";
  });
}

/** Stops the first server. The owner goes on at the small one. */
async function leaveAlone(owner: Owner): Promise<void> {
  await owner.ring.server().stop();
  await useAlone(owner, owner.ring.server(1));
}

async function restart(owner: Owner): Promise<void> {
  await owner.ring.server(1).stop();
  await useAlone(owner, await startSecond(owner, small));
}

/** Starts the first server again. The owner goes on there. */
async function returnHome(owner: Owner): Promise<void> {
  const second = owner.ring.server(1);
  const home = await startSecond(owner, {
    previous: second.address,
    dataDirectory: () => owner.ring.directories[0] ?? "",
  });
  owner.ring.servers.splice(0, 2, home, second);
  owner.address = home.address;
  await untilAlive(home.address, 2, owner.secret);
}

/** The output of a command, or its error. */
function outputOf(owner: Owner, line: string): Promise<string> {
  return owner.run(line).then(({ output }) => output, (error) => describeFailure(error).message);
}

async function textOf(owner: Owner, name: string): Promise<string> {
  const { status, text } = await atPage(owner, `GET /${name}`);
  return status === 200 ? text.trim() : String(status);
}

function versionsOf(owner: Owner, name: string) {
  return owner.context().ask((client) => Array.fromAsync(client.versions(name)));
}

testAsOwner("no undo or restore replaces a due file, and those of stored files work", async (owner) => {
  using _ = await joinSmall(owner);
  const first = await put(owner, { "docs/a.txt": "old", "notes/n.txt": "one", "notes/gone.txt": "gone" });
  const before = new Date().toISOString();
  const note = await put(owner, { "notes/n.txt": "two" });
  await owner.run("delete notes/gone.txt");
  const edit = await put(owner, { "docs/a.txt": large("new") });
  await leaveAlone(owner);
  assertMatch(await outputOf(owner, "undo"), /lacks files of the last command/);
  assertMatch(await outputOf(owner, `undo ${edit}`), /lacks files of this command/);
  for (const place of ["docs/", "docs/a.txt", "/"]) {
    assertMatch(await outputOf(owner, `restore ${place} --at ${before}`), /lacks the later changes/);
  }
  const [due, old] = await versionsOf(owner, "docs/a.txt");
  for (const query of [`name=docs/a.txt&stamp=${old?.stamp}`, `name=docs/a.txt&stamp=${due?.stamp}`]) {
    assertMatch((await atPage(owner, `POST /_ring/restore?${query}`)).text, /lacks the newest version/);
  }
  assertMatch(await outputOf(owner, `get docs/a.txt --at ${new Date().toISOString()}`), /can be reached/);
  assertEquals((await atPage(owner, `POST /_ring/undo?id=${edit}`)).status, 409);
  assertMatch(await outputOf(owner, `undo ${first} --dry-run`), /"docs\/a.txt" stays as it is/);
  assertEquals(await textOf(owner, "docs/a.txt"), "503");

  assertMatch(await outputOf(owner, "restore notes/ --deleted"), /1 file restored/);
  assertMatch(await outputOf(owner, `undo ${note}`), /1 file restored/);
  await put(owner, { "notes/n.txt": "three" });
  assertMatch(await outputOf(owner, "undo"), /1 file restored/);
  await put(owner, { "notes/n.txt": "four" });
  assertMatch(await outputOf(owner, `restore notes/ --at ${before}`), /1 file restored/);
  assertEquals([await textOf(owner, "notes/n.txt"), await textOf(owner, "notes/gone.txt")], ["one", "gone"]);
}, options);

testAsOwner("the due files of a mirror do not block an undo", async (owner) => {
  using _ = await joinSmall(owner);
  owner.save({ "Album/a.txt": "a" });
  await owner.mirrorOnce("~/Album --to /");
  await put(owner, { "notes/n.txt": "one" });
  owner.save({ "Album/film.mp4": large("film") });
  await owner.mirrorOnce("~/Album --to /");
  await leaveAlone(owner);
  assertMatch(await outputOf(owner, "undo --yes"), /1 file deleted/);
}, options);

for (const ending of ["delete docs/a.txt", "delete docs/ --yes", "put"]) {
  testAsOwner(`the content before a due file does not come back after ring ${ending}`, async (owner) => {
    using _ = await joinSmall(owner);
    await put(owner, { "docs/a.txt": "old", "docs/b.txt": "stored", "notes/n.txt": "one" });
    await put(owner, { "docs/a.txt": large("new") });
    await leaveAlone(owner);
    const before = new Date().toISOString();
    if (ending === "put") await put(owner, { "docs/a.txt": "mine" });
    else assertEquals((await owner.run(ending)).exitCode, 0);
    const [id, expected] = [await lastCommand(owner), ending === "put" ? "mine" : "404"];
    for (const isRestarted of [false, true]) {
      if (isRestarted) await restart(owner);
      assertMatch(await outputOf(owner, `undo ${id}`), /"docs\/a.txt" cannot be restored/);
      await outputOf(owner, `restore docs/a.txt --at ${before}`);
      await outputOf(owner, `restore docs/ --at ${before}`);
      await outputOf(owner, "restore docs/a.txt --deleted");
      await outputOf(owner, "restore docs/ --deleted");
      for (const action of [`undo?id=${id}`, `restore?folder=docs/&at=${before}`, "undelete?name=docs/"]) {
        assertEquals((await atPage(owner, `POST /_ring/${action}`)).status, 200, action);
      }
      assertNotMatch((await atPage(owner, "GET /_ring/deleted.json")).text, /a\.txt/);
      assertEquals([await textOf(owner, "docs/a.txt"), await textOf(owner, "docs/b.txt")], [expected, "stored"]);
    }
    await returnHome(owner);
    assertEquals(await textOf(owner, "docs/a.txt"), expected);
    await eventually(async () => /1 file restored/.test(await outputOf(owner, `restore docs/a.txt --at ${before}`)));
    assertEquals(await textOf(owner, "docs/a.txt"), "new");
  }, options);
}

testAsOwner("a server that gets the skipped version later can restore both contents", async (owner) => {
  using disk = await joinSmall(owner);
  await put(owner, { "docs/a.txt": "old", "docs/b.txt": "b", "docs/c.txt": "c" });
  const before = new Date().toISOString();
  await put(owner, { "docs/a.txt": large("new") });
  await leaveAlone(owner);
  await owner.run("delete docs/a.txt");
  disk.freeBytes = 1e9;
  await owner.ring.server(1).stop();
  const second = await startSecond(owner, {});
  await returnHome(owner);
  owner.address = second.address;
  await eventually(async () => /1 file restored/.test(await outputOf(owner, "restore docs/a.txt --deleted")));
  assertEquals(await textOf(owner, "docs/a.txt"), "new");
  await owner.run(`restore docs/a.txt --at ${before}`);
  assertEquals(await textOf(owner, "docs/a.txt"), "old");
}, options);

testAsOwner("the trash does not bring back an earlier file in the place of a deleted due one", async (owner) => {
  using _ = await joinSmall(owner);
  await put(owner, { "docs/scan.pdf": "earlier", "docs/b.txt": "b", "docs/c.txt": "c" });
  await owner.run("delete docs/scan.pdf");
  await put(owner, { "docs/scan.pdf": large("later") });
  await leaveAlone(owner);
  await owner.run("delete docs/scan.pdf");
  await outputOf(owner, "restore docs/ --deleted");
  assertEquals(await textOf(owner, "docs/scan.pdf"), "404");
}, options);

testAsOwner("deletions and purges take due files along, also at their holder", async (owner) => {
  using _ = await joinSmall(owner);
  const names = ["deleted.mp4", "purged.mp4", "deleted/new.mp4", "deleted/a.txt", "purged/new.mp4", "purged/a.txt"];
  await put(owner, { "deleted/a.txt": "old", "purged/a.txt": "old", "purged/b.txt": "b", "kept.txt": "kept" });
  await put(owner, Object.fromEntries(names.map((name) => [name, large(name)])));
  await leaveAlone(owner);
  await restart(owner);
  for (const line of ["delete deleted.mp4", "delete deleted/ --yes", "purge purged.mp4", "purge purged/ --yes"]) {
    assertEquals((await owner.run(line)).exitCode, 0, line);
  }
  assertMatch(await outputOf(owner, "purge / --deleted --yes"), /is down/);
  assertEquals(await owner.names(), ["kept.txt"]);
  await returnHome(owner);
  assertEquals(await owner.names(), ["kept.txt"]);
  const hasContent = async (name: string) => (await versionsOf(owner, name)).some(({ deleted }) => !deleted);
  for (const name of names) assertEquals(await hasContent(name), name.startsWith("deleted"), name);
  await owner.run("purge / --deleted --yes");
  for (const server of owner.ring.servers) {
    owner.address = server.address;
    for (const name of names) assert(!await hasContent(name), name);
  }
}, options);

testAsOwner("a due file is no copy, and no damaged file", async (owner) => {
  using _ = await joinSmall(owner);
  await put(owner, { "a.txt": "old" });
  await put(owner, { "a.txt": large("a"), "b.txt": large("b") });
  assertMatch(await outputOf(owner, "gc"), /do not all have the same files/);
  assertMatch(await outputOf(owner, "leave"), /only copy of about 2 files/);
  await leaveAlone(owner);
  const verified = await outputOf(owner, "verify");
  assertMatch(verified, /no damage/);
  assertNotMatch(verified, /has lost|the same files\.|All is well/);
  assertMatch(await outputOf(owner, `forget ${owner.ring.server().address} --yes`), /2 files are missing that only/);
  assertNotMatch(await outputOf(owner, "verify"), /has lost/);
}, options);
