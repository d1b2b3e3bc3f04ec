/** Dry runs and questions print the server's verdict, and commands say what they publish. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { hash } from "node:crypto";
import { atPage, fill, statusesOf } from "../../server/access/site_ring.ts";
import { eventually } from "../../support/eventually.ts";
import { assertRefused } from "../../support/refusals.ts";
import { type Owner, testAsOwner } from "../owner.ts";
import { useTerminal } from "../terminal.ts";

const rulesWith = (login: string) => `/*\n  Basic-Auth: ${login}\n`;
const rules = rulesWith("ada:secret");
const site = { "site/index.html": "start", "site/members/a.txt": "a", "site/members/_headers": rules };

function testWithSite(name: string, body: (owner: Owner) => Promise<void>): void {
  testAsOwner(name, async (owner) => {
    owner.save(site);
    await owner.run("sync ~/site/");
    await body(owner);
  });
}

testWithSite("each dry run foresees a refusal, exits with 1, and stores nothing", async (owner) => {
  const { json: { id } } = await owner.run("sync ~/site/ --preview");
  await fill(owner, { "www/old/_headers": rules, "www/old/a.txt": "old" });
  await fill(owner, { "www/members/_headers": rules.replace("/*", "/a.txt") });
  await owner.run("backup ~/backup/");
  await fill(owner, { "www/members/_headers": rules, "www/members/c.txt": "c" });
  const earlier = new Date().toISOString();
  await owner.run("delete www/old/");
  await owner.mirrorOnce("~/mirror --to www/");
  const typo = "/b*\n  Basic-Auth: ada:secret\n";
  owner.save({ "site/members/_headers": typo, "mirror/members/_headers": undefined });
  const { digest } = await owner.context().status();
  const lost = "losesPassword";
  const refusals = {
    "sync ~/site/": lost,
    "put ~/site/members/_headers --to www/members/": lost,
    "delete www/members/_headers": lost,
    "purge www/members/_headers": lost,
    "move www/members/a.txt www/": lost,
    "mirror ~/mirror": lost,
    [`restore www/old/a.txt --at ${earlier}`]: lost,
    "restore www/members/_headers --from ~/backup/": lost,
    "move www/index.html www/members/a.txt": "There is another file",
    "private www/members/": "cannot be private",
    [`publish ${id}`]: "deployedMeanwhile",
  };
  for (const [line, reason] of Object.entries(refusals)) {
    const { exitCode, output, json } = await owner.run(`${line} --dry-run`);
    assertStringIncludes(`${json.code ?? json.refusal}`, reason, line);
    assertStringIncludes(output, `The ring would refuse this. ${json.refusal}`);
    assertEquals(exitCode, 1, line);
  }
  assertEquals((await owner.context().status()).digest, digest);
  assertEquals(await owner.context().ask((client) => client.keep("a", hash("sha256", typo))), undefined);
});

testWithSite("a refused deploy ends without a summary and an address", async (owner) => {
  owner.save({ "site/members/_headers": undefined });
  for (const line of ["sync ~/site/", "sync ~/site/ --preview"]) {
    const { exitCode, output } = await owner.run(line);
    assertEquals([exitCode, output.trim().split("\n").slice(1)], [1, ["Nothing was changed"]]);
  }
});

testWithSite("a dry run names what the deploy then opens and closes", async (owner) => {
  await fill(owner, { "www/board/b.txt": "b" });
  owner.save({
    "site/members/_headers": "/*\n  ! Basic-Auth\n",
    "site/board/b.txt": "b",
    "site/board/_headers": rules,
  });
  for (const flag of [" --dry-run", " --preview", ""]) {
    const { json } = await owner.run(`sync ~/site/${flag}`);
    assertEquals([json.opened, json.closed], [["www/members/a.txt"], 1]);
  }
});

testWithSite("a verdict tells a key nothing about other files, their hashes or passwords", async (owner) => {
  const hidden = rulesWith("grace:hopper");
  await fill(owner, { "media/a.txt": "a", "notes/rules.txt": hidden });
  await owner.set("public media/");
  owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/"] }));
  const ask = (name: string, text: string, isSent = true) => {
    const line = { name, sha256: hash("sha256", text), size: text.length };
    return owner.context().ask((client) =>
      client.judge([line], { contents: isSent ? [new TextEncoder().encode(text)] : [] })
    );
  };
  assertEquals(await ask("www/_headers", rules), { closed: { count: 1, names: ["www/index.html"] } });
  assertEquals(await ask("www/members/_headers", hidden), {});
  for (const text of [hidden, "unknown"]) {
    assertEquals(await ask("www/_headers", text, false), { refusal: 'Upload the content of "www/_headers" first' });
  }
  assertStringIncludes((await ask("notes/rules.txt", "")).refusal ?? "", "only /www/");
});

testWithSite("the page gets the verdict on a move, a copy and a deletion", async (owner) => {
  await fill(owner, { "notes/a.txt": "a" });
  const ask = async (query: string) => JSON.parse((await atPage(owner, `POST /_ring/judge?${query}`)).text);
  assertEquals(await ask("from=notes/&to=www/notes/&copy"), { opened: 1 });
  assertEquals(await ask("from=www/members/&to=www/club/"), {});
  assertEquals(await ask("from=www/index.html&to=index.html"), { closed: 1 });
  assertEquals((await ask("from=www/members/_headers")).code, "losesPassword");
  for (const query of ["", "from=notes/&to=a.txt", "from=_ring/keys/"]) {
    assertEquals((await atPage(owner, `POST /_ring/judge?${query}`)).status, 400);
  }
});

testWithSite("an undo or a restore says that an older password works again", async (owner) => {
  await owner.run("backup ~/backup/");
  const earlier = new Date().toISOString();
  owner.save({ "site/members/_headers": rulesWith("ada:changed") });
  for (const line of ["undo", `restore www/ --at ${earlier}`, "restore www/ --from ~/backup/"]) {
    await owner.run("sync ~/site/");
    assertStringIncludes((await owner.run(`${line} --dry-run`)).output, "would change the passwords of 1 file");
    assertStringIncludes((await owner.run(`${line} --yes`)).output, 'work again for 1 file: "www/members/a.txt"');
  }
  const { json: { undo } } = await owner.run("sync ~/site/");
  assertEquals(JSON.parse((await atPage(owner, `POST /_ring/undo?id=${undo}`)).text).otherPasswords, 1);
  owner.save({ "site/members/_headers": `${rules}# a comment\n` });
  await owner.run("sync ~/site/");
  assertEquals((await owner.run("undo")).json.otherPasswords, undefined);
});

testWithSite("a deploy does not let an inner folder fall back to the passwords around it", async (owner) => {
  await fill(owner, { "www/members/board/_headers": rulesWith("grace:hopper"), "www/members/board/b.txt": "b" });
  owner.save({ "site/members/board/b.txt": "b" });
  await assertRefused(() => owner.run("sync ~/site/"), "losesPassword", { path: "www/members/board/b.txt" });
});

testWithSite("a deploy without a start page asks at a terminal, and refuses a script", async (owner) => {
  owner.save({ "Holiday/a.jpg": "photo", "Part/members/a.txt": "new" });
  {
    using terminal = useTerminal(false);
    await assertRefused(() => owner.run("sync ~/Part/"), "losesPassword");
    await owner.run("sync ~/Holiday/ --to www/photos/");
    assertEquals(terminal.questions, []);
    await assertRejects(() => owner.run("sync ~/Holiday/"), Error, "Nothing was synced");
    assertStringIncludes(terminal.questions.join(), 'let everybody read 1 file: "www/a.jpg"');
  }
  assertEquals((await owner.run("sync ~/Holiday/ --dry-run")).json.opened, ["www/a.jpg"]);
  await assertRejects(() => owner.run("sync ~/Holiday/"), Error, "add --yes to do it, or --to www/");
  assertEquals(await statusesOf(owner, "/a.jpg"), [404]);
  assertStringIncludes((await owner.run("sync ~/Holiday/ --quiet --yes")).output, "Everybody can now read 1 file");
  owner.save({ "Holiday/b.jpg": "another photo" });
  assert(!(await owner.run("sync ~/Holiday/")).output.includes("Everybody"));
});

testAsOwner("the first deploy needs --yes if it has no start page, and warns then", async (owner) => {
  owner.save({ "Holiday/a.jpg": "photo" });
  await assertRejects(() => owner.run("sync ~/Holiday/"), Error, "has no index.html");
  assertStringIncludes(
    (await owner.run("sync ~/Holiday/ --yes")).output,
    "has no index.html, but was deployed to the public site",
  );
});

testWithSite("a put, a restore and a mirror name what they publish in a folder that was not named", async (owner) => {
  owner.save({
    "disk/www/old.txt": "old",
    "disk/www/members/b.txt": "b",
    "disk/tax.txt": "tax",
    "all/www/new.txt": "new",
  });
  for (const flag of [" --dry-run", ""]) {
    assertEquals((await owner.run(`put ~/disk/${flag}`)).json.opened, ["www/old.txt"]);
  }
  assertEquals((await owner.run("put ~/disk/tax.txt --to www/")).json.opened, undefined);
  await owner.run("backup ~/backup/");
  await owner.run("delete www/old.txt");
  assertEquals((await owner.run("restore / --from ~/backup/")).json.opened, ["www/old.txt"]);
  await using mirror = await owner.mirror("~/all --to /");
  await mirror.says(/Everybody can now read 1 file:\n {2}www\/new.txt/);
});

testWithSite("ring public asks at a terminal before it opens the folder of a mirror", async (owner) => {
  owner.save({ "Pictures/a.jpg": "photo" });
  await fill(owner, { "media/a.txt": "a" });
  await using _ = await owner.mirror("~/Pictures --private");
  await eventually(async () => (await owner.run("status")).output.includes("Pictures"));
  using terminal = useTerminal(false);
  await owner.run("public media/");
  await assertRejects(() => owner.run("public Pictures/"), Error, "Nothing was made public");
  assertEquals(await statusesOf(owner, "/media/a.txt", "/Pictures/a.jpg"), [200, 404]);
  await owner.run("public Pictures/ --yes");
  assertEquals([terminal.questions.length, ...await statusesOf(owner, "/Pictures/a.jpg")], [1, 200]);
});

testWithSite("a verdict counts the files whose names do not fit in its frame", async (owner) => {
  const sha256 = hash("sha256", "");
  const lines = Array.from({ length: 1200 }, (_, index) => ({ name: `www/${index}`.padEnd(997, "x"), sha256 }));
  const { added } = await owner.context().ask((client) => client.judge(lines));
  assertEquals([added?.count, added?.names.length], [1200, 200]);
});

testAsOwner(
  "a private mirror names the keys of its folder at each start, but none for the whole ring",
  async (owner) => {
    owner.save({ "Pictures/a.jpg": "photo" });
    await owner.addKey({ name: "ben", read: ["Pictures/"], write: [] });
    assertStringIncludes(await owner.mirrorOnce("~/Pictures --private"), 'the key "ben" can read files in Pictures/');
    await owner.addKey({ name: "apps", read: [""], write: [""] });
    assertStringIncludes(await owner.mirrorOnce("~/Pictures"), 'People with the key "ben" can read');
  },
);

testWithSite("a download of a private file prints one line", async (owner) => {
  owner.save({ "Pictures/a.jpg": "photo" });
  await owner.run("put ~/Pictures");
  assertEquals((await owner.run("get Pictures/a.jpg -o ~/b.jpg")).output.trim().split("\n").length, 1);
});
