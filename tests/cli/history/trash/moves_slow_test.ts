/** A moved file keeps its past. */
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { commandId } from "../../../../lib/protocol/records/command_id.ts";
import { eventually } from "../../../support/eventually.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../owner.ts";
import { askPage, bin, contents, moveOverDav, put } from "./household.ts";

async function textAt(owner: Owner, { name, time }: { name: string; time: string }): Promise<string> {
  await owner.run(`get ${name} --at ${time} -o ~/got`);
  return Deno.readTextFileSync(owner.path("got"));
}

testWithoutSite(
  "versions, get and restore follow a file through its names, and no other file of those",
  async (owner) => {
    const ofOther = await put(owner, { "d/a": "other" });
    await owner.run("delete d/a");
    const time = await put(owner, { "d/a": "1" });
    await put(owner, { "d/a": "22" });
    await owner.run("move d/ e/");
    await moveOverDav(owner, { from: "e/a", to: "b" });
    await owner.run("gc");
    await put(owner, { "d/a": "later" });
    assertMatch(
      (await owner.run("versions b")).output,
      /^2 B .*\(moved from e\/a\)\n2 B .*\(as e\/a, moved from d\/a\)\n2 B .*\(as d\/a\)\n1 B .*\(as d\/a\)\n$/,
    );
    assertEquals(await textAt(owner, { name: "b", time }), "1");
    await assertRejects(() => textAt(owner, { name: "b", time: ofOther }), Error, "did not exist");
    await owner.run(`restore b --at ${time}`);
    assertEquals(await contents(owner), { "b": "1", "d/a": "later" });
    await owner.assertFiles({ public: ["b", "d/a"] });
    const { stamp } = JSON.parse((await askPage(owner, "GET versions.json?name=b&earlier")).text).versions.at(-2);
    await askPage(owner, `POST restore?name=b&stamp=${stamp}&earlier=d/a`);
    assertEquals((await contents(owner)).b, "22");
    assertEquals((await owner.run("purge b")).json.earlierNames, ["d/a", "e/a"]);
    assertEquals(await textAt(owner, { name: "d/a", time }), "1");
  },
  { onDisk: true },
);

testWithoutSite("a document that an editor saves by renames keeps its own past, also after a move", async (owner) => {
  const time = await put(owner, { doc: "old", tmp: "new" });
  const command = commandId(Date.now());
  await moveOverDav(owner, { from: "doc", to: "bak", command });
  await moveOverDav(owner, { from: "tmp", to: "doc", command });
  assertEquals(await textAt(owner, { name: "doc", time }), "old");
  await owner.run("move doc final");
  assertEquals(await textAt(owner, { name: "final", time }), "old");
});

testWithoutSite("the log names a moved folder once, and its undo is a move, too", async (owner) => {
  await put(owner, { "x/d/a": "same", "x/d/s/b": "same", "y/c": "c" });
  await moveOverDav(owner, { from: "x/d/", to: "y/d/" });
  const [{ id, moved, move }] = JSON.parse((await askPage(owner, "GET log.json")).text).commands;
  assertEquals([moved, move], [2, { from: "x/d/", to: "y/d/", files: 2 }]);
  assertEquals(JSON.parse((await askPage(owner, `POST undo?id=${id}&dry-run`)).text).moved, 2);
  assertStringIncludes((await owner.run(`undo ${id}`)).output, ": moved 2 files from x/d/ to y/d/\n");
  await owner.run("move y/c c");
  assertMatch((await owner.run("log")).output, /: moved y\/c to c\n.*: moved 2 files from y\/d\/ to x\/d\/\n/);
  assertEquals(await bin(owner), []);
});

testWithoutSite("a mirror reports moves, except those of empty files; a deploy reports none", async (owner) => {
  owner.save({ "m/d/a": "a", "m/d/empty": "", "m/stays": "s", "s/a": "b" });
  await owner.mirrorOnce("~/m --to m/");
  Deno.renameSync(owner.path("m/d"), owner.path("m/e"));
  await using _ = await owner.mirror("~/m --to m/");
  await eventually(async () => (await owner.names()).join() === "m/e/a,m/e/empty,m/stays");
  await owner.run("sync ~/s/ --to s/");
  owner.save({ "s/a": undefined, "s/b": "b" });
  await owner.run("sync ~/s/ --to s/ --yes");
  assertEquals(await bin(owner), ["m/d/empty", "s/a"]);
});

