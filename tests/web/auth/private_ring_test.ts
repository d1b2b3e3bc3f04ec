/** A ring that is private as a whole, at each door of HTTP. */
import { assertEquals } from "@std/assert";
import { privateRingName } from "../../../lib/protocol/internal_files/privacy.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { testWithNet } from "../../support/permission.ts";
import { openSite } from "../open_site.ts";

const secretText = Secret.generate();

testWithNet("a stranger gets the published site, and nothing else", async () => {
  const domains = [{ name: "a.org", folder: "www/" }];
  await using site = await openSite({ secret: new Secret(secretText), domains, listing: true });
  const asOwner = (line: string) => {
    const [method = "", target = ""] = line.split(" ");
    return site.ask({ method, target, headers: { Authorization: `Bearer ${secretText}` } });
  };
  const names = ["404.html", "tax.txt", "www.html", "www/index.html", "www/app.3f9a2c1b.js", "www/d/a"];
  for (const name of names) site.backend.put(name, `[/${name}]`);
  // The quick reader keeps this reply.
  assertEquals((await site.ask("/tax.txt")).status, 200);
  await asOwner("POST /_ring/access?folder=&acl=private");
  await asOwner("POST /_ring/access?folder=www/&acl=public");
  const cases = [
    ["GET /tax.txt", 401],
    ["GET /none.txt", 401],
    ["GET /", 401],
    ["PROPFIND /", 401],
    ["GET /www", 308],
    ["GET /www/", 200],
    ["GET /www/d/", 200],
    ["GET /www/none.txt", 404],
    ["GET /www?list-type=2", 200],
    ["GET /none?list-type=2", 403],
    ["GET a.org/", 200],
    ["GET a.org/tax.txt", 404],
    ["GET /_ring/", 303],
    ["GET /_ring/status.json", 401],
    ["GET /_ring/files.json?prefix=www/", 401],
    ["GET /_ring/events", 401],
    ["GET /_ring/metrics", 401],
  ] as const;
  for (const [line, expected] of cases) {
    const [, method = "", host = "", target = ""] = /^(\w+) ([^/]*)(.*)$/.exec(line) ?? [];
    const headers = { Depth: "1", ...(host !== "" && { Host: host }) };
    const { status, text } = await site.ask({ method, target, headers });
    assertEquals([line, status, /\[\/(404|tax|www\.)/.test(text)], [line, expected, false]);
  }
  const caching = async (target: string) => (await asOwner(`GET ${target}`)).header("cache-control");
  assertEquals(await caching("/www/app.3f9a2c1b.js"), "no-cache");
  assertEquals(await caching("/tax.txt"), "private, no-cache");
  await asOwner("POST /_ring/access?folder=www/&acl=private");
  assertEquals((await site.ask("/www/")).status, 401);
});

testWithNet("a server that cannot find out whether the ring is private answers no visitor", async () => {
  await using site = await openSite({ secret: new Secret(secretText) }, { "a.txt": "a" });
  site.backend.isCurrent = false;
  site.backend.answer = { status: 503 };
  const statusOf = async (target: string, headers = {}) => (await site.ask({ target, headers })).status;
  for (const target of ["/a.txt", "/_ring/", "/_ring/status.json", "/_ring/events", "/_ring/metrics"]) {
    assertEquals([target, await statusOf(target)], [target, 503]);
  }
  assertEquals(await statusOf("/_ring/health"), 200);
  assertEquals(await statusOf("/_ring/status.json", { Authorization: `Bearer ${secretText}` }), 200);
});

testWithNet("a visitor's events end when the ring becomes private, and so does its ticket", async () => {
  await using site = await openSite({ secret: new Secret(secretText) });
  const { ticket } = JSON.parse((await site.ask("/_ring/status.json")).text);
  const url = `http://127.0.0.1:${site.port}/_ring/events?ticket=${ticket}`;
  const events = await fetch(url);
  site.backend.put(privateRingName, "");
  site.backend.put("tax.txt", "");
  assertEquals([events.status, (await events.text()).includes("tax.txt")], [200, false]);
  assertEquals((await site.ask(`/_ring/events?ticket=${ticket}`)).status, 401);
});

testWithNet("a read is checked again if a server has arrived before its answer", async () => {
  await using site = await openSite({ secret: new Secret(secretText) });
  const { backend } = site;
  backend.beforeAnswer = () => {
    backend.beforeAnswer = undefined;
    backend.listVersion++;
    backend.put(privateRingName, "");
    backend.put("tax.txt", "private");
  };
  assertEquals([(await site.ask("/tax.txt")).status, backend.openBodies], [401, 0]);
});
