/** A single backup after most files were overwritten, and an undo after a program's upload. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { existsSync } from "node:fs";
import { readBackupList, writeBackupList } from "../../../lib/sync/folder/backup_list.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const dayMs = 86_400_000;

/** Uploads files with a date so many days ago, and makes a backup. Returns the folder of the replaced files. */
async function change(owner: Owner, names: string, { text, days }: { text: string; days: number }) {
  for (const name of names.split(" ")) {
    owner.save({ [`files/${name}`]: `${text} ${name}` });
    Deno.utimeSync(owner.path(`files/${name}`), new Date(), new Date(Date.now() - days * dayMs));
  }
  await owner.run("put ~/files/");
  const { exitCode, output } = await owner.run("backup ~/backup");
  assertEquals(exitCode, 0, output);
  return /keeps \d+ replaced files? for 30 days.*--from (.*)/.exec(output)?.[1];
}

const photos = "Photos/1 Photos/2 Photos/3";
const pages = "www/index.html www/2 www/3 www/4";

testAsOwner("a single backup is updated, and keeps what a mass overwrite has replaced for 30 days", async (owner) => {
  await change(owner, `${photos} Photos/4 ${pages}`, { text: "good", days: 40 });
  const kept = await change(owner, photos, { text: "junk", days: 0 }) ?? "";
  assertEquals(Deno.readTextFileSync(owner.path("backup/Photos/1")), "junk Photos/1");
  assertEquals(await change(owner, photos, { text: "more junk", days: 0 }), undefined);

  assertEquals((await owner.run(`restore / --from ${kept} --yes`)).exitCode, 0);
  await owner.run("get Photos/1 -o ~/got");
  assertEquals(Deno.readTextFileSync(owner.path("got")), "good Photos/1");
  assertEquals(await owner.names(), `${photos} Photos/4 ${pages}`.split(" ").sort());

  await writeBackupList(kept, await readBackupList(kept) ?? [], { order: Date.now() - 31 * dayMs });
  assertMatch((await owner.run("backup ~/backup")).output, /deleted the replaced files/);
  assert(!existsSync(kept));
});

for (
  const [what, days, changed] of [
    ["files that change every day", 1, photos],
    ["a few old files", 40, "Photos/1"],
    ["a site", 40, pages],
  ] as const
) {
  testAsOwner(`a single backup keeps no copy of ${what}`, async (owner) => {
    await change(owner, `${photos} ${pages}`, { text: "old", days });
    assertEquals(await change(owner, changed, { text: "new", days: 0 }), undefined);
    assert(!existsSync(owner.path("backup/.ring")));
  });
}

testAsOwner("an undo without an ID skips the upload of a program, also with --yes", async (owner) => {
  const upload = (target: string) =>
    owner.send({ method: "PUT", target, body: "x", headers: { "User-Agent": "tool" } });
  await upload("/Docs/first");
  await assertRejects(() => owner.run("undo --yes"), Error, "was made by tool, and by no command");
  owner.save({ "mine": "m" });
  await owner.run("put ~/mine");
  await upload("/Docs/second");
  await assertRejects(() => owner.run("undo"), Error, "add --yes");
  assertEquals((await owner.run("undo --yes")).exitCode, 0);
  assertEquals(await owner.names(), ["Docs/first", "Docs/second"]);
});
