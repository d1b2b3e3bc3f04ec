/**
 * The model of a site at a server that may lack a part of it, and the visits that compare the two. The model knows only
 * the owner's commands, and when both servers ran. It never asks a server whether it is ready.
 */
import { Buffer } from "node:buffer";
import { RingError } from "../../../lib/client/ring_error.ts";
import { settleMsMax } from "../../../lib/ring/replication/received_writes.ts";
import { withQuestions } from "../../server/questions.ts";
import { hurry, passTime } from "../clock.ts";
import type { HttpAnswer } from "../http_connection.ts";
import type { Member } from "../names.ts";
import { type Person, visitors } from "../people.ts";
import type { Server } from "../servers.ts";

/** The ways to take an access away without a deploy. */
export const closings = ["private", "purge", "key", "link", "login"] as const;

/** One of {@linkcode closings}. */
export type Closing = typeof closings[number];

/** A site at one moment. */
export interface SiteModel {
  /** The first line of each file, by its path. No two versions have the same. */
  readonly files: ReadonlyMap<string, string>;
  /** The only reader of `members/`, if it has a password. */
  readonly member: Member | undefined;
  readonly closed: ReadonlySet<Closing>;
}

/** The paths that are visited, and the size of each file that is larger than its first line. */
export const sizes: Readonly<Record<string, number>> = {
  "index.html": 0,
  "about.html": 0,
  "news.html": 0,
  "secret.html": 0,
  "members/list.html": 0,
  "app.js": 200_000,
  "report.pdf": 100_000,
  // More than a full server keeps.
  "film.mp4": 6_500_000,
};

/** The paths of media. Unlike pages and scripts, they may be missing. */
export const media = ["report.pdf", "film.mp4"];

/** The right answers of a server at one moment. */
export interface Expected {
  /** Each answer has to fit one of these. */
  readonly sites: readonly SiteModel[];
  /** The paths that may give 503. */
  readonly mayFail: readonly string[];
  /** Whether the server is alone. S3's index of keys is no first file: lists wait until its refused writes have settled. */
  readonly isAlone?: boolean;
  /** Whether it has started alone after the other one has run without it. Then it refuses the lists of programs. */
  readonly isOutlived?: boolean;
  /** The paths that are left out, as their bodies would never arrive. */
  readonly skipped: readonly string[];
  /** Whether visitors may have to wait for another server. */
  readonly mayAsk: boolean;
}

/** The people whose access can end, and the stamp of the file that can be purged. */
export interface Guests extends Readonly<Record<"key" | "link" | "login", Person>> {
  readonly purgedStamp: string;
}

/** The status of an answer, and the first line of the file. */
function describe({ status, text }: Pick<HttpAnswer, "status" | "text">): string {
  return status < 300 ? `200 ${text.slice(0, text.indexOf("\n"))}` : `${status}`;
}

function answerIn({ files, member }: SiteModel, { path, person }: { path: string; person?: Person }): string {
  if (person && member && path.startsWith("members/") && person.visitor !== member) return "401";
  return files.has(path) ? `200 ${files.get(path)}` : "404";
}

/** Visits each path. Returns the findings, and the paths that have given 503. */
export async function visitSite(
  server: Server,
  { sites, mayFail, skipped, mayAsk }: Expected,
): Promise<{ readonly found: readonly string[]; readonly failed: readonly string[] }> {
  const [found, failed]: [string[], string[]] = [[], []];
  for (const path of Object.keys(sizes).filter((path) => !skipped.includes(path))) {
    for (const person of path.startsWith("members/") ? Object.values(visitors) : [visitors.stranger]) {
      const request = { method: "GET", path, origin: "site", fields: { range: "bytes=0-99" } } as const;
      const { answer, questions } = await withQuestions(() => hurry("a visit ends", server.send(person, request)));
      const [seen, right] = [describe(answer), sites.map((site) => answerIn(site, { path, person }))];
      if (seen === "503" && mayFail.includes(path)) failed.push(path);
      else if (!right.includes(seen)) found.push(`${person.name} gets "${seen}" for /${path}, not "${right[0]}"`);
      if (questions.length > 0 && !mayAsk && !media.includes(path)) {
        found.push(`for /${path}, ${server.name} asks the others about ${questions.join(", ")}`);
      }
    }
  }
  return { found, failed };
}

