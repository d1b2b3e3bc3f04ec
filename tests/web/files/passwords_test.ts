/** Passwords in `_headers` (`Basic-Auth`), for every way to read a file. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { startSession } from "../../../lib/protocol/wire/token.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { attemptsMax } from "../../../lib/web/auth/authorization.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { encodeRequest, type HttpAnswer, type HttpRequest } from "../exchange.ts";
import { firstPutMillis } from "../fake_backend.ts";
import { openSite } from "../open_site.ts";

const text = Secret.generate();
const secret = new Secret(text);

function basic(pair: string) {
  return { "Authorization": `Basic ${btoa(pair)}` };
}

const ada = basic("ada:secret");
const [session = ""] = startSession(secret, { isEncrypted: false }).split(";");

/** Every protected file has this text, and no other does. */
const hidden = "for members";

const headersText = `/members/*
  Basic-Auth: ada:secret grace:hopper
/plan.html
  Basic-Auth: ada:secret
/caf%C3%A9/*
  Basic-Auth: ada:secret
`;

const files = {
  "_headers": headersText,
  "_headers.gz": headersText,
  "_redirects": [
    "/inside/* /members/:splat 200",
    "/instead /members/a.txt 200!",
    "/none /members/a.txt 404",
    "/rules /_headers 200",
  ].join("\n"),
  "instead": "open",
  "index.html": "open",
  "members/index.html": hidden,
  "members/a.txt": hidden,
  "members/app.3f9a2c1b.js": hidden,
  "plan.html": hidden,
  "plan.html.gz": hidden,
  // One file for each form of Unicode, because the fake backend does not search for both forms.
  "caf\u00e9/a.txt": hidden,
  "cafe\u0301/a.txt": hidden,
};

const restic = { "Accept": "application/vnd.x.restic.rest.v2" };

/** Requests that only ada, grace and clients with the secret may send; each with what ada gets. */
const doors: readonly (readonly [HttpRequest | string, number])[] = [
  ["/members/a.txt", 200],
  [{ method: "HEAD", target: "/members/a.txt" }, 200],
  [{ target: "/members/a.txt", headers: { "Range": "bytes=0-3" } }, 206],
  [{ target: "/members/a.txt", headers: { "Range": "bytes=99-" } }, 416],
  [{ target: "/members/a.txt", headers: { "If-None-Match": "*" } }, 304],
  [{ target: "/members/a.txt", headers: { "If-Match": '"1"' } }, 412],
  [{ target: "/members/a.txt", headers: { "Accept-Encoding": "gzip" } }, 200],
  // The folder, its page, and missing files.
  ["/members/", 200],
  ["/members", 308],
  ["/members/index.html", 200],
  ["/members/index", 200],
  ["/members/none", 404],
  // Other spellings of the path.
  ["//members//a.txt", 200],
  ["/./members/./a.txt", 200],
  ["/%6dembers%2Fa.txt", 200],
  ["http://ring.test/members/a.txt?b", 200],
  ["/caf%C3%A9/a.txt", 200],
  ["/cafe%CC%81/a.txt", 200],
  // Other addresses of the file.
  ["/plan.html", 200],
  ["/plan", 200],
  ["/plan.html.gz", 200],
  ["/inside/a.txt", 200],
  ["/inside/", 200],
  ["/instead", 200],
  // Programs.
  [{ method: "PROPFIND", target: "/members/a.txt", headers: { "Depth": "0" } }, 207],
  [{ method: "PROPFIND", target: "/members", headers: { "Depth": "1" } }, 207],
  [{ target: "/members/", headers: restic }, 200],
  [{ target: "/members/a.txt", headers: restic }, 200],
];

function withHeaders(request: HttpRequest | string, headers: Readonly<Record<string, string>>) {
  const { headers: own, ...others } = typeof request === "string" ? { target: request } : request;
  return { ...others, headers: { ...own, ...headers } };
}

