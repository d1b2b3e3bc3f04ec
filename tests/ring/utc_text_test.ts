import { assertEquals } from "@std/assert";
import { utcText } from "../../lib/ring/utc_text.ts";
import fc from "../support/property.ts";

/** The same text, made with `Date`. */
function expected(millis: number): string {
  return new Date(millis).toISOString().replace("T", " ").replace(/\.\d+Z$/, " UTC");
}

Deno.test("utcText() returns the same text as Date, from the year 1 to 9999", () => {
  const millis = fc.integer({ min: Date.UTC(1, 0) - Date.UTC(0, 0), max: Date.UTC(9999, 11, 31) });
  fc.assert(fc.property(millis, (millis) => assertEquals(utcText(millis), expected(millis))));
});

Deno.test("utcText() is right on leap days, and at the ends of days and years", () => {
  for (
    const text of [
      "1970-01-01 00:00:00 UTC",
      "1999-12-31 23:59:59 UTC",
      "2000-02-29 12:00:00 UTC",
      "2100-02-28 23:59:59 UTC",
      "2100-03-01 00:00:00 UTC",
      "2400-02-29 00:00:00 UTC",
    ]
  ) {
    assertEquals(utcText(Date.parse(text.replace(" UTC", "Z").replace(" ", "T"))), text);
  }
});

Deno.test("utcText() accepts any time that a message can contain", () => {
  assertEquals(utcText(Number.MAX_SAFE_INTEGER), "287396-10-12 08:59:00 UTC");
});
