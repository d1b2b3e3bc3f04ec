/**
 * Tables of who may do what. This file has the clients, the files, and the check; the tests beside it have the tables.
 *
 * A row has a letter for each client that may send the request, and `-` for each that is refused:
 *
 *     ["-- bps- ---- AW--S- - -", 201, "PUT /team/new.txt"],
 *
 * | letter  | client                                              |
 * | ------- | --------------------------------------------------- |
 * | `l` `i` | nobody: in the local network, on the internet       |
 * | `b` `p` | the ring's secret: as a bearer token, a password    |
 * | `s` `t` | … as a session, a ticket                            |
 * | `x` `o` | a wrong secret, an old key that was removed         |
 * | `f` `k` | the key `W` with a forged session, a wrong password |
 * | `A`     | a key that may write everything                     |
 * | `W` `R` | a key that may write `team/`, or read it            |
 * | `D`     | a key that may write `team/deep/`                   |
 * | `S` `T` | a session and a ticket of the key `W`               |
 * | `v`     | a visitor with the password of `members/`           |
 * | `m`     | a visitor of a preview that has no passwords        |
 *
 * The second column is the status of the reply, or a text that it has. Two rules hold for every row: no client gets the
 * name or the content of a file that it may not read, and a refused request changes nothing.
 */
