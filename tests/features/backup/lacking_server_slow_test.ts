/** Backups from a server that lacks files. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { cpSync } from "node:fs";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { PrivateDue } from "../../../lib/ring/repair/private_due.ts";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { makeBackup } from "../../../lib/features/backup/backup.ts";
import { readBackupList } from "../../../lib/sync/folder/backup_list.ts";
import { listBackups } from "../../../lib/features/backup/kept_backups.ts";
import { exists } from "../../../lib/sync/folder/write_file.ts";
import { Owner, testWithoutSite } from "../../cli/owner.ts";
import { untilOneIsRefused } from "../../server/access/club.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip, Ring, untilAlive } from "../../server/ring.ts";
import { eventually } from "../../support/eventually.ts";

/** Servers with data in the owner's folder. The commands go to the one that was started last. */
class Servers implements AsyncDisposable {
  readonly #running = new Map<string, RunningServer>();

  constructor(readonly owner: Owner) {}

  async start(name: string, options: Partial<ServerOptions> = {}): Promise<RunningServer> {
    const { secret } = this.owner;
    const dataDirectory = () => this.owner.path(name);
    const server = await startServer({ ip, port: 0, dataDirectory, ...(secret && { secret }), ...options });
    this.#running.set(name, server);
    this.owner.address = server.address;
    return server;
  }

  async stop(name: string): Promise<void> {
    await this.#running.get(name)?.stop();
    this.#running.delete(name);
  }

  /** Copies the data of the lone server `a` to `old`. */
  async copyDisk(): Promise<void> {
    await this.stop("a");
    cpSync(this.owner.path("a"), this.owner.path("old"), { recursive: true });
    await this.start("a");
  }

  async returnToOldDisk(): Promise<void> {
    await this.stop("a");
    await this.start("old");
  }

