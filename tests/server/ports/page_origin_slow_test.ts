/** The page's own origin and the logins of browsers, with real servers in this process. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { makeLoginReference, startSession } from "../../../lib/protocol/wire/token.ts";
import type { ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { loginsPerUserMax } from "../../../lib/web/auth/logins.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { needsManyLoopbacks } from "../../support/system.ts";
import { ask, type HttpAnswer, type HttpRequest } from "../../web/exchange.ts";

const ip = "127.0.0.1";
const secret = new Secret(Secret.generate());
const bearer = { "Authorization": `Bearer ${secret.reveal()}` };
const firefox = { "User-Agent": "Mozilla/5.0 (Android 16) Gecko/153.0 Firefox/153.0" };
const html = { ...firefox, "Accept": "text/html" };

type Fields = Readonly<Record<string, string>>;
type Send = (line: string, headers?: Fields, body?: HttpRequest["body"]) => Promise<HttpAnswer>;

/** Sends requests such as `GET /a` to a port. */
function senderFor(port: () => string): Send {
  return (line, headers = {}, body) => {
    const [method = "", target = ""] = line.split(" ");
    const fields = { "Host": `${ip}:${port()}`, ...headers };
    return ask(Number(port()), { method, target, headers: fields, ...(body !== undefined && { body }) });
  };
}

/** Starts a server as `ring server` does. `separate` resolves with the address of its page. */
async function start(options: Partial<ServerOptions> = {}) {
  const { promise: separate, resolve } = Promise.withResolvers<string>();
  let page: string | undefined;
  const server = await startServer({
    ip,
    port: 0,
    secret,
    web: { port: 0 },
    separatesPage: (isNewRing) => isNewRing,
    onPage: (url) => resolve(page = url),
    ...options,
  });
  const { address, web = "" } = server;
  const client = await RingClient.connect(address, { secret: options.secret ?? secret, timeoutMs: 30_000 });
  return {
    address,
    web,
    separate,
    client,
    site: senderFor(() => new URL(web).port),
    page: senderFor(() => new URL(page ?? web).port),
    async [Symbol.asyncDispose]() {
      client.close();
      await server.stop();
    },
  };
}

type Started = Awaited<ReturnType<typeof start>>;

/** Starts a server with a private file, and a public page. */
async function startWithFiles(options: Partial<ServerOptions> = {}): Promise<Started> {
  const server = await start(options);
  await server.site("PUT /tax/2025.html", bearer, "income");
  await server.site("PUT /about.html", bearer, "about");
  await server.site("POST /_ring/access?folder=tax/&acl=private", bearer);
  return server;
}

function cookieOf(answer: HttpAnswer): { Cookie: string } {
  return { "Cookie": answer.header("set-cookie")?.split(";")[0] ?? "" };
}

async function logIn(send: Send, text = secret.reveal()): Promise<{ Cookie: string }> {
  const answer = await send("POST /_ring/login", firefox, `secret=${text}`);
  assertEquals(answer.status, 303);
  return cookieOf(answer);
}

async function addKey({ client }: Started, folder: string): Promise<string> {
  const { key, body } = createKey({ name: "wiki", read: [], write: [folder] });
  await client.put(keyFileOf(key.name), { size: body.length, body });
  return passwordOf(secret, key);
}

async function statusesOf(send: Send, headers: Fields): Promise<number[]> {
  const lines = ["GET /tax/2025.html", "PUT /new", "GET /_ring/log.json", "POST /_ring/pass"];
  const answers = await Array.fromAsync(lines, (line) => send(line, headers, line === "PUT /new" ? "x" : undefined));
  return answers.map(({ status }) => status < 300 ? 200 : status);
}

const [admitted, refused] = [[200, 200, 200, 200], [401, 401, 401, 401]];

