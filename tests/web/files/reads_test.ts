import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import type { IncomingMessage } from "node:http";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { opensPage } from "../../../lib/web/files/reads.ts";
import { encodeName } from "../../../lib/web/http/request.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { testWithNet } from "../../support/permission.ts";
import type { HttpAnswer, HttpRequest } from "../exchange.ts";
import { openSite, openSiteAsOwner } from "../open_site.ts";

const encoder = new TextEncoder();
const large = crypto.getRandomValues(new Uint8Array(64 * 1024)).toHex();

testWithNet("a GET returns the file with all its header fields", async () => {
  await using site = await openSite({}, { "a/b.html": "<p>é" });
  const answer = await site.ask("/a/b.html");
  assertEquals([answer.status, answer.text], [200, "<p>é"]);
  const sha256 = sha256Of(encoder.encode("<p>é"));
  const expected = {
    "content-type": "text/html; charset=utf-8",
    "content-length": "5",
    "etag": `"${sha256}"`,
    "last-modified": "Tue, 14 Nov 2023 22:13:20 GMT",
    "accept-ranges": "bytes",
    "repr-digest": `sha-256=:${Uint8Array.fromHex(sha256).toBase64()}:`,
    "x-content-type-options": "nosniff",
    "cache-control": "no-cache",
    "vary": "Accept-Encoding",
  };
  for (const [name, value] of Object.entries(expected)) {
    assertEquals(answer.header(name), value, name);
  }
});

testWithNet("a GET returns the same from the cache, the disk and other servers", async () => {
  const files = { "small.txt": "abc", "large.txt": large };
  await using site = await openSite({}, files);
  for (const [name, content] of Object.entries(files)) {
    const here = await site.ask(`/${name}`);
    assertEquals(here.text, content);
    assertEquals(fieldsOf(await site.ask(`/${name}`)), fieldsOf(here));
    site.backend.isCurrent = false;
    const elsewhere = await site.ask(`/${name}`);
    site.backend.isCurrent = true;
    assertEquals([fieldsOf(elsewhere), elsewhere.text], [fieldsOf(here), content]);
  }
  // The file `_headers` may protect the others with passwords. On a busy machine it is asked for again.
  const asked = ["_headers", "small.txt", "large.txt"];
  assertEquals([...new Set(site.backend.asked.map(({ item }) => item))], asked);
  assertEquals(site.backend.openBodies, 0);
});

testWithNet("a file that is missing here, but was not deleted, is requested from the ring", async () => {
  await using site = await openSite({}, { "deleted": "abc" });
  site.backend.delete("deleted");
  for (const target of ["/deleted", "/lost", "/"]) await site.ask(target);
  assertEquals(site.backend.asked.map(({ type, item }) => `${type} ${item}`), ["GET lost", "GET index.html"]);
});

testWithNet("a HEAD returns the fields of a GET without the body", async () => {
  await using site = await openSite({}, { "a": "abc", "b": large, "index.html": "i" });
  for (const target of ["/a", "/b", "/", "/nothing", "/a/", "/_ring/"]) {
    const { status, ...get } = await site.ask(target);
    const head = await site.ask({ method: "HEAD", target });
    assertEquals([head.status, fieldsOf(head)], [status, fieldsOf(get)], target);
    assertEquals(head.body.length, 0);
  }
  assertEquals(site.backend.openBodies, 0);
  const { bodiesOpened } = site.backend;
  await site.ask({ method: "HEAD", target: "/b" });
  assertEquals(site.backend.bodiesOpened, bodiesOpened);
});

testWithNet("the connection can be used again after a HEAD", async () => {
  await using site = await openSite({}, { "a": "abc", "b": large });
  using connection = await site.connect();
  for (const target of ["/a", "/b", "/nothing"]) {
    await connection.ask({ method: "HEAD", target });
    assertEquals((await connection.ask({ target: "/a" })).text, "abc");
  }
});

