/** A file and a folder with one name are a conflict: the folder keeps the name, and nothing is stuck. */
import { assertEquals, assertMatch } from "@std/assert";
import { testWithoutSite } from "../../cli/owner.ts";
import { folderTexts } from "./folder_texts.ts";
import { PlayedMirrors } from "./played_mirrors.ts";

const cases = {
  "both are new": { before: {}, a: { "a/x": "file" }, b: { "b/x/in": "folder", "b/x/sub/in": "below" } },
  "the file was edited": {
    before: { "a/x": "old" },
    a: { "a/x": "file" },
    b: { "b/x": undefined, "b/x/in": "folder" },
  },
  "the folder was edited": {
    before: { "a/x/in": "old" },
    a: { "a/x/": undefined, "a/x": "file" },
    b: { "b/x/in": "folder" },
  },
};

for (const [title, { before, a, b }] of Object.entries(cases)) {
  for (const [first, second] of [["a", "b"], ["b", "a"]]) {
    testWithoutSite(`a file becomes a copy beside its folder if ${title}, and ${first} is first`, async (owner) => {
      owner.save({ "a/other": "1", ...before });
      for (const machine of ["a", "b"]) await owner.mirrorOnce(`~/${machine} --to docs/ --private`);
      owner.save({ ...a, ...b });
      await owner.mirrorOnce(`~/${first}`);
      const output = await owner.mirrorOnce(`~/${second}`);
      assertMatch(output, /Conflict in x: a file and a folder have this name/);
      assertMatch(output, /equal with the ring$/m);
      await owner.mirrorOnce(`~/${first}`);
      const below = "b/x/sub/in" in b ? { "x/sub/in": "below" } : {};
      for (const machine of ["a", "b"]) {
        assertEquals(folderTexts(owner, machine), { other: "1", "x (conflict)": "file", "x/in": "folder", ...below });
      }
    });
  }
}

testWithoutSite("a file makes way for an empty folder of the ring", async (owner) => {
  await owner.mark("docs/x/");
  owner.save({ "a/x": "file" });
  await owner.mirrorOnce("~/a --to docs/ --private");
  assertEquals([folderTexts(owner, "a"), Deno.statSync(owner.path("a/x")).isDirectory], [
    { "x (conflict)": "file" },
    true,
  ]);
});

testWithoutSite("a file that replaces a folder on one machine is no conflict", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/x/in": "1", "a/other": "2" });
  await mirrors.pass(3000);
  owner.save({ "a/x/": undefined, "a/x": "file" });
  await mirrors.pass(30_000);
  for (const machine of ["a", "b"]) assertEquals(folderTexts(owner, machine), { other: "2", x: "file" });
});
