/**
 * Steps that only read, and are too many to send after every step. They must change nothing, must not crash, and must
 * show nobody the content of a file that this person may not read.
 */
import { operations } from "../../../lib/features/s3/operations.ts";
import type { Actor, Result } from "../actor.ts";
import { hurry, waitUntil } from "../clock.ts";
import { noteRequest } from "../coverage.ts";
import { type Content, encodePath, mountedFolder, parentOf, textOf } from "../names.ts";
import { type Person, visitors } from "../people.ts";
import type { Server } from "../servers.ts";
import type { ByGuest, StepKind } from "./step.ts";

type Read = (actor: Actor, name: string) => Promise<Result>;

function command(words: (name: string) => string[]): Read {
  return (actor, name) => actor.ring(...words(name));
}

function request(method: string, path: (name: string) => string): Read {
  return (actor, name) => actor.http({ method, path: path(encodePath(name)) });
}

/** Runs all these reads, one after the other. */
function all(...reads: Read[]): Read {
  return async (actor, name) => {
    const results: Result[] = [];
    for (const read of reads) results.push(await read(actor, name));
    return { isOk: results.some(({ isOk }) => isOk), text: results.map(({ text }) => text).join() };
  };
}

/** The reads of S3, from the table of the product: so a new one is sent without a change here. */
const s3Reads = [...operations.keys()].flatMap((operation): Read[] => {
  const [, method, place = "", parameter] = /^(GET|HEAD) \/([A-Z/]*)(?:\?(.*))?$/.exec(operation) ?? [];
  if (method === undefined) return [];
  const query = parameter === undefined ? {} : { [parameter]: "" };
  return [
    (actor, name) =>
      actor.s3(`${method.toLowerCase()}-${parameter ?? "it"}`, {
        method,
        query,
        name: place === "BUCKET/KEY" ? name : place && name.replace(/\/.*/, ""),
      }),
  ];
});

const pagePaths = [...["", "health", "ready", "serving", "status.json", "locks.json", "metrics", "log.json"], ...[
  "previews.json",
  "deploys.json",
  "shares.json",
  "mirrors.json",
  "computers.json",
  "access.json",
  "health.json",
  "logins.json",
  "login",
  "lab",
  "preview/",
]];

const reads = {
  list: command((name) => ["list", parentOf(name)]),
  get: command((name) => ["get", name]),
  client: command((name) => ["client", "--get", name]),
  versions: command((name) => ["versions", name]),
  log: all(...["log", "deploys"].map((word) => command(() => [word]))),
  status: command(() => ["status"]),
  verify: (actor) => hurry("the check ends", actor.ring("verify")),
  settings: all(...[["private"], ["key", "list"], ["mount"], ["domain"]].map((words) => command(() => words))),
  logins: all(
    ...["invite", "login"].map((word) => command(() => [word])),
    ...["pass", "logout", "end-login"].map((path) => request("POST", () => `_ring/${path}`)),
  ),
  dryRuns: all(
    ...[
      (name: string) => ["delete", name],
      (name: string) => ["delete", parentOf(name) || "/"],
      (name: string) => ["move", name, "moved.txt"],
      (name: string) => ["public", parentOf(name) || "/"],
      (name: string) => ["private", name],
    ].map((words) => command((name) => [...words(name), "--dry-run"])),
  ),
  completion: command((name) => ["completion", "--words", "--", "get", parentOf(name)]),
  /** Saves the ring in the home folder. The variables of later commands come first. */
  async join(actor) {
    const { text } = await actor.http({ method: "POST", path: "_ring/invite" });
    const { invitation = "none" }: { invitation?: string } = JSON.parse(text);
    return await actor.ring("join", invitation);
  },
  http: all(request("HEAD", (path) => path), request("OPTIONS", (path) => path)),
  page: all(
    ...pagePaths.map((path) => request("GET", () => `_ring/${path}`)),
    request("POST", (path) => `_ring/judge?from=${path}&to=moved.txt`),
    request("GET", (path) => `_ring/versions.json?name=${path}`),
    request("GET", (path) => `_ring/at/${new Date(Date.now()).toISOString()}/${parentOf(path)}`),
  ),
  s3: all(...s3Reads),
  /** An upload in parts that is given up. */
  async abort(actor, name) {
    const query = { uploads: "" };
    const { text } = await actor.s3("create-multipart-upload", { method: "POST", name, query });
    const uploadId = /<UploadId>(.*?)</.exec(text)?.[1] ?? "none";
    return await actor.s3("abort-multipart-upload", { method: "DELETE", name, query: { uploadId } });
  },
} satisfies Record<string, Read>;