testWithNet("pipelined requests are answered in order", async () => {
  await using site = await openSite({}, { "a": "1", "b": large, "c": "3" });
  using connection = await site.connect();
  await connection.send(["/a", "/b", "/c", "/d"].map((target) => `GET ${target} HTTP/1.1\r\nHost: a\r\n\r\n`).join(""));
  assertEquals((await connection.receive()).text, "1");
  assertEquals((await connection.receive()).text, large);
  assertEquals((await connection.receive()).text, "3");
  assertEquals((await connection.receive()).status, 404);
});

testWithNet("the connection of an HTTP/1.0 client is closed after the file", async () => {
  await using site = await openSite({}, { "a": "abc", "b": large });
  for (const [target, text] of [["/a", "abc"], ["/b", large]] as const) {
    using connection = await site.connect();
    const answer = await connection.ask({ target, version: "1.0" });
    assertEquals([answer.status, answer.text], [200, text]);
    assertEquals(answer.header("transfer-encoding"), undefined);
    assert(await connection.isEnded());
  }
});

testWithNet("a GET ignores the query, and accepts a whole URL", async () => {
  await using site = await openSite({}, { "a b": "abc" });
  for (const target of ["/a%20b?x=1", "http://elsewhere.test/a%20b", "/a%20b?"]) {
    assertEquals((await site.ask(target)).text, "abc", target);
  }
});

testWithNet("a folder returns its index.html, and redirects if the slash is missing", async () => {
  const files = { "index.html": "root", "é/index.html": "folder", "b/c": "c" };
  await using site = await openSite({}, files);
  assertEquals((await site.ask("/")).text, "root");
  assertEquals((await site.ask("/%C3%A9/")).text, "folder");
  const redirect = await site.ask("/%C3%A9");
  assertEquals([redirect.status, redirect.header("location")], [308, "%C3%A9/"]);
  for (const query of ["?", "?a=b&c=%C3%A9", "?a?b/c", "?<'>"]) {
    assertEquals((await site.ask(`/%C3%A9${query}`)).header("location"), `%C3%A9/${query}`);
  }
  const absolute = await site.ask("http://ring.test/%C3%A9?a=b");
  assertEquals(absolute.header("location"), "%C3%A9/?a=b");
  const headers = { Accept: "text/html" };
  assertEquals((await site.ask({ target: "/b", headers })).status, 404);
  assertEquals((await site.ask({ target: "/b/", headers })).status, 404);
});

testWithNet("GET and HEAD tell programs whether there is a folder", async () => {
  const files = { "a/b/c": "1", "404.html": "lost", "_ring/folders/empty": "" };
  for (const [dav, status] of [[true, 200], [false, 404]] as const) {
    await using site = await openSite({ dav }, files);
    for (const method of ["GET", "HEAD"]) {
      for (const target of ["/a/", "/a/b/", "/empty/"]) {
        const answer = await site.ask({ method, target });
        assertEquals([answer.status, answer.text.includes("c")], [status, false], target);
      }
      const { status: found, header } = await site.ask({ method, target: "/a" });
      assertEquals([found, header("location")], dav ? [308, "a/"] : [404, undefined]);
      assertEquals((await site.ask({ method, target: "/none/" })).status, 404);
    }
  }
});

testWithNet("the redirect to a folder works under any path of a proxy", async () => {
  const folders = ["b", "a/b", "a:b", "a?b", "a#b", "100%", "a b", "evil.test"];
  const files = Object.fromEntries(folders.map((folder) => [`${folder}/index.html`, folder]));
  await using site = await openSite({}, files);
  for (
    const [target, folder] of [
      ...folders.map((folder) => [encodeName(folder), folder] as const),
      ...[["/a%2Fb", "a/b"], ["/a:b", "a:b"], ["//b", "b"], ["/a//b", "a/b"]] as const,
      ...[["//evil.test", "evil.test"], ["/%2Fevil.test", "evil.test"], ["/./b", "b"]] as const,
    ]
  ) {
    const { status, header } = await site.ask(target);
    assertEquals(status, 308, target);
    for (const base of ["http://ring.test", "http://ring.test/files"]) {
      const led = new URL(header("location") ?? "", base + target).href;
      assertEquals((await site.ask(led.slice(base.length))).text, folder, `${target} to ${led}`);
    }
  }
});

