import { Buffer } from "node:buffer";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { randomBytes } from "node:crypto";
import { gzipSync } from "node:zlib";
import { headersProblem, SiteHeaders } from "../../../lib/files/site/site_headers.ts";
import { decodeText } from "../../../lib/runtime/text.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { testWithNet } from "../../support/permission.ts";
import { openSite, openSiteAsOwner } from "../../web/open_site.ts";

Deno.test("a path gets the fields of all its rules in _headers; the longest path decides", () => {
  const headers = new SiteHeaders(`
/assets/*
  cache-control: public, max-age=31536000
  ! X-Frame-Options
# A comment
/*
  Cache-Control: no-cache
  X-Frame-Options: DENY
  Link: </a.css>; rel=preload
  Link: </b.js>; rel=preload
/:lang/about
  Content-Language: en
/*.html
  Cache-Control: max-age=60
`);
  const link = "</a.css>; rel=preload, </b.js>; rel=preload";
  const all = { "Cache-Control": "no-cache", "X-Frame-Options": "DENY", "Link": link };
  assertEquals(headers.find("/"), all);
  assertEquals(headers.find("/en/about"), { ...all, "Content-Language": "en" });
  assertEquals(headers.find("/a/b.html"), { ...all, "Cache-Control": "max-age=60" });
  const assets = { "Cache-Control": "public, max-age=31536000", "Link": link };
  assertEquals(headers.find("/assets/a.js"), assets);
  assertEquals(headers.problems, []);
});

Deno.test("the path of a start page counts before that of its whole folder, in both orders", () => {
  const rules = ["/*\n X-A: all", "/\n X-A: home", "/docs/*\n X-A: docs", "/docs/\n X-A: start"];
  for (const text of [rules.join("\n"), rules.toReversed().join("\n")]) {
    const found = ["/a", "/", "/docs/a", "/docs/"].map((path) => new SiteHeaders(text).find(path)["X-A"]);
    assertEquals(found, ["all", "home", "docs", "start"]);
  }
});

const wrongPasswords = "write names with their passwords, without spaces: Basic-Auth: ada:secret grace:hopper. " +
  "Until then, only clients with the ring's secret can read this path";

Deno.test("a value in _headers can have parts of the path", () => {
  const headers = new SiteHeaders(`
/blog/:year/*
  Link: <https://example.org/:year/:splat>; rel="canonical"
  X-Time: 12:year:other
/docs/
  X-A: :splat
`);
  assertEquals(headers.find('/blog/2024/a b/"\u00fc\r\n,'), {
    "Link": '<https://example.org/2024/a%20b/%22%C3%BC%0D%0A%2C>; rel="canonical"',
    "X-Time": "122024:other",
  });
  assertEquals(headers.find("/docs"), { "X-A": ":splat" });
});

Deno.test("each line of _headers that cannot be used is named", () => {
  const cases = [
    ["X-A: 1", "there is no path above it"],
    ["/a", ""],
    ["Content-Length: 1", "the server itself sets Content-Length"],
    ["transfer-encoding: chunked", "the server itself sets transfer-encoding"],
    ["Connection: close", "the server itself sets Connection"],
    ["Content-Encoding: zstd", "Content-Encoding has to be gzip or br"],
    ["ETag: x", "the server itself sets ETag"],
    ["Location: /b", "Location is not possible: use _redirects"],
    ["Basic-Auth: ada:secret grace", wrongPasswords],
    ["Basic-Auth ada:secret", wrongPasswords],
    ["BasicAuth: ada:secret", wrongPasswords],
    ["Basic-Auth: ada:sécret", ""],
    ["Basic-Auth: ada:se\u200bcret", wrongPasswords],
    ["Basic-Auth: a:b  c:d:e", ""],
    ["Set-Cookie: a=b", "Set-Cookie is not possible: all visitors would get the same cookie"],
    ["X-A: ü", "the value has to be visible ASCII characters"],
    ["X-A", "it is neither a path nor a header field (Name: value)"],
    [`X-A: ${"a".repeat(2000)}`, "it is longer than 2000 characters"],
    ["https://a.example/*", "rules for one host name are not supported; begin with /"],
    ["/*.js*", "there can only be one *"],
    ["Basic-Auth: a:b", "there can only be one *"],
  ];
  const { problems } = new SiteHeaders(cases.map(([line]) => line).join("\n"));
  const expected = cases.map(([, reason = ""], index) => ({ line: index + 1, reason }));
  assertEquals(problems, expected.filter(({ reason }) => reason !== ""));
});

