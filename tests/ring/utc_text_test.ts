import { assertEquals } from "@std/assert";
import { utcText } from "../../lib/ring/utc_text.ts";

Deno.test("utcText() writes a time without its milliseconds", () => {
  assertEquals(utcText(Date.parse("2024-02-29T23:59:59.999Z")), "2024-02-29 23:59:59 UTC");
});

Deno.test("utcText() accepts any time that a message can contain", () => {
  assertEquals(utcText(Number.MAX_SAFE_INTEGER), "+275760-09-13 00:00:00 UTC");
});