function assertRefused(answer: HttpAnswer, status: number, what: string): void {
  assertEquals(answer.status, status, what);
  assert(!answer.text.includes(hidden), what);
  assertEquals(answer.header("etag"), undefined, what);
  assertEquals(answer.header("cache-control"), "no-store", what);
}

for (const options of [{}, { secret }] satisfies WebOptions[]) {
  const ring = "secret" in options ? "a ring with a secret" : "a ring without a secret";
  testWithNet(`in ${ring}, every address of a protected file asks for a password`, async () => {
    await using site = await openSite({ ...options, listing: true }, files);
    for (const [request, status] of doors) {
      const what = JSON.stringify(request);
      const refused = await site.ask(request);
      assertRefused(refused, 401, what);
      assertMatch(refused.header("www-authenticate") ?? "", /^Basic realm="\/[^"]+", charset="UTF-8"$/);
      assertRefused(await site.ask(withHeaders(request, basic("ada:Secret"))), 401, what);
      for (const headers of [ada, ..."secret" in options ? [basic(`x:${text}`), { Cookie: session }] : []]) {
        const answer = await site.ask(withHeaders(request, headers));
        assertEquals(answer.status, status, what);
        assert(status !== 200 || answer.header("cache-control")?.startsWith("private"), what);
      }
    }
    assertEquals((await site.ask("/Members/a.txt")).status, 404);
    assertEquals((await site.ask("/")).header("cache-control"), "no-cache");
  });
}

testWithNet("lists leave out the files that a client may not read", async () => {
  await using site = await openSite({ secret, listing: true }, { ...files, "docs/a.txt": "open" });
  site.backend.delete("index.html");
  const json = { "Accept": "application/json" };
  const lists: readonly HttpRequest[] = [
    { target: "/", headers: json },
    { target: "/" },
    { target: "/", headers: restic },
    { method: "PROPFIND", target: "/", headers: { "Depth": "1" } },
    // A password opens a part of the site, not the page of the ring.
    { target: "/_ring/files.json" },
    { target: "/_ring/files.json?search=" },
    { target: "/_ring/folder.json" },
  ];
  for (const list of lists) {
    const what = JSON.stringify(list);
    const [visitor, member, owner] = await Promise.all(
      [{}, ada, { Cookie: session }].map(async (headers) => (await site.ask(withHeaders(list, headers))).text),
    );
    for (const name of ["plan.html", "_headers"]) {
      assertEquals(visitor?.includes(name), false, `${name} ${what}`);
      assertEquals(owner?.includes(name), true, `${name} ${what}`);
    }
    assertEquals(member?.includes("plan.html"), !list.target.startsWith("/_ring/"), what);
    assertEquals(member?.includes("_headers"), false, what);
    assertEquals(visitor?.includes("docs") || visitor?.includes("a.txt"), true, what);
  }
});

testWithNet("a page for missing files that is protected is not sent to others", async () => {
  await using site = await openSite(
    { spa: true },
    {
      ...files,
      "_headers": "/*\n Basic-Auth: ada:secret\n/open/*\n ! Basic-Auth",
      "404.html": hidden,
      "open/a.txt": "open",
    },
  );
  assertEquals((await site.ask("/open/a.txt")).text, "open");
  assertRefused(await site.ask("/open/b.png"), 404, "the site's own 404.html");
  assertRefused(await site.ask("/open/b"), 401, "the start page of an application");
  assertEquals((await site.ask({ target: "/open/b.png", headers: ada })).text, hidden);
  await using other = await openSite({}, files);
  assertRefused(await other.ask("/none"), 404, "another page for missing files");
});

testWithNet("_headers with passwords is only for clients with the secret", async () => {
  await using site = await openSite({ secret }, files);
  for (const target of ["/_headers", "/_headers.gz", "/rules", "//_headers"]) {
    assertEquals((await site.ask(target)).status, 401, target);
    assertEquals((await site.ask({ target, headers: ada })).status, 401, target);
    assertEquals((await site.ask({ target, headers: { Cookie: session } })).status, 200, target);
  }
  site.backend.put("_headers", "/*\n X-A: 1");
  assertEquals((await site.ask("/_headers")).status, 200);
  assertEquals((await site.ask("/_headers.gz")).status, 401);
  site.backend.put("_headers", "/*\n # Basic-Auth: ada:old");
  assertEquals((await site.ask("/_headers")).status, 401);
});

