/** The warnings and refusals about `_headers`. Each test follows the printed advice, and then visits the site. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { statusesOf, statusFor, visit } from "../../server/access/site_ring.ts";

type Texts = Readonly<Record<string, string | undefined>>;

const ruleFor = (path: string, login = "ada:secret") => `${path}\n  Basic-Auth: ${login}\n`;
const site = { "index.html": "start", "members/a.html": "a", "members/_headers": ruleFor("/*") };

/** Changes the local site, and runs a command. Returns its output. */
async function deploy(owner: Owner, texts: Texts, command = "sync ~/site/"): Promise<string> {
  for (const [name, text] of Object.entries(texts)) owner.save({ [`site/${name}`]: text });
  return (await owner.run(command)).output;
}

testAsOwner("the refusal of passwords without a path advises one that protects an inner folder", async (owner) => {
  const error = await assertRejects(() => deploy(owner, { ...site, "members/_headers": ruleFor("") }));
  const [, path = ""] = /with a slash.*? (\/\S+)/.exec(`${error}`) ?? [];
  await deploy(owner, { "members/_headers": ruleFor(path) });
  assertEquals(await statusesOf(owner, "/", "/members/a"), [200, 401]);
});

testAsOwner("the dry run of a first deploy says what will have a password", async (owner) => {
  const line = 'Visitors would need a password for 1 file: "www/members/a.html"\n';
  for (const command of ["sync ~/site/ --dry-run", "put ~/site/ --to www/ --dry-run", "sync ~/site/ --preview"]) {
    assertStringIncludes(await deploy(owner, site, command), line);
  }
  assertEquals((await owner.run("sync ~/site/ --dry-run")).json.addedWithPassword, 1);
  assertEquals((await owner.run("sync ~/site/ --to private/ --dry-run")).json.addedWithPassword, undefined);
  await deploy(owner, {});
  owner.save({ "site/members/a.html": "edited", "site/b.html": "new" });
  assertEquals((await owner.run("sync ~/site/ --dry-run")).json.addedWithPassword, undefined);
});

const outside = "does not reach files outside its folder";

/** The files that a generator writes outside `members/`. */
const outerFiles = [
  ["members.txt", "members.html"],
  ["_next/data/x1/members/a.json"],
  ["page-data/members/a/page-data.json"],
] as const;

for (const command of ["sync ~/site/", "put ~/site/ --to www/"]) {
  for (const names of outerFiles) {
    const [name] = names;
    const files = Object.fromEntries(names.map((name) => [name, `text of ${name}`]));
    testAsOwner(
      `${command} is refused as members/_headers misses ${name}, and its advice closes that`,
      async (owner) => {
        const [, path = "", file = ""] =
          /Add (\S+) to www\/(\S+),/.exec(await deploy(owner, { ...site, ...files }, command)) ?? [];
        assertEquals(await owner.names(), []);
        const output = await deploy(owner, { [file]: ruleFor(path) }, command);
        assertEquals(await statusesOf(owner, "/", "/members/a", `/${name}`), [200, 401, 401]);
        assertEquals(await statusFor(owner, ["ada:secret", `/${name}`]), 200);
        assertEquals(output.includes(outside), false, output);
      },
    );

    testAsOwner(`${command} only warns if ${name} is public already`, async (owner) => {
      await deploy(owner, { ...site, ...files, "members/_headers": "" }, command);
      const output = await deploy(owner, site, command);
      assertStringIncludes(output, `the text of its pages: "www/${name}"`);
      assertEquals(await statusesOf(owner, "/members/a", `/${name}`), [401, 200]);
    });
  }
}

testAsOwner("a deploy warns of a start page beside its folder that outer logins open", async (owner) => {
  const board = { "members/board.html": "b", "members/board/_headers": ruleFor("/*", "grace:hopper") };
  assertStringIncludes(
    await deploy(owner, { ...site, ...board }),
    'pages: "www/members/board.html". Give each a rule in www/members/_headers, such as /board.html',
  );
  assertEquals(await statusFor(owner, ["grace:hopper", "/members/board.html"]), 401);
  assertStringIncludes(await deploy(owner, {}, "put ~/site/members/board/_headers --to www/members/board/"), outside);
  const meant = await deploy(owner, { "members/_headers": ruleFor("/*") + ruleFor("/board.html", "grace:hopper") });
  assertEquals(meant.includes(outside), false, meant);
});

