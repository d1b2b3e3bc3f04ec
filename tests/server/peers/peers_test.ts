import { assertEquals } from "@std/assert";
import { FrameConnection } from "../../../lib/protocol/wire/connection.ts";
import { encodeFrame } from "../../../lib/protocol/wire/frame.ts";
import { decodeIncoming, encodeMessage } from "../../../lib/protocol/wire/messages.ts";
import type { MemberMessage } from "../../../lib/ring/message.ts";
import { Dialler } from "../../../lib/server/peers/dialler.ts";
import { connectingBytesMax, Peers } from "../../../lib/server/peers/peers.ts";
import { Refusals } from "../../../lib/status/traffic/activity.ts";
import { memberMessages } from "../../protocol/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { replaceMethod } from "../double.ts";
import { ip } from "../ring.ts";

const [self, other] = ["a".repeat(32), "b".repeat(32)];

/** A message with a number to recognise it. */
function ack(hop: number): MemberMessage {
  return { type: "ACK", from: self, to: other, hop };
}

/** Peers without a server, and the inputs that they pass to the core. */
function startPeers() {
  const messages: MemberMessage[] = [];
  const unreachable: string[] = [];
  const refusals = new Refusals();
  const peers = new Peers({
    refusals,
    dialler: new Dialler(),
    onDistrust: (address, reason) => unreachable.push(`${address} ${reason}`),
  });
  peers.start({
    handle: (input) => {
      if (input.type === "message") messages.push(input.message);
      if (input.type === "unreachable") unreachable.push(`${input.address} ${input.reason}`);
    },
  });
  return { peers, messages, unreachable, refusals, [Symbol.dispose]: () => peers.close() };
}

/** A listener, and its address. */
function listen() {
  const listener = Deno.listen({ hostname: ip, port: 0 });
  return {
    address: `${ip}:${listener.addr.port}`,
    accept: async () => new FrameConnection(await listener.accept()),
    [Symbol.dispose]: () => listener.close(),
  };
}

/** Receives `count` messages, and returns the numbers of their hops. */
async function receiveHops(connection: FrameConnection, count: number): Promise<number[]> {
  const hops: number[] = [];
  while (hops.length < count) {
    const received = await connection.receive();
    if (received === undefined) throw new Error(`The connection ended after ${hops.length}`);
    const message = decodeIncoming(received.value, received.size);
    if (message.type === "ACK") hops.push(message.hop);
  }
  return hops;
}

Deno.test({
  name: "Peers keeps the order of messages, before and after the connection is open",
  ...needs("net"),
  fn: async () => {
    using server = listen();
    using started = startPeers();
    const { peers, unreachable } = started;
    for (let hop = 0; hop < 100; hop++) peers.send(server.address, ack(hop));
    const connection = await server.accept();
    const early = await receiveHops(connection, 50);
    for (let hop = 100; hop < 200; hop++) peers.send(server.address, ack(hop));
    const hops = [...early, ...await receiveHops(connection, 150)];
    assertEquals(hops, Array.from({ length: 200 }, (_, hop) => hop));
    connection.close();
    await eventually(() => unreachable.length === 1, { what: "the broken connection" });
  },
});

Deno.test({
  name: "Peers passes the messages that arrive on its connections to the core",
  ...needs("net"),
  fn: async () => {
    using server = listen();
    using started = startPeers();
    started.peers.send(server.address, ack(1));
    const connection = await server.accept();
    await receiveHops(connection, 1);
    for (const hop of [7, 8]) await connection.send(encodeMessage(ack(hop)).head);
    await eventually(() => started.messages.length === 2, { what: "two messages" });
    assertEquals(started.messages, [ack(7), ack(8)]);
    started.peers.close();
    assertEquals(await connection.receive(), undefined);
    connection.close();
    assertEquals(started.unreachable, [], "a connection that was closed here is not a broken one");
  },
});

Deno.test({
  name: "Peers reports refused and closed connections, and connects again for the next message",
  ...needs("net"),
  fn: async () => {
    using started = startPeers();
    const { peers, unreachable } = started;
    const server = listen();
    const { address } = server;
    for (const hop of [1, 2]) {
      peers.send(address, ack(hop));
      const connection = await server.accept();
      assertEquals(await receiveHops(connection, 1), [hop]);
      connection.close();
      await eventually(() => unreachable.length === hop, { what: "the broken connection" });
    }
    server[Symbol.dispose]();
    assertEquals(unreachable, [`${address} closed`, `${address} closed`]);
    // The port may stay open for a moment: a process that another test starts inherits it until its exec.
    await eventually(() => {
      peers.send(address, ack(3));
      return unreachable.includes(`${address} refused`);
    }, { what: "the refusal" });
  },
});

