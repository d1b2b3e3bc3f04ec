/** A ring that a release has made gets a site folder while visitors read, and a mirror saves. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { dirname } from "node:path";
import { eventually } from "../../support/eventually.ts";
import { HttpConnection } from "../../web/exchange.ts";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { type Machine, ringCommand, type ServerProcess, waitForRing, withCodeCache } from "../ring_process.ts";
import { webUrl } from "../web_front.ts";
import { Household } from "./household.ts";
import { testReleases } from "./release.ts";

const site = {
  "_headers": "/*\n  X-Frame-Options: DENY\n/members/*\n  Basic-Auth: grace:hopper\n",
  "_redirects": "/old /about.html 301\n/app/* /index.html 200\n/logo /media/logo.txt 200\n",
  "index.html": "home",
  "about.html": "about",
  "404.html": "not here",
  "members/index.html": "members",
  "www/index.html": "a folder of the site",
  ...Object.fromEntries(Array.from({ length: 200 }, (_, index) => [`blog/${index}.html`, `post ${index}`])),
};

const resticKey = `backup/keys/${"5".repeat(64)}`;

const publicPaths = [
  ...[
    "",
    "index.html",
    "about",
    "old",
    "app/x",
    "logo",
    "missing",
    "members/",
    "members",
    "www/",
    "www",
    "blog/7.html",
  ],
  ...["_headers", "_redirects", "docs/manual.txt", "photos/poster.jpg", "media/logo.txt", "media/missing", "media"],
  ...["shared/a.txt", "trips/rome/a.jpg"],
];
const privatePaths = ["photos/a.jpg", "docs/salary.txt", "notes/a.txt", "vault/a.txt", "backup/config", resticKey];

/** Fills a ring with the commands of a release. Returns the address of a link to a private album. */
async function fill(home: Household): Promise<string> {
  for (const [name, text] of Object.entries(site)) {
    await Deno.mkdir(dirname(home.machine.path("site", name)), { recursive: true });
    await Deno.writeTextFile(home.machine.path("site", name), text);
  }
  await home.run("sync", "site/");
  for (const name of ["photos/a.jpg", "photos/poster.jpg", "docs/manual.txt", "docs/salary.txt", "trips/rome/a.jpg"]) {
    await home.put(name);
  }
  await home.run("private", "photos/", "docs/salary.txt");
  await home.run("public", "photos/poster.jpg");
  // As restic makes a repository.
  await home.send({ method: "POST", target: "/backup/?create=true" });
  for (const name of [resticKey, "backup/config"]) await home.put(name);
  await home.putOverS3({ target: "/media", headers: { "x-amz-acl": "public-read" } });
  await home.putOverS3({ target: "/vault" });
  for (const name of ["media/logo.txt", "vault/a.txt"]) await home.putOverS3({ target: `/${name}`, body: name });
  await home.send({ method: "POST", target: "/_ring/share?folder=trips/rome/&kind=read&name=Tom" });
  const text = await home.send({ method: "POST", target: "/_ring/share?folder=photos/&kind=read&name=Eve" });
  return JSON.parse(text).link;
}

/** The answers of a server to a stranger, and to a visitor with the site's password. */
async function visit(server: ServerProcess): Promise<Record<string, unknown>> {
  const { port, hostname } = new URL(webUrl(server, ""));
  using connection = await HttpConnection.open(Number(port), hostname);
  const answers: Record<string, unknown> = {};
  for (const headers of [{}, { "Authorization": `Basic ${btoa("grace:hopper")}` }]) {
    for (const path of publicPaths) {
      const { status, text, fields } = await connection.ask({ target: `/${path}`, headers });
      const shown = fields.filter(([name]) =>
        ["location", "content-type", status === 200 && "x-frame-options"].includes(name)
      );
      answers[`${"Authorization" in headers ? "member" : "stranger"} /${path}`] = [
        status,
        status === 401 || text,
        shown,
      ];
    }
    for (const path of privatePaths) {
      const { status } = await connection.ask({ target: `/${path}`, headers });
      assert(status === 401 || status === 404, `/${path}: ${status}`);
    }
  }
  return answers;
}

function mirrorOf(machine: Machine, name: string, ...flags: string[]): MirroredFolder {
  return new MirroredFolder(machine, name, { flags: [...flags, "--secret-file", "household/secret"] });
}

