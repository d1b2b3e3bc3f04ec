/** A rollback gives exactly the site of its deploy, or changes nothing. The step `rollbacks` of the histories has more. */
import { assertEquals, assertObjectMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { type Owner, testAsOwner } from "../owner.ts";
import { sync, visit } from "./deployed_site.ts";

const first = { "index.html": "1", "old.png": "old" };
const second = { "index.html": "2", "new.png": "new" };

const password = (login: string) => `/m/*\n  Basic-Auth: ${login}\n`;

/** The states of the deploys in `ring deploys`, the newest first. */
async function states(owner: Owner): Promise<readonly string[]> {
  const lines = (await owner.run("deploys")).output.trim().split("\n");
  return lines.map((line) => / (live|gone) /.exec(line)?.[1] ?? "");
}

for (const [flag, name] of [["--deleted", "old.png"], ["--older", "index.html"]]) {
  testAsOwner(`purge ${flag} names the deploy that it ends, and its rollback and undo are refused`, async (owner) => {
    const one = await sync(owner, first, " --label v1");
    const two = await sync(owner, second);
    const dryRun = await owner.run(`purge www/ ${flag} --dry-run`);
    assertStringIncludes(dryRun.output, `1 deploy cannot be made live: ${one.id} "v1"`);
    assertEquals((await owner.run(`purge www/ ${flag} --yes`)).json?.endedDeploys, [one.id]);
    assertEquals(await states(owner), ["live", "gone"]);
    for (const line of [`publish ${one.id}`, `publish ${one.id} --dry-run`, `undo ${two.id}`]) {
      await assertRejects(() => owner.run(line), Error, `"www/${name}"`);
    }
    assertEquals(await visit(owner, " new.png"), ["2", "new"]);
  });

  testAsOwner(`a preview that needs a file of purge ${flag} has ended`, async (owner) => {
    await sync(owner, first);
    const { json: { header } } = await sync(owner, { ...first, "draft.txt": "draft" }, " --preview");
    await sync(owner, second);
    await owner.run(`purge www/ ${flag} --yes`);
    assertEquals(await visit(owner, "draft.txt", { header }), [410]);
  });
}

testAsOwner("files that a deploy never had do not stop its rollback when they are gone", async (owner) => {
  const { id } = await sync(owner, { "index.html": "1", "leak.txt": "leak" });
  await sync(owner, { "index.html": "2", "later.png": "later" });
  await sync(owner, { "index.html": "3" });
  owner.save({ upload: "upload" });
  for (const line of ["put ~/upload --to www/", "delete www/upload", "purge www/leak.txt", "purge / --deleted --yes"]) {
    await owner.run(line);
  }
  await owner.run("gc");
  await owner.run("put ~/upload --as www/stays.txt");
  for (const flags of [" --dry-run", ""]) {
    const { output, json = {} } = await owner.run(`publish ${id}${flags}`);
    assertStringIncludes(output, 'leaves out 1 purged file: "www/leak.txt"');
    assertStringIncludes(output, 'keeps 1 other file: "www/stays.txt"');
    assertObjectMatch(json, { purged: ["www/leak.txt"], kept: ["www/stays.txt"] });
  }
  assertEquals(await visit(owner, " leak.txt later.png"), ["1", 404, 404]);
});

testAsOwner("a deleted file that is purged by its name is left out, also after the trash is emptied", async (owner) => {
  const { id } = await sync(owner, first);
  await sync(owner, second);
  assertEquals((await owner.run("purge www/old.png --deleted")).json?.endedDeploys, []);
  await owner.run("purge / --deleted --yes");
  assertEquals((await owner.run(`publish ${id}`)).json?.purged, ["www/old.png"]);
  assertEquals(await visit(owner, " old.png"), ["1", 404]);
});

testAsOwner("a deploy is live only while its files are in place, and can be published again", async (owner) => {
  const { id } = await sync(owner, { ...first, "leak.txt": "leak" });
  await owner.run("purge www/leak.txt");
  assertEquals(await states(owner), ["live"]);
  await owner.run("delete www/index.html");
  assertEquals(await states(owner), [""]);
  await owner.run(`publish ${id}`);
  assertEquals([await states(owner), await visit(owner, " old.png")], [["live", ""], ["1", "old"]]);
});

testAsOwner("a rollback takes its files back from an inner deploy, which is then not live", async (owner) => {
  const { id } = await sync(owner, { "index.html": "1", "blog/a.txt": "outer" });
  await sync(owner, { "a.txt": "inner", "b.txt": "inner" }, " --to www/blog/ --yes");
  assertEquals((await owner.run(`publish ${id}`)).json?.kept, ["www/blog/b.txt"]);
  assertEquals([await states(owner), await visit(owner, "blog/a.txt")], [["live", "", ""], ["outer"]]);
});

const members = { "index.html": "1", "m/a.txt": "a" };
const laterSites = {
  "has removed the folder": { "index.html": "2" },
  "has opened the folder": { ...members, _headers: "/m/*\n  ! Basic-Auth\n" },
};
for (const [what, later] of Object.entries(laterSites)) {
  for (const wasPublic of [false, true]) {
    const name = `a purged _headers refuses a rollback if a later deploy ${what}${wasPublic ? " that was public" : ""}`;
    testAsOwner(name, async (owner) => {
      if (wasPublic) await sync(owner, members);
      const { id } = await sync(owner, { ...members, _headers: password("ada:leaked") });
      await sync(owner, later, " --yes");
      await owner.run("purge www/_headers --yes");
      await assertRejects(() => owner.run(`publish ${id} --yes`), Error, '"www/m/a.txt"');
    });
  }
}

testAsOwner("a purged _headers stops no rollback if it had no password, or a new one has it", async (owner) => {
  const open = await sync(owner, { "index.html": "0", "_headers": "/*\n  X-Token: leaked\n" });
  const closed = await sync(owner, { ...members, _headers: password("ada:leaked") });
  await sync(owner, { "index.html": "2" }, " --yes");
  await owner.run("purge www/_headers --yes");
  await owner.run(`publish ${open.id} --yes`);
  await sync(owner, { "index.html": "3", "m/b.txt": "b", "_headers": password("ada:new") });
  await owner.run(`publish ${closed.id} --yes`);
  assertEquals(await visit(owner, " m/a.txt"), ["1", 401]);
});
