/**
 * A ring of 31be1fd9, the last release without site folders: a site, private and public files beside it, and mirrors.
 *
 * `make.ts` runs {@linkcode makeRingWithoutSite} once, and puts the folder `without_site/` into the archive of that
 * release. It has `data/` and `secret` of the server, the mirrors `notes/` and `shared/`, and `notes.json`
 * ({@linkcode SiteNotes}).
 */
import { assert } from "@std/assert";
import { dirname } from "node:path";
import { HttpConnection } from "../../web/exchange.ts";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { webUrl } from "../web_front.ts";
import { Household } from "./household.ts";

/** The file `notes.json`. */
export interface SiteNotes {
  /** When the data was complete, in milliseconds since 1970. */
  readonly madeAt: number;
  /** The address of a link to a private album. */
  readonly link: string;
  /** The answers of the release to {@linkcode visit}. */
  readonly answers: Record<string, unknown>;
}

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

/** Makes the folder `without_site/` on a machine, with the commands of the release. */
export async function makeRingWithoutSite(machine: Machine, program: readonly string[]): Promise<void> {
  await Deno.mkdir(machine.path("household"));
  const { stdout: secret } = await machine.run(["secret"], { program });
  await Deno.writeTextFile(machine.path("household/secret"), secret, { mode: 0o600 });
  const home = await Household.start(machine, { data: "household/data", program });
  const link = await fill(home);
  for (const [name, ...flags] of [["notes", "--private"], ["shared", "--from", "shared/"]] as const) {
    await Deno.mkdir(machine.path("household", name));
    await Deno.writeTextFile(machine.path("household", name, "a.txt"), name);
    const words = ["mirror", `household/${name}`, ...home.flags, ...flags];
    await machine.run(words, { program, until: /equal with the ring/ });
  }
  const notes: SiteNotes = { link, answers: await visit(home.server), madeAt: Date.now() };
  await home.server.stop("SIGTERM");
  await Deno.writeTextFile(machine.path("household/notes.json"), JSON.stringify(notes, null, 1));
  await Deno.rename(machine.path("household"), machine.path("without_site"));
}

/** Writes the files of the site into the folder `site/` of a machine. */
export async function writeSite(machine: Machine): Promise<void> {
  for (const [name, text] of Object.entries(site)) {
    await Deno.mkdir(dirname(machine.path("site", name)), { recursive: true });
    await Deno.writeTextFile(machine.path("site", name), text);
  }
}

/** Fills a ring with the commands of a release. Returns the address of a link to a private album. */
async function fill(home: Household): Promise<string> {
  await writeSite(home.machine);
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
export async function visit(server: ServerProcess): Promise<Record<string, unknown>> {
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
