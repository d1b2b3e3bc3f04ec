/** How the page writes times. */
import { assertEquals } from "@std/assert";
import { sizeText } from "../../lib/runtime/counts.ts";
import { formatAgo, formatBriefly, formatMoment } from "../../lib/status/units.ts";

Deno.test("a time is as short as possible: the clock, the day, or the year", () => {
  const now = new Date(2026, 11, 21, 0, 5).getTime();
  const cases = [
    [new Date(2026, 11, 21, 0, 1), "00:01", "00:01"],
    [new Date(2026, 11, 20, 23, 59), "yesterday 23:59", "Sun"],
    [new Date(2026, 11, 17, 7, 43), "Thu 07:43", "Thu"],
    [new Date(2026, 10, 23, 7, 43), "23 Nov", "23 Nov"],
    [new Date(2025, 10, 23, 7, 43), "23 Nov 2025", "23 Nov 2025"],
  ] as const;
  for (const [time, moment, briefly] of cases) {
    assertEquals(formatMoment(time.getTime(), now), moment);
    assertEquals(formatBriefly(time.getTime(), now), briefly);
  }
});

Deno.test("formatAgo() uses the largest unit that is precise enough", () => {
  const ages = [5000, 180_000, 7_200_000, 100_000_000, 5 * 86_400_000, -50];
  assertEquals(ages.map(formatAgo), [...["5 s ago", "3 min ago", "2 h ago", "27 h ago", "5 days ago", "0 s ago"]]);
});

Deno.test("sizeText() has up to three digits", () => {
  const sizes = [0, 999, 1000, 1066, 999_600, 41_943_040, 5e11, 2e18];
  assertEquals(sizes.map(sizeText), ["0 B", "999 B", "1 kB", "1.07 kB", "1 MB", "41.9 MB", "500 GB", "2000 PB"]);
});