const overHttp = ["http", "page", "s3", "abort"] as const;
const withCommands = [
  ...["list", "get", "client", "versions", "log", "status", "verify", "settings", "logins", "join"],
  ...["dryRuns", "completion"],
] as const;

interface Reading extends ByGuest {
  readonly via: keyof typeof reads;
  readonly name: string;
  readonly isStranger?: true;
}

/** Sends one group of reads about a file. */
export const read: StepKind<Reading> = {
  weight: 8,
  choose(dice) {
    const name = dice.file();
    if (dice.chance(0.2)) return { via: dice.pick(overHttp), name, isStranger: true };
    return { via: dice.pick([...overHttp, ...withCommands]), name, ...dice.guest() };
  },
  plan({ via, name, isStranger }, { actor }) {
    const reader = isStranger ? actor.with({ person: visitors.stranger }) : actor;
    const needsLogin = withCommands.some((other) => other === via);
    if (needsLogin && reader.person.login === undefined) return undefined;
    if (via === "abort" && !name.includes("/")) return undefined;
    return { reads: { person: reader.person, name }, run: () => reads[via](reader, name) };
  },
};

interface Listening {
  readonly name: string;
  readonly content: Content;
  /** The ID of the step that has made the key or the link of the listener; absent for a stranger. */
  readonly guest?: number | undefined;
}

/**
 * Uploads a file while somebody listens to the events of the page. They must not name a file that is closed to them.
 */
export const listen: StepKind<Listening> = {
  weight: 2,
  choose: (dice) => ({ ...dice.upload(dice.file()), guest: dice.guest().by }),
  plan({ name, content, guest }, { actor, model, setup, files }) {
    const listener = guest === undefined ? visitors.stranger : model.guests.get(guest);
    // `fetch` does not accept the certificate of a site, and a bucket has no events.
    if (!listener || !files.has(name) || setup.hasDomain || name.startsWith(mountedFolder)) {
      return undefined;
    }
    const { server } = actor;
    const run = async () => {
      actor.say(`curl -N "$WEB/_ring/events" &    # as ${listener.name}`);
      await using heard = await openEvents(server, listener);
      await using all = await openEvents(server, server.owner);
      const result = await actor.http({ method: "PUT", path: encodePath(name), body: textOf(content) });
      const hasName = ({ text }: Events) => text.includes(JSON.stringify(name));
      if (result.isOk) await waitUntil("the owner gets the event", () => hasName(all));
      // The server sends an event to all listeners at once, so one more exchange is enough for it to arrive.
      await server.send(server.owner, { method: "GET", path: "_ring/health" }, 0);
      return { ...result, heard: hasName(heard) ? [name] : [] };
    };
    return { writes: [{ name, content }], listener, run };
  },
};

/** The events that have arrived so far. */
interface Events extends AsyncDisposable {
  readonly text: string;
}

async function openEvents(server: Server, { fields }: Person): Promise<Events> {
  noteRequest({ method: "GET", path: "_ring/events" });
  const response = await fetch(new URL("/_ring/events", server.privacy.site ? server.pageUrl : server.url), {
    headers: fields,
  });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  const events = {
    text: "",
    async [Symbol.asyncDispose]() {
      await reader?.cancel();
      await reading;
    },
  };
  const reading = (async () => {
    for (let part; (part = (await reader?.read())?.value) !== undefined;) events.text += part;
  })();
  return events;
}
