/**
 * Keys: how they are made, removed and combined. The tables in `access/` say what each client may do, with a key or
 * without one.
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { encodeKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { listenersMax } from "../../../lib/web/api/event_stream.ts";
import { attemptsMax } from "../../../lib/web/auth/authorization.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { testWithNet } from "../../support/permission.ts";
import { type OpenSite, openSite } from "../open_site.ts";
import { s3Client } from "../../features/s3/s3_client.ts";

const secretText = Secret.generate();
const secret = new Secret(secretText);

const files = {
  "docs/a.txt": "a document",
  "photos/a.txt": "a photo",
  "other/a.txt": "something else",
  "top.txt": "at the top",
};

/** Makes a key, and returns its password. */
function makeKey(
  { backend }: Pick<OpenSite, "backend">,
  name: string,
  { write = [], read = [] }: { write?: readonly string[]; read?: readonly string[] },
): string {
  const key = { name, write, read, nonce: crypto.randomUUID() };
  backend.put(keyFileOf(name), encodeKey(key));
  return passwordOf(secret, key);
}

function basic(user: string, password: string): Record<string, string> {
  return { "Authorization": `Basic ${btoa(`${user}:${password}`)}` };
}

/**
 * A site with four clients: a key that may read `docs/`, one that may write `photos/`, a removed one, and the secret.
 */
async function openKeyedSite(options: WebOptions = {}) {
  const site = await openSite({ secret, isPrivate: true, ...options }, files);
  const passwords = {
    reader: makeKey(site, "reader", { read: ["docs/"] }),
    writer: makeKey(site, "writer", { write: ["photos/"] }),
    removed: makeKey(site, "removed", { write: [""] }),
    ring: secretText,
  };
  site.backend.delete(keyFileOf("removed"));
  return { site, passwords };
}

testWithNet("a client with a key sees only the folders of the key, however it lists them", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const headers = basic("writer", passwords.writer);
  site.backend.put("_ring/folders/other/empty", "");
  site.backend.put("_ring/folders/photos/empty", "");
  site.backend.put("_ring/locks/other/a.txt", "[]");
  const targets = [
    ...[
      "/_ring/files.json",
      "/_ring/files.json?search=a",
      "/_ring/files.json?words=a",
      "/_ring/files.json?prefix=_ring/",
    ],
    ...["/_ring/files.json?prefix=_ring/keys/", "/_ring/files.json?prefix=_ring/folders/"],
    ...["/_ring/files.json?prefix=_ring/locks/", "/_ring/files.json?prefix=other/"],
    ...["/_ring/folder.json", "/_ring/folder.json?name=other/", "/_ring/folder.json?name=_ring/"],
    "/_ring/locks.json",
  ];
  const texts = await Promise.all(
    targets.map(async (target) => (await site.ask({ target, headers })).text.replace(/"folder":"[^"]*"/, "")),
  );
  const found = await site.ask({ method: "PROPFIND", target: "/", headers: { ...headers, Depth: "1" } });
  const s3 = s3Client(site.port, { accessKey: "writer", secretKey: passwords.writer });
  texts.push(found.text, (await s3("/")).text);
  for (const [index, text] of texts.entries()) {
    assert(!/other|docs|top\.txt|reader/.test(text), `${targets[index] ?? "the folder"}: ${text}`);
  }
  assertStringIncludes(texts[0] ?? "", "photos/a.txt");
  assertStringIncludes(found.text, "<D:href>/photos/</D:href>");
});

