/** A save is a save, whatever its date. Older contents are passed on, and reported with their undo. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { decodeMirrorList, encodeMirrorList } from "../../../lib/protocol/internal_files/mirror_list.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { folderTexts } from "./folder_texts.ts";
import { PlayedMirrors } from "./played_mirrors.ts";

/** Saves files with a date long ago. */
function saveOld(owner: Owner, texts: Record<string, string>): void {
  owner.save(texts);
  for (const name in texts) Deno.utimeSync(owner.path(name), new Date("2020-01-01"), new Date("2020-01-01"));
}

const good = { "a/plan.txt": "good plan", "a/list.txt": "good list" };
const spoilt = { "a/plan.txt": "spoilt plan", "a/list.txt": "spoilt list" };

testWithoutSite(
  "files that are copied back from a stick stay, and ring status has one event with their undo",
  async (owner) => {
    saveOld(owner, good);
    await owner.mirrorOnce("~/a --to /");
    owner.save(spoilt);
    assert(!/older contents/.test(await owner.mirrorOnce("~/a --to /")));
    await using mirror = await owner.mirror("~/a --to /");
    saveOld(owner, good);
    await mirror.says(/2 files went back to older contents: "list.txt", "plan.txt"/);
    assertEquals(folderTexts(owner, "a"), { "plan.txt": "good plan", "list.txt": "good list" });
    const events = await eventually(async () =>
      (await owner.run("status")).output.match(/.*with older versions.*/g) ?? false
    );
    assertEquals(events.length, 1);
    const [, undo = ""] = /replaced 2 files .* ring (undo \w+)/.exec(events.join()) ?? [];
    await owner.run(`${undo} --yes`);
    await mirror.says(/: 2 got/);
    assertEquals(folderTexts(owner, "a"), { "plan.txt": "spoilt plan", "list.txt": "spoilt list" });
  },
);

testWithoutSite(
  "a backup without .ring is passed on, with the files that it lacks and those that it brings back",
  async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const backup = { ...good, "a/deleted.txt": "deleted" };
    saveOld(owner, backup);
    await mirrors.pass(1000);
    owner.save({ ...spoilt, "a/deleted.txt": undefined, "a/added.txt": "added" });
    await mirrors.pass(5000);
    await mirrors.a.stop();
    saveOld(owner, backup);
    owner.save({ "a/added.txt": undefined });
    await mirrors.a.start(0);
    await mirrors.pass(5000);
    assertEquals(folderTexts(owner, "b"), {
      "plan.txt": "good plan",
      "list.txt": "good list",
      "deleted.txt": "deleted",
    });
    assertMatch(mirrors.a.output, /2 files went back to older contents/);
  },
);

testWithoutSite("a deletion and a renamed, edited file stand beside files that were copied back", async (owner) => {
  saveOld(owner, { ...good, "a/old/one": "1", "a/draft": "2" });
  await owner.mirrorOnce("~/a --to /");
  owner.save(spoilt);
  await owner.mirrorOnce("~/a --to /");
  saveOld(owner, good);
  owner.save({ "a/old": undefined, "a/draft": undefined, "a/final": "2, edited" });
  for (const machine of ["a", "b"]) await owner.mirrorOnce(`~/${machine} --to /`);
  assertEquals(folderTexts(owner, "b"), { "plan.txt": "good plan", "list.txt": "good list", final: "2, edited" });
});

testWithoutSite("a folder that is deleted, and unpacked from an older archive, is passed on", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const archive = { "a/work/plan": "1", "a/work/list": "2" };
  saveOld(owner, archive);
  await mirrors.pass(1000);
  owner.save({ "a/work/plan": "3", "a/work/list": "4", "a/work/added": "5" });
  await mirrors.pass(1000);
  owner.save({ "a/work": undefined });
  saveOld(owner, archive);
  await mirrors.pass(30_000);
  assertEquals(folderTexts(owner, "b/work"), { plan: "1", list: "2" });
});

testWithoutSite("saves after files with future dates, as from a ZIP file, are no conflicts", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save(good);
  await mirrors.pass(1000);
  owner.save(spoilt);
  for (const name in spoilt) Deno.utimeSync(owner.path(name), new Date(), new Date(Date.now() + 13 * 3_600_000));
  await mirrors.pass(3000);
  owner.save(good);
  await mirrors.pass(3000);
  for (const machine of ["a", "b"]) {
    assertEquals(folderTexts(owner, machine), { "plan.txt": "good plan", "list.txt": "good list" });
  }
});

testWithoutSite("new contents with older dates, and one older content, are no event", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save(spoilt);
  await mirrors.pass(1000);
  for (const texts of [good, { "a/plan.txt": "spoilt plan", "a/list.txt": "third list" }]) {
    saveOld(owner, texts);
    await mirrors.pass(1000);
  }
  assertEquals(folderTexts(owner, "b"), { "plan.txt": "spoilt plan", "list.txt": "third list" });
  assert(!/older contents|Conflict/.test(mirrors.a.output), mirrors.a.output);
});

Deno.test("a stored list with reverts in `laterEvents` is read whole, and written with one field", () => {
  const event = { machine: "laptop", path: "/docs", count: 2, name: "a" };
  const events = (["conflict", "revert", "deletion"] as const).map((type, index) => (
    { ...event, type, id: type, at: 3 - index }
  ));
  const stored = { version: 1, mirrors: [], events: [events[0], events[2]], laterEvents: [events[1]] };
  const list = decodeMirrorList(JSON.stringify(stored));
  assertEquals(list.events, events);
  assertEquals(JSON.parse(encodeMirrorList(list)).events, events);
});
