import { assert, assertEquals, assertMatch } from "@std/assert";
import { commandId, commandTime } from "../../../lib/protocol/records/command_id.ts";
import { encodeMore } from "../../../lib/protocol/records/facts.ts";
import { originOf, shortenWhat, whatBytesMax } from "../../../lib/protocol/records/origin.ts";
import { moreBytesMax } from "../../../lib/ring/file_record.ts";
import fc from "../../support/property.ts";
import { anyText } from "../any_text.ts";

const encoder = new TextEncoder();

Deno.test("a command ID has ten letters and digits, contains its time, and is sorted by it", () => {
  const times = [0, 10, 784_111_777_000, Date.UTC(2026, 11, 20), Date.UTC(2200, 0)];
  const ids = times.map(commandId);
  for (const id of ids) assertMatch(id, /^[0-9a-z]{10}$/);
  assertEquals(ids.map(commandTime), times);
  assertEquals([...ids].sort(), ids);
});

Deno.test("a command of any length is shortened so that it fits into a record", () => {
  fc.assert(fc.property(anyText({ maxLength: 2000 }), (text) => {
    const what = shortenWhat(text);
    assert(what.isWellFormed() && encoder.encode(what).length <= whatBytesMax);
    const by = "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff";
    const more = encodeMore({ by, command: commandId(Date.now()), what });
    assert(encoder.encode(more).length <= moreBytesMax);
    assertEquals(originOf({ more }).what, what);
  }));
  assertEquals(shortenWhat("sync site/"), "sync site/");
  assertEquals(shortenWhat("\u{1f600}".repeat(200)).length, 255);
});

Deno.test("originOf() returns the valid fields of a damaged record, or of one from a later version", () => {
  const cases: readonly [string | undefined, unknown][] = [
    [undefined, {}],
    ["", {}],
    ["null", {}],
    ['{"by":7,"command":"A","what":"put a"}', { what: "put a" }],
    ['{"by":"::1","later":{}}', { by: "::1" }],
  ];
  for (const [more, origin] of cases) {
    assertEquals(originOf(more === undefined ? {} : { more }), origin);
  }
});
