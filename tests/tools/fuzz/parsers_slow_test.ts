/** Every parser of users' files gives a result or names a problem. `deno task fuzz` tries many more files. */
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { ruleBytesMax } from "../../../lib/files/site/path_table.ts";
import { readIgnoreFile } from "../../../lib/sync/folder/selection.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { needs } from "../../support/permission.ts";
import { fuzzParsers, useHeaders, useIgnoreFile, useRedirects, useVariables } from "./parsers.ts";

Deno.test("each parser handles 1,000 mutated files", needs("read", "write"), async () => {
  assertEquals(await fuzzParsers({ seed: "1", frames: 1000, print() {} }), []);
});

/** The beginning of a file, the piece that fills it, and its end. */
const largest = [
  [useHeaders, "/a", " ", "b"],
  [useHeaders, "/a #", "/:a", "\n Basic-Auth: a:b"],
  [useHeaders, "/*\n", "Basic-Auth: a:b\n", ""],
  [useHeaders, "/*\nBasic-Auth:", " a:b", ""],
  [useHeaders, "/*\nBasic-Auth: a", ":", "\x01"],
  [useHeaders, "", "/a\n/a\nBasic-Auth: a:b\n", ""],
  [useHeaders, "/*\n", "A: :splat\n", ""],
  [useHeaders, "/*\n", "-", ""],
  [useRedirects, "/* /a", "/", "b"],
  [useRedirects, "", "/:a", " /"],
  [useRedirects, "", "/old /old/\n", ""],
  [useIgnoreFile, "a", "/**", "/b"],
  [useIgnoreFile, "", "*a", "b"],
  [useVariables, "A=a", " ", "b"],
  [useVariables, "A=", " ", "\\"],
] as const;

// With quadratic time, such a file takes longer than a test may.
for (const [use, start, piece, end] of largest) {
  testInDirectory(`${use.name}() ends for 1 MiB of ${JSON.stringify(start + piece)}`, async (folder) => {
    await use(Buffer.from(start + piece.repeat((ruleBytesMax - 100) / piece.length) + end), folder);
  });
}

testInDirectory("a pattern that cannot be used is named with its line", async (folder) => {
  for (const pattern of ["a".repeat(5000), "a/**/a/**/a/**/a/**/a/**/b"]) {
    Deno.writeTextFileSync(`${folder}/.ringignore`, `# ${pattern}\n**/a/**/b/**\n${pattern}`);
    await assertRejects(() => readIgnoreFile(folder), LocalError, "Cannot use line 3 of");
  }
});
