/** Tests which clients may read and write over HTTP. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { makeLoginUrl } from "../../../lib/protocol/wire/token.ts";
import { allAttemptsMax, Attempts, attemptsMax, attemptsMs } from "../../../lib/web/auth/authorization.ts";
import { routes } from "../../../lib/web/routing/routes.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { testWithNet } from "../../support/permission.ts";
import { type OpenSite, openSite } from "../open_site.ts";
import { s3Client } from "../../features/s3/s3_client.ts";

const text = Secret.generate();
const secret = new Secret(text);
const bearer = { "Authorization": `Bearer ${text}` };
const wrong = { "Authorization": `Bearer ${Secret.generate()}` };
const files = { "index.html": "home", "a": "abc" };

/** The reply to a PUT with these headers. */
async function put(site: OpenSite, headers: Readonly<Record<string, string>>, target = "/new") {
  return await site.ask({ method: "PUT", target, headers, body: "new" });
}

/** Logs in with the form, like a browser, and returns the answer. */
function logIn(site: OpenSite, value: string, headers: Readonly<Record<string, string>> = {}) {
  return site.ask({
    method: "POST",
    target: "/_ring/login",
    headers: { "Content-Type": "application/x-www-form-urlencoded", ...headers },
    body: new URLSearchParams({ secret: value }).toString(),
  });
}

/** The header with the session cookie that a browser sends after the login. */
function cookieOf(answer: { header(name: string): string | undefined }): Record<string, string> {
  return { "Cookie": `a=b; ${(answer.header("set-cookie") ?? "").split(";")[0]}` };
}

testWithNet("in a ring with a secret everybody may read, and only clients with the secret may write", async () => {
  await using site = await openSite({ secret }, files);
  assertEquals((await site.ask("/a")).text, "abc");
  assertEquals((await site.ask("/_ring/status.json")).status, 200);
  for (const headers of [{}, { "Authorization": "Basic YTpi" }, { "Authorization": "Bearer" }]) {
    const answer = await put(site, headers);
    assertEquals(answer.status, 401);
    assertEquals(answer.header("www-authenticate"), 'Basic realm="ring", charset="UTF-8", Bearer realm="ring"');
    assertEquals(answer.header("content-type"), "application/problem+json");
  }
  assertEquals((await put(site, wrong)).status, 401);
  assertEquals((await site.ask({ method: "DELETE", target: "/a" })).status, 401);
  assertEquals(site.backend.asked, []);
  assertEquals((await put(site, bearer)).status, 201);
  assertEquals((await put(site, { "Authorization": `bearer  ${text} ` })).status, 204);
  const removed = await site.ask({ method: "DELETE", target: "/a", headers: bearer });
  assertEquals(removed.status, 204);
});

testWithNet("programs can send the secret as the password of any user", async () => {
  await using site = await openSite({ secret, isPrivate: true }, files);
  const basic = (user: string, password: string) => ({ "Authorization": `Basic ${btoa(`${user}:${password}`)}` });
  for (const user of ["ada", "", "ring"]) {
    assertEquals((await site.ask({ target: "/a", headers: basic(user, text) })).text, "abc");
    assertEquals((await put(site, basic(user, text))).status < 300, true);
  }
  assertEquals((await put(site, basic(text, ""))).status, 401);
  assertEquals((await put(site, basic("ada", `${text}x`))).status, 401);
  const foreign = { ...basic("ada", text), "Origin": "https://elsewhere.example" };
  assertEquals((await put(site, foreign)).status, 403);
});