testWithNet("extra slashes and dots in a path are ignored", async () => {
  await using site = await openSite({ cors: "*" }, { "flat/Packages": "debs" });
  for (
    const target of [...["//flat/Packages", "/flat//Packages", "/flat/./Packages", "/./flat/Packages"], ...[
      "/%2Fflat/%2E/Packages",
      "http://ring.test//flat/Packages",
    ]]
  ) {
    assertEquals((await site.ask(target)).text, "debs", target);
    assertEquals((await site.ask({ method: "PUT", target, body: "debs" })).status, 204, target);
  }
  assertEquals((await site.ask({ method: "DELETE", target: "//flat//Packages" })).status, 204);
  assertEquals((await site.ask("/flat/Packages")).status, 404);
  const names = site.backend.asked.map(({ item }) => item);
  assertEquals(new Set(names), new Set(["flat/Packages"]));
});

testWithNet("an index.html comes from the ring while this server may lack files", async () => {
  await using site = await openSite({}, { "a/index.html": "folder" });
  site.backend.isCurrent = false;
  assertEquals((await site.ask("/a")).status, 308);
  assertEquals((await site.ask("/a/")).text, "folder");
  assertEquals(site.backend.openBodies, 0);
});

testWithNet("the page of the ring is at / until there is an index.html", async () => {
  await using site = await openSite();
  const page = await site.ask("/");
  assertEquals(page.status, 200);
  assertMatch(page.text, /<title>ring</);
  const [, script = ""] = / src="([^"]+)"/.exec(page.text) ?? [];
  const { pathname } = new URL(script, "http://ring.test/");
  assertMatch((await site.ask(pathname)).header("content-type") ?? "", /^text\/javascript/);
  site.backend.put("index.html", "mine");
  assertEquals((await site.ask("/")).text, "mine");
});

testWithNet("a missing file is a 404 in JSON, or a page for browsers", async () => {
  await using site = await openSite();
  const answer = await site.ask("/nothing");
  assertEquals([answer.status, answer.header("content-type")], [404, "application/problem+json"]);
  assertEquals(JSON.parse(answer.text), {
    title: "Not Found",
    status: 404,
    detail: "There is no such file in the ring",
  });
  assertEquals(answer.header("x-content-type-options"), "nosniff");
  const page = await site.ask({ target: "/nothing", headers: { Accept: "text/html,application/xhtml+xml,*/*;q=0.8" } });
  assertEquals([page.status, page.header("content-type")], [404, "text/html; charset=utf-8"]);
  assertStringIncludes(page.text, "<h1>404 Not Found</h1>");
  // Visitors of a site do not know what a ring is.
  assertEquals(/\bring\b/.test(page.text), false);
});

testWithNet("a browser that opens a folder without a page learns where its files are", async () => {
  const files = { "photos/a.jpg": "a" };
  const headers = { Accept: "text/html,application/xhtml+xml,*/*;q=0.8" };
  await using site = await openSite({}, files);
  const answer = await site.ask({ target: "/photos/", headers });
  assertEquals(answer.status, 404);
  assertStringIncludes(answer.text, "the web UI at /_ring/ shows its files");
  assertStringIncludes((await site.ask({ target: "/none/", headers })).text, "page does not exist");
  const domains = [{ name: "ring.test", folder: "" }];
  await using open = await openSite({ domains, secret: new Secret(Secret.generate()) }, files);
  assertStringIncludes((await open.ask({ target: "/photos/", headers })).text, "page does not exist");
  await using elsewhere = await openSite({ ringHttpPort: 0 }, files);
  const other = await elsewhere.ask({ target: "/photos/", headers });
  assertStringIncludes(other.text, "page does not exist");
});

