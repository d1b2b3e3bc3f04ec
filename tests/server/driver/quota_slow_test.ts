/** Servers that have reached their quota. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { startServer } from "../../../lib/server/server.ts";
import { bytesOf } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ask, HttpConnection } from "../../web/exchange.ts";
import { metric, refused, webPortOf } from "../metric.ts";
import { ip, Ring } from "../ring.ts";
import type { Wire } from "../wire.ts";

const web = { web: { port: 0 } };

for (const onDisk of [true, false]) {
  Deno.test({
    name: `a server that has reached its quota, ${onDisk ? "on disk" : "in memory"}, is read only`,
    ...needs("net", "read", "write"),
    fn: async () => {
      await using ring = await Ring.start({ onDisk, server: { ...web, bytesMax: 140_000 } });
      using wire = await ring.connect();
      const large = bytesOf(inlineBytesMax + 1);
      assertEquals((await wire.put("a", large)).status, 201);
      assertEquals((await wire.put("b", large)).status, 201);
      assertEquals((await statusOf(wire)).readOnly, undefined);
      for (const body of [large, bytesOf(140_000 - 2 * large.length + 1)]) {
        const answer = await wire.put("c", body);
        assertEquals(answer.status, 507);
        assertStringIncludes(answer.type === "PUT" ? answer.error ?? "" : "", "--max-bytes");
      }
      assertEquals((await put(ring, "c", large)).status, 507);
      assertEquals((await statusOf(wire)).readOnly, true);
      assertEquals(await metric(ring, "ring_disk_full"), 1);
      assertEquals(await refused(ring, "room"), 3);

      assertEquals((await wire.put("a", large)).status, 200, "a file of the same size replaces one");
      assertEquals((await put(ring, "b", bytesOf(10))).status, 204, "and a smaller one");
      assertEquals((await wire.ask({ type: "DELETE", item: "a" })).status, 200);
      assertEquals((await statusOf(wire)).readOnly, undefined);
      assertEquals((await wire.put("c", large)).status, 201);
    },
  });
}

Deno.test({
  name: "a server with the maximum number of files refuses new ones, but serves, deletes and replaces files",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { ...web, filesMax: 2 } });
    using wire = await ring.connect();
    for (const name of ["a", "b"]) assertEquals((await wire.put(name, bytesOf(1))).status, 201);
    assertEquals((await wire.put("c", bytesOf(1))).status, 507);
    assertEquals((await wire.put("b", bytesOf(5000))).status, 200);
    assertEquals((await wire.ask({ type: "GET", item: "b" })).status, 200);
    assertEquals((await put(ring, "c", bytesOf(1))).status, 507);
    assertEquals((await wire.ask({ type: "DELETE", item: "a" })).status, 200);
    assertEquals((await put(ring, "c", bytesOf(1))).status, 201);
  },
});

Deno.test({
  name: "a body without a length that exceeds the quota is refused, and removed",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ onDisk: true, server: { ...web, bytesMax: 100_000 } });
    const body = new Blob([bytesOf(150_000).slice()]).stream();
    const answer = await fetch(`${ring.server().web}a`, { method: "PUT", body });
    await answer.body?.cancel();
    assertEquals(answer.status, 507);
    assertEquals(ring.bodies(), { kept: [], temporary: [] });
  },
});

Deno.test({
  name: "a body without a length is refused as soon as it exceeds the quota",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ onDisk: true, server: { ...web, bytesMax: 100_000 } });
    using connection = await HttpConnection.open(webPortOf(ring));
    await connection.send("PUT /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
    const chunk = "x".repeat(0x10000);
    for (let count = 0; count < 2; count++) await connection.send(`10000\r\n${chunk}\r\n`);
    // The body is not complete: the server answers before its end.
    const answer = await connection.receive();
    assertEquals(answer.status, 507);
    assertStringIncludes(answer.text, "--max-bytes");
  },
});

Deno.test({
  name: "a server that has reached its quota returns files from the others, and gets them when it has room",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: web });
    const previous = ring.server().address;
    ring.servers.push(await startServer({ ip, port: 0, bytesMax: 1000, keepAtLeastMs: 0, previous, ...web }));
    using wire = await ring.connect();
    using small = await ring.connect(2);
    await eventually(async () => (await statusOf(wire)).members.length === 3, { what: "a ring" });
    await eventually(async () => (await statusOf(small)).members.every(isAlive), { what: "copies" });
    assertEquals(await copiesOf(wire, "a", 600), 3);
    assertEquals(await copiesOf(wire, "b", 601), 2);
    assertEquals((await statusOf(small)).readOnly, true);
    assertEquals((await small.ask({ type: "GET", item: "a" })).status, 200);
    const large = inlineBytesMax + 1;
    assertEquals(await copiesOf(wire, "large", large), 2);
    for (const [item, size] of [["b", 601], ["large", large]] as const) {
      assertEquals((await small.ask({ type: "GET", item })).body, bytesOf(size));
      const { port } = new URL(ring.server(2).web ?? "");
      const target = `/${item}`;
      assertEquals((await ask(Number(port), { target })).body, bytesOf(size));
      const headers = { Range: "bytes=100-199" };
      const part = await ask(Number(port), { target, headers });
      assertEquals([part.status, part.body], [206, bytesOf(size).slice(100, 200)]);
    }
    assertEquals((await statusOf(small)).files, 1, "what is passed on is not kept");
    await assertFull(ring);
    assertEquals((await wire.ask({ type: "DELETE", item: "large" })).status, 200);
    assertEquals((await wire.ask({ type: "DELETE", item: "a" })).status, 200);
    await eventually(async () => {
      const { digest, readOnly, files } = await statusOf(small);
      return digest === (await statusOf(wire)).digest && readOnly === undefined && files === 1;
    }, { what: "the little server to hold everything", withinMs: 60_000 });
  },
});

/** Asserts that all servers report the third one as full, and that it lists all files of the ring. */
async function assertFull(ring: Ring): Promise<void> {
  const { id } = await askStatus(ring, 2);
  const isFull = async (index: number) => {
    const { members } = await askStatus(ring, index);
    return members.every((member) => member.full === (member.id === id ? true : undefined));
  };
  for (const index of [0, 1, 2]) {
    await eventually(() => isFull(index), { what: `server ${index} to say who is full` });
  }
  using small = await ring.connect(2);
  const names = ["a", "b", "large"];
  const list = await small.ask({ type: "LIST", prefix: "", after: "" });
  assert(list.type === "LIST");
  assertEquals(list.files.map(({ name }) => name), names);
  const { port } = new URL(ring.server(2).web ?? "");
  const get = async (target: string) => {
    const { status, text } = await ask(Number(port), { target });
    return { status, text };
  };
  const { files, next } = JSON.parse((await get("/_ring/files.json?limit=2")).text);
  assertEquals([files.map(({ name }: { name: string }) => name), next], [["a", "b"], "b"]);
  assertEquals(await get("/_ring/ready"), {
    status: 503,
    text: "This server is full, and lacks files that others have\n",
  });
}

async function askStatus(ring: Ring, index: number): Promise<StatusAnswer> {
  using wire = await ring.connect(index);
  return await statusOf(wire);
}

function isAlive({ status }: { status: string }): boolean {
  return status === "alive";
}

async function copiesOf(wire: Wire, item: string, size: number): Promise<number | undefined> {
  const answer = await wire.put(item, bytesOf(size));
  return answer.type === "PUT" ? answer.copies : undefined;
}

async function statusOf(wire: Wire): Promise<StatusAnswer> {
  const status = await wire.ask({ type: "STATUS" });
  assert(status.type === "STATUS");
  return status;
}

function put(ring: Ring, name: string, body: Uint8Array) {
  return ask(webPortOf(ring), { method: "PUT", target: `/${name}`, body });
}
