/** The rules that all stores share. `store_suite.ts` tests their effects on each store. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { inlineBytesMax, stagingFolder } from "../../lib/ring/file_record.ts";
import {
  compareName,
  decideWrite,
  growthOf,
  Quota,
  RecordTotals,
  type WriteContext,
} from "../../lib/storage/store_rules.ts";
import fc from "../support/property.ts";
import { bytesOf, inline, recordOf, stampAt, tombstone } from "./sample.ts";

const body = bytesOf(9);
const file = inline("a", { stamp: 5, body });
const withoutBody = { record: file.record };
const deletion = tombstone("a", 5);
const newer = tombstone("a", 6).record;
const older = recordOf("a", { stamp: 4, body });

const decisions: readonly {
  what: string;
  write?: typeof file;
  context: Partial<WriteContext>;
  outcome: string;
  stores?: unknown;
}[] = [
  { what: "a new file", context: {}, outcome: "stored", stores: file.record },
  { what: "a newer file", context: { previous: older }, outcome: "stored", stores: file.record },
  { what: "an older file", context: { previous: newer }, outcome: "superseded" },
  { what: "a known file", context: { previous: file.record }, outcome: "superseded" },
  {
    what: "a file whose body was lost",
    context: { previous: file.record, hasBody: () => false },
    outcome: "stored",
    stores: file.record,
  },
  {
    what: "a file whose body is missing",
    write: withoutBody,
    context: { hasBody: () => false },
    outcome: "bodyMissing",
  },
  { what: "a file for which there is no room", context: { hasSpaceFor: () => false }, outcome: "full" },
  {
    what: "a deletion although there is no room",
    write: deletion,
    context: { hasSpaceFor: () => false },
    outcome: "stored",
    stores: deletion.record,
  },
  {
    what: "a file that was deleted later, by a tombstone that was dropped",
    context: { findDropped: () => stampAt(6) },
    outcome: "superseded",
    stores: newer,
  },
  {
    what: "a file that is newer than its dropped tombstone",
    context: { findDropped: () => stampAt(4) },
    outcome: "stored",
    stores: file.record,
  },
];

for (const { what, write = file, context, outcome, stores } of decisions) {
  Deno.test(`decideWrite() answers "${outcome}" to ${what}`, () => {
    const decision = decideWrite(write, {
      previous: undefined,
      findDropped: () => undefined,
      hasBody: () => true,
      hasSpaceFor: () => true,
      ...context,
    });
    assertEquals([decision.outcome.outcome, decision.record], [outcome, stores]);
  });
}

Deno.test("compareName() sorts names by their UTF-8 bytes", () => {
  const text = fc.string({ unit: fc.constantFrom("a", "é", "\u{FFFD}", "\u{10000}", "\u{10FFFF}") });
  fc.assert(fc.property(text, text, (a, b) => {
    const expected = Buffer.compare(Buffer.from(a), Buffer.from(b));
    assertEquals(Math.sign(compareName(a, b)), expected);
  }));
});

Deno.test("Quota accepts every write that does not make the store larger", () => {
  const quota = new Quota({ bytesMax: 10, filesMax: 1 });
  const held = { files: 5, bytes: 50 };
  assertEquals(quota.accepts(held, { files: 0, bytes: 0 }), true);
  assertEquals(quota.accepts(held, { files: -1, bytes: -10 }), true);
  assertEquals(quota.accepts(held, { files: 0, bytes: 1 }), false);
  assertEquals(quota.accepts(held, { files: 1, bytes: 0 }), false);
});

Deno.test("Quota is reached from the first refusal until there is room for such a file", () => {
  const quota = new Quota({ bytesMax: 100 });
  assertEquals(quota.isReached({ files: 3, bytes: 100 }), false);
  assertEquals(quota.accepts({ files: 3, bytes: 90 }, { files: 1, bytes: 20 }), false);
  assertEquals(quota.isReached({ files: 3, bytes: 90 }), true);
  assertEquals(quota.isReached({ files: 2, bytes: 80 }), false);
  assertEquals(quota.isReached({ files: 3, bytes: 90 }), false);
});

Deno.test("Quota is not reached by a file that is too large for an empty store", () => {
  const quota = new Quota({ bytesMax: 100 });
  assertEquals(quota.accepts({ files: 0, bytes: 0 }, { files: 1, bytes: 101 }), false);
  assertEquals(quota.isReached({ files: 0, bytes: 0 }), false);
});

Deno.test("Quota is not reached by a large file if there is room for small ones", () => {
  const quota = new Quota({ bytesMax: 10 * inlineBytesMax });
  const held = { files: 1, bytes: 5 * inlineBytesMax };
  assertEquals(quota.accepts(held, { files: 1, bytes: 6 * inlineBytesMax }), false);
  assertEquals(quota.isReached(held), false);
});

Deno.test("growthOf() counts files and their bytes, but no tombstones", () => {
  const record = recordOf("a", { body: new Uint8Array(9) });
  const none = tombstone("a", 2).record;
  assertEquals(growthOf(record, undefined), { files: 1, bytes: 9 });
  assertEquals(growthOf(record, none), { files: 1, bytes: 9 });
  assertEquals(growthOf({ size: 4 }, record), { files: 0, bytes: -5 });
  assertEquals(growthOf(none, record), { files: -1, bytes: -9 });
});

Deno.test("RecordTotals ignores a staged file that an older version has stored", () => {
  const totals = new RecordTotals();
  const record = recordOf(`${stagingFolder}${file.record.sha256}`, { stamp: 5, body });
  totals.add({ name: record.name, previous: undefined, record });
  assertEquals(totals.equals(new RecordTotals()), true);
});