Deno.test({
  name: "Peers uses the connection of the CHECKs for all messages while no other one can be opened",
  ...needs("net"),
  fn: async () => {
    using started = startPeers();
    const server = listen();
    started.peers.send(server.address, { type: "VOUCH", from: self, to: other, suspect: self });
    const connection = await server.accept();
    await connection.receive();
    using _ = replaceMethod(Dialler.prototype, "dial", () => () => Promise.reject(new Deno.errors.ConnectionRefused()));
    server[Symbol.dispose]();
    for (const hop of [1, 2]) {
      started.peers.send(server.address, ack(hop));
      assertEquals(await receiveHops(connection, 1), [hop]);
    }
    assertEquals(started.unreachable, []);
    started.peers.close();
    connection.close();
  },
});

for (
  const { name, bytes } of [
    { name: "an invalid frame", bytes: new Uint8Array(4) },
    { name: "an error", bytes: encodeFrame({ type: "ERROR", status: 400, error: "No." }) },
    { name: "a request", bytes: encodeFrame({ type: "GET", item: "a" }) },
    { name: "an answer without a request", bytes: encodeFrame({ type: "FETCH", status: 404, sha256: "0".repeat(64) }) },
  ]
) {
  Deno.test({
    name: `Peers closes a connection on which ${name} arrives`,
    ...needs("net"),
    fn: async () => {
      using server = listen();
      using started = startPeers();
      started.peers.send(server.address, ack(1));
      const connection = await server.accept();
      await receiveHops(connection, 1);
      await connection.send(bytes);
      assertEquals(await connection.receive(), undefined);
      connection.close();
      const isClosed = () => started.unreachable.at(-1) === `${server.address} closed`;
      await eventually(isClosed, { what: "the closed connection" });
      // Servers of the ring may send an error. All other cases are reported, as the address may have the wrong port.
      assertEquals(started.unreachable.length, name === "an error" ? 1 : 2);
      assertEquals(started.messages, []);
    },
  });
}

Deno.test({
  name: "Peers drops messages above its limit while a connection is being opened",
  ...needs("net"),
  fn: async () => {
    using server = listen();
    using started = startPeers();
    // A message without a body counts as 1 KiB.
    const kept = connectingBytesMax / 1024;
    const count = kept + 10;
    for (let hop = 0; hop < count; hop++) started.peers.send(server.address, ack(hop));
    const connection = await server.accept();
    const hops = await receiveHops(connection, kept);
    assertEquals(hops, Array.from({ length: kept }, (_, hop) => hop));
    started.peers.send(server.address, ack(count));
    assertEquals(await receiveHops(connection, 1), [count]);
    assertEquals(started.refusals.counts.get("send_queue"), 10);
    connection.close();
    await eventually(() => started.unreachable.length === 1, { what: "the broken connection" });
  },
});

Deno.test({
  name: "Peers closes a connection that the other side does not read, and keeps the others",
  ...needs("net"),
  fn: async () => {
    using deaf = listen();
    using server = listen();
    using started = startPeers();
    started.peers.send(deaf.address, ack(1));
    started.peers.send(server.address, ack(2));
    const connections = [await deaf.accept(), await server.accept()] as const;
    // The operating system buffers some megabytes in addition to the queue.
    const error = "x".repeat(64 * 1024);
    const large: MemberMessage = { type: "REFUSE", from: self, to: other, status: 403, intended: "", error };
    await eventually(() => {
      for (let i = 0; i < 16; i++) started.peers.send(deaf.address, large);
      return started.refusals.counts.get("send_queue") === 1;
    }, { what: "the queue to be full" });
    assertEquals(await receiveHops(connections[1], 1), [2]);
    started.peers.send(server.address, ack(3));
    assertEquals(await receiveHops(connections[1], 1), [3]);
    for (const connection of connections) connection.close();
    await eventually(() => started.unreachable.length >= 2, { what: "the broken connections" });
  },
});