testWithNet("programs are asked for a password, and browsers are not", async () => {
  await using site = await openSite({ secret, isPrivate: true }, files);
  const agents: [string, boolean][] = [
    ["Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0", false],
    ["Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0", false],
    ["Mozilla/5.0 (X11; Linux x86_64) KIO/5.103 kioclient/5.27.5", true],
    ["Mozilla/5.0 (Windows NT 10.0; Win64; x64; en-US) PowerShell/7.4.1", true],
    ["Wget/1.21.3", true],
  ];
  for (const [agent, isAsked] of agents) {
    const answer = await site.ask({ target: "/a", headers: { "User-Agent": agent } });
    assertEquals(answer.header("www-authenticate")?.startsWith("Basic "), isAsked, agent);
  }
});

testWithNet('a client that waits for "100 Continue" is refused before it sends its body', async () => {
  await using site = await openSite({ secret });
  using connection = await site.connect();
  await connection.send("PUT /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1000000\r\n\r\n");
  const answer = await connection.receive("PUT");
  assertEquals([answer.status, answer.interim], [401, []]);
});

testWithNet("with --private reading requires the secret, too, except for load balancers", async () => {
  await using site = await openSite({ secret, isPrivate: true, listing: true }, files);
  for (const target of ["/", "/a", "/none", "/_ring/status.json", "/_ring/events", "/_ring/metrics"]) {
    assertEquals((await site.ask(target)).status, 401, target);
    assertEquals((await site.ask({ method: "HEAD", target })).status, 401, target);
    if (target === "/_ring/events") continue;
    const { status } = await site.ask({ target, headers: bearer });
    assertEquals(status, target === "/none" ? 404 : 200, target);
  }
  assertEquals((await site.ask("/_ring/health")).status, 200);
  assertEquals((await site.ask("/_ring/ready")).status, 503);
  assertEquals((await site.ask("/_ring/login")).status, 200);
  const ring = await site.ask("/_ring/");
  assertEquals([ring.status, ring.header("location")], [303, "login"]);
  assertEquals((await site.ask({ target: "/_ring/", headers: bearer })).status, 200);
  const page = await site.ask({ target: "/a", headers: { "Accept": "text/html" } });
  assertMatch(page.text, /<a href="_ring\/login">Log in<\/a>/);
});

testWithNet("a browser that has logged in may write until its session ends", async () => {
  await using site = await openSite({ secret, isPrivate: true }, files);
  const form = await site.ask("/_ring/login");
  assertMatch(form.text, /<form method="post">/);
  assertMatch(form.header("content-security-policy") ?? "", /^default-src 'none'; .*form-action 'self'/);
  const answer = await logIn(site, ` ${text}\n`);
  assertEquals([answer.status, answer.header("location")], [303, "./"]);
  const setCookie = answer.header("set-cookie") ?? "";
  assertMatch(setCookie, /; Path=\/; HttpOnly; SameSite=Lax$/);
  assert(!setCookie.includes(text));
  const cookie = cookieOf(answer);
  assertEquals((await site.ask({ target: "/a", headers: cookie })).text, "abc");
  assertEquals((await put(site, cookie)).status, 201);
  const known = await site.ask({ target: "/_ring/login", headers: cookie });
  assertMatch(known.text, /<form method="post" action="logout">/);
  const out = await site.ask({ method: "POST", target: "/_ring/logout", headers: cookie, body: "" });
  assertEquals(out.status, 303);
  assertMatch(out.header("set-cookie") ?? "", /^ring_session\w+=; Max-Age=0; /);
});

