/** Limits of a server. Each is reached over real sockets, while another client still gets answers. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ConnectionError } from "../../../lib/protocol/wire/connection.ts";
import { encodeFrame } from "../../../lib/protocol/wire/frame.ts";
import { handshakeMs } from "../../../lib/protocol/wire/handshake.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { ServerOptions } from "../../../lib/server/options.ts";
import { Session } from "../../../lib/server/ports/session.ts";
import { startServer } from "../../../lib/server/server.ts";
import { listenersMax } from "../../../lib/web/api/event_stream.ts";
import { bytesOf } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { encodeRequest } from "../../web/exchange.ts";
import { Client } from "./crowd.ts";
import { replaceMethod } from "../double.ts";
import { refused } from "../metric.ts";
import { ip, Ring, untilAlive } from "../ring.ts";
import { Wire } from "../wire.ts";

const webPort: Partial<ServerOptions> = { web: { port: 0 } };
/** Only Linux has all of 127.0.0.0/8 on loopback. */
const crowd = { ignore: needs("net").ignore || Deno.build.os !== "linux" };

const secret = new Secret("correct-horse-battery-staple");

const statusRequest = encodeFrame({ type: "STATUS" });
const healthRequest = encodeRequest({ target: "/_ring/health" });

/** The two ports of a server, and the first bytes that an accepted client sends. */
const ports = [
  { port: "the ring's port", request: statusRequest, of: (ring: Ring) => ring.server().address },
  { port: "the web front", request: healthRequest, of: (ring: Ring) => webAddress(ring) },
] as const;

for (const { port, request, of } of ports) {
  Deno.test({
    name: `an address that uses up its connections to ${port} does not lock out others`,
    ...crowd,
    fn: async () => {
      const server = { ...webPort, connectionsMax: 40, connectionsPerAddressMax: 20 };
      await using ring = await Ring.start({ server });
      using held = new DisposableStack();
      for (let i = 0; i < 20; i++) {
        const client = held.use(await Client.connect(of(ring), "127.0.0.7"));
        assert((await client.ask(request)).length > 0, `client ${i} is served`);
      }
      using beyond = await Client.connect(of(ring), "127.0.0.7");
      await beyond.untilClosed();
      assertEquals(await refused(ring, "connections_per_address"), 1);
      using bystander = await Client.connect(of(ring), "127.0.0.8");
      assert((await bystander.ask(request)).length > 0);
    },
  });
}

Deno.test({
  name: "connections above the total limit of the ring's port are closed until others end",
  ...crowd,
  fn: async () => {
    const server = { ...webPort, connectionsMax: 16, connectionsPerAddressMax: 8 };
    await using ring = await Ring.start({ server });
    await using free = await Ring.start({ server: webPort });
    const held: Client[] = [];
    try {
      const isServed = async (client: Client) => isAnswer(await client.ask(statusRequest));
      const served: boolean[] = [];
      // The test itself has one or two connections to the ring's port.
      for (let i = 0; i < 18; i++) {
        const client = await Client.connect(ring.server().address, `127.0.1.${100 + i}`);
        held.push(client);
        served.push(await isServed(client));
      }
      assertEquals(served.at(-1), false);
      assertEquals(served.slice(0, 8).every((is) => is), true);
      using bystander = await Client.connect(free.server().address, "127.0.0.8");
      assert(await isServed(bystander));
      for (const client of held) client[Symbol.dispose]();
      await eventually(async () => {
        using newcomer = await Client.connect(ring.server().address, "127.0.0.9");
        return await isServed(newcomer);
      }, { what: "room for a newcomer" });
      assert(await refused(ring, "connections") > 0);
    } finally {
      for (const client of held) client[Symbol.dispose]();
    }
  },
});

Deno.test({
  name: "the ring's port closes the oldest silent connection to accept a new one",
  ...crowd,
  fn: async () => {
    const server = { connectionsMax: 16, connectionsPerAddressMax: 8 };
    await using ring = await Ring.start({ server });
    using held = new DisposableStack();
    const connect = async (host: string) => held.use(await Client.connect(ring.server().address, host));
    const speaker = await connect("127.0.1.1");
    assert(isAnswer(await speaker.ask(statusRequest)));
    const mute: Client[] = [];
    for (let i = 0; i < 40; i++) mute.push(await connect(`127.0.1.${100 + i}`));
    await mute[0]?.untilClosed();
    for (const client of [speaker, await connect("127.0.1.2"), mute.at(-1)]) {
      assert(client !== undefined && isAnswer(await client.ask(statusRequest)));
    }
  },
});

