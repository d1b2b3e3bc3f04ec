/** A server that has not caught up answers with the files of the others, and so with their permissions. */
import { assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { clientSecretIn, createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { parseAddress } from "../../../lib/ring/address.ts";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ask, type HttpRequest } from "../../web/exchange.ts";
import { withHeldPages } from "../held_pages.ts";
import { ip, Ring } from "../ring.ts";

const text = Secret.generate();
const secret = new Secret(text);
const server = { ip, port: 0, secret, web: { ip, port: 0 } };
const permissions = needs("net", "read", "write");

function visit({ web = "" }: RunningServer, request: HttpRequest | string) {
  return ask(Number(new URL(web).port), request);
}

function asOwner(server: RunningServer, line: string, body = "") {
  const [method = "", target = ""] = line.split(" ");
  return visit(server, { method, target, body, headers: { Authorization: `Bearer ${text}` } });
}

/** Starts a server of the ring again, with its data and at its port. */
async function startAgain(
  ring: Ring,
  { index, ...options }: Pick<ServerOptions, "previous"> & { readonly index: number },
): Promise<RunningServer> {
  const port = parseAddress(ring.server(index).address)?.port ?? 0;
  const dataDirectory = () => ring.directories[index] ?? "";
  return ring.servers[index] = await startServer({ ...server, port, dataDirectory, ...options });
}

async function untilJoining(server: RunningServer): Promise<void> {
  await eventually(async () => {
    const { id, members } = JSON.parse((await asOwner(server, "GET /_ring/status.json")).text);
    return members.length > 1 &&
      members.some((one: { id: string; status: string }) => one.id === id && one.status === "joining");
  });
}

const closings = {
  "a private folder": (at) => asOwner(at, "POST /_ring/access?folder=closed/&acl=private"),
  "a private file": async ({ address }) => {
    const client = await RingClient.connect(address, { secret, timeoutMs: 10_000 });
    const [file] = await Array.fromAsync(client.list());
    const more = withFacts(undefined, { acl: "private" });
    await client.change([{ ...file, name: "closed/a", more }]).finally(() => client.close());
  },
  "a password": (at) => asOwner(at, "PUT /_headers", "/closed/*\n  Basic-Auth: ada:password\n"),
  "a private ring": async (at) => {
    await asOwner(at, "POST /_ring/access?folder=&acl=private");
    return await asOwner(at, "POST /_ring/access?folder=open/&acl=public");
  },
} satisfies Record<string, (at: RunningServer) => Promise<unknown>>;

for (const [name, close] of Object.entries(closings)) {
  Deno.test(`${name} holds while its server meets a new, empty one`, permissions, async () => {
    await using ring = await Ring.start({ onDisk: true, server });
    for (const file of ["closed/a", "open/a"]) await asOwner(ring.server(), `PUT /${file}`, file);
    await close(ring.server());
    await ring.server().stop();
    const empty = await startServer(server);
    ring.servers.push(empty);
    await withHeldPages(async () => {
      const home = await startAgain(ring, { index: 0, previous: empty.address });
      for (const at of [empty, home]) {
        await untilJoining(at);
        assertEquals((await visit(at, "/closed/a")).status, 401);
      }
      assertEquals((await visit(home, "/open/a")).text, "open/a");
    });
  });
}

Deno.test("a key and a login stay ended at a server that was away", permissions, async () => {
  await using ring = await Ring.start({ size: 2, onDisk: true, server });
  using stack = new DisposableStack();
  const connect = async ({ address }: RunningServer, secret: Secret) =>
    stack.adopt(await RingClient.connect(address, { secret, timeoutMs: 10_000 }), (client) => client.close());
  const first = ring.server();
  const owner = await connect(first, secret);
  const [ended = "", kept = ""] = await Promise.all(["ada", "bob"].map(async (name) => {
    const { key, body } = createKey({ name, read: ["closed/"], write: [] });
    await owner.put(keyFileOf(name), { size: body.length, body });
    return passwordOf(secret, key);
  }));
  const login = await visit(first, {
    method: "POST",
    target: "/_ring/login",
    headers: { "Content-Type": "application/x-www-form-urlencoded" },
    body: `secret=${text}`,
  });
  const session = { Cookie: login.header("set-cookie")?.split(";")[0] ?? "" };
  await closings["a private folder"](first);
  await asOwner(first, "PUT /closed/a", "old");
  assertEquals((await visit(ring.server(1), { target: "/closed/a", headers: session })).text, "old");

  await ring.server(1).stop();
  await owner.delete(keyFileOf("ada"));
  await visit(first, { method: "POST", target: "/_ring/logout", headers: session, body: "" });
  await asOwner(first, "PUT /closed/a", "new");
  await withHeldPages(async () => {
    const back = await startAgain(ring, { index: 1 });
    await untilJoining(back);
    const statusWith = async (headers: Record<string, string>) =>
      (await visit(back, { target: "/closed/a", headers })).status;
    assertEquals(await statusWith(session), 503);
    assertEquals(await statusWith({ Authorization: `Bearer ${ended}` }), 503);
    assertEquals(await statusWith({ Authorization: `Bearer ${kept}` }), 200);
    const ada = await connect(back, clientSecretIn(ended));
    await assertRejects(() => ada.get("closed/a"), Error, "catching up");
  });
});

Deno.test("a full server knows at once that a folder is private", permissions, async () => {
  await using ring = await Ring.start({ server });
  await asOwner(ring.server(), "PUT /closed/a", "public at first");
  const full = await startServer({ ...server, previous: ring.server().address, filesMax: 0 });
  ring.servers.push(full);
  await eventually(async () => (await visit(full, "/closed/a")).status === 200);
  await closings["a private folder"](ring.server());
  assertEquals((await visit(full, "/closed/a")).status, 401);
});
