import { assert, assertEquals } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import type { BodyReader } from "../../../lib/storage/store.ts";
import { prepareReply, type Reply } from "../../../lib/web/http/reply.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { encodeRequest } from "../exchange.ts";
import { openSite } from "../open_site.ts";
import { Fixture } from "../web_server_fixture.ts";

/** The header fields that `prepareReply` makes, as a record. */
function fieldsOf(method: string, reply: Reply): Record<string, string> {
  assert(!("send" in reply));
  const { fields } = prepareReply({ method, headers: {} }, reply);
  const pairs = fields.flatMap((name, index) => index % 2 === 0 ? [[name, fields[index + 1]]] : []);
  return Object.fromEntries(pairs);
}

const common = { "X-Content-Type-Options": "nosniff" };
const contents: [string, string, Reply, Record<string, string>][] = [
  ["text, its length in bytes", "GET", { body: "ü" }, { "Content-Length": "2" }],
  ["HEAD, the length of the body that GET returns", "HEAD", { body: "ü" }, { "Content-Length": "2" }],
  ["a reply without a body, the length 0", "PUT", { status: 201 }, { "Content-Length": "0" }],
  ["HEAD without a body, no length", "HEAD", {}, {}],
  ["a 204, no length", "DELETE", { status: 204 }, {}],
  ["a 304, no length", "GET", { status: 304 }, {}],
  ["a field without a value, nothing", "HEAD", { headers: { "ETag": undefined } }, {}],
];
for (const [what, method, reply, expected] of contents) {
  Deno.test(`prepareReply() adds to ${what}`, () => {
    assertEquals(fieldsOf(method, reply), { ...common, ...expected });
  });
}

testWithNet("a reply frees its resources once, whether it is sent or not", async () => {
  let released = 0;
  const release = () => void released++;
  async function* endless(): AsyncGenerator<Uint8Array> {
    for (;;) yield new Uint8Array(65_536);
  }
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(1_000_000);
    throw new Error("The disk has failed");
  }
  const replies: Readonly<Record<string, Reply>> = {
    "/text": { body: "text", release },
    "/invalid": { headers: { "ETag": "\n" }, body: "text", release },
    "/endless": { body: endless(), release },
    "/broken": { body: broken(), release },
  };
  await using fixture = await Fixture.open(({ url = "" }) => replies[url] ?? { status: 404 });
  const expected: [string, string, number][] = [
    ["GET", "/text", 200],
    ["HEAD", "/text", 200],
    ["GET", "/invalid", 500],
    ["HEAD", "/endless", 200],
    ["GET", "/endless", 200],
    ["GET", "/broken", 200],
  ];
  for (const [index, [method, target, status]] of expected.entries()) {
    {
      using connection = await fixture.connect();
      await connection.send(encodeRequest({ method, target }));
      assertEquals((await connection.receiveHead()).status, status, `${method} ${target}`);
    }
    await eventually(() => released === index + 1, { what: `the release of ${method} ${target}` });
  }
  await eventually(() => fixture.traffic.connections === 0, { what: "the connections to end" });
  assertEquals(released, expected.length);
});

const chunkBytes = 256 * 1024;
const chunksTotal = 1000;

/** A body of 250 MiB that counts its chunks, as they are asked for. */
class LongBody implements BodyReader {
  readonly size = chunksTotal * chunkBytes;
  read = 0;
  isClosed = false;
  failsAt = Infinity;

  async *chunks(): AsyncGenerator<Uint8Array> {
    for (; this.read < chunksTotal; this.read++) {
      if (this.read === this.failsAt) throw new Error("Cannot read the disk");
      yield new Uint8Array(chunkBytes);
    }
  }

  close(): void {
    this.isClosed = true;
  }
}

async function openLongFile(body: LongBody) {
  const site = await openSite();
  const record = site.backend.put("long", new Uint8Array(100_000));
  site.backend.look = (name) => name === record.name ? { ...record, size: body.size } : undefined;
  site.backend.openBody = () => body;
  return site;
}

testWithNet("a long file is read no faster than its client takes it", async () => {
  const body = new LongBody();
  await using site = await openLongFile(body);
  using connection = await site.connect();
  await connection.send("GET /long HTTP/1.1\r\nHost: a\r\n\r\n");
  await connection.receiveHead();
  await settled(() => body.read);
  assert(body.read < chunksTotal / 2, `${body.read} chunks were read for nobody`);
  assertEquals(body.isClosed, false);
  for (let bytes = 0; bytes < body.size;) bytes += (await connection.read())?.length ?? Infinity;
  await until(() => body.isClosed && site.underWay === 0);
  assertEquals(body.read, chunksTotal);
});

testWithNet("a file is closed if the client disconnects", async () => {
  const body = new LongBody();
  await using site = await openLongFile(body);
  const connection = await site.connect();
  await connection.send("GET /long HTTP/1.1\r\nHost: a\r\n\r\n");
  await connection.receiveHead();
  connection.close();
  await until(() => body.isClosed && site.underWay === 0);
  assert(body.read < chunksTotal);
});

testWithNet("a file that cannot be read to its end does not look complete to the client", async () => {
  const body = new LongBody();
  body.failsAt = 2;
  await using site = await openLongFile(body);
  using connection = await site.connect();
  await connection.send("GET /long HTTP/1.1\r\nHost: a\r\n\r\n");
  await connection.receiveHead();
  let bytes = 0;
  for (let chunk = await connection.read(); chunk; chunk = await connection.read()) {
    bytes += chunk.length;
  }
  assert(bytes < body.size);
  await until(() => body.isClosed && site.underWay === 0);
});

/** Waits for a condition. */
async function until(isTrue: () => boolean): Promise<void> {
  const deadline = performance.now() + 60_000;
  while (!isTrue()) {
    assert(performance.now() < deadline, "The condition was not met in time");
    await delay(5);
  }
}

/** Waits until a number has not changed for a while. */
async function settled(read: () => number): Promise<void> {
  let [last, since] = [read(), performance.now()];
  await until(() => {
    if (read() !== last) [last, since] = [read(), performance.now()];
    return last > 0 && performance.now() - since > 100;
  });
}
