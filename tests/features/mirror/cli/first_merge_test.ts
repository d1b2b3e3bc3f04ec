/** A first start at a terminal asks before it merges two folders. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { confirmMerge } from "../../../../lib/features/mirror/cli/first_merge.ts";
import { toName } from "../../../../lib/protocol/records/name.ts";
import { testWithoutSite } from "../../../cli/owner.ts";

const place = { prefix: toName("Documents/"), isPrivate: true };

testWithoutSite("two folders with files are merged only after a clear yes", async (owner) => {
  owner.save({ "a/tax": "1", "a/sub/cv": "2", "b/tax": "3", "b/one": "4", "b/sub/two": "5", "b/.git/HEAD": "6" });
  await owner.mirrorOnce("~/a --to Documents/ --private");
  const context = owner.context();
  const answer = (text: string | null) => confirmMerge(context, { folder: owner.path("b"), place, ask: () => text });
  for (const text of ["", "n", "what?", null]) await assertRejects(() => answer(text), Error, "--to NAME/ --private");
  await answer("y");
  assertMatch(context.output, /deleted in the ring stays only here/);
  assertMatch(
    context.output,
    /b has 3 files, and the folder Documents\/ of the ring has 2 files; names on both sides: 1/,
  );
});

testWithoutSite("nothing is asked if one side has no files", async (owner) => {
  owner.save({ "a/tax": "1", "b/.DS_Store": "2" });
  await owner.mark("Documents/empty/");
  const context = owner.context();
  await confirmMerge(context, { folder: owner.path("a"), place, ask: () => "n" });
  await owner.mirrorOnce("~/a --to Documents/ --private");
  await confirmMerge(context, { folder: owner.path("b"), place, ask: () => "n" });
  assertEquals(context.output, "");
});
