/** Paths on a disk for names that it cannot hold. */
import { assertEquals } from "@std/assert";
import { pathOn, separatePaths } from "../../../lib/sync/folder/disk_paths.ts";

const linux = { foldsCase: false, isStrict: false };
const mac = { foldsCase: true, isStrict: false };
const windows = { foldsCase: true, isStrict: true };

function pathsOf(names: readonly string[], disk = linux, taken: readonly string[] = []): string[] {
  const files = names.map((name) => ({ name, path: name }));
  return separatePaths(files, { disk, taken }).map(({ path }) => path);
}

Deno.test("if a file and a folder have the same name, the file is saved with the suffix .file", () => {
  assertEquals(pathsOf(["a", "a.file", "a/b", "a/b/c", "d"]), ["a.file.file", "a.file", "a/b.file", "a/b/c", "d"]);
});

Deno.test("names that differ only in case get different paths where the disk needs it", () => {
  const names = ["README.md", "Readme.md", "css/A", "CSS/a", "docs", "Docs/x"];
  assertEquals(pathsOf(names), names);
  assertEquals(pathsOf(names, mac), [...[
    "README.md",
    "Readme~1550ec65.md",
    "css/A",
    "CSS/a~84deef25",
    "docs.file",
    "Docs/x",
  ]]);
});

Deno.test("a part of a name that is too long for a disk is shortened, and keeps its ending", () => {
  const [first = "", second = ""] = pathsOf([`a/${"ü".repeat(200)}1.txt`, `a/${"ü".repeat(200)}2.txt`]);
  assertEquals(first === second, false);
  assertEquals(/^a\/ü+~[0-9a-f]{8}\.txt$/.test(first), true, first);
  assertEquals(new TextEncoder().encode(first).length <= "a/".length + 255, true);
  assertEquals(pathsOf([`${"a/".repeat(200)}b`]), [`${"a/".repeat(200)}b`]);
});

Deno.test("characters and names that Windows refuses are replaced", () => {
  for (const name of ["12:30.txt", "what?", "a.", "nul", "COM1.txt", "b /c", "a|b/<x>"]) {
    const path = pathOn(windows, name);
    assertEquals(/[<>:"|?*]|[ .](?:\/|$)|^(?:nul|com1)(?:\.|$)/i.test(path), false, path);
    assertEquals(pathOn(linux, name), name);
  }
  assertEquals(pathOn(windows, "docs/ü b.txt"), "docs/ü b.txt");
});

Deno.test("no file gets a path that is taken", () => {
  assertEquals(pathsOf([".ringbackup", "a"], linux, [".ringbackup"]).at(1), "a");
  assertEquals(pathsOf([".ringbackup"], linux, [".ringbackup"]).includes(".ringbackup"), false);
});