  /** Waits until the server of the commands is the only one that is alive. */
  async untilAlone(): Promise<void> {
    await eventually(async () => {
      const { members, id } = await this.owner.context().status();
      return members.every((member) => (member.status === "alive") === (member.id === id));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of [...this.#running.keys()]) await this.stop(name);
  }
}

function testWithServers(name: string, body: (owner: Owner, servers: Servers) => Promise<void>): void {
  testWithoutSite(name, async (owner) => {
    await using servers = new Servers(owner);
    await body(owner, servers);
  });
}

async function put(owner: Owner, texts: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(texts)) {
    const body = new TextEncoder().encode(text);
    await owner.context().ask((client) => client.put(name, { size: body.length, body }));
  }
}

/** The files of a backup, or of the newest one in a folder. */
async function textsIn(owner: Owner, name: string): Promise<Record<string, string>> {
  const folder = listBackups(owner.path(name)).at(-1) ?? owner.path(name);
  const files = (await readBackupList(folder) ?? []).filter(({ text }) => text === undefined);
  return Object.fromEntries(files.map(({ name, path }) => [name, Deno.readTextFileSync(`${folder}/${path}`)]));
}

/** Restores a backup into a new ring, and checks who can read its files. */
async function assertRestored(owner: Owner, expected: Parameters<Owner["assertFiles"]>[0]): Promise<void> {
  await using ring = await Ring.start({
    server: { ...(owner.secret && { secret: owner.secret }), web: { ip, port: 0 } },
  });
  const heir = new Owner(ring, owner.home, owner.secret);
  assertEquals((await heir.run("restore / --from ~/b")).exitCode, 0);
  await heir.assertFiles(expected);
}

/** Lets a server with room for small files only join, and waits until it knows how many it lacks. */
async function joinFull(owner: Owner, servers: Servers, previous: string): Promise<void> {
  await servers.start("full", { previous, bytesMax: 500 });
  await untilOneIsRefused(owner);
}

const large = "x".repeat(1000);

testWithServers(
  "a backup keeps what a full server lacks, also after a restart, forget and gc",
  async (owner, servers) => {
    const { address } = await servers.start("a");
    await put(owner, { large, deleted: "1", changed: "1", same: "1" });
    await owner.run("backup ~/b --keep 1");
    await joinFull(owner, servers, address);
    await servers.stop("a");
    await servers.untilAlone();
    await owner.run("delete deleted");
    await put(owner, { changed: "2" });
    const planned = await owner.run("backup ~/b --keep 1 --dry-run");
    assertEquals(planned.json.kept, ["large"]);
    const { exitCode, output } = await owner.run("backup ~/b --keep 1 --yes");
    assertEquals([exitCode, listBackups(owner.path("b")).length], [0, 1]);
    assertMatch(
      output,
      /^The backup keeps 1 file .*: "large".*\n.*1 deleted, 1 unchanged, 1 kept/m,
    );
    assertMatch((await owner.run("status")).output, /^backup .*: last complete [^;]*$/m);
    await servers.stop("full");
    await servers.start("full");
    await owner.run(`forget ${address} --yes`);
    await owner.run("gc");
    await owner.run("backup ~/b --keep 1");
    assertEquals(await textsIn(owner, "b"), { large, changed: "2", same: "1" });
    await owner.run("restore / --from ~/b");
    assertMatch(
      (await owner.run("backup ~/b --keep 1")).output,
      /^deleted the backup \S+\n\S+: 0 new or changed \(0 B\), 0 deleted, 3 unchanged; 1 older backup deleted\n$/,
    );
  },
);

for (const name of ["moved", "large"]) {
  const knowledge = name === "moved" ? "its new name" : "only its tombstone";
  testWithServers(`a backup keeps a moved file if the server has ${knowledge}`, async (owner, servers) => {
    using _ = name === "moved" ? undefined : replaceMethod(PrivateDue.prototype, "hasSpaceFor", () => () => false);
    const { address } = await servers.start("a");
    await put(owner, { large });
    await owner.run("backup ~/b");
    await moveFiles(owner.context(), { from: "large", to: "moved" });
    await joinFull(owner, servers, address);
    await servers.stop("a");
    await servers.untilAlone();
    await owner.run("backup ~/b");
    assertEquals(await textsIn(owner, "b"), { [name]: large });
  });
}

testWithServers(
  "a healthy ring follows a deletion after gc without a word, also at a new server",
  async (owner, servers) => {
    const { address } = await servers.start("a");
    await put(owner, { a: "1", b: "1", c: "1" });
    await owner.run("backup ~/b");
    await owner.run("delete a");
    await owner.run("gc");
    await untilAlive((await servers.start("new", { previous: address })).address, 2, owner.secret);
    await servers.stop("a");
    assertMatch((await owner.run("backup ~/b")).output, /^\S+: 0 new or changed \(0 B\), 1 deleted, 2 unchanged\n$/);
    // After a restart it cannot know what the other one has done meanwhile.
    await servers.stop("new");
    await servers.start("new");
    await owner.run("delete b");
    assertMatch((await owner.run("backup ~/b")).output, /^\S+ has not caught up with .*\n.*1 deleted, 1 unchanged\n$/);
    await owner.run(`forget ${address} --yes`);
    assertMatch((await owner.run("backup ~/b")).output, /^\S+: 0 new/);
  },
);

for (
  const [title, flags, canLink] of [["", "", true], [", with --keep and no hard links", " --keep 1", false]] as const
) {
  testWithServers(`a backup loses nothing to a lone server on an old disk${title}`, async (owner, servers) => {
    using _ = canLink ? undefined : replaceMethod(Deno, "linkSync", () => () => {
      throw new Error("Function not implemented (os error 38)");
    });
    await servers.start("a");
    await put(owner, { "changed": "1", "docs/a": "1", "closed": "1", "deleted": "1", "open": "1" });
    await servers.copyDisk();
    await put(owner, { changed: "2", about: "2" });
    await owner.set("private docs/ closed");
    await owner.mark("empty/");
    await owner.run(`backup ~/b${flags}`);
    await servers.returnToOldDisk();
    await owner.run("delete deleted");
    await put(owner, { "about/us": "3" });
    const texts = { "about": "2", "about/us": "3", "changed": "2", "closed": "1", "docs/a": "1", "open": "1" };
    for (const _ of ["before gc", "after gc"]) {
      assertEquals((await owner.run(`backup ~/b${flags}`)).json.kept, ["about", "changed", "closed"]);
      assertEquals(await textsIn(owner, "b"), texts);
      await owner.run("gc");
    }
    const folder = listBackups(owner.path("b")).at(-1) ?? owner.path("b");
    assert(exists(`${folder}/empty`));
    assertMatch(Deno.readTextFileSync(`${folder}/.ringprivate`), /closed\n.*docs\/\n/);
    Deno.removeSync(`${folder}/about.file`);
    assertEquals((await owner.run(`backup ~/b${flags}`)).json.kept, ["changed", "closed"]);
    await assertRestored(owner, { private: ["closed", "docs/a"], public: ["about/us", "changed", "open"] });
  });
}

testWithServers("a backup keeps the privacy of the whole ring, and follows a newer one", async (owner, servers) => {
  await servers.start("a");
  await put(owner, { "docs/a": "1", "www/a": "1" });
  await owner.set("private /");
  await owner.set("public docs/");
  await servers.copyDisk();
  await owner.set("private /");
  await owner.set("public www/");
  await owner.run("backup ~/b");
  await servers.returnToOldDisk();
  await owner.run("backup ~/b");
  await assertRestored(owner, { private: ["docs/a"], public: ["www/a"] });
  await owner.set("public /");
  await owner.run("backup ~/b");
  await assertRestored(owner, { public: ["docs/a", "www/a"] });
});

testWithServers("a kept file stays closed if its password or its private folder is deleted", async (owner, servers) => {
  await servers.start("a");
  await put(owner, { "club/_headers": "/*\n  Basic-Auth: u:pw\n", "docs/a": "1", "open": "1" });
  await owner.mark("docs/");
  await servers.copyDisk();
  await put(owner, { "club/new": "2", "docs/new": "2" });
  await owner.run("backup ~/b");
  await servers.returnToOldDisk();
  await owner.run("delete club/ docs/ --yes");
  await owner.run("backup ~/b");
  await assertRestored(owner, { private: ["club/new", "docs/new"], public: ["open"] });
});

testWithServers("a backup loses nothing if another server answers after the listing", async (owner, servers) => {
  await servers.start("a");
  await put(owner, { older: "1" });
  await servers.copyDisk();
  await put(owner, { older: "2", absent: "2" });
  await owner.run("backup ~/b");
  await put(owner, { older: "3", absent: "3" });
  const context = owner.context();
  const ask = context.ask.bind(context);
  context.ask = async (request) => {
    context.ask = ask;
    const listed = await ask(request);
    await servers.returnToOldDisk();
    context.useServers([owner.address ?? ""]);
    return listed;
  };
  const tally = { files: [], fail: (_: unknown, error: unknown) => assertEquals(error, undefined) };
  await makeBackup(context, { folder: owner.path("b"), keep: undefined, yes: false, tally });
  assertEquals(await textsIn(owner, "b"), { older: "2", absent: "2" });
  await assertRestored(owner, { public: ["absent", "older"] });
});

testWithServers("the backup of an earlier release, without stamps, is safe, too", async (owner, servers) => {
  await servers.start("a");
  await put(owner, { changed: "1", deleted: "1" });
  await servers.copyDisk();
  await put(owner, { changed: "2", added: "2" });
  await owner.run("backup ~/b");
  const list = owner.path("b/.ringbackup");
  Deno.writeTextFileSync(list, Deno.readTextFileSync(list).replaceAll(/"stamp":"[^"]+",/g, ""));
  await servers.returnToOldDisk();
  await owner.run("delete deleted");
  await owner.run("backup ~/b");
  assertEquals(await textsIn(owner, "b"), { changed: "2", added: "2" });
});
