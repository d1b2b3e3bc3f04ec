/**
 * Sends uploads that are larger than the given small file system to a server on it, and throws if one of them costs a
 * version. `full_disk_test.ts` runs this program if it may mount file systems.
 */
import { assert, assertEquals } from "@std/assert";
import { randomBytes } from "node:crypto";
import { startServer } from "../../../lib/server/server.ts";
import type { Store } from "../../../lib/storage/store.ts";

const [directory = ""] = Deno.args;
const [ip, mebibyte] = ["127.0.0.1", 1024 * 1024];

const { promise: opened, resolve: onStore } = Promise.withResolvers<Store>();
const server = await startServer({ ip, port: 0, web: { ip, port: 0 }, dataDirectory: () => directory, onStore });
const store = await opened;

/** The status of the answer; 507 also if the server has closed the connection before the end of the upload. */
async function send(method: string, name: string, body?: BodyInit): Promise<number> {
  const response = await fetch(`${server.web}${name}`, { method, body: body ?? null }).catch(() => undefined);
  await response?.body?.cancel();
  return response?.status ?? 507;
}

const keptNames = () => store.versions({ limit: 99 }).filter(({ deleted }) => !deleted).map(({ name }) => name);

for (const [name, size] of [["thesis", 19], ["photo", mebibyte]] as const) {
  assertEquals([await send("PUT", name, Uint8Array.from(randomBytes(size))), await send("DELETE", name)], [201, 204]);
}
const film = new Uint8Array(50 * mebibyte);
for (const [how, body] of [["with its size", film], ["in chunks", new Blob([film]).stream()]] as const) {
  assertEquals(await send("PUT", "film", body), 507, how);
  assertEquals(keptNames(), ["photo", "thesis"], how);
}
assert(!store.removals.countOf("room").versions);
await server.stop();