Deno.test({
  name: "a connection above the limit at the ring's port gets an error",
  ...crowd,
  fn: async () => {
    await using ring = await Ring.start({ server: { connectionsPerAddressMax: 1 } });
    using first = await Client.connect(ring.server().address, "127.0.0.7");
    assert((await first.ask(statusRequest)).length > 0);
    using second = await Client.connect(ring.server().address, "127.0.0.7");
    const said = await second.untilClosed();
    assertStringIncludes(said, '"status":503');
    assertStringIncludes(said, "too many connections");
  },
});

Deno.test({
  name: "a newcomer that knows the secret, and finds the ring full, tries again until there is room",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { ...webPort, secret, connectionsPerAddressMax: 8 } });
    const held: Wire[] = [];
    try {
      const take = async () => {
        const wire = await ring.connect();
        held.push(wire);
      };
      while (held.length < 8) await take();
      // The connection is closed without an error frame: to a TLS client, such a frame would look like a server without
      // TLS.
      await assertRejects(take, ConnectionError, "ended the connection");
      const options = { ip, port: 0, secret, previous: ring.server().address };
      ring.servers.push(await startServer(options));
      await eventually(async () => await refused(ring, "connections_per_address") > 1, {
        what: "the newcomer to be refused",
      });
    } finally {
      for (const wire of held) wire.close();
    }
    await untilAlive(ring.server(1).address, 2, secret);
  },
});

Deno.test({
  name: "an address without a limit of connections may open all event streams",
  ...crowd,
  fn: async () => {
    for (const [connectionsPerAddressMax, count] of [[0, listenersMax], [undefined, listenersMax / 2]]) {
      const bound = connectionsPerAddressMax === undefined ? {} : { connectionsPerAddressMax };
      await using ring = await Ring.start({ server: { ...webPort, ...bound } });
      using held = new DisposableStack();
      const statusOf = async () => {
        const client = held.use(await Client.connect(webAddress(ring), "127.0.0.7"));
        const answer = await client.ask(encodeRequest({ target: "/_ring/events" }));
        return new TextDecoder().decode(answer).split(" ")[1];
      };
      for (let i = 0; i < (count ?? 0); i++) assertEquals(await statusOf(), "200");
      assertEquals(await statusOf(), "503");
    }
  },
});

Deno.test({
  name: "members of the ring can connect even if other clients use all connections",
  ...crowd,
  fn: async () => {
    await using ring = await Ring.start({ server: { ...webPort, connectionsMax: 16 } });
    using held = new DisposableStack();
    for (let i = 0; i < 20; i++) {
      const client = held.use(await Client.connect(ring.server().address, `127.0.1.${100 + i}`));
      await client.ask(statusRequest);
    }
    assert(await refused(ring, "connections") > 0);
    // The address of the only member is 127.0.0.1.
    using member = await ring.connect();
    assertEquals((await member.ask({ type: "STATUS" })).type, "STATUS");
  },
});

Deno.test({
  name: "a frame that is too long, too deep or has too long a name is refused, and counted",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: webPort });
    const deep = `{"type":"STATUS","a":${"[".repeat(100)}${"]".repeat(100)}}`;
    const attempts = [
      new Uint8Array([0xff, 0xff, 0xff, 0xff]),
      framed(deep),
      encodeFrame({ type: "GET", item: "n".repeat(2000) }),
    ];
    using bystander = await ring.connect();
    for (const bytes of attempts) {
      using wire = await ring.connect();
      await wire.sendBytes(bytes);
      const { type, status } = await wire.answer();
      assertEquals([type, status >= 400 && status < 500], ["ERROR", true]);
      assertEquals((await bystander.ask({ type: "STATUS" })).status, 200);
    }
    assertEquals(await refused(ring, "frame"), attempts.length);
  },
});

