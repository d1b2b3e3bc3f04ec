/** The patterns for temporary files apply to files only. */
import { assertEquals } from "@std/assert";
import { testWithoutSite } from "../../../cli/owner.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

const folders = ["#Inbox#", "1.part", "Best ~Live~", "~$ budget", "~old.tmp"];

for (const flags of ["--to docs/", "--to docs/ --private"]) {
  testWithoutSite(`folders with the names of temporary files are mirrored with ${flags}`, async (owner) => {
    for (const folder of folders) owner.save({ [`a/${folder}/kept`]: "1", [`a/${folder}/kept~`]: "2" });
    for (const machine of ["a", "b"]) await owner.mirrorOnce(`~/${machine} ${flags}`);
    assertEquals(await owner.names(), folders.map((folder) => `docs/${folder}/kept`));
    for (const folder of folders) assertEquals(folderTexts(owner, `b/${folder}`), { kept: "1" });
  });
}

testWithoutSite("a folder that is renamed to ~arch~ is renamed on the other machines", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/arch/one": "1" });
  await mirrors.pass(3000);
  Deno.renameSync(owner.path("a/arch"), owner.path("a/~arch~"));
  await mirrors.pass(30_000);
  mirrors.assertTexts({ "b/~arch~/one": "1", "b/arch/one": undefined });
});

testWithoutSite("a deploy leaves out a folder with the name of an editor's backup", async (owner) => {
  owner.save({ "site/index.html": "1", "site/drafts~/one": "2" });
  await owner.run("sync ~/site/");
  assertEquals(await owner.names(), ["index.html"]);
});

testWithoutSite("the manual's line lets the lock files of LibreOffice travel", async (owner) => {
  const manual = Deno.readTextFileSync(new URL("../../../../docs/reference/mirror.md", import.meta.url));
  const [line = ""] = /!\.~lock[^`\s]*/.exec(manual) ?? [];
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/.ringignore": line, "b/.ringignore": line, "a/tax/2026.ods": "1" });
  await mirrors.pass(3000);
  for (const text of ["Ada", undefined]) {
    owner.save({ "a/tax/.~lock.2026.ods#": text });
    await mirrors.pass(10_000);
    mirrors.assertTexts({ "b/tax/.~lock.2026.ods#": text });
  }
});
