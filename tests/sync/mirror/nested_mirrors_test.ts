/** A mirror inside another one is refused. */
import { assertRejects } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";

testAsOwner("a mirror is inside another one only if that ignores it", async (owner) => {
  owner.save({ "all/a.txt": "a", "all/my/docs/tax.txt": "income" });
  await owner.mirrorOnce("~/all/my/docs --private");
  await assertRejects(() => owner.mirror("~/all"), Error, 'contains the mirror "my/docs/"');
  owner.save({ "all/.ringignore": "/my/\n/docs/" });
  await owner.mirrorOnce("~/all");
  Deno.symlinkSync(owner.path("all"), owner.path("link"));
  for (const folder of ["all", "link"]) {
    await assertRejects(() => owner.mirror(`~/${folder}/photos`), Error, "add the line /photos/");
  }
  await owner.mirrorOnce("~/all/my/notes --private");
  Deno.renameSync(owner.path("all/my/notes"), owner.path("all/notes"));
  await assertRejects(() => owner.mirror("~/all/notes"), Error, "add the line /notes/");
  await owner.assertFiles({ public: ["a.txt"], private: ["docs/tax.txt"] });
});
