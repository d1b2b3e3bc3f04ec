import { assertEquals } from "@std/assert";
import fc from "../../support/property.ts";
import { Redirects } from "../../../lib/files/site/redirects.ts";
import { testWithNet } from "../../support/permission.ts";
import { openSite } from "../../web/open_site.ts";

Deno.test("the first rule of _redirects for a path decides", () => {
  const redirects = new Redirects(`
# A comment
/old              /new
/old              /second                301
/moved/           https://example.org/x  301   # another comment
/blog/:year/*     /archive/:year/:splat  308
/news/*           /blog/:splat           307
/caf%C3%A9        /coffee                303
/app/*            /app/index.html        200
/gone/*           /gone.html             404
/product-*.html   /products/:splat       301
/what%3A/%2A      /star                  301
/always           /there                 302!
/q                /r?a=1#b               301
/*                /start                 302
`);
  const cases = [
    ["/old", "302 /new"],
    ["/old/", "302 /new"],
    ["/moved", "301 https://example.org/x"],
    ["/blog/2024/a/b", "308 /archive/2024/a/b"],
    ["/blog/2024", "308 /archive/2024/"],
    ["/news/a b/ü", "307 /blog/a%20b/%C3%BC"],
    ["/news", "307 /blog/"],
    ["/newspaper", "302 /start"],
    ["/café", "303 /coffee"],
    ["/app/x/y", "200 /app/index.html"],
    ["/gone/x", "404 /gone.html"],
    ["/product-a.html", "301 /products/a"],
    ["/what:/*", "301 /star"],
    ["/what:/x", "302 /start"],
    ["/always", "302! /there"],
    ["/q", "301 /r?a=1#b"],
    ["/", "302 /start"],
  ];
  for (const [path = "", expected = ""] of cases) {
    const { status, location, isForced } = redirects.find(path) ?? {};
    assertEquals(`${status}${isForced ? "!" : ""} ${location}`, expected, path);
  }
  assertEquals(redirects.problems, []);
  assertEquals(new Redirects("/a /b").find("/c"), undefined);
});

Deno.test("a visitor cannot redirect to another host with the text that * matches", () => {
  const redirects = new Redirects("/docs* /:splat 301");
  for (const path of ["/docs/example.org", "/docs//example.org"]) {
    assertEquals(redirects.find(path)?.location, "/example.org");
  }
});

testWithNet("a redirect copies the path as it came", async () => {
  const _redirects = `
/at/*         /u/:splat
/far/*        https://example.org/:splat
/café/:id/*   /c/:splat/:id
/p-*.html     /p/:splat
/top*         /:splat
/host*        https://example.org:splat
/find/*       /search/:splat?q=:splat#:splat
/slash/*      /slash/:splat/
/files/*      /:splat  200`;
  await using site = await openSite({}, { _redirects, "a@b/c": "file" });
  const cases = {
    "/at/@ada": "/u/@ada",
    "/at/%40ada?x=%2f": "/u/%40ada?x=%2f",
    "/at/a,b;c=d+e:splat$&": "/u/a,b;c=d+e:splat$&",
    "/at": "/u/",
    "/at/": "/u/",
    "/at//": "/u/",
    "//%61t/%7e/": "/u/%7e/",
    "http://ring.test/at/@ada": "/u/@ada",
    "/far/a%2Fb": "https://example.org/a%2Fb",
    "/far/https://a//b": "https://example.org/https://a//b",
    "/far/a%3Fb%23c%25": "https://example.org/a%3Fb%23c%25",
    "/caf%C3%A9/@1/%F0%9F%99%82": "/c/%F0%9F%99%82/@1",
    "/cafe%CC%81//u%CC%88/e%cc%81": "/c/e%cc%81/u%CC%88",
    "/p-a,b%2Ehtml": "/p/a,b",
    "/top//example.org": "/example.org",
    "/top/%2Fexample.org": "/%2Fexample.org",
    "/host@example.net": "https://example.org%40example.net",
    "/find/a&b": "/search/a&b?q=a%26b#a&b",
    "/slash/a//b": "/slash/a//b/",
    "/slash/a//b/": undefined,
    "/top/\\example.org": undefined,
  };
  for (const [target, location] of Object.entries(cases)) {
    assertEquals((await site.ask(target)).header("location"), location, target);
  }
  assertEquals((await site.ask("/files/a%40b%2Fc")).text, "file");
});

Deno.test("a rule applies with and without a slash at the end of the path", () => {
  const redirects = new Redirects("/a/ /b\n/:year/:month/:title/ /:title\n/c/*/ /d/:splat");
  const cases = { "/a": "/b", "/2024/05/x": "/x", "/c": "/d/", "/c/x": "/d/x" };
  for (const [path, location] of Object.entries(cases)) {
    for (const asked of [path, `${path}/`]) {
      assertEquals(redirects.find(asked)?.location.replace(/\/$/, ""), location.replace(/\/$/, ""));
    }
  }
});

