/** The lists of test files: the sample that CI runs for each commit, and the tests of the commands. */
import { assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { commands } from "../../../lib/cli/commands.ts";
import { readPage, root } from "../../support/manual_pages.ts";
import { needs } from "../../support/permission.ts";

/** The words of each line of a list, without its comments. */
function readRows(path: string): string[][] {
  return readPage(path).match(/^[^#\s].*/gm)?.map((line) => line.split(/ +/)) ?? [];
}

function exists(path = "no path"): boolean {
  return existsSync(new URL(path, root));
}

Deno.test("each line of .ci/sample.txt names a check of .ci/run and an existing test", needs("read"), () => {
  const script = readPage(".ci/run");
  const rows = readRows(".ci/sample.txt");
  assertEquals(rows.filter(([check, , path]) => !script.includes(`$(sample ${check})`) || !exists(path)), []);
});

Deno.test("tests/e2e/commands.txt names an existing test for each command", needs("read"), () => {
  const rows = readRows("tests/e2e/commands.txt");
  assertEquals(rows.filter(([path]) => !exists(path)), []);
  assertEquals(rows.flatMap(([, ...names]) => names).sort(), commands.map(({ name }) => name).sort());
});