const domains = [{ name: "ring.test", folder: "" }];
const visitors: [string, WebOptions, Record<string, string>][] = [
  ["on the internet", { secret }, { "X-Forwarded-For": "203.0.113.7" }],
  ["of a public site", { secret, domains }, {}],
];
for (const [where, options, headers] of visitors) {
  testWithNet(`visitors ${where} see files, and neither their names nor servers`, async () => {
    await using site = await openSite(options, { "a": "abc" });
    const ask = (target: string, more: Record<string, string> = {}, method = "GET") =>
      site.ask({ method, target, headers: { ...headers, ...more } });
    const propfind = () => ask("/", { "Depth": "1" }, "PROPFIND");
    assertEquals((await ask("/a")).text, "abc");
    assertEquals((await ask("/_ring/health")).status, 200);
    assertEquals((await ask("/_ring/ready")).status, 503);
    const paths = ["status.json", "files.json", "locks.json", "events", "metrics"];
    for (const path of paths) assertEquals((await ask(`/_ring/${path}`)).status, 401, path);
    assertEquals((await propfind()).status, 401);
    const restic = { "Accept": "application/vnd.x.restic.rest.v2" };
    assertEquals((await ask("/", restic)).status, 401);
    assertEquals((await ask("/_ring/")).header("location"), "login");
    const home = await ask("/");
    assertEquals(home.status, 200);
    assertMatch(home.text, /<a href="_ring\/login">Log in<\/a>/);
    const session = cookieOf(await logIn(site, text));
    for (const access of [bearer, session]) {
      assertEquals((await ask("/_ring/metrics", access)).status, 200);
      assertMatch((await ask("/", access)).text, /id="files"/);
      assertMatch((await ask("/_ring/", access)).text, /id="files"/);
    }
  });
}

testWithNet("clients in the same network see the ring without a login", async () => {
  await using site = await openSite({ secret }, { "a": "abc" });
  const visitor = { "X-Forwarded-For": "203.0.113.7" };
  // Asks in turn: the server must not reuse the reply to one client for the other.
  for (let count = 0; count < 2; count++) {
    assertMatch((await site.ask("/")).text, /id="files"/);
    assertEquals((await site.ask("/_ring/status.json")).status, 200);
    assertMatch((await site.ask({ target: "/", headers: visitor })).text, /Nothing here yet/);
  }
});

testWithNet("the status says whether a browser has to log in before it writes", async () => {
  await using site = await openSite({ secret });
  const needsLogin = async (headers: Record<string, string>) =>
    JSON.parse((await site.ask({ target: "/_ring/status.json", headers })).text).needsLogin;
  assertEquals(await needsLogin({}), true);
  assertEquals(await needsLogin(cookieOf(await logIn(site, text))), undefined);
  assertEquals(await needsLogin(bearer), undefined);
});

testWithNet("with --listing everybody may see the names of files", async () => {
  await using site = await openSite({ secret, domains, listing: true }, { "a": "abc" });
  assertMatch((await site.ask("/")).text, /href="a"/);
  const answer = await site.ask({ method: "PROPFIND", target: "/", headers: { "Depth": "1" } });
  assertEquals(answer.status, 207);
});

testWithNet("the link of `ring login` starts a session, for a minute", async () => {
  const link = new URL(makeLoginUrl(secret, "http://ring.test/"));
  const target = link.pathname + link.search;
  const endsAt = Number(/ticket=(\d+)/.exec(target)?.[1]) * 1000;
  assert(endsAt > Date.now() && endsAt <= Date.now() + 60_000);
  await using site = await openSite({ secret, isPrivate: true }, files);
  const answer = await site.ask(target);
  assertEquals(answer.header("refresh"), "0; url=./");
  assertEquals((await site.ask({ target: "/a", headers: cookieOf(answer) })).text, "abc");
  await using foreign = await openSite({ secret: new Secret(Secret.generate()) });
  const refused = await foreign.ask(target);
  assertEquals([refused.status, refused.header("set-cookie")], [401, undefined]);
  assertMatch(refused.text, /has expired/);
});

testWithNet("the cookie of a session is Secure if the page came over HTTPS from a proxy", async () => {
  await using site = await openSite({ secret });
  const host = "ring.test";
  for (const [origin, attributes] of [["https", /; Secure$/], ["http", /; SameSite=Lax$/]] as const) {
    const answer = await logIn(site, text, { "Host": host, "Origin": `${origin}://${host}` });
    assertEquals(answer.status, 303);
    assertMatch(answer.header("set-cookie") ?? "", attributes);
  }
});

