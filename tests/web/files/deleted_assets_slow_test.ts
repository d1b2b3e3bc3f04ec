/** Scripts, styles and fonts that a deploy has deleted stay available to visitors for a while. */
import { assertEquals } from "@std/assert";
import { brotliDecompressSync } from "node:zlib";
import { sha256Of } from "../../../lib/storage/body.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { testWithNet } from "../../support/permission.ts";
import type { HttpRequest } from "../exchange.ts";
import { openSite } from "../open_site.ts";

const hour = 3_600_000;
const sync = "sync site/ --to docs/";
const script = "chunk-3f9a2c1b.js";

testWithNet("a chunk with a generated name is sent for a day after a deploy", async () => {
  const kept = [
    { name: script },
    { name: "assets/a-BcD3xQ9Z.css", at: Date.now() - 23 * hour },
    { name: "fonts/a.3f9a2c1b.woff2", what: "publish 5f0c9a41be77" },
    ...["_next/static/chunks/0cz1d0mv5g_q7.js", "bundle.82217815.min.js", "calc-CADkFJU1.wasm"].map((name) => ({
      name,
    })),
  ];
  const gone = [
    { name: "old.3f9a2c1b.js", at: Date.now() - 25 * hour },
    ...["passport.jpg", "a.js", "a.css", "customers.csv", "key.json", "report.3f9a2c1b.pdf"].flatMap((
      name,
    ) => [{ name }, { name: `undone/${name}`, what: "undo 2al7ix8z2s" }]),
    { name: `${script}.map` },
    { name: "passport.3f9a2c1b.jpg" },
    { name: "_next/static/media/passport.03p_ozflbxbxk.svg" },
    { name: "deleted.3f9a2c1b.js", what: "delete deleted.3f9a2c1b.js" },
    { name: "purged.3f9a2c1b.js", what: "purge purged.3f9a2c1b.js" },
    { name: "dav.3f9a2c1b.js", what: "WebDAVFS" },
    { name: "http.3f9a2c1b.js", what: "sync" },
    { name: "unnamed.3f9a2c1b.js", what: undefined },
  ];
  const all: readonly { name: string; at?: number; what?: string | undefined }[] = [...kept, ...gone];
  await using site = await openSite({}, Object.fromEntries(all.map(({ name }) => [name, name])));
  for (const { name, at = Date.now() - hour, ...others } of all) {
    site.backend.delete(name, { at, what: sync, ...others });
  }
  for (const { name } of gone) assertEquals((await site.ask(`/${name}`)).status, 404, name);
  for (const { name } of kept) {
    for (const method of ["GET", "HEAD"]) {
      const answer = await site.ask({ method, target: `/${name}` });
      const found = [answer.status, answer.text, answer.header("cache-control")];
      assertEquals(found, [200, method === "GET" ? name : "", "no-cache"]);
    }
  }
  assertEquals(site.backend.openBodies, 0);
});

testWithNet("a deleted script is gone when its versions are purged or lost", async () => {
  const large = "let a;\n".repeat(20_000);
  await using site = await openSite({}, { "a.3f9a2c1b.js": "1", "b.3f9a2c1b.js": large, "c.3f9a2c1b.js": "3" });
  const statuses = async () => {
    const names = ["a.3f9a2c1b.js", "b.3f9a2c1b.js", "c.3f9a2c1b.js"];
    return await Promise.all(names.map(async (name) => (await site.ask(`/${name}`)).status));
  };
  for (const name of ["a.3f9a2c1b.js", "b.3f9a2c1b.js", "c.3f9a2c1b.js"]) {
    site.backend.delete(name, { at: Date.now(), what: sync });
  }
  assertEquals(await statuses(), [200, 200, 200]);
  site.backend.put("_ring/purged/a.3f9a2c1b.js", "");
  site.backend.bodies.delete(sha256Of(new TextEncoder().encode(large)));
  assertEquals(await statuses(), [404, 404, 200]);
  assertEquals((await site.ask({ target: "/b.3f9a2c1b.js", method: "HEAD" })).status, 404);
  // No other server was asked.
  assertEquals(site.backend.asked, []);
});

testWithNet("a deleted script has ranges, conditions and compression as any other", async () => {
  const content = "let a;\n".repeat(20_000);
  await using site = await openSite({}, { [script]: content });
  const target = `/${script}`;
  const before = await site.ask(target);
  site.backend.delete(script, { at: Date.now(), what: sync });
  const after = await site.ask(target);
  const names = before.fields.map(([name]) => name).filter((name) => name !== "date");
  for (const name of names) assertEquals(after.header(name), before.header(name), name);
  const etag = before.header("etag") ?? "";
  const ask = async (headers: HttpRequest["headers"] & object) => {
    const answer = await site.ask({ target, headers });
    return [answer.status, answer.text];
  };
  assertEquals(await ask({ "Range": "bytes=7-9" }), [206, "let"]);
  assertEquals((await ask({ "Range": "bytes=999999-" }))[0], 416);
  assertEquals(await ask({ "If-None-Match": etag }), [304, ""]);
  assertEquals((await ask({ "If-Match": '"other"' }))[0], 412);
  const compressed = await site.ask({ target, headers: { "Accept-Encoding": "br" } });
  assertEquals(new TextDecoder().decode(brotliDecompressSync(compressed.body)), content);
});