testWithNet("a missing file returns the site's 404.html, if there is one", async () => {
  await using site = await openSite({}, { "404.html": "<p>gone" });
  for (const target of ["/nothing", "/no/folder/"]) {
    const answer = await site.ask(target);
    assertEquals([answer.status, answer.text], [404, "<p>gone"]);
    assertEquals(answer.header("content-type"), "text/html; charset=utf-8");
    assertEquals(answer.header("etag"), undefined);
    assertEquals(answer.header("cache-control"), "no-cache");
  }
  const unchanged = await site.ask({ target: "/nothing", headers: { "If-None-Match": "*" } });
  assertEquals(unchanged.status, 404);
  assertEquals((await site.ask("/404.html")).status, 200);
});

testWithNet("the address of a page can leave out .html if no other file has that name", async () => {
  const files = { "about.html": "page", "a": "file", "a.html": "other", "docs.html": "no" };
  const cacheControl = "public, max-age=31536000";
  await using site = await openSite({ cacheControl }, { ...files, "docs/index.html": "folder" });
  const page = await site.ask("/about");
  assertEquals([page.status, page.text], [200, "page"]);
  // Caches have to ask again, because a file of that name may be put later.
  assertEquals(page.header("cache-control"), "no-cache");
  assertEquals((await site.ask("/a")).text, "file");
  assertEquals((await site.ask("/docs")).text, "no");
  assertEquals((await site.ask("/docs/")).text, "folder");
  const slash = await site.ask("/about/?a=\u00fc");
  assertEquals([slash.status, slash.header("location")], [308, "../about?a=%C3%BC"]);
  assertEquals((await site.ask("/none")).status, 404);
  await using plain = await openSite({ cleanUrls: false }, files);
  assertEquals((await plain.ask("/about")).status, 404);
});

testWithNet("with --spa, missing pages return the index.html", async () => {
  await using site = await openSite({ spa: true }, { "index.html": "app", "a": "abc" });
  for (const target of ["/users/7", "/users/", "/"]) {
    const answer = await site.ask(target);
    assertEquals([answer.status, answer.text], [200, "app"], target);
  }
  assertEquals((await site.ask("/a")).text, "abc");
  const etag = (await site.ask("/x")).header("etag") ?? "";
  assertEquals((await site.ask({ target: "/y", headers: { "If-None-Match": etag } })).status, 304);
  site.backend.delete("index.html");
  assertEquals((await site.ask("/users/7")).status, 404);
});

testWithNet("with --spa, a missing script is a 404, and no cache keeps the index.html under other names", async () => {
  for (
    const [options, expected] of [
      [{ cacheControl: "public, max-age=31536000" }, "no-cache"],
      [{ cacheControl: "no-store" }, "no-store"],
      [{ cacheControl: "max-age=60", isPrivate: true }, "private, no-cache"],
    ] as const
  ) {
    await using site = await openSiteAsOwner({ ...options, spa: true }, { "index.html": "app" });
    const page = await site.ask({ target: "/users/7", headers: { "Accept": "text/html" } });
    assertEquals([page.text, page.header("cache-control")], ["app", expected]);
    const headers = { "If-None-Match": page.header("etag") ?? "" };
    const same = await site.ask({ target: "/users/7", headers });
    assertEquals([same.status, same.header("cache-control")], [304, expected]);
    const script = await site.ask({ target: "/app.js", headers: { "Sec-Fetch-Dest": "script" } });
    assertEquals([script.status, script.header("cache-control")], [404, "no-store"]);
    assertEquals((await site.ask("/logo.png")).status, 404);
  }
});

testWithNet("a GET always returns the newest version", async () => {
  await using site = await openSite({}, { "a": "one" });
  using connection = await site.connect();
  const text = async () => (await connection.ask({ target: "/a" })).text;
  assertEquals(await text(), "one");
  site.backend.put("b", "another file");
  assertEquals(await text(), "one");
  site.backend.put("a", "two");
  assertEquals(await text(), "two");
  site.backend.delete("a");
  assertEquals((await connection.ask({ target: "/a" })).status, 404);
  site.backend.put("a", large);
  assertEquals(await text(), large);
});

