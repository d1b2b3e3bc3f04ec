/** A deploy of a site has all that its pages may load, or it changes nothing, and says what to do. */
import { assert, assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { dirname } from "node:path";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { statusesOf } from "../../server/access/site_ring.ts";
import { replaceMethod } from "../../server/double.ts";
import { makeUnreadable } from "../../support/unreadable.ts";

const login = "  Basic-Auth: ada:lovelace\n";

/** Saves files in `site/`. The text `-> TARGET` makes a link, and `undefined` deletes. */
function save(owner: Owner, files: Readonly<Record<string, string | undefined>>): void {
  for (const [name, text] of Object.entries(files)) {
    if (text?.startsWith("-> ")) {
      Deno.mkdirSync(dirname(owner.path(`site/${name}`)), { recursive: true });
      Deno.symlinkSync(text.slice(3).replace(/^~/, owner.home), owner.path(`site/${name}`));
    } else owner.save({ [`site/${name}`]: text });
  }
}

/** Deploys `site/`, and returns the names in the site, without `index.html`. */
async function deploy(owner: Owner, flags = ""): Promise<string> {
  owner.save({ "site/index.html": "start" });
  const { exitCode, output } = await owner.run(`sync ~/site/ --yes${flags}`);
  assertEquals(exitCode, 0, output);
  return (await owner.names()).map((name) => name.replace(/^www\//, "")).filter((name) => name !== "index.html")
    .join(" ");
}

/** Checks that a deploy changes nothing, and returns its output. */
async function refuse(owner: Owner, flags = ""): Promise<string> {
  const before = await owner.names();
  const { exitCode, output, json } = await owner.run(`sync ~/site/ --yes${flags}`);
  assertEquals([exitCode, json.preview, await owner.names()], [1, undefined, before], output);
  assertMatch(output, /Nothing was changed|would change nothing/);
  return output;
}

testAsOwner("a deploy follows a link as it replaces a folder or a file, moves on, and goes", async (owner) => {
  save(owner, { "1.0/a.html": "1", "1.0/old.html": "1", "latest/a.html": "1", "latest/old.html": "1", stable: "1" });
  await deploy(owner);
  save(owner, { "2.0/a.html": "2", latest: undefined, stable: undefined });
  save(owner, { latest: "-> 2.0", stable: "-> ~/site/1.0/" });
  const versions = "1.0/a.html 1.0/old.html 2.0/a.html";
  assertEquals(await deploy(owner), `${versions} latest/a.html stable/a.html stable/old.html`);
  const { json } = await owner.run("sync ~/site/");
  assertEquals([json.files, json.deleted, json.skipped], [[], [], []]);
  save(owner, { stable: undefined, latest: undefined });
  save(owner, { stable: "-> latest", "latest/b.html": "3" });
  assertEquals(
    await deploy(owner, " --no-delete"),
    `${versions} latest/a.html latest/b.html stable/a.html stable/b.html stable/old.html`,
  );
  assertEquals(await deploy(owner), `${versions} latest/b.html stable/b.html`);
});

testAsOwner(
  "a deploy follows links behind links, and leaves out there what it leaves out in the target",
  async (owner) => {
    save(owner, {
      ".ringignore": "/2.0/drafts/\n/latest/big.zip\n/2.0/up",
      "2.0/drafts/a": "a",
      "2.0/big.zip": "a",
      "2.0/.env": "a",
      "2.0/.buildinfo": "a",
      "2.0/up": "-> ..",
      "pictures/a.png": "a",
      "2.0/img": "-> ../pictures",
      latest: "-> 2.0",
      stable: "-> latest/img",
      "Tu\u0308r/a": "a",
      door: "-> Tu\u0308r",
    });
    const names = "2.0/big.zip 2.0/img/a.png T\u00fcr/a door/a latest/img/a.png pictures/a.png stable/a.png";
    assertEquals(await deploy(owner), names);
    Deno.symlinkSync("site", owner.path("current"));
    assertEquals((await owner.run("sync ~/current --to www/")).json.same, 8);
  },
);

/** The files that stop a deploy, and a part of the message. */
const obstacles: Readonly<Record<string, readonly [Record<string, string>, string]>> = {
  "a link to the site": [{ "a/up": "-> .." }, "loop"],
  "a link to a folder around the site": [{ up: "-> .." }, "loop"],
  "a link to itself": [{ link: "-> link" }, "symbolic links"],
  "a link to a folder outside": [{ img: "-> ../site-pictures" }, "outside the site"],
  "a link to a secret folder": [{ ".git/config": "a", git: "-> .git" }, "left out"],
  "a link into a hidden folder": [{ ".cache/a/b": "a", cache: "-> .cache/a" }, "left out"],
  "a link to packages": [{ "node_modules/a/a.js": "a", vendor: "-> node_modules/a" }, "left out"],
  "a link to the code of another host": [{ "_worker.js/index.js": "a", code: "-> _worker.js" }, "left out"],
  "a link to an ignored folder": [{ ".ringignore": "drafts/", "drafts/a": "a", new: "-> drafts" }, "left out"],
  "a link to ignored files": [{ ".ringignore": "drafts/*", "drafts/a": "a", new: "-> drafts" }, "left out"],
  "a link to a folder with a password": [
    { _headers: `/m/*\n${login}`, "m/a": "a", all: "-> m" },
    "lose their password",
  ],
  "a broken link": [{ "logo.png": "-> ../gone.png" }, "the link is broken"],
  "a link through a file": [{ link: "-> index.html/a" }, "not a folder"],
  "a backslash": [{ "img\\[1].png": "a" }, "backslash"],
  "a control character": [{ "a\u0001b": "a" }, "control character"],
  "a pair of twins": [{ "\u00fcber.html": "a", "u\u0308ber.html": "b" }, "accents"],
};

for (const [what, [files, reason]] of Object.entries(obstacles)) {
  testAsOwner(`${what} stops a deploy, until .ringignore has the advised line`, async (owner) => {
    owner.save({ "site-pictures/a.png": "a" });
    save(owner, { "index.html": "start", ...files });
    let output = "";
    for (const flags of [" --dry-run", " --preview", " --no-delete"]) {
      assertStringIncludes(output = await refuse(owner, flags), reason);
    }
    const [, line] = /in \.ringignore, with a line such as (.*)/.exec(output) ?? [];
    save(owner, { ".ringignore": `${files[".ringignore"] ?? ""}\n${line}\n` });
    await deploy(owner);
    assert((await owner.names()).includes("www/index.html"));
  }, { ignore: reason === "accents" && Deno.build.os !== "linux" });
}

testAsOwner("a file or a folder with a name in Latin-1 stops a deploy, unless it is ignored", async (owner) => {
  // Deno lists such a name with a replacement character, under which there is nothing.
  const entries = [false, true].map((isDirectory) => ({
    name: `B\ufffd${isDirectory ? "ro" : "cher.txt"}`,
    isDirectory,
    isFile: !isDirectory,
    isSymlink: false,
  }));
  using _ = replaceMethod(
    Deno,
    "readDirSync",
    (read) => (path) => [...read(path), ...`${path}`.endsWith("/site") ? entries : []].values(),
  );
  save(owner, { "index.html": "start" });
  assertMatch(await refuse(owner), /cher.txt.*not UTF-8.*ro".*not UTF-8.*such as \/B\?cher.txt/s);
  save(owner, { ".ringignore": "/B?cher.txt\n/B?ro/" });
  assertEquals(await deploy(owner), "");
});

testAsOwner("links to each other's folders are a loop, and too many paths end the search", async (owner) => {
  save(owner, { "index.html": "start", "a/b": "-> ../b", "b/a": "-> ../a" });
  assertStringIncludes(await refuse(owner), "loop");
  save(owner, { a: undefined, b: undefined, "30/.keep": "" });
  for (let level = 0; level < 30; level++) {
    save(owner, { [`${level}/a`]: `-> ../${level + 1}`, [`${level}/b`]: `-> ../${level + 1}` });
  }
  await assertRejects(() => owner.run("sync ~/site/"), Error, "links to folders");
});

testAsOwner("an excluded link stops no deploy, whichever way it is excluded", async (owner) => {
  owner.save({ "outside/a": "a" });
  const names = ["a", "b", "c", "d/e", "node_modules", ".venv", ".git", "_worker.js", ".#index.html"];
  for (const target of ["-> ~/outside", "-> ~/gone"]) {
    save(owner, { ".ringignore": "a/\nb/*\nc/**\nd/\n", ...Object.fromEntries(names.map((name) => [name, target])) });
    assertEquals(await deploy(owner), "");
    assertStringIncludes(await refuse(owner, " --all"), "leave out --all");
    owner.save({ site: undefined });
  }
});

/** Lines of `.ringignore`, and whether they exclude a folder `priv/` that cannot be read. */
const ignoredFolders = [
  ["priv/*", true],
  ["/priv/**", true],
  ["priv/*\n!.htaccess", true],
  ["!*.html\npriv/*", true],
  ["priv/*.log", false],
  ["priv/*\n!priv/a.html", false],
  ["priv/*\n!*.html", false],
] as const;

testAsOwner("a pattern for all its files excludes a folder that cannot be read", async (owner) => {
  save(owner, { "priv/a.html": "a" });
  await deploy(owner);
  using _ = makeUnreadable("/priv");
  for (const [lines, isExcluded] of ignoredFolders) {
    save(owner, { ".ringignore": lines });
    if (isExcluded) assertEquals(await deploy(owner), "priv/a.html");
    else await refuse(owner);
  }
  save(owner, { ".ringignore": "priv/*" });
  assertEquals((await owner.run("put ~/site/ --to copy/")).exitCode, 0);
  assertNotMatch(await owner.mirrorOnce("~/site --to mirrored/"), /permission denied/);
});

/** The `_headers` of a site with the link `all -> m`, and the status of `/all/a.html`; `undefined` if it is refused. */
const passwords: readonly (readonly [Record<string, string>, number | undefined])[] = [
  [{ "m/_headers": `/*\n${login}` }, 401],
  [{ _headers: `/*\n${login}` }, 401],
  [{ _headers: `/m/*\n${login}/all/*\n${login}` }, 401],
  [{ _headers: `/m/*\n${login}/all/*\n  ! Basic-Auth\n` }, 200],
  [{ _headers: `/m/a.html\n${login}` }, undefined],
  [{ _headers: `/m/*\n${login}/all/*\n  Basic-Auth: bob:builder\n` }, undefined],
  [{ "m/_headers": `/*\n${login}`, ".ringprivate": "m/" }, undefined],
];

for (const [index, [files, status]] of passwords.entries()) {
  testAsOwner(`a link keeps the readers of its files, or stops the deploy: ${index + 1}`, async (owner) => {
    save(owner, { "index.html": "start", "m/a.html": "a", all: "-> m", ...files });
    if (status === undefined) return void await refuse(owner);
    await deploy(owner);
    assertEquals(await statusesOf(owner, "/all/a.html"), [status]);
  });
}

testAsOwner("a link drops no password that only the ring has, even if a key cannot read it", async (owner) => {
  owner.save({ _headers: `/docs/m/*\n${login}` });
  await owner.run("put ~/_headers --to www/");
  save(owner, { "index.html": "start", "m/a.html": "a", "1.0/a.html": "a", all: "-> m", latest: "-> 1.0" });
  for (const password of [undefined, await owner.addKey({ name: "ci", write: ["www/docs/"], read: [] })]) {
    owner.logIn(password);
    const { exitCode, output } = await owner.run("sync ~/site/ --to www/docs/");
    assertEquals(exitCode, 1);
    assertMatch(output, /site\/all": through the link, these files would lose their password: "www\/docs\/m\/a.html"/);
    assertNotMatch(output, /latest/);
  }
  owner.logIn();
  owner.save({ _headers: `/docs/*\n${login}` });
  await owner.run("put ~/_headers --to www/");
  owner.logIn(await owner.addKey({ name: "ci2", write: ["www/docs/"], read: [] }));
  assertEquals((await owner.run("sync ~/site/ --to www/docs/")).exitCode, 0);
  assertEquals(await statusesOf(owner, "/docs/all/a.html"), [401]);
});

testWithoutSite("a link publishes no private file, and a private folder stops no deploy", async (owner) => {
  await owner.mark("docs/hr/");
  save(owner, { "index.html": "start", "docs/hr/pay.txt": "a", "docs/hr/gone": "-> nowhere", all: "-> docs" });
  assertStringIncludes(await refuse(owner), 'would publish private files: "docs/hr/pay.txt"');
  save(owner, { ".ringprivate": "all/\n", "docs/hr/a\\b": "a" });
  assertEquals((await owner.run("sync ~/site/")).exitCode, 1);
  await owner.assertFiles({ public: ["index.html"], private: ["docs/hr/pay.txt"] });
});

for (const [line, folder] of [["sync ~/site/ --to backup/", "backup/"], ["put ~/site/ --to www/", "www/"]]) {
  testAsOwner(`${line} reports links and invalid names, and uploads the rest`, async (owner) => {
    save(owner, { "2.0/a": "a", latest: "-> 2.0", up: "-> ..", gone: "-> nowhere", "a\\b": "a" });
    const { exitCode, output } = await owner.run(`${line}`);
    assertEquals([exitCode, await owner.names()], [1, [`${folder}2.0/a`]]);
    for (const part of [/Skipped .*latest/, /Skipped .*up/, /Skipped .*gone/, /backslash/]) assertMatch(output, part);
  });
}

testAsOwner("a deploy keeps the uploads of guests, but not the owner's files beside them", async (owner) => {
  await deploy(owner);
  const link = await owner.addKey({ name: "guests", write: ["www/uploads/"], read: [], isLink: true });
  const ci = await owner.addKey({ name: "ci", write: ["www/"], read: [] });
  const headers = { Authorization: `Bearer ${link}` };
  assertEquals(await owner.send({ method: "PUT", target: "/www/uploads/a.jpg", headers, body: "a" }), 201);
  assertEquals(await owner.send({ method: "PUT", target: "/www/uploads/mine.txt", body: "a" }), 201);
  for (const password of [ci, undefined]) {
    owner.logIn(password);
    assertEquals(await deploy(owner), "uploads/a.jpg");
  }
  assertEquals(await deploy(owner, " --delete-private"), "");
});

testAsOwner("a key for another folder is told to add --to", async (owner) => {
  owner.logIn(await owner.addKey({ name: "ci", write: ["blog/"], read: [] }));
  save(owner, { "index.html": "start", "a.html": "a" });
  const { output } = await owner.run("sync ~/site/");
  assertMatch(output, /with --to.*only \/blog\//s);
  assertNotMatch(output, /again/);
});
