/** Ten times the files cost a server about ten times the work, and it does that work in short turns. */
import { assert, assertEquals } from "@std/assert";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { RingClient } from "../../../lib/client/client.ts";
import type { ListedFile } from "../../../lib/protocol/requests.ts";
import { packedFilesMax } from "../../../lib/ring/file_record.ts";
import { startServer } from "../../../lib/server/server.ts";
import type { Store } from "../../../lib/storage/store.ts";
import { Owner } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { type Work, WorkCounter } from "../counted_work.ts";
import { ip, Ring } from "../ring.ts";

const [few, many] = [2000, 20_000];

/** The most rows in one turn of the event loop: fewer than the folder has files. They take about 0.1 s. */
const turnRowsMax = 8000;

/** On a slow machine, work in the background may go through all records and versions during a short task. */
const backgroundRowsMax = 3 * many;

const timeoutMs = 300_000;

/** Stores small files: half of them in `docs/`, a twentieth in `old/`, and the others in `photos/`. */
async function upload(client: RingClient, count: number): Promise<void> {
  const lines: ListedFile[] = [];
  for (let first = 0; first < count; first += packedFilesMax) {
    const files = Array.from({ length: Math.min(packedFilesMax, count - first) }, (_, index) => {
      const n = first + index;
      const name = `${n % 2 === 1 ? "docs" : n % 20 === 0 ? "old" : "photos"}/${Math.floor(n / 14)}/${n}.txt`;
      return { name, body: new TextEncoder().encode(`text ${n}`) };
    });
    const kept = await client.putPack(files);
    for (const [index, { name, body }] of files.entries()) {
      const { sha256 = "", contentType = "", modified = 0 } = kept[index] ?? {};
      lines.push({ name, replaces: "", sha256, size: body.length, contentType, modified });
    }
  }
  await client.change(lines);
}

/** Does each task in a new ring with so many files, and returns the work of the servers for it. */
async function measure(count: number): Promise<ReadonlyMap<string, Work>> {
  using counter = new WorkCounter();
  const stores: Store[] = [];
  // The scrub in the background would add its work to that of the tasks.
  const server = { scrubIntervalMs: 2 * timeoutMs, onStore: (store: Store) => stores.push(store) };
  await using ring = await Ring.start({ onDisk: true, server });
  const owner = new Owner(ring, "", undefined);
  using stack = new DisposableStack();
  const connect = async (index: number) =>
    stack.adopt(await RingClient.connect(ring.server(index).address, { timeoutMs }), (client) => client.close());
  const client = await connect(0);
  const countFiles = async () => (await client.status()).files;
  const join = async () => {
    const directory = Deno.makeTempDirSync({ prefix: "ring-test-" });
    ring.directories.push(directory);
    const previous = ring.server().address;
    ring.servers.push(await startServer({ ...server, ip, port: 0, previous, dataDirectory: () => directory }));
    const joined = await connect(1);
    // A server refuses to list versions until it has all files and versions.
    const hasAll = () => Array.fromAsync(joined.versions("docs/0/1.txt")).then(({ length }) => length > 0, () => false);
    await eventually(hasAll, { withinMs: timeoutMs });
    assertEquals((await joined.status()).digest, (await client.status()).digest);
  };
  const tasks = [
    ["upload", () => upload(client, count), count],
    ["delete", () => owner.run("delete docs/ --yes"), count / 2],
    ["undo", () => owner.run("undo --yes"), count],
    ["scrub", async () => assertEquals((await client.verify()).damaged, []), count],
    ["rename", () => moveFiles(owner.context(), { from: "docs/", to: "papers/" }), count],
    ["purge", () => owner.run("purge old/ --yes"), count - count / 20],
    ["join", join, count - count / 20],
  ] as const;
  const found = new Map<string, Work>();
  for (const [name, task, files] of tasks) {
    found.set(
      name,
      await counter.of(async () => {
        await task();
        await eventually(() => stores.every((store) => store.unfinishedChange === undefined), { withinMs: timeoutMs });
      }),
    );
    assertEquals(await countFiles(), files, name);
  }
  return found;
}

Deno.test(
  "the work of a server grows with its files, and its turns do not",
  needs("net", "read", "write", "env"),
  async () => {
    const [small, large] = [await measure(few), await measure(many)];
    for (const [name, work] of large) {
      const before = small.get(name) ?? work;
      const text = `${name}: ${JSON.stringify(before)} with ${few} files, ${JSON.stringify(work)} with ${many}`;
      // Only the small ring fits into the caches. Work that grows with the square would be ten times as much.
      assert(work.rows > 0 && work.rows <= 2 * before.rows * many / few + backgroundRowsMax, text);
      assert(work.turnRows <= turnRowsMax, text);
      assertEquals(work.rebuiltIndexes, 0, text);
      // Only the list of a change is large enough for a file.
      assert(work.files <= 4, text);
    }
  },
);
