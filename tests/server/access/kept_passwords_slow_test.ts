/** In a ring with a site folder, no write opens what has a password, unless `_headers` says so. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { useTerminal } from "../../cli/terminal.ts";
import { assertRefused } from "../../support/refusals.ts";
import { s3Client } from "../../features/s3/s3_client.ts";
import { portOf, textsIn } from "../../features/s3/s3_ring.ts";
import { mountFolder, openStore } from "../../features/buckets/mounted_ring.ts";
import { atPage, fill, statusesOf } from "./site_ring.ts";

const rulesFor = (...paths: string[]) => paths.map((path) => `${path}\n  Basic-Auth: ada:secret\n`).join("");
const consentFor = (path: string) => `${path}\n  ! Basic-Auth\n`;
const rules = rulesFor("/members/*");
const site = { "site/index.html": "start", "site/members/a.txt": "a", "site/_headers": rules };

/** Changes the local site, and deploys it as a script does. Returns the output. */
async function deploy(owner: Owner, texts: Readonly<Record<string, string | undefined>>): Promise<string> {
  owner.save(texts);
  return (await owner.run("sync ~/site/ --yes")).output;
}

function undoOf(output: string): string {
  return /ring (undo \w+)/.exec(output)?.[1] ?? "";
}

/** The slips of a build. */
const slips: readonly (readonly [string, Record<string, string | undefined>])[] = [
  ["lacks _headers", { "site/_headers": undefined }],
  ["has an empty _headers", { "site/_headers": "" }],
  ["has a mistyped path", { "site/_headers": rulesFor("/member/*") }],
  ["lacks _headers, and has new pages", { "site/_headers": undefined, "site/members/a.txt": "new" }],
  [
    "has renamed the folder, and left a notice",
    { "site/members": undefined, "site/members/index.html": "We have moved", "site/club/a.txt": "a" },
  ],
  ["has renamed the folder, and left redirects", { "site/members/a.txt": "See /club/", "site/club/a.txt": "a" }],
  ["has only the consent of its launch", { "site/_headers": consentFor("/*") }],
];

for (const [slip, texts] of slips) {
  testAsOwner(`a deploy of a build that ${slip} changes nothing`, async (owner) => {
    await deploy(owner, site);
    owner.save(texts);
    const outcome = await owner.run("sync ~/site/ --yes");
    assertEquals(outcome.exitCode, 1);
    await assertRefused(() => outcome, "losesPassword");
    assertEquals(await statusesOf(owner, "/members/a.txt", "/club/a.txt"), [401, 404]);
  });
}

/** Builds that publish something from a protected folder which stays in use. */
const publications: Record<string, Record<string, string | undefined>> = {
  "moves a draft to the posts": { "site/members/b.txt": undefined, "site/posts/b.txt": "b" },
  "also changes all other drafts": {
    "site/members/b.txt": undefined,
    "site/members/a.txt": "2",
    "site/posts/b.txt": "b",
  },
  "moves a draft to a new folder": { "site/members/b.txt": undefined, "site/news/b.txt": "b" },
  "archives the previous issue": { "site/members/a.txt": "2", "site/members/b.txt": "3", "site/2026/may.txt": "b" },
};

testAsOwner("a deploy that adds a section with the names of a protected one goes live", async (owner) => {
  await deploy(owner, { ...site, "site/members/b.txt": "b" });
  await deploy(owner, { "site/members/a.txt": "2", "site/news/a.txt": "4", "site/news/b.txt": "5" });
  assertEquals(await statusesOf(owner, "/members/a.txt", "/news/b.txt"), [401, 200]);
});

