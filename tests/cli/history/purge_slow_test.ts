/** `ring purge` names the mirrors that keep a copy. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { purge } from "../../../lib/cli/history/purge.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { asideTexts } from "../../features/mirror/folder_texts.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../owner.ts";

/** Lets the folders `docs` and `music` be mirrors that are off. */
async function addMirrors(owner: Owner): Promise<void> {
  owner.save({ "docs/my tax/2026.txt": "tax", "docs/key.txt": "key", "music/1.mp3": "1" });
  for (const folder of ["docs", "music"]) {
    await using _ = await owner.mirror(`~/${folder} --private`);
    await eventually(async () => (await owner.run("status")).output.includes(`of ${folder}/: up to date`));
  }
}

testWithoutSite("the mirrors of a folder are named before the question, and in a dry run", async (owner) => {
  await addMirrors(owner);
  const context = owner.context();
  await assertRejects(() => purge(context, { name: "docs/", yes: false }), Error, "add --yes");
  assertMatch(
    context.output,
    /keep a copy in \.ring\/replaced\/ .*\n {2}on \S+: rm -r .+\/docs\/\.ring\/replaced'?\/\*\n$/,
  );
  const { output, json } = await owner.run("purge / --dry-run");
  assertEquals([output.match(/rm -r/g)?.length, Object(json.mirrors).length], [2, 2]);
});

testWithoutSite("the command that a purge prints removes the copy of a mirror", async (owner) => {
  await addMirrors(owner);
  const context = owner.context();
  await purge(context, { name: "docs/my tax/2026.txt", yes: false });
  assert(!context.output.includes("music"), context.output);
  await owner.run("purge docs/key.txt");
  await owner.mirrorOnce("~/docs");
  assertEquals(asideTexts(owner.path("docs")), ["key.txt: key", "my tax/2026.txt: tax"]);
  if (needs("run").ignore || Deno.build.os === "windows") return;
  await new Deno.Command("sh", { args: ["-c", /rm -r .*/.exec(context.output)?.[0] ?? ""] }).output();
  assertEquals(asideTexts(owner.path("docs")), ["key.txt: key"]);
});

testAsOwner("a purge of all files names no internal ones", async (owner) => {
  owner.save({ "site/index.html": "a", "site/b.html": "b" });
  for (const line of ["sync ~/site/ --preview", "sync ~/site/"]) await owner.run(line);
  for (const flag of ["--dry-run", "--yes"]) {
    const { output } = await owner.run(`purge / ${flag}`);
    assertEquals([output.includes("www/b.html"), output.includes("_ring/")], [true, false], output);
  }
}, { onDisk: true });
