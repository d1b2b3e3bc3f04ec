/**
 * Previews at public host names, and with a port for `/_ring/`. `tests/server/backend/changes/preview_test.ts` has real
 * ones.
 */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { contentTypeOf } from "../../../lib/file_kinds/content_type.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { purgedFolder } from "../../../lib/ring/file_record.ts";
import { testWithNet } from "../../support/permission.ts";
import type { HttpRequest } from "../exchange.ts";
import type { OpenSite } from "../open_site.ts";
import { openSite } from "../open_site.ts";

const list = "a".repeat(64);
const cookie = `ring_preview=${list}`;

/** Adds a preview that puts files: `a/new.html` if none are given. */
function addPreview({ backend }: OpenSite, files: Readonly<Record<string, string>> = { "a/new.html": "new" }): void {
  const records = Object.entries(files).map(([name, text]) => {
    const { sha256, size, contentType } = backend.put("b", text, contentTypeOf(name));
    return { name, stamp: "f".repeat(48), sha256, size, contentType };
  });
  const until = Date.now() + 5000;
  backend.previews.set(list, { files: records, until, isPublished: () => false });
}

testWithNet("at a host name, a preview shows the folder of that name", async () => {
  const domains = [{ name: "a.example", folder: "a/" }, { name: "b.example", folder: "b/" }];
  await using site = await openSite({ domains });
  addPreview(site);
  const get = (host: string) => site.ask({ target: "/new", headers: { "Host": host, "Cookie": cookie } });
  assertEquals((await get("a.example")).text, "new");
  assertEquals((await get("b.example")).status, 404);
});

testWithNet("with a port for /_ring/, a preview is at the port of the files", async () => {
  await using site = await openSite({ ringHttpPort: 0 });
  addPreview(site);
  const target = `/_ring/preview/${list}/a/`;
  const opened = await site.ask(target);
  assertEquals([opened.status, opened.header("location")], [303, `../../../../a/?${cookie}`]);
  const elsewhere = await site.askRing(target);
  assertEquals(elsewhere.header("location"), `http://localhost:${site.port}/a/?${cookie}`);
  assertMatch(elsewhere.header("set-cookie") ?? "", /^ring_preview=a{64}; Max-Age=5; /);
  const headers = { "Cookie": cookie };
  assertEquals((await site.ask({ target: "/a/new.html", headers })).text, "new");
});

testWithNet("four previews are open at a time, and the one used longest ago is closed", async () => {
  await using site = await openSite();
  const asked: string[] = [];
  site.backend.openPreview = (list) => {
    asked.push(list.slice(0, 1));
    return Promise.resolve({ files: [], until: Date.now() + 60_000, isPublished: () => false });
  };
  for (const digit of "0123040510") {
    const headers = { "Cookie": `ring_preview=${digit.repeat(64)}` };
    assertEquals((await site.ask({ target: "/none", headers })).status, 404);
  }
  assertEquals(asked.join(""), "0123451");
});

testWithNet("a browser shows a preview for a day", async () => {
  await using site = await openSite();
  const until = Date.now() + 7 * 24 * 60 * 60 * 1000;
  site.backend.openPreview = () => Promise.resolve({ files: [], until, isPublished: () => false });
  const opened = await site.ask(`/_ring/preview/${list}/`);
  assertMatch(opened.header("set-cookie") ?? "", /; Max-Age=86400; /);
});

testWithNet("a page in a preview has a bar that says so, for browsers only", async () => {
  const policy = "default-src 'self'";
  await using site = await openSite({}, { "_headers": `/*\n  Content-Security-Policy: ${policy}` });
  const page = `<!doctype html><title>\u00fc</title>${"<p>New".repeat(1000)}`;
  addPreview(site, { "a/new.html": page, "a/data.json": "{}", "404.html": "none" });
  const browser = { "Cookie": cookie, "Accept": "text/html,*/*;q=0.8", "Accept-Encoding": "gzip, br" };
  const get = (target: string, headers: Record<string, string> = browser) => site.ask({ target, headers });
  // A browser may have the page without the bar.
  const { header } = await get("/a/new", { "Cookie": cookie });
  const held = { ...browser, "If-None-Match": header("etag") ?? "", "Sec-Fetch-Dest": "document" };
  for (const headers of [browser, held]) {
    const answer = await get("/a/new", headers);
    assertEquals([answer.status, answer.text.startsWith(page)], [200, true]);
    const bar = answer.text.slice(page.length);
    assertMatch(bar, /This is a preview\. <a href="\.\.\/_ring\/preview\/">/);
    assertEquals(/style=|<script|<style/.test(bar), false, "the policy of the site allows the bar");
    assertEquals(answer.header("content-security-policy"), policy);
    assertEquals(answer.header("content-length"), String(answer.body.length));
    assertEquals([answer.header("etag"), answer.header("repr-digest")], [undefined, undefined]);
  }
  assertStringIncludes((await get("/none")).text, "This is a preview");
  const style = await get("/_ring/preview/bar.css");
  assertEquals([style.status, style.header("content-type")], [200, "text/css; charset=utf-8"]);
  const others = [{ "Cookie": cookie }, { ...browser, "Sec-Fetch-Dest": "iframe" }];
  for (const headers of others) {
    assertEquals((await get("/a/new", { ...headers, "Accept-Encoding": "identity" })).text, page);
  }
  assertEquals((await get("/a/data.json")).text, "{}");
  assertEquals((await get("/a/new", { "Accept": "text/html" })).status, 404);
});