testWithNet("a file of the same name, and a redirect, come before a deleted script", async () => {
  const files = {
    "_redirects": "/moved.3f9a2c1b.js /new.js 301\n/* /index.html 200",
    "404.html": "none",
    "a.3f9a2c1b.js": "old",
    "moved.3f9a2c1b.js": "old",
    "b.3f9a2c1b.js": "old",
    "index.html": "home",
  };
  await using site = await openSite({ spa: true }, files);
  for (const name of ["a.3f9a2c1b.js", "moved.3f9a2c1b.js", "b.3f9a2c1b.js"]) {
    site.backend.delete(name, { at: Date.now(), what: sync });
  }
  site.backend.put("a.3f9a2c1b.js", "new");
  assertEquals((await site.ask("/a.3f9a2c1b.js")).text, "new");
  assertEquals((await site.ask("/moved.3f9a2c1b.js")).header("location"), "/new.js");
  // Another file in place of missing ones would break the page.
  assertEquals((await site.ask("/b.3f9a2c1b.js")).text, "old");
  assertEquals((await site.ask("/c.3f9a2c1b.js")).text, "home");
});

testWithNet("a deleted script has the fields in _headers", async () => {
  const headers = `/*\n X-A: 1\n Cache-Control: max-age=60\n/${script}\n Content-Type: text/plain`;
  const domains = [{ name: "ring.test", folder: "s/" }];
  const files = { "s/_headers": headers, [`s/${script}`]: "a" };
  await using site = await openSite({ domains, cacheControl: "max-age=600" }, files);
  site.backend.delete(`s/${script}`, { at: Date.now(), what: sync });
  const { text, header } = await site.ask(`/${script}`);
  const found = [text, header("x-a"), header("cache-control"), header("content-type")];
  assertEquals(found, ["a", "1", "max-age=60", "text/plain"]);
});

testWithNet("programs do not see a deleted script in its folder", async () => {
  await using site = await openSite({ listing: true }, { "a/b.3f9a2c1b.js": "1", "a/c.3f9a2c1b.js": "2" });
  site.backend.delete("a/b.3f9a2c1b.js", { at: Date.now(), what: sync });
  assertEquals((await site.ask("/a/")).text.includes("b.3f9a2c1b.js"), false);
  const found = (target: string) => site.ask({ method: "PROPFIND", target, headers: { Depth: "1" } });
  assertEquals((await found("/a/b.3f9a2c1b.js")).status, 404);
  assertEquals((await found("/a/")).text.includes("b.3f9a2c1b.js"), false);
});

for (const verb of ["undo", "restore / --at"]) {
  testWithoutSite(`ring ${verb} ends a script at once, unless a deploy has put it`, async (owner) => {
    const [deployed, mistake] = ["a.3f9a2c1b.js", "b.3f9a2c1b.js"];
    owner.save({ [`site/${deployed}`]: "a", [mistake]: "b" });
    await owner.run(`put ~/${mistake} --as index.html`);
    const statusAfter = async (command: string, name: string) => {
      const { json } = await owner.run(command);
      const { exitCode, output } = await owner.run(`${verb} ${json?.undo}`);
      assertEquals([exitCode, await owner.names()], [0, ["index.html"]], output);
      return await owner.send({ target: `/${name}` });
    };
    assertEquals(await statusAfter("sync ~/site/ --no-delete", deployed), 200);
    assertEquals(await statusAfter(`put ~/${mistake}`, mistake), 404);
  });
}

testWithNet("a script that two servers have deleted is sent only if both did that in a deploy", async () => {
  for (const [first, status] of [[sync, 200], [`delete ${script}`, 404]] as const) {
    await using site = await openSite({}, { [script]: "a" });
    site.backend.delete(script, { at: Date.now() - hour, what: first });
    site.backend.delete(script, { at: Date.now(), what: sync });
    const answer = await site.ask(`/${script}`);
    assertEquals([answer.status, answer.text === "a"], [status, status === 200]);
  }
});

for (const [command, status] of [["sync ~/site/", 200], [`delete ${script}`, 404]] as const) {
  testWithoutSite(`ring ${command} gives ${status} again after an undo of its undo`, async (owner) => {
    owner.save({ "site/index.html": "a", [`site/${script}`]: "b" });
    await owner.run("sync ~/site/");
    owner.save({ [`site/${script}`]: undefined });
    await owner.run(command);
    assertEquals(await owner.send({ target: `/${script}` }), status);
    const { json } = await owner.run("undo");
    await owner.run(`undo ${json?.undo}`);
    assertEquals([await owner.names(), await owner.send({ target: `/${script}` })], [["index.html"], status]);
  });
}

for (const [closed, opened] of [["s/", "s/"], ["/", "s/"], ["/", "/"]]) {
  testWithoutSite(
    `ring public ${opened} does not open a script that was deleted in the private ${closed}`,
    async (owner) => {
      owner.save({ "site/index.html": "a", "site/kid.3f9a2c1b.js": "b" });
      await owner.set(`private ${closed}`);
      await owner.run("sync ~/site/ --to s/");
      owner.save({ "site/kid.3f9a2c1b.js": undefined });
      await owner.run("sync ~/site/ --to s/ --yes");
      await owner.set(`public ${opened}`);
      const statusOf = (target: string) => owner.send({ target, headers: { "Authorization": "" } });
      assertEquals([await statusOf("/s/index.html"), await statusOf("/s/kid.3f9a2c1b.js")], [200, 404]);
    },
  );
}
