/** A ring with a secret admits only servers and clients that know it. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { ServerError, type ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { memberMessages } from "../../protocol/sample.ts";
import { bytesOf } from "../../storage/sample.ts";
import { needs } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { refused } from "../metric.ts";
import { ip, Ring, untilAlive } from "../ring.ts";
import { Wire } from "../wire.ts";

const secret = new Secret(Secret.generate());
const other = new Secret(Secret.generate());
const timeoutMs = 10_000;
const small = bytesOf(1000);
const large = bytesOf(inlineBytesMax + 1);

Deno.test({
  name: "servers and clients that know the secret form a ring, and put and get files of any size",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size: 3, onDisk: true, server: { secret } });
    const client = await RingClient.connect(ring.server(0).address, { timeoutMs, secret });
    for (const [name, body] of [["small", small], ["large", large]] as const) {
      const { copies } = await client.put(name, { size: body.length, body });
      assertEquals(copies, 3);
      using wire = await ring.connect(2);
      assertEquals((await wire.ask({ type: "GET", item: name })).body, body);
    }
    client.close();
    // A newcomer fetches the existing files. Large bodies use separate connections.
    const { address: previous } = ring.server(1);
    const newcomer = await startServer({ ip, port: 0, previous, secret });
    try {
      await untilAlive(newcomer.address, 4, secret);
      using wire = await Wire.connect(newcomer.address, secret);
      assertEquals((await wire.ask({ type: "GET", item: "large" })).body, large);
    } finally {
      await newcomer.stop();
    }
  },
});

Deno.test({
  name:
    "any message from a client without the secret is answered 401, closes the connection, and does not affect others",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: { secret } });
    using bystander = await ring.connect();
    await bystander.put("good", small);
    const requests = [
      { type: "GET", item: "good" },
      { type: "PUT", item: "bad", size: 0 },
      { type: "DELETE", item: "good" },
      ...["LIST", "STATUS", "LEAVE", "GC", "VERIFY", "FORGET"].map((type) => ({ type })),
      { type: "FETCH", sha256: "0".repeat(64) },
      ...memberMessages,
    ];
    for (const request of requests) {
      using stranger = await Wire.connect(ring.server().address);
      const answer = await stranger.ask(request);
      assertEquals([answer.type, answer.status], ["ERROR", 401], request.type);
      assertStringIncludes("error" in answer ? answer.error ?? "" : "", "--secret-file");
      assertEquals(await stranger.receive(), undefined);
    }
    assertEquals((await bystander.ask({ type: "GET", item: "good" })).body, small);
    assertEquals((await bystander.ask({ type: "GET", item: "bad" })).status, 404);
    const status = await bystander.ask({ type: "STATUS" });
    assert(status.type === "STATUS");
    assertEquals(status.members.map(({ status }) => status), ["alive", "alive"]);
  },
});

Deno.test({
  name: "a long frame from a client without the secret is refused before it is read, and counted",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret, web: { port: 0 } } });
    const before = await refused(ring, "stranger");
    using stranger = await Wire.connect(ring.server().address);
    await stranger.sendBytes(new Uint8Array([0, 0x10, 0, 0]));
    assertEquals((await stranger.answer()).status, 401);
    using another = await Wire.connect(ring.server().address);
    assertEquals((await another.ask({ type: "STATUS" })).status, 401);
    assertEquals(await refused(ring, "stranger"), before + 2);
  },
});

const pairs: [string, Partial<ServerOptions>, Secret | undefined, string][] = [
  ["no secret", { secret }, undefined, "This ring has a secret"],
  ["another secret", { secret }, other, "has another secret"],
  ["a secret where there is none", {}, secret, "This server has no secret"],
];
for (const [what, server, used, text] of pairs) {
  Deno.test({
    name: `a newcomer with ${what} stops, and reports the reason`,
    ...needs("net"),
    fn: async () => {
      await using ring = await Ring.start({ server });
      const { address: previous } = ring.server();
      const options = used === undefined ? {} : { secret: used };
      const newcomer = await startServer({ ip, port: 0, previous, ...options });
      const error = await assertRejects(() => newcomer.finished, ServerError, text);
      assert(error instanceof ServerError && error.kind === "noPrevious");
      using wire = await ring.connect();
      const status = await wire.ask({ type: "STATUS" });
      assertEquals(status.type === "STATUS" && status.members.length, 1);
    },
  });

  Deno.test({
    name: `a client with ${what} gets an error that explains this`,
    ...needs("net"),
    fn: async () => {
      await using ring = await Ring.start({ server });
      const options = used === undefined ? {} : { secret: used };
      const ask = async () => {
        const client = await RingClient.connect(ring.server().address, { timeoutMs, ...options });
        try {
          return await client.status();
        } finally {
          client.close();
        }
      };
      const error = await assertRejects(ask, RingError);
      assert(error instanceof RingError && error.kind === "failed");
      assertStringIncludes(error.message.toLowerCase(), text.toLowerCase());
    },
  });
}

Deno.test({
  name: "a client gives up if a listener does not answer the handshake",
  ...needs("net"),
  fn: async () => {
    using listener = Deno.listen({ hostname: ip, port: 0 });
    const accepted = listener.accept();
    const address = `${ip}:${listener.addr.port}`;
    using clock = new TestClock();
    const connecting = RingClient.connect(address, { timeoutMs: 10_000, secret });
    using connection = await accepted;
    await connection.read(new Uint8Array(1));
    const error = await assertRejects(() => clock.advanceDuring(connecting), RingError, "no answer within 10 s");
    assert(error instanceof RingError && error.kind === "unavailable");
  },
});
