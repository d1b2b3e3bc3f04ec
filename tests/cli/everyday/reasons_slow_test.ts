/** The lines that the transcripts of this folder lack are printed as soon as they have a reason. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { describeOthersFlags } from "../../../lib/status/problems.ts";
import { atPage } from "../../server/access/site_ring.ts";
import { replaceMethod } from "../../server/double.ts";
import { healthWith } from "../../status/seen_servers.ts";
import { type Owner, testAsOwner } from "../owner.ts";
import { Laptop } from "./laptop.ts";

const rulesWith = (password: string) => `/*\n  Basic-Auth: club:${password}\n`;

function assertNotMatch(output: string, pattern: RegExp): void {
  assert(!pattern.test(output), output);
}

async function outputOf(owner: Owner, line: string): Promise<string> {
  return (await owner.run(line)).output;
}

testAsOwner("a move names a link that keeps a file in another folder, and --json always does", async (owner) => {
  owner.save({ "album/a.jpg": "a", "album/b.jpg": "b" });
  await owner.run("put ~/album");
  await owner.addKey({ name: "oma", label: "Oma", read: ["album/"], write: [], isLink: true });
  assertMatch(await outputOf(owner, "move album/a.jpg album/hidden/"), /link "Oma" can still read 1 file/);
  const { output, json } = await owner.run("move album/b.jpg album/c.jpg");
  assertEquals([output.includes("Oma"), json.links], [false, ["Oma"]]);
  assertNotMatch(await outputOf(owner, "move album/c.jpg other/"), /Oma/);
});

testAsOwner("a new protected folder is named with its keys, and so is a move to other passwords", async (owner) => {
  await owner.addKey({ name: "ci", read: [], write: ["www/"] });
  owner.save({ "site/index.html": "", "site/a/_headers": rulesWith("a"), "site/a/a.txt": "a" });
  await owner.run("sync ~/site/");
  owner.save({ "site/b/_headers": rulesWith("b"), "site/b/b.txt": "b", "site/a/c.txt": "c" });
  assertMatch(await outputOf(owner, "sync ~/site/"), /protects 1 file: "www.b.b.txt"\nPeople with the key "ci"/);
  assertMatch(await outputOf(owner, "move www/a/a.txt www/b/"), /protects 1 file: "www.b.a.txt"/);
});

testAsOwner("a later deploy names what it leaves out if that may matter, or on request", async (owner) => {
  owner.save({ "site/index.html": "", "site/.git/HEAD": "", "site/.DS_Store": "" });
  await owner.run("sync ~/site/");
  const { output, json } = await owner.run("sync ~/site/");
  assertNotMatch(output, /Left out/);
  assertMatch(`${json.skipped}`, /\.git/);
  for (const flags of ["--verbose", "--dry-run", "--to archive/", "--to archive/"]) {
    assertMatch(await outputOf(owner, `sync ~/site/ ${flags}`), /Left out 2/);
  }
  owner.save({ "site/.nojekyll": "", "site/img/.gitkeep": "" });
  assertNotMatch(await outputOf(owner, "sync ~/site/"), /Left out/);
  owner.save({ "site/.htaccess": "" });
  assertMatch(await outputOf(owner, "sync ~/site/"), /Left out .*htaccess/);
  await owner.run("sync ~/site/ --all");
  assertMatch(await outputOf(owner, "sync ~/site/"), /The ring already has some/);
});

testAsOwner("a deploy counts the files of an inner deploy only on request, or beside others", async (owner) => {
  owner.save({ "site/index.html": "", "manual/index.html": "", "a.txt": "" });
  await owner.run("sync ~/manual/ --to www/docs/");
  const { output, json } = await owner.run("sync ~/site/");
  assertEquals([output.includes("Kept"), json.kept], [false, ["www/docs/index.html"]]);
  for (const flag of ["--verbose", "--dry-run"]) assertMatch(await outputOf(owner, `sync ~/site/ ${flag}`), /Kept 1/);
  await owner.run("put ~/a.txt --to www/docs/");
  assertMatch(await outputOf(owner, "sync ~/site/"), /Kept 2/);
});

testAsOwner("rules that are ignored for the same reason get one warning", async (owner) => {
  owner.save({ "site/index.html": "", "site/_redirects": `${"https://a.org/a /b\n".repeat(84)}/a /b 410` });
  const lines = (await outputOf(owner, "sync ~/site/")).match(/(?<=will ignore ).*?(?= of)/g)?.slice();
  assertEquals(lines, ["lines 1, 2, 3, 4, 5 and 79 more", "line 85"]);
});

testAsOwner("a sync outside the site says so the first time, and whenever it has pages", async (owner) => {
  owner.save({ "docs/a.txt": "a" });
  assertMatch(await outputOf(owner, "sync ~/docs/ --to docs/"), /Visitors cannot read/);
  owner.save({ "docs/b.txt": "b" });
  assertNotMatch(await outputOf(owner, "sync ~/docs/ --to docs/"), /visitor/i);
  owner.save({ "docs/index.html": "" });
  assertMatch(await outputOf(owner, "sync ~/docs/ --to docs/"), /Visitors cannot read/);
});

testAsOwner("a backup says that it lacks a key that is new", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  await owner.run("backup ~/backup");
  await owner.addKey({ name: "ben", read: ["docs/"], write: [] });
  assertMatch(await outputOf(owner, "backup ~/backup"), /Keys and share links are not in the backup/);
});

testAsOwner("a mirror names a new repository, and not one that it has named before", async (owner) => {
  owner.save({ "code/a/.git/HEAD": "" });
  await owner.mirrorOnce("~/code --private");
  owner.save({ "code/b/.git/HEAD": "" });
  assertMatch(await owner.mirrorOnce("~/code"), /Left out 1 .*"b\/.git\/"/);
});

for (const area of ["a", "renamed"]) {
  testAsOwner(`the restore of a deleted area warns if ${area}/ has had another password since`, async (owner) => {
    owner.save({ "site/index.html": "", "site/a/_headers": rulesWith("old"), "site/a/a.txt": "a" });
    await owner.run("sync ~/site/");
    const earlier = new Date().toISOString();
    owner.save({ "site/a": undefined, [`site/${area}/_headers`]: rulesWith("new"), [`site/${area}/a.txt`]: "a" });
    await owner.run("sync ~/site/ --yes");
    if (area === "a") await owner.run("delete www/a/ --yes");
    assertMatch(
      await outputOf(owner, `restore www/a/ --at ${earlier}`),
      /who knows them should no longer have access/,
    );
  });
}

for (const [users, warns] of [["bob:b ada:a", false], ["ada:a", true]] as const) {
  testAsOwner(`the restore of an area that last had ${users} ${warns ? "warns" : "is quiet"}`, async (owner) => {
    const deploy = (texts: Record<string, string | undefined>) => (owner.save(texts), owner.run("sync ~/site/ --yes"));
    const board = "/board/*\n  Basic-Auth: eve:e\n";
    owner.save({ "site/index.html": "", "site/a/a.txt": "a", "site/b/_headers": rulesWith("b") });
    await deploy({ "site/_headers": `${board}/a/*\n  Basic-Auth: ada:a bob:b\n` });
    const earlier = new Date().toISOString();
    await deploy({ "site/_headers": `${board}/a/*\n  Basic-Auth: ${users}\n  X-A: 1\n` });
    await deploy({ "site/_headers": board, "site/a": undefined });
    await deploy({ "site/_headers": `# new\n${board}`, "site/b/_headers": `# new\n${rulesWith("b")}` });
    assertEquals((await outputOf(owner, `restore www/ --at ${earlier}`)).includes("no longer have access"), warns);
  });
}

testAsOwner("parallel writes of a command report the end of a link once, and so does each command", async (owner) => {
  const context = owner.context();
  const names = ["album/a.jpg", "album/b.jpg", "album/c.jpg"];
  owner.save(Object.fromEntries(names.map((name) => [name, name])));
  for (const count of [1, 2]) {
    await owner.run("put ~/album");
    await owner.addKey({ name: `link${count}`, read: ["album/"], write: [], isLink: true });
    context.beginCommand("delete", { type: "other" });
    await context.ask((client) => Promise.all(names.map((name) => client.delete(name))));
    assertEquals(context.output.match(/no longer works/g)?.length, count);
  }
});

testAsOwner("a mirror warns of each move into the site once, also if it has to try again", async (owner) => {
  await using laptop = new Laptop(owner);
  const countWarnings = async (line: string) =>
    (await laptop.type(line)).filter((text) => text.includes("into a public folder")).length;
  owner.save({ "Documents/www/index.html": "start", "Documents/a.txt": "a" });
  await laptop.type("ring mirror ~/Documents --to /");
  let tries = 0;
  using _ = replaceMethod(RingClient.prototype, "change", (change) =>
    function (this: RingClient, ...args) {
      return ++tries <= 3 ? Promise.reject(new RingError("failed", "Refused")) : change.apply(this, args);
    });
  assertEquals(await countWarnings("mv Documents/a.txt Documents/www/"), 1);
  assertEquals(await owner.names(), ["www/a.txt", "www/index.html"]);
  assertEquals(await countWarnings("mv Documents/www/a.txt Documents/"), 0);
  assertEquals(await countWarnings("mv Documents/a.txt Documents/www/"), 1);
});

testAsOwner("the empty bin of a folder has an earlier name only after a rename", async (owner) => {
  const earlierOf = async (name: string) =>
    JSON.parse((await atPage(owner, `GET /_ring/deleted.json?name=${name}`)).text).earlier;
  owner.save({ "old/a.txt": "a" });
  await owner.run("put ~/old");
  assertEquals(await earlierOf("old/"), undefined);
  await owner.run("move old/ new/");
  assertEquals(await earlierOf("new/"), "old/");
});

Deno.test("a hidden server is not told of the flags for visitors", () => {
  const health = healthWith({ a: {}, b: { condition: { since: {}, flags: ["http2", "notify"] } } });
  assertMatch(describeOthersFlags(health, "a").join(), /: --http2, --notify$/);
  assertMatch(describeOthersFlags(health, "a", { isHidden: true }).join(), /: --notify$/);
});

Deno.test("a new server is not told of the flags that it gets from the ring", () => {
  const flags = ["domain", "agree", "acme", "spa", "no-clean-urls", "cache-control", "listing", "cors"];
  const health = healthWith({ a: {}, b: { condition: { since: {}, flags } } });
  const stored = { spa: true, cleanUrls: true };
  const named = { ...health, domains: [{ name: "club.test", folder: "", servers: [] }] };
  assertMatch(describeOthersFlags(named, "a", { stored }).join(), /lacks: --cache-control, --listing, --cors$/);
  // Without a name in the ring, that `--domain` is an IP address.
  assertMatch(describeOthersFlags(health, "a", { stored }).join(), /lacks: --domain, /);
  assertEquals(describeOthersFlags(health, "b"), []);
});

for (const [to, outer] of [["old/", rulesWith("outer")], ["media/a/", ""]]) {
  testAsOwner(`the undo of an area's move to ${to} warns of no older password`, async (owner) => {
    owner.save({ "site/_headers": outer, "site/a/_headers": rulesWith("old"), "site/a/a.txt": "a" });
    for (const line of ["public media/", "sync ~/site/ --yes", `move www/a/ ${to}`]) await owner.run(line);
    const { output, exitCode } = await owner.run("undo");
    assertEquals([output.includes("no longer have access"), exitCode], [false, 0], output);
  });
}