const utf16 = (text: string) => Buffer.from(text, "utf16le");

Deno.test("passwords that protect nothing close the whole site", () => {
  const members = "/members/*\r\n  Basic-Auth: ada:secret\r\n";
  const fields = "/assets/*\n  X-A: 1\n";
  const cases: readonly (readonly [string | Uint8Array, string | undefined])[] = [
    [members, undefined],
    [`\ufeff${members}`, undefined],
    [`# Basic-Auth: a:b\n${members}`, undefined],
    [`/docs/basic-auth/*\n  X-A: 1\n${members}`, undefined],
    [`X-A: 1\n${members}`, undefined],
    [Buffer.from(`# f\u00fcr Mitglieder\n${members}`, "latin1"), undefined],
    // Without passwords, everything else is only ignored.
    [utf16("/assets/*\n  X-A: 1"), undefined],
    [Buffer.from("/caf\u00e9/*\n  X-A: 1", "latin1"), undefined],
    ["assets/*\n  X-A: 1", undefined],
    [utf16(members), "UTF-8"],
    [utf16(members).swap16(), "UTF-8"],
    [Buffer.from(members.replace("members", "caf\u00e9"), "latin1"), "UTF-8"],
    ["Basic-Auth: ada:secret", "line 1"],
    [members.slice(1), "line 2"],
    [fields + members.slice(1), "line 4"],
    [`${fields}members\n  Basic-Auth: ada:secret`, "line 4"],
    [`https://a.example${members}`, "line 2"],
    [`/*.js*\n  Basic-Auth: ada:secret`, "line 2"],
    ["/members/*  Basic-Auth: ada:secret", "line 1"],
    ["/members/*\n  - Basic-Auth: ada:secret", "line 2"],
    ["/members/*\n  Basic\u2011Auth: ada:secret", "line 2"],
    ["/a/*\n".repeat(101) + members, "line 103"],
  ];
  for (const [content, problem] of cases) {
    const bytes = Buffer.from(content);
    const what = bytes.toString("latin1").slice(-80);
    const protection = new SiteHeaders(decodeText(bytes)).flaw;
    assertEquals(protection !== undefined, problem !== undefined, what);
    if (problem === undefined) assertEquals(headersProblem(bytes), undefined, what);
    else assertStringIncludes(headersProblem(bytes) ?? "", problem, what);
  }
  // With a byte-order mark the text is clear.
  for (const bytes of [utf16(`\ufeff${members}`), utf16(`\ufeff${members}`).swap16()]) {
    const headers = new SiteHeaders(decodeText(bytes));
    assertEquals([headers.flaw, headers.protectionOf("/members/a")?.users.length], [undefined, 1]);
    assertEquals(headersProblem(bytes), undefined);
  }
});

Deno.test("a compressed _headers is refused, as its passwords would protect nothing", () => {
  const bytes = gzipSync("/members/*\n  Basic-Auth: ada:secret\n");
  assertStringIncludes(headersProblem(bytes) ?? "", "upload it as plain text");
});

Deno.test("two paths above one line with passwords are refused if the first would be public", () => {
  const problemOf = (text: string) => headersProblem(new TextEncoder().encode(text));
  const staff = "/staff/*\n  Basic-Auth: ada:secret\n";
  assertStringIncludes(problemOf(`/members/*\n${staff}`) ?? "", "line 1 would be public");
  assertEquals(new SiteHeaders(`/members/*\n${staff}`).flaw, undefined, "a stored file does not close its site");
  for (const above of ["/staff\n", "/staff/a/*\n", "/*\n  # X-A: b\n", "/*\n\n", "/*\n  X-A: b\n"]) {
    assertEquals(problemOf(above + staff), undefined, above);
  }
});

