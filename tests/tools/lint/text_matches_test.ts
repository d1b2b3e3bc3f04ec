import { assertEquals } from "@std/assert";
import { noTextMatch } from "./text_matches.ts";

function countFaults(source: string, file = "lib/client/a.ts"): number {
  return Deno.lint.runPlugin({ name: "ring", rules: { "no-text-match": noTextMatch } }, file, source).length;
}

const refused = [
  "/no room/.test(error.message);",
  "pattern.exec(String(error));",
  'answer.error?.includes("full");',
  'reason.toLowerCase().startsWith("cannot");',
  'problem.detail.replace(/`ring .*/, "");',
  'messageOf(cause).split(": ");',
  '(answer.error ?? "").endsWith("x");',
  'reason === "the port is taken";',
  'import { stoppingError } from "./a.ts"; answer.error !== stoppingError;',
  'switch (failure) { case "it is gone": }',
  'function f() { const text = error.message; return text.includes("x"); }',
];

Deno.test("no-text-match refuses a match on the text of an error", () => {
  for (const source of refused) assertEquals(countFaults(source), 1, source);
});

Deno.test("no-text-match lets only one file read the text of the log", () => {
  for (const source of ['origin.what.split(" --to ");', "/^deploy /.test(what);"]) {
    assertEquals([countFaults(source), countFaults(source, "lib/protocol/records/command_text.ts")], [1, 0], source);
  }
});

Deno.test("no-text-match allows codes, tags and other texts", () => {
  const allowed = [
    'error.code === "noSpace";',
    'reason === "ignored";',
    "message !== lastMessage;",
    'name.startsWith("a");',
    "`Cannot: ${error.message}`;",
    'function f() { const text = error.message; } function g(text) { return text.includes("x"); }',
  ];
  for (const source of allowed) assertEquals(countFaults(source), 0, source);
});

Deno.test("no-text-match leaves tests and the exempt files alone", () => {
  for (const file of ["tests/a_test.ts", "lib/runtime/system_faults.ts"]) {
    for (const source of refused) assertEquals(countFaults(source, file), 0, source);
  }
});
