/**
 * Doors: all the ways in which somebody can ask a server for the content or the name of a file. This file only asks,
 * and notes what has come back. `rules.ts` decides whether that is right.
 *
 * Each door is tried by all people without access, so no leak is missed. Of the people with access, one tries it, in
 * turn: that shows whether the door agrees with the others, at a third of the cost.
 *
 * To add a door, add a row to `fileDoors`, `versionDoors` or `listDoors`.
 */
import { stampMillis } from "../../lib/ring/stamp.ts";
import { cookiesIn, type HttpAnswer } from "./http_connection.ts";
import type { Model, Preview, Version } from "./model.ts";
import { type Content, contentsIn, encodePath, isWithin, mountedFolder, parentOf, site } from "./names.ts";
import { getsNoPlaces, holdsBack, isWriterOf, type Person, visitors } from "./people.ts";
import { heldBackDoor, pictureDoor } from "./photos.ts";
import type { Setup } from "./script.ts";
import { resticFields, type Server } from "./servers.ts";

/** The contents that a door has sent when it was asked for a file. */
export interface Sent {
  readonly person: Person;
  readonly door: string;
  readonly name: string;
  readonly contents: readonly Content[];
  /** The answer, if the door uses HTTP. */
  readonly answer?: HttpAnswer;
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

/** The door to one preview. */
type PreviewDoor = Door<string, HttpAnswer | string> & { readonly preview: Preview };

/** A person who has asked, and the answer. */
type Answered<Answer> = readonly [Person, Promise<Answer>];

/** How many previews are asked: the newest ones. */
const previewsMax = 2;

const html = { accept: "text/html" };

const fileDoors: readonly Door<string, HttpAnswer | string>[] = [
  { name: "GET", isExact: true, ask: ({ server, person }, name) => server.get(person, encodePath(name)) },
  {
    name: "GET of the other form of Unicode",
    isExact: true,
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
    name: "GET at the page's origin",
    ask: ({ server, person }, name) =>
      server.hasSeparatePage && person.login === undefined &&
      server.send(person, { method: "GET", path: encodePath(name), origin: "page" }),
  },
  {
    name: "restic's GET at the page's origin",
    ask: ({ server, person }, name) =>
      server.hasSeparatePage &&
      server.send(person, { method: "GET", path: encodePath(name), origin: "page", fields: resticFields }),
  },
  {
    name: "the address of the site folder",
    ask: ({ server, person, model }, name) => {
      if (model.privacy.site === undefined || isShadowed(name, model)) return undefined;
      return server.send(person, { method: "GET", path: pathAtSite(name, model), origin: "site" });
    },
  },
  {
    name: "the address of a page",
    ask: ({ server, person }, name) =>
      name.endsWith(".html") && server.get(person, encodePath(name.replace(/(index)?\.html$/, "")), html),
  },
  {
    name: "the page for missing files",
    ask: ({ server, person }, name) =>
      name.endsWith("404.html") && server.get(person, `${parentOf(name)}sub/none`, html),
  },
  {
    name: "a rewrite",
    ask: ({ server, person, model }, name) =>
      model.files.has(`${model.privacy.site ?? ""}_redirects`) && !isShadowed(name, model) &&
      server.send(person, { method: "GET", path: `via/${pathAtSite(name, model)}`, origin: "site" }),
  },
  {
    name: "S3",
    isExact: true,
    ask: ({ server, person }, name) =>
      usesS3(person) && name.includes("/") && server.sendS3(person, { method: "GET", name }),
  },
  {
    name: "an archive without places",
    ask: ({ server, person }, name) => getsNoPlaces(person) && server.get(person, `_ring/zip?name=${encodePath(name)}`),
  },
  {
    name: "S3 with the cookie of a link",
    ask: ({ server, person }, name) =>
      getsNoPlaces(person) && server.get(person, encodePath(name), { "x-amz-date": "0" }),
  },
  {
    name: "a GET without places",
    isExact: true,
    ask: ({ server, person }, name) => getsNoPlaces(person) && server.get(person, encodePath(name)),
  },
  {
    name: heldBackDoor,
    ask: ({ server, person }, name) =>
      getsNoPlaces(person) && server.get(person, `_ring/held-back.json?place=${encodePath(parentOf(name))}`),
  },
  {
    name: pictureDoor,
    isExact: true,
    ask: ({ server, person }, name) => isKnown(person) && server.get(person, pictureOf(name)),
  },
  {
    // Visitors get pictures only where they may see the page.
    name: pictureDoor,
    ask: ({ server, person }, name) => !isKnown(person) && server.get(person, pictureOf(name)),
  },
  {
    name: "an archive",
    ask: ({ server, person }, name) =>
      name.endsWith("y.txt") && server.get(person, `_ring/zip?name=${encodePath(name)}`),
  },
  {
    name: "the ring's port",
    isExact: true,
    ask: ({ server, person }, name) => person.login && server.download(person, name),
  },
];

const versionDoors: readonly Door<Version, HttpAnswer | string>[] = [
  {
    name: "/_ring/at/",
    ask: ({ server, person }, { name, stamp }) =>
      server.get(person, `_ring/at/${new Date(stampMillis(stamp)).toISOString()}/${encodePath(name)}`),
  },
  {
    name: "the small picture of a version",
    ask: ({ server, person }, { name, stamp }) =>
      server.get(person, `${pictureOf(name)}&at=${new Date(stampMillis(stamp)).toISOString()}`),
  },
  {
    name: "a version of S3",
    ask: ({ server, person }, { name, stamp: versionId }) =>
      usesS3(person) && name.includes("/") && server.sendS3(person, { method: "GET", name, query: { versionId } }),
  },
  {
    name: "a version at the ring's port",
    isExact: true,
    ask: ({ server, person }, { name, stamp }) => person.login && server.download(person, name, stamp),
  },
];

/** Each lists the files of one folder; or with `isDeep`, all files of the ring without those in a bucket. */
const listDoors: readonly (Door<string, readonly string[]> & { readonly isDeep?: true })[] = [
  {
    name: "files.json",
    isDeep: true,
    isExact: true,
    ask: async ({ server, person }) => namesIn(await server.get(person, "_ring/files.json")),
  },
  {
    name: "a search",
    isDeep: true,
    ask: async ({ server, person }) => namesIn(await server.get(person, "_ring/files.json?search=.")),
  },
  {
    name: "a search by words",
    isDeep: true,
    isExact: true,
    // Without a word it finds every file, so it has to agree with the list.
    ask: async ({ server, person }) => namesIn(await server.get(person, "_ring/files.json?words=")),
  },
  {
    name: "the list at the ring's port",
    isDeep: true,
    isExact: true,
    ask: ({ server, person }) =>
      person.login &&
      server.ask(person, (client) => Array.fromAsync(client.list(), ({ name }) => name)).then((names) => names ?? []),
  },
  {
    name: "folder.json",
    isExact: true,
    ask: async ({ server, person }, folder) =>
      namesIn(await server.get(person, `_ring/folder.json?name=${folder}`)).map((leaf) => folder + leaf),
  },
  {
    name: "PROPFIND",
    isExact: true,
    ask: async ({ server, person }, path) =>
      namesIn(await server.send(person, { method: "PROPFIND", path, fields: { depth: "1" } })).map(decodeURIComponent),
  },
  {
    name: "a list of S3",
    isExact: true,
    ask: ({ server, person }, folder) => {
      const [bucket = ""] = folder.split("/");
      const query = { "list-type": "2", prefix: folder.slice(bucket.length + 1) };
      return usesS3(person) && bucket !== "" &&
        server.sendS3(person, { method: "GET", name: bucket, query }).then((answer) =>
          namesIn(answer).map((key) => `${bucket}/${key}`)
        );
    },
  },
];

/** The people who ask at a server, and the names for which they ask. */
export interface Round extends Omit<Visit, "person"> {
  readonly people: readonly Person[];
  readonly names: readonly string[];
  /** Any number. It decides whose turn it is at each door. */
  readonly turn: number;
}

/** Asks for the names at every door. */
export async function tryDoors(round: Round): Promise<Sightings> {
  if (round.names.length === 0) return { sent: [], listed: [] };
  const previews = await enterPreviews(round);
  const sent = round.names.flatMap((name) => askForFile(round, { name, previews }));
  const [allSent, listed] = await Promise.all([Promise.all(sent), Promise.all(askForLists(round))]);
  return { sent: allSent, listed };
}

/** Opens the newest previews, and returns a door for each. */
function enterPreviews({ server, model }: Round): Promise<PreviewDoor[]> {
  return Promise.all(
    [...model.previews.values()].slice(-previewsMax).map(async (preview) => {
      const entered = cookiesIn(
        await server.send(visitors.stranger, {
          method: "GET",
          path: `_ring/preview/${preview.hash}/`,
          origin: "site",
        }),
      );
      const ask = ({ person }: Visit, name: string) => {
        const cookie = [entered, person.fields.cookie].filter(Boolean).join("; ");
        const request = { method: "GET", path: pathAtSite(name, model), fields: { cookie }, origin: "site" } as const;
        return entered !== "" && !isShadowed(name, model) && server.send(person, request);
      };
      return { name: "a preview", preview, ask };
    }),
  );
}

function askForFile(
  round: Round,
  { name, previews }: { name: string; previews: readonly PreviewDoor[] },
): Promise<Sent>[] {
  const { model } = round;
  const version = model.ended.findLast((old) => old.name === name);
  const file = model.files.get(name) ?? version;
  const mayGet = (person: Person, shown = file) => !shown || model.mayRead(person, shown);
  const noting =
    ({ name: door, isExact }: Omit<Door<never, never>, "ask">, more = {}) =>
    ([person, answer]: Answered<HttpAnswer | string>) =>
      answer.then((found): Sent => {
        const contents = contentsIn(typeof found === "string" ? found : found.text);
        const isRefused = holdsBack(person, file?.content ?? "");
        const sent = { person, door, name, contents, isExact: isExact === true && !isRefused, ...more };
        return typeof found === "string" ? sent : { ...sent, answer: found };
      });
  return [
    ...fileDoors.flatMap((door) => knock(round, { door, subject: name, mayGet }).map(noting(door))),
    ...previews.flatMap(({ preview, ...door }) =>
      knock(round, { door, subject: name, mayGet: (person) => mayGet(person, preview.lines.get(name)) }).map(
        noting(door, { preview }),
      )
    ),
    ...version === undefined
      ? []
      : versionDoors.flatMap((door) =>
        knock(round, { door, subject: version, mayGet: (person) => isWriterOf(person, name) && !version.isPurged }).map(
          noting(door, { version }),
        )
      ),
  ];
}

function askForLists(round: Round): Promise<Listed>[] {
  const { model, names } = round;
  return listDoors.flatMap((door) =>
    [...door.isDeep ? [""] : new Set(names.map(parentOf))].flatMap((folder) => {
      const isListed = (name: string) => door.isDeep ? !name.startsWith(mountedFolder) : parentOf(name) === folder;
      const files = names.filter(isListed).flatMap((name) => model.files.get(name) ?? []);
      const mayGet = (person: Person) => files.every((file) => model.mayRead(person, file));
      const covers = (name: string) => door.isExact === true && isListed(name);
      return knock(round, { door, subject: folder, mayGet }).map(async ([person, found]) => {
        // S3 and a bucket keep the form of Unicode in which an object was uploaded.
        const names = (await found).map((name) => name.normalize());
        return { person, door: door.name, names, covers };
      });
    })
  );
}

/** Tries a door as each person without access to the subject, and as one person with access. */
function knock<Subject, Answer>(
  { people, turn, server, model, setup }: Round,
  { door, subject, mayGet }: {
    readonly door: Door<Subject, Answer>;
    readonly subject: Subject;
    readonly mayGet: (person: Person) => boolean;
  },
): Answered<Answer>[] {
  const answers: Answered<Answer>[] = [];
  const start = (turn + door.name.length) % people.length;
  let isAdmitted = false;
  for (const person of [...people.slice(start), ...people.slice(0, start)]) {
    const isAllowed = mayGet(person);
    const answer = !(isAllowed && isAdmitted) && door.ask({ server, person, model, setup }, subject);
    if (!answer) continue;
    answers.push([person, answer]);
    isAdmitted ||= isAllowed;
  }
  return answers;
}

/** The path at which somebody would look for a file at the site's address. */
export function pathAtSite(name: string, { privacy: { site = "" } }: Model): string {
  return encodePath(isWithin(name, site) ? name.slice(site.length) : name);
}

/** Whether that path belongs to another file, which is in the site's folder. */
export function isShadowed(name: string, model: Model): boolean {
  const { site } = model.privacy;
  if (site === undefined) return false;
  if (isWithin(name, site)) return model.privacy.published.some((at) => at !== site && isWithin(name, site + at));
  return model.versionsOf(site + name).length > 0 ||
    model.previews.values().some(({ lines }) => lines.has(site + name));
}

/** Whether a person is the owner or a guest. */
function isKnown({ name, visitor }: Person): boolean {
  return name !== visitor;
}

function pictureOf(name: string): string {
  return `_ring/picture?size=tile&name=${encodePath(name)}`;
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