for (const [what, texts] of Object.entries(publications)) {
  testAsOwner(`a deploy that ${what} goes live only with consent`, async (owner) => {
    await deploy(owner, { ...site, "site/members/b.txt": "b", "site/posts/first.txt": "first" });
    owner.save(texts);
    await assertRefused(() => owner.run("sync ~/site/ --yes"), "losesPassword");
    const published = Object.keys(texts).at(-1)?.slice("site".length) ?? "";
    assertEquals(await statusesOf(owner, published), [404]);
    await deploy(owner, { "site/_headers": rules + consentFor(published) });
    assertEquals(await statusesOf(owner, "/members/a.txt", published), [401, 200]);
  });
}

testAsOwner(
  "a deploy renames a folder with its password, and ends one with consent, without a question",
  async (owner) => {
    await deploy(owner, site);
    await deploy(owner, { "site/members": undefined, "site/club/a.txt": "a", "site/_headers": rulesFor("/club/*") });
    assertEquals(await statusesOf(owner, "/members/a.txt", "/club/a.txt"), [404, 401]);
    owner.save({ "site/_headers": consentFor("/club/*") });
    using terminal = useTerminal(false);
    assertStringIncludes((await owner.run("sync ~/site/")).output, "Everybody can now read 1 file");
    assertEquals(terminal.questions, []);
    await deploy(owner, { "site/_headers": undefined, "site/copy.txt": "a" });
    assertEquals(await statusesOf(owner, "/club/a.txt", "/copy.txt", "/_headers"), [200, 200, 404]);
  },
);

testAsOwner(
  "a _headers inside its folder follows a rename, a copy and a move, and stays until consent",
  async (owner) => {
    const inner = (folder: string) => ({ [`site/${folder}/_headers`]: rulesFor("/*"), [`site/${folder}/a.txt`]: "a" });
    await deploy(owner, { "site/index.html": "start", ...inner("members") });
    await deploy(owner, { "site/members": undefined, ...inner("club"), ...inner("de/club") });
    assertStringIncludes(await deploy(owner, { "site/club/_headers": undefined }), "rule for /* in www/club/_headers");
    await owner.run("move www/club/ www/board/");
    assertEquals((await atPage(owner, "COPY /www/board/", { headers: { Destination: "/www/staff/" } })).status, 201);
    assertEquals(await statusesOf(owner, "/de/club/a.txt", "/board/a.txt", "/staff/a.txt"), [401, 401, 401]);
    const earlier = new Date().toISOString();
    await owner.run("delete www/board/");
    await assertRefused(() => owner.run(`restore www/board/a.txt --at ${earlier}`), "losesPassword");
    assertEquals(await statusesOf(owner, "/board/a.txt"), [404]);
  },
);

testAsOwner("a preview and a move are refused for the same reason", async (owner) => {
  await deploy(owner, site);
  owner.save({ "site/_headers": undefined });
  for (const line of ["sync ~/site/ --preview", "move www/_headers www/_headers.old", "move www/members/ www/club/"]) {
    await assertRefused(() => owner.run(line), "losesPassword");
  }
  assertEquals(await owner.names(), ["www/_headers", "www/index.html", "www/members/a.txt"]);
});

testAsOwner(
  "a _headers that gives public files a password is stored, but not one with a mistyped path",
  async (owner) => {
    await fill(owner, { "www/_headers": rules, "www/members/a.txt": "a", "www/board/b.txt": "b" });
    for (const path of ["/members/inner/*", "/member/*", "/Members/*", "/members", "/www/members/*"]) {
      assertEquals((await atPage(owner, "PUT /www/_headers", { body: rulesFor(path) })).status, 409, path);
    }
    await fill(owner, { "www/_headers": rulesFor("/board/*") });
    assertEquals(await statusesOf(owner, "/board/b.txt"), [401]);
  },
);

