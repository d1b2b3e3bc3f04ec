/** A mirror inside another one is refused. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { testWithoutSite } from "../../../cli/owner.ts";

testWithoutSite("a mirror is inside another one only if that ignores it", async (owner) => {
  owner.save({ "all/a.txt": "a", "all/my/docs/tax.txt": "income" });
  await owner.mirrorOnce("~/all/my/docs --private");
  await assertRejects(() => owner.mirror("~/all --to /"), Error, 'contains the mirror "my/docs/"');
  owner.save({ "all/.ringignore": "/my/\n/docs/" });
  await owner.mirrorOnce("~/all --to /");
  Deno.symlinkSync(owner.path("all"), owner.path("link"));
  for (const folder of ["all", "link"]) {
    await assertRejects(() => owner.mirror(`~/${folder}/photos --to /`), Error, "add the line /photos/");
  }
  await owner.mirrorOnce("~/all/my/notes --private");
  Deno.renameSync(owner.path("all/my/notes"), owner.path("all/notes"));
  await assertRejects(() => owner.mirror("~/all/notes --to /"), Error, "add the line /notes/");
  await owner.assertFiles({ public: ["a.txt"], private: ["docs/tax.txt"] });
});

testWithoutSite("a mirror leaves out another one that it no longer ignores", async (owner) => {
  owner.save({ "all/.ringignore": "/docs/", "all/docs/tax.txt": "income" });
  await owner.mirrorOnce("~/all --to all/");
  await owner.mirrorOnce("~/all/docs --private");
  owner.save({ "all/.ringignore": "" });
  await using mirror = await owner.mirror("~/all");
  assertMatch(mirror.output, /docs\/ is left out, as it is a mirror itself[^]*1 that is stuck/);
  assertEquals(await owner.names(), ["docs/tax.txt"]);
  owner.save({ "all/docs/.ring": undefined, "all/a.txt": "a" });
  await mirror.says(/put docs\/tax.txt/);
});
