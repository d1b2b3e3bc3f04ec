/** A deploy is refused if a renamed folder, a dropped inner rule or an ignored `_headers` would give files new readers. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { useTerminal } from "../../cli/terminal.ts";
import { statusesOf, statusFor } from "./site_ring.ts";

type Texts = Readonly<Record<string, string | undefined>>;

const [ada, grace] = ["ada:secret", "grace:hopper"];
const rule = (path: string, logins = ada) => `${path}\n  Basic-Auth: ${logins}\n`;
const consent = (path: string) => `${path}\n  ! Basic-Auth\n`;
const large = "minutes ".repeat(300_000);
const top = rule("/members/*") + rule("/members/board/*", grace);
const site = {
  "index.html": "start",
  "logo.png": "logo",
  "_headers": top,
  "members/list.html": "addresses",
  "members/logo.png": "logo",
  "members/empty.txt": "",
  "members/board/pay.html": "salaries",
  "staff/_headers": rule("/*"),
  "staff/index.html": "rota",
  "staff/chiefs/_headers": rule("/*", grace),
  "staff/chiefs/minutes.txt": large,
};

/** Changes the local site, and runs a command. A refusal of the command itself counts as the exit code 1. */
async function deploy(owner: Owner, texts: Texts, command = "sync ~/site/ --yes") {
  for (const [name, text] of Object.entries(texts)) owner.save({ [`site/${name}`]: text });
  return await owner.run(command).catch((error) => ({ exitCode: 1, output: `${error}` }));
}

async function assertDeploys(owner: Owner, texts: Texts, command?: string): Promise<void> {
  const { exitCode, output } = await deploy(owner, texts, command);
  assertEquals(exitCode, 0, output);
}

const withoutMembers = {
  "members/list.html": undefined,
  "members/logo.png": undefined,
  "members/empty.txt": undefined,
};
const club = { ...withoutMembers, "club/list.html": "addresses", "club/logo.png": "logo" };
const team = { "team/a.html": "plans", "team/_headers": rule("/*"), ".ringignore": "_*" };
const [renamed, outer, ignored] = ["only in protected files", "first write the outer logins into it", "!_headers"];

/** Each slip with a text of its refusal, and the change that the refusal advises. */
const slips: Readonly<Record<string, readonly [slip: Texts, refusal: string, remedy: Texts]>> = {
  "renames a folder without its rule": [club, renamed, { "_headers": top + rule("/club/*") }],
  "renames a folder, and drops its rule": [
    { ...club, "_headers": rule("/members/board/*", grace) },
    renamed,
    { "_headers": top + consent("/club/*") },
  ],
  "renames a folder, and edits all its files": [
    { ...withoutMembers, "club/list.html": "1", "club/logo.png": "2", "club/empty.txt": "3" },
    "loses its last page",
    { "club/_headers": rule("/*") },
  ],
  "copies a page": [{ "list.html": "addresses" }, renamed, { "_headers": top + consent("/list.html") }],
  "moves one page out of its folder": [
    { "members/list.html": undefined, "list.html": "addresses" },
    renamed,
    { "_headers": top + consent("/list.html") },
  ],
  "adds an inner folder with a mistyped rule": [
    { "_headers": top + rule("/members/Heads/*", grace), "members/heads/pay.html": "bonus" },
    "/members/Heads/* in",
    { "_headers": top + rule("/members/heads/*", grace) },
  ],
  "moves the last page over a public one": [
    { "staff/index.html": undefined, "index.html": "rota" },
    renamed,
    { "_headers": top + consent("/index.html") },
  ],
  "moves a large file away from its _headers": [
    { "staff/chiefs/minutes.txt": undefined, "minutes.txt": large },
    renamed,
    { "_headers": top + rule("/minutes.txt", grace) },
  ],
  "renames an inner folder without its rule": [
    { "members/board": undefined, "members/heads/pay.html": "salaries" },
    "first write them into the old rule",
    { "_headers": top + rule("/members/heads/*", grace) },
  ],
  "lacks an inner _headers": [{ "staff/chiefs/_headers": undefined }, outer, { "staff/chiefs/_headers": rule("/*") }],
  "has an empty inner _headers": [{ "staff/chiefs/_headers": "" }, outer, { "staff/chiefs/_headers": rule("/*") }],
  "drops an inner rule": [
    { "_headers": rule("/members/*") },
    outer,
    { "_headers": rule("/members/*") + rule("/members/board/*") },
  ],
  "mistypes an inner rule": [{ "_headers": top.replace("board", "bord") }, outer, { "_headers": top }],
  "ignores a new _headers": [team, ignored, { ".ringignore": "_*\n!_headers" }],
  "ignores a new inner _headers": [
    { "staff/hr/a.html": "files", "staff/hr/_headers": rule("/*", grace), ".ringignore": "_*" },
    ignored,
    { "staff/hr/_headers": "" },
  ],
};

