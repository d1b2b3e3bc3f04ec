/** Backups and restores at a server that knows the names of the files which only a stopped server has. */
import { assertEquals, assertMatch } from "@std/assert";
import type { Owner } from "../../cli/owner.ts";
import { startSecond } from "../../server/access/club.ts";
import { untilAlive } from "../../server/ring.ts";
import { makeDue, testAtSmallServer } from "../../server/small_server.ts";

/** The texts of the ring's files in `docs/`, as a command downloads them. */
async function readDocs(owner: Owner): Promise<readonly string[]> {
  const { exitCode, output } = await owner.run("get docs/ -o ~/out");
  assertEquals(exitCode, 0, output);
  return ["a", "b"].map((name) => Deno.readTextFileSync(owner.path(`out/${name}.txt`)).trim());
}

testAtSmallServer("a backup keeps its copy of a due file, which can be restored, and fails", async (owner) => {
  owner.save({ "docs/a.txt": "older" });
  await owner.run("put ~/docs");
  await owner.run("backup ~/backup");
  await makeDue(owner, { "docs/a.txt": "newer" });
  owner.save({ "docs/b.txt": "stored" });
  await owner.run("put ~/docs/b.txt --to docs/");
  const { exitCode, output } = await owner.run("backup ~/backup");
  assertEquals(exitCode, 1, output);
  assertMatch(output, /"docs\/a.txt": no live server[^]*2 new or changed .* 0 unchanged, 1 missing/);
  const restore = await owner.run("restore / --from ~/backup --yes");
  assertEquals(restore.exitCode, 0, restore.output);
  assertEquals(await readDocs(owner), ["older", "stored"]);
});

testAtSmallServer("a restore stores due files, although their hashes are those of the backup", async (owner) => {
  await makeDue(owner, { "docs/a.txt": "a", "docs/b.txt": "b" }, () => owner.run("backup ~/backup"));
  assertMatch((await owner.run("backup ~/backup")).output, /The backup keeps 2 files[^]*1 unchanged, 2 kept/);
  assertMatch((await owner.run("restore / --from ~/backup")).output, /2 restored, 1 unchanged/);
  assertEquals(await readDocs(owner), ["a", "b"]);
});

for (const [index, place] of ["the small server", "the new one"].entries()) {
  testAtSmallServer(`after a new server has replaced the lost one, a restore works at ${place}`, async (owner) => {
    owner.save({ "docs/a.txt": "older" });
    await owner.run("put ~/docs");
    await makeDue(owner, { "docs/a.txt": "a", "docs/b.txt": "b" }, () => owner.run("backup ~/backup"));
    const { address } = owner.ring.server();
    await startSecond(owner, { previous: address, dataDirectory: () => owner.path("new") });
    await untilAlive(address, 2, owner.secret);
    owner.address = owner.ring.server(index).address;
    const { exitCode, output } = await owner.run("restore / --from ~/backup");
    assertEquals(exitCode, 0, output);
    assertEquals(await readDocs(owner), ["a", "b"]);
  });
}
