/** `--ring-http-port`: the files and `/_ring/` have separate ports, and so separate origins. Tests both ports. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { attemptsMax } from "../../lib/web/auth/authorization.ts";
import { testWithNet } from "../support/permission.ts";
import type { HttpAnswer } from "./exchange.ts";
import { type OpenSite, openSite } from "./open_site.ts";
import { signedRequest } from "../features/s3/s3_client.ts";

// Somebody has made it up, so the server limits how often a client may try.
const text = "made-up-by-ada-2026";
const secret = new Secret(text);
const bearer = { "Authorization": `Bearer ${text}` };
const files = { "a.html": "<h1>a</h1>", "docs/b c.html": "b" };
const apart = { ringHttpPort: 0 };

/** Everything under `/_ring/` that returns data or changes something. */
const ringPaths = [...["", "page.css", "page.js", "status.json", "files.json", "metrics", "events"], ...[
  "login",
  "logout",
  "none",
]].map((name) => `/_ring/${name}`);

/** Logs in at the ring's port, like a browser. Returns the header that the browser then sends to both ports. */
async function logIn(site: OpenSite): Promise<Record<string, string>> {
  const answer = await site.askRing({
    method: "POST",
    target: "/_ring/login",
    headers: { "Content-Type": "application/x-www-form-urlencoded" },
    body: new URLSearchParams({ secret: text }).toString(),
  });
  assertEquals(answer.status, 303);
  // Tests look at the writes that follow that of the login.
  site.backend.asked.length = 0;
  return { "Cookie": (answer.header("set-cookie") ?? "").split(";")[0] ?? "" };
}

function put(ask: OpenSite["ask"], headers: Record<string, string>): Promise<HttpAnswer> {
  return ask({ method: "PUT", target: "/new", headers, body: "new" });
}

testWithNet("the port of the files serves nothing of the ring except to load balancers", async () => {
  await using site = await openSite({ ...apart, secret }, files);
  for (const target of [...ringPaths, "/_ring"]) {
    for (const method of ["GET", "HEAD", "POST", "OPTIONS", "PUT"]) {
      const answer = await site.ask({ method, target, headers: { ...bearer } });
      assertEquals(answer.status, 404, `${method} ${target}`);
    }
  }
  assertEquals((await site.ask("/_ring/health")).text, "ok\n");
  assertEquals((await site.ask("/_ring/ready")).status, 503);
  const browser = { target: "/", headers: { Accept: "text/html" } };
  assertEquals((await site.ask(browser)).status, 404, "without an index.html, not even the page");
  assertEquals((await site.ask("/a.html")).text, "<h1>a</h1>");
});

testWithNet("wrong secrets at the port of the files do not prevent a login", async () => {
  await using site = await openSite({ ...apart, secret }, files);
  for (let count = 0; count < attemptsMax; count++) {
    const wrong = { "Authorization": `Bearer wrong-${count}` };
    assertEquals((await put(site.ask, wrong)).status, 401);
  }
  assertEquals((await put(site.ask, bearer)).status, 429);
  await logIn(site);
});

testWithNet("the port of the files links to the page of the ring, and to the login", async () => {
  await using site = await openSite({ ...apart, secret, isPrivate: true }, files);
  const accept = { "Accept": "text/html" };
  for (const name of ["127.0.0.1", "nas.local"]) {
    const headers = { ...accept, "Host": `${name}:${site.port}` };
    const ring = `http://${name}:${site.ringPort}/_ring/`;
    const page = await site.ask({ target: "/_ring/", headers });
    assertEquals(page.status, 404);
    assertStringIncludes(page.text, `The web UI is at ${ring}<`);
    for (const target of ["/a.html", "/"]) {
      const refused = await site.ask({ target, headers });
      assertEquals(refused.status, 401);
      assertStringIncludes(refused.text, `<a href="${ring}login">Log in</a>`);
    }
    // A session does not permit writing there.
    assertStringIncludes((await put(site.ask, headers)).text, "Authorization: Bearer");
  }
  const own = await site.askRing({ target: "/_ring/status.json", headers: accept });
  assertStringIncludes(own.text, '<a href="../_ring/login">Log in</a>');
});

testWithNet("the port of the ring serves all paths under /_ring/", async () => {
  await using site = await openSite({ ...apart, secret }, files);
  for (const target of ["/_ring/", "/_ring/page.js", "/_ring/status.json", "/_ring/login"]) {
    assertEquals((await site.askRing(target)).status, 200, target);
  }
  assertEquals((await site.askRing("/_ring/health")).text, "ok\n");
  const home = await site.askRing("/");
  assertEquals([home.status, home.header("location")], [307, "_ring/"]);
});

