/** A deploy of a site needs all of its files. Other commands go on past a file that they cannot read. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { dirname } from "node:path";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { makeUnreadable } from "../../support/unreadable.ts";

const large = "x".repeat(2_000_000);

/** Deploys a first site, and saves the next build. */
async function prepare(owner: Owner, files: Readonly<Record<string, string>> = {}): Promise<void> {
  owner.save({ "site/index.html": "old" });
  await owner.run("sync ~/site/");
  owner.save({ "site/new.html": "new", ...files });
}

for (const flags of ["", " --preview", " --dry-run", " --no-delete --yes"]) {
  testAsOwner(`sync${flags} names what it cannot read, and changes nothing`, async (owner) => {
    await prepare(owner, { "site/a.js": "a", "site/film.mp4": large, "site/css/b.css": "b" });
    using _ = makeUnreadable("/a.js", "/film.mp4", "/css");
    const { exitCode, output, json } = await owner.run(`sync ~/site/${flags}`);
    assertEquals([exitCode, json?.preview, await owner.names()], [1, undefined, ["www/index.html"]]);
    for (const part of ["site/a.js", "site/film.mp4", "site/css", ".ringignore"]) assertStringIncludes(output, part);
  });
}

for (const name of ["_headers", "members/_headers", "_redirects"]) {
  for (const target of ["../gone", name.replace("members/", ""), "."]) {
    testAsOwner(`${name} as a link to ${target} stops a deploy, and nobody is told to exclude it`, async (owner) => {
      await prepare(owner, { "site/members/list.html": "phone numbers" });
      Deno.symlinkSync(target, owner.path(`site/${name}`));
      const { exitCode, output } = await owner.run("sync ~/site/");
      assertEquals([exitCode, await owner.names()], [1, ["www/index.html"]]);
      assertStringIncludes(output, "replace a broken link");
      assert(!output.includes(".ringignore"), output);
    });
  }
}

testAsOwner("a .ringignore that is a broken link stops a deploy, which says how to repair it", async (owner) => {
  await prepare(owner);
  Deno.symlinkSync("../gone", owner.path("site/.ringignore"));
  await assertRejects(() => owner.run("sync ~/site/"), Error, "replace a broken link");
  assertEquals(await owner.names(), ["www/index.html"]);
});

testAsOwner("a file that can no longer be read at its upload stops a deploy", async (owner) => {
  await prepare(owner, { "site/film.mp4": large });
  using _ = replaceMethod(Deno, "open", (open) => async (path, options) => {
    if (`${path}`.endsWith(".mp4")) throw Object.assign(new Error("Input/output error (os error 5)"), { code: "EIO" });
    return await open(path, options);
  });
  const { exitCode, output } = await owner.run("sync ~/site/");
  assertEquals([exitCode, await owner.names()], [1, ["www/index.html"]]);
  assertStringIncludes(output, "Nothing was changed");
});

/** Things that look like an unreadable part of the site. */
const harmless: Readonly<
  Record<string, { files?: Record<string, string>; hidden?: string; link?: string; flags?: string; isReported?: true }>
> = {
  "an ignored file": { files: { "site/.ringignore": "a.log", "site/a.log": "a" }, hidden: "/a.log" },
  "an ignored folder": { files: { "site/.ringignore": "tmp/", "site/tmp/a": "a" }, hidden: "/tmp" },
  "a confidential file": { files: { "site/.env": "a" }, hidden: "/.env" },
  "a new dot folder": { files: { "site/.cache/a": "a" }, hidden: "/.cache" },
  "a file of another host": { files: { "site/netlify.toml": "a" }, hidden: "/netlify.toml" },
  "lost+found": { files: { "site/lost+found/a": "a" }, hidden: "/lost+found" },
  "lost+found with --all": {
    files: { "site/lost+found/a": "a" },
    hidden: "/lost+found",
    flags: " --all",
    isReported: true,
  },
  "a link to a device": { link: "/dev/null" },
};

