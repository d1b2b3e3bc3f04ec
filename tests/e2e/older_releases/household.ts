/**
 * The household: a ring with private and public things of every kind, which a released program has made.
 *
 * `make.ts` runs {@linkcode makeHousehold} once, and puts the folder `household/` into the archive of the release:
 *
 * - `data/` and `secret`: the server,
 * - `backup/` and `mirror/`: a backup of the ring, and a mirror of its folder `shared/`,
 * - `notes.json`: the passwords, the links, and what the released program has answered ({@linkcode Notes}).
 *
 * `household_test.ts` asks today's program the same questions. To read the recorded answers:
 *
 *     tar -xzOf tests/e2e/older_releases/b001c4b7.tar.gz household/notes.json
 */
import { assert, assertEquals } from "@std/assert";
import { dirname } from "node:path";
import { HttpConnection, type HttpRequest } from "../../web/exchange.ts";
import { type S3Call, signedRequest } from "../../features/s3/s3_client.ts";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { webUrl } from "../web_front.ts";

/** The answer to each question for each visitor: the text of a file, a list of names, or the status of a refusal. */
export type Answers = Readonly<Record<string, Readonly<Record<string, string | number>>>>;

/** The names, times, passwords and links for a visit to the household. */
export interface Facts {
  /** When it was complete, in milliseconds since 1970. */
  readonly madeAt: number;
  /** A time before files were replaced, moved and deleted. */
  readonly before: string;
  /** Every name that a file has had, or will have. */
  readonly names: readonly string[];
  /** The passwords of keys, by their names. */
  readonly keys: Readonly<Record<string, string>>;
  /** Addresses that set a cookie, by the names of their visitors: links, and the preview. */
  readonly links: Readonly<Record<string, string>>;
  readonly previewId: string;
  /** The ID of the command that has deleted the private folder `old/`. */
  readonly deletionId: string;
}

/** The file `notes.json`. */
export interface Notes extends Facts {
  /** The answers for the stored data. */
  readonly opened: Answers;
  /** The answers after {@linkcode Household.goOn}. */
  readonly continued: Answers;
  /** The answers of a new ring into which the backup was restored. */
  readonly restored: Answers;
}

const headers = `/members/*
  Basic-Auth: grace:hopper
/members/open/*
  ! Basic-Auth
/www/staff/*
  Basic-Auth: grace:hopper
/board/*
  Basic-Auth: alan:turing
`;

/** The files that are uploaded first. The text of each is its name. */
const firstNames = [
  ...["index.html", "docs/manual.txt", "docs/salary.txt", "docs/drafts/plan.txt", "inbox/a.txt"],
  ...["photos/a.jpg", "photos/poster.jpg", "photos/2025/b.jpg", "photos/family/c.jpg"],
  ...["photos/leaving.jpg", "photos/trip/d.jpg", "photos/copied/e.jpg", "reopened/a.txt"],
  ...["members/list.txt", "members/open/rules.txt", "members/vault/key.txt", "members/leaving.txt"],
  ...["members/minutes/may.txt", "members/gone.txt", "board/budget.txt", "gone/secret.txt"],
  ...["old/diary.txt", "old/app.3f9a2c1b.js", "shared/a.txt", "shared/b.txt", "shared/own/c.txt"],
];

/** The names that files get later: by S3, a deploy, a move or a copy. */
const laterNames = [
  ...["_headers", "bucket/object.txt", "bucket/open.txt", "bucket/opened.txt", "bucket/new.txt"],
  ...["assets/logo.txt", "assets/hidden.txt", "assets/copy.txt", "docs/leaving.jpg", "docs/a.jpg"],
  ...["trip/d.jpg", "copied/e.jpg", "docs/leaving.txt", "docs/list.txt", "minutes/may.txt"],
  ...["board/list.txt", "www/index.html", "www/app.3f9a2c1b.js", "www/app.7c4e9d02.js"],
  ...["www/staff/app.5b8d1e3a.js", "www/staff/index.html", "www/staff/new.html", "www/new.html"],
  ...["www/inner/app.9e2f6a4c.js", "www/inner/page.html", "www/inner/new.html", "old/new.txt"],
  ...["photos/new.jpg", "gone/new.txt", "shared/own/d.txt"],
];