Deno.test("no rule redirects a path to itself", () => {
  const redirects = new Redirects(`
/a        /a/         301
/b/       /b          301
/c/*      /c/:splat/  301
/d%C3%A9  /d%c3%a9/   301
/e        /e/?x=1#y   301!
/e/       /f          301
`);
  const cases = [...[["/a", "/a/"], ["/a/", undefined], ["/b/", "/b"], ["/b", undefined]], ...[
    ["/c/x", "/c/x/"],
    ["/c/x/", undefined],
    ["/d\u00e9", "/d%c3%a9/"],
    ["/de\u0301/", undefined],
  ], ...[["/e", "/e/?x=1#y"], ["/e/", "/f"]]] as const;
  for (const [path, location] of cases) {
    assertEquals(redirects.find(path)?.location, location, path);
  }
  assertEquals(redirects.problems, []);
});

Deno.test("each line of _redirects that cannot be used is named", () => {
  const cases = [
    ["/a", "the destination is missing"],
    ["/a 301", "the destination is missing"],
    ["a /b", "the path has to begin with /"],
    ["/a b", "the destination has to begin with / or https://"],
    ["/a //example.org", "the destination has to begin with / or https://"],
    ["/a /b 410", "the status 410 is not supported; use 301, 302, 303, 307, 308, 200 or 404"],
    ["/ /de 302 Country=de,at", "the condition Country=de,at is not supported"],
    ["/ /de 302 Language=de", "the condition Language=de is not supported"],
    ["/admin/* /a 200! Role=admin", "the condition Role=admin is not supported"],
    ["/shop id=:id /shop/:id 301", "rules for a query (id=:id) are not supported"],
    ["/shop?id=1 /shop/1", "rules for a query are not supported"],
    ["/api/* https://example.org/:splat 200", "files of other servers cannot be sent (proxying)"],
    ["https://a.example/* /b", "rules for one host name are not supported; begin with /"],
    ["/*/a/* /b", "there can only be one *"],
    ["/*/:id /b", ":name cannot come after *"],
    ["/a-:id /b", ":name has to be a whole part between slashes"],
    ["/:id/:id /b", ":id appears twice"],
    ["/a /b/:id", ":id is not in the path"],
    ["/a /a?b", "it redirects to itself"],
    ["/a/* /a/:splat 301", "it redirects to itself"],
    ["/_ring/* /b", "/_ring/ belongs to the ring itself"],
    ["/%ff /b", "the path is not percent-encoded UTF-8"],
    ["/\ufffdber /b", "the file is not in UTF-8"],
    ["/a /\ufffdber", "the file is not in UTF-8"],
    ["/\0a\0 \0/\0b\0", "the file is not in UTF-8"],
  ];
  const { problems } = new Redirects(cases.map(([line]) => line).join("\r\n"));
  assertEquals(problems, cases.map(([, reason = ""], index) => ({ line: index + 1, reason })));
});

Deno.test("_redirects has at most 50,000 rules for one path and 5,000 others", () => {
  const plain = Array.from({ length: 50_001 }, (_, index) => `/a${index} /b`);
  const patterns = Array.from({ length: 5001 }, (_, index) => `/c${index}/* /b`);
  const redirects = new Redirects([...plain, ...patterns].join("\n"));
  assertEquals(redirects.problems, [
    { line: 50_001, reason: "there are more than 50,000 rules" },
    { line: 55_002, reason: "there are more than 5,000 rules with * or :name" },
  ]);
  for (const path of ["/a49999", "/c4999/d"]) assertEquals(redirects.find(path)?.location, "/b");
});

Deno.test("the first matching rule wins, wherever its placeholders are", () => {
  const pathOf = (...parts: string[]) => fc.array(fc.constantFrom(...parts), { maxLength: 10 });
  const rule = fc.tuple(pathOf("a", "a", "b", "%3A", ":"), fc.constantFrom("", "/", "/*", "*", "/*.js", "/*/b"));
  const fits = (path: string, [parts, end]: [string[], string]) => {
    const start = parts.map((part) => part === ":" ? "/[^/]+" : `/${decodeURIComponent(part)}`).join("");
    const rest = { "/*": "(/.*)?", "*": ".*", "/*.js": "/.*\\.js", "/*/b": "/.*/b/?" }[end] ?? "/?";
    return new RegExp(`^/x${start}${rest}$`).test(path);
  };
  fc.assert(
    fc.property(fc.array(rule), pathOf("a", "a", "b", ":", "a.js"), (all, asked) => {
      // `:name` has to be a whole segment.
      const rules = all.filter(([parts, end]) => end !== "*" || parts.at(-1) !== ":");
      const lines = rules.map(([parts, end], index) =>
        `/x${parts.map((part, at) => part === ":" ? `/:p${at}` : `/${part}`).join("")}${end} /${index}`
      );
      const path = ["/x", ...asked].join("/");
      const first = rules.findIndex((rule) => fits(path, rule));
      assertEquals(new Redirects(lines.join("\n")).find(path)?.location, first === -1 ? undefined : `/${first}`);
    }),
    { numRuns: 500 },
  );
});

