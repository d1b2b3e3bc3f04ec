/**
 * 25 harmless deploys of sites with passwords, and 13 that would publish protected text. 12 and 8 of them are real
 * builds of Hugo, Astro and Next (`generators/record.ts`).
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { statusFor, visit } from "../../server/access/site_ring.ts";
import { readBuild } from "./generators/builds.ts";
import { type BuildName, login, rule, type Texts } from "./generators/sources.ts";

/** A recorded build, or changes of the local folder. */
type Build = BuildName | Texts;

/** The deploys before, and the one that is judged. */
interface Scene {
  readonly before: readonly Build[];
  readonly deploy: Build;
  readonly flags?: string;
  /** A part of the refusal, and the changes that it advises: each is deployed in turn. */
  readonly refusal?: readonly [text: string, ...remedy: Texts[]];
  /** Runs first. */
  readonly prepare?: (owner: Owner) => Promise<unknown>;
}

const consent = (path: string) => `${path}\n  ! Basic-Auth\n`;

const rules = rule("/members/*") + rule("/drafts/*");
const site: Texts = {
  "index.html": "start",
  "logo.png": "logo",
  "_headers": rules,
  "posts/first.html": "first",
  "drafts/tour.html": "tour",
  "drafts/summer.html": "confidential summer",
  "members/index.html": "confidential news",
  "members/logo.png": "logo",
  "members/icon.svg": "icon",
  "members/empty.txt": "",
  "members/board/pay.html": "confidential pay",
};
const post = { "posts/second.html": "second" };
const club = { "club/index.html": "confidential news", "club/board/pay.html": "confidential pay" };

const [sameBytes, noFile, lastPage] = ["only in protected files", "matches no file", "loses its last page"];

/** Deploys a build with a password for everything, to a published folder and to one in the site. */
async function deployToStaging(owner: Owner): Promise<void> {
  await owner.set("public staging/");
  save(owner, "hugo-post");
  save(owner, { "_headers": rule("/*", "dev:review") });
  for (const folder of ["staging/", "www/staging/"]) await assertRuns(owner, `sync ~/site/ --yes --to ${folder}`);
}

const harmless: Readonly<Record<string, Scene>> = {
  "Hugo adds a post": { before: ["hugo"], deploy: "hugo-post" },
  "Hugo edits a page of the members": { before: ["hugo"], deploy: "hugo-edit" },
  "Hugo renames a section with its rule": { before: ["hugo"], deploy: "hugo-renamed-with-rule" },
  "Hugo renames a section with its _headers, over the old output": {
    before: ["hugo-inner"],
    deploy: "hugo-inner-renamed-over-old",
  },
  "Hugo starts a section with a draft, over the old output": { before: ["hugo"], deploy: "hugo-draft-published" },
  "Hugo adds a post with the members' stylesheet": { before: ["hugo"], deploy: "hugo-post-with-style" },
  "Hugo builds what the protected staging sites have": {
    prepare: deployToStaging,
    before: ["hugo"],
    deploy: "hugo-post",
  },
  "Astro ends an area, with a new hashed stylesheet": { before: ["astro"], deploy: "astro-area-ended" },
  "Astro adds a page, and has members.html": { before: ["astro-files"], deploy: "astro-files-post" },
  "Next adds an area, with a line for members.txt": { before: ["next"], deploy: "next-members-with-line" },
  "Next adds a page": { before: ["next-members-with-line"], deploy: "next-post" },
  "/members is written beside /members/*": {
    before: [site],
    deploy: { ...post, "_headers": rules + rule("/drafts") + rule("/members") },
  },
  "a post has the logo that both areas have": { before: [site], deploy: { ...post, "posts/logo.png": "logo" } },
  "a post has the members' icon, and an empty file": {
    before: [site],
    deploy: { ...post, "posts/icon.svg": "icon", "posts/empty.txt": "" },
  },
  "an area ends with its rule, and a post is added": {
    before: [site],
    deploy: { ...post, "members": undefined, "_headers": rule("/drafts/*") },
  },
  "a rule comes ahead of its folder, and then posts and its pages": {
    before: [site, { "_headers": rules + rule("/staff/*") }, post],
    deploy: { "staff/rota.html": "confidential rota", "posts/third.html": "third" },
  },
  "a folder is renamed with its rule": {
    before: [site],
    deploy: { "members": undefined, ...club, "_headers": rules.replace("members", "club") },
  },
  "a subfolder moves within its area": {
    before: [site],
    deploy: { "members/board": undefined, "members/council/pay.html": "confidential pay" },
  },
  "a page is copied for other logins": {
    before: [site],
    deploy: { "auditors/pay.html": "confidential pay", "auditors/_headers": rule("/*", "grace:hopper") },
  },
  "a post moves to the members": { before: [site], deploy: { "posts": undefined, "members/first.html": "first" } },
  "the drafts move to a folder that is declared public": {
    before: [site],
    deploy: { "drafts": undefined, "news/tour.html": "tour", "_headers": rule("/members/*") + consent("/news/*") },
  },
};

