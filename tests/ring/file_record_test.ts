import { assertEquals } from "@std/assert";
import {
  batchBodyBytes,
  hasLargeBody,
  inlineBytesMax,
  packBodies,
  pageBytesMax,
  pageOf,
  pageRecordsMax,
  unpackBodies,
} from "../../lib/ring/file_record.ts";
import fc from "../support/property.ts";
import { bodyOf, recordOf, stampAt, tombstoneOf } from "./sample.ts";

Deno.test("hasLargeBody() is true above inlineBytesMax, and false for a tombstone", () => {
  assertEquals(hasLargeBody(recordOf("a", "", { size: inlineBytesMax })), false);
  assertEquals(hasLargeBody(recordOf("a", "", { size: inlineBytesMax + 1 })), true);
  assertEquals(hasLargeBody(tombstoneOf("a", stampAt(1))), false);
});

const tombstone = { record: tombstoneOf("deleted", stampAt(1)) };
const large = { record: recordOf("large", "", { size: inlineBytesMax + 1 }) };

function small(name: string, text: string) {
  return { record: recordOf(name, text), body: bodyOf(text) };
}

Deno.test("unpackBodies() gives each record the body that was packed with it", () => {
  const write = fc.oneof(
    fc.string({ maxLength: 9 }).map((text) => small("small", text)),
    fc.constant(tombstone),
    fc.constant(large),
  );
  fc.assert(fc.property(fc.array(write), (writes) => {
    const records = writes.map(({ record }) => record);
    const batchBody = packBodies(writes);
    assertEquals(unpackBodies(records, batchBody), writes);
    assertEquals(batchBodyBytes(records), batchBody?.length);
  }));
});

Deno.test("packBodies() does not copy the body if there is only one file", () => {
  const write = small("a", "text");
  assertEquals(packBodies([tombstone, write, large]) === write.body, true);
});

Deno.test("unpackBodies() returns records without bodies if the message has none", () => {
  const { record } = small("a", "text");
  assertEquals(unpackBodies([record], undefined), [{ record }]);
});

Deno.test("pageOf() returns as many items as fit in a page and in a frame", () => {
  const records = Array.from({ length: 300 }, (_, n) => recordOf(`${n}`, "text"));
  assertEquals(pageOf(records), records.slice(0, pageRecordsMax));
  assertEquals(pageOf(records, 7), records.slice(0, 7));
  assertEquals(pageOf(records.slice(0, 5)), records.slice(0, 5));
  assertEquals(pageOf([]), []);
  const long = { more: "x".repeat(2 * pageBytesMax) };
  assertEquals(pageOf([long, long]), [long]);
});