testWithNet("a new ring has its page at the ring's port, and the site ignores its login", async () => {
  await using first = await startWithFiles();
  await using second = await start({ previous: first.address });
  const cookie = await logIn(first.page);
  const renamed = { "Cookie": cookie.Cookie.replace("ring_page", "ring_session") };
  const older = { "Cookie": startSession(secret, { isEncrypted: false }).split(";")[0] ?? "" };
  assertEquals(await second.separate, `http://${second.address}/_ring/`);
  for (const { address, client, site, page } of [first, second]) {
    assertEquals((await client.status()).page, `http://${address}/`);
    for (const headers of [cookie, renamed, older]) {
      assertEquals(await statusesOf(site, headers), refused);
    }
    assertEquals(await statusesOf(site, bearer), admitted);
    for (const path of ["/_ring/", "/_ring/login", "/_ring/login?ticket=1", "/"]) {
      const location = `http://${address}${path === "/" ? "/_ring/" : path}`;
      assertEquals((await site(`GET ${path}`, html)).header("location"), location);
    }
    assertEquals((await site("POST /_ring/login", firefox, `secret=${secret.reveal()}`)).status, 401);
    assertEquals((await page("GET /_ring/")).status, 200);
  }
  assertEquals(await statusesOf(first.page, cookie), admitted);
  assertEquals((await first.client.status()).files, 3);
});

testWithNet("only a file that browsers read as a PDF has no sandbox, also as an older version", async () => {
  await using server = await startWithFiles();
  const { page } = server;
  const cases = [
    ["a.pdf", "text/html", "script-src 'none'"],
    ["scan", "Application/PDF; version=1.4", "script-src 'none'"],
    ["a.pdf.html", "application/pdf", "sandbox"],
    ["two", "application/pdf, text/html", "sandbox"],
    ["parameter", "application/pdf; a=b, text/html", "sandbox"],
    ["xml", "application/pdf+xml", "sandbox"],
  ] as const;
  for (const [name, type, policy] of cases) {
    await page(`PUT /tax/${name}`, { ...bearer, "Content-Type": type }, "<script>alert(1)</script>");
    const [{ written }] = JSON.parse((await page(`GET /_ring/versions.json?name=tax/${name}`, bearer)).text).versions;
    for (const path of [`/tax/${name}`, `/_ring/at/${written}/tax/${name}`]) {
      const answer = await page(`GET ${path}`, bearer);
      const fields = [answer.header("content-security-policy"), answer.header("x-content-type-options")];
      assertEquals(fields, [policy, "nosniff"], path);
    }
  }
});

testWithNet("the page's origin sends large files both ways, as data without the site's rules", async () => {
  await using server = await startWithFiles();
  const { site, page } = server;
  await site("PUT /_headers", bearer, "/*\n  Access-Control-Allow-Origin: *\n  Content-Security-Policy: img-src *\n");
  await site("PUT /_redirects", bearer, "/tax/* https://elsewhere.test/ 302!\n");
  const cookie = await logIn(page);
  const large = "x".repeat(3_000_000);
  assertEquals((await page("PUT /tax/large.svg", cookie, large)).status, 201);
  for (const [name, text] of [["tax/large.svg", large], ["tax/2025.html", "income"]]) {
    const answer = await page(`GET /${name}`, cookie);
    assert(answer.text === text, name);
    const names = ["content-security-policy", "cross-origin-resource-policy", "x-frame-options"];
    assertEquals(names.map((name) => answer.header(name)), ["sandbox", "same-origin", "SAMEORIGIN"]);
    assertEquals(answer.header("access-control-allow-origin"), undefined);
  }
  // The button Open leads to the site, where scripts run, if the site shows the file.
  assertEquals((await page("GET /about.html?open", cookie)).header("location"), `${server.web}about.html`);
  assertEquals((await page("GET /tax/2025.html?open", cookie)).text, "income");
  assertStringIncludes((await page("GET /tax/2025.html", html)).text, '<a href="../_ring/login">');
});

testWithNet("a page of the site can neither use nor weaken the login at the page's origin", async () => {
  await using server = await startWithFiles();
  const cookie = await logIn(server.page);
  for (
    const from of [
      { "Origin": new URL(server.web).origin },
      { "Origin": "null" },
      { "Sec-Fetch-Site": "same-site", "Sec-Fetch-Dest": "script" },
    ]
  ) assertEquals(await statusesOf(server.page, { ...cookie, ...from }), [401, 403, 403, 403]);
  const fromMail = { "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document" };
  assertEquals((await server.page("GET /tax/2025.html", { ...cookie, ...fromMail })).status, 200);
  const tossed = await logIn(server.page, await addKey(server, "drop/"));
  assertEquals(await statusesOf(server.page, { "Cookie": `${tossed.Cookie}; ${cookie.Cookie}` }), admitted);
});

