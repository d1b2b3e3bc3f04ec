/// <reference lib="dom" />
/** The refusals of the server in the web UI. */
import { assertEquals } from "@std/assert";
import { refuseMissing } from "../../lib/files/missing.ts";
import { forgottenLogText } from "../../lib/files/versions/past_databases.ts";
import { inPageWords } from "../../lib/page/reasons.ts";

Deno.test("inPageWords() keeps the reason, and names a button instead of a command", () => {
  const cases = [
    [refuseMissing("a.txt").error, 'Only a server which is off has the missing file "a.txt". Start that server'],
    [forgottenLogText, "This server no longer has the log that this database had then, so rows may be missing"],
    [
      "There is no command 2al7ix8z2t in the log; `ring log` shows the IDs",
      "There is no command in the log. See History",
    ],
    ["b is full. Add a server. To leave anyway, run ring leave --yes. Then wait", "b is full. Add a server"],
    ["The file is larger than 5000000 bytes", "The file is larger than 5 MB"],
    ['There is a folder "ring log"', 'There is a folder "ring log"'],
  ] as const;
  for (const [text, shown] of cases) assertEquals(inPageWords(text, false), shown);
});

Deno.test("inPageWords() names no tab for a guest", () => {
  assertEquals(inPageWords("It has failed; try again, or see `ring status`", true), "It has failed");
});