testWithNet("the port of the ring redirects to the port of the files", async () => {
  await using site = await openSite(apart, files);
  const own = { headers: { "Host": `127.0.0.1:${site.ringPort}` } };
  for (
    const [target, path] of [
      ["/a.html", "/a.html"],
      ["/docs/b%20c.html?x", "/docs/b%20c.html"],
      ["/docs/", "/docs/"],
      ["//evil.test/", "/evil.test/"],
      ["/%2fevil.test", "/evil.test"],
    ] as const
  ) {
    for (const method of ["GET", "HEAD"]) {
      const answer = await site.askRing({ ...own, method, target });
      const location = `http://127.0.0.1:${site.port}${path}`;
      assertEquals([answer.status, answer.header("location")], [307, location]);
    }
  }
  // The redirect keeps the host name that the browser has used, because its session is valid there.
  const answer = await site.askRing({ target: "/a.html", headers: { "Host": "nas.local:9043" } });
  assertEquals(answer.header("location"), `http://nas.local:${site.port}/a.html`);
});

testWithNet("a session permits writing at the port of the ring, and not at the port of the files", async () => {
  await using site = await openSite({ ...apart, secret }, files);
  const cookie = await logIn(site);
  assertEquals((await put(site.ask, cookie)).status, 401);
  const removal = { method: "DELETE", target: "/a.html", headers: cookie };
  assertEquals((await site.ask(removal)).status, 401);
  assertEquals(site.backend.asked, []);
  assertEquals((await put(site.ask, bearer)).status, 201);
  assertEquals((await put(site.askRing, cookie)).status, 204);
  assertEquals((await site.askRing(removal)).status, 204);
  assertEquals((await put(site.askRing, {})).status, 401);
});

testWithNet("a script in a stored file cannot write at the port of the ring, with or without a session", async () => {
  for (const options of [apart, { ...apart, secret }]) {
    await using site = await openSite({ ...options, cors: "*" }, files);
    const cookie = "secret" in options ? await logIn(site) : {};
    const own = { "Host": `127.0.0.1:${site.ringPort}`, ...cookie };
    const origin = `http://127.0.0.1:${site.port}`;
    for (
      const headers of [
        { "Origin": origin },
        { "Origin": origin, "Sec-Fetch-Site": "same-site" },
        { "Sec-Fetch-Site": "same-site" },
      ]
    ) {
      const asked = { ...own, ...headers };
      assertEquals((await put(site.askRing, asked)).status, 403);
      const login = { method: "POST", target: "/_ring/login", headers: asked, body: "secret=x" };
      if ("secret" in options) assertEquals((await site.askRing(login)).status, 403);
      for (const target of ["/_ring/status.json", "/_ring/files.json", "/a.html"]) {
        for (const method of ["GET", "OPTIONS"]) {
          const answer = await site.askRing({
            method,
            target,
            headers: { ...asked, "Access-Control-Request-Method": "PUT" },
          });
          assertEquals(answer.header("access-control-allow-origin"), undefined, target);
        }
      }
    }
    assertEquals(site.backend.asked, []);
    const page = { ...own, "Origin": `http://127.0.0.1:${site.ringPort}` };
    assertEquals((await put(site.askRing, page)).status, 201);
  }
});

testWithNet("with --private shared caches may not store files", async () => {
  for (const cacheControl of ["max-age=60", "public, max-age=60", "private, max-age=60", "no-store"]) {
    await using site = await openSite({ ...apart, secret, isPrivate: true, cacheControl }, files);
    const answer = await site.ask({ target: "/a.html", headers: await logIn(site) });
    const expected = cacheControl === "no-store" ? cacheControl : "private, max-age=60";
    assertEquals(answer.header("cache-control"), expected);
  }
});

testWithNet("with --private a browser that has logged in can read the files, too", async () => {
  await using site = await openSite({ ...apart, secret, isPrivate: true }, files);
  const cookie = await logIn(site);
  assertEquals((await site.ask("/a.html")).status, 401);
  const file = await site.ask({ target: "/a.html", headers: cookie });
  assertEquals([file.text, file.header("cache-control")], ["<h1>a</h1>", "private, no-cache"]);
  assertEquals((await site.askRing("/_ring/status.json")).status, 401);
  const status = await site.askRing({ target: "/_ring/status.json", headers: cookie });
  assertEquals(status.status, 200);
  assertMatch(status.text, new RegExp(`"web":"http://127.0.0.1:${site.ringPort}/"`));
});

testWithNet("a program that speaks S3 to the page's port is told the right one", async () => {
  await using site = await openSite({ ...apart, secret }, files);
  const answer = await site.askRing(signedRequest({ method: "GET", target: "/docs" }, { secretKey: text }));
  assertEquals(answer.status, 400);
  assertMatch(answer.text, new RegExp(`<Message>.* use http://\\S+:${site.port}/ as the endpoint`));
});