/** Reads each small file as the owner, by WebDAV, S3 and the ring's port, and lists them. */
export async function readAsOwner(
  server: Server,
  { sites, mayFail, isAlone, isOutlived, skipped }: Expected,
): Promise<readonly string[]> {
  const { owner } = server;
  const found: string[] = [];
  const request = { method: "GET", name: "www", query: { "list-type": "2" } };
  const askForList = () => hurry("a list ends", server.sendS3(owner, request));
  let list = await askForList();
  if (isAlone && list.status === 503) list = await passTime(settleMsMax).then(askForList);
  for (const path of Object.keys(sizes)) {
    const isListed = list.text.includes(`<Key>${path}</Key>`);
    if (!(isOutlived && list.status === 503) && sites.every(({ files }) => files.has(path) !== isListed)) {
      found.push(`the list of S3 (${list.status}) ${isListed ? "has" : "lacks"} ${path}`);
    }
    if (skipped.includes(path) || path === "film.mp4") continue;
    const name = `www/${path}`;
    const ways = {
      WebDAV: () => server.send(owner, { method: "GET", path: name, origin: "page" }),
      S3: () => server.sendS3(owner, { method: "GET", name }),
      "the ring's port": () => getAtPort(server, { person: owner, name }),
    };
    for (const [way, read] of Object.entries(ways)) {
      const [seen, right] = [describe(await hurry("a read ends", read())), sites.map((one) => answerIn(one, { path }))];
      if (right.includes(seen) || (seen === "503" && mayFail.includes(path))) continue;
      found.push(`by ${way}, the owner gets "${seen}" for ${name}, not "${right[0]}"`);
    }
  }
  return found;
}

/** Tries each access that can end, in each way. */
export async function tryClosings(
  server: Server,
  { sites, guests }: Pick<Expected, "sites"> & { readonly guests: Guests },
): Promise<readonly string[]> {
  const name = "photos/a.txt";
  const atPage = (person: Person) => () => server.send(person, { method: "GET", path: name, origin: "page" });
  const ways: Record<Closing, readonly (() => Promise<Pick<HttpAnswer, "status" | "text">>)[]> = {
    private: [() => server.send(visitors.stranger, { method: "GET", path: "docs/a.txt", origin: "site" })],
    purge: [() => getAtPort(server, { person: server.owner, name: "www/secret.html", stamp: guests.purgedStamp })],
    key: [
      atPage(guests.key),
      () => server.sendS3(guests.key, { method: "GET", name }),
      () => getAtPort(server, { person: guests.key, name }),
    ],
    link: [atPage(guests.link)],
    login: [atPage(guests.login)],
  };
  const found: string[] = [];
  for (const closing of closings) {
    for (const [index, read] of ways[closing].entries()) {
      const { status } = await hurry("a guest gets an answer", read());
      if (sites.some(({ closed }) => closed.has(closing) === (status !== 200))) continue;
      found.push(`${server.name} answers ${status} ${status === 200 ? "after" : "before"} "${closing}" (way ${index})`);
    }
  }
  return found;
}

/** Reads a file or a version at the ring's port. A refused connection counts as 401. */
async function getAtPort(
  server: Server,
  { person, name, stamp }: { person: Person; name: string; stamp?: string },
): Promise<Pick<HttpAnswer, "status" | "text">> {
  let status = 401;
  const chunks = await server.ask(person, async (client) => {
    const { body } = await client.get(name, stamp === undefined ? {} : { stamp }).catch((error) => {
      if (error instanceof RingError) {
        status = error.kind === "notFound" ? 404 : error.kind === "unavailable" ? 503 : 403;
      }
      throw error;
    });
    return await Array.fromAsync(body, (chunk) => Buffer.from(chunk));
  });
  return chunks === undefined ? { status, text: "" } : { status: 200, text: Buffer.concat(chunks).toString() };
}