Deno.test("the longest path in _headers decides who can read a file, at all its addresses", () => {
  const headers = new SiteHeaders(`
/*
  Basic-Auth: all:1
/open/*
  ! Basic-Auth
/members/
  Basic-Auth: ada:2
/plan
  Basic-Auth: ada:2
  Basic-Auth: grace:3
/:year/report.html
  Basic-Auth grace:3
`);
  const cases = [
    ["/", "/*", 1],
    ["/a.txt", "/*", 1],
    ["/open", undefined, 0],
    ["/open/a.txt", undefined, 0],
    ["/members", "/members/", 1],
    ["/members/index.html", "/members/", 1],
    ["/members/index.html.br", "/members/", 1],
    ["/members/a.txt", "/*", 1],
    ["/plan.html", "/plan", 2],
    ["/plan.html.gz", "/plan", 2],
    ["/Plan.html", "/*", 1],
    // If a line with passwords is invalid, only the ring's secret gives access.
    ["/2026/report.html", "/:year/report.html", 0],
  ] as const;
  for (const [path, rule, users] of cases) {
    const protection = headers.protectionOf(path);
    assertEquals([protection?.path, protection?.users.length ?? 0], [rule, users], path);
  }
  assertEquals(headers.find("/plan"), {});
});

testWithNet("a site sends the fields in its _headers, in every form", async () => {
  const files = {
    "_headers": "/*\n X-A: 1\n/assets/*\n Cache-Control: public, max-age=60\n/data\n Content-Type: a/b\n" +
      "/\n Link: </a.css>; rel=preload; as=style\n Link: </b.js>; rel=preload; as=script",
    "index.html": "home",
    "assets/a.js": "abc",
    "404.html": "none",
    "data": "abc",
  };
  const cases: readonly [WebOptions, string, string][] = [
    [{}, "public, max-age=60", "no-cache"],
    [{ isPrivate: true }, "private, max-age=60", "private, no-cache"],
  ];
  for (const [options, assets, pages] of cases) {
    await using site = await openSiteAsOwner(options, files);
    const etag = (await site.ask("/assets/a.js")).header("etag") ?? "";
    const requests = [
      [{ target: "/" }, 200, pages],
      [{ target: "/assets/a.js" }, 200, assets],
      [{ target: "/assets/a.js", method: "HEAD" }, 200, assets],
      [{ target: "/assets/a.js", headers: { "If-None-Match": etag } }, 304, assets],
      [{ target: "/assets/a.js", headers: { "Range": "bytes=0-0" } }, 206, assets],
      // The missing file may be put later.
      [{ target: "/assets/b.js" }, 404, pages],
    ] as const;
    for (const [request, status, cacheControl] of requests) {
      const answer = await site.ask(request);
      const found = [answer.status, answer.header("cache-control"), answer.header("x-a")];
      assertEquals(found, [status, cacheControl, "1"]);
    }
    const links = "</a.css>; rel=preload; as=style, </b.js>; rel=preload; as=script";
    assertEquals((await site.ask("/")).header("link"), links);
    assertEquals((await site.ask("/data")).header("content-type"), "a/b");
    assertEquals((await site.ask("/_ring/health")).header("x-a"), undefined);
  }
});

