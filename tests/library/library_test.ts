/** The library at real servers in this process. `tests/e2e/library/` has Node, and servers that are killed. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../lib/client/client.ts";
import { makeInvitation } from "../../lib/client/invitation.ts";
import { connect, RingError } from "../../lib/library/library.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { startServer } from "../../lib/server/server.ts";
import { replaceMethod } from "../server/double.ts";
import { ip, Ring } from "../server/ring.ts";
import { eventually } from "../support/eventually.ts";
import { needs } from "../support/permission.ts";

const permissions = needs("net", "read", "env");
const secret = Secret.generate();
const server = { secret: new Secret(secret) };
const badNames = ["css/", "", "/a", "a//b", "../a", "a\\b", "a\n", "\ud800", "x".repeat(2_000_000)];

async function open(servers: Ring) {
  const ring = await connect({ address: servers.server().address, secret });
  return Object.assign(ring, { [Symbol.dispose]: () => ring.close() });
}

/** The kind of a call's error, or "ok". */
function kindOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "ok", (error) => error instanceof RingError ? error.kind : String(error));
}

Deno.test("a bad request fails alone", permissions, async () => {
  await using servers = await Ring.start({ server });
  using ring = await open(servers);
  await ring.put("folder/file", "");
  const large = new Uint8Array(8_000_000);
  const bad: [() => Promise<unknown>, string][] = [
    ...badNames.flatMap((name): typeof bad => [
      [() => ring.get(name), "failed"],
      [() => ring.put(name, "x"), "failed"],
      [() => ring.delete(name), "failed"],
    ]),
    [() => ring.list("x".repeat(2000)), "failed"],
    [() => ring.watch("x".repeat(2000)), "failed"],
    [() => ring.put("css/", large), "failed"],
    [() => ring.put("folder", large), "conflict"],
    [() => ring.put("folder/file/below", "x"), "conflict"],
    [() => ring.get("missing"), "notFound"],
  ];
  const calls = bad.flatMap(([call], index) => [call(), ring.put(`good/${index}`, "stored")]);
  assertEquals(await Promise.all(calls.map(kindOf)), bad.flatMap(([, kind]) => [kind, "ok"]));
  assertEquals((await ring.list("good/")).length, bad.length);
});

Deno.test("many calls may overlap, and the last write of a name wins", permissions, async () => {
  await using servers = await Ring.start({ server });
  using ring = await open(servers);
  // Together they are more than one connection can queue.
  const writes = Array.from({ length: 200 }, (_, index) => ring.put(`many/${index}`, new Uint8Array(60_000)));
  await Promise.all([
    ...writes,
    ring.put("one", new Uint8Array(2_000_000)),
    ring.delete("one"),
    ring.put("one", "last"),
  ]);
  const bytes = await ring.getBytes("one");
  assertEquals([await new Response(bytes).text(), bytes.buffer.byteLength], ["last", 4]);
});

Deno.test("the library follows a ring whose servers are replaced while it makes no calls", permissions, async () => {
  await using servers = await Ring.start({ server });
  using ring = await open(servers);
  const changes = (await ring.watch("a"))[Symbol.asyncIterator]();
  const learnt = new Set<string>();
  using _ = replaceMethod(RingClient.prototype, "status", (status) =>
    async function (this: RingClient) {
      const answer = await status.call(this);
      for (const { address } of answer.members) learnt.add(address);
      return answer;
    });
  for (const index of [0, 1]) {
    const next = await startServer({ ip, port: 0, previous: servers.server(index).address, ...server });
    servers.servers.push(next);
    await eventually(() => learnt.has(next.address));
    await servers.server(index).stop();
  }
  await eventually(async () => await kindOf(ring.put("a", "stored")) === "ok");
  assertEquals((await changes.next()).value, { type: "missed", name: "a" });
  await ring.delete("a");
  assertEquals((await changes.next()).value, { type: "delete", name: "a" });
  ring.close();
  assertEquals([(await changes.next()).done, await kindOf(ring.get("a"))], [true, "failed"]);
});

Deno.test("every failure to connect is a RingError of the right kind", permissions, async () => {
  await using servers = await Ring.start({ server });
  const { address } = servers.server();
  const cases = [
    [{ address, secret: "short" }, "forbidden"],
    [{ address, secret: Secret.generate() }, "forbidden"],
    [{ address, secret: `key.app.${"x".repeat(43)}` }, "forbidden"],
    [{ address }, "forbidden"],
    [{ invitation: makeInvitation(new Secret(Secret.generate()), { address }) }, "forbidden"],
    [{ invitation: "mistyped" }, "failed"],
  ] as const;
  for (const [options, kind] of cases) assertEquals(await kindOf(connect(options)), kind, JSON.stringify(options));
  await servers.server().stop();
  assertEquals(await kindOf(connect({ address, secret })), "unavailable");
});

Deno.test("connect takes a number as text, and ignores other keys if it is told the ring", permissions, async () => {
  await using servers = await Ring.start({ server });
  const { address } = servers.server();
  for (const named of [{ address, secret }, { invitation: makeInvitation(server.secret, { address }) }]) {
    const ring = await connect(JSON.parse(JSON.stringify({ ...named, timeoutMs: "60000", title: "Guestbook" })));
    using _ = { [Symbol.dispose]: () => ring.close() };
    assertEquals(await ring.put("a", "stored"), { copies: 1 });
  }
});

Deno.test("an argument of the wrong type gets a TypeError that names it", permissions, async () => {
  await using servers = await Ring.start({ server });
  using ring = await open(servers);
  const { address } = servers.server();
  const cases: [(...values: never[]) => Promise<unknown>, unknown[], string][] = [
    [connect, [address], "options"],
    [connect, [null], "options"],
    [connect, [{ adress: address }], "adress"],
    [connect, [{ address: [] }], "address"],
    [connect, [{ address: 4043 }], "address"],
    [connect, [{ address: `http://${address}/` }], "address"],
    [connect, [{ secret }], "secret"],
    [connect, [{ address, secret: new Uint8Array(32) }], "secret"],
    [connect, [{ invitation: 1 }], "invitation"],
    [connect, [{ address, timeoutMs: "5 s" }], "timeoutMs"],
    [connect, [{ address, timeoutMs: NaN }], "timeoutMs"],
    [ring.put, ["a", { some: "object" }], "content"],
    [ring.put, ["a"], "content"],
    [ring.put, [1, "a"], "name"],
    [ring.get, [], "name"],
    [ring.delete, [null], "name"],
    [ring.list, [{}], "prefix"],
    [ring.watch, [1], "prefix"],
  ];
  for (const [call, values, name] of cases) {
    const { message } = await assertRejects(() => Reflect.apply(call, ring, values), TypeError);
    assert(message.startsWith(`${name} `), message);
  }
});

Deno.test("RingClient takes the secret as text, and stays open after an invalid name", permissions, async () => {
  await using servers = await Ring.start({ server });
  const { address } = servers.server();
  assertEquals(await kindOf(RingClient.connect(address, { secret: "short" })), "forbidden");
  const client = await RingClient.connect(address, { secret: `${secret}\n` });
  try {
    const calls = badNames.flatMap((name) => [client.get(name), client.put("a", { size: 1, body: new Uint8Array(1) })]);
    assertEquals(await Promise.all(calls.map(kindOf)), badNames.flatMap(() => ["failed", "ok"]));
    await assertRejects(() => Reflect.apply(client.put, client, ["a", { size: 1, body: "x" }]), TypeError, "body must");
  } finally {
    client.close();
  }
});