Deno.test({
  name: "Peers sends nothing once it is closed",
  ...needs("net"),
  fn: async () => {
    using server = listen();
    using started = startPeers();
    started.peers.send(server.address, ack(1));
    started.peers.close();
    const connection = await server.accept();
    started.peers.send(server.address, ack(2));
    assertEquals(await connection.receive(), undefined);
    connection.close();
    assertEquals(started.unreachable, []);
  },
});

/** Waits until the other side has closed a connection, and closes it here too. */
async function untilClosed(connection: FrameConnection): Promise<void> {
  let received: unknown = "nothing yet";
  connection.receive().then((next) => received = next, (error) => received = error);
  await eventually(() => received === undefined, { what: "the other side to close" });
  connection.close();
}

/** A message that is answered at once. */
const insert: MemberMessage = { type: "INSERT", from: self, incarnation: 1, address: `${ip}:4043`, position: "" };

Deno.test({
  name: "Peers sends CHECK, ASK and VOUCH on a separate connection",
  ...needs("net"),
  fn: async () => {
    using server = listen();
    using started = startPeers();
    const check = memberMessages.find(({ type }) => type === "CHECK") ?? insert;
    started.peers.send(server.address, ack(1));
    const one = await server.accept();
    started.peers.send(server.address, check);
    const two = await server.accept();
    started.peers.send(server.address, ack(2));
    assertEquals(await receiveHops(one, 2), [1, 2]);
    const received = await two.receive();
    assertEquals(received?.value["type"], "CHECK");
    started.peers.close();
    for (const connection of [one, two]) connection.close();
  },
});

Deno.test({
  name: "Peers closes a connection without an answer, and connects again for the next message",
  ...needs("net"),
  fn: async () => {
    using clock = new TestClock();
    using server = listen();
    using started = startPeers();
    started.peers.send(server.address, insert);
    const mute = await server.accept();
    await mute.receive();
    await clock.advanceDuring(untilClosed(mute));
    started.peers.send(server.address, ack(1));
    const next = await server.accept();
    assertEquals(await receiveHops(next, 1), [1]);
    assertEquals(started.unreachable, [], "silence is no news to the core");
    started.peers.close();
    next.close();
  },
});

Deno.test({
  name: "Peers keeps connections with answers, and those on which it expects none",
  ...needs("net"),
  fn: async () => {
    using clock = new TestClock();
    using answering = listen();
    using unasked = listen();
    using mute = listen();
    using started = startPeers();
    const { peers } = started;
    peers.send(unasked.address, ack(1));
    peers.send(answering.address, insert);
    const [one, two] = await Promise.all([unasked.accept(), answering.accept()]);
    await Promise.all([receiveHops(one, 1), two.receive()]);
    await two.send(encodeMessage(ack(1)).head);
    await eventually(() => started.messages.length === 1, { what: "the answer" });
    // If connections were closed although no answer is expected, these would be closed before the last one.
    peers.send(mute.address, insert);
    const three = await mute.accept();
    await three.receive();
    await clock.advanceDuring(untilClosed(three));
    peers.send(unasked.address, ack(2));
    peers.send(answering.address, ack(3));
    assertEquals([await receiveHops(one, 1), await receiveHops(two, 1)], [[2], [3]]);
    started.peers.close();
    for (const connection of [one, two]) connection.close();
  },
});

Deno.test({
  name: "Peers expects an answer only to messages that are always answered",
  ...needs("net"),
  fn: async () => {
    const expected: number[] = [];
    let sent = 0;
    using _ = replaceMethod(FrameConnection.prototype, "expectAnswer", () => () => {
      expected.push(sent);
    });
    using server = listen();
    using started = startPeers();
    started.peers.send(server.address, ack(1));
    const connection = await server.accept();
    await receiveHops(connection, 1);
    for (; sent < memberMessages.length; sent++) {
      const message = memberMessages[sent];
      if (message !== undefined) started.peers.send(server.address, message);
    }
    const types = new Set(expected.map((index) => memberMessages[index]?.type));
    assertEquals([...types].sort(), ["COMPARE", "FORWARD", "INSERT", "UPDATE"]);
    // A CHECK uses another connection.
    const count = expected.length;
    const checks = memberMessages.filter(({ type }) => type === "CHECK").length;
    await eventually(() => expected.length === count + checks, { what: "an answer to be due" });
    started.peers.close();
    connection.close();
  },
});