testWithNet("a copy beside a _headers with passwords is only for clients with the secret", async () => {
  const copies = [
    "_headers~",
    "_headers.old",
    "_headers.txt",
    "_headers (1)",
    "._headers.swp",
    "#_headers#",
    "Copy of _headers",
  ];
  const others = ["http_headers.html", "docs/_headers.html"];
  const added = Object.fromEntries([...copies, ...others].map((name) => [name, headersText]));
  await using site = await openSite({ secret }, { ...files, ...added });
  for (const target of copies.map((name) => `/${encodeURIComponent(name)}`)) {
    assertEquals((await site.ask(target)).status, 401, target);
    assertEquals((await site.ask({ target, headers: ada })).status, 401, target);
    assertEquals((await site.ask({ target, headers: { Cookie: session } })).status, 200, target);
  }
  for (const name of others) assertEquals((await site.ask(`/${name}`)).status, 200, name);
});

testWithNet("without a secret, nobody can use _headers with passwords over HTTP", async () => {
  await using site = await openSite({}, files);
  for (
    const request of [
      { target: "/_headers" },
      { method: "PUT", target: "/_headers", body: "" },
      { method: "DELETE", target: "/_headers" },
      { method: "MOVE", target: "/_headers", headers: { "Destination": "/old" } },
      { method: "COPY", target: "/index.html", headers: { "Destination": "/_headers" } },
    ]
  ) assertEquals((await site.ask(withHeaders(request, ada))).status, 403, request.method);
  assertEquals((await site.ask("/members/a.txt")).status, 401);
});

testWithNet("protected files cannot be copied or moved to where everybody can read", async () => {
  await using site = await openSite({}, { "a/_headers": headersText, "a/members/b": hidden });
  for (const method of ["COPY", "MOVE"]) {
    for (const [target, status] of [["/a/members/b", 401], ["/a/members/", 401], ["/a", 403]] as const) {
      const request = { method, target, headers: { "Destination": "/copy" } };
      assertRefused(await site.ask(request), status, `${method} ${target}`);
    }
  }
  assertEquals((await site.ask({ method: "DELETE", target: "/a/" })).status, 403);
  const copy = { method: "COPY", target: "/a/members/b", headers: { ...ada, Destination: "/copy" } };
  assertEquals((await site.ask(copy)).status, 201);
});

testWithNet("older versions need the password that the file has now", async () => {
  await using site = await openSite({}, files);
  site.backend.put("members/a.txt", "new");
  site.backend.put("_headers", `/members/*\n Basic-Auth: ada:secret`);
  const at = new Date(firstPutMillis + 60_000).toISOString();
  for (const target of [`/_ring/at/${at}/members/a.txt`, "/_ring/versions.json?name=members/a.txt"]) {
    assertRefused(await site.ask(target), 401, target);
    assertEquals((await site.ask({ target, headers: ada })).status, 200, target);
  }
  // Older versions keep the password, even when `_headers` no longer has it.
  site.backend.put("_headers", "");
  assertRefused(await site.ask(`/_ring/at/${at}/members/a.txt`), 401, "without a password now");
  for (const target of [`/_ring/at/${at}/_headers`, "/_ring/versions.json?name=_headers"]) {
    assertRefused(await site.ask(target), 403, target);
  }
  site.backend.put("_headers", headersText);
  assert(!(await site.ask("/_ring/log.json")).text.includes("members"));
});

