/** The files that a mirror or `ring get` writes have the default ACL of their folder, as those of any program. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";
import { needsProgram } from "../../e2e/web_front.ts";
import { run, save } from "../../sync/folder/modes.ts";
import { manyTexts, PlayedMirrors } from "./played_mirrors.ts";

function runProgram(program: string, args: readonly string[]): string {
  const { success, stdout, stderr } = new Deno.Command(program, { args: [...args] }).outputSync();
  assertEquals([success, new TextDecoder().decode(stderr)], [true, ""]);
  return new TextDecoder().decode(stdout);
}

function aclOf(path: string): string {
  return runProgram("getfacl", ["--omit-header", "--absolute-names", path]);
}

testAsOwner("new and replaced files, and new folders, get the default ACL of their folder", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
  for (const folder of ["b/films", "out"].map((name) => owner.path(name))) {
    Deno.mkdirSync(folder);
    runProgram("setfacl", ["--default", "--modify", "user:1234:rx,group::-,other::-", folder]);
  }
  owner.save({ "out/shell/usual": "", "a/films/small": "1", "a/films/large": "x".repeat(3_000_000), "a/outside": "" });
  owner.save({ ...manyTexts("a/films/2026/many", 70), "a/films/edited": "first" });
  save(owner, { "a/films/key": "600" });
  await mirrors.pass(20_000);
  owner.save({ "a/films/edited": "second" });
  await mirrors.pass(20_000);
  await run(owner, "get docs/films/ -o ~/out");
  const [file, folder] = [aclOf(owner.path("out/shell/usual")), aclOf(owner.path("out/shell"))];
  for (const top of ["b/films", "out"]) {
    const aclIn = (name: string) => aclOf(owner.path(`${top}/${name}`));
    assertEquals(["small", "large", "edited", "2026/many/0.txt"].map(aclIn), [file, file, file, file]);
    assertEquals(["2026", "2026/many"].map(aclIn), [folder, folder]);
    assertEquals(aclIn("key").match(/^(mask|other)::.*/gm), ["mask::---", "other::---"]);
  }
  assertEquals(aclOf(owner.path("b/outside")), aclOf(owner.path("a/outside")));
}, needsProgram("setfacl"));
