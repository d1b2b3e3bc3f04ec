import { assert, assertEquals, assertRejects } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { StalledError } from "../../../../lib/protocol/wire/connection.ts";
import { stallMs } from "../../../../lib/protocol/wire/stall.ts";
import { BodyConnections } from "../../../../lib/server/peers/bodies/body_connections.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { Refusals } from "../../../../lib/status/traffic/activity.ts";
import { bytesOf, sha256Of } from "../../../storage/sample.ts";
import { eventually } from "../../../support/eventually.ts";
import { needs } from "../../../support/permission.ts";
import { replaceMethod } from "../../double.ts";
import { FakeSource, type SourceConnection } from "../../fake_source.ts";

const net = needs("net");

/** Connections to a server for which a test sets the behaviour on each connection. */
function open(behave?: (connection: SourceConnection, number: number) => Promise<void>) {
  const source = new FakeSource(new Map(), behave);
  const refusals = new Refusals();
  const connections = new BodyConnections(new Dialler(), refusals);
  return {
    source,
    connections,
    refusals,
    [Symbol.asyncDispose]: async () => {
      connections.close();
      await source[Symbol.asyncDispose]();
    },
  };
}

/** Sets the clock of this process ahead until it is disposed of. */
function later(ms: number): Disposable {
  return replaceMethod(performance, "now", (now) => () => now.call(performance) + ms);
}

Deno.test({
  name: "a connection that was kept is used for the next body, one body at a time",
  ...net,
  fn: async () => {
    await using opened = open();
    const { connections, source: { address } } = opened;
    assertEquals(connections.take(address), undefined);
    const first = await connections.dial(address);
    assertEquals(connections.take(address), undefined);
    connections.keep(first);
    assertEquals(connections.take(address), first);
    assertEquals(connections.take(address), undefined);
    first[Symbol.dispose]();
    assert(first.connection.closed);
  },
});

Deno.test({
  name: "at most eight connections to one server are kept, and closed when idle for long",
  ...net,
  fn: async () => {
    await using opened = open();
    const { connections, source: { address } } = opened;
    const all = await Promise.all(Array.from({ length: 10 }, () => connections.dial(address)));
    const openOnes = () => all.filter(({ connection }) => !connection.closed).length;
    for (const connection of all) connections.keep(connection);
    assertEquals(openOnes(), 8);
    connections.sweep();
    assertEquals(openOnes(), 8);
    using _ = later(200_000);
    connections.sweep();
    assertEquals(openOnes(), 0);
    assertEquals(connections.take(address), undefined);
  },
});

Deno.test({
  name: "a connection that the other side has closed, or sent an unexpected frame on, is not used",
  ...net,
  fn: async () => {
    const ends: ((connection: SourceConnection) => Promise<void>)[] = [
      (connection) => connection.close(),
      async (connection) => {
        await connection.answer(sha256Of(bytesOf(1)));
        await connection.untilClosed();
      },
    ];
    for (const end of ends) {
      const kept = Promise.withResolvers<void>();
      await using opened = open(async (connection) => {
        await kept.promise;
        await end(connection);
      });
      const { connections, source: { address } } = opened;
      const first = await connections.dial(address);
      connections.keep(first);
      kept.resolve();
      await eventually(() => first.connection.closed, { what: "the end to be noticed" });
      assertEquals(connections.take(address), undefined);
    }
  },
});

Deno.test({
  name: "prepare() keeps one connection ready for the next body, and opens a new one before the old one expires",
  ...net,
  fn: async () => {
    await using opened = open();
    const { connections, source } = opened;
    await Promise.all([connections.prepare(source.address), connections.prepare(source.address)]);
    await connections.prepare(source.address);
    await eventually(() => source.connections === 1, { what: "the connection" });
    const ready = connections.take(source.address);
    assert(ready !== undefined);
    connections.keep(ready);
    using _ = later(110_000);
    await connections.prepare(source.address);
    connections.sweep();
    assert(!ready.connection.closed);
    await eventually(() => source.connections === 2, { what: "the new one" });
  },
});

Deno.test({
  name: "a connection is closed if its answer takes too long, even after a long idle time",
  ...net,
  fn: async () => {
    await using opened = open((connection) => connection.untilClosed());
    const { connections, refusals, source: { address } } = opened;
    connections.keep(await connections.dial(address));
    using _ = later(stallMs + 1000);
    const taken = connections.take(address);
    assert(taken !== undefined);
    const answer = assertRejects(() => taken.receive(), StalledError, "no data was transferred");
    await delay(0);
    assert(!taken.connection.closed);
    using _later = later(stallMs + 1000);
    await answer;
    assertEquals(refusals.counts.get("silence"), 1);
  },
});

Deno.test({
  name: "BodyConnections.close() closes all connections, and opens no more",
  ...net,
  fn: async () => {
    await using opened = open();
    const { connections, source: { address } } = opened;
    const [kept, used] = [await connections.dial(address), await connections.dial(address)];
    connections.keep(kept);
    connections.close();
    assert(kept.connection.closed && used.connection.closed);
    await assertRejects(() => connections.dial(address), Error, "this server is stopping");
    await connections.prepare(address);
    assertEquals(connections.take(address), undefined);
  },
});
