/** A backup without `.ring` takes nothing back. */
import { assertEquals } from "@std/assert";
import { isBackup, type Signs } from "../../../lib/sync/mirror/restored_files.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";

const past = new Date("2020-01-01");

/** Saves files with the date that they have in the backup. */
function saveOld(owner: Owner, texts: Record<string, string>): void {
  for (const [name, text] of Object.entries(texts)) {
    owner.save({ next: text });
    Deno.utimeSync(owner.path("next"), past, past);
    Deno.renameSync(owner.path("next"), owner.path(name));
  }
}

function read(owner: Owner): Record<string, string> {
  const files = [...Deno.readDirSync(owner.path("a"))].filter(({ isFile }) => isFile);
  return Object.fromEntries(
    files.map(({ name }) => [name, Deno.readTextFileSync(owner.path(`a/${name}`))]),
  );
}

testAsOwner(
  "files from a backup get their newer contents, and renamed ones stay private",
  async (owner) => {
    const backup = {
      "a/plan.txt": "old plan",
      "a/list.txt": "old list",
      "a/deleted.txt": "deleted",
    };
    owner.save({ "a/tax/a.txt": "income" });
    saveOld(owner, backup);
    await owner.mirrorOnce("~/a");
    await owner.context().ask((client) => client.delete("deleted.txt"));
    await owner.mark("tax/");
    owner.save({ "a/plan.txt": "newer plan", "a/list.txt": "newer list", "a/added.txt": "added" });
    await owner.mirrorOnce("~/a");
    saveOld(owner, backup);
    owner.save({ "a/added.txt": undefined });
    Deno.renameSync(owner.path("a/tax/a.txt"), owner.path("a/moved.txt"));
    await owner.mirrorOnce("~/a");
    assertEquals(read(owner), {
      ...{ "plan.txt": "newer plan", "list.txt": "newer list" },
      ...{ "added.txt": "added", "moved.txt": "income" },
    });
    await owner.assertFiles({
      public: ["added.txt", "list.txt", "plan.txt"],
      private: ["moved.txt"],
    });
  },
);

testAsOwner("one file from a backup is a save", async (owner) => {
  owner.save({ "a/other.txt": "other" });
  saveOld(owner, { "a/plan.txt": "old" });
  await using mirror = await owner.mirror("~/a");
  owner.save({ "a/plan.txt": "newer" });
  await mirror.says(/put plan.txt 5 B/);
  saveOld(owner, { "a/plan.txt": "old" });
  await mirror.says(/put plan.txt 5 B[^]*put plan.txt 3 B/);
});

testAsOwner(
  "photos that are edited, and keep their dates in whole seconds, are saves",
  async (owner) => {
    const save = (texts: Record<string, string>, ms: number) => {
      owner.save(texts);
      for (const name in texts) Deno.utimeSync(owner.path(name), past, new Date(ms));
    };
    save({ "a/1.jpg": "Rome, picture", "a/2.jpg": "Oslo, picture" }, 1_700_000_000_250);
    await owner.mirrorOnce("~/a");
    save({ "a/1.jpg": "picture", "a/2.jpg": "...., picture" }, 1_700_000_000_000);
    await owner.mirrorOnce("~/a");
    assertEquals(read(owner), { "1.jpg": "picture", "2.jpg": "...., picture" });
  },
);

Deno.test("the signs of a backup", () => {
  const cases: readonly (readonly [string, boolean, Partial<Signs>])[] = [
    ["rsync", true, { older: 2, versions: 2 }],
    ["rsync --delete", true, { older: 1, versions: 1, missing: 1 }],
    ["cp -a of a backup whose versions have ended", true, { older: 1, rewritten: 9 }],
    ["rm and cp -a, after files were only added", true, { rewritten: 8, missing: 2 }],
    ["cp -a of one folder", true, { older: 1, versions: 1, rewritten: 1 }],
    ["a save with an older date, and chmod of another file", false, { older: 1, rewritten: 1 }],
    ["one file", false, { older: 1, versions: 1, newer: 1 }],
    ["photos that are edited, and get the dates of their exposure", false, {
      older: 9,
      missing: 1,
    }],
    ["a site that is built again", false, { rewritten: 8, newer: 1, missing: 1 }],
    ["chmod of some files, and a deletion", false, { rewritten: 3, missing: 1 }],
  ];
  for (const [name, expected, signs] of cases) {
    assertEquals(isBackup({ files: 10, versions: 0, ...signs }), expected, name);
  }
});
