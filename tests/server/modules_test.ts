/**
 * A program written against the modules that released versions offered: `lib/client/client.ts`, `lib/server/server.ts`
 * and `lib/ring/node.ts`. Their names, arguments and results must not change: the type check compares them, too.
 */
import { assertEquals, assertRejects } from "@std/assert";
import { createHash } from "node:crypto";
import { type ConnectOptions, type Download, type PutOptions, RingClient } from "../../lib/client/client.ts";
import { Node, type NodeOptions, pauseMsMin } from "../../lib/ring/node.ts";
import { startServer, stopTimeoutMs } from "../../lib/server/server.ts";
import { eventually } from "../support/eventually.ts";
import { needs } from "../support/permission.ts";

Deno.test({
  name: "a program written for the released modules starts servers, and reads and writes files",
  ...needs("read", "net", "sys"),
  async fn() {
    const told: string[] = [];
    const first = await startServer({
      ip: "127.0.0.1",
      port: 0,
      checkIntervalMs: 500,
      minCopies: 1,
      web: { port: 0 },
      onCircle: (members) => told.push(members.map(({ address }) => address).join()),
      onListening: (address) => told.push(address),
    });
    const second = await startServer({ ip: "127.0.0.1", port: 0, previous: first.address });
    const options: ConnectOptions = { timeoutMs: 10_000 };
    const client = await RingClient.connect(first.address, options);
    const other = await RingClient.connect(second.address, options);
    try {
      await eventually(async () => {
        const { members } = await client.status();
        return members.filter(({ status }) => status === "alive").length === 2;
      });
      const body = new TextEncoder().encode("Hello");
      const put: PutOptions = { size: body.length, body, contentType: "text/plain", modified: 0 };
      assertEquals((await client.put("hello.txt", put)).copies, 2);
      const download: Download = await other.get("hello.txt");
      const chunks = await Array.fromAsync(download.body, (chunk) => new TextDecoder().decode(chunk));
      assertEquals([download.answer.size, chunks.join("")], [5, "Hello"]);
      const names = await Array.fromAsync(other.list("hello"), ({ name }) => name);
      assertEquals(names, ["hello.txt"]);
      assertEquals((await other.delete("hello.txt")).status, 200);
      assertEquals((await client.verify()).checked >= 1, true);
      assertEquals(await client.collect(), 1);
      await assertRejects(() => client.get("hello.txt"), Error, "hello.txt");
      assertEquals(told[0], first.address);
    } finally {
      client.close();
      other.close();
      await second.stop();
      await first.stop();
    }
    await Promise.all([first.finished, second.finished]);
    assertEquals([client.closed, stopTimeoutMs], [true, 5000]);
  },
});

Deno.test("a program written for the released core drives a node", () => {
  const options: NodeOptions = {
    id: "a".repeat(32),
    address: "127.0.0.1:4043",
    stored: { incarnation: 0, members: [], highestStamp: `000000000000-0000-${"0".repeat(32)}` },
    files: "",
    boot: "1",
    sha256: (text) => createHash("sha256").update(text).digest("hex"),
    checkIntervalMs: 1000,
    minCopies: 1,
  };
  const node = new Node(options);
  const now = { monotonic: 0, wall: 1_800_000_000_000 };
  const types = node.step({ type: "start" }, now).map(({ type }) => type);
  assertEquals([types.includes("save"), types.includes("circle")], [true, true]);
  assertEquals(node.circle.map(({ address }) => address), ["127.0.0.1:4043"]);
  assertEquals([node.members.length, node.full.size, node.compared], [1, 0, undefined]);
  assertEquals([node.isCurrent, node.putRefusal], [true, undefined]);
  assertEquals(node.isCurrentAt({ monotonic: pauseMsMin, wall: now.wall }), false);
});
