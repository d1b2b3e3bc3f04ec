/**
 * Doors: all the ways in which somebody can ask a server for the content or the name of a file. This file only asks, and
 * notes what has come back. `rules.ts` decides whether that is right.
 *
 * To add a door, add a row to `fileDoors`, `versionDoors` or `listDoors`.
 */
import { stampMillis } from "../../lib/ring/stamp.ts";
import { cookiesIn, type HttpAnswer } from "./http_connection.ts";
import type { Model, Preview, Version } from "./model.ts";
import {
  type Content,
  contentsIn,
  encodePath,
  isWithin,
  mountedFolder,
  parentOf,
  site,
} from "./names.ts";
import { type Person, visitors } from "./people.ts";
import type { Setup } from "./script.ts";
import type { Server } from "./servers.ts";

/** The contents that a door has sent when it was asked for a file. */
export interface Sent {
  readonly person: Person;
  readonly door: string;
  readonly name: string;
  readonly contents: readonly Content[];
  /** Whether the door has to send the file to everybody who may read it. */
  readonly isExact: boolean;
  /** The older version that it was asked for. */
  readonly version?: Version;
  /** The preview in which it was asked. */
  readonly preview?: Preview;
}

/** The names of files that a door has listed. */
export interface Listed {
  readonly person: Person;
  readonly door: string;
  readonly names: readonly string[];
  /** Whether the list has to have a file, if the person has a key for it. */
  readonly covers: (name: string) => boolean;
}

/** All that has come back through the doors. */
export interface Sightings {
  readonly sent: readonly Sent[];
  readonly listed: readonly Listed[];
}

/** A person at a server. */
interface Visit {
  readonly server: Server;
  readonly person: Person;
  readonly model: Model;
  readonly setup: Setup;
}

/** A way to ask for a subject. It returns `undefined` if the person cannot use it, or it does not apply. */
interface Door<Subject, Answer> {
  readonly name: string;
  readonly isExact?: true;
  readonly ask: (visit: Visit, subject: Subject) => Promise<Answer> | undefined | false;
}

/** How many older versions of a name, and how many previews, are asked for: the newest ones. */
const newestMax = 2;

const html = { accept: "text/html" };

const fileDoors: readonly Door<string, HttpAnswer | string>[] = [
  {
    ...{ name: "GET", isExact: true },
    ask: ({ server, person }, name) => server.get(person, encodePath(name)),
  },
  {
    ...{ name: "GET of the other form of Unicode", isExact: true },
    ask: ({ server, person }, name) =>
      name.normalize("NFD") !== name && server.get(person, encodePath(name.normalize("NFD"))),
  },
  {
    name: "GET of a range",
    ask: ({ server, person, model }, name) =>
      model.files.get(name)?.content.startsWith("large") &&
      server.get(person, encodePath(name), { range: "bytes=0-99" }),
  },
  {
    name: "GET at the host name of the site",
    ask: ({ server, person, setup }, name) =>
      setup.hasDomain && isWithin(name, site.folder) &&
      server.get(person, encodePath(name.slice(site.folder.length)), { host: site.name }),
  },
  {
    name: "the address of a page",
    ask: ({ server, person }, name) =>
      name.endsWith(".html") &&
      server.get(person, encodePath(name.replace(/(index)?\.html$/, "")), html),
  },
  {
    name: "the page for missing files",
    ask: ({ server, person }, name) =>
      name.endsWith("404.html") && server.get(person, `${parentOf(name)}sub/none`, html),
  },
  {
    name: "a rewrite",
    ask: ({ server, person, model }, name) =>
      model.files.has("_redirects") && server.get(person, `via/${encodePath(name)}`),
  },
  {
    ...{ name: "S3", isExact: true },
    ask: ({ server, person }, name) =>
      usesS3(person) && name.includes("/") && server.sendS3(person, { method: "GET", name }),
  },
  {
    ...{ name: "the ring's port", isExact: true },
    ask: ({ server, person }, name) => person.login && server.download(person, name),
  },
];

const versionDoors: readonly Door<Version, HttpAnswer | string>[] = [
  {
    name: "/_ring/at/",
    ask: ({ server, person }, { name, stamp }) =>
      server.get(
        person,
        `_ring/at/${new Date(stampMillis(stamp)).toISOString()}/${encodePath(name)}`,
      ),
  },
  {
    name: "a version of S3",
    ask: ({ server, person }, { name, stamp: versionId }) =>
      usesS3(person) && name.includes("/") &&
      server.sendS3(person, { method: "GET", name, query: { versionId } }),
  },
  {
    ...{ name: "a version at the ring's port", isExact: true },
    ask: ({ server, person }, { name, stamp }) =>
      person.login && server.download(person, name, stamp),
  },
];

