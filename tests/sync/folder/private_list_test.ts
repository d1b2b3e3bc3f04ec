/** The list of private folders and files in a backup. */
import { assertEquals, assertRejects } from "@std/assert";
import { findPrivate, privateListName, writePrivateList } from "../../../lib/sync/folder/private_list.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { needsExactNames } from "../../support/system.ts";

async function placesIn(path: string, isFolder: boolean): Promise<readonly string[]> {
  return (await findPrivate(path, { to: isFolder ? "new/" : "new" })).map(({ place }) => place);
}

testInDirectory("a private list tells whether an upload goes back to its origin", async (folder) => {
  const isMoved = async (path: string, to: string) => (await findPrivate(folder + path, { to }))[0]?.isMoved;
  await writePrivateList(folder, { places: ["a/"], got: [], from: "club/" });
  assertEquals([await isMoved("", "club/"), await isMoved("/a/1", "club/a/1")], [false, false]);
  assertEquals([await isMoved("", ""), await isMoved("/a/1", "club/a/2")], [true, true]);
  await writePrivateList(folder, { places: ["b/"], got: ["b/1"], from: "other/" });
  assertEquals([await isMoved("", "club/"), await isMoved("", "other/")], [true, true]);
  // The list of an older release.
  await Deno.writeTextFile(`${folder}/${privateListName}`, "a/\n");
  assertEquals(await isMoved("", "other/"), false);
});

testInDirectory("a private list is found for its folder, and for everything in it", async (folder) => {
  const places = ["payroll/", "payroll/2026/", "docs/salaries.txt", "#odd/"];
  await writePrivateList(folder, { places, got: [] });
  const text = await Deno.readTextFile(`${folder}/${privateListName}`);
  assertEquals(text.split("\n").filter((line) => !line.startsWith("#")), [...[
    "./#odd/",
    "docs/salaries.txt",
    "payroll/",
    "",
  ]]);
  for (
    const [path, isFolder, expected] of [
      ["", true, ["#odd/", "docs/salaries.txt", "payroll/"]],
      ["/docs/", true, ["salaries.txt"]],
      ["/docs/salaries.txt", false, [""]],
      ["/docs/other.txt", false, []],
      ["/payroll", true, [""]],
      ["/payroll/2025/a", false, [""]],
      ["/payrolls", true, []],
    ] as const
  ) {
    assertEquals(await placesIn(folder + path, isFolder), expected, path);
  }
});

testInDirectory("another `ring get` keeps the lines about other files", async (folder) => {
  await writePrivateList(folder, { places: ["a/", "b/"], got: [] });
  await writePrivateList(folder, { places: ["c/"], got: ["a/1", "c/1"] });
  assertEquals(await placesIn(folder, true), ["b/", "c/"]);
  await writePrivateList(folder, { places: [], got: ["b/1", "c/1"] });
  assertEquals([...Deno.readDirSync(folder)], []);
  await writePrivateList(folder, { places: [""], got: [] });
  assertEquals(await placesIn(folder, true), [""]);
});

testInDirectory("a slip in a line of a private list opens nothing", async (folder) => {
  for (const name of ["payroll", "hr/Lo\u0308hne", "odd ", "A", "a"]) {
    Deno.mkdirSync(`${folder}/${name}`, { recursive: true });
  }
  Deno.writeTextFileSync(`${folder}/tax.txt`, "");
  const pathsOf = (text: string | Uint8Array) => {
    const bytes = typeof text === "string" ? new TextEncoder().encode(text) : text;
    Deno.writeFileSync(`${folder}/${privateListName}`, bytes);
    return placesIn(folder, true);
  };
  const rows: readonly (readonly [place: string, lines: readonly string[]])[] = [
    ["payroll/", ["payroll/ ", "payroll", "payroll\t", " payroll/", "/payroll/", "./payroll"]],
    ["payroll/", ["Payroll/", "payroll/*", "payroll/**", '"payroll/"', "payroll/ # wages"]],
    ["payroll/", ["\ufeffpayroll/\r\n", "payroll\u00a0", "  # wages\npayroll//"]],
    ["hr/L\u00f6hne/", ["hr/L\u00f6hne", "hr\\Lo\u0308hne\\"]],
    ["tax.txt", ["tax.txt ", "tax.txt/"]],
    ["odd /", ["odd /", "odd"]],
    ["a/", ["a/"]],
    ["", ["./", "./ ", ".", "/", "*"]],
  ];
  for (const [place, lines] of rows) {
    for (const line of lines) assertEquals(await pathsOf(line), [place], JSON.stringify(line));
  }
  await assertRejects(() => pathsOf("*.txt"), Error, "name each file or folder");
  await assertRejects(() => pathsOf(Uint8Array.of(0x4c, 0xf6, 0x68)), Error, "save it as UTF-8");
}, needsExactNames());

testInDirectory("a damaged list of a backup stops an upload only if a _headers needs it", async (folder) => {
  await Deno.writeTextFile(`${folder}/.ringbackup`, "damaged");
  assertEquals(await findPrivate(`${folder}/a.txt`, { to: "a.txt" }), []);
  await Deno.writeTextFile(`${folder}/_headers`, "");
  await assertRejects(() => findPrivate(`${folder}/a.txt`, { to: "a.txt" }), Error, "list of the backup");
});