for (const [what, { files, hidden = "\0", link, flags = "", isReported }] of Object.entries(harmless)) {
  testAsOwner(`${what} does not stop a deploy`, async (owner) => {
    await prepare(owner, files);
    if (link !== undefined) Deno.symlinkSync(link, owner.path("site/link"));
    using _ = makeUnreadable(hidden);
    const { exitCode } = await owner.run(`sync ~/site/${flags}`);
    assertEquals([exitCode, await owner.names()], [isReported ? 1 : 0, ["www/index.html", "www/new.html"]]);
  });
}

testAsOwner("a file that vanishes during the scan does not stop a deploy", async (owner) => {
  await prepare(owner, { "site/a.js": "a" });
  using _ = replaceMethod(Deno, "readFileSync", (read) => (path) => {
    if (`${path}`.endsWith("/a.js")) Deno.removeSync(path);
    return read(path);
  });
  assertEquals((await owner.run("sync ~/site/")).exitCode, 0);
  assertEquals(await owner.names(), ["www/index.html", "www/new.html"]);
});

for (const [line, folder] of [["sync ~/in/ --to backup/", "backup/"], ["put ~/in/ --to www/", "www/"]]) {
  testAsOwner(`${line} goes on past an unreadable file`, async (owner) => {
    owner.save({ "in/a": "a", "in/b": "b" });
    using _ = makeUnreadable("in/a");
    assertEquals([(await owner.run(`${line}`)).exitCode, await owner.names()], [1, [`${folder}b`]]);
  });
}

for (const line of ["put ~/in/ --to www/", "put ~/in/m/list.html ~/in/m/_headers --to www/m/"]) {
  for (const flaw of ["a broken link", "unreadable"]) {
    testAsOwner(`${line} publishes nothing if a _headers is ${flaw}`, async (owner) => {
      owner.save({ "in/m/list.html": "phone numbers" });
      if (flaw === "unreadable") owner.save({ "in/m/_headers": "/*\n  Basic-Auth: ada:secret" });
      else Deno.symlinkSync("../gone", owner.path("in/m/_headers"));
      using _ = makeUnreadable(flaw === "unreadable" ? "/_headers" : "\0");
      const { exitCode, output } = await owner.run(line);
      assertEquals([exitCode, await owner.names()], [1, []]);
      assertStringIncludes(output, "Nothing was uploaded");
    });
  }
}

/** Uploads of a broken link that resemble a lost password: the link, the flags, and where the other file arrives. */
const harmlessPuts = [
  ["_headers", "--to backup/", "backup/a.html"],
  ["_headers", "", "a.html"],
  ["empty/_headers", "--to www/", "www/a.html"],
  ["_redirects", "--to www/", "www/a.html"],
  ["my_headers", "--to www/", "www/a.html"],
  ["_headers.txt", "--to www/", "www/a.html"],
  ["node_modules/a/_headers", "--to www/", "www/a.html"],
  [".git/_headers", "--to www/", "www/a.html"],
] as const;

for (const [link, flags, stored] of harmlessPuts) {
  testAsOwner(`put ${flags} goes on past the broken link ${link}`, async (owner) => {
    owner.save({ "in/a.html": "a" });
    Deno.mkdirSync(dirname(owner.path(`in/${link}`)), { recursive: true });
    Deno.symlinkSync("gone", owner.path(`in/${link}`));
    assertEquals([(await owner.run(`put ~/in/ ${flags}`.trim())).exitCode, await owner.names()], [0, [stored]]);
  });
}

testWithoutSite("put goes on past a broken _headers in a folder that is marked as private", async (owner) => {
  owner.save({ "in/a.html": "a" });
  Deno.symlinkSync("gone", owner.path("in/_headers"));
  await owner.mark("backup/");
  for (const flags of ["", " --to docs/", " --to backup/laptop/"]) await owner.run(`put ~/in/${flags}`);
  assertEquals(await owner.names(), ["backup/laptop/a.html"]);
});

testWithoutSite("without a site folder, only a deploy to a private folder goes on", async (owner) => {
  owner.save({ "in/a": "a", "in/b": "b" });
  await owner.mark("backup/");
  using _ = makeUnreadable("in/a");
  for (const flags of ["", " --to docs/", " --to backup/laptop/"]) await owner.run(`sync ~/in/${flags}`);
  assertEquals(await owner.names(), ["backup/laptop/b"]);
});