/** Each lists the files of one folder; or with `isDeep`, all files of the ring without those in a bucket. */
const listDoors: readonly (Door<string, readonly string[]> & { readonly isDeep?: true })[] = [
  {
    ...{ name: "files.json", isDeep: true, isExact: true },
    ask: async ({ server, person }) => namesIn(await server.get(person, "_ring/files.json")),
  },
  {
    ...{ name: "a search", isDeep: true },
    ask: async ({ server, person }) =>
      namesIn(await server.get(person, "_ring/files.json?search=.")),
  },
  {
    ...{ name: "the list at the ring's port", isDeep: true, isExact: true },
    ask: ({ server, person }) =>
      person.login && server
        .ask(person, (client) => Array.fromAsync(client.list(), ({ name }) => name))
        .then((names) => names ?? []),
  },
  {
    ...{ name: "folder.json", isExact: true },
    ask: async ({ server, person }, folder) =>
      namesIn(await server.get(person, `_ring/folder.json?name=${folder}`))
        .map((leaf) => folder + leaf),
  },
  {
    ...{ name: "PROPFIND", isExact: true },
    ask: async ({ server, person }, path) =>
      namesIn(await server.send(person, { method: "PROPFIND", path, fields: { depth: "1" } }))
        .map(decodeURIComponent),
  },
  {
    ...{ name: "a list of S3", isExact: true },
    ask: ({ server, person }, folder) => {
      const [bucket = ""] = folder.split("/");
      const query = { "list-type": "2", prefix: folder.slice(bucket.length + 1) };
      return usesS3(person) && bucket !== "" && server
        .sendS3(person, { method: "GET", name: bucket, query })
        .then((answer) => namesIn(answer).map((key) => `${bucket}/${key}`.normalize()));
    },
  },
];

/** Lets these people ask for these names at every door of a server. */
export async function tryDoors(
  { people, names, ...place }: Omit<Visit, "person"> & {
    readonly people: readonly Person[];
    readonly names: readonly string[];
  },
): Promise<Sightings> {
  const { server, model } = place;
  const sent: Promise<Sent>[] = [];
  const listed: Promise<Listed>[] = [];
  if (names.length === 0) return { sent: [], listed: [] };
  const previews = await Promise.all(
    [...model.previews.values()].slice(-newestMax).map(async (preview) => {
      const answer = await server.get(visitors.stranger, `_ring/preview/${preview.hash}/`);
      return { preview, cookies: cookiesIn(answer) };
    }),
  );
  for (const person of people) {
    const visit = { ...place, person };
    const note = (
      asked: Omit<Sent, "person" | "contents">,
      answer: Promise<HttpAnswer | string> | undefined | false,
    ) => {
      if (!answer) return;
      sent.push(answer.then((found) => {
        const contents = contentsIn(typeof found === "string" ? found : found.text);
        return { ...asked, person, contents };
      }));
    };
    for (const name of names) {
      for (const { name: door, isExact = false, ask } of fileDoors) {
        note({ door, name, isExact }, ask(visit, name));
      }
      for (const version of model.ended.filter((old) => old.name === name).slice(-newestMax)) {
        for (const { name: door, isExact = false, ask } of versionDoors) {
          note({ door, name, isExact, version }, ask(visit, version));
        }
      }
      for (const { preview, cookies } of previews) {
        const cookie = [cookies, person.fields.cookie].filter(Boolean).join("; ");
        const answer = cookies !== "" && server.get(person, encodePath(name), { cookie });
        note({ door: "a preview", name, isExact: false, preview }, answer);
      }
    }
    for (const { name: door, isExact = false, isDeep, ask } of listDoors) {
      for (const folder of isDeep ? [""] : new Set(names.map(parentOf))) {
        const covers = (name: string) =>
          isExact && (isDeep ? !name.startsWith(mountedFolder) : parentOf(name) === folder);
        const answer = ask(visit, folder);
        if (answer) listed.push(answer.then((names) => ({ person, door, names, covers })));
      }
    }
  }
  const [allSent, allListed] = await Promise.all([Promise.all(sent), Promise.all(listed)]);
  return { sent: allSent, listed: allListed };
}

/** Programs for S3 sign their requests, or send none of the passwords and cookies of a browser. */
function usesS3(person: Person): boolean {
  return person.login !== undefined || person === visitors.stranger;
}

/** The names of the files in a list, in JSON or in the XML of WebDAV or S3. Leaves out folders. */
function namesIn({ status, text }: HttpAnswer): string[] {
  if (status >= 300) return [];
  const found = text.matchAll(/(?:"name": ?"|href>\/|<Key>)([^<"]*[^<"/])[<"]/g);
  return Array.from(found, ([, name = ""]) => name);
}
