/** Versions in a ring with little room: a new server gets all of them, and those that go early are reported. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { statusLines } from "../../../lib/cli/members/status.ts";
import { RingClient } from "../../../lib/client/client.ts";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { configureLog } from "../../../lib/runtime/log.ts";
import type { ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import type { Store } from "../../../lib/storage/store.ts";
import { first, withInsertion } from "../../storage/deltas/large_versions.ts";
import { bytesOf } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { FakeWebhook } from "../fake_webhook.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const permissions = needs("net", "read", "write");

async function connect(ring: Ring, index = 0) {
  const client = await RingClient.connect(ring.server(index).address, { timeoutMs: 60_000 });
  return Object.assign(client, { [Symbol.dispose]: () => client.close() });
}

/** The deleted files that a server reports as dropped. */
async function droppedAt(ring: Ring, index: number): Promise<readonly string[] | undefined> {
  using client = await connect(ring, index);
  const { id, health } = await client.status({ withHealth: true });
  return health?.problems.find(({ kind, server }) => kind === "dropped" && server === id)?.names;
}

/** Adds a server on disk to a ring. */
async function addServer(ring: Ring, options: Partial<ServerOptions>): Promise<void> {
  const directory = Deno.makeTempDirSync({ prefix: "ring-test-" });
  ring.directories.push(directory);
  const previous = ring.server(0).address;
  ring.servers.push(await startServer({ ip, port: 0, previous, dataDirectory: () => directory, ...options }));
}

Deno.test(
  "a new server with the same room gets all versions, and a purge removes them at once",
  permissions,
  async () => {
    const stores: Store[] = [];
    // There is room for the file and its differences, but not for a whole version.
    const server = {
      bytesMax: 1.5 * first.length,
      keepAtLeastMs: 0,
      onStore: (store: Store) => void stores.push(store),
    };
    await using ring = await Ring.start({ onDisk: true, server });
    using client = await connect(ring);
    let body = first;
    for (let count = 0; count < 5; count++) {
      body = withInsertion(body, count * 800_000);
      await client.put("disk.img", { size: body.length, body });
      await stores[0]?.compact();
    }
    await addServer(ring, server);
    const [old, added] = stores;
    assert(old !== undefined && added !== undefined);
    await eventually(() => added.versions({ limit: 9 }).length === 4 && added.versionBytes === old.versionBytes, {
      what: "four differences at the new server",
    });
    assertEquals(added.versions({ limit: 9 }), old.versions({ limit: 9 }));
    await client.purge("disk.img");
    await eventually(() => ring.bodies(1).kept.length === 0, { what: "the bodies to be gone" });
    assertEquals([added.removals.countOf("purge").versions, added.removals.countOf("room").versions], [4, 0]);
  },
);

Deno.test("a dropped version is a line in the status, and a dropped deleted file a message", permissions, async () => {
  await using webhook = new FakeWebhook();
  const lines: string[] = [];
  configureLog({ verbose: false, format: "json" });
  using _ = replaceMethod(console, "error", () => (line) => void lines.push(JSON.parse(line).message));
  const notify = { url: webhook.url, lookMs: 5, settleMs: 5 };
  await using ring = await Ring.start({ onDisk: true, server: { bytesMax: 100_000, keepAtLeastMs: 0, notify } });
  // This one has no webhook.
  await addServer(ring, { bytesMax: 100_000, keepAtLeastMs: 0 });
  await eventually(() => webhook.tests.length === 1, { what: "the test message" });
  using client = await connect(ring);
  for (let seed = 1; seed <= 4; seed++) {
    await client.put("a", { size: 40_000, body: bytesOf(40_000, seed) });
  }
  const status = statusLines(await client.status()).join("\n");
  assertMatch(status, /^dropped {2}2 older versions \(80 kB\) early to free disk space, the last on \d/m);
  await eventually(() => lines.some((line) => /Evicted \d older versions? of files early/.test(line)), {
    what: "a line in the log",
  });
  assertEquals(await droppedAt(ring, 0), undefined);
  await client.delete("a");
  await client.put("b", { size: 90_000, body: bytesOf(90_000) });
  assertEquals(await droppedAt(ring, 0), ["a"]);
  const countOf = (index: number) =>
    webhook.texts.join("\n").split(`${ring.server(index).address} has evicted 1 deleted file`).length - 1;
  await eventually(() => countOf(0) > 0 && countOf(1) > 0, { what: "a message about each server" });
  assertEquals([countOf(0), countOf(1)], [1, 1]);
  assert(!webhook.texts.join().includes("older versions"));
});

Deno.test("a restarted and a new server know which files have lost versions", permissions, async () => {
  const stores: Store[] = [];
  const server = { bytesMax: 100_000, keepAtLeastMs: 0, onStore: (store: Store) => void stores.push(store) };
  await using ring = await Ring.start({ size: 2, onDisk: true, server });
  using client = await connect(ring);
  await eventually(() => stores[1]?.versionsFrom === stores[0]?.versionsFrom, { what: "the second server's history" });
  await client.put("photo", { size: 40_000, body: bytesOf(40_000) });
  await client.delete("photo");
  const deletedAt = stampMillis((await client.newestVersion("photo"))?.stamp ?? "");
  for (const seed of [11, 12, 13]) await client.put("dump", { size: 40_000, body: bytesOf(40_000, seed) });
  assertEquals(await droppedAt(ring, 1), ["photo"]);
  await ring.server(1).stop();
  for (const seed of [14, 15]) await client.put("dump", { size: 40_000, body: bytesOf(40_000, seed) });
  ring.servers[1] = await startServer({ ip, port: 0, dataDirectory: () => ring.directories[1] ?? "", ...server });
  await untilAlive(ring.server(1).address, 2);
  const untilGapsAreKnown = async (store: Store | undefined) => {
    assert(store);
    const isKnown = () =>
      store.retention.mayLack(stores[0]?.versionsFrom ?? Infinity, "dump") &&
      !store.retention.mayLack(deletedAt, "page");
    await eventually(isKnown, { what: "gaps of single files" });
    assert(store.retention.mayLack(deletedAt, "photo"));
  };
  await untilGapsAreKnown(stores[2]);
  // A server that is still catching up would tell the new one only its earlier gaps.
  await addServer(ring, server);
  await untilGapsAreKnown(stores[3]);
  assertEquals(await droppedAt(ring, 1), ["photo"]);
});