/** The folders that visitors try to list. */
const listedFolders = ["", "docs/", "photos/", "members/", "bucket/"];

/** The files whose older versions visitors try to read. */
const pastNames = ["docs/salary.txt", "old/diary.txt", "members/gone.txt", "photos/a.jpg"];

/** A running server with the household's secret, as its owner and its visitors use it. */
export class Household {
  private constructor(readonly machine: Machine, readonly server: ServerProcess, readonly program: readonly string[]) {}

  /** Starts a server of `program` on a data folder. The commands of the owner use the same program. */
  static async start(
    machine: Machine,
    { data, program, flags = [] }: {
      readonly data: string;
      readonly program: readonly string[];
      readonly flags?: readonly string[];
    },
  ): Promise<Household> {
    const server = await machine.startServer(["--data", data, "--secret-file", "household/secret", ...flags], {
      program,
    });
    return new Household(machine, server, program);
  }

  /** The flags with which a command of the owner reaches the server. */
  get flags(): readonly string[] {
    return [...this.server.clientFlags, "--secret-file", this.machine.path("household/secret")];
  }

  /** Runs a command of the owner, which has to succeed, and returns its output. */
  async run(...words: readonly string[]): Promise<string> {
    const { program } = this;
    const { code, stdout, stderr } = await this.machine.run([...words, ...this.flags], { program });
    assertEquals(code, 0, `ring ${words.join(" ")}: ${stderr}`);
    return stdout;
  }

  /** Sends a request of the owner, which has to succeed, and returns the text of the answer. */
  async send(request: HttpRequest): Promise<string> {
    const headers = { "Authorization": `Bearer ${this.#secret}`, ...request.headers };
    const { status, text } = await this.#ask({ ...request, headers });
    assert(status < 300, `${request.method} ${request.target}: ${status} ${text}`);
    return text;
  }