testWithNet("a session is valid at every server that has its login, and at no server of another ring", async () => {
  await using one = await openSite({ secret });
  await using other = await openSite({ secret });
  await using foreign = await openSite({ secret: new Secret(Secret.generate()) });
  const cookie = cookieOf(await logIn(one, text));
  assertEquals((await put(other, cookie)).status, 401);
  for (const { backend } of [other, foreign]) {
    for (const { item } of one.backend.asked) backend.put(item, "");
  }
  assertEquals((await put(other, cookie)).status, 201);
  assertEquals((await put(foreign, cookie)).status, 401);
});

testWithNet("a session that was changed, or has expired, is invalid", async () => {
  await using site = await openSite({ secret });
  const [, end = "", nonce = "", proof = ""] =
    /=(\d+)\.([0-9a-f]+)\.([0-9a-f]+);/.exec((await logIn(site, text)).header("set-cookie") ?? "") ?? [];
  const ask = async (value: string) => (await put(site, { "Cookie": `ring_session=${value}` })).status;
  const past = "1000000000";
  for (
    const value of [
      `${Number(end) + 1}.${nonce}.${proof}`,
      `${end}.${"0".repeat(32)}.${proof}`,
      `${end}.${nonce}.${"0".repeat(64)}`,
      `${end}.${nonce}.`,
      `${past}.${nonce}.${secret.prove("ring session", [past, nonce])}`,
      `${end}.${nonce}.${secret.prove("ring dialler", [end, nonce])}`,
      text,
    ]
  ) assertEquals(await ask(value), 401, value);
  assertEquals(await ask(`${end}.${nonce}.${proof}`), 201);
});