/** The server cannot tell these from one of the leaks. */
const twins: Readonly<Record<string, Scene>> = {
  "a draft moves to the posts, with equal bytes": {
    before: [site],
    deploy: { "drafts/tour.html": undefined, "posts/tour.html": "tour" },
    refusal: [sameBytes, { "_headers": rules + consent("/posts/*") }],
  },
  "Hugo adds a post with a picture that only the drafts had": {
    before: ["hugo"],
    deploy: "hugo-post-with-picture",
    refusal: [sameBytes, { "_headers": rules + consent("/posts/*") }],
  },
  "an area ends, its rule stays, and a post is added": {
    before: [site],
    deploy: { ...post, "members": undefined },
    refusal: [lastPage, { "_headers": rule("/drafts/*") }],
  },
  "a rule comes ahead of its folder, with other edits": {
    before: [site],
    deploy: { ...post, "_headers": rules + rule("/staff/*") },
    refusal: [noFile, { "posts/second.html": undefined }, post],
  },
};

const clubRule = { "_headers": rules + rule("/club/*") };
const movedRule = { "_headers": rules.replace("members", "club") };

const leaks: Readonly<Record<string, Scene>> = {
  "Hugo renames a section with a picture, over the old output": {
    before: ["hugo-picture"],
    deploy: "hugo-picture-renamed-over-old",
    refusal: [sameBytes, clubRule],
  },
  "Hugo renames a section without pictures, over the old output": {
    before: ["hugo"],
    deploy: "hugo-renamed-over-old",
    refusal: ["the new folder www/club/ has the text of www/members/", clubRule],
  },
  "Hugo renames a section, and drops a page": {
    before: ["hugo"],
    deploy: "hugo-renamed-and-shortened",
    refusal: [lastPage, movedRule],
  },
  "Hugo renames a section, and leaves an alias": {
    before: ["hugo"],
    deploy: "hugo-renamed-with-alias",
    refusal: [lastPage, clubRule],
  },
  "Astro writes the start page beside its folder": { before: ["astro"], deploy: "astro-files" },
  "Astro renames the pages, but not their _headers and a PDF": {
    before: ["astro"],
    deploy: "astro-renamed",
    refusal: [lastPage, { "members": undefined, "club/_headers": rule("/*") }],
  },
  "Next writes members.txt": {
    before: ["next"],
    deploy: "next-members",
    refusal: ["Add /members.txt to www/_headers", { "_headers": rule("/members.txt") }],
  },
  "Next writes _next/data/": {
    before: [{ "index.html": "start" }],
    deploy: "next-pages-members",
    refusal: [
      "Add /_next/data/:build/members/* to www/_headers",
      { "_headers": rule("/members/*") + rule("/_next/data/:build/members/*") },
    ],
  },
  "a subfolder moves out of its area": {
    before: [site],
    deploy: { "members/board": undefined, "council/pay.html": "confidential pay" },
    refusal: [sameBytes, { "council/_headers": rule("/*") }],
  },
  "a folder is renamed, and the old one stays": {
    before: [site],
    deploy: { "members": undefined, "club/index.html": "confidential news" },
    flags: " --no-delete",
    refusal: [sameBytes, clubRule],
  },
  "a path repeats the folder of its _headers": {
    before: [site],
    deploy: { "staff/_headers": rule("/staff/*"), "staff/rota.html": "confidential rota" },
    refusal: [noFile, { "staff/_headers": rule("/*") }],
  },
  "a path is wrong, and its page replaces a placeholder": {
    before: [{ ...site, "staff/index.html": "coming soon" }],
    deploy: { "_headers": rules + rule("/team/*"), "staff/index.html": "confidential rota" },
    refusal: [noFile, { "_headers": rules + rule("/staff/*") }],
  },
  "a mistyped rule is deployed alone, and its pages later": {
    before: [site, { "_headers": rules + rule("/staf/*") }],
    deploy: { "staff/rota.html": "confidential rota" },
    refusal: [noFile, { "_headers": rules + rule("/staff/*") }],
  },
};