  /** Sends a PUT of S3. */
  async putOverS3(call: S3Call): Promise<void> {
    await this.send(signedRequest({ method: "PUT", ...call }, { secretKey: this.#secret }));
  }

  async put(name: string, body = name): Promise<void> {
    await this.send({ method: "PUT", target: `/${name}`, body });
  }

  /** Moves or copies over WebDAV. */
  async transfer(method: "MOVE" | "COPY", [from, to]: readonly [string, string]): Promise<void> {
    await this.send({ method, target: `/${from}`, headers: { "Destination": `/${to}` } });
  }

  /** Does what an owner may do next, and whose result depends on who could read something in the past. */
  async goOn({ previewId, deletionId }: Facts): Promise<void> {
    await this.send({ method: "POST", target: `/_ring/undo?id=${deletionId}` });
    await this.run("publish", previewId);
    const names = ["old/new.txt", "gone/new.txt", "gone/secret.txt", "photos/new.jpg"];
    for (const name of [...names, "bucket/new.txt", "docs/salary.txt", "docs/leaving.jpg"]) {
      await this.put(name, `${name}, new`);
    }
    await this.transfer("MOVE", ["docs/leaving.txt", "members/leaving.txt"]);
  }

  /** Asks every question as every visitor. */
  async answers(facts: Facts): Promise<Answers> {
    const questions: readonly HttpRequest[] = [
      ...facts.names.map((name) => ({ target: `/${name}` })),
      ...pastNames.map((name) => ({ target: `/_ring/at/${facts.before}/${name}` })),
      ...listedFolders.map((folder) => ({ method: "PROPFIND", target: `/${folder}` })),
      { target: "/_ring/files.json" },
    ];
    const answers: Record<string, Record<string, string | number>> = {};
    for (const [visitor, fields] of Object.entries(await this.#visitors(facts))) {
      for (const { method = "GET", target } of questions) {
        const headers = { ...fields, "Depth": "1" };
        const { status, text } = await this.#ask({ method, target, headers });
        const answer = status < 300 ? namesIn(text) ?? text : status;
        (answers[`${method} ${target}`] ??= {})[visitor] = answer;
      }
    }
    return answers;
  }

  /** The header fields that each visitor sends. */
  async #visitors({ keys, links }: Facts): Promise<Record<string, Record<string, string>>> {
    const basic = (login: string) => ({ "Authorization": `Basic ${btoa(login)}` });
    const visitors: Record<string, Record<string, string>> = {
      "stranger": {},
      "password of members/": basic("grace:hopper"),
      "password of board/": basic("alan:turing"),
      "owner": basic(`ring:${this.#secret}`),
    };
    for (const [name, password] of Object.entries(keys)) {
      visitors[`key ${name}`] = basic(`${name}:${password}`);
    }
    for (const [name, link] of Object.entries(links)) {
      const { fields } = await this.#ask({ target: link });
      const cookies = fields.filter(([field]) => field === "set-cookie");
      visitors[name] = { "Cookie": cookies.map(([, value]) => value.split(";")[0]).join("; ") };
    }
    visitors["preview with the password"] = { ...visitors.preview, ...basic("grace:hopper") };
    return visitors;
  }

  async #ask(request: HttpRequest) {
    const { port, hostname } = new URL(webUrl(this.server, ""));
    using connection = await HttpConnection.open(Number(port), hostname);
    return await connection.ask(request);
  }

  get #secret(): string {
    return Deno.readTextFileSync(this.machine.path("household/secret")).trim();
  }
}

/** The names in a list of WebDAV or of `files.json`; `undefined` for any other text. */
function namesIn(text: string): string | undefined {
  if (text.startsWith("<?xml")) {
    return [...text.matchAll(/href>([^<\s]+)</g)].map(([, name]) => name).sort().join(" ");
  }
  if (!text.startsWith("{")) return undefined;
  return JSON.parse(text).files.map(({ name }: { name: string }) => name).join(" ");
}

/** Makes the folder `household/` on a machine, with the commands of a released program. */
export async function makeHousehold(machine: Machine, program: readonly string[]): Promise<void> {
  await Deno.mkdir(machine.path("household"));
  const { stdout: secret } = await machine.run(["secret"], { program });
  await Deno.writeTextFile(machine.path("household/secret"), secret, { mode: 0o600 });
  const flags = ["--site", "/"];
  const made = await Household.start(machine, { data: "household/data", program, flags });
  const facts = await fill(made);
  await made.server.stop("SIGTERM");

  await new Deno.Command("cp", { args: ["-a", "household/data", "copy"], cwd: machine.directory }).output();
  const copy = await Household.start(machine, { data: "copy", program });
  const opened = await copy.answers(facts);
  await copy.goOn(facts);
  const continued = await copy.answers(facts);
  await copy.server.stop("SIGTERM");

  const empty = await Household.start(machine, { data: "empty", program, flags });
  await empty.run("restore", "/", "--from", "household/backup");
  const notes: Notes = { ...facts, opened, continued, restored: await empty.answers(facts) };
  await Deno.writeTextFile(machine.path("household/notes.json"), JSON.stringify(notes, null, 1));
}

/** Plays the history of the household. */
async function fill(home: Household): Promise<Facts> {
  await home.put("_headers", headers);
  for (const name of firstNames) await home.put(name);
  const folders = ["photos/family/", "photos/", "docs/drafts/", "members/vault/", "old/"];
  const others = ["reopened/", "shared/own/", "inbox/", "docs/salary.txt", "gone/secret.txt"];
  for (const place of [...folders, ...others]) await home.run("private", place);
  for (const place of ["photos/poster.jpg", "reopened/"]) await home.run("public", place);
  await fillBuckets(home);

  const site = ["index.html", "staff/index.html", "inner/page.html"];
  const assets = ["app.3f9a2c1b.js", "staff/app.5b8d1e3a.js", "inner/app.9e2f6a4c.js"];
  await deploy(home, [...site, ...assets]);
  await home.run("private", "www/inner/");
  const before = new Date().toISOString();

  await deploy(home, [...site, "app.7c4e9d02.js"]);
  for (const name of ["docs/salary.txt", "old/diary.txt"]) await home.put(name, `${name}, again`);
  await home.transfer("MOVE", ["photos/leaving.jpg", "docs/leaving.jpg"]);
  await home.transfer("COPY", ["photos/a.jpg", "docs/a.jpg"]);
  await home.transfer("COPY", ["photos/copied/", "copied/"]);
  await home.run("move", "photos/trip/", "trip/");
  // A file leaves its password only with a mark. The releases before 2.0.0 have set it by themselves.
  await home.run("private", "members/leaving.txt", "members/minutes/");
  await home.transfer("MOVE", ["members/leaving.txt", "docs/leaving.txt"]);
  await home.transfer("COPY", ["docs/leaving.txt", "docs/list.txt"]);
  await home.transfer("COPY", ["members/list.txt", "board/list.txt"]);
  await home.run("move", "members/minutes/", "minutes/");
  await home.run("delete", "members/gone.txt", "gone/secret.txt");
  const [, deletionId = ""] = /ring undo (\w+)/.exec(await home.run("delete", "old/", "--yes")) ?? [];

  const previewed = [...site, "app.7c4e9d02.js", "new.html", "staff/new.html", "inner/new.html"];
  const { id, preview } = JSON.parse(await deploy(home, previewed, "--preview", "--json"));
  const keys = {
    ada: await addKey(home, ["ada", "--write", "photos/", "--read", "docs/"]),
    bob: await addKey(home, ["bob", "--write", "old/", "--write", "members/"]),
  };
  const links = {
    "preview": new URL(preview).pathname,
    "link to a folder": await share(home, "folder=photos/2025/&kind=read&name=Eve"),
    "link to a file": await share(home, "file=docs/salary.txt&kind=read&name=Tom"),
    "link for adding": await share(home, "folder=inbox/&kind=add&name=Kim"),
  };

  const mirror = ["mirror", "household/mirror", "--to", "shared/", ...home.flags];
  await home.machine.run(mirror, { program: home.program, until: /equal with the ring/ });
  await home.run("backup", "household/backup");
  const names = [...firstNames, ...laterNames].sort();
  return { madeAt: Date.now(), before, names, keys, links, previewId: id, deletionId };
}

/** Makes a private bucket with two public objects, and a public bucket with private ones. */
async function fillBuckets(home: Household): Promise<void> {
  const open = { "x-amz-acl": "public-read" };
  const put = (name: string, headers = {}) => home.putOverS3({ target: `/${name}`, body: name, headers });
  await home.putOverS3({ target: "/bucket" });
  await put("bucket/object.txt");
  await put("bucket/open.txt", open);
  await put("bucket/opened.txt");
  await home.putOverS3({ target: "/bucket/opened.txt?acl", headers: open });
  await home.putOverS3({ target: "/assets", headers: open });
  await put("assets/logo.txt");
  await put("assets/hidden.txt");
  await home.run("private", "assets/hidden.txt");
  const source = { "x-amz-copy-source": "/bucket/object.txt" };
  await home.putOverS3({ target: "/assets/copy.txt", headers: source });
}

/** Runs `ring sync` of these files to the folder `www/`. */
async function deploy(home: Household, names: readonly string[], ...flags: readonly string[]): Promise<string> {
  const site = await Deno.makeTempDir({ dir: home.machine.directory, prefix: "site" });
  for (const name of names) {
    await Deno.mkdir(dirname(`${site}/${name}`), { recursive: true });
    await Deno.writeTextFile(`${site}/${name}`, `www/${name}`);
  }
  return await home.run("sync", site, "--to", "www/", ...flags);
}

/** Makes a key, and returns its password. */
async function addKey(home: Household, words: readonly string[]): Promise<string> {
  return /^password (\S+)/m.exec(await home.run("key", "add", ...words))?.[1] ?? "";
}

/** Makes a link, and returns its address. */
async function share(home: Household, query: string): Promise<string> {
  const text = await home.send({ method: "POST", target: `/_ring/share?${query}` });
  return `/${JSON.parse(text).link}`;
}
