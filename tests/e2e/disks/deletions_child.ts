/**
 * Lets another program fill the given small file system to the last byte, and throws unless two servers on it still
 * start, delete and undo, and drop nothing for that. `full_disk_test.ts` runs this program if it may mount file
 * systems.
 */
import { assert, assertEquals, assertThrows } from "@std/assert";
import { randomBytes } from "node:crypto";
import { startServer } from "../../../lib/server/server.ts";
import type { Store } from "../../../lib/storage/store.ts";
import { eventually } from "../../support/eventually.ts";

const [directory = ""] = Deno.args;
const ip = "127.0.0.1";
const stores: Store[] = [];
let servers = await start([0, 0]);

// The list of their deletion is too long to travel with its record.
const letters = Array.from({ length: 300 }, (_, n) => `docs/${`${n}`.padEnd(200, "x")}`);
const photos = [1, 2, 3].map((n) => `photos/${n}`);
for (const name of letters) assertEquals((await send("PUT", name, 100)).status, 201);
for (const name of photos) assertEquals((await send("PUT", name, 700_000)).status, 201);

const ports = servers.map(({ address }) => Number(address.split(":")[1]));
for (const server of servers) await server.stop();
fillDisk();
servers = await start(ports);

assertEquals((await send("DELETE", "photos/")).status, 204);
assertEquals((await send("DELETE", "docs/")).status, 204);
const { commands } = JSON.parse((await send("GET", "_ring/log.json")).text);
assertEquals(JSON.parse((await send("POST", `_ring/undo?id=${commands[0].id}`)).text).restored, letters.length);
assertEquals(stores.map(({ removals }) => removals.countOf("room").versions), [0, 0]);
assert(stores.every((store) => photos.every((name) => store.versions({ name, limit: 1 }).length === 1)));

// The other program takes what the servers have released. They have kept enough to go on.
fillDisk();
for (const store of stores) store.save({ ...store.load(), stampCeiling: store.load().highestStamp });
for (const server of servers) await server.stop();

/** Starts a ring of two servers, or starts it again. */
async function start(ports: readonly number[]) {
  stores.length = 0;
  const started: Awaited<ReturnType<typeof startServer>>[] = [];
  for (const [n, port] of ports.entries()) {
    const [first] = started;
    const options = { ip, port, web: { ip, port: 0 }, dataDirectory: () => `${directory}/${n}` };
    const previous = port === 0 && first !== undefined && { previous: first.address };
    started.push(await startServer({ ...options, ...previous, onStore: (store) => stores.push(store) }));
  }
  for (const { web } of started) {
    await eventually(async () => {
      const { members } = await (await fetch(`${web}_ring/status.json`)).json();
      return members.filter(({ status }: { status: string }) => status === "alive").length === ports.length;
    });
  }
  return started;
}

async function send(method: string, name: string, bytes?: number): Promise<{ status: number; text: string }> {
  const body = bytes === undefined ? null : Uint8Array.from(randomBytes(bytes));
  const response = await fetch(`${servers[0]?.web}${name}`, { method, body });
  return { status: response.status, text: await response.text() };
}

function fillDisk(): void {
  using file = Deno.openSync(`${directory}/others`, { create: true, append: true });
  const page = randomBytes(4096);
  assertThrows(() => {
    for (;;) file.writeSync(page);
  });
}