testWithNet("the folder of a new key exists before it has files, in another one, too", async () => {
  const { site } = await openKeyedSite();
  await using _ = site;
  const password = makeKey(site, "ada", { write: ["new/deep/"] });
  const headers = basic("ada", password);
  const statusOf = async (method: string, target: string, more = {}) =>
    (await site.ask({ method, target, headers: { ...headers, ...more } })).status;
  assertEquals(await statusOf("PROPFIND", "/new/deep/", { Depth: "1" }), 207);
  assertEquals(await statusOf("MKCOL", "/new/deep/er"), 201);
  assertEquals(await statusOf("MKCOL", "/new/other"), 403);
  const s3 = s3Client(site.port, { accessKey: "ada", secretKey: password });
  assertEquals((await s3({ method: "PUT", target: "/new/deep/a", body: "a" })).status, 200);
  assertEquals((await s3({ method: "PUT", target: "/new/a", body: "a" })).status, 403);
});

testWithNet("a key that reads one folder and writes another copies from one to the other", async () => {
  const { site } = await openKeyedSite();
  await using _ = site;
  const headers = basic("ada", makeKey(site, "ada", { write: ["photos/"], read: ["docs/"] }));
  const statusOf = async (method: string, target: string, destination: string) =>
    (await site.ask({ method, target, headers: { ...headers, Destination: destination } })).status;
  assertEquals(await statusOf("COPY", "/docs/a.txt", "/photos/b.txt"), 201);
  assertEquals(await statusOf("COPY", "/docs/", "/photos/docs/"), 201);
  assertEquals(await statusOf("COPY", "/photos/", "/docs/photos/"), 403);
  assertEquals(await statusOf("MOVE", "/docs/a.txt", "/photos/c.txt"), 403);
  assertEquals(site.backend.look("photos/docs/a.txt")?.size, files["docs/a.txt"].length);
  assertEquals(site.backend.look("docs/photos/a.txt"), undefined);
});

testWithNet("of the objects in one request, a key deletes those that it may write", async () => {
  const { site } = await openKeyedSite();
  await using _ = site;
  const secretKey = makeKey(site, "ada", { write: ["photos/new/"], read: ["photos/"] });
  site.backend.put("photos/new/a.txt", "new");
  const s3 = s3Client(site.port, { accessKey: "ada", secretKey });
  const objects = ["a.txt", "new/a.txt"].map((key) => `<Object><Key>${key}</Key></Object>`);
  const body = `<Delete>${objects.join("")}</Delete>`;
  const { text } = await s3({ method: "POST", target: "/photos?delete", body });
  assertStringIncludes(text, "<Error><Key>a.txt</Key><Code>AccessDenied</Code>");
  assertStringIncludes(text, "<Deleted><Key>new/a.txt</Key></Deleted>");
  assertEquals((await s3("/photos/a.txt")).text, files["photos/a.txt"]);
  assertEquals((await s3("/photos/new/a.txt")).status, 404);
});

testWithNet("wrong names and passwords get 401, however many they are, and the right ones are accepted", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const put = async (user: string, password: string) => {
    const request = { method: "PUT", target: "/photos/b.txt", body: "new" };
    return (await site.ask({ ...request, headers: basic(user, password) })).status;
  };
  assertEquals(await put("writer", passwords.writer), 201);
  assertEquals(await put("nobody", passwords.writer), 401);
  assertEquals(await put("writer", passwords.reader), 401);
  for (let tries = 0; tries < 2 * attemptsMax; tries++) {
    assertEquals(await put("writer", passwords.writer.replace(/.$/, "~")), 401);
    assertEquals(await put("writer", passwords.removed), 401);
  }
  assertEquals(await put("writer", passwords.writer), 204);
});

testWithNet("a key that is made again has another password", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const password = makeKey(site, "reader", { read: ["docs/"] });
  const statusWith = async (password: string) =>
    (await site.ask({ target: "/docs/a.txt", headers: basic("reader", password) })).status;
  assertEquals([await statusWith(passwords.reader), await statusWith(password)], [401, 200]);
  const headers = basic("removed", passwords.removed);
  const removed = await site.ask({ target: "/docs/a.txt", headers });
  assertStringIncludes(removed.text, "or the key was revoked");
});

