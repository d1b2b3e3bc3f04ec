import { assertEquals, assertThrows } from "@std/assert";
import { UsageError } from "../../../lib/cli/errors.ts";
import { FlagValue, formatDurationFlag, parseByteCount, parseDuration } from "../../../lib/cli/flags/flag_value.ts";
import fc from "../../support/property.ts";

const cases: [string, number | undefined][] = [
  ["500ms", 500],
  ["1s", 1000],
  ["0.5s", 500],
  ["1.5m", 90_000],
  ["2m", 120_000],
  ["0s", 0],
  ["", undefined],
  ["10", undefined],
  ["s", undefined],
  ["-1s", undefined],
  ["1 s", undefined],
  ["1h", 3_600_000],
  ["7d", 604_800_000],
  ["1w", undefined],
  ["1e3s", undefined],
  ["1s2", undefined],
  ["9999999999s", undefined],
];
for (const [text, milliseconds] of cases) {
  Deno.test(`parseDuration() reads ${JSON.stringify(text)} as ${milliseconds}`, () => {
    assertEquals(parseDuration(text), milliseconds);
  });
}

Deno.test("parseDuration() reads every text that formatDurationFlag() returns", () => {
  fc.assert(fc.property(fc.nat(3_600_000), (milliseconds) => {
    assertEquals(parseDuration(formatDurationFlag(milliseconds)), milliseconds);
  }));
});

Deno.test("the error message of milliseconds() has only examples that the flag accepts", () => {
  const value = new FlagValue("--for", { texts: ["1s"], command: "ring invite" });
  assertThrows(() => value.milliseconds({ min: 60_000, max: 86_400_000 }), UsageError, "such as 5m or 12h, not");
});

for (
  const [text, bytes] of [
    ["1", 1],
    ["1048576", 1048576],
    ["500MB", 500_000_000],
    ["500 mb", 500_000_000],
    ["1GiB", 1024 ** 3],
    ["1.5KiB", 1536],
    ["2tib", 2 * 1024 ** 4],
    ["0", undefined],
    ["", undefined],
    ["-1", undefined],
    ["1e9", undefined],
    ["1 elephant", undefined],
    ["MB", undefined],
    ["1XB", undefined],
    ["999999999TiB", undefined],
  ] as const
) {
  Deno.test(`parseByteCount("${text}") is ${bytes}`, () => {
    assertEquals(parseByteCount(text), bytes);
  });
}
