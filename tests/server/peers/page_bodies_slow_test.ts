/** Small files are sent together with a page of records, if the other server has none of them. */
import { assertEquals, assertThrows } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { decodeIncoming, decodeReply } from "../../../lib/protocol/wire/messages.ts";
import { ProtocolError } from "../../../lib/protocol/wire/protocol_error.ts";
import { bucketCount, bucketDigits, type FileRecord } from "../../../lib/ring/file_record.ts";
import type { Compare, Page } from "../../../lib/ring/message.ts";
import { Fetcher } from "../../../lib/server/peers/bodies/fetcher.ts";
import { ArrivedBodies, PageBodies } from "../../../lib/server/peers/page_bodies.ts";
import { startServer } from "../../../lib/server/server.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { bucketOfName } from "../../storage/bucket_suite.ts";
import { bytesOf, inline, recordOf, tombstone } from "../../storage/sample.ts";
import { needs } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const [self, other] = ["a".repeat(32), "b".repeat(32)];
const nothing = "0".repeat(bucketCount * bucketDigits);
const writes = [
  inline("a", { body: bytesOf(10, 1) }),
  tombstone("b", 1),
  inline("c", { body: bytesOf(0) }),
  inline("d", { body: bytesOf(20, 2) }),
];
const records = writes.map(({ record }) => record);

function compareOf(compare: Partial<Compare> = {}): Compare {
  const member = { id: self, incarnation: 1, status: "joining", address: "a:1", position: "" };
  return {
    type: "COMPARE",
    from: self,
    to: other,
    sequence: 1,
    after: "",
    digests: nothing,
    member: { ...member, status: "joining" },
    bodies: true,
    ...compare,
  };
}

function pageOf(records: readonly FileRecord[]): Page {
  return { type: "PAGE", from: other, to: self, sequence: 1, records };
}

/** The page that answers a COMPARE. */
function answer(compare: Compare, page = pageOf(records)): Page {
  const store = new MemoryStore();
  store.write(writes);
  const bodies = new PageBodies(store);
  bodies.noteCompare(compare);
  return bodies.add(page);
}

Deno.test("a page is sent with its bodies to a server that has none of them", () => {
  const page = answer(compareOf());
  const body = new Uint8Array([...bytesOf(10, 1), ...bytesOf(20, 2)]);
  assertEquals(page, { ...pageOf(records), body });
  const arrived = new ArrivedBodies();
  arrived.take(page);
  assertEquals(records.map((record) => arrived.bodyOf(record)?.length), [...[10, undefined, undefined, 20]]);
});

const bucket = bucketOfName("d") * bucketDigits;
const others: readonly { who: string; compare: Compare; page?: Page }[] = [
  {
    who: "a server that may have some of them",
    compare: compareOf({ digests: `${nothing.slice(0, bucket)}1${nothing.slice(bucket + 1)}` }),
  },
  { who: "a server that has not asked for them", compare: compareOf({ sequence: 2 }) },
  {
    who: "anybody if one is not here",
    compare: compareOf(),
    page: pageOf([...records, recordOf("lost", { body: bytesOf(5, 9) })]),
  },
  {
    who: "anybody if they are too many",
    compare: compareOf(),
    page: pageOf(Array.from({ length: 9 }, () => ({ ...records[0] ?? nobody(), size: 64_000 }))),
  },
];

function nobody(): never {
  throw new Error("There is no record");
}

for (const { who, compare, page } of others) {
  Deno.test(`a page is sent without bodies to ${who}`, () => {
    assertEquals(answer(compare, page).body, undefined);
  });
}

Deno.test("a page is sent without bodies to a server that has not asked for them", () => {
  const { bodies: _, ...compare } = compareOf();
  assertEquals(answer(compare).body, undefined);
});

Deno.test("after a slow page, pages are sent without bodies", () => {
  const store = new MemoryStore();
  store.write(writes);
  let now = 0;
  const bodies = new PageBodies(store, () => now);
  const hasBodies = [10, 400, 600, 10].map((waitMs) => {
    now += waitMs;
    bodies.noteCompare(compareOf());
    return "body" in bodies.add(pageOf(records));
  });
  assertEquals(hasBodies, [true, true, false, false]);
});

Deno.test("a body with another hash than its record is not used", () => {
  const page = answer(compareOf());
  page.body?.fill(0, 0, 1);
  const arrived = new ArrivedBodies();
  arrived.take(page);
  assertEquals(records.map((record) => arrived.bodyOf(record) !== undefined), [...[false, false, false, true]]);
});

Deno.test("a body that is shorter than its record says is not used", () => {
  const arrived = new ArrivedBodies();
  arrived.take(answer(compareOf()));
  const lies = records.map((record) => ({ ...record, size: record.size + 1 }));
  assertEquals(lies.filter((record) => arrived.bodyOf(record) !== undefined), []);
});

Deno.test("only a page can have bodies, and their size must be that in its records", () => {
  const value = JSON.parse(JSON.stringify(pageOf(records)));
  assertEquals(decodeReply(value, 30), pageOf(records));
  assertThrows(() => decodeReply(value, 31), ProtocolError, "the files have 30");
  assertThrows(() => decodeIncoming(value, 30), ProtocolError, "this message has no body");
});

Deno.test({
  name: "a server that joins does not fetch small files one by one",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    const client = await RingClient.connect(ring.server().address, { timeoutMs: 10_000 });
    const count = 300;
    for (let n = 0; n < count; n++) await client.put(`${n}`, { size: 500, body: bytesOf(500, n) });
    client.close();
    let fetched = 0;
    using _ = replaceMethod(Fetcher.prototype, "fetch", (fetch) =>
      function (this: Fetcher, ...task) {
        fetched++;
        return fetch.apply(this, task);
      });
    const previous = ring.server().address;
    ring.servers.push(await startServer({ ip, port: 0, previous }));
    await untilAlive(ring.server(1).address, 2);
    const joined = await RingClient.connect(ring.server(1).address, { timeoutMs: 10_000 });
    assertEquals((await joined.status()).files, count);
    joined.close();
    assertEquals(fetched, 0);
  },
});
