/** Rules that cannot be used are named, and the others go on working. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { hasUser } from "../../../lib/files/site/basic_auth.ts";
import { describeIgnored } from "../../../lib/files/site/path_table.ts";
import { Redirects } from "../../../lib/files/site/redirects.ts";
import { headersProblem, SiteHeaders } from "../../../lib/files/site/site_headers.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { recordLog } from "../../server/recorded_log.ts";
import { ask } from "../../web/exchange.ts";
import { portOf } from "../../features/s3/s3_ring.ts";

const unusable = [
  "/*:",
  "/blog/*:",
  "/*.html:",
  "/*:/a",
  "/:splat/old/*",
  "/:1/*",
  "/:a/:%61",
  `/${"a".repeat(40_000)}*`,
];

for (const path of unusable) {
  Deno.test(`the rule for ${path.slice(0, 20)} is named, and refused if it has a password`, () => {
    const headers = new SiteHeaders(`/*\n X-A: 1\n${path}\n X-B: 2\n/a/*\n Basic-Auth: ada:pw`);
    const redirects = new Redirects(`${path} /wrong\n/* /right`);
    assertEquals([...headers.problems, ...redirects.problems].map(({ line }) => line), [3, 1]);
    assertEquals([headers.find(path), redirects.find(path)?.location], [{ "X-A": "1" }, "/right"]);
    assertEquals([headers.flaw, headers.protectedPaths], [undefined, ["/a/*"]]);
    const withPassword = `${path}\n Basic-Auth: ada:pw`;
    assertEquals(new SiteHeaders(withPassword).flaw?.line, path.endsWith(":") ? undefined : 2);
    assertMatch(headersProblem(Buffer.from(withPassword)) ?? "", /line 2 would protect nothing/);
  });
}

Deno.test("a colon that belongs to an address or a placeholder works", () => {
  const addresses = {
    "/12:30": "/12:30",
    "/12:30/*": "/12:30/a",
    "/*/12:30": "/a/12:30",
    "/wiki/Help:*": "/wiki/Help:a",
    "/*%3A": "/a:",
    "/a%3A": "/a:",
    "/:splat/old": "/a/old",
    "/:_a/*": "/a/b",
    "/:a1/:a2/*": "/a/b/c",
    "/:1": "/:1",
  };
  for (const [path, address] of Object.entries(addresses)) {
    assertEquals(new SiteHeaders(`${path} # note:\n X-A: 1`).find(address), { "X-A": "1" }, path);
    assertEquals(new Redirects(`${path} /new`).find(address)?.location, "/new", path);
  }
});

Deno.test("a colon after a single path is a mistake in _headers, and may mend a broken link in _redirects", () => {
  for (const line of ["Basic-Auth: ada:pw", "! Basic-Auth"]) {
    assertMatch(headersProblem(Buffer.from(`/board.html:\n ${line}`)) ?? "", /line 2 .* remove the colon/);
  }
  assertEquals(new Redirects("/docs: /docs").find("/docs:")?.location, "/docs");
});

Deno.test("a stored password below a final colon protects that path and all below it, and nothing else", () => {
  const members = ["/members", "/members.html", "/members/", "/members/a/b.pdf"];
  const cases = {
    "/members:": [...members, "/members:"],
    "/members: # note": [...members, "/members:"],
    "/members :": members,
    "/members/:": members,
    "/members/*:": members,
    "/board.html:": ["/board.html", "/board.html.gz"],
    "/*.pdf:": ["/members/a/b.pdf"],
    "/:lang/members:": ["/en/members/a"],
    "/*/members:": ["/en/members/a"],
  };
  const all = [...new Set(Object.values(cases).flat()), "/", "/index.html", "/membership", "/en/members2/a"];
  const protectedBy = (text: string) => all.filter((path) => new SiteHeaders(text).protectionOf(path)?.users.length);
  for (const [path, expected] of Object.entries({ ...cases, "/:": all, "/*:": all })) {
    const text = `${path}\n Basic-Auth: ada:pw`;
    assertEquals([new SiteHeaders(text).flaw, protectedBy(text)], [undefined, expected], path);
  }
});

Deno.test("a rule with a final colon opens nothing, and hides no other flaw", () => {
  const members = "/members/*\n Basic-Auth: ada:pw\n";
  const exempting = new SiteHeaders(`${members}/members/join:\n ! Basic-Auth`);
  assertEquals(exempting.protectionOf("/members/join/a")?.path, "/members/*");
  assertEquals(exempting.exceptionFor("/members/join/a"), undefined);
  assertEquals(new SiteHeaders(`${members}/:\n Basic-Auth: eve:pw`).protectionOf("/members/a")?.path, "/members/*");
  assertEquals(new SiteHeaders("/a:\n Basic-Auth: ada:pw\nb/*\n Basic-Auth: ada:pw").flaw?.line, 4);
  assertEquals(new SiteHeaders("/a?b:\n Basic-Auth: ada:pw").flaw?.line, 2);
});

Deno.test("a login in quotes is named, and works only with its quotes", () => {
  const headers = new SiteHeaders(`/*\n Basic-Auth: "ada:pw" o'neil:"pw"`);
  assertMatch(describeIgnored("_headers", headers.problems).join(), /^Check line 2 of "_headers": .* quotes/);
  const works = (login: string) => hasUser(headers.protectionOf("/a") ?? { users: [] }, `Basic ${btoa(login)}`);
  assertEquals([`o'neil:"pw"`, '"ada:pw"', "ada:pw"].map(works), [true, true, false]);
});

Deno.test("placeholders cannot make a reply of any size", () => {
  assertEquals(new SiteHeaders(`/*\n${" X-A: :splat\n".repeat(1001)} X-B: a:b`).problems.map(({ line }) => line), [
    1002,
  ]);
  assertMatch(new Redirects(`/a/* ${"/:splat".repeat(3000)}`).problems[0]?.reason ?? "", /longer than/);
});

Deno.test("the sentence about a long path has the name of its file", () => {
  assertStringIncludes(
    describeIgnored(`${"long/".repeat(30)}_headers`, [{ line: 1, reason: "" }]).join(),
    '/_headers"',
  );
});

testAsOwner("a mirror names such rules, and the server logs them once and shows the site", async (owner) => {
  using log = recordLog();
  owner.save({
    "site/index.html": "start",
    "site/_headers": "/*:\n X-A: 1",
    "site/_redirects": "/old /new\n/blog/*: /",
  });
  const output = await owner.mirrorOnce("~/site --to www/");
  const statuses = [];
  for (const path of ["/", "/old", "/blog/a:"]) statuses.push((await ask(portOf(owner.ring), path)).status);
  assertEquals(statuses, [200, 302, 404]);
  const namedIn = (text: string) => text.match(/line \d of "\S+"/g)?.toSorted();
  assertEquals(namedIn(output), ['line 1 of "_headers"', 'line 2 of "_redirects"']);
  assertEquals(namedIn(log.lines.join()), ['line 1 of "www/_headers"', 'line 2 of "www/_redirects"']);
});
