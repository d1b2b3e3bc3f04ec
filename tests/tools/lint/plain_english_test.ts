import { assertEquals } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { findHardPhrase } from "./plain_english.ts";

const lib = new URL("../../../lib/", import.meta.url);

async function* styleSheetsIn(folder: URL): AsyncGenerator<URL> {
  for await (const { name, isDirectory } of Deno.readDir(folder)) {
    if (isDirectory) yield* styleSheetsIn(new URL(`${name}/`, folder));
    else if (name.endsWith(".css")) yield new URL(name, folder);
  }
}

Deno.test({
  name: "comments in style sheets are plain English, as those that the linter reads",
  ...needs("read"),
  async fn() {
    const found: string[] = [];
    let comments = 0;
    for await (const file of styleSheetsIn(lib)) {
      const text = await Deno.readTextFile(file);
      for (const [, comment = ""] of text.matchAll(/\/\*([^]*?)\*\//g)) {
        comments++;
        const fault = findHardPhrase(comment, { isComment: true });
        if (fault !== undefined) found.push(`${file.pathname}: ${fault}: ${comment.trim()}`);
      }
    }
    assertEquals(found, []);
    assertEquals(comments > 20, true);
  },
});