testWithNet("a private wiki works on the site with a key, and a guest's link only on the page", async () => {
  await using server = await startWithFiles();
  const { site, page } = server;
  const asked = await site("GET /tax/2025.html", html);
  assertEquals(asked.status, 401);
  assertStringIncludes(asked.text, `href="http://${server.address}/tax/2025.html"`);
  const form = `path=tax/2025.html&secret=${await addKey(server, "tax/")}`;
  const answer = await site("POST /_ring/login", firefox, form);
  assertEquals(answer.header("location"), "../tax/2025.html");
  assertEquals(await statusesOf(site, cookieOf(answer)), [200, 403, 403, 403]);
  assertEquals((await site("PUT /tax/2025.html", cookieOf(answer), "saved")).status, 204);
  assertEquals(await statusesOf(page, cookieOf(answer)), refused);

  const { link } = JSON.parse((await site("POST /_ring/share?folder=tax/&kind=read", bearer)).text);
  const [guest, again] = [await page(`GET /${link}`, firefox), await page(`GET /${link}`, firefox)].map(cookieOf);
  assertEquals((await page("GET /tax/2025.html", guest)).status, 200);
  assertEquals((await site("GET /tax/2025.html", guest)).status, 401);
  await page("POST /_ring/logout", guest);
  assertEquals((await page("GET /tax/2025.html", guest)).status, 401);
  assertEquals((await page("GET /tax/2025.html", again)).status, 200);
});

testWithNet("a ring that exists keeps its logins until it switches, and can switch back", async () => {
  let hints = 0;
  const { promise: hinted, resolve } = Promise.withResolvers<number>();
  await using server = await startWithFiles({ separatesPage: () => false, onSharedOrigin: () => resolve(++hints) });
  const older = { "Cookie": startSession(secret, { isEncrypted: false }).split(";")[0] ?? "" };
  const cookies = [older, await logIn(server.site)];
  for (const cookie of cookies) assertEquals(await statusesOf(server.site, cookie), admitted);
  await hinted;
  await server.client.put(internalNames.separatePage, { size: 0, body: new Uint8Array() });
  for (const cookie of cookies) assertEquals(await statusesOf(server.site, cookie), refused);
  assertEquals(await server.separate, `http://${server.address}/_ring/`);
  assertEquals(await statusesOf(server.page, await logIn(server.page)), admitted);
  await server.client.delete(internalNames.separatePage);
  assertEquals(await statusesOf(server.site, await logIn(server.site)), admitted);
  assertEquals(hints, 1);
});

Deno.test(
  "the page gets a further port with --http-ip, and a proxy is told what to do",
  needsManyLoopbacks(),
  async () => {
    await using server = await start({ ip: "127.0.0.2", web: { ip, port: 0 } });
    assertMatch(await server.separate, /^http:\/\/127\.0\.0\.1:\d+\/_ring\/$/);
    assertEquals((await server.page("GET /_ring/")).status, 200);
    const proxied = { ...html, "X-Forwarded-For": "10.0.0.9" };
    assertStringIncludes((await server.site("GET /_ring/", proxied)).text, "--page-url");
    const pageUrl = "https://ring.example.org/";
    await using named = await start({ web: { port: 0, pageUrl } });
    assertEquals((await named.site("GET /_ring/", proxied)).header("location"), `${pageUrl}_ring/`);
    assertEquals((await named.client.status()).page, pageUrl);
  },
);

testWithNet("a code works once, and an ended login gets neither files nor events", async () => {
  await using server = await startWithFiles();
  const { page } = server;
  const code = `/${makeLoginReference(secret)}`;
  assertEquals((await page(`HEAD ${code}`, firefox)).header("set-cookie"), undefined);
  const opened = await page(`GET ${code}`, firefox);
  assertMatch(opened.header("set-cookie") ?? "", /; HttpOnly; SameSite=Lax$/);
  const [phone, laptop] = [cookieOf(opened), await logIn(page)];
  assertStringIncludes((await page(`GET ${code}`, firefox)).text, "works only once");

  const { logins, own } = JSON.parse((await page("GET /_ring/logins.json", phone)).text);
  assertEquals([logins.length, logins[0].id, logins[0].browser], [2, own, "Firefox on Android"]);
  const { ticket } = JSON.parse((await page("GET /_ring/status.json", phone)).text);
  const events = await fetch(`http://${server.address}/_ring/events`, { headers: phone });
  assertEquals((await page(`POST /_ring/end-login?id=${own}`, laptop)).status, 200);
  await page("PUT /tax/later", laptop, "x");
  // The server closes the stream.
  assert(!(await events.text().catch(() => "")).includes("later"));
  assertEquals((await server.site(`GET /_ring/events?ticket=${ticket}`)).status, 401);
  assertEquals(await statusesOf(page, phone), refused);
  assertEquals(await statusesOf(page, laptop), admitted);
  await page("POST /_ring/logout", laptop);
  assertEquals(await statusesOf(page, laptop), refused);
});

