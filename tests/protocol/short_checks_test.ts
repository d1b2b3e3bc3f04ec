import { assert, assertEquals, assertThrows } from "@std/assert";
import { ProtocolError } from "../../lib/protocol/wire/protocol_error.ts";
import { encodeCheck, expandCheck } from "../../lib/protocol/wire/short_checks.ts";
import { memberMessages } from "./sample.ts";

const [check, checked] = (["CHECK", "CHECKED"] as const).map((type) =>
  memberMessages.find((message) => message.type === type) as Parameters<typeof encodeCheck>[1]
);
assert(check !== undefined && checked !== undefined);

function valueIn(frame: Uint8Array) {
  return JSON.parse(new TextDecoder().decode(frame.subarray(4)));
}

Deno.test("a check that repeats the last one is short, and arrives whole", () => {
  const [here, there] = [{}, {}];
  expandCheck(here, valueIn(encodeCheck(there, checked)));
  const later = { ...check, sequence: check.sequence + 1, wall: check.wall + 1003 };
  const sent = [check, later, { ...later, from: check.to }].map((message) => {
    const value = valueIn(encodeCheck(here, message));
    assertEquals<unknown>(expandCheck(there, value), JSON.parse(JSON.stringify(message)));
    return value.again;
  });
  assertEquals(sent, [undefined, [1, 1003], undefined]);
});

Deno.test("a short check that follows no check, or has no numbers, is refused", () => {
  const here = {};
  assertThrows(() => expandCheck(here, { again: [1, 1] }), ProtocolError);
  expandCheck(here, valueIn(encodeCheck({}, check)));
  assertThrows(() => expandCheck(here, { again: [1, "1"] }), ProtocolError);
});
