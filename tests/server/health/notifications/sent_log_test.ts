/** The log of sent problems, also in the files of older releases. */
import { assert, assertEquals } from "@std/assert";
import { sentEntriesMax } from "../../../../lib/protocol/health.ts";
import {
  fieldsWith,
  logIn,
  mergeLogs,
  toldOf,
  withMessage,
} from "../../../../lib/server/health/notifications/sent_log.ts";
import fc from "../../../support/property.ts";

const sentAt = (at: number) => ({ kind: "gone", at });
const alarm = withMessage([], { told: { a: sentAt(1000) } });

Deno.test("logs merge in any order, also beyond their limit", () => {
  const entry = fc.tuple(fc.nat(2 * sentEntriesMax), fc.nat(5), fc.boolean())
    .map(([key, number, isOpen]) => ({ number, key: String(key), ...(isOpen && { sent: sentAt(number) }) }));
  const log = fc.array(entry, { maxLength: sentEntriesMax, size: "max" }).map((entries) => mergeLogs([], entries));
  const property = fc.property(log, log, log, (a, b, c) => {
    const merged = mergeLogs(mergeLogs(a, b), c);
    assertEquals(mergeLogs(mergeLogs(c, a), b), merged);
    assert(mergeLogs(merged, structuredClone(b)) === merged);
  });
  fc.assert(property, { seed: 1, numRuns: 30 });
});

Deno.test("an all-clear ends its alarm, even if its server's clock is behind", () => {
  assertEquals(toldOf(mergeLogs(alarm, withMessage(alarm, { told: {}, date: 5 }))), {});
});

Deno.test("the open problems of a shared file without a log stay sent", () => {
  const file = { told: { b: sentAt(900) } };
  const written = fieldsWith(file, alarm) ?? {};
  assertEquals(toldOf(logIn(written)), { a: sentAt(1000), b: sentAt(900) });
  assertEquals(fieldsWith(written, alarm), undefined);
});