const ended = { "members": undefined, "_headers": undefined };

/** Changes that only look like a slip. */
const harmless: Readonly<Record<string, Texts>> = {
  "a rule for a future folder": { "_headers": top + rule("/future/*"), "news.css": "news" },
  "a deleted members' area": { ...ended, "news/list.html": "news", "news/empty.txt": "" },
  "a deleted area whose rule stays": { "members": undefined, "index.html": "next" },
  "a deleted area whose logo a new page has, too": { ...ended, "news/logo.png": "logo" },
  "a deleted area whose logo moves": { ...ended, "logo.png": undefined, "img/logo.png": "logo" },
  "a deleted area, and a new start page": { "staff": undefined, "blog/index.html": "blog" },
  "a new page in the place of an area's last one": { ...withoutMembers, "members/new.html": "1", "news.html": "2" },
  "a rename with its rule": { ...club, "_headers": top.replace("/members/*", "/club/*") + rule("/members/*") },
  "a rename with its rule and new passwords": { ...club, "_headers": top + rule("/club/*", "ada:new") },
  "a rename inside the folder": { "members/list.html": undefined, "members/all.html": "addresses" },
  "new logins for an inner folder": { "staff/chiefs/_headers": rule("/*", `${grace} ${ada}`) },
  "an inner rule that moves to the top, with a new login": {
    "staff/chiefs/_headers": undefined,
    "staff/_headers": rule("/*") + rule("/chiefs/*", `${grace} alan:turing`),
  },
  "an inner folder that goes with its rule": { "staff/chiefs": undefined },
  "an inner folder that is opened": { "_headers": rule("/members/*") + consent("/members/board/*") },
  "an ignored _headers that the ring has": { ".ringignore": "_*", "staff/_headers": rule("/*", "dev:local") },
  "an ignored folder": { ...team, ".ringignore": "team/" },
  "an ignored _headers without passwords": { ...team, "team/_headers": "/*\n  X-A: 1\n" },
  "an ignored _headers whose folder has a rule at the top": {
    ...team,
    ".ringignore": "team/_headers",
    "_headers": top + rule("/team/*"),
  },
  "an ignored _headers whose folder is opened": {
    ...team,
    ".ringignore": "team/_headers",
    "_headers": top + consent("/team/*"),
  },
};