testReleases("a ring gets a site folder under load, and every address answers as before", async (machine, released) => {
  await Deno.mkdir(machine.path("household"));
  await Deno.writeTextFile(machine.path("household/secret"), (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const old = await Household.start(machine, { data: "data", program: released.program });
  const link = await fill(old);
  await using notes = mirrorOf(machine, "notes", "--private");
  await using shared = mirrorOf(machine, "shared", "--from", "shared/");
  for (const { name, options: { flags = [] } } of [notes, shared]) {
    await Deno.mkdir(machine.path(name));
    await Deno.writeTextFile(machine.path(name, "a.txt"), name);
    const words = ["mirror", name, ...old.server.clientFlags, ...flags];
    await machine.run(words, { program: released.program, until: /equal with the ring/ });
  }
  const expected = await visit(old.server);
  const refused = await machine.run(["site", "www/", "--yes", ...old.flags]);
  assertMatch(refused.stderr, /runs ring 0\.9\.0 or older/);
  await old.server.stop("SIGTERM");

  const home = await Household.start(machine, { data: "data", program: withCodeCache(ringCommand()) });
  const second = await machine.startServer(["--prev-port", `${home.server.port}`, "--secret-file", "household/secret"]);
  await waitForRing([home.server, second]);
  for (const mirror of [notes, shared]) await mirror.start(home.server);
  const run = (...words: string[]) => machine.run([...words, ...home.flags]);
  const earlier = new Date().toISOString();

  let [isOver, saves] = [false, 0];
  const load = Promise.all([home.server, second, home.server].map(async (server) => {
    while (!isOver) {
      assertEquals(await visit(server), expected);
      for (const mirror of [notes, shared]) mirror.save({ [`new/${saves % 20}.txt`]: `${saves}` });
      saves++;
    }
  }));
  const converting = run("site", "www/", "--yes").finally(() => isOver = true);
  const [{ code, stdout, stderr }] = await Promise.all([converting, load]);
  assertEquals(code, 0, stderr);
  assertMatch(stdout, /publish +media\/ where it is, for a bucket/);
  const assertAsBefore = async () => {
    for (const server of [home.server, second]) assertEquals(await visit(server), expected);
  };
  await assertAsBefore();

  for (const mirror of [notes, shared]) {
    mirror.save({ "last.txt": "last" });
    await mirror.says(/put last.txt/);
    for (let save = Math.max(0, saves - 20); save < saves; save++) {
      assertEquals(mirror.read(`new/${save % 20}.txt`), `${save}`);
    }
    const count = Math.min(saves, 20) + 2;
    await eventually(async () => (await run("list", `${mirror.name}/`)).stdout.trim().split("\n").length === count);
    await mirror.stop();
  }
  const page = new URL(JSON.parse((await run("status", "--json")).stdout).page);
  const entered = await fetch(new URL(`/${link}`, page), { redirect: "manual" });
  await entered.body?.cancel();
  const Cookie = entered.headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ");
  for (const name of ["photos/a.jpg", "photos/poster.jpg"]) {
    assertEquals(await (await fetch(new URL(`/${name}`, page), { headers: { Cookie } })).text(), name);
  }

  // No command takes the site back to the top, or deletes what is outside it.
  const names = (await run("list")).stdout;
  const id = /^(\w+) .*site www\//m.exec((await run("log")).stdout)?.[1] ?? "";
  for (const program of [home.program, released.program]) {
    for (const words of [["undo", id, "--yes"], ["restore", "/", "--at", earlier]]) {
      const { code, stderr } = await machine.run([...words, ...home.flags], { program });
      assertEquals(code, 1, `${words.join(" ")}: ${stderr}`);
      assertMatch(stderr, /site/);
    }
  }
  const deploy = await machine.run(["sync", "site/", "--yes", ...home.flags], { program: released.program });
  assertEquals(deploy.code, 1, deploy.stdout);
  assertEquals((await run("list")).stdout, names);
  await assertAsBefore();
  assertMatch((await run("sync", "site/", "--yes")).stdout, /deleted www\/docs\/manual.txt/);

  // An older server that joins accepts a request for privacy within the site. The file must not be public then.
  const joining = ["--prev-port", `${home.server.port}`, "--secret-file", "household/secret", "--data", "older"];
  const older = await machine.startServer(joining, { program: released.program });
  await waitForRing([home.server, older, second]);
  await eventually(async () => (await run("status")).stderr.includes("does not know site folders"));
  const closing = ["private", "www/about.html", ...older.clientFlags, "--secret-file", "household/secret"];
  assertEquals((await machine.run(closing, { program: released.program })).code, 0);
  const answer = await fetch(webUrl(home.server, "about.html"));
  await answer.body?.cancel();
  assertEquals(answer.status, 401);
}, { only: ["31be1fd9"] });
