/** A ring that is private as a whole: at servers that join and return, and for keys. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { clientSecretIn, createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { privacyLines, publishedMax } from "../../../lib/protocol/internal_files/privacy.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { parseAddress } from "../../../lib/ring/address.ts";
import { configureLog } from "../../../lib/runtime/log.ts";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ask, type HttpRequest } from "../../web/exchange.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const text = Secret.generate();
const secret = new Secret(text);
const web = { ip, port: 0 };
const permissions = needs("net", "read", "write");

function visit(server: RunningServer, request: HttpRequest | string) {
  return ask(Number(new URL(server.web ?? "").port), request);
}

function asOwner(server: RunningServer, line: string) {
  const [method = "", target = ""] = line.split(" ");
  const body = method === "PUT" ? { body: `[${target}]` } : {};
  return visit(server, { method, target, ...body, headers: { Authorization: `Bearer ${text}` } });
}

/** Starts another server. A visitor asks it from its first moment until it has all files, and must get nothing. */
async function assertClosedFromStart(ring: Ring, options: Partial<ServerOptions>): Promise<RunningServer> {
  const server = await startServer({ ip, port: 0, secret, web, ...options });
  ring.servers.push(server);
  await eventually(async () => {
    const { status: ready } = await visit(server, "/_ring/ready");
    for (const target of ["/tax.txt", "/_ring/status.json", "/_ring/files.json"]) {
      const { status } = await visit(server, target);
      assert(status === 401 || (status === 503 && ready !== 200), `${target} has status ${status}`);
    }
    return ready === 200;
  });
  return server;
}

Deno.test("--private holds at a server that joins without it", permissions, async () => {
  await using ring = await Ring.start({ server: { secret, web: { ...web, isPrivate: true } } });
  await asOwner(ring.server(), "PUT /tax.txt");
  await assertClosedFromStart(ring, { previous: ring.server().address });
});

Deno.test("a server that was away learns that the ring is private", permissions, async () => {
  await using ring = await Ring.start({ size: 2, onDisk: true, server: { secret, web } });
  const [first, second] = [ring.server(0), ring.server(1)];
  const again = { port: parseAddress(second.address)?.port ?? 0, dataDirectory: () => ring.directories[1] ?? "" };
  await asOwner(first, "PUT /tax.txt");
  await second.stop();
  assertEquals((await asOwner(first, "POST /_ring/access?folder=/&acl=private")).status, 200);
  await (await assertClosedFromStart(ring, again)).stop();
  // Without a secret, everybody could change the files.
  await assertRejects(() => startServer({ ip, web, ...again }), Error, "This ring is private");
});

Deno.test("a restart with --private keeps what is published", permissions, async () => {
  const server = { secret, web: { ...web, isPrivate: true } };
  await using ring = await Ring.start({ onDisk: true, server });
  await asOwner(ring.server(), "PUT /www/a.txt");
  await asOwner(ring.server(), "POST /_ring/access?folder=www/&acl=public");
  await ring.server().stop();
  const dataDirectory = () => ring.directories[0] ?? "";
  const next = await assertClosedFromStart(ring, { ...server, dataDirectory });
  await untilAlive(next.address, 1, secret);
  assertEquals((await visit(next, "/www/a.txt")).status, 200);
});

Deno.test("a key neither publishes its folder nor opens the ring", permissions, async () => {
  await using ring = await Ring.start({ server: { secret, web: { ...web, isPrivate: true } } });
  const { address } = ring.server();
  const { key, body } = createKey({ name: "ada", read: [], write: [""] });
  using stack = new DisposableStack();
  const connect = async (secret: Secret) =>
    stack.adopt(await RingClient.connect(address, { secret, timeoutMs: 10_000 }), (client) => client.close());
  const owner = await connect(secret);
  await owner.put(keyFileOf(key.name), { size: body.length, body });
  const ada = await connect(clientSecretIn(passwordOf(secret, key)));
  for (const place of ["", "www/"]) {
    const lines = privacyLines(await ada.status(), place, "public-read");
    await assertRejects(() => ada.change(lines), Error, "you need the ring's secret");
  }
});

Deno.test("a private ring publishes a limited number of places", permissions, async () => {
  await using ring = await Ring.start({ server: { secret, web: { ...web, isPrivate: true } } });
  using stack = new DisposableStack();
  const client = await RingClient.connect(ring.server().address, { secret, timeoutMs: 10_000 });
  stack.defer(() => client.close());
  const publish = (places: readonly string[]) =>
    client.change(places.flatMap((place) => privacyLines({ isPrivate: true }, place, "public-read")));
  await publish(Array.from({ length: publishedMax }, (_, index) => `${index}/`));
  await assertRejects(() => publish(["more/"]), Error, "put them into one public folder");
  assertEquals((await client.status()).published?.length, publishedMax);
});

Deno.test("a server says at its start what its flags do not show", permissions, async () => {
  const lines: string[] = [];
  using stack = new DisposableStack();
  stack.adopt(console.error, (original) => console.error = original);
  stack.defer(() => configureLog({ verbose: false, format: "text", quiet: true }));
  configureLog({ verbose: false, format: "json" });
  console.error = (line: string) => lines.push(JSON.parse(line).message);
  const says = (text: RegExp) => eventually(() => lines.some((line) => text.test(line)), { what: `${text}` });
  const site = { ...web, domains: [{ name: "a.org", folder: "www/" }], plainPort: 0 };
  await using ring = await Ring.start({ server: { secret, web: site } });
  await says(/outside www\/, at the IP address.*`ring private \/`, then `ring public www\/`/);
  const joining = { ip, port: 0, secret, previous: ring.server().address };
  ring.servers.push(await startServer({ ...joining, web: { ...web, isPrivate: true } }));
  await says(/^--private has made the whole ring private/);
  ring.servers.push(await startServer({ ...joining, web: site }));
  await says(/^The ring is still private, also without --private/);
  await says(/^a.org needs a login. To publish it: `ring public www\/`/);
});