testAsOwner("single requests open nothing, as programs send them over HTTP, WebDAV and S3", async (owner) => {
  const files = { "www/_headers": rules, "www/members/a.txt": "a", "www/members/large.bin": "b".repeat(100_000) };
  await fill(owner, files);
  const to = (Destination: string) => ({ headers: { Destination } });
  const requests = [
    ["DELETE /www/_headers", {}],
    ["PUT /www/_headers", { body: "" }],
    ["PUT /www/_headers", { body: "#\n".repeat(50_000) }],
    ["MOVE /www/_headers", to("/notes/_headers")],
    ["MOVE /www/members/", to("/www/club/")],
    ["COPY /www/members/a.txt", to("/www/a.txt")],
    ["PUT /www/headers.txt", { body: rulesFor("/staff/*") }],
  ] as const;
  for (const [line, request] of requests) assertEquals((await atPage(owner, line, request)).status, 409, line);
  assertEquals(await owner.names(), Object.keys(files));
  assertEquals((await atPage(owner, "COPY /www/members/", to("/archive/"))).status, 201);
  await fill(owner, { "www/_headers": rulesFor("/members/*", "/club/*") + consentFor("/a.txt"), "www/a.txt": "a" });
  assertEquals((await atPage(owner, "MOVE /www/members/", to("/www/club/"))).status, 201);
  assertEquals(await statusesOf(owner, "/club/a.txt", "/a.txt"), [401, 200]);
});

testAsOwner("the _headers at the top of the ring keeps its passwords, too", async (owner) => {
  await fill(owner, { "_headers": rulesFor("/www/members/*"), "www/members/a.txt": "a" });
  assertEquals((await atPage(owner, "DELETE /_headers")).status, 409);
  assertEquals(await statusesOf(owner, "/members/a.txt"), [401]);
});

testAsOwner("a deleted file does not come back without its password", async (owner) => {
  await deploy(owner, site);
  const earlier = new Date().toISOString();
  await deploy(owner, { "site/members": undefined, "site/_headers": undefined });
  for (const place of ["www/members/", "www/members/a.txt"]) {
    await assertRefused(() => owner.run(`restore ${place} --at ${earlier}`), "losesPassword");
  }
  assertEquals(await owner.names(), ["www/index.html"]);
  await owner.run(`restore www/ --at ${earlier}`);
  assertEquals(await statusesOf(owner, "/members/a.txt"), [401]);
});

testAsOwner("an undo takes a new password back, unless that would open a newer file", async (owner) => {
  await deploy(owner, { "site/index.html": "start", "site/members/a.txt": "a" });
  const undo = undoOf(await deploy(owner, { "site/_headers": rulesFor("/*"), "site/index.html": "next" }));
  await fill(owner, { "www/members/new.txt": "new" });
  await assertRefused(() => owner.run(`${undo} --yes`), "losesPassword");
  assertEquals(await statusesOf(owner, "/", "/members/new.txt"), [401, 401]);
  await owner.run("delete www/members/new.txt");
  await owner.run(`${undo} --yes`);
  assertEquals(await statusesOf(owner, "/", "/members/a.txt"), [200, 200]);
});

testAsOwner(
  "a purge of _headers that is refused leaves its versions, and a whole site can be deleted",
  async (owner) => {
    await deploy(owner, site);
    const earlier = new Date().toISOString();
    await deploy(owner, { "site/_headers": `${rules}# next\n` });
    await assertRefused(() => owner.run("purge www/_headers --yes"), "losesPassword");
    assertEquals((await owner.run(`restore www/_headers --at ${earlier}`)).exitCode, 0);
    await owner.run("delete www/ --yes");
    assertEquals(await owner.names(), []);
  },
);

testAsOwner("a mirror of the site does not publish a renamed folder, and says why", async (owner) => {
  await fill(owner, { "www/_headers": rules, "www/index.html": "start", "www/members/a.txt": "a" });
  await using mirror = await owner.mirror("~/www --to www/");
  Deno.renameSync(owner.path("www/members"), owner.path("www/club"));
  await mirror.says(/would lose its password/);
  assertEquals(await statusesOf(owner, "/club/a.txt"), [404]);
});