testAsOwner("a deploy warns of a _headers that its renamed pages have left behind", async (owner) => {
  await deploy(owner, site);
  const renamed = { "members/a.html": undefined, "members/_headers.gz": "", "club/a.html": "edited" };
  assertStringIncludes(await deploy(owner, renamed), "protects no file: its folder has no others");
  assertEquals(await statusesOf(owner, "/club/a"), [404]);
  await deploy(owner, {
    "members": undefined,
    "club/_headers": ruleFor("/*"),
    "_redirects": "/members/* /club/:splat 301",
  });
  assertEquals(await statusesOf(owner, "/", "/club/a", "/members/a"), [200, 401, 301]);
});

/** Changes of the deployed site, and the command if it is no plain deploy. */
const harmless: Readonly<Record<string, readonly [Texts, string?]>> = {
  "a start page beside its folder": [{ "members.html": "m" }],
  "a picture with the folder's name": [{ "members.png": "" }],
  "pages with similar names": [{ "membership.html": "", "members.old.html": "", "news/members.html": "" }],
  "data without a start page": [{ "members.json": "" }],
  "the data of a public page": [{ "a.html": "", "_next/data/x1/a.json": "" }],
  "a password for the whole site": [{ "members.html": "", "_headers": ruleFor("/*") }],
  "a start page with another login": [{ "members.html": "", "_headers": ruleFor("/members", "guest:tour") }],
  "a password for a part of the folder": [{ "b.html": "", "b/c.pdf": "", "b/_headers": ruleFor("/*.pdf") }],
  "files that all have their own rules": [{ "members/_headers": ruleFor("/*") + ruleFor("/a.html") }],
  "a private copy": [{ "members.html": "", "members/_redirects": "/b /a" }, "sync ~/site/ --to copy/"],
  "a new password alone": [
    { "members/_headers": ruleFor("/*", "ada:new") },
    "put ~/site/members/_headers --to www/members/",
  ],
  "a deploy that keeps the pages": [{ "members/a.html": undefined }, "sync ~/site/ --no-delete"],
  "the end of an area": [{ "members": undefined }],
  "a password that moves to the top": [{ "members/_headers": undefined, "_headers": ruleFor("/members/*") }],
  "a new member": [{ "members/_headers": ruleFor("/*", "ada:secret grace:hopper") }],
  "a field in a comment": [{ "members/_headers": `${ruleFor("/*")}  # X-A: 1\n` }],
  "rules at the top": [{ "_headers": "/*\n  X-A: 1\n", "_redirects": "/b /a" }],
};

for (const [what, [texts, command]] of Object.entries(harmless)) {
  testAsOwner(`there is no warning about rules for ${what}`, async (owner) => {
    await deploy(owner, site);
    const output = await deploy(owner, texts, command);
    assertEquals(/A password in "|will ignore|other passwords|would lose/.test(output), false, output);
  });
}

testAsOwner("a key for one folder deploys it with its password", async (owner) => {
  await deploy(owner, { ...site, "_headers": ruleFor("/*"), "members.html": "" });
  owner.logIn(await owner.addKey({ name: "ci", read: ["www/"], write: ["www/members/"] }));
  await deploy(owner, { "members/_headers": ruleFor("/*", "ada:new") }, "sync ~/site/members/ --to www/members/");
  assertEquals(await statusFor(owner, ["ada:new", "/members/a"]), 200);
});

testAsOwner("the dry run of a put with an inner _headers needs no server", async (owner) => {
  await owner.ring.server().stop();
  assertStringIncludes(await deploy(owner, site, "put ~/site/ --dry-run"), "Cannot check whether the ring");
});

for (const command of ["sync ~/site/", "put ~/site/ --to www/"]) {
  testAsOwner(`${command} names fields and redirects in an inner folder, and where they work`, async (owner) => {
    const rules = { "members/_headers": `${ruleFor("/*")}X-Robots-Tag: none\n`, "old docs/_redirects": "/a /b" };
    const output = await deploy(owner, { ...site, ...rules }, command);
    const startIn = (file: string) => new RegExp(`into www/${file}, with (\\S+) before`).exec(output)?.[1];
    const [members, docs] = [startIn("_headers"), startIn("_redirects")];
    const moved = { "_headers": `${members}/*\n  X-Robots-Tag: none\n`, "_redirects": `${docs}/a ${docs}/b` };
    const next = await deploy(owner, { ...site, ...moved, "old docs/_redirects": "# none" }, command);
    assertEquals(next.includes("will ignore"), false, next);
    assertEquals(await statusesOf(owner, "/", "/members/a", "/old%20docs/a"), [200, 401, 302]);
    const headers = { Authorization: `Basic ${btoa("ada:secret")}` };
    assertEquals((await visit(owner.ring.server(), { target: "/members/a", headers })).header("x-robots-tag"), "none");
  });
}