testWithNet("a site redirects as its _redirects says, for GET and HEAD", async () => {
  await using site = await openSite(
    { domains: [{ name: "a.example", folder: "a/" }] },
    {
      "a/_redirects": [...["/old /new 301", "/page /other 301", "/forced /new 302!", "/ /en/ 302"], ...[
        "/lost /gone.html 404",
        "/secret /_ring/status.json 200",
        "/up /../b 200",
      ], ...["/* /app 200"]].join("\n"),
      "a/page.html": "page",
      "a/forced": "forced",
      "a/gone.html": "gone",
      "a/app.html": "app",
      "b": "b",
    },
  );
  const cases = [
    ["/old", 301, "/new"],
    ["/old?x=1", 301, "/new?x=1"],
    ["/", 302, "/en/"],
    // A file has priority over a rule without "!".
    ["/page", 200, "page"],
    ["/forced", 302, "/new"],
    ["/lost", 404, "gone"],
    ["/any/page", 200, "app"],
  ] as const;
  for (const [target, status, expected] of cases) {
    for (const method of ["GET", "HEAD"]) {
      const answer = await site.ask({ target, method, headers: { Host: "a.example" } });
      const found = answer.header("location") ?? (method === "HEAD" ? expected : answer.text);
      assertEquals([answer.status, found], [status, expected], `${method} ${target}`);
    }
  }
  for (const target of ["/secret", "/up"]) {
    assertEquals((await site.ask({ target, headers: { Host: "a.example" } })).status, 404);
  }
  // The rules do not apply to other sites, to the ring itself, and to writes.
  assertEquals((await site.ask("/old")).status, 404);
  const health = await site.ask({ target: "/_ring/nothing", headers: { Host: "a.example" } });
  assertEquals(health.status, 404);
  const put = { target: "/old", method: "PUT", headers: { Host: "a.example" }, body: "old" };
  assertEquals((await site.ask(put)).status, 201);
  assertEquals((await site.ask({ target: "/old", headers: { Host: "a.example" } })).text, "old");
});

testWithNet("no rule about the slash at the end lets a browser go round for ever", async () => {
  await using site = await openSite(
    { listing: true },
    {
      "_redirects": "/about /about/ 301!\n/docs/ /docs 301!\n/blog/ /blog 301\n/none /none/ 301",
      "about.html": "about",
      "docs/index.html": "docs",
      "blog/a.txt": "blog",
    },
  );
  const cases = [...[["/about", 200], ["/about/", 308, "../about"], ["/docs", 308, "docs/"], ["/docs/", 200]], ...[
    ["/blog", 308, "blog/"],
    ["/blog/", 200],
    ["/none", 301, "/none/"],
    ["/none/", 404],
  ]] as const;
  for (const [path, status, location] of cases) {
    const answer = await site.ask(path);
    assertEquals([answer.status, answer.header("location")], [status, location], path);
  }
});

testWithNet("a site can have 2,000 redirects of usual length", async () => {
  const title = "a-post-with-a-title-of-usual-length";
  const rules = Array.from({ length: 2000 }, (_, index) => `/2019/05/${title}-${index}/ /blog/${title}-${index}/ 301`)
    .join("\n");
  const headers = Array.from({ length: 2000 }, (_, index) => `/${title}-${index}\n  X-A: 1`).join("\n");
  await using site = await openSite({}, { "_redirects": rules, "_headers": headers, "a": "a" });
  for (const index of [0, 1999]) {
    const answer = await site.ask(`/2019/05/${title}-${index}`);
    assertEquals([answer.status, answer.header("location")], [301, `/blog/${title}-${index}/`]);
    const put = await site.ask({ method: "PUT", target: `/${title}-${index}`, body: "a" });
    const { header } = await site.ask(`/${title}-${index}`);
    assertEquals([header("x-a"), header("etag")], ["1", put.header("etag")]);
  }
  assertEquals(site.backend.openBodies, 0);
  // Larger files are ignored. The client warns about them.
  site.backend.put("_redirects", `${rules}\n#${"a".repeat(1024 * 1024)}`);
  assertEquals((await site.ask(`/2019/05/${title}-0`)).status, 404);
});

testWithNet("a new _redirects applies at once", async () => {
  await using site = await openSite({}, { "_redirects": "/a /b" });
  const ask = async () => (await site.ask("/a")).header("location");
  assertEquals([await ask(), await ask()], ["/b", "/b"]);
  site.backend.put("_redirects", "/a /c");
  assertEquals([await ask(), await ask()], ["/c", "/c"]);
  site.backend.delete("_redirects");
  assertEquals([await ask(), await ask()], [undefined, undefined]);
});

Deno.test("a redirect for a folder after a * applies with and without the last slash", () => {
  const redirects = new Redirects("/*/old/ /:splat/new/ 301");
  for (const path of ["/en/old", "/en/old/"]) assertEquals(redirects.find(path)?.location, "/en/new/");
});