for (const [kind, test] of [["www/", testAsOwner], ["/", testWithoutSite]] as const) {
  for (const [what, [slip, refusal, remedy]] of Object.entries(slips)) {
    test(`with the site ${kind}, a deploy that ${what} is refused until its advice is followed`, async (owner) => {
      await assertDeploys(owner, site);
      const names = await owner.names();
      using terminal = useTerminal(true);
      assertStringIncludes((await deploy(owner, slip, "sync ~/site/ --dry-run")).output, refusal);
      for (const flag of ["--yes", "--preview"]) {
        const { exitCode, output } = await deploy(owner, {}, `sync ~/site/ ${flag}`);
        assertEquals(exitCode, 1, output);
        assertStringIncludes(output, refusal);
        if (refusal !== renamed) assert(!output.includes("! Basic-Auth"), output);
      }
      assertEquals(terminal.questions, []);
      assertEquals(await owner.names(), names);
      assertEquals(await statusFor(owner, [ada, "/members/board/pay.html"]), 401);
      await assertDeploys(owner, remedy);
    });
  }

  for (const [what, texts] of Object.entries(harmless)) {
    test(`with the site ${kind}, a deploy with ${what} passes, and so does its undo`, async (owner) => {
      await assertDeploys(owner, site);
      await assertDeploys(owner, texts);
      await assertDeploys(owner, {}, "undo --yes");
    });
  }

  test(`with the site ${kind}, an inner rule can go once it has the outer logins`, async (owner) => {
    await assertDeploys(owner, site);
    await assertDeploys(owner, { "staff/chiefs/_headers": rule("/*", `${grace} ${ada}`) });
    await assertDeploys(owner, { "staff/chiefs/_headers": undefined });
    assertEquals(await statusFor(owner, [ada, "/staff/chiefs/minutes.txt"]), 200);
  });

  test(`with the site ${kind}, an undo takes a new inner rule back`, async (owner) => {
    await assertDeploys(owner, { ...site, "_headers": rule("/members/*") });
    await assertDeploys(owner, { "_headers": top });
    await assertDeploys(owner, {}, "undo --yes");
    assertEquals(await statusFor(owner, [ada, "/members/board/pay.html"]), 200);
  });

  test(`with the site ${kind}, ring put keeps passwords, too`, async (owner) => {
    const put = `put ~/site/ --to ${kind}`;
    await assertDeploys(owner, site, put);
    assertStringIncludes((await deploy(owner, { "staff/chiefs/_headers": "" }, put)).output, outer);
    assertStringIncludes((await deploy(owner, team, put)).output, ignored);
    assertEquals(await statusesOf(owner, "/team/a.html"), [404]);
  });

  test(`with the site ${kind}, a password for /staff/ covers the otherwise public files in it`, async (owner) => {
    const rules = rule("/", "start:page") + rule("/staff/", grace) + consent("/*") + consent("/staff/open/*") +
      rule("/:lang/hr/", grace) + rule("/club/*") + rule("/club/board/", grace);
    const names = ["a.pdf", "staff.pdf", "staff/open/a.pdf", "staff/pay.pdf", "staff/a/b.pdf", "de/hr/a.pdf"];
    const files = Object.fromEntries([...names, "index.html", "club/board/a.pdf", "club/in/a.pdf"].map((n) => [n, n]));
    await assertDeploys(owner, { ...files, "_headers": rules, "club/_headers": rule("/in/", grace) });
    assertEquals(await statusesOf(owner, ...names.map((name) => `/${name}`)), [200, 200, 200, 401, 401, 401]);
    assertEquals(await statusFor(owner, [grace, "/staff/pay.pdf"]), 200);
    for (const path of ["/club/board/a.pdf", "/club/in/a.pdf"]) {
      assertEquals([await statusFor(owner, [ada, path]), await statusFor(owner, [grace, path])], [200, 401]);
    }
    const without = rules.replace(rule("/staff/", grace), "");
    assertStringIncludes((await deploy(owner, { "_headers": without })).output, "keep the rule for /staff/ in");
    await assertDeploys(owner, { "_headers": without + consent("/staff/") });
    assertEquals(await statusesOf(owner, "/staff/pay.pdf"), [200]);
  });
}

testAsOwner("the consent for the start page of a folder does not open its other files", async (owner) => {
  await assertDeploys(owner, { "index.html": "start", "staff/pay.pdf": "pay", "_headers": rule("/staff/*") });
  assertEquals((await deploy(owner, { "_headers": consent("/staff/") })).exitCode, 1);
});

testAsOwner("an ignored _headers does not stop a sync to a private folder", async (owner) => {
  await assertDeploys(owner, team, "sync ~/site/ --to source/");
  assertEquals(await owner.names(), ["source/team/a.html"]);
});

testAsOwner("a preview is not published if a rule has come since that it would lose", async (owner) => {
  await assertDeploys(owner, { "index.html": "start", "a/list.html": "addresses" });
  const { output } = await deploy(owner, { "a": undefined, "b/list.html": "addresses" }, "sync ~/site/ --preview");
  await assertDeploys(owner, { "_headers": rule("/a/*") }, "put ~/site/_headers --to www/");
  const published = await deploy(owner, {}, `${/publish \w+/.exec(output)} --yes`);
  assertStringIncludes(published.output, renamed);
  assertEquals(await statusesOf(owner, "/b/list.html"), [404]);
});

testWithoutSite("a password for /staff/ opens no private folder, and a rename into one passes", async (owner) => {
  await assertDeploys(owner, { ...site, "hr/pay.pdf": "pay", "_headers": top + rule("/hr/") });
  await owner.set("private hr/");
  assertEquals(await statusFor(owner, [ada, "/hr/pay.pdf"]), 401);
  await assertDeploys(owner, { ...withoutMembers, "hr/list.html": "addresses" });
  assertEquals(await statusesOf(owner, "/hr/list.html"), [401]);
});
