/// <reference lib="dom" />
/** The refusals of the server in the web UI. */
import { assertEquals } from "@std/assert";
import { inPageWords } from "../../lib/page/advice.ts";
import { explain } from "../../lib/protocol/advice.ts";
import type { KnownCode } from "../../lib/protocol/codes.ts";

function shown(code: KnownCode, { isGuest = false } = {}): string {
  const refusal = explain("Refused", code);
  return inPageWords(refusal.error, refusal, isGuest);
}

Deno.test("the web UI keeps the reason of a refusal, and names a button instead of a command", () => {
  assertEquals(shown({ code: "missing", args: { path: "a.txt" } }), "Refused. Start that server");
  assertEquals(shown({ code: "deployedMeanwhile" }), "Refused. See History");
  assertEquals(shown({ code: "lostDatabaseLog" }), "Refused");
});

Deno.test("the web UI shows no IDs, and sizes with their unit", () => {
  const id = "2al7ix8z2t";
  const codes: KnownCode[] = [
    { code: "unknownCommand", args: { id } },
    { code: "unknownDeploy", args: { id } },
    { code: "logCut", args: { id, at: 0 } },
    { code: "laterDeploy", args: { id, at: 0, kind: "deploy" } },
  ];
  for (const code of codes) assertEquals(inPageWords(id, explain(id, code), false).includes(id), false, code.code);
  assertEquals(shown({ code: "tooLarge", args: { bytes: 5_000_000 } }), "The file is larger than 5 MB");
});

Deno.test("the web UI names no tab for a guest", () => {
  assertEquals(shown({ code: "unavailable" }, { isGuest: true }), "Refused");
});

Deno.test("the web UI shows a refusal without a known code as it is", () => {
  const sentence = 'There is a folder "ring log"; see `ring status`';
  for (const code of [undefined, "later", "constructor", "__proto__"]) {
    assertEquals(inPageWords(sentence, { code, summary: "Short" }, false), sentence);
  }
});

Deno.test("missing or wrong arguments do not break the web UI", () => {
  for (const code of ["tooLarge", "logCut", "laterDeploy", "noSpace", "protectedSpace", "losesPassword"]) {
    for (const args of [undefined, { at: "x", bytes: true, by: 1 }]) {
      assertEquals(typeof inPageWords("Refused", { code, args }, false), "string");
    }
  }
});
