/** Access to the switchboard, and its limits. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { setImmediate } from "node:timers/promises";
import {
  clientSecretIn,
  createKey,
  keyFileOf,
  passwordOf,
} from "../../../../lib/protocol/internal_files/access_key.ts";
import { ConnectionError, FrameConnection } from "../../../../lib/protocol/wire/connection.ts";
import {
  connectWithTicket,
  type LineRequest,
  makeTicket,
  receiveLineAnswer,
} from "../../../../lib/protocol/wire/line_messages.ts";
import { hideAddress } from "../../../../lib/ring/address.ts";
import type { Member } from "../../../../lib/ring/membership/member.ts";
import { linesMax, pipesMax, Switchboard } from "../../../../lib/server/peers/nat/switchboard.ts";
import { testWithNet } from "../../../support/permission.ts";
import { ip, Ring } from "../../ring.ts";
import { Wire } from "../../wire.ts";
import { ask, Homes, secret, timeoutMs } from "./homes.ts";

const hidden = hideAddress(`${ip}:1`, "a".repeat(32));

testWithNet("only the ring's secret lets a server hold a line, relay, or connect anywhere", async () => {
  await using homes = new Homes();
  const { door } = await homes.start({});
  await using open = await Ring.start();
  const { key, body } = createKey({ name: "all", write: [""], read: [""] });
  await ask(door, (client) => client.put(keyFileOf(key.name), { size: body.length, body }));
  const password = clientSecretIn(passwordOf(secret, key));
  const requests: LineRequest[] = [
    { type: "LINE", address: hidden, boot: "1" },
    { type: "RELAY", address: door },
    { type: "REACH", address: door, ticket: makeTicket() },
  ];
  for (const request of requests) {
    for (const [address, known] of [[door], [door, password], [open.server().address]] as const) {
      using wire = await Wire.connect(address, known);
      await wire.send(request);
      assertEquals((await wire.receive())?.value.status, 401, request.type);
    }
  }
});

testWithNet("a server relays only to members, and a ticket works once", async () => {
  await using homes = new Homes();
  const { door } = await homes.start({});
  const answerTo = async (request: object) => {
    using wire = await Wire.connect(door, secret);
    await wire.send(request);
    return (await wire.receive())?.value ?? {};
  };
  assertEquals((await answerTo({ type: "RELAY", address: homes.rented })).status, 404);
  assertEquals((await answerTo({ type: "RELAY", address: "nonsense" })).status, 400);
  assertEquals((await answerTo({ type: "LINE", address: door, boot: "1" })).status, 400);
  const leadsToServer = async (ticket: string) => {
    const signal = AbortSignal.timeout(timeoutMs);
    const connection = new FrameConnection(await connectWithTicket(door, { ticket, signal }));
    // A server answers an empty frame with an error.
    connection.send(new Uint8Array(4)).catch(() => {});
    const received = await connection.receive().catch(() => undefined);
    connection.close();
    return received !== undefined;
  };
  const ticket = String((await answerTo({ type: "RELAY", address: door })).ticket);
  const results = [makeTicket(), ticket, ticket];
  for (const [index, each] of results.entries()) {
    assertEquals(await leadsToServer(each), index === 1);
  }
});

/** A switchboard without sockets, with one hidden member. */
class Board implements AsyncDisposable {
  readonly #member: Member = { id: "a".repeat(32), incarnation: 1, status: "alive", address: hidden, position: "80" };
  /** The servers whose lines have ended, or were replaced. */
  readonly broken: string[] = [];
  readonly switchboard = new Switchboard({
    address: `${ip}:2`,
    members: () => [this.#member],
    onBreak: (address) => this.broken.push(address),
  });
  readonly #ends: (() => Promise<void>)[] = [];

  /** Sends a request over a new connection, and returns the side that gets the answers. */
  request(request: LineRequest): FrameConnection {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const [reader, writer] = [readable.getReader(), writable.getWriter()];
    const closed = Promise.withResolvers<null>();
    const stream = {
      read: () => closed.promise,
      write: (bytes: Uint8Array) => Promise.resolve((void writer.write(bytes), bytes.length)),
      close: () => closed.resolve(null),
    };
    const connection = new FrameConnection(stream);
    const served = this.switchboard.serve(request, { connection, host: ip });
    this.#ends.push(() => (connection.close(), served));
    const read = async (buffer: Uint8Array) => {
      const { value = new Uint8Array() } = await reader.read();
      buffer.set(value);
      return value.length;
    };
    return new FrameConnection({ ...stream, read });
  }

  /** The type of the first answer to a request, or the status of the error. */
  async answerTo(request: LineRequest): Promise<string | number> {
    const answer = await receiveLineAnswer(this.request(request));
    return answer.type === "ERROR" ? answer.status : answer.type;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.switchboard.close();
    await Promise.all(this.#ends.map((end) => end()));
    await setImmediate();
  }
}

const line = { type: "LINE", address: hidden, boot: "1" } as const;

Deno.test("lines and relayed connections are limited, and a copy of a server gets no line", async () => {
  await using board = new Board();
  const relay = { type: "RELAY", address: hidden } as const;
  assertEquals(await board.answerTo(relay), 503);
  assertEquals(await board.answerTo(line), "LINE");
  assertEquals(await board.answerTo({ ...line, boot: "2" }), 409);
  for (let count = 1; count < linesMax; count++) board.request(line);
  assertEquals(await board.answerTo(line), 503);
  for (let count = 0; count < pipesMax; count++) board.request(relay);
  assertEquals(await board.answerTo(relay), 503);
});

Deno.test("a call waits for the next line of its server, which ends the connections of the last one", async () => {
  await using board = new Board();
  const end = new AbortController();
  const call = board.switchboard.call(hidden, end.signal);
  assertEquals(await board.answerTo(line), "CALL");
  assert(board.switchboard.hasLine(hidden) && board.switchboard.hasLineFrom(ip));
  assertEquals(board.broken, []);
  assertEquals(await board.answerTo(line), "CALL");
  assertEquals(board.broken, [hidden]);
  end.abort();
  await assertRejects(() => call, ConnectionError);
});
