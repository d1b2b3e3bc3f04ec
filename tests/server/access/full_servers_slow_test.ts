/**
 * Two full servers that each lack a file of the other, so that none can list all files. The ring has no site folder.
 */
import { assertEquals } from "@std/assert";
import { startServer } from "../../../lib/server/server.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { ask, type HttpRequest } from "../../web/exchange.ts";
import { ip, untilAlive } from "../ring.ts";
import { checkIntervalMs, startSecond } from "./club.ts";
import { visit } from "./site_ring.ts";

const bytesMax = 1_000_000;
const options = { onDisk: true, server: { checkIntervalMs, bytesMax } };

/** Only the first server has `data/secret.db`, which is private, and `data/open.db`. Commands go to the second one. */
async function fillBoth(owner: Owner): Promise<void> {
  const { ring, secret } = owner;
  const first = ring.server();
  owner.save({ "data/secret.db": "s".repeat(330_000), "data/open.db": "o".repeat(330_000), "note.txt": "note" });
  owner.save({ "video.bin": "v".repeat(750_000) });
  await owner.run("put ~/note.txt");
  await untilAlive((await startSecond(owner, { previous: first.address, bytesMax })).address, 2, secret);
  await ring.server(1).stop();
  await owner.run("put ~/data");
  await owner.set("private data/secret.db");
  await first.stop();
  const second = await startSecond(owner, { bytesMax });
  owner.address = second.address;
  await untilAlive(second.address, 1, secret);
  await owner.run("put ~/video.bin");
  const data = { dataDirectory: () => ring.directories[0] ?? "", previous: second.address, ...(secret && { secret }) };
  ring.servers[0] = await startServer({ ...options.server, ...data, ip, port: 0, web: { ip, port: 0 } });
  await eventually(async () => {
    const { members } = await owner.context().status();
    return members.every(({ status, full }) => status === "joining" && full);
  });
  assertEquals((await send(owner, "PROPFIND /data/", { headers: { depth: "1" } })).status, 503);
}

function send(owner: Owner, line: string, { headers, ...rest }: Partial<HttpRequest> = {}): ReturnType<typeof ask> {
  const [method = "", target = ""] = line.split(" ");
  const Authorization = `Bearer ${owner.secret?.reveal()}`;
  return ask(portOf(owner), { method, target, ...rest, headers: { Authorization, ...headers } });
}

function portOf({ ring }: Owner): number {
  return Number(new URL(ring.server(1).web ?? "").port);
}

/** The statuses that a visitor gets at both servers. */
function statusesOf({ ring }: Owner, name: string): Promise<readonly number[]> {
  return Promise.all(ring.servers.map(async (server) => (await visit(server, `/${name}`)).status));
}

const ways: Record<string, (owner: Owner, name: string) => Promise<unknown>> = {
  "a PUT": (owner, name) => send(owner, `PUT /${name}`, { body: "note" }),
  "a command": (owner, name) =>
    owner.context().ask((client) => client.put(name, { size: 4, body: new TextEncoder().encode("note") })),
  "a deletion and a PUT": async (owner, name) => {
    assertEquals((await send(owner, `DELETE /${name}`)).status, 204);
    await send(owner, `PUT /${name}`, { body: "note" });
  },
};

for (const [way, replace] of Object.entries(ways)) {
  testWithoutSite(`a file keeps its readers when ${way} replaces it at a server that lacks it`, async (owner) => {
    await fillBoth(owner);
    await replace(owner, "data/secret.db");
    assertEquals(await statusesOf(owner, "data/secret.db"), [401, 401]);
    assertEquals((await send(owner, "GET /data/secret.db")).text, "note");
    await replace(owner, "data/open.db");
    for (const server of owner.ring.servers) assertEquals((await visit(server, "/data/open.db")).text, "note");
  }, options);
}

testWithoutSite("full servers accept new files, deletions, links, and requests to close a file", async (owner) => {
  await fillBoth(owner);
  for (
    const [line, status] of [
      ["PUT /album/a.txt", 201],
      ["PUT /new.txt", 201],
      ["DELETE /data/open.db", 204],
      ["POST /_ring/share?name=ada&kind=read&folder=album/", 200],
      ["POST /_ring/share?name=bob&kind=read&file=note.txt&private", 200],
      ["POST /_ring/unshare?name=ada", 200],
    ] as const
  ) assertEquals((await send(owner, line, line.startsWith("PUT") ? { body: "new" } : {})).status, status, line);
  assertEquals((await owner.run("delete data/secret.db")).exitCode, 0);
  for (const [name, status] of [["new.txt", 200], ["album/a.txt", 200], ["note.txt", 401]] as const) {
    assertEquals(await statusesOf(owner, name), [status, status], name);
  }
}, options);