testWithNet("a small file is read from the disk twice, and then only after a change", async () => {
  await using site = await openSite({}, { "a": "one" });
  const looks: string[] = [];
  const look = site.backend.look.bind(site.backend);
  site.backend.look = (name) => (looks.push(name), look(name));
  // Identical requests in the same second share one answer, so each request here is different.
  const askAnew = (n: number) => site.ask({ target: "/a", headers: { "Accept-Language": `en;q=0.${n}` } });
  for (let i = 0; i < 4; i++) await askAnew(i);
  assertEquals(site.backend.bodiesOpened, 2);
  // The rules of the site are looked up only once.
  assertEquals(looks.sort(), ["_headers", "_redirects", "a", "a"]);
  site.backend.put("b", "another file");
  await site.ask("/a");
  assertEquals(site.backend.bodiesOpened, 2);
  site.backend.put("a", "two");
  for (let i = 0; i < 3; i++) await site.ask("/a");
  assertEquals(site.backend.bodiesOpened, 3);
});

testWithNet("a body that is lost here comes from another server", async () => {
  await using site = await openSite({}, { "a": "abc", "b": large });
  for (const [name, content] of [["a", "abc"], ["b", large]] as const) {
    const { sha256 } = site.backend.look(name) ?? {};
    const body = site.backend.bodies.get(sha256 ?? "");
    site.backend.bodies.delete(sha256 ?? "");
    assertEquals((await site.ask(`/${name}`)).status, 503);
    site.backend.beforeAnswer = () => site.backend.bodies.set(sha256 ?? "", body ?? encoder.encode(""));
    assertEquals((await site.ask(`/${name}`)).text, content);
    assertEquals(site.backend.asked.at(-1), { type: "GET", item: name, bodyLost: true });
    site.backend.beforeAnswer = undefined;
  }
});

testWithNet("if the ring cannot tell, the reply is a 503 with Retry-After, or a 504", async () => {
  await using site = await openSite({}, { "a": "abc" });
  site.backend.isCurrent = false;
  site.backend.answer = { status: 503, error: "This server is joining" };
  const unavailable = await site.ask("/a");
  assertEquals([unavailable.status, unavailable.header("retry-after")], [503, "1"]);
  assertStringIncludes(unavailable.text, "This server is joining");
  site.backend.answer = { status: 504, error: "Nobody knows" };
  assertEquals((await site.ask("/a")).status, 504);
});

testWithNet("an invalid name is a 400", async () => {
  await using site = await openSite({}, { "a": "abc" });
  const targets = ["/..", "/%2e%2e/a", "/a%2f..", "/..%2fa", "/a%00", "/a%5Cb", "/%0a", "/%zz", "//..//a"];
  for (const method of ["GET", "HEAD", "PUT", "DELETE"]) {
    for (const target of targets) {
      const answer = await site.ask({ method, target });
      assertEquals(answer.status, 400, `${method} ${target}`);
      assertEquals(answer.header("x-content-type-options"), "nosniff");
    }
  }
  assertEquals(site.backend.asked, []);
});

testWithNet("Cache-Control has the configured value", async () => {
  await using site = await openSite({ cacheControl: "max-age=60" }, { "a": "abc" });
  assertEquals((await site.ask("/a")).header("cache-control"), "max-age=60");
});

testWithNet("a hash in a name does not change how long a file is cached", async () => {
  const name = "assets/app.3f9a2c1b.js";
  const files = { [name]: "let a;\n".repeat(1000), "assets/app.js": "abc", "404.html": "none" };
  const cases: readonly [WebOptions, string][] = [
    [{}, "no-cache"],
    [{ isPrivate: true }, "private, no-cache"],
    [{ cacheControl: "max-age=60" }, "max-age=60"],
  ];
  for (const [options, caching] of cases) {
    await using site = await openSiteAsOwner(options, files);
    const target = `/${name}`;
    const etag = (await site.ask(target)).header("etag") ?? "";
    const requests: readonly [HttpRequest, number, string][] = [
      [{ target }, 200, caching],
      [{ target, method: "HEAD" }, 200, caching],
      [{ target, headers: { "Accept-Encoding": "gzip, identity;q=0" } }, 200, caching],
      [{ target, headers: { "Range": "bytes=0-1" } }, 206, caching],
      [{ target, headers: { "If-None-Match": etag } }, 304, caching],
      [{ target: "/assets/app.js" }, 200, caching],
      [{ target: "/assets/app.00c0ffee.js" }, 404, options.isPrivate ? caching : "no-cache"],
    ];
    for (const [request, status, expected] of requests) {
      const answer = await site.ask(request);
      assertEquals([answer.status, answer.header("cache-control")], [status, expected]);
    }
  }
});

