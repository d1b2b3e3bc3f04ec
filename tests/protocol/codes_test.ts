/** The codes of refusals: their list in the manual, their readers, and the sentences of 2.0.0. */
import { assert, assertEquals } from "@std/assert";
import { refusal } from "../../lib/client/answer.ts";
import { problemForGuest } from "../../lib/files/access/guest_view.ts";
import { refuseMissing } from "../../lib/files/missing.ts";
import { asProblem } from "../../lib/files/problem.ts";
import { withAdvice } from "../../lib/protocol/advice.ts";
import { pickCode } from "../../lib/protocol/codes.ts";
import { codeOfOldSentence } from "../../lib/protocol/wire/code_fields.ts";
import { controlAnswers, stoppingRefusal } from "../../lib/protocol/wire/control_messages.ts";
import { fullDiskRefusal } from "../../lib/storage/system/disk_error.ts";
import { needs } from "../support/permission.ts";

const root = new URL("../../", import.meta.url);

function read(path: string): string {
  return Deno.readTextFileSync(new URL(path, root));
}

/** The codes in the source, as `name` or `name(first, second)`. */
function listCodes(): string[] {
  const [, table = ""] = /interface Arguments \{(.*?)\n\}/s.exec(read("lib/protocol/codes.ts")) ?? [];
  return [...table.matchAll(/^ {2}(\w+): (?:void|\{(.*?)\});/gms)].map(([, code = "", fields]) =>
    fields === undefined ? code : `${code}(${[...fields.matchAll(/(\w+)\??:/g)].map(([, name]) => name).join(", ")})`
  );
}

function* sourcesIn(folder: string): Generator<string> {
  for (const { name, isDirectory } of Deno.readDirSync(new URL(folder, root))) {
    if (isDirectory) yield* sourcesIn(`${folder}${name}/`);
    else if (name.endsWith(".ts")) yield folder + name;
  }
}

Deno.test("the manual lists every code with its arguments", needs("read"), () => {
  const rows = read("docs/reference/errors.md").split("\n").filter((line) => line.startsWith("| `"));
  const listed = rows.flatMap((row) => [...row.matchAll(/`(.*?)`/g)].map(([, code]) => code));
  assert(listed.length > 40);
  assertEquals(listed.toSorted(), listCodes().toSorted());
});

Deno.test("every code that ring sends is in the table", needs("read"), () => {
  const known = listCodes().map((code) => code.split("(")[0]);
  // In the parts of a status, `code` is a text in a fixed font.
  const paths = sourcesIn("lib/").filter((path) => !/^lib\/(status|page|teaching)\//.test(path));
  const used = paths.flatMap((path) => read(path).matchAll(/\bcode: "([a-z][a-zA-Z]+)"/g)).map(([, code]) => code);
  assertEquals(used.filter((code) => !known.includes(code)).toArray(), []);
});

Deno.test("an unknown code is passed on, and an invalid code or argument is dropped", () => {
  const decode = (fields: object) => pickCode(controlAnswers.ERROR({ status: 409, error: "No", ...fields }, "ERROR"));
  assertEquals(decode({ code: "later", args: { a: 1, b: [], c: null } }), { code: "later", args: { a: 1 } });
  assertEquals(decode({ code: "missing", args: "a", summary: 1 }), { code: "missing" });
  for (const code of [1, null, {}, "", "__proto__", "a".repeat(33)]) assertEquals(decode({ code, args: {} }), {});
});

Deno.test("the server adds the advice for a code of the core, and keeps the reason as the summary", () => {
  const { error, summary } = withAdvice({ error: "No", code: "gcBlocked", args: { id: "1a2b" }, summary: undefined });
  assertEquals([summary, error.startsWith("No"), error.includes("`ring forget 1a2b`")], ["No", true, true]);
  assertEquals(withAdvice({ error: "No", code: "later" }).error, "No");
});

Deno.test("a guest gets neither the code nor the arguments of a hidden sentence", () => {
  assertEquals(Object.keys(problemForGuest(asProblem(refuseMissing("tax.pdf")))), ["status", "detail"]);
});

Deno.test("the sentences that 2.0.0 matches keep their words, and get their code if 2.0.0 sends them", () => {
  for (const { status, error, code } of [stoppingRefusal, fullDiskRefusal]) {
    assertEquals(refusal({ type: "ERROR", status, error }, { type: "GC" }).code, code);
  }
  const missing = "as no live server has its content: start the server that is off";
  assertEquals(codeOfOldSentence(`a is missing, ${missing}`).code, "missing");
  assertEquals(
    codeOfOldSentence(`a is up to date in this folder, but missing in the ring, ${missing}`).code,
    "onlyInMirror",
  );
  assertEquals(codeOfOldSentence("No live server has this address"), {});
});
