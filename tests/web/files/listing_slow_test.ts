import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { listFolder } from "../../../lib/web/files/listing.ts";
import { testWithNet } from "../../support/permission.ts";
import { FakeBackend } from "../fake_backend.ts";
import { type OpenSite, openSite } from "../open_site.ts";

testWithNet("a folder without an index is listed, with one entry for each folder in it", async () => {
  const files = { "f/b": "bb", "f/a/1": "", "f/a/2": "", "f/c/d/e": "", "g": "", "f0": "" };
  await using site = await openSite({ listing: true }, files);
  const { folder, entries, next } = await json(site, "/f/");
  assertEquals([folder, next], ["f/", undefined]);
  assertEquals(entries.map(({ name }) => name), ["a/", "b", "c/"]);
  const { sha256 } = site.backend.look("f/b") ?? {};
  assertEquals<unknown>(entries[1], {
    type: "file",
    name: "b",
    size: 2,
    contentType: "application/octet-stream",
    sha256,
    modified: "2023-11-14T22:13:20.000Z",
  });
  assertEquals((await json(site, "/")).entries.map(({ name }) => name), ["f/", "f0", "g"]);
});

testWithNet("a listing is HTML unless the client asks for JSON", async () => {
  await using site = await openSite({ listing: true }, { "f/b": "bb" });
  const types = [
    ["*/*", "text/html; charset=utf-8"],
    ["text/html,application/json", "text/html; charset=utf-8"],
    ["application/json", "application/json"],
    ["application/json, text/plain", "application/json"],
  ] as const;
  for (const [Accept, type] of types) {
    const answer = await site.ask({ target: "/f/", headers: { Accept } });
    assertEquals(answer.header("content-type"), type, Accept);
    assertEquals(answer.header("vary"), "Accept");
    assertEquals(answer.header("x-content-type-options"), "nosniff");
  }
});

testWithNet("names in a listing are escaped", async () => {
  const name = `<img src=x onerror="a&b">'é%?#`;
  await using site = await openSite({ listing: true }, { [`f/${name}`]: "found" });
  const { text } = await site.ask("/f/");
  assert(!text.includes("<img"));
  assertStringIncludes(text, "&#60;img src=x onerror=&#34;a&#38;b&#34;&#62;&#39;é%?#");
  assertEquals((await site.ask(new URL(linksOf(text)[1] ?? "", "http://a/f/").pathname)).text, "found");
});

testWithNet("the links of a listing work under any path of a proxy", async () => {
  const names = ["a:b", "a?b", "a#b", "100%", "a b", "é", "javascript:alert(1)", "c:d/e"];
  await using site = await openSite({ listing: true }, Object.fromEntries(names.map((name) => [`f/${name}`, name])));
  for (const folder of ["/f/", "//f/", "/f//", "/./f/", "/f/."]) {
    const { text } = await site.ask(folder);
    const [up = "", ...links] = linksOf(text);
    assertEquals([up, links.length], ["../", names.length]);
    const found: string[] = [];
    for (const base of ["http://ring.test", "http://ring.test/files"]) {
      for (const link of links) {
        const path = new URL(link, base + folder).href.slice(base.length);
        found.push((await site.ask(path.endsWith("/") ? `${path}e` : path)).text);
      }
    }
    assertEquals(found.sort(), [...names, ...names].sort(), folder);
  }
});

testWithNet("an index is served instead of a listing", async () => {
  await using site = await openSite({ listing: true }, { "f/index.html": "index", "f/a": "" });
  assertEquals((await site.ask("/f/")).text, "index");
});

testWithNet("a listed folder redirects to its slash, and a missing folder is a 404", async () => {
  await using site = await openSite({ listing: true }, { "f/a": "" });
  const answer = await site.ask("/f");
  assertEquals([answer.status, answer.header("location")], [308, "f/"]);
  assertEquals((await site.ask("/g/")).status, 404);
  assertEquals((await site.ask("/g")).status, 404);
  assertEquals((await site.ask({ method: "HEAD", target: "/f/" })).status, 200);
});

testWithNet("folders are listed only with --listing, and only if the server has all files", async () => {
  await using site = await openSite({}, { "f/a": "" });
  assertEquals((await site.ask({ target: "/f/", headers: { Accept: "text/html" } })).status, 404);
  await using behind = await openSite({ listing: true }, { "f/a": "" });
  behind.backend.isCurrent = false;
  const answer = await behind.ask("/f/");
  assertEquals([answer.status, answer.header("retry-after")], [503, "1"]);
});

testWithNet("a long listing has pages, with each entry on one of them", async () => {
  await using site = await openSite({ listing: true });
  const names = Array.from({ length: 2100 }, (_, index) => `${String(index).padStart(4, "0")} é`);
  for (const name of names) site.backend.put(`f/${name}${name.endsWith("9 é") ? "/x" : ""}`, "");
  const found: string[] = [];
  const sizes: number[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const page = await json(site, `/f/?after=${encodeURIComponent(after)}`);
    found.push(...page.entries.map(({ name }) => name));
    sizes.push(page.entries.length);
    after = page.next;
  }
  assertEquals(sizes, [1000, 1000, 100]);
  assertEquals(found, names.map((name) => name.endsWith("9 é") ? `${name}/` : name));
  const { text } = await site.ask("/f/");
  assertStringIncludes(text, `<a href="?after=${encodeURIComponent(`${names[999]}/`)}">`);
});

testWithNet("listFolder() skips the files in inner folders", async () => {
  const backend = new FakeBackend();
  for (let i = 0; i < 3000; i++) backend.put(`a/${i}`, "");
  for (let i = 0; i < 100; i++) backend.put(`a/\u{10ffff}${i}`, "");
  backend.put("b", "");
  let records = 0;
  const list = backend.list.bind(backend);
  backend.list = async (options) => {
    const found = await list(options);
    records += found?.length ?? 0;
    return found;
  };
  const listing = await listFolder(backend, { prefix: "", after: "" });
  assertEquals(listing?.entries.map(({ name }) => name), ["a/", "b"]);
  assert(records < 300, `${records} records were read`);
});

/** The decoded `href` of every link on a page. */
function linksOf(text: string): string[] {
  return [...text.matchAll(/href="([^"]*)"/g)].map(([, href = ""]) =>
    href.replace(/&#(\d+);/g, (_, code) => String.fromCharCode(Number(code)))
  );
}

interface Page {
  readonly folder: string;
  readonly entries: readonly { readonly name: string }[];
  readonly next?: string;
}

async function json(site: OpenSite, target: string): Promise<Page> {
  const answer = await site.ask({ target, headers: { Accept: "application/json" } });
  assertEquals(answer.status, 200);
  return JSON.parse(answer.text);
}

testWithNet("folders without files are listed in their place, each on one page", async () => {
  await using site = await openSite({ listing: true });
  const names = Array.from({ length: 1500 }, (_, index) => `${index % 40} ${index}`);
  for (const [index, name] of names.entries()) {
    if (index % 3 !== 0) site.backend.put(`f/${name}/x`, "");
    if (index % 3 !== 1) site.backend.put(`_ring/folders/f/${name}`, "");
    if (index % 5 === 0) site.backend.put(`_ring/folders/f/${name}/inner`, "");
  }
  const found: string[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const page = await json(site, `/f/?after=${encodeURIComponent(after)}`);
    assert(page.entries.length <= 1000);
    found.push(...page.entries.map(({ name }) => name));
    after = page.next;
  }
  assertEquals(found, names.map((name) => `${name}/`).sort());
});