testWithoutSite("a restore keeps a moved file whose old name was purged", async (owner) => {
  const time = await put(owner, { a: "a", c: "c" });
  for (const line of ["move a b", "purge a", "gc"]) await owner.run(line);
  assertStringIncludes((await owner.run(`restore / --at ${time}`)).output, '"b" stays as it is');
  await askPage(owner, `POST restore?at=${time}`);
  await assertRejects(() => owner.run(`restore b --at ${time}`), Error, "purged or have expired");
  assertEquals(await contents(owner), { b: "a", c: "c" });
});

testWithoutSite("a renamed database gets the log that it had under its earlier name", async (owner) => {
  const time = await put(owner, { "a.db": "SQLite format 3\0one", "a.db-wal": "rows" });
  await owner.run("delete a.db-wal");
  await owner.run("move a.db b.db");
  await put(owner, { "b.db": "SQLite format 3\0two", "b.db-journal": "later" });
  await owner.run(`restore b.db --at ${time}`);
  assertEquals(await contents(owner), { "b.db": "SQLite format 3\0one", "b.db-wal": "rows" });
});

testWithoutSite("a key sees earlier names only where it may read versions", async (owner) => {
  await put(owner, { "secret/a": "draft" });
  const { stamp } = await owner.context().ask((client) => client.newestVersion("secret/a")) ?? {};
  await put(owner, { "secret/a": "final" });
  for (const line of ["move secret/a d/a", "move d/a d/b"]) await owner.run(line);
  const key = await owner.addKey({ name: "anna", write: ["d/"], read: ["secret/"] });
  owner.logIn(key);
  const page = await askPage(owner, "GET versions.json?name=d/b&earlier", key);
  for (const text of [page.text, JSON.stringify(await owner.run("versions d/b"))]) {
    assertEquals([text.includes("d/a"), text.includes("secret")], [true, false]);
  }
  assertEquals((await askPage(owner, `POST restore?name=d/b&stamp=${stamp}&earlier=secret/a`, key)).status, 404);
});

testWithoutSite("a version from a private folder stays private under a name that was opened", async (owner) => {
  await owner.mark("secret/");
  const time = await put(owner, { "secret/a": "draft" });
  await put(owner, { "secret/a": "final" });
  for (const line of ["move secret/a a", "public a", `restore a --at ${time}`]) await owner.run(line);
  await owner.assertFiles({ private: ["a"] });
});

testAsOwner("a restore says that a version from a private folder gets into the site", async (owner) => {
  const time = await put(owner, { "d/a": "draft" });
  await put(owner, { "d/a": "final" });
  await owner.run("move d/a www/a");
  assertStringIncludes((await owner.run(`restore www/a --at ${time} --dry-run`)).output, "Everybody could then read");
  assertStringIncludes((await owner.run(`restore www/a --at ${time} --yes`)).output, "That version was private");
});

testAsOwner("a restore names the links that show a file only since its move", async (owner) => {
  const time = await put(owner, { "d/a": "draft", "family/b": "draft" });
  await owner.run("key add oma --link --read family/");
  await put(owner, { "d/a": "final", "family/b": "final" });
  for (const line of ["move d/a family/a", "move family/b family/c"]) await owner.run(line);
  assertStringIncludes((await owner.run(`restore family/a --at ${time} --yes`)).output, 'link "oma" can now read');
  assertEquals((await owner.run(`restore family/c --at ${time}`)).output.includes("oma"), false);
});

testAsOwner("no restore publishes a version from before `ring public`, also after a move", async (owner) => {
  const before = await put(owner, { "d/a": "draft", "d/b": "draft" });
  await put(owner, { "d/a": "final", "d/b": "final" });
  await owner.run("public d/");
  const after = await put(owner, { "d/other": "x" });
  await put(owner, { "d/a": "later", "d/b": "later" });
  for (const [from, to] of [["d/a", "d/c"], ["d/b", "www/b"]] as const) {
    await owner.run(`move ${from} ${to}`);
    await assertRejects(() => owner.run(`restore ${to} --at ${before}`), Error, "from before d/ was published");
    assertEquals((await contents(owner))[to], "later");
    await owner.run(`restore ${to} --at ${after}`);
    assertEquals((await contents(owner))[to], "final");
  }
});
