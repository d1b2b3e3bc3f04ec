/**
 * Writes `quick_files.ts`. Plain `deno test` needs this list, because it may not read folders. With `--check`, only
 * fails if the list is out of date.
 */
import { findTestFiles, sourceOfPart } from "./test_files.ts";

/** The ring itself comes first, as in `lib/README.md`. */
const first = ["tests/ring/", "tests/simulator/", "tests/protocol/", "tests/storage/"];
const all = findTestFiles();
const files = new Set([...first.flatMap((folder) => all.filter((path) => path.startsWith(folder))), ...all]);

const text = `\
// deno-fmt-ignore-file
/** The quick tests, for plain \`deno test\`. Do not edit: \`deno task test:list\` writes this file. */
${sourceOfPart([...files], (path) => path.replace("tests/", "../"))}`;

const list = new URL("./quick_files.ts", import.meta.url);
if (Deno.readTextFileSync(list) !== text) {
  if (Deno.args.includes("--check")) {
    console.error("tests/parts/quick_files.ts is out of date. Run `deno task test:list`, and commit it.");
    Deno.exit(1);
  }
  Deno.writeTextFileSync(list, text);
}
