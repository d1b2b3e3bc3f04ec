/** The log of sent problems, also beside older releases. */
import { assert, assertEquals } from "@std/assert";
import { sentEntriesMax } from "../../../../lib/protocol/health.ts";
import type { SentLog } from "../../../../lib/protocol/requests.ts";
import {
  fieldsWith,
  logIn,
  mergeLogs,
  toldOf,
  withMessage,
} from "../../../../lib/server/health/notifications/sent_log.ts";
import type { Fields } from "../../../../lib/server/health/notifications/shared_notes.ts";
import fc from "../../../support/property.ts";

const sentAt = (at: number) => ({ kind: "gone", at });
const alarm = withMessage([], { told: { a: sentAt(1000) } });

/** The shared file after a server has added its log. */
function stored(fields: Fields, log: SentLog): Fields {
  return JSON.parse(JSON.stringify({ ...fields, ...fieldsWith(fields, { log, seen: [] }) }));
}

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

Deno.test("older releases read the messages in the shared file, and add their own", () => {
  const file = stored({ told: { b: sentAt(900) } }, alarm);
  assertEquals(file.told, { a: sentAt(1000), b: sentAt(900) });
  const told = { b: sentAt(900), c: sentAt(2000) };
  assertEquals(toldOf(mergeLogs(alarm, logIn({ ...file, told }, []))), told);
  assertEquals(stored({ ...file, told }, alarm).told, told);
});

Deno.test("a problem that an older release does not know stays sent, and causes no further write", () => {
  const file = { ...stored({}, alarm), told: {} };
  assertEquals([logIn(file, ["a"]), fieldsWith(file, { log: alarm, seen: ["a"] })], [alarm, undefined]);
});
