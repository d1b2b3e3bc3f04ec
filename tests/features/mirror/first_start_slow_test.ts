/** A first start with an old copy takes nothing back in the ring. */
import { assertEquals, assertMatch } from "@std/assert";
import { cpSync } from "node:fs";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { asideTexts, folderTexts } from "./folder_texts.ts";

/** Mirrors these files from the folder `a`, and copies them to `old`, without the state. */
async function mirrorAndCopy(owner: Owner, texts: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(texts)) owner.save({ [`a/${name}`]: text });
  cpSync(owner.path("a"), owner.path("old"), { recursive: true, preserveTimestamps: true });
  await owner.mirrorOnce("~/a --to docs/");
}

for (const hasTombstones of [true, false]) {
  testWithoutSite(`an old copy brings nothing back ${hasTombstones ? "before" : "after"} ring gc`, async (owner) => {
    await mirrorAndCopy(owner, { changed: "old", deleted: "deleted", moved: "moved", purged: "password" });
    await owner.send({ method: "PUT", target: "/docs/changed", body: "newer" });
    for (const line of ["delete docs/deleted", "purge docs/purged"]) {
      await owner.run(line);
    }
    await owner.send({ method: "MOVE", target: "/docs/moved", headers: { Destination: "/docs/there" } });
    if (!hasTombstones) await owner.run("gc");
    // A copy may give its files new dates.
    owner.save({ "old/changed": "old", "old/own": "own" });
    const output = await owner.mirrorOnce("~/old --to docs/");
    assertMatch(output, /has no record of an earlier run of the mirror, so .* as in the ring: .*"changed"/);
    assertEquals(await owner.names(), ["docs/changed", "docs/own", "docs/there"]);
    assertEquals(folderTexts(owner, "old"), {
      changed: "newer",
      deleted: "deleted",
      own: "own",
      purged: "password",
      there: "moved",
    });
    assertEquals(asideTexts(owner.path("old")), ["changed: old"]);
    assertMatch(await owner.mirrorOnce("~/old"), /deleted is not uploaded, as it was deleted in the ring/);
    // The purged file goes on waiting. A file that is saved again is sent, also with the same content.
    owner.save({ "old/deleted": "deleted" });
    assertMatch(await owner.mirrorOnce("~/old"), /purged is not uploaded, as it was purged/);
    assertEquals(await owner.names(), ["docs/changed", "docs/deleted", "docs/own", "docs/there"]);
  });
}

testWithoutSite("a folder of the ring without files gets all of an old copy, except what was purged", async (owner) => {
  await mirrorAndCopy(owner, { deleted: "deleted", purged: "password" });
  for (const line of ["delete docs/deleted", "purge docs/purged"]) await owner.run(line);
  assertMatch(await owner.mirrorOnce("~/old --to docs/"), /purged is not uploaded, as it was purged/);
  assertEquals(await owner.names(), ["docs/deleted"]);
});

testWithoutSite("an old copy brings no deleted file back whose content the ring has dropped", async (owner) => {
  const large = "x".repeat(30_000);
  await mirrorAndCopy(owner, { deleted: large, later: `${large}.` });
  for (const line of ["delete docs/deleted", "delete docs/later"]) await owner.run(line);
  // This file needs the room of both.
  await owner.send({ method: "PUT", target: "/docs/new", body: "y".repeat(90_000) });
  owner.save({ "old/later": "saved after the deletion" });
  assertMatch(await owner.mirrorOnce("~/old --to docs/"), /deleted is not uploaded, as it was deleted in the ring/);
  assertEquals(await owner.names(), ["docs/later", "docs/new"]);
  assertEquals(folderTexts(owner, "old").deleted, large);
}, { server: { bytesMax: 100_000, keepAtLeastMs: 0 } });

testWithoutSite("a purged file of an old copy stays behind when its folder is renamed in the ring", async (owner) => {
  await mirrorAndCopy(owner, { "sub/kept": "kept", "sub/purged": "password" });
  await owner.run("purge docs/sub/purged");
  await owner.send({ method: "MOVE", target: "/docs/sub/", headers: { Destination: "/docs/new/" } });
  await owner.mirrorOnce("~/old --to docs/");
  assertEquals(await owner.names(), ["docs/new/kept"]);
  assertEquals(folderTexts(owner, "old"), { "new/kept": "kept", "sub/purged": "password" });
});