testWithNet("events about protected files are for clients with the secret", async () => {
  await using site = await openSite({ secret }, files);
  const read = async (headers: Readonly<Record<string, string>>) => {
    using connection = await site.connect();
    await connection.send(encodeRequest({ target: "/_ring/events", headers }));
    let received = "";
    while (!received.includes("open.txt")) {
      received += new TextDecoder().decode(await connection.read());
    }
    return received;
  };
  const listeners = [read({}), read({ Cookie: session })];
  await eventually(() => site.underWay === 2, { what: "two listeners" });
  for (const name of ["members/new.txt", "open.txt"]) {
    site.backend.activity.noteStored(site.backend.put(name, name), undefined);
  }
  const received = await Promise.all(listeners);
  assertEquals(received.map((text) => text.includes("members/new.txt")), [false, true]);
});

testWithNet("passwords count in the folder of the site, at every host name and server", async () => {
  const domains = [{ name: "a.example", folder: "a/" }];
  const own = { "a/_headers": headersText, "a/members/b.txt": hidden, "members/b.txt": "open" };
  for (const options of [{ domains }, {}]) {
    await using site = await openSite(options, own);
    assertRefused(await site.ask("/a/members/b.txt"), 401, "the address of the ring");
    assertEquals((await site.ask("/members/b.txt")).text, "open");
    const atSite = { target: "/members/b.txt", headers: { "Host": "a.example" } };
    assertEquals((await site.ask(atSite)).status, "domains" in options ? 401 : 200);
  }
});

testWithNet("while _headers cannot be read, its site is closed and others are open", async () => {
  for (const size of [0, inlineBytesMax]) {
    const headers = `${headersText}#${"x".repeat(size)}`;
    await using site = await openSite(
      { secret },
      { "a/_headers": headers, "a/members/b.txt": hidden, "b.txt": "open" },
    );
    const { backend } = site;
    assertRefused(await site.ask("/a/members/b.txt"), 401, "a large _headers");
    const { sha256 } = backend.put("a/_headers", `${headers} `);
    const body = backend.bodies.get(sha256);
    backend.bodies.delete(sha256);
    backend.answer = { status: 503, error: "Nobody has it" };
    assertRefused(await site.ask("/a/members/b.txt"), 503, "the body is lost");
    assertEquals((await site.ask("/b.txt")).text, "open");
    const owner = { target: "/a/members/b.txt", headers: { Cookie: session } };
    assertEquals((await site.ask(owner)).text, hidden);
    // Another server has the body.
    backend.answer = undefined;
    backend.beforeAnswer = () => body && backend.bodies.set(sha256, body);
    assertRefused(await site.ask("/a/members/b.txt"), 401, "the body comes from elsewhere");
    assertEquals(backend.openBodies, 0);
  }
});

testWithNet("a server that joins asks the others for the passwords", async () => {
  await using site = await openSite({}, files);
  const { backend } = site;
  backend.isCurrent = false;
  assertRefused(await site.ask("/members/a.txt"), 401, "joining");
  assertEquals((await site.ask({ target: "/members/a.txt", headers: ada })).text, hidden);
  assertEquals((await site.ask("/index.html")).text, "open");
  const look = backend.look.bind(backend);
  // The server that joins has no `_headers` on its own disk yet.
  backend.look = () => undefined;
  backend.beforeAnswer = () => backend.look = look;
  assertRefused(await site.ask("/members/a.txt"), 401, "joining, without _headers");
});

testWithNet("only browsers keep protected files, unless the site sets Cache-Control for them", async () => {
  const cases = [
    ["", "private, no-cache", "private, no-cache"],
    ["/*\n Cache-Control: public, max-age=60", "private, max-age=60", "private, max-age=60"],
    ["/*.3f9a2c1b.js\n Cache-Control: public, max-age=60", "private, no-cache", "private, max-age=60"],
    ["/members/*\n Cache-Control: public, max-age=60", "public, max-age=60", "public, max-age=60"],
  ];
  for (const [more = "", page, asset] of cases) {
    await using site = await openSite({}, { ...files, "_headers": `${headersText}\n${more}` });
    const targets = ["/members/a.txt", "/members/app.3f9a2c1b.js"];
    const found = targets.map(async (target) => (await site.ask({ target, headers: ada })).header("cache-control"));
    assertEquals(await Promise.all(found), [page, asset]);
  }
});