testWithNet("an internal error is a 500 without details", async () => {
  await using site = await openSite();
  site.backend.look = () => {
    throw new Error("a secret");
  };
  const answer = await site.ask("/a");
  assertEquals(answer.status, 500);
  assert(!answer.text.includes("secret"));
});

testWithNet("too many open files are a 503", async () => {
  await using site = await openSite({}, { "a": large });
  site.backend.openBody = () => {
    throw Object.assign(new Error("Too many open files"), { code: "EMFILE" });
  };
  const answer = await site.ask("/a");
  assertEquals([answer.status, answer.header("retry-after")], [503, "1"]);
});

/** The header fields, except those that depend on the clock. */
function fieldsOf({ fields }: Pick<HttpAnswer, "fields">): HttpAnswer["fields"] {
  return fields.filter(([name]) => name !== "date");
}

/** The `Accept` headers of Chromium for opened pages, pictures, styles and all other files. */
const accepts = {
  page: "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8",
  picture: "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8",
  style: "text/css,*/*;q=0.1",
  anything: "*/*",
};

Deno.test("opensPage() distinguishes an opened page from the files that it loads", () => {
  const requests: readonly [string, IncomingMessage["headers"], boolean][] = [
    // With HTTPS, and on localhost, browsers send the purpose of a request.
    ["/users/7", { "sec-fetch-dest": "document", "accept": accepts.page }, true],
    ["/users/joe@example.com", { "sec-fetch-dest": "document", "accept": accepts.page }, true],
    ["/users/7", { "sec-fetch-dest": "iframe", "accept": accepts.page }, true],
    ["/app.js", { "sec-fetch-dest": "script", "accept": accepts.anything }, false],
    ["/app", { "sec-fetch-dest": "script", "accept": accepts.anything }, false],
    ["/a", { "sec-fetch-dest": "image", "accept": accepts.picture }, false],
    ["/a.pdf", { "sec-fetch-dest": "object", "accept": accepts.page }, false],
    ["/api/users", { "sec-fetch-dest": "empty", "accept": accepts.anything }, false],
    ["/users/7", { "sec-fetch-dest": "empty", "accept": accepts.page }, true],
    // Otherwise browsers only send which types they accept.
    ["/users/7", { "accept": accepts.page }, true],
    ["/users/joe@example.com", { "accept": accepts.page }, true],
    ["/a.png", { "accept": accepts.picture }, false],
    ["/a", { "accept": accepts.picture }, false],
    ["/a.css", { "accept": accepts.style }, false],
    ["/app.js", { "accept": accepts.anything }, false],
    // Programs: curl and wget, Python, Node's fetch, one that wants data.
    ["/users/7", { "accept": accepts.anything }, true],
    ["/users/", { "accept": accepts.anything }, true],
    ["/v1.2/users?a=b.c", { "accept": accepts.anything }, true],
    ["/users/7", {}, true],
    ["/app.js?v=1", {}, false],
    ["/users/7", { "accept": accepts.anything, "sec-fetch-mode": "cors" }, true],
    ["/users/7", { "accept": "application/json" }, false],
  ];
  for (const [url, headers, expected] of requests) {
    const request = { url, headers } as IncomingMessage;
    assertEquals(opensPage(request), expected, `${url} ${JSON.stringify(headers)}`);
  }
});

