/** `ring backup`, and the other users of its machine. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { replaceMethod } from "../../../server/double.ts";
import { makeBackup } from "../../../../lib/features/backup/backup.ts";
import { readText } from "../../../../lib/sync/ring_files.ts";
import { testWithoutSite } from "../../../cli/owner.ts";

testWithoutSite("only its owner can open a backup in a folder that existed", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  for (const name of ["one", "many"]) Deno.mkdirSync(owner.path(name), { mode: 0o755 });
  await owner.run("backup ~/one");
  await owner.run("backup ~/many --keep 2");
  await owner.run("backup ~/many --keep 2");
  const kept = Array.from(Deno.readDirSync(owner.path("many")), ({ name }) => `many/${name}`);
  const modes = ["one", ...kept].map((name) => (Deno.statSync(owner.path(name)).mode ?? 0) & 0o777);
  assertEquals(modes, [0o700, 0o700, 0o700]);
});

testWithoutSite("a new backup is kept after the clock was set back", async (owner) => {
  const later = ["2998-01-01_00-00-00", "2999-01-01_00-00-00"];
  for (const name of later) Deno.mkdirSync(owner.path(`many/${name}`), { recursive: true });
  Deno.writeTextFileSync(owner.path(`many/${later[1]}/.ringbackup`), "");
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  await owner.run("backup ~/many --keep 2");
  const [made, ...others] = Array.from(Deno.readDirSync(owner.path("many")), ({ name }) => name).sort();
  assertEquals(others, later.slice(1));
  assertEquals(Deno.readTextFileSync(owner.path(`many/${made}/a.txt`)), "a");
});

testWithoutSite("--keep works every night on a disk without hard links, and says so", async (owner) => {
  using _ = replaceMethod(Deno, "linkSync", () => () => {
    throw new Error("Function not implemented (os error 38)");
  });
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  for (let night = 0; night < 3; night++) {
    const { exitCode, output } = await owner.run("backup ~/share --keep 2");
    assertEquals(exitCode, 0);
    assertMatch(output, /has no hard links, so each backup downloads all files/);
  }
  const kept = Array.from(Deno.readDirSync(owner.path("share")), ({ name }) => `share/${name}`);
  assertEquals(kept.map((name) => Deno.readTextFileSync(owner.path(`${name}/a.txt`))), ["a", "a"]);
});

testWithoutSite("a backup can be at the top of a new disk", async (owner) => {
  Deno.mkdirSync(owner.path("disk/lost+found"), { recursive: true });
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  assertEquals((await owner.run("backup ~/disk")).exitCode, 0);
  assertEquals(Deno.readTextFileSync(owner.path("disk/a.txt")), "a");
});

testWithoutSite("a backup renames a file that was moved, and downloads nothing", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  await owner.run("backup ~/one");
  await owner.send({ method: "MOVE", target: "/a.txt", headers: { Destination: "/b.txt" } });
  assertEquals((await owner.run("backup ~/one")).json?.files, []);
  assertEquals(Deno.readTextFileSync(owner.path("one/b.txt")), "a");
});

testWithoutSite("the order of kept backups does not depend on their names", async (owner) => {
  const namesIn = () => Array.from(Deno.readDirSync(owner.path("many")), ({ name }) => name);
  for (const text of ["1", "2", "3"]) {
    await owner.send({ method: "PUT", target: "/a.txt", body: text });
    await owner.run("backup ~/many --keep 2");
    if (text === "1") Deno.renameSync(owner.path(`many/${namesIn()[0]}`), owner.path("many/2999-01-01_00-00-00"));
  }
  assertEquals(namesIn().map((name) => Deno.readTextFileSync(owner.path(`many/${name}/a.txt`))).sort(), ["2", "3"]);
});

testWithoutSite("a backup writes through no link, and a list that was cut off is not restored", async (owner) => {
  owner.save({ "site/docs/a.txt": "a", "outside/a.txt": "other" });
  await owner.mark("docs/");
  await owner.run("put ~/site/");
  await owner.run("backup ~/one");
  owner.save({ "one/docs": undefined });
  Deno.symlinkSync("../outside", owner.path("one/docs"));
  await assertRejects(() => owner.run("backup ~/one"), Error, "it is a symbolic link");
  assertEquals(Deno.readTextFileSync(owner.path("outside/a.txt")), "other");
  owner.save({ "one/.ringbackup": Deno.readTextFileSync(owner.path("one/.ringbackup")).replace(/.*\n$/, "") });
  await assertRejects(() => owner.run("restore / --from ~/one"), Error, "it has only");
});

testWithoutSite("--keep leaves a person's folder with the name of a backup", async (owner) => {
  owner.save({ "a.txt": "a", "many/2020-01-01_00-00-00/photo.jpg": "mine" });
  await owner.run("put ~/a.txt");
  for (let count = 0; count < 2; count++) await owner.run("backup ~/many --keep 1");
  assertEquals([...Deno.readDirSync(owner.path("many"))].length, 2);
  assertEquals(Deno.readTextFileSync(owner.path("many/2020-01-01_00-00-00/photo.jpg")), "mine");
});

testWithoutSite("a backup has folders of the ring that have the names of its own files and folders", async (owner) => {
  const names = [".ring-abc.part", ".ringbackup/a", ".ringprivate/b", "2026-01-01_00-00-00/.ringbackup"];
  for (const name of names) await owner.send({ method: "PUT", target: `/${name}`, body: name });
  await owner.mark("closed/");
  for (const line of ["one", "many --keep 2", "many --keep 2"]) {
    assertEquals((await owner.run(`backup ~/${line}`)).exitCode, 0);
  }
  for (const folder of ["one", "many"]) {
    await owner.run("delete / --yes");
    await owner.run(`restore / --from ~/${folder}`);
    assertEquals(await owner.names(), names);
  }
});

testWithoutSite("a backup has the files of a folder that is moved while it runs", async (owner) => {
  for (const name of ["a", "b", "c"]) await owner.send({ method: "PUT", target: `/old/${name}`, body: name });
  const context = owner.context();
  const ask = context.ask.bind(context);
  context.ask = async (request) => {
    context.ask = ask;
    const listed = await ask(request);
    await owner.send({ method: "MOVE", target: "/old/", headers: { Destination: "/new/" } });
    return listed;
  };
  const tally = { files: [], fail: (_: unknown, error: unknown) => assertEquals(error, undefined) };
  const { fileCount } = await makeBackup(context, { folder: owner.path("b"), keep: undefined, yes: false, tally });
  assertEquals([fileCount, Deno.readTextFileSync(owner.path("b/new/c"))], [3, "c"]);
});

testWithoutSite("a restore names the files that clash with the ring's, and brings back the others", async (owner) => {
  for (const name of ["about", "docs/a", "keep"]) await owner.send({ method: "PUT", target: `/${name}`, body: name });
  await owner.run("backup ~/b");
  await owner.run("delete / --yes");
  for (const name of ["about/z", "docs"]) await owner.send({ method: "PUT", target: `/${name}`, body: name });
  for (const flags of [" --dry-run", ""]) assertEquals((await owner.run(`restore / --from ~/b${flags}`)).exitCode, 1);
  assertEquals(await owner.names(), ["about/z", "docs", "keep"]);
});

testWithoutSite("a download keeps the permissions of the file that it replaces", async (owner) => {
  await owner.send({ method: "PUT", target: "/a", body: "new" });
  for (const line of ["get a -o ~/out/a", "get / -o ~/out"]) {
    owner.save({ "out/a": "old" });
    Deno.chmodSync(owner.path("out/a"), 0o600);
    await owner.run(line);
    const { mode } = Deno.statSync(owner.path("out/a"));
    assertEquals([Deno.readTextFileSync(owner.path("out/a")), (mode ?? 0) & 0o777], ["new", 0o600]);
  }
});

testWithoutSite("files with a password stay closed if they are uploaded without their _headers", async (owner) => {
  owner.save({ "site/_headers": "/m/*\n  Basic-Auth: u:pw", "site/m/x": "1", "site/open/y": "2" });
  Deno.copyFileSync(owner.path("site/_headers"), owner.path("site/_headers.bak"));
  await owner.run("put ~/site/ --to site/");
  assertEquals(await owner.names(), ["site/_headers", "site/m/x", "site/open/y"]);
  await owner.run("backup ~/b");
  for (const part of ["m", "open"]) await owner.run(`put ~/b/site/${part}/ --to new/${part}/`);
  owner.logIn(await owner.addKey({ name: "ada", read: ["site/"], write: [] }));
  await owner.run("get site/ -o ~/got");
  owner.logIn();
  await owner.run("put ~/got/ --to got/");
  await owner.assertFiles({
    private: ["got/m/x", "new/m/x", "site/_headers", "site/m/x"],
    public: ["got/open/y", "new/open/y", "site/open/y"],
  });
});

testWithoutSite("the backup of one ring loses no file to another ring", async (owner) => {
  await owner.send({ method: "PUT", target: "/index.html", body: "mine" });
  await owner.run("backup ~/b");
  const list = owner.path("b/.ringbackup");
  Deno.writeTextFileSync(list, Deno.readTextFileSync(list).replace(/"servers":\[.*?\]/, '"servers":["other"]'));
  await owner.send({ method: "PUT", target: "/index.html", body: "theirs" });
  await assertRejects(() => owner.run("backup ~/b"), Error, 'other servers, and would lose "index.html"');
  assertEquals(Deno.readTextFileSync(owner.path("b/index.html")), "mine");
  for (const flags of [" --yes", ""]) assertEquals((await owner.run(`backup ~/b${flags}`)).exitCode, 0);
});

testWithoutSite("a backup keeps its files if the ring has lost most of them", async (owner) => {
  for (const name of ["a", "b", "c"]) await owner.send({ method: "PUT", target: `/${name}`, body: name });
  await owner.run("backup ~/b");
  await owner.run("delete / --yes");
  await assertRejects(() => owner.run("backup ~/b"), Error, "it has 3 files, and the ring only 0");
});

testWithoutSite("a restore names newer files, asks whether to replace them, and refuses a script", async (owner) => {
  const put = (name: string, body: string) => owner.send({ method: "PUT", target: `/${name}`, body });
  for (const name of ["changed", "deleted", "touched"]) await put(name, "old");
  await owner.run("backup ~/b");
  await put("changed", "new");
  await owner.send({ method: "DELETE", target: "/deleted" });
  await assertRejects(() => owner.run("restore / --from ~/b"), Error, "would replace 1 newer file; add --yes");
  assertEquals(await owner.names(), ["changed", "touched"]);
  for (
    const [flags, isTerminal, answer, expected] of [
      [" --dry-run", true, undefined, "new"],
      ["", true, false, "new"],
      ["", true, true, "old"],
      [" --yes", true, undefined, "old"],
      [" --yes", false, undefined, "old"],
    ] as const
  ) {
    await put("changed", "new");
    await put("touched", "old");
    await owner.send({ method: "DELETE", target: "/deleted" });
    let questions = 0;
    using _stdin = replaceMethod(Deno.stdin, "isTerminal", () => () => isTerminal);
    using _confirm = replaceMethod(globalThis, "confirm", () => () => ++questions > 0 && answer === true);
    const { exitCode, json, output } = await owner.run(`restore / --from ~/b${flags}`);
    assertMatch(
      output,
      /^"changed" is newer in the ring than in the backup: restoring it replaces the newer version\n/,
    );
    assertEquals([exitCode, json.newer, questions], [0, ["changed"], answer === undefined ? 0 : 1]);
    assertEquals(await owner.context().ask((client) => readText(client, "changed")), expected);
    assertEquals((await owner.names()).includes("deleted"), flags !== " --dry-run");
  }
});
