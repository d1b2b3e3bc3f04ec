import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Remote } from "../../../lib/client/remote.ts";
import { secretOf } from "../../../lib/client/secret_text.ts";
import { encodeFrame } from "../../../lib/protocol/wire/frame.ts";
import { configureLog } from "../../../lib/runtime/log.ts";
import { Jobs } from "../../../lib/server/jobs.ts";
import { LastRequests } from "../../../lib/server/start/last_requests.ts";
import { Peers } from "../../../lib/server/peers/peers.ts";
import { startServer } from "../../../lib/server/server.ts";
import { main } from "../../../main.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { bytesOf as textOf } from "../../protocol/bytes.ts";
import { bytesOf, sha256Of } from "../../storage/sample.ts";
import { eventually, untilRefused } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { replaceMethod } from "../double.ts";
import { ip, Ring, untilAlive } from "../ring.ts";
import { startSecond } from "../access/club.ts";
import { Wire } from "../wire.ts";

const large = bytesOf(1 << 20);

/** A server that stops waits for the test, however slow that is. */
const patient = { stopTimeoutMs: 120_000 };

/** Sends the start of a large file to a server on disk, and waits until it arrives. */
async function beginPut(ring: Ring, index: number): Promise<Wire> {
  const wire = await ring.connect(index);
  await wire.send({ type: "PUT", item: "a", size: large.length }, large.subarray(0, 1000));
  await eventually(() => ring.bodies(index).temporary.length === 1, { what: "the body to arrive" });
  return wire;
}

/** Sends the rest of that file, and returns the status and the number of copies. */
async function finishPut(wire: Wire): Promise<readonly unknown[]> {
  await wire.sendBytes(large.subarray(1000));
  const answer = await wire.answer();
  assert(answer.type === "PUT");
  return [answer.status, answer.copies];
}

/** Waits until the server with `index` knows that the one at `address` has left, and is not dead. */
async function untilLeft(ring: Ring, { index, address }: { index: number; address: string }): Promise<void> {
  using wire = await ring.connect(index);
  await eventually(async () => {
    const status = await wire.ask({ type: "STATUS" });
    if (status.type !== "STATUS") return false;
    return status.members.find((member) => member.address === address)?.status === "left";
  }, { what: "the others to know that it has left" });
}

Deno.test({
  name: "stop() answers pending requests, then closes every connection and the port",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 3, server: patient });
    using wire = await ring.connect();
    using idle = await ring.connect();
    const count = 100;
    const puts = Array.from({ length: count }, (_, i) => [encodeFrame({ type: "PUT", item: `${i}`, size: 1 }), "x"]);
    await wire.sendBytes(textOf(...puts.flat()));
    const first = await wire.answer();
    const stopped = ring.server().stop();
    const answers = [first];
    while (answers.length < count) answers.push(await wire.answer());
    for (const [i, answer] of answers.entries()) {
      assert(answer.type === "PUT");
      assertEquals([answer.item, answer.status, answer.copies], [`${i}`, 201, 3]);
    }
    await stopped;
    assertEquals(await wire.receive(), undefined);
    assertEquals(await idle.receive(), undefined);
    await untilRefused(() => ring.connect());
    await ring.server().finished;
  },
});

Deno.test({
  name: "stop() waits for a large file that is still arriving, and refuses new requests meanwhile",
  ...needs("net", "read", "write", "env"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, onDisk: true, server: patient });
    using wire = await beginPut(ring, 0);
    const stopped = ring.server().stop();
    await eventually(async () => {
      using late = await ring.connect();
      const answer = await late.ask({ type: "GET", item: "a" });
      return answer.type === "GET" && answer.status === 503;
    }, { what: "requests to be refused" });
    for (const words of [["list"], ["get", "a"], ["gc"]]) {
      const lines: string[] = [];
      using _ = replaceMethod(console, "error", () => (line) => void lines.push(`${line}`));
      const port = ring.server().address.slice(ip.length + 1);
      assertEquals(await main([...words, "--ip", ip, "--port", port]), 5);
      assertMatch(lines.join(), /leaving the ring; ask another/);
    }
    assertEquals(await finishPut(wire), [201, 2]);
    await stopped;
    using other = await ring.connect(1);
    assertEquals(sha256Of((await other.ask({ type: "GET", item: "a" })).body), sha256Of(large));
  },
});

