/** Holds the table of the model's exceptions against the manual and against the model. */
import { assertEquals } from "@std/assert";
import { readdirSync } from "node:fs";
import { needs } from "../support/permission.ts";
import { exceptions } from "./exceptions.ts";

/** The texts of all files in and below a folder whose paths match. */
function readAll(path: string, pattern: RegExp): string[] {
  const folder = new URL(path, import.meta.url);
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => pattern.test(name));
  return names.map((name) => Deno.readTextFileSync(new URL(name, folder)));
}

/** A text as people read it: without bold type, the addresses of links, and line breaks. */
function plainText(markdown: string): string {
  return markdown.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").replaceAll("**", "").replace(/\s+/g, " ");
}

Deno.test("the manual has the sentence that allows each exception of the model", needs("read"), () => {
  const pages = readAll("../../docs/", /\.md$/).map(plainText);
  const missing = Object.entries(exceptions).filter(([, sentence]) => !pages.some((page) => page.includes(sentence)));
  assertEquals(
    missing,
    [],
    "Put these back, or change tests/histories/exceptions.ts to the sentences that replace them",
  );
});

Deno.test("the model uses each of its exceptions", needs("read"), () => {
  const sources = readAll("./", /(?<!_test|exceptions)\.ts$/);
  assertEquals(Object.keys(exceptions).filter((name) => !sources.some((source) => source.includes(`"${name}"`))), []);
});