function save(owner: Owner, build: Build): void {
  if (typeof build === "string") {
    owner.save({ "site/index.html": "" });
    owner.save({ site: undefined });
  }
  for (const [name, text] of Object.entries(typeof build === "string" ? readBuild(build) : build)) {
    owner.save({ [`site/${name}`]: text });
  }
}

/** Runs a command. Its own refusal counts as the exit code 1. */
function run(owner: Owner, line: string): Promise<{ exitCode: number; output: string }> {
  return owner.run(line).catch((error) => ({ exitCode: 1, output: `${error}` }));
}

async function assertRuns(owner: Owner, line: string): Promise<string> {
  const { exitCode, output } = await run(owner, line);
  assertEquals(exitCode, 0, `${line}: ${output}`);
  return output;
}

/** Checks that no visitor reads a confidential text, and that the members read their pages. */
async function assertProtected(owner: Owner): Promise<void> {
  for (const name of await owner.names()) {
    const path = `/${name.replace(/^www\//, "")}`;
    assert(!(await visit(owner.ring.server(), path)).text.includes("confidential"), `a visitor reads ${path}`);
    if (/^\/(?:members|club)\b.*\.html$/.test(path)) assertEquals(await statusFor(owner, [login, path]), 200, path);
  }
}

/** Deploys the earlier builds, and saves the next one. */
async function begin(owner: Owner, { prepare, before, deploy }: Scene): Promise<void> {
  await prepare?.(owner);
  for (const build of before) {
    save(owner, build);
    await assertRuns(owner, "sync ~/site/ --yes");
  }
  save(owner, deploy);
}

Deno.test("there are 25 harmless deploys and 13 leaks, of which 12 and 8 are real builds", () => {
  const count = (
    scenes: readonly Scene[],
  ) => [scenes.length, scenes.filter(({ deploy }) => typeof deploy === "string").length];
  assertEquals([count(Object.values({ ...harmless, ...twins })), count(Object.values(leaks))], [[25, 12], [13, 8]]);
});

for (const [what, scene] of Object.entries({ ...harmless, ...twins, ...leaks })) {
  const { flags = "", refusal: [refusal, ...remedy] = [] } = scene;
  const sync = `sync ~/site/ --yes${flags}`;
  if (refusal !== undefined) {
    testAsOwner(`${what}: the deploy is refused until its advice is followed`, async (owner) => {
      await begin(owner, scene);
      const names = await owner.names();
      assertStringIncludes((await run(owner, `${sync} --dry-run`)).output, refusal);
      for (const line of [`sync ~/site/ --preview${flags}`, sync]) {
        const { exitCode, output } = await run(owner, line);
        assertEquals(exitCode, 1, output);
        assertStringIncludes(output, refusal);
      }
      assertEquals(await owner.names(), names);
      for (const texts of remedy) {
        save(owner, texts);
        await assertRuns(owner, sync);
        await assertProtected(owner);
      }
    }, { onDisk: what.length % 2 === 0 });
    continue;
  }
  testAsOwner(`${what}: the deploy, its undo, its preview and rollbacks pass`, async (owner) => {
    await begin(owner, scene);
    const output = await assertRuns(owner, sync);
    assert(what.includes("ends an area") || !output.includes('A password in "'), output);
    await assertProtected(owner);
    await assertRuns(owner, "undo --yes");
    const preview = await assertRuns(owner, "sync ~/site/ --preview");
    await assertRuns(owner, `${/publish \w+/.exec(preview)} --yes`);
    const ids = (await assertRuns(owner, "deploys")).match(/^\w{10}(?= .* www\/ )/gm) ?? [];
    assert(ids.length > 2);
    for (const id of [ids[1], ids[0]]) {
      await assertRuns(owner, `publish ${id} --yes`);
      await assertProtected(owner);
    }
  }, { onDisk: what.length % 2 === 0 });
}
