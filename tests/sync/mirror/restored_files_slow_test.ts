/** The guess that a folder is a backup without `.ring` takes nothing back, and destroys nothing. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { folderTexts } from "./folder_texts.ts";

const past = new Date("2020-01-01");

/** Saves files with a date. */
function saveDated(owner: Owner, texts: Record<string, string>, date = past): void {
  owner.save(texts);
  for (const name in texts) Deno.utimeSync(owner.path(name), date, date);
}

testAsOwner("a backup gets the newer and missing files, and keeps its own", async (owner) => {
  const backup = { "a/plan.txt": "old plan", "a/list.txt": "old list", "a/deleted.txt": "deleted" };
  owner.save({ "a/tax/a.txt": "income" });
  saveDated(owner, backup);
  await owner.mirrorOnce("~/a");
  await owner.context().ask((client) => client.delete("deleted.txt"));
  await owner.mark("tax/");
  owner.save({ "a/plan.txt": "newer plan", "a/list.txt": "newer list", "a/added.txt": "added" });
  await owner.mirrorOnce("~/a");
  saveDated(owner, backup);
  owner.save({ "a/added.txt": undefined });
  Deno.renameSync(owner.path("a/tax/a.txt"), owner.path("a/moved.txt"));
  assertMatch(await owner.mirrorOnce("~/a"), /deleted\.txt is not sent, as it was deleted/);
  assertEquals(folderTexts(owner, "a"), {
    "plan.txt": "newer plan",
    "plan (conflict).txt": "old plan",
    "list.txt": "newer list",
    "list (conflict).txt": "old list",
    "added.txt": "added",
    "deleted.txt": "deleted",
    "moved.txt": "income",
  });
  await owner.assertFiles({ public: ["added.txt", "list.txt", "plan.txt"], private: ["moved.txt"] });
});

testAsOwner("one older file is a save, also beside a deletion and chmod -R", async (owner) => {
  const others = { "a/1.txt": "1", "a/2.txt": "2", "a/3.txt": "3" };
  saveDated(owner, { ...others, "a/plan.txt": "good", "a/draft.txt": "draft" });
  await owner.mirrorOnce("~/a");
  owner.save({ "a/plan.txt": "damaged" });
  await owner.mirrorOnce("~/a");
  saveDated(owner, { ...others, "a/plan.txt": "good" });
  for (const name in others) Deno.chmodSync(owner.path(name), 0o600);
  owner.save({ "a/draft.txt": undefined });
  assertMatch(await owner.mirrorOnce("~/a"), /put plan\.txt 4 B/);
  assertEquals(await owner.names(), ["1.txt", "2.txt", "3.txt", "plan.txt"]);
});

testAsOwner("new contents with older dates are saves, as over files with future dates", async (owner) => {
  saveDated(owner, { "a/1.jpg": "Rome", "a/2.jpg": "Oslo" }, new Date("2100-01-01"));
  await owner.mirrorOnce("~/a");
  owner.save({ "a/1.jpg": "Rome, edited", "a/2.jpg": "Oslo, edited" });
  const output = await owner.mirrorOnce("~/a");
  assert(!/backup|Conflict/.test(output), output);
  assertEquals(folderTexts(owner, "a"), { "1.jpg": "Rome, edited", "2.jpg": "Oslo, edited" });
});
