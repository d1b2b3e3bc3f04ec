/** When dropped last copies are news for an owner who dismisses each problem. */
import { assertEquals } from "@std/assert";
import type { DroppedFiles } from "../../../lib/protocol/requests.ts";
import { acceptDropped, withDropped } from "../../../lib/storage/versions/dropped_files.ts";

const many = (count: number, start: string) => Array.from({ length: count }, (_, n) => start + n);

/** The names that are dropped on each day of a month, and the days on which the problem appears. */
const cases: Record<string, readonly [(day: number) => readonly string[], readonly number[]]> = {
  "a nightly dump rings once": [() => ["dumps/db"], [0]],
  "an hourly dump rings once": [(day) => Array(day === 0 ? 1 : 24).fill("dumps/db"), [0]],
  "dumps with dated names ring once": [(day) => many(29, `dumps/${day}-`), [0]],
  "dumps in dated folders ring once": [(day) => [`dumps/2026-12-${10 + day}/db`], [0]],
  "weekly dumps ring once": [(day) => many(day % 7 === 0 ? 20 : 0, `dumps/${day}-`), [0]],
  "another folder rings again": [(day) => day === 5 ? ["home/photos/a"] : ["home/dumps/db"], [0, 5]],
  "far more files ring again": [(day) => many(day === 5 ? 16 : 1, "home/"), [0, 5]],
  "the next disaster rings again": [(day) => many(day % 20 === 0 ? 500 : 0, "photos/"), [0, 20]],
};

for (const [what, [namesOn, expected]] of Object.entries(cases)) {
  Deno.test(`dropped files: ${what}`, () => {
    let dropped: DroppedFiles | undefined;
    const days = Array.from({ length: 30 }, (_, day) => day).filter((day) => {
      // A job does not run at the same second each night.
      const [dismissed, at] = [dropped?.newsAt, 1e12 + day * 86_400_000 + day * 7 % 5 * 1000];
      for (const name of namesOn(day)) dropped = withDropped(dropped, { name, loss: "deleted", at });
      dropped &&= acceptDropped(dropped);
      return dropped?.newsAt !== dismissed;
    });
    assertEquals(days, expected);
  });
}