const modified = "Tue, 14 Nov 2023 22:13:20 GMT";
const earlier = "Tue, 14 Nov 2023 22:13:19 GMT";

testWithNet("a client that has the file gets a 304 without a body", async () => {
  await using site = await openSite({}, { "a.html": "abc" });
  const etag = (await site.ask("/a.html")).header("etag") ?? "";
  const conditions: Record<string, string>[] = [
    { "If-None-Match": etag },
    { "If-None-Match": `"other", W/${etag}` },
    { "If-None-Match": "*" },
    { "If-Modified-Since": modified },
    { "If-None-Match": etag, "If-Modified-Since": earlier },
    { "If-Match": etag, "If-None-Match": etag },
  ];
  using connection = await site.connect();
  for (const method of ["GET", "HEAD"]) {
    for (const headers of conditions) {
      const answer = await connection.ask({ method, target: "/a.html", headers });
      assertEquals(answer.status, 304, JSON.stringify(headers));
      assertEquals(answer.header("etag"), etag);
      assertEquals(answer.header("last-modified"), modified);
      assertEquals(answer.header("cache-control"), "no-cache");
      assertEquals(answer.header("vary"), "Accept-Encoding");
      assertEquals(answer.header("content-type"), undefined);
      assertEquals(answer.header("content-length"), undefined);
      assertEquals(answer.header("repr-digest"), undefined);
    }
  }
});

testWithNet("a client that has another version gets the current one", async () => {
  await using site = await openSite({}, { "a.html": "abc" });
  const etag = (await site.ask("/a.html")).header("etag") ?? "";
  const conditions: Record<string, string>[] = [
    { "If-None-Match": '"other"' },
    { "If-None-Match": '"other"', "If-Modified-Since": modified },
    { "If-Modified-Since": earlier },
    { "If-Modified-Since": "last week" },
    { "If-Match": etag },
    { "If-Match": "*" },
    { "If-Unmodified-Since": modified },
  ];
  for (const headers of conditions) {
    const answer = await site.ask({ target: "/a.html", headers });
    assertEquals([answer.status, answer.text], [200, "abc"], JSON.stringify(headers));
  }
});

testWithNet("a client that requires another version gets a 412", async () => {
  await using site = await openSite({}, { "a.html": "abc" });
  const etag = (await site.ask("/a.html")).header("etag") ?? "";
  const conditions: Record<string, string>[] = [
    { "If-Match": '"other"' },
    { "If-Match": `W/${etag}` },
    { "If-Unmodified-Since": earlier },
    { "If-Match": '"other"', "If-None-Match": etag },
    { "If-Match": '"other"', "Range": "bytes=0-0" },
  ];
  for (const headers of conditions) {
    const answer = await site.ask({ target: "/a.html", headers });
    assertEquals(answer.status, 412, JSON.stringify(headers));
    assertEquals(answer.header("content-type"), "application/problem+json");
  }
});

testWithNet("conditions are checked before ranges, and ignored if the file is missing", async () => {
  await using site = await openSite({}, { "a.html": "abc" });
  const etag = (await site.ask("/a.html")).header("etag") ?? "";
  const headers = { "If-None-Match": etag, "Range": "bytes=0-0" };
  assertEquals((await site.ask({ target: "/a.html", headers })).status, 304);
  for (const name of ["If-Match", "If-None-Match"]) {
    const answer = await site.ask({ target: "/nothing", headers: { [name]: "*" } });
    assertEquals(answer.status, 404);
  }
});

testWithNet("a 304 for a large file does not open it", async () => {
  await using site = await openSite({}, { "a": new Uint8Array(100_000) });
  const headers = { "If-None-Match": "*" };
  assertEquals((await site.ask({ target: "/a", headers })).status, 304);
  assertEquals(site.backend.bodiesOpened, 0);
  site.backend.isCurrent = false;
  assertEquals((await site.ask({ target: "/a", headers })).status, 304);
  assertEquals([site.backend.bodiesOpened, site.backend.openBodies], [1, 0]);
});