/** Ways to stall a connection, and after how many milliseconds the server closes it. */
const silences = [
  {
    what: "says nothing for five minutes",
    ms: 301_000,
    begin: async (ring: Ring) => {
      const wire = await ring.connect();
      assertEquals((await wire.ask({ type: "STATUS" })).status, 200);
      return wire;
    },
  },
  {
    what: "stops in the middle of a body",
    ms: 31_000,
    begin: async (ring: Ring) => {
      const wire = await ring.connect();
      await wire.send({ type: "PUT", item: "half", size: 100 }, bytesOf(10));
      return wire;
    },
  },
  {
    what: "stops in the middle of a frame",
    ms: 31_000,
    begin: async (ring: Ring) => {
      const wire = await ring.connect();
      // The answer proves that the server has read everything that was sent with the request.
      await wire.sendBytes(statusRequest, framed("{}".padEnd(1000)).subarray(0, 500));
      assertEquals((await wire.answer()).status, 200);
      return wire;
    },
  },
  {
    what: "does not prove that it knows the secret",
    ms: handshakeMs + 1000,
    secret,
    begin: (ring: Ring) => Wire.connect(ring.server().address),
  },
];
for (const { what, ms, begin, ...options } of silences) {
  Deno.test({
    name: `the ring's port closes the connection of a client that ${what}, and serves others`,
    ...needs("net"),
    fn: async () => {
      using clock = new TestClock();
      await using ring = await Ring.start({ server: { ...webPort, ...options } });
      using silent = await begin(ring);
      // The answer to this request proves that the server has read everything before it.
      assertEquals(await refused(ring, "silence"), 0);
      clock.advance(ms);
      // A check that comes late decides nothing: the next one does.
      clock.advance(1000);
      using bystander = await ring.connect();
      await silent.untilClosed();
      assertEquals((await bystander.ask({ type: "STATUS" })).status, 200);
      assertEquals(await refused(ring, "silence"), 1);
    },
  });
}

Deno.test({
  name: "a handshake may take longer beside that of a client on the same host, but not for ever",
  ...needs("net"),
  fn: async () => {
    using clock = new TestClock();
    await using ring = await Ring.start({ server: { ...webPort, secret } });
    using slow = await Wire.connect(ring.server().address);
    using proven = await ring.connect();
    await proven.ask({ type: "STATUS" });
    for (const ms of [handshakeMs, 1000, 1000]) clock.advance(ms);
    assertEquals(await refused(ring, "silence"), 0);
    for (const ms of [1000, 30_000, 1000]) clock.advance(ms);
    await slow.untilClosed();
  },
});

Deno.test({
  name: "a handshake goes on after the server itself has stood still",
  ...needs("net"),
  fn: async () => {
    using clock = new TestClock();
    await using ring = await Ring.start({ server: { ...webPort, secret } });
    using _ = await Wire.connect(ring.server().address);
    assertEquals(await refused(ring, "silence"), 0);
    // Only one late look in a row is skipped, and the second of these looks is in time.
    clock.advance(1000);
    clock.advance(1000);
    let closedCount = 0;
    using _close = replaceMethod(Session.prototype, "close", () => () => void closedCount++);
    clock.advance(2 * handshakeMs);
    assertEquals(closedCount, 0);
  },
});

Deno.test({
  name: "the ring's port closes the connection of a client that sends one byte a second, and serves others",
  ...needs("net"),
  fn: async () => {
    using clock = new TestClock();
    await using ring = await Ring.start({ server: webPort });
    using dripping = await ring.connect();
    await dripping.send({ type: "PUT", item: "drips", size: 10_000 });
    let isClosed = false;
    void dripping.untilClosed().then(() => isClosed = true);
    await clock.advanceUntil(async () => {
      // A byte a second, by the server's clock; the server may close the connection at any moment.
      await dripping.sendBytes(bytesOf(1)).catch(() => {});
      return isClosed;
    }, { what: "the end" });
    using bystander = await ring.connect();
    assertEquals((await bystander.ask({ type: "STATUS" })).status, 200);
    assertEquals(await refused(ring, "silence"), 1);
  },
});

/** Whether a client has got an answer, and was not refused. */
function isAnswer(bytes: Uint8Array): boolean {
  return bytes.length > 0 && !new TextDecoder().decode(bytes).includes("too many connections");
}

/** Any text as a frame, even invalid JSON. */
function framed(text: string): Uint8Array {
  const body = new TextEncoder().encode(text);
  const frame = new Uint8Array(4 + body.length);
  new DataView(frame.buffer).setUint32(0, body.length);
  frame.set(body, 4);
  return frame;
}

function webAddress(ring: Ring): string {
  return new URL(ring.server().web ?? "").host;
}
