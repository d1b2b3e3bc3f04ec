/** A deploy reports the rules of a `netlify.toml`, and publishes no file under its passwords. */
import { assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";

const password = (path: string) => `[[headers]]\nfor = "${path}"\n[headers.values]\nBasic-Auth = "ada:secret"\n`;
const redirect = `[[redirects]]\nfrom = "/old"\nto = "/"\n`;
const frames = `[[headers]]\nfor = "/*"\nvalues = { X-Frame-Options = "DENY" }\n`;
const publish = (folder: string) => `[build]\npublish = "${folder}"\n`;
const members = password("/members/*");
const own = "/members/*\n  Basic-Auth: ada:secret\n";

/** Saves a project with a built site in `web/dist/`. */
function saveProject(owner: Owner, files: Readonly<Record<string, string>>): void {
  owner.save({ "web/dist/index.html": "start", "web/dist/members/index.html": "members", ...files });
}

async function assertRefused(owner: Owner, words: string): Promise<void> {
  const { message } = await assertRejects(() => owner.run(`sync ${words}`), LocalError);
  assertMatch(message, /ignore the passwords in \S+netlify\.toml.*members\/index\.html/);
}

type Cases = Readonly<Record<string, { readonly files: Readonly<Record<string, string>>; readonly words?: string }>>;
const inProject = (text: string, more = {}) => ({ files: { "web/netlify.toml": text, ...more } });

const refused: Cases = {
  "in the deployed folder": { files: { "web/dist/netlify.toml": members } },
  "copied into the output": { files: { "web/dist/netlify.toml": publish("dist") + members } },
  "in .ringignore": { files: { "web/dist/netlify.toml": members, "web/dist/.ringignore": "netlify.toml" } },
  "in the project": inProject(publish("./dist/") + members),
  "without publish": inProject(members),
  "with [build] after its environment": inProject(`[build.environment]\nA = "1"\n${publish("/dist")}${members}`),
  "with a base": { files: { "netlify.toml": `${publish("dist")}base = "web"\n${members}` } },
  "with a base that publish repeats": { files: { "netlify.toml": `${publish("web/dist")}base = "web/"\n${members}` } },
  "for production": inProject(members.replaceAll("[headers", "[context.production.headers")),
  "for a page": inProject(password("/members")),
  "for everything": inProject(password("*")),
  "with a host, two stars and another case": inProject(password("https://example.org/Mem*/*.html")),
  "beside a _headers for other pages": inProject(members, { "web/dist/_headers": own.replace("members", "staff") }),
  "above a deployed part": { ...inProject(publish("dist") + members), words: "~/web/dist/members/ --to www/members/" },
  "in a project that is deployed whole": { ...inProject(publish("dist") + members), words: "~/web/ --to www/" },
};

for (const [what, { files, words = "~/web/dist/" }] of Object.entries(refused)) {
  testAsOwner(`a deploy is refused for the password of a netlify.toml ${what}`, async (owner) => {
    saveProject(owner, files);
    for (const flag of ["--yes", "--dry-run", "--preview", "--all"]) {
      await assertRefused(owner, `${words} ${flag}`);
    }
    assertEquals(await owner.names(), []);
  });
}

const silent: Cases = {
  "the same password in _headers": inProject(members, { "web/dist/_headers": own }),
  "no rules": inProject(publish("dist")),
  "all rules repeated": inProject(redirect + frames, {
    "web/dist/_redirects": "/old / 301",
    "web/dist/_headers": "/*\n  x-frame-options: DENY",
  }),
  "another site's folder": inProject(publish("other") + members, { "web/other/index.html": "other" }),
  "no publish, far above": { files: { "netlify.toml": members } },
  "a password in a comment": inProject(members.replace(/^/gm, "# ")),
  "a password for Netlify's branches": inProject(members.replaceAll("[headers", "[context.staging.headers")),
  "a folder of that name": { files: { "web/netlify.toml/a": members } },
  "values of other types": inProject("headers = 1\nbuild = [1]\ncontext = 9007199254740993\n"),
  "a private destination": { ...inProject(members + redirect), words: "~/web/dist/ --to drafts/" },
};

const reported: Cases = {
  "a redirect and a header field": inProject(redirect + frames),
  "a password without files": inProject(password("/staff/*") + password("/member")),
  "a password that _headers lifts": inProject(members, { "web/dist/_headers": "/members/*\n  ! Basic-Auth\n" }),
  "a password in the folder's own _headers": inProject(members, {
    "web/dist/members/_headers": "/*\n  Basic-Auth: ada:secret\n",
  }),
  "invalid TOML": inProject("[[headers\n"),
};

for (const [what, { files, words = "~/web/dist/" }] of Object.entries({ ...silent, ...reported })) {
  testAsOwner(`a deploy ${what in silent ? "passes" : "reports"} a netlify.toml with ${what}`, async (owner) => {
    saveProject(owner, files);
    for (const flag of ["--dry-run", "--quiet"]) {
      const { output, exitCode } = await owner.run(`sync ${words} ${flag}`);
      (what in silent ? assertNotMatch : assertMatch)(output, /will ignore (\d rules? in \S+netlify\.toml|any rules)/);
      assertEquals(exitCode, 0, output);
    }
  });
}

testAsOwner("a password above the deployed folder counts, also for a key that cannot read it", async (owner) => {
  saveProject(owner, { "web/netlify.toml": members, _headers: "/a/*\n  Basic-Auth: grace:hopper\n" });
  await owner.run("put ~/_headers --to www/");
  await assertRefused(owner, "~/web/dist/ --to www/b/");
  assertEquals((await owner.run("sync ~/web/dist/ --to www/a/ --dry-run")).exitCode, 0);
  owner.logIn(await owner.addKey({ name: "ci", read: ["www/a/"], write: ["www/a/"] }));
  assertEquals((await owner.run("sync ~/web/dist/ --to www/a/")).exitCode, 0);
});

testWithoutSite("a private folder needs no password", async (owner) => {
  saveProject(owner, { "web/netlify.toml": members });
  await assertRefused(owner, "~/web/dist/");
  await owner.mark("members/");
  await owner.run("sync ~/web/dist/");
  await owner.assertFiles({ public: ["index.html"], private: ["members/index.html"] });
});

testAsOwner("a deploy finds the netlify.toml above a link to the site's folder", async (owner) => {
  saveProject(owner, { "project/netlify.toml": publish("out") + members });
  Deno.symlinkSync(owner.path("web/dist"), owner.path("project/out"));
  await assertRefused(owner, "~/project/out");
});

testAsOwner("put refuses the pages under a password of a netlify.toml, unless they are protected", async (owner) => {
  saveProject(owner, { "web/netlify.toml": publish("dist") + members + redirect, "web/photos/members/a.jpg": "a" });
  for (const words of ["~/web/dist/ --to www/", "~/web/dist/members --to www/", "~/web --to www/ --dry-run"]) {
    await assertRejects(() => owner.run(`put ${words}`), LocalError, "ignore the passwords");
  }
  assertEquals(await owner.names(), []);
  const assertPasses = async (words: string) => {
    const { output, exitCode } = await owner.run(`put ${words}`);
    assertEquals([exitCode, /will ignore/.test(output)], [0, false], output);
  };
  for (const words of ["~/web/dist --to drafts/", "~/web/photos --to www/"]) await assertPasses(words);
  owner.save({ "web/dist/_headers": own });
  for (const words of ["~/web/dist/ --to www/", "~/web/dist/members --to www/"]) await assertPasses(words);
});