testWithNet("in an open ring, the owner of a key can still read what everybody can", async () => {
  const { site, passwords } = await openKeyedSite({ isPrivate: false });
  await using _ = site;
  site.backend.put("_headers", "/other/*\n  Basic-Auth: visitor:password\n");
  const headers = basic("writer", passwords.writer);
  const statusOf = async (target: string) => (await site.ask({ target, headers })).status;
  assertEquals(await statusOf("/docs/a.txt"), 200);
  assertEquals(await statusOf("/other/a.txt"), 403);
  assertEquals(await statusOf("/photos/a.txt"), 200);
});

testWithNet("the password of a key logs a browser in, until the key is removed", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const form = `secret=${encodeURIComponent(passwords.writer)}`;
  const login = await site.ask({ method: "POST", target: "/_ring/login", body: form });
  assertEquals(login.status, 303);
  const [cookie = ""] = login.header("set-cookie")?.split(";") ?? [];
  const ask = async (method: string, target: string, body?: string) =>
    await site.ask({ method, target, headers: { Cookie: cookie }, ...(body && { body }) });
  assertEquals((await ask("PUT", "/photos/b.txt", "new")).status, 201);
  assertEquals((await ask("PUT", "/docs/b.txt", "new")).status, 403);
  assertEquals((await ask("POST", "/_ring/invite")).status, 403);
  const { ticket, user } = JSON.parse((await ask("GET", "/_ring/status.json")).text);
  assertEquals(user, "writer");
  using events = await site.connect();
  await events.send(`GET /_ring/events?ticket=${ticket} HTTP/1.1\r\nHost: ring.test\r\n\r\n`);
  assertEquals((await events.receiveHead()).status, 200);
  site.backend.put("docs/hidden.txt", "hidden");
  site.backend.put("photos/shown.txt", "shown");
  let text = "";
  while (!text.includes("shown.txt")) text += new TextDecoder().decode(await events.read());
  assert(!text.includes("hidden.txt"));
  site.backend.delete(keyFileOf("writer"));
  assertEquals((await ask("PUT", "/photos/c.txt", "new")).status, 401);
});

testWithNet("the totals of files include a private folder only for its readers", async () => {
  const { site, passwords } = await openKeyedSite({ isPrivate: false });
  await using _ = site;
  const [owner, reader] = [basic("ring", secretText), basic("reader", passwords.reader)];
  const all = basic("all", makeKey(site, "all", { read: [""] }));
  const statusFor = async (headers: Record<string, string>) =>
    JSON.parse((await site.ask({ target: "/_ring/status.json", headers })).text);
  const quota = '<propfind xmlns="DAV:"><prop><quota-used-bytes/></prop></propfind>';
  /** Whether a client gets the totals: in the status, in the events with its ticket, and over WebDAV. */
  const getsTotals = async (headers: Record<string, string>) => {
    const { files, bytes, hidesTotals, ticket } = await statusFor(headers);
    using events = await site.connect();
    await events.send(`GET /_ring/events?ticket=${ticket} HTTP/1.1\r\nHost: ring.test\r\n\r\n`);
    let text = "";
    while (!text.includes("latencyMs")) text += new TextDecoder().decode(await events.read());
    const find = { method: "PROPFIND", target: "/", headers: { ...headers, Depth: "0" } };
    const { status, text: found } = await site.ask({ ...find, body: quota });
    assertEquals(status, 207);
    const areShown = [...[files > 0, bytes > 0, !hidesTotals], ...[
      /"files":[1-9]/.test(text),
      /"storedBytes":[1-9]/.test(text),
      /bytes>[1-9]/.test(found),
    ]];
    assertEquals(new Set(areShown).size, 1, `${areShown}`);
    return areShown[0];
  };
  for (const headers of [{}, reader, all, owner]) assertEquals(await getsTotals(headers), true);

  const closing = { method: "POST", target: "/_ring/access?folder=other/&acl=private" };
  assertEquals((await site.ask({ ...closing, headers: owner })).status, 200);
  for (const headers of [{}, reader]) assertEquals(await getsTotals(headers), false);
  for (const headers of [all, owner]) assertEquals(await getsTotals(headers), true);
  assertMatch((await site.ask("/_ring/metrics")).text, /^ring_files [1-9]/m);
});

