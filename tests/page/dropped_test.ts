/// <reference lib="dom" />
/** Files that are dropped on the page, before they are uploaded. */
import { assertEquals } from "@std/assert";
import { chooseFiles, placeFiles, readDrop } from "../../lib/page/uploads/dropped.ts";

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

Deno.test("a folder keeps its name, unless it is a web site", () => {
  const namesOf = (...names: string[]) => placeFiles(filesOf(...names), "to/").map(({ name }) => name);
  assertEquals(namesOf("trip/a.jpg", "trip/b.jpg"), ["to/trip/a.jpg", "to/trip/b.jpg"]);
  assertEquals(namesOf("site/index.html", "site/a.jpg"), ["to/index.html", "to/a.jpg"]);
});

Deno.test("all files of a large folder are read", async () => {
  const file = new File([], "a");
  const entry = { isFile: true, fullPath: "/photos/a", file: (done: (file: File) => void) => done(file) };
  const parts = [new Array(150_000).fill(entry), []];
  const reader = { readEntries: (done: (entries: unknown) => void) => done(parts.shift()) };
  const folder = { isDirectory: true, createReader: () => reader };
  const items = [{ kind: "file", webkitGetAsEntry: () => folder, getAsFile: () => null }];
  assertEquals((await readDrop({ items } as unknown as DataTransfer)).length, 150_000);
});