testWithNet("each way to log in lasts a week, or 30 days for those who stay, and is listed with that end", async () => {
  await using server = await start();
  const { page, site } = server;
  const password = await addKey(server, "wiki/");
  const ways = [
    (stay: string) => page("POST /_ring/login", firefox, `secret=${secret.reveal()}${stay}`),
    (stay: string) => page("POST /_ring/login", firefox, `secret=${password}${stay}`),
    (stay: string) => site("POST /_ring/login", firefox, `secret=${password}${stay}`),
    (stay: string) => page(`GET /${makeLoginReference(secret)}${stay}`, firefox),
  ];
  for (const way of ways) {
    for (const [stay, days] of [["", 7], ["&stay=on", 30]] as const) {
      assertStringIncludes((await way(stay)).header("set-cookie") ?? "", `Max-Age=${days * 86_400};`);
      const [{ id, since, until }] = JSON.parse((await page("GET /_ring/logins.json", bearer)).text).logins;
      assertEquals(until - since, days * 86_400_000);
      await page(`POST /_ring/end-login?id=${id}`, bearer);
    }
  }
  assertStringIncludes((await page("POST /_ring/login", firefox, "secret=typo&stay=on")).text, '"stay" checked');
});

testWithNet("two rings on one machine have cookies of their own", async () => {
  const other = new Secret(Secret.generate());
  await using stack = new AsyncDisposableStack();
  const servers = await Promise.all([start(), start(), start({ secret: other })]);
  for (const server of servers) stack.use(server);
  const jar = new Map<string, string>();
  const cookies = () => ({ "Cookie": [...jar.values()].join("; ") });
  for (const [index, { page }] of servers.entries()) {
    const text = (index === 2 ? other : secret).reveal();
    const { Cookie } = cookieOf(await page("POST /_ring/login", cookies(), `secret=${text}`));
    jar.set(Cookie.split("=")[0] ?? "", Cookie);
  }
  await servers[0].page("POST /_ring/logout", cookies());
  const answers = await Promise.all(servers.map(({ page }) => page("GET /_ring/log.json", cookies())));
  assertEquals(answers.map(({ status }) => status), [401, 200, 200]);
});

testWithNet("a ring stores a bounded number of logins, and a full one still lets its owner in", async () => {
  await using server = await start();
  const oldest = await logIn(server.page);
  for (let count = 0; count < loginsPerUserMax; count++) await logIn(server.page);
  assertEquals((await Array.fromAsync(server.client.list(internalNames.logins))).length, loginsPerUserMax);
  assertEquals((await server.page("GET /_ring/log.json", oldest)).status, 401);

  await using full = await start({ bytesMax: 10 });
  const answer = await full.page("POST /_ring/login", firefox, `stay&secret=${secret.reveal()}`);
  assertMatch(answer.header("set-cookie") ?? "", /; Max-Age=3600;/);
  assertEquals((await full.page("GET /_ring/log.json", cookieOf(answer))).status, 200);
  await full.page("POST /_ring/logout", cookieOf(answer));
  assertEquals((await full.page("GET /_ring/log.json", cookieOf(answer))).status, 401);
});

testWithNet("a joining server reports the site's port for its page only if the ring shares that port", async () => {
  for (const isSeparate of [true, false]) {
    const urls: string[] = [];
    const report = (url: string) => void urls.push(url);
    await using first = await startWithFiles({ separatesPage: () => isSeparate });
    await using second = await start({ previous: first.address, onPage: report, onSharedPage: report });
    await eventually(() => urls.length > 0);
    assertEquals(urls, [isSeparate ? `http://${second.address}/_ring/` : `${second.web}_ring/`]);
  }
});
