/// <reference lib="dom" />
/** Files that are dropped on the page, before they are uploaded. */
import { assertEquals } from "@std/assert";
import { chooseFiles } from "../../lib/page/uploads/dropped.ts";

function filesOf(...names: string[]): { name: string; file: File }[] {
  return names.map((name) => ({ name, file: new File([], name) }));
}

Deno.test("secrets and version control in a folder are left out, and named", () => {
  const { wanted, note } = chooseFiles(
    filesOf(...["site/index.html", "site/.env", "site/.git/config", "site/.git/HEAD"], ...[
      "site/a/.DS_Store",
      "site/.well-known/security.txt",
    ]),
  );
  assertEquals(wanted.map(({ name }) => name), ["site/index.html", "site/.well-known/security.txt"]);
  assertEquals(note, "Left out, as not meant for the web: .env, .git/ and .DS_Store.");
});

Deno.test("a file that was chosen by itself is wanted", () => {
  const files = filesOf(".env", "notes.txt");
  assertEquals(chooseFiles(files), { wanted: files, note: "" });
});