import { assertEquals } from "@std/assert";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { type AccessKey, encodeKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { contentTypeOf } from "../../../lib/file_kinds/content_type.ts";
import { type Acl, withFacts } from "../../../lib/protocol/records/facts.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { issueTicket, startSession } from "../../../lib/protocol/wire/token.ts";
import { purgedFolder } from "../../../lib/ring/file_record.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { callHandler, prepareReply, releaseReply } from "../../../lib/web/http/reply.ts";
import { Site } from "../../../lib/web/site.ts";
import type { Side, WebOptions } from "../../../lib/web/web_options.ts";
import { defaultHostFor } from "../exchange.ts";
import { FakeBackend } from "../fake_backend.ts";
import { signedRequest } from "../../features/s3/s3_client.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const hourMs = 3_600_000;

// Clients.

export const secretText: string = Secret.generate();
const secret = new Secret(secretText);

const keys = {
  all: keyFor("all", { write: [""] }),
  writer: keyFor("writer", { write: ["team/"] }),
  reader: keyFor("reader", { read: ["team/"] }),
  deep: keyFor("deep", { write: ["team/deep/"] }),
  removed: keyFor("removed", { write: [""] }),
};

function keyFor(name: string, folders: Partial<AccessKey>): AccessKey {
  return { name, write: [], read: [], nonce: crypto.randomUUID(), ...folders };
}

/** The password of a key. */
export function passwordFor(name: keyof typeof keys): string {
  return passwordOf(secret, keys[name]);
}

/** A request, before a client adds what shows who it is. */
export interface Request {
  readonly method: string;
  readonly target: string;
  /** With names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** The IP address of the client; one in a private network if absent. */
  readonly address?: string;
}

/** Adds to a request what shows who sends it. */
export type Client = (request: Request) => Request;

function withHeader(name: string, value: string): Client {
  return (request) => ({ ...request, headers: { ...request.headers, [name]: value } });
}

function withPassword(user: string, password: string): Client {
  return withHeader("authorization", `Basic ${btoa(`${user}:${password}`)}`);
}

function withSession(of: Secret): Client {
  const [cookie = ""] = startSession(of, { isEncrypted: false }).split(";");
  return withHeader("cookie", cookie);
}

function withTicket(of: Secret): Client {
  const ticket = `ticket=${issueTicket(of)}`;
  return ({ target, ...request }) => ({ ...request, target: `${target}${target.includes("?") ? "&" : "?"}${ticket}` });
}

const preview = "a".repeat(64);
const writerSecret = new Secret(passwordFor("writer"), [], "writer");

/** A text that looks like the password of the key. */
export const wrongPassword: string = passwordFor("writer").replace(/.{9}$/, "wrongtext");

/** The clients by their letters. */
export const clients: Readonly<Record<string, Client>> = {
  l: (request) => request,
  i: (request) => ({ ...request, address: "203.0.113.9" }),
  b: withHeader("authorization", `Bearer ${secretText}`),
  p: withPassword("ring", secretText),
  s: withSession(secret),
  t: withTicket(secret),
  x: withPassword("ring", Secret.generate()),
  o: withPassword("removed", passwordFor("removed")),
  f: withHeader("cookie", `ring_session=writer:9999999999.${"0".repeat(32)}.${"0".repeat(64)}`),
  k: withPassword("writer", wrongPassword),
  A: withPassword("all", passwordFor("all")),
  W: withPassword("writer", passwordFor("writer")),
  R: withPassword("reader", passwordFor("reader")),
  D: withPassword("deep", passwordFor("deep")),
  S: withSession(writerSecret),
  T: withTicket(writerSecret),
  v: withPassword("visitor", "password"),
  m: withHeader("cookie", `ring_preview=${preview}`),
};

/** The letters of all clients, as rows have them. */
export const everybody = "li bpst xofk AWRDST v m";

// Files.

/** A file that was purged: nobody gets its content. */
const purged = "team/blunder.txt";

/**
 * The files, and who may read them. The name of each has a word that no other text has; the content is this word in
 * brackets.
 */
export const readers: Readonly<Record<string, string>> = {
  "open/hello.txt": everybody,
  "films/movie.txt": everybody, // In a bucket of another store.
  "open/diary.txt": "-- bps- ---- A----- - -", // With the permission `private`.
  "members/gazette.txt": "-- bps- ---- A----- v -", // With a password.
  "team/budget.html": "-- bps- ---- AWR-S- - -", // In a private folder, as all others in `team/`.
  "team/deep/draft.txt": "-- bps- ---- AWRDS- - -",
  "team/poster.txt": everybody, // With the permission `public-read`.
  "team//weird.txt": "-- bps- ---- AWR-S- - -", // An object of S3 whose key no file can have.
  // Deleted. Only clients that may write can see older versions.
  "open/banner.3f9a2c1b.js": everybody, // Pages that are still open may load it for another day.
  "club/gadget.3f9a2c1b.js": "-- bps- ---- A----- v -", // It had a password, as long as there was one.
  "open/leaflet.txt": "-- bps- ---- A----- - -",
  "team/widget.3f9a2c1b.js": "-- bps- ---- AWR-S- - -",
  [purged]: "-- bps- ---- AW--S- - -", // Only its name is left, as that of a deleted file.
};

const acls: ReadonlyMap<string, Acl> = new Map([["open/diary.txt", "private"], ["team/poster.txt", "public-read"]]);
const deletedFiles = [
  "club/_headers",
  "club/gadget.3f9a2c1b.js",
  "open/banner.3f9a2c1b.js",
  "open/leaflet.txt",
  "team/widget.3f9a2c1b.js",
  purged,
];

/** The word in the name of a file, before its hash. */
function wordIn(name: string): string {
  return /([a-z]+)(?:\.3f9a2c1b)?\.\w+$/.exec(name)?.[1] ?? "";
}

/** Creates the object of S3 whose key no file can have. */
const putWeird = (() => {
  const call = { method: "PUT", target: "/team//weird.txt", body: "[weird]" };
  const { headers } = signedRequest(call, { secretKey: secretText });
  return { ...call, headers: lowerCase(headers) };
})();

/** How the server of a table is started, and who may read its files. */
export interface TableOptions extends Omit<WebOptions, "secret"> {
  /** Whether the ring has a secret; `true` if absent. */
  readonly hasSecret?: boolean;
  /** The port that gets the requests; that of everything if absent. */
  readonly side?: Side;
  /** {@linkcode clients} if absent. */
  readonly clients?: Readonly<Record<string, Client>>;
  /** {@linkcode everybody} if absent. */
  readonly letters?: string;
  /** {@linkcode readers} if absent. */
  readonly readers?: Readonly<Record<string, string>>;
  /** Further files, by their names. */
  readonly files?: Readonly<Record<string, string>>;
}

/** Opens a site with all files, and with the keys of the clients. */
async function openRing({ hasSecret = true, ...options }: TableOptions) {
  const backend = new FakeBackend();
  Object.assign(backend, { folderOf: (name: string) => ({ hasRecords: !name.startsWith("films/") }) });
  const put = async (item: string, text: string, acl?: Acl) => {
    const body = encoder.encode(text);
    const file = { sha256: sha256Of(body), size: body.length, contentType: contentTypeOf(item) };
    const more = acl === undefined ? {} : { more: withFacts(undefined, { acl }) };
    await backend.request({ type: "PUT", item, ...file, body, ...more });
  };
  backend.delete("none", { at: Date.now() - 2 * hourMs });
  for (const key of Object.values(keys)) await put(keyFileOf(key.name), encodeKey(key));
  await put(`${internalNames.markers}team`, "", "private");
  await put("_headers", "/members/*\n  Basic-Auth: visitor:password\n");
  await put("club/_headers", "/*\n  Basic-Auth: visitor:password\n");
  const putAll = async (names: readonly string[]) => {
    for (const name of names) await put(name, `[${wordIn(name)}]`, acls.get(name));
  };
  const names = Object.keys(readers).filter((name) => !name.includes("//"));
  await putAll(names);
  for (const [name, text] of Object.entries(options.files ?? {})) await put(name, text);
  backend.delete(keyFileOf("removed"), { at: Date.now() - hourMs });
  for (const name of deletedFiles) backend.delete(name, { what: "sync ." });
  await put(purgedFolder + purged, "");
  const headers = { name: "_headers", stamp: "f".repeat(48), sha256: "", size: 0, contentType: "" };
  backend.previews.set(preview, {
    files: [{ ...headers, deleted: true }],
    until: Date.now() + hourMs,
    isPublished: () => false,
  });
  backend.privacy.isRequested = options.isPrivate ?? false;
  const site = new Site(backend, { ...options, ...hasSecret && { secret } });
  // Without a secret, nobody can write to a private folder over S3.
  if (hasSecret) assertEquals((await answer(site, putWeird)).status, 200);
  return { backend, site, changeFiles: () => putAll(names.filter((name) => !deletedFiles.includes(name))) };
}

// The check.

/** A row of a table: who may send a request, and what they get. */
export type Row = readonly [
  allowed: string,
  expected: number | string,
  request: string,
  more?: { readonly headers?: Request["headers"]; readonly body?: string } | undefined,
];

/** Sends each request of a table as each client, and compares the letters. */
export async function checkTable(
  rows: readonly Row[],
  { clients: senders = clients, letters = everybody, side = "whole", ...options }: TableOptions = {},
): Promise<void> {
  const mayRead = options.readers ?? readers;
  const found: string[] = [];
  for (const [, expected, what, { headers = {}, body = "" } = {}] of rows) {
    const [method = "", target = ""] = what.split(" ");
    const request = { method, target, headers, body };
    const asked = JSON.stringify(request);
    let ring = await openRing(options);
    const faults: string[] = [];
    const send = async (letter: string) => {
      const sent = senders[letter]?.(request) ?? request;
      return await answer(ring.site, { ...sent, side, changeFiles: ring.changeFiles });
    };
    // Then the reply is in the caches that all clients share.
    if (method === "GET" && "b" in senders) await send("b");
    let line = "";
    for (const letter of letters) {
      if (letter === " ") {
        line += " ";
        continue;
      }
      const before = ring.backend.store.summary().digest;
      const { status, text } = await send(letter);
      const isAllowed = typeof expected === "number" ? status === expected : text.includes(expected);
      line += isAllowed ? letter : "-";
      const isRefused = status === 401 || status === 403 || /^Location\nlogin$/m.test(text);
      if (!isAllowed && !isRefused && typeof expected === "number") {
        faults.push(`${letter} gets ${status}`);
      }
      const isUnchanged = ring.backend.store.summary().digest === before;
      if (isRefused && !isUnchanged) faults.push(`${letter} is refused, and changes a file`);
      if (!isUnchanged) ring = await openRing(options);
      // For events, a ticket counts like the session that it comes from.
      const reader = target === "/_ring/events" ? letter.replace("t", "s").replace("T", "S") : letter;
      for (const [name, able] of Object.entries(mayRead)) {
        const word = wordIn(name);
        const isShown = text.includes(`[${word}]`) || (text.includes(word) && !asked.includes(word));
        const isGone = name === purged && text.includes(`[${word}]`);
        if (isGone || (isShown && !able.includes(reader))) faults.push(`${letter} sees ${name}`);
      }
    }
    found.push([line, expected, what, ...faults].join("  "));
  }
  const expected = rows.map(([allowed, expected, what]) => [allowed, expected, what].join("  "));
  assertEquals(found, expected);
}

/** Header fields with their names in lower case, as handlers get them. */
export function lowerCase(headers: Request["headers"]): Request["headers"] {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
}

/**
 * Sends a request to a site, without a connection, and returns the reply with its header. If the reply is a stream of
 * events, `changeFiles` causes some.
 */
async function answer(
  site: Site,
  { method, target, headers, body, address = "10.0.0.7", side = "whole", changeFiles }: Request & {
    readonly side?: Side;
    readonly changeFiles?: () => Promise<void>;
  },
): Promise<{ status: number; text: string }> {
  const bytes = encoder.encode(body);
  const length = method === "GET" || method === "HEAD" ? {} : { "content-length": `${bytes.length}` };
  const request = {
    method,
    url: target,
    body: bytes,
    headers: { host: defaultHostFor(target), ...length, ...headers },
    socket: { remoteAddress: address } as Socket,
  };
  const reply = await callHandler((request) => site.handle(request, side), request);
  const { status, fields, body: content } = prepareReply(request, reply);
  let text = fields.join("\n");
  if (content instanceof Uint8Array) text += decoder.decode(content);
  else if (typeof content === "object") {
    for await (const chunk of content) {
      text += typeof chunk === "string" ? chunk : decoder.decode(chunk);
    }
  } else if (content !== undefined) {
    const output = new PassThrough();
    content(output);
    await changeFiles?.();
    for await (const chunk of output) {
      text += chunk;
      // The events of all files come together. The numbers come every second.
      if (/event: file|numbers[^]+numbers/.test(text)) break;
    }
  }
  releaseReply(reply);
  return { status, text };
}
