import { assert, assertEquals, assertRejects } from "@std/assert";
import { setImmediate } from "node:timers/promises";
import { Remote } from "../../lib/client/remote.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import { uploadsAtFirst, uploadsMax } from "../../lib/client/upload_limit.ts";
import { testWithoutSite } from "../cli/owner.ts";
import { replaceMethod } from "../server/double.ts";
import { Ring } from "../server/ring.ts";
import { testWithNet } from "../support/permission.ts";
import { TestClock } from "../support/test_clock.ts";
import { Wire } from "../sync/wire.ts";

function remoteOf(ring: Ring): Remote {
  const readOptions = () => Promise.resolve({ timeoutMs: 20_000 });
  return new Remote({ addresses: [ring.server().address], readOptions });
}

testWithoutSite("the requests of a sync of two files share their connections", async (owner) => {
  owner.save({ "site/a.css": "a", "site/b.css": "b" });
  using wire = new Wire();
  await owner.run("sync ~/site/");
  // The first STATUS finds the site's folder, and the first LIST the private folders.
  assertEquals(wire.messages.join(" "), "STATUS LIST LIST STATUS LIST LIST LIST PACK CHANGE LIST LIST");
  // It is one, unless a busy machine lets the connection wait.
  assert(wire.connections < 3, `${wire.connections} connections`);
});

testWithNet("Remote: learns the servers once, along with any request", async () => {
  await using ring = await Ring.start({ size: 2 });
  const learned: (readonly string[])[] = [];
  const remote = new Remote({
    addresses: [ring.server(0).address],
    readOptions: () => Promise.resolve({ timeoutMs: 20_000 }),
    onServers: (addresses) => learned.push(addresses.toSorted()),
  });
  for (const one of [remote, remote, remote.another("list", { type: "other" })]) {
    await one.ask((client) => Array.fromAsync(client.list()));
  }
  assertEquals(learned, [[ring.server(0).address, ring.server(1).address].sort()]);
});

testWithNet("Remote: a connection is not kept after an error, nor for another command", async () => {
  await using ring = await Ring.start();
  const remote = remoteOf(ring);
  const connection = () => remote.ask((client) => Promise.resolve(client));
  assert((await connection()).closed);
  const keeping = remote.keepConnection();
  const first = await connection();
  assert(!first.closed);
  await assertRejects(() => remote.ask((client) => client.get("missing")), RingError);
  assert(first.closed);
  const second = await connection();
  remote.beginCommand("put", { type: "other" });
  assert(second.closed);
  const third = await connection();
  keeping[Symbol.dispose]();
  assert(third.closed);
});

testWithNet("Remote: each() handles all items, also if each closes its connection", async () => {
  await using ring = await Ring.start();
  const remote = remoteOf(ring);
  const items = Array.from({ length: uploadsMax + 5 }, (_, index) => index);
  const results = await Array.fromAsync(remote.each(items, {
    act: async (client, item) => {
      await client.status();
      client.close();
      return item;
    },
  }));
  assertEquals(results.toSorted((a, b) => a - b), items);
});

testWithNet("Remote: after an error, each() waits for the running items, and begins no more", async () => {
  await using ring = await Ring.start();
  const remote = remoteOf(ring);
  const items = Array.from({ length: 1000 }, (_, index) => index);
  const count = { begun: 0, ended: 0 };
  const results = remote.each(items, {
    act: async (client, item) => {
      if (item === 0) throw new RangeError("first");
      count.begun++;
      await client.status();
      count.ended++;
    },
  });
  await assertRejects(() => Array.fromAsync(results), RangeError);
  assertEquals(count.ended, count.begun);
  assert(count.begun < items.length - 1);
});

testWithNet("Remote: a waiting command learns the server that replaces its own", async () => {
  await using ring = await Ring.start({ size: 2 });
  const learned = Promise.withResolvers<unknown>();
  using stack = new DisposableStack();
  const remote = new Remote({
    addresses: [ring.server(0).address],
    isJoined: true,
    readOptions: () => Promise.resolve({ timeoutMs: 20_000 }),
  });
  {
    // The first interval ends at once.
    using _timer = replaceMethod(
      globalThis,
      "setInterval",
      (original) => ((ask: () => unknown) => setTimeout(() => learned.resolve(ask()))) as typeof original,
    );
    stack.use(remote.followServers());
  }
  await learned.promise;
  await ring.server(0).stop();
  assertEquals((await remote.status()).address, ring.server(1).address);
});

testWithNet("Remote: if connections open slowly, each() handles one item at a time", async () => {
  await using ring = await Ring.start();
  const remote = remoteOf(ring);
  const now = performance.now();
  using _ = replaceMethod(performance, "now", () => () => now);
  using clock = new TestClock();
  const items = Array.from({ length: uploadsAtFirst }, (_, index) => index);
  const clients = await Promise.all(items.map(() => remote.connect()));
  const unused = [...clients];
  const connect = remote.connect.bind(remote);
  remote.connect = async () => {
    await setImmediate();
    clock.advance(1000);
    return unused.pop() ?? await connect();
  };
  let openAtFirst: number | undefined;
  const act = (_: unknown, item: number) => {
    openAtFirst ??= clients.filter(({ closed }) => !closed).length;
    return Promise.resolve(item);
  };
  assertEquals((await Array.fromAsync(remote.each(items, { act }))).toSorted(), items);
  assertEquals(openAtFirst, 1);
});