testAsOwner("a command uses another server while its usual one finishes downloads", async (owner) => {
  const [first, second] = [owner.ring.server(), await startSecond(owner)];
  await untilAlive(second.address, 2, owner.secret);
  const key = secretOf(await owner.addKey({ name: "ci", read: ["www/"], write: [] }));
  assert(key && owner.secret);
  const downloads = Promise.withResolvers<void>();
  using _ = replaceMethod(LastRequests.prototype, "finish", () => () => downloads.promise);
  using _end = { [Symbol.dispose]: downloads.resolve };
  void first.stop();
  await Promise.all([key, owner.secret].map(async (secret) => {
    const readOptions = () => Promise.resolve({ timeoutMs: 20_000, secret });
    const answering = async (...addresses: string[]) =>
      (await new Remote({ addresses, isJoined: true, readOptions }).status()).address;
    const found = await Promise.all([answering(first.address, second.address), answering(first.address)]);
    assertEquals(found, [second.address, first.address]);
  }));
});

Deno.test({
  name: "a server that is stopping lets another one join, and stores files until it leaves",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, onDisk: true, server: patient });
    const lines: string[] = [];
    using _ = replaceMethod(console, "error", () => (line) => void lines.push(`${line}`));
    configureLog({ verbose: false, format: "text" });
    using stack = new DisposableStack();
    stack.defer(() => configureLog({ verbose: false, format: "text", quiet: true }));
    using wire = await beginPut(ring, 1);
    const { address: previous } = ring.server(1);
    const stopped = ring.server(1).stop();
    // The third server has no connections from the others yet.
    ring.servers.push(await startServer({ ip, port: 0, previous }));
    for (const { address } of ring.servers) await untilAlive(address, 3);
    assertEquals(await finishPut(wire), [201, 3]);
    await stopped;
    for (const index of [0, 2]) await untilLeft(ring, { index, address: previous });
    assertMatch(lines.join(), /has left the ring/);
    assertEquals(/is (suspect|dead)/.exec(lines.join()), null);
  },
});

Deno.test({
  name: "stop() leaves the ring, and a second stop() returns the same promise",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 3 });
    const { address } = ring.server(1);
    await Promise.all([ring.server(1).stop(), ring.server(1).stop()]);
    for (const index of [0, 2]) await untilLeft(ring, { index, address });
  },
});

Deno.test({
  name: "a server that is stopped and started again has its files and its identity",
  ...needs("net", "read", "write"),
  fn: async () => {
    const directory = await Deno.makeTempDir({ prefix: "ring-test-" });
    const ids = [];
    for (const expected of [404, 200]) {
      const ring = await Ring.start({ server: { dataDirectory: () => directory } });
      const { address } = ring.server();
      {
        using wire = await Wire.connect(address);
        const status = await wire.ask({ type: "STATUS" });
        ids.push(status.type === "STATUS" && status.id);
        assertEquals((await wire.ask({ type: "GET", item: "a" })).status, expected);
        await wire.put("a", large);
        assertEquals(sha256Of((await wire.ask({ type: "GET", item: "a" })).body), sha256Of(large));
      }
      await ring.server().stop();
    }
    assertEquals(ids[0], ids[1]);
    await Deno.remove(directory, { recursive: true });
  },
});

Deno.test({
  name: "a server asks another one to leave the ring for a client of HTTP",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: { web: { port: 0 } } });
    const port = Number(new URL(ring.server().web ?? "").port);
    const leave = (member: string) => ask(port, { method: "POST", target: `/_ring/leave?member=${member}` });
    const { address } = ring.server(1);
    const { status, text } = await leave(address);
    assertEquals(status, 200, text);
    await ring.server(1).finished;
    assertEquals((await leave(address)).status, 404);
  },
});

for (const part of [Jobs, Peers]) {
  Deno.test({
    name: `the store is closed even if ${part.name} fails to close`,
    ...needs("net", "read", "write"),
    fn: async () => {
      await using ring = await Ring.start({ onDisk: true });
      {
        const prototype: { close(): unknown } = part.prototype;
        using _ = replaceMethod(prototype, "close", (close) =>
          function (this: unknown) {
            close.call(this);
            throw new Error("broken");
          });
        await ring.server().stop();
      }
      await assertRejects(() => ring.server().finished, Error, "broken");
      // An open store would still lock its folder.
      ring.servers.push(await startServer({ ip, port: 0, dataDirectory: () => ring.directories[0] ?? "" }));
    },
  });
}