testWithNet("browsers get a file again if its header fields have changed, and only then", async () => {
  const text = "<h1>Page</h1>".repeat(100);
  await using site = await openSite({}, { "page.html": text });
  const policy = "/*\n  Content-Security-Policy: script-src https://a.example\n";
  const versions = [
    { rules: "", fields: "none" },
    { rules: policy, fields: "policy" },
    { rules: `/other\n  X-A: 1\n${policy}`, fields: "policy" },
    { rules: `${policy}  X-Frame-Options: DENY`, fields: "policy, frames" },
    { rules: "/page.html\n  Content-Type: text/plain", fields: "type" },
    { rules: undefined, fields: "none" },
  ];
  const seen: { readonly fields: string; readonly coding: string; readonly etag: string }[] = [];
  for (const { rules, fields } of versions) {
    if (rules === undefined) site.backend.delete("_headers");
    else site.backend.put("_headers", rules);
    for (const coding of ["identity", "gzip"]) {
      const { header } = await site.ask({ target: "/page.html", headers: { "Accept-Encoding": coding } });
      seen.push({ fields, coding, etag: header("etag") ?? "" });
    }
    for (const { fields: known, coding, etag } of seen) {
      const isSame = known === fields;
      const ask = (headers: Record<string, string>) =>
        site.ask({ target: "/page.html", headers: { "Accept-Encoding": coding, ...headers } });
      const answer = await ask({ "If-None-Match": `"other", W/${etag}` });
      assertEquals(answer.status, isSame ? 304 : 200, `${known} → ${fields}`);
      if (isSame) assertEquals(answer.header("etag"), etag);
      // Apache marks the tags of files that it has compressed.
      const marked = await ask({ "If-None-Match": etag.replace(/"$/, '-gzip"') });
      if (!isSame) assertEquals(marked.status, 200);
      const part = await ask({ "Range": "bytes=0-1", "If-Range": etag });
      assertEquals(part.status, isSame && coding === "identity" ? 206 : 200);
      // Programs that write compare only the content.
      assertEquals((await ask({ "If-Match": etag })).status, 200);
    }
  }
});

testWithNet("a redirect, a page without its ending and a part of a file have the fields in _headers", async () => {
  await using site = await openSite(
    {},
    {
      "_headers": "/*\n  X-A: 1\n  Cache-Control: max-age=60\n/film\n  Content-Type: video/mp4",
      "_redirects": "/old /new 301\n/forced /new 302!",
      "contact.html": "contact",
      "docs/index.html": "docs",
      "film": "film",
    },
  );
  const part = (range: string) => ({ target: "/film", headers: { "Range": range } });
  const cases = [
    ["/old", 301, "no-store", undefined],
    ["/forced", 302, "no-store", undefined],
    ["/docs", 308, "no-store", undefined],
    ["/contact", 200, "max-age=60", "text/html; charset=utf-8"],
    [part("bytes=0-1"), 206, "max-age=60", "video/mp4"],
    [part("bytes=0-0,2-2"), 206, "max-age=60", undefined],
  ] as const;
  for (const [request, status, cacheControl, type] of cases) {
    const answer = await site.ask(request);
    const found = [answer.status, answer.header("x-a"), answer.header("cache-control")];
    assertEquals(found, [status, "1", cacheControl]);
    if (type !== undefined) assertEquals(answer.header("content-type"), type);
  }
  const parts = await site.ask(part("bytes=0-0,2-2"));
  assertStringIncludes(parts.header("content-type") ?? "", "multipart/byteranges");
});

testWithNet("a rule for gzip labels exactly the binary files in that format, small or large", async () => {
  await using site = await openSite({}, { "_headers": "/*\n  Content-Encoding: gzip" });
  for (const size of [2, 300_000]) {
    const plain = new Uint8Array(randomBytes(size)).fill(0x80, 0, 1);
    for (const ending of ["bin", "data", "glb", "png"]) {
      for (const [coding, body] of [[undefined, plain], ["gzip", new Uint8Array(gzipSync(plain))]] as const) {
        const name = `${coding}-${size}.${ending}`;
        site.backend.put(name, body);
        const answer = await site.ask({ target: `/${name}`, headers: { "Accept-Encoding": "gzip" } });
        assertEquals([answer.status, answer.header("content-encoding")], [200, coding], name);
      }
    }
  }
});

testWithNet("a rewritten path has its Content-Type, unless it gets an error page", async () => {
  await using site = await openSite({}, {
    "_headers": "/api/*\n  Content-Type: application/jrd+json",
    "_redirects": "/api/a /a.txt 200\n/api/b /a.txt 200!\n/api/c /a.txt 404\n/api/d /none 200",
    "a.txt": "a",
    "404.html": "none",
  });
  const answers = await Promise.all([..."abcd"].map((name) => site.ask(`/api/${name}`)));
  assertEquals(answers.map(({ status }) => status), [200, 200, 404, 404]);
  const hasType = answers.map(({ header }) => header("content-type") === "application/jrd+json");
  assertEquals(hasType, [true, true, false, false]);
});

testWithNet("a file that a rule sends in place of another has its own tag", async () => {
  await using site = await openSite(
    {},
    { "_headers": "/*\n  X-A: 1", "_redirects": "/a /c 200!\n/b /c 200", "a": "a", "c.html": "c", "d/index.html": "d" },
  );
  for (const target of ["/a", "/b", "/c", "/d/"]) {
    const etag = (await site.ask(target)).header("etag") ?? "";
    const again = await site.ask({ target, headers: { "If-None-Match": etag } });
    assertEquals([again.status, again.header("etag"), again.header("x-a")], [304, etag, "1"]);
  }
});

testWithNet("a date alone gets a file again if _headers has changed after it", async () => {
  await using site = await openSite({}, { "index.html": "home", "_headers": "/*\n  X-A: 1" });
  const statusAt = async (since: string) =>
    (await site.ask({ target: "/", headers: { "If-Modified-Since": since } })).status;
  const date = async () => (await site.ask("/")).header("last-modified") ?? "";
  assertEquals(await statusAt(await date()), 200);
  site.backend.put("index.html", "home");
  assertEquals(await statusAt(await date()), 304);
  site.backend.delete("_headers");
  assertEquals(await statusAt(await date()), 200);
  assertEquals(await statusAt(new Date().toUTCString()), 304);
});

testWithNet("a PUT and a PROPFIND give a file the same tag as a GET", async () => {
  await using site = await openSite({}, { "_headers": "/a/*\n  X-A: 1" });
  for (const target of ["/a/b.txt", "/b.txt"]) {
    const put = await site.ask({ method: "PUT", target, body: "text" });
    const tag = (await site.ask(target)).header("etag") ?? "";
    assertEquals([put.header("etag"), tag.includes("-h")], [tag, target.startsWith("/a/")]);
    const found = await site.ask({ method: "PROPFIND", target, headers: { Depth: "0" } });
    assertStringIncludes(found.text, `<D:getetag>${tag}</D:getetag>`);
    const change = { method: "PUT", target, body: "new", headers: { "If-Match": tag } };
    assertEquals((await site.ask(change)).status, 204);
  }
});

Deno.test("a password holds below a comment, and against a rule that is only longer", () => {
  const [staff, open] = ["\n Basic-Auth: boss:secret\n", "\n ! Basic-Auth\n"];
  const rows = [
    [`/hr/* # staff only${staff}`, "/hr/a.html"],
    [`/hr #1/*${staff}`, "/hr #1/a.html"],
    [`/hr/*${staff}/*.html${open}`, "/hr/a.html"],
    [`/hr/*${staff}/*.html\n Basic-Auth: ada:other\n`, "/hr/a.html"],
    [`/en/hr/*${staff}/:language/*${open}`, "/en/hr/a"],
    [`/docs/${staff}/docs/*${open}`, "/docs/index.html"],
    [`/*.secret${staff}/a/*${open}`, "/a/b.secret"],
  ] as const;
  const { users } = new SiteHeaders(`/*${staff}`).protectionOf("/a") ?? {};
  assertEquals(users?.length, 1);
  for (const [text, path] of rows) assertEquals(new SiteHeaders(text).protectionOf(path)?.users, users, text);
});

Deno.test("a password for a folder after a * protects its start page", () => {
  for (const path of ["/*/members/", "/*/members"]) {
    const headers = new SiteHeaders(`${path}\n  Basic-Auth: ada:secret`);
    assertEquals(headers.protectionOf("/en/members/index.html")?.path, path);
    assertEquals(headers.protectionOf("/en/index.html"), undefined);
  }
});

Deno.test("a rule for an extension does not apply to a folder with such a name", () => {
  const headers = new SiteHeaders("/*\n  Basic-Auth: ada:secret\n/*.js\n  ! Basic-Auth\n  Cache-Control: max-age=60");
  assertEquals(headers.protectionOf("/blog/next.js/index.html")?.path, "/*");
  assertEquals(headers.find("/blog/next.js/"), {});
});

Deno.test("all 100 folders have their passwords if each path has a comment", () => {
  const folders = Array.from({ length: 100 }, (_, index) => `/client-${index}/`);
  const headers = new SiteHeaders(folders.map((folder) => `${folder}* # a client\n  Basic-Auth: ada:pw\n`).join(""));
  assertEquals(headers.problems, []);
  assertEquals(folders.filter((folder) => headers.protectionOf(`${folder}a.jpg`) === undefined), []);
});