testWithNet("a key that may only read does not get the passwords of visitors", async () => {
  const { site, passwords } = await openKeyedSite({ isPrivate: false });
  await using _ = site;
  site.backend.put("docs/_headers", "/*\n  Basic-Auth: visitor:password\n");
  const headers = basic("ada", makeKey(site, "ada", { read: ["docs/"], write: ["photos/"] }));
  const target = "/docs/_headers";
  assertEquals((await site.ask({ target: "/docs/a.txt", headers })).status, 200);
  assertEquals((await site.ask({ target, headers })).status, 403);
  const s3 = s3Client(site.port, { accessKey: "reader", secretKey: passwords.reader });
  assertEquals((await s3(target)).status, 403);
  const copies = [[target, "/photos/b.txt"], ["/docs/", "/photos/docs/"]] as const;
  for (const [target, to] of copies) {
    await site.ask({ method: "COPY", target, headers: { ...headers, Destination: to } });
  }
  assertEquals(site.backend.look("photos/docs/a.txt")?.size, files["docs/a.txt"].length);
  const found = ["photos/b.txt", "photos/docs/_headers"].map((name) => site.backend.look(name));
  assertEquals(found, [undefined, undefined]);
});

testWithNet("clients without the secret do not see who has a key", async () => {
  const { site } = await openKeyedSite({ isPrivate: false });
  await using _ = site;
  const target = "/_ring/files.json?prefix=_ring/keys/";
  assertEquals(JSON.parse((await site.ask(target)).text).files, []);
  const all = await site.ask({ target, headers: basic("ring", secretText) });
  assertEquals(JSON.parse(all.text).files.length, 2);
});

testWithNet("the log names the key that has made a change", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const headers = { ...basic("writer", passwords.writer), "Ring-Command": "0abcdefghi put%20b.txt" };
  await site.ask({ method: "PUT", target: "/photos/b.txt", body: "new", headers });
  const log = await site.ask({ target: "/_ring/log.json", headers: basic("ring", secretText) });
  assertEquals(JSON.parse(log.text).commands[0].by, "writer");
});

testWithNet("a key also works with the cookie of a preview that was published", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const list = "a".repeat(64);
  const until = Date.now() + 60_000;
  site.backend.previews.set(list, { files: [], until, isPublished: () => true });
  const headers = { ...basic("reader", passwords.reader), "Cookie": `ring_preview=${list}` };
  assertEquals((await site.ask({ target: "/docs/a.txt", headers })).text, "a document");
  assertEquals((await site.ask({ target: "/photos/a.txt", headers })).status, 403);
});

testWithNet("a key opens a preview of its folder, in a private ring, too", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const list = "a".repeat(64);
  const { sha256, size } = site.backend.put("b", "new");
  const record = { name: "docs/a.txt", stamp: "f".repeat(48), sha256, size, contentType: "" };
  const until = Date.now() + 60_000;
  site.backend.previews.set(list, { files: [record], until, isPublished: () => false });
  const headers = { ...basic("reader", passwords.reader), "Cookie": `ring_preview=${list}` };
  // More than the wrong secrets that a client may send.
  for (let reads = 0; reads <= attemptsMax; reads++) {
    assertEquals((await site.ask({ target: "/docs/a.txt", headers })).text, "new");
  }
  assertEquals((await site.ask({ target: "/photos/a.txt", headers })).status, 403);
});

testWithNet("the folder of a key is found without the slash at the end of its name", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const found = await site.ask({ target: "/docs", headers: basic("reader", passwords.reader) });
  assertEquals([found.status, found.header("location")], [308, "docs/"]);
});

