import { assertEquals } from "@std/assert";
import { formatTime, parsePastTime } from "../../lib/sync/past_time.ts";
import { needs } from "../support/permission.ts";
import fc from "../support/property.ts";

/** A Sunday. */
const now = new Date(2026, 11, 20, 16, 5, 30).getTime();

/** Local time in December 2026. */
const december = (day: number, hours = 0, minutes = 0, seconds = 0) =>
  new Date(2026, 11, day, hours, minutes, seconds).getTime();

const cases: readonly (readonly [string, number | undefined])[] = [
  ["now", now],
  ["10 minutes ago", now - 600_000],
  ["10min", now - 600_000],
  ["a minute ago", now - 60_000],
  ["an hour ago", now - 3_600_000],
  ["2h", now - 7_200_000],
  ["90 s", now - 90_000],
  ["2 days ago", december(18, 16, 5, 30)],
  ["1 week ago", december(13, 16, 5, 30)],
  ["1 month ago", new Date(2026, 10, 20, 16, 5, 30).getTime()],
  ["a year ago", new Date(2025, 11, 20, 16, 5, 30).getTime()],
  ["today", december(20)],
  ["yesterday", december(19)],
  ["Yesterday 14:30", december(19, 14, 30)],
  ["yesterday at 2:30 pm", december(19, 14, 30)],
  ["yesterday 12am", december(19)],
  ["monday", december(14)],
  ["Sunday", december(20)],
  ["last sunday", december(13)],
  ["fri 9am", december(18, 9)],
  ["14:30", december(20, 14, 30)],
  ["16:30", december(19, 16, 30)],
  ["2026-12-19", december(19)],
  ["2026-12-19 10:00", december(19, 10)],
  ["2026-12-19T10:00:05", december(19, 10, 0, 5) + 999],
  ["10:00:05.5", december(20, 10, 0, 5) + 500],
  ["2026-12-19T10:00Z", Date.UTC(2026, 11, 19, 10)],
  ["2026-12-19T10:00:00.250Z", Date.UTC(2026, 11, 19, 10, 0, 0, 250)],
  ["2026-12-19T10:00+05:30", Date.UTC(2026, 11, 19, 4, 30)],
  ["2026-12-19 10:00 -0800", Date.UTC(2026, 11, 19, 18)],
  ["Sat 19 Dec 2026, 10:00 (UTC+1)", Date.UTC(2026, 11, 19, 9)],
  ["19 December", december(19)],
  ["Dec 19, 2026", december(19)],
  ["31 dec", new Date(2025, 11, 31).getTime()],
  ["", undefined],
  ["10", undefined],
  ["monda", undefined],
  ["bananas", undefined],
  ["2026-02-30", undefined],
  ["2026-13-01", undefined],
  ["30 feb 2026", undefined],
  ["25:00", undefined],
  ["13pm", undefined],
  ["10:60", undefined],
  ["tomorrow", undefined],
  ["19.12.2026", undefined],
  ["12/19/2026", undefined],
  ["-2h", undefined],
  ["10 minutes ago or so", undefined],
];
for (const [text, at] of cases) {
  const meaning = at === undefined ? "no time" : formatTime(at);
  Deno.test(`parsePastTime() reads ${JSON.stringify(text)} as ${meaning}`, () => {
    assertEquals(parsePastTime(text, now), at);
  });
}

Deno.test("parsePastTime() reads the formats of formatTime() and ISO 8601", () => {
  const seconds = fc.integer({ min: 0, max: 4_000_000_000 });
  fc.assert(fc.property(seconds, (seconds) => {
    const at = seconds * 1000;
    assertEquals(parsePastTime(formatTime(at), now), seconds % 60 === 0 ? at : at + 999);
    assertEquals(parsePastTime(new Date(at).toISOString(), now), at);
  }));
});

Deno.test("parsePastTime() returns a time or undefined for any text", () => {
  fc.assert(fc.property(fc.string(), (text) => {
    const at = parsePastTime(text, now);
    assertEquals(at === undefined || Number.isFinite(at), true);
  }));
});

Deno.test({
  name: "after a change to summer time, a day ago is the same time of day, and days begin at midnight",
  ...needs("run"),
  fn: async () => {
    // In Berlin, 29 March 2026 had 23 hours: there was no 02:30.
    const script = `
    import { formatTime, parsePastTime } from ${JSON.stringify(import.meta.resolve("../../lib/sync/past_time.ts"))};
    const now = Date.parse("2026-03-29T12:00:00+02:00");
    for (const text of ["1 day ago", "24h", "yesterday", "today", "today 02:30"]) {
      console.log(formatTime(parsePastTime(text, now)));
    }`;
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["eval", "--no-check", script],
      env: { TZ: "Europe/Berlin", NO_COLOR: "1" },
    }).output();
    assertEquals(new TextDecoder().decode(stdout).trim().split("\n"), [
      "Sat 28 Mar 2026, 12:00 (UTC+1)",
      "Sat 28 Mar 2026, 11:00 (UTC+1)",
      "Sat 28 Mar 2026, 00:00 (UTC+1)",
      "Sun 29 Mar 2026, 00:00 (UTC+1)",
      "Sun 29 Mar 2026, 03:30 (UTC+2)",
    ]);
  },
});
