/** Deleted photos on small disks: a refused folder, previews and a smaller new server cost none of them. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { randomBytes } from "node:crypto";
import type { Store } from "../../../lib/storage/store.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { eventually } from "../../support/eventually.ts";
import { fill, visit } from "../access/site_ring.ts";
import { untilAlive } from "../ring.ts";
import { checkIntervalMs, startSecond } from "../access/club.ts";

const options = { onDisk: true, server: { checkIntervalMs } };
const fileBytes = 200_000;
const photoCount = 5;

/** So many files with random content, which cannot become differences. */
function filesIn(folder: string, count: number): Record<string, string> {
  const contentOf = () => randomBytes(fileBytes / 2).toString("hex");
  return Object.fromEntries(Array.from({ length: count }, (_, index) => [`${folder}${index}.jpg`, contentOf()]));
}

async function addAndDeletePhotos(owner: Owner): Promise<void> {
  await fill(owner, filesIn("photos/", photoCount));
  await owner.run("delete photos/ --yes");
}

/** Lets a second server join. Returns its store. */
async function joinSecond(owner: Owner, more: { readonly bytesMax?: number } = {}): Promise<Store> {
  const { promise, resolve: onStore } = Promise.withResolvers<Store>();
  const { address } = await startSecond(owner, { previous: owner.ring.server().address, onStore, ...more });
  await untilAlive(address, 2, owner.secret);
  return await promise;
}

function countPhotos(store: Store): number {
  return store.versions({ prefix: "photos/", limit: 99 }).filter(({ sha256 }) => store.hasBody(sha256)).length;
}

function limit(directory: string | undefined, files: number): Disposable {
  return new SmallDisk(directory ?? "", { freeBytes: files * fileBytes, isReported: true });
}

testAsOwner("a folder that the ring refuses costs the smaller server no deleted photo", async (owner) => {
  const second = await joinSecond(owner);
  await addAndDeletePhotos(owner);
  using _first = limit(owner.ring.directories[0], 12);
  using _second = limit(owner.path("second"), 2);
  owner.save({ ...filesIn("huge/", 30), ...filesIn("large/", 10) });
  for (const line of ["put ~/huge", "put ~/huge", "sync ~/huge/ --to huge/"]) {
    assertMatch((await owner.run(line)).output, /Nothing was changed/);
    assertEquals(countPhotos(second), photoCount, line);
  }
  assertEquals((await owner.run("put ~/large")).exitCode, 0);
  assertEquals((await owner.names()).length, 10);
}, options);

testAsOwner("a new preview evicts the oldest one, and no deleted photo", async (owner) => {
  const second = await joinSecond(owner);
  await addAndDeletePhotos(owner);
  using _first = limit(owner.ring.directories[0], 11);
  using _second = limit(owner.path("second"), 11);
  const [ids, addresses]: [string[], string[]] = [[], []];
  while (ids.length < 4) {
    owner.save({ ...filesIn("site/", 3), "site/index.html": `${ids.length}` });
    const { output } = await owner.run("sync ~/site/ --preview");
    ids.push(/ring publish (\w+)/.exec(output)?.[1] ?? output);
    addresses.push(/\/_ring\/preview\/\S+/.exec(output)?.[0] ?? output);
  }
  await visit(owner.ring.server(1), addresses[0] ?? "");
  assertEquals(countPhotos(second), photoCount);
  await assertRejects(() => owner.run(`publish ${ids[0]}`), Error, "evicted to free disk space for newer ones");
  assertEquals((await owner.run(`publish ${ids[2]}`)).exitCode, 0);
  assertMatch((await owner.run("restore photos/ --deleted")).output, /5 files/);
}, options);

testAsOwner("a smaller new server takes the deleted photos before newer dumps", async (owner) => {
  await addAndDeletePhotos(owner);
  for (let day = 0; day < 10; day++) await fill(owner, filesIn("dump", 1));
  const second = await joinSecond(owner, { bytesMax: 9 * fileBytes });
  await eventually(() => countPhotos(second) === photoCount, { what: "the deleted photos" });
  assert(second.versions({ prefix: "dump", limit: 99 }).length < 9);
}, options);

testAsOwner("a file that only a preview has can be purged", async (owner) => {
  owner.save({ "site/index.html": "home", "site/secret.html": "secret" });
  await owner.run("sync ~/site/ --preview");
  assertMatch((await owner.run("purge www/secret.html")).output, /^purged www\/secret.html/);
  await assertRejects(() => owner.run("purge www/never.html"), Error, "no such file");
});

testAsOwner("a mirror gets an edit and a deletion through a full server", async (owner) => {
  await joinSecond(owner, { bytesMax: fileBytes / 2 });
  await fill(owner, { "docs/edited.txt": "old", "docs/deleted.txt": "old" });
  const { address } = owner.ring.server(1);
  const mirrorAtFull = () => {
    owner.address = address;
    return owner.mirrorOnce("~/docs --to docs/").finally(() => owner.address = undefined);
  };
  Deno.mkdirSync(owner.path("docs"));
  await mirrorAtFull();
  await fill(owner, { ...filesIn("film", 1), "docs/edited.txt": "new" });
  await owner.run("delete docs/deleted.txt");
  await mirrorAtFull();
  const names = [...Deno.readDirSync(owner.path("docs"))].filter(({ isFile }) => isFile).map(({ name }) => name);
  assertEquals([names, Deno.readTextFileSync(owner.path("docs/edited.txt"))], [["edited.txt"], "new"]);
}, options);