testWithNet("the clients of all keys share the limit of listeners", async () => {
  const { site, passwords } = await openKeyedSite({ listenersPerAddressMax: 0 });
  await using _ = site;
  using held = new DisposableStack();
  const listen = async (client: "reader" | "writer" | "ring") => {
    const connection = held.use(await site.connect());
    const { Authorization } = basic(client, passwords[client]);
    const head = `GET /_ring/events HTTP/1.1\r\nHost: ring.test\r\n`;
    await connection.send(`${head}Authorization: ${Authorization}\r\n\r\n`);
    return (await connection.receiveHead()).status;
  };
  for (let count = 0; count < listenersMax; count++) assertEquals(await listen("reader"), 200);
  assertEquals([await listen("reader"), await listen("writer"), await listen("ring")], [503, 503, 503]);
});

testWithNet("a key lists older versions where it may write everything that it sees", async () => {
  const { site } = await openKeyedSite();
  await using _ = site;
  for (const name of ["photos/new/a.txt", "photos/newer.txt"]) site.backend.put(name, "new");
  const clientWith = (name: string, folders: Parameters<typeof makeKey>[2]) =>
    s3Client(site.port, { accessKey: name, secretKey: makeKey(site, name, folders) });
  const [mixed, writer] = [
    clientWith("ada", { write: ["photos/new/"], read: ["photos/"] }),
    clientWith("bob", { write: ["photos/new/"] }),
  ];
  const queries = ["", "&prefix=new", "&prefix=new%2F", "&prefix=new%2Fa", "&prefix=other%2F"];
  const statusesOf = async (s3: typeof mixed, list: string) => {
    const answers = queries.map((query) => s3(`/photos?${list}${query}`));
    return (await Promise.all(answers)).map(({ status }) => status);
  };
  assertEquals(await statusesOf(mixed, "versions"), [403, 403, 200, 200, 403]);
  assertEquals(await statusesOf(writer, "versions"), [200, 200, 200, 200, 403]);
  // The server does not know which of the uploads to a bucket a key may see.
  for (const s3 of [mixed, writer]) {
    assertEquals(await statusesOf(s3, "uploads"), [403, 403, 200, 200, 403]);
  }
  for (const s3 of [mixed, writer]) {
    const refused = await s3({ method: "DELETE", target: "/photos?prefix=new%2F" });
    assertEquals(refused.status, 501);
  }
});

testWithNet("clients of all keys, and those who see a preview, share one copy in memory", async () => {
  const { site, passwords } = await openKeyedSite({ isPrivate: false });
  await using _ = site;
  const { backend } = site;
  const { sha256 } = backend.put("docs/large", "x".repeat(inlineBytesMax + 1));
  let opened = 0;
  const openBody = backend.openBody.bind(backend);
  backend.openBody = (name) => {
    if (name === sha256) opened++;
    return openBody(name);
  };
  const clients = [
    {},
    ...Object.entries(passwords).map(([user, password]) => basic(user, password)),
    ...["a", "b", "c", "d"].map((digit) => {
      const list = digit.repeat(64);
      const until = Date.now() + 60_000;
      backend.previews.set(list, { files: [], until, isPublished: () => false });
      return { "Cookie": `ring_preview=${list}` };
    }),
  ];
  const found: number[] = [];
  for (const headers of clients) {
    assertEquals((await site.ask({ target: "/docs/large", headers })).status, 200);
    found.push(opened);
  }
  assertEquals(found, clients.map(() => 1));
});

testWithNet("a folder that a key has emptied still exists for a moment, for all clients", async () => {
  const { site, passwords } = await openKeyedSite();
  await using _ = site;
  const writer = basic("writer", passwords.writer);
  await site.ask({ method: "DELETE", target: "/photos/a.txt", headers: writer });
  const headers = { ...basic("ring", secretText), "Depth": "0" };
  const found = await site.ask({ method: "PROPFIND", target: "/photos/", headers });
  assertEquals(found.status, 207);
});