testWithNet("a program gets a preview by the query of the redirect, and a browser gets no query", async () => {
  await using site = await openSite({}, { "index.html": "live" });
  addPreview(site, { "index.html": "new" });
  const entered = await site.ask({ target: `/_ring/preview/${list}/`, headers: { "Accept": "text/html" } });
  assertEquals(entered.header("location"), "../../../");
  assertEquals([(await site.ask(`/?${cookie}`)).text, (await site.ask("/")).text], ["new", "live"]);
});

testWithNet("a file with a password needs it in a preview, too, whatever the preview changes", async () => {
  const basic = (pair: string) => ({ "Authorization": `Basic ${btoa(pair)}` });
  const secret = new Secret(Secret.generate());
  const owner = basic(`ring:${secret.reveal()}`);
  const headers = "/members/*\n Basic-Auth: ada:secret\n";
  const previews = [
    ["", 200],
    ["/*\n X-A: 1", 200],
    [headers, 200],
    ["/members/*\n ! Basic-Auth", 200],
    ["/*\n Basic-Auth: ada:secret", 200],
    // Nobody knows which of the two passwords is the right one.
    ["/*\n Basic-Auth: ada:other", 401],
  ] as const;
  for (const [text, status] of previews) {
    await using site = await openSite({ secret }, { "_headers": headers, "members/a": "old" });
    const redirects = "/open /members/a 200";
    addPreview(site, { "_headers": text, "members/b": "new", "_redirects": redirects });
    for (const target of ["/members/a", "/members/b", "/open", "/_headers"]) {
      const ask = async (credentials: HttpRequest["headers"]) => {
        const headers = { "Cookie": cookie, ...credentials };
        return (await site.ask({ target, headers })).status;
      };
      const what = `${target} ${text}`;
      assertEquals(await ask({}), 401, what);
      assertEquals(await ask(basic("ada:secret")), target === "/_headers" ? 401 : status, what);
      assertEquals(await ask(owner), 200, what);
    }
  }
});

testWithNet("a purged file is gone in a preview from before, too", async () => {
  await using site = await openSite({ listing: true });
  const get = async (target: string) => {
    const headers = { "Cookie": cookie, "Accept": "application/json" };
    return (await site.ask({ target, headers })).text;
  };
  addPreview(site, { "a/.env": "password", "a/b": "b" });
  for (let count = 0; count < 3; count++) assertEquals(await get("/a/.env"), "password");
  assertStringIncludes(await get("/a/"), ".env");
  // The mark of `ring purge`.
  site.backend.delete("c", { at: Date.now() });
  site.backend.put(`${purgedFolder}a/.env`, "");
  assertEquals([await get("/a/.env"), await get("/a/")].join("").includes("password"), false);
  assertEquals((await get("/a/")).includes(".env"), false);
  assertEquals(await get("/a/b"), "b");
  site.backend.put("a/.env", "later");
  assertEquals(await get("/a/.env"), "later");
});

testWithNet("neither a preview nor its origin installs a service worker", async () => {
  await using site = await openSite({ domains: [{ name: "a.example", folder: "" }] }, { "sw.js": "" });
  addPreview(site, { "sw.js": "new" });
  const install = async (headers: Record<string, string>) =>
    (await site.ask({ target: "/sw.js", headers: { "Service-Worker": "script", ...headers } })).status;
  assertEquals(await install({ Host: "a.example" }), 200);
  assertEquals(await install({ Host: "a.example", Cookie: cookie }), 403);
  assertEquals(await install({ Host: "a.example.:8443" }), 403);

  const headers = { Host: "a.example.:8443", Cookie: cookie };
  assertEquals((await site.ask({ target: "/sw.js", headers })).text, "new");
  const left = await site.ask({ target: "/_ring/preview/", headers });
  assertEquals(left.header("location"), "//a.example:8443/");
});