testWithNet(
  "a client that guesses passwords has to wait; a client that repeats one wrong password does not",
  async () => {
    await using site = await openSite({ secret }, files);
    const target = "/members/a.txt";
    for (let count = 0; count < 2 * attemptsMax; count++) {
      assertEquals((await site.ask({ target, headers: basic("ada:old") })).status, 401);
    }
    for (let count = 1; count < attemptsMax; count++) {
      assertEquals((await site.ask({ target, headers: basic(`ada:${count}`) })).status, 401);
    }
    assertEquals((await site.ask({ target, headers: ada })).status, 429);
    const others = [basic("grace:hopper"), basic(`ada:${text}`)];
    for (const headers of others) assertEquals((await site.ask({ target, headers })).status, 200);
    const put = { method: "PUT", target: "/new", headers: basic(`x:${text}`), body: "new" };
    assertEquals((await site.ask(put)).status, 201);
  },
);

testWithNet("without a secret, nobody can take back the passwords over HTTP", async () => {
  await using site = await openSite({}, { "_headers": "", "a.txt": hidden });
  const [id, headers] = [commandId(firstPutMillis), "/*\n Basic-Auth: ada:secret"];
  const { stamp } = site.backend.look("_headers") ?? {};
  const command = { "Ring-Command": `${id} sync` };
  await site.ask({ method: "PUT", target: "/_headers", headers: command, body: headers });
  const actions = [`/_ring/undo?id=${id}`, `/_ring/restore?name=_headers&stamp=${stamp}`];
  for (const target of actions) {
    assertRefused(await site.ask({ method: "POST", target }), 403, target);
  }
  assertRefused(await site.ask("/a.txt"), 401, "the file is still protected");
});

testWithNet("a style that a sync has deleted, with its password, does not become public", async () => {
  await using site = await openSite({}, { ...files, "members/a.3f9a2c1b.css": hidden, "b.3f9a2c1b.css": "open" });
  const deletion = { at: Date.now(), what: "sync site/" };
  site.backend.delete("b.3f9a2c1b.css", deletion);
  site.backend.put("_headers", "/*\n X-A: 1");
  site.backend.delete("members/a.3f9a2c1b.css", deletion);
  assertEquals((await site.ask("/b.3f9a2c1b.css")).text, "open");
  assertRefused(await site.ask("/members/a.3f9a2c1b.css"), 404, "a deleted style");
});

testWithNet("without a secret, a signed request gets no protected files either", async () => {
  await using site = await openSite({}, { "a/_headers": headersText, "a/members/b.txt": hidden, "a/c.txt": "open" });
  const signed = { "Authorization": "AWS4-HMAC-SHA256 Credential=ring/20261219/a/s3/aws4_request" };
  const ask = (target: string, method = "GET", headers = {}) =>
    site.ask({ method, target, headers: { ...signed, ...headers } });
  assertEquals((await ask("/a/c.txt")).text, "open");
  const listed = (await ask("/a?list-type=2")).text;
  assertEquals([...listed.matchAll(/<Key>([^<]*)/g)].map(([, key]) => key), ["c.txt"]);
  for (const name of ["members/b.txt", "_headers"]) {
    assertEquals((await ask(`/a/${name}`)).status, 403, name);
    assertEquals((await ask(`/a/${name}`, "PUT", { "Content-Length": "0" })).status, 403, name);
    const copy = { "x-amz-copy-source": `/a/${name}` };
    assertEquals((await ask("/a/copy", "PUT", copy)).status, 403, name);
  }
  const older = site.backend.look("a/members/b.txt")?.stamp;
  site.backend.put("a/members/b.txt", "new");
  const version = await ask(`/a/members/b.txt?versionId=${older}`);
  assertEquals([version.status >= 400, version.text.includes(hidden)], [true, false]);
  const versions = (await ask("/a?versions")).text;
  assertEquals([versions.includes("c.txt"), versions.includes("b.txt")], [true, false]);
});