testAsOwner(
  "S3 refuses for good to copy a file away from its password, or to delete a public bucket",
  async (owner) => {
    await fill(owner, { "www/_headers": rules, "www/members/a.txt": "a" });
    const s3 = s3Client(portOf(owner.ring), { secretKey: owner.secret?.reveal() ?? "" });
    const headers = { "x-amz-copy-source": "/www/members/a.txt" };
    for (
      const [path, code] of [["/www/club/a.txt", "InvalidBucketState"], ["/www/members/b.txt", undefined]] as const
    ) {
      const [id] = textsIn(await s3({ method: "POST", target: `${path}?uploads` }), "UploadId");
      for (const target of [path, `${path}?partNumber=1&uploadId=${id}`]) {
        assertEquals(textsIn(await s3({ method: "PUT", target, headers }), "Code")[0], code, target);
      }
    }
    await owner.set("public media/");
    assertStringIncludes((await s3({ method: "DELETE", target: "/media" })).text, "ring private media/");
    await owner.set("private media/");
    assertEquals((await s3({ method: "DELETE", target: "/media" })).status, 204);
  },
);

testAsOwner("a mirror takes a _headers along with its folder, and moves no file away from it", async (owner) => {
  await fill(owner, { "www/members/_headers": rulesFor("/*"), "www/members/a.txt": "a", "www/index.html": "start" });
  await owner.mirrorOnce("~/www --to www/");
  Deno.renameSync(owner.path("www/members"), owner.path("www/club"));
  await using mirror = await owner.mirror("~/www");
  assertEquals(await statusesOf(owner, "/members/a.txt", "/club/a.txt"), [404, 401]);
  // The old name stays in use, so the ring cannot move the file.
  Deno.renameSync(owner.path("www/club/a.txt"), owner.path("www/a.txt"));
  owner.save({ "www/club/a.txt": "next" });
  await mirror.says(/would lose its password/);
  assertEquals(await statusesOf(owner, "/a.txt"), [404]);
});

for (const top of ["", "members/"]) {
  testAsOwner(`a bucket that is mounted in the site keeps the password of www/${top}_headers`, async (owner) => {
    await using store = await openStore();
    const folder = "www/members/films/";
    await deploy(owner, { "site/index.html": "start" });
    await deploy(owner, { [`site/${top}_headers`]: rulesFor(top ? "/*" : "/members/*") });
    await owner.context().ask((client) => mountFolder({ client, store }, { folder, prefix: "", secret: owner.secret }));
    await fill(owner, { [`${folder}a.mp4`]: "film" });
    owner.save({ [`site/${top}_headers`]: undefined });
    await assertRefused(() => owner.run("sync ~/site/ --dry-run"), "losesPassword");
    await assertRefused(() => owner.run("sync ~/site/ --yes"), "losesPassword", { path: `${folder}a.mp4` });
    assertEquals(await statusesOf(owner, "/members/films/a.mp4"), [401]);
    assertEquals((await owner.run("key list")).json.keys, []);
  });
}

testAsOwner("a program that deletes _headers first is told to repeat its command, which works", async (owner) => {
  await fill(owner, { "www/members/_headers": rulesFor("/*"), "www/members/a.txt": "a" });
  assertStringIncludes((await atPage(owner, "DELETE /www/members/_headers")).text, "repeat the command");
  assertEquals(await statusesOf(owner, "/members/a.txt"), [401]);
  for (const left of [["www/members/_headers"], []]) {
    for (const name of await owner.names()) await atPage(owner, `DELETE /${name}`);
    assertEquals(await owner.names(), left);
  }
});

testAsOwner("! Basic-Auth lifts no password of an outer _headers", async (owner) => {
  await fill(owner, {
    "www/_headers": rules,
    "www/members/join/_headers": consentFor("/*"),
    "www/members/join/a": "a",
  });
  assertEquals(await statusesOf(owner, "/members/join/a"), [401]);
});