testWithNet("a browser that sends a wrong secret gets the form again, and no session", async () => {
  await using site = await openSite({ secret });
  for (const value of ["", "wrong", Secret.generate()]) {
    const answer = await logIn(site, value);
    assertEquals([answer.status, answer.header("set-cookie")], [401, undefined]);
    assertMatch(answer.text, /neither the ring&#39;s secret nor the password of a key/);
  }
  const long = await logIn(site, "x".repeat(10_000));
  assertEquals(long.status, 413);
});

testWithNet("a client that guesses a made-up secret has to wait, even with the right one", async () => {
  const madeUp = "made-up-by-ada-2026";
  await using site = await openSite({ secret: new Secret(madeUp) });
  const bearer = (text: string) => ({ "Authorization": `Bearer ${text}` });
  // A program that repeats an old secret does not guess.
  for (let count = 0; count < 2 * attemptsMax; count++) {
    assertEquals((await put(site, bearer("made-up-by-ada-2025"))).status, 401);
  }
  for (let count = 1; count < attemptsMax; count++) {
    const guess = `made-up-by-ada-${count}`;
    const { status } = await (count % 2 === 0 ? put(site, bearer(guess)) : logIn(site, guess));
    assertEquals(status, 401);
  }
  for (const answer of [await put(site, bearer(madeUp)), await logIn(site, madeUp)]) {
    assertEquals([answer.status, answer.header("retry-after")], [429, "60"]);
  }
  const other = { ...bearer(madeUp), "User-Agent": "curl/8.0" };
  assertEquals((await put(site, other)).status, 201, "another program in the same network");
});

testWithNet("nobody can guess a random secret, so wrong ones lock nobody out", async () => {
  await using site = await openSite({ secret });
  const s3 = (secretKey: string) => s3Client(site.port, { secretKey })("/");
  for (let count = 0; count < 2 * allAttemptsMax; count++) {
    const guess = Secret.generate();
    assertEquals((await put(site, { "Authorization": `Bearer ${guess}` })).status, 401);
    if (count % 10 === 0) assertEquals((await s3(guess)).status, 403);
  }
  assertEquals((await put(site, bearer)).status, 201);
  assertEquals([(await logIn(site, text)).status, (await s3(text)).status], [303, 200]);
});

testWithNet("without a secret there is no login, and everybody may write", async () => {
  await using site = await openSite();
  assertEquals((await site.ask("/_ring/login")).status, 404);
  assertEquals((await put(site, {})).status, 201);
});

for (const options of [{}, { secret }]) {
  testWithNet(`pages of other sites cannot write${"secret" in options ? ", session or not" : ""}`, async () => {
    await using site = await openSite(options, files);
    const host = `127.0.0.1:${site.port}`;
    const session = "secret" in options ? cookieOf(await logIn(site, text)) : {};
    const own = { "Host": host, ...session };
    for (
      const headers of [
        { "Origin": "https://evil.test" },
        { "Origin": "null" },
        { "Origin": `http://127.0.0.1:${site.port + 1}` },
        { "Sec-Fetch-Site": "cross-site" },
        { "Sec-Fetch-Site": "same-site" },
        // A page that was loaded without TLS has another origin than an HTTPS server, even on the same host.
        { "Sec-Fetch-Site": "cross-site", "Origin": `http://${host}` },
      ]
    ) {
      assertEquals((await put(site, { ...own, ...headers })).status, 403, JSON.stringify(headers));
      const removal = { method: "DELETE", target: "/a", headers: { ...own, ...headers } };
      assertEquals((await site.ask(removal)).status, 403);
      if ("secret" in options) assertEquals((await logIn(site, text, headers)).status, 403);
    }
    assertEquals(site.backend.asked.filter(({ item }) => item === "new"), []);
    for (const headers of [{}, { "Origin": `http://${host}` }, { "Sec-Fetch-Site": "none" }]) {
      assertEquals((await put(site, { ...own, ...headers })).status < 300, true);
    }
    assertEquals((await put(site, { ...own, "Sec-Fetch-Site": "same-origin" })).status, 204);
    // Behind a proxy that changes the host, `Sec-Fetch-Site` from the browser decides.
    const proxied = { "Origin": "https://ring.test", "Sec-Fetch-Site": "same-origin" };
    assertEquals((await put(site, { ...own, ...proxied })).status, 204);
  });
}

testWithNet("pages of the origin in --cors may write, with the secret if there is one", async () => {
  const cors = "https://page.test";
  await using site = await openSite({ secret, cors });
  const headers = { "Origin": cors, "Sec-Fetch-Site": "cross-site" };
  assertEquals((await put(site, headers)).status, 401);
  assertEquals((await put(site, { ...headers, ...bearer })).status, 201);
  const preflight = await site.ask({
    method: "OPTIONS",
    target: "/new",
    headers: { "Origin": cors, "Access-Control-Request-Method": "PUT" },
  });
  assertMatch(preflight.header("access-control-allow-headers") ?? "", /Authorization/);
});

testWithNet(
  "without a secret, a page cannot write if somebody has pointed its host name to this server (DNS rebinding)",
  async () => {
    await using site = await openSite();
    await using locked = await openSite({ secret });
    const pageOf = (host: string) => ({ "Host": host, "Origin": `http://${host}` });
    for (const name of ["evil.test", "127.0.0.1.evil.test", "localhost.evil.test"]) {
      const answer = await put(site, pageOf(`${name}:${site.port}`));
      assertEquals(answer.status, 403, name);
      assertMatch(answer.text, /its IP address or a local name/);
      const host = { "Host": name, "Sec-Fetch-Site": "same-origin" };
      assertEquals((await put(site, host)).status, 403, name);
    }
    assertEquals(site.backend.asked, []);
    for (const name of ["127.0.0.1", "[::1]", "localhost", "nas", "nas.local", "10.0.0.7"]) {
      assertEquals((await put(site, pageOf(`${name}:${site.port}`))).status < 300, true, name);
    }
    assertEquals((await put(site, { "Host": "evil.test" })).status, 204, "curl has no page");
    const evil = { ...pageOf("ring.example.com"), ...bearer };
    assertEquals((await put(locked, evil)).status, 201, "the secret permits the write");
  },
);

testWithNet("without a secret, /_ring/ shows no names under a foreign host name (DNS rebinding)", async () => {
  await using site = await openSite({}, { "diary.txt": "dear" });
  const paths = routes.filter(({ right, hasNoNames }) => right !== "none" && !hasNoNames);
  for (const Host of ["evil.test", "evil.test.:80", "localhost.evil.test", "nas.lan.evil.test"]) {
    for (const { path, methods } of paths.filter(({ needsSecret }) => !needsSecret)) {
      for (const method of methods.split(", ").filter((method) => method !== "OPTIONS")) {
        // Over plain HTTP, a page sends no `Origin` with a GET or a HEAD to its own origin.
        const headers = { Host, ...!["GET", "HEAD"].includes(method) && { Origin: `http://${Host}` } };
        const { status } = await site.ask({ method, target: `/${path}`, headers });
        assertEquals(status, 403, `${method} ${path} at ${Host}`);
      }
    }
  }
  for (const target of ["/", "/_ring/"]) {
    const answer = await site.ask({ target, headers: { Host: "evil.test", Accept: "text/html" } });
    assertMatch(answer.text, /--site-url/);
  }
});

testWithNet("without a secret, the site, health checks and the writes of programs accept any host name", async () => {
  await using site = await openSite({}, { "a": "abc" });
  const headers = { Host: "ring.example.org" };
  for (const path of ["", "a", "_ring/health", "_ring/ready", "_ring/serving", "_ring/metrics"]) {
    const [named, local] = [await site.ask({ target: `/${path}`, headers }), await site.ask(`/${path}`)];
    assertEquals([named.status, named.status === 403], [local.status, false], path);
  }
  assertEquals((await site.ask({ method: "PROPFIND", target: "/", headers: { ...headers, Depth: "1" } })).status, 207);
  const body = JSON.stringify([{ from: "a", to: "b" }]);
  assert((await site.ask({ method: "POST", target: "/_ring/move", headers, body })).status < 300);
});

testWithNet("/_ring/ shows names at the server's own host names, and at all of a ring with a secret", async () => {
  await using site = await openSite({ siteUrl: "https://files.example.org/ring/" }, files);
  await using locked = await openSite({ secret }, files);
  const list = (at: OpenSite, Host: string) => at.ask({ target: "/_ring/files.json", headers: { Host } });
  const local = ["localhost", "nas", "NAS.local.", "nas.lan", "nas.fritz.box"];
  for (const name of ["127.0.0.1", "203.0.113.7", "[::1]", ...local, "files.example.org"]) {
    assertMatch((await list(site, `${name}:8043`)).text, /index\.html/, name);
  }
  assertMatch((await list(locked, "ring.example.org")).text, /index\.html/);
});

testWithNet("pages that may write files because of --cors cannot log in", async () => {
  const cors = "https://page.test";
  await using site = await openSite({ secret, cors });
  assertEquals((await logIn(site, text, { "Origin": cors })).status, 403);
  assertEquals((await logIn(site, text)).status, 303);
});

testWithNet(
  "a client that may read the status gets a ticket to listen to all servers, and for nothing else",
  async () => {
    await using one = await openSite({ secret, isPrivate: true }, files);
    await using other = await openSite({ secret, isPrivate: true }, files);
    await using open = await openSite({}, files);
    assertEquals((await one.ask("/_ring/status.json")).text.includes("ticket"), false);
    assertEquals((await open.ask("/_ring/status.json")).text.includes("ticket"), false);
    const status = await one.ask({ target: "/_ring/status.json", headers: bearer });
    const { ticket } = JSON.parse(status.text);
    const listen = async (ticket: string) => {
      const target = `/_ring/events?ticket=${ticket}`;
      const headers = { "Origin": "http://ring.test" };
      return await other.ask({ method: "HEAD", target, headers });
    };
    const heard = await listen(ticket);
    assertEquals([heard.status, heard.header("access-control-allow-origin")], [200, "*"]);

    const [end = "", nonce = "", proof = ""] = ticket.split(".");
    const past = "1000000000";
    const session = cookieOf(await logIn(one, text)).Cookie?.split(/ring_session\w+=/)[1] ?? "";
    for (
      const wrong of [
        ...["", "x", session, `${Number(end) + 1}.${nonce}.${proof}`, `${end}.${nonce}.`],
        `${past}.${nonce}.${secret.prove("ring ticket", [past, nonce])}`,
      ]
    ) {
      const answer = await listen(wrong);
      assertEquals(answer.status, 401, wrong);
      assertEquals(answer.header("access-control-allow-origin"), undefined);
    }
    for (const target of ["/a", "/_ring/status.json", "/_ring/files.json", "/_ring/metrics"]) {
      assertEquals((await other.ask(`${target}?ticket=${ticket}`)).status, 401, target);
    }
    assertEquals((await put(other, {}, `/a?ticket=${ticket}`)).status, 401);
    assertEquals((await put(other, { "Cookie": `ring_session=${ticket}` })).status, 401);
  },
);

/** Attempts after a client has sent as many wrong passwords as it may for the name `ada`. */
function spent(client: string): Attempts {
  const attempts = new Attempts();
  for (let count = 0; count < attemptsMax; count++) {
    assert(!attempts.areTooMany({ client, name: "ada" }, 0));
    attempts.noteWrong({ client, name: "ada" }, 0);
  }
  return attempts;
}

Deno.test("a client that guesses has to wait until the minute is over, others do not", () => {
  const [attempts, name] = [spent("10.0.0.1"), "ada"];
  assert(attempts.areTooMany({ client: "10.0.0.1", name }, attemptsMs - 1));
  assert(!attempts.areTooMany({ client: "10.0.0.1", name }, attemptsMs));
  assert(!attempts.areTooMany({ client: "10.0.0.2", name }, 0));
  assert(!attempts.areTooMany({ client: "10.0.0.1", name: "grace" }, 0));
});

Deno.test("a client that guesses for many names has to wait for all of them", () => {
  const [attempts, client] = [new Attempts(), "10.0.0.1"];
  for (let count = 0; count < allAttemptsMax; count++) {
    assert(!attempts.areTooMany({ client, name: "ada" }, 0));
    attempts.noteWrong({ client, name: `name-${count}`, text: "guess" }, 0);
    attempts.noteWrong({ client, name: `name-${count}`, text: "guess" }, 0);
  }
  assert(attempts.areTooMany({ client, name: "ada" }, 0));
});

Deno.test("all addresses of an IPv6 /64 count as one client", () => {
  const [attempts, name] = [spent("2001:db8:1:2::3"), "ada"];
  assert(attempts.areTooMany({ client: "2001:db8:1:2:ffff::4", name }, 0));
  assert(!attempts.areTooMany({ client: "2001:db8:1:3::3", name }, 0));
  assert(spent("::ffff:10.0.0.1").areTooMany({ client: "10.0.0.1", name }, 0));
});

Deno.test("the client that was silent longest is forgotten if there are too many clients", () => {
  const [attempts, ada] = [spent("10.0.0.1"), { client: "10.0.0.1", name: "ada" }];
  for (let client = 1; client < 1000; client++) {
    attempts.noteWrong({ client: `client-${client}`, name: "ada" }, 0);
  }
  assert(attempts.areTooMany(ada, 0));
  attempts.noteWrong({ client: "client-1000", name: "ada" }, 0);
  assert(attempts.areTooMany(ada, 0));
  for (let client = 1001; client <= 2000; client++) attempts.noteWrong({ client: `client-${client}`, name: "ada" }, 0);
  assert(!attempts.areTooMany(ada, 0));
});
