import { parseXml } from "@rgrove/parse-xml";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import type { FileRequest } from "../../../lib/ring/step.ts";
import { bytesOf } from "../../storage/sample.ts";
import { needs, testWithNet } from "../../support/permission.ts";
import { FakeBackend } from "../../web/fake_backend.ts";
import { openSite } from "../../web/open_site.ts";
import { Folder } from "./folder.ts";

testWithNet("MKCOL creates folders that stay when they are empty, and are not listed as files", async () => {
  await using folder = await Folder.open();
  assertEquals((await folder.ask("MKCOL", "a/b")).status, 409);
  assertEquals((await folder.ask("MKCOL", "a")).status, 201);
  assertEquals((await folder.ask("MKCOL", "a/b/")).status, 201);
  assertEquals((await folder.ask("MKCOL", "a")).status, 405);
  assertEquals((await folder.ask("MKCOL", "c", { body: "x" })).status, 415);
  await folder.ask("PUT", "a/b/file", { body: "1" });
  await folder.ask("DELETE", "a/b/file");
  assertEquals(await folder.list("a"), ["/a/", "/a/b/"]);
  using wire = await folder.ring.connect();
  const files = await wire.ask({ type: "LIST", prefix: "" });
  assertEquals(files.type === "LIST" && files.files, []);
  assertEquals((await folder.ask("DELETE", "a/")).status, 204);
  assertEquals(await folder.list(""), ["/"]);
});

testWithNet("a PROPFIND returns the entity tag and size of a GET, and the requested properties", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "a.txt", { body: "abc" });
  const body = `<propfind xmlns="DAV:"><prop><getetag/><getcontentlength/><x xmlns="u:1"/></prop></propfind>`;
  const { status, text } = await folder.ask("PROPFIND", "a.txt", { body, headers: { Depth: "0" } });
  const { headers } = await folder.ask("HEAD", "a.txt");
  assertEquals(status, 207);
  assertStringIncludes(text, `<D:getetag>${headers.get("etag")}</D:getetag>`);
  assertMatch(text, /<D:getcontentlength>3<.*200 OK.*<x xmlns="u:1"\/>.*404 Not Found/);
  assertEquals((await folder.ask("PROPFIND", "", {})).status, 403, "no depth means infinity");
  assertEquals((await folder.ask("PROPFIND", "a.txt", {})).status, 207, "a file has no children");
  assertEquals((await folder.ask("PROPFIND", "none", { headers: { Depth: "0" } })).status, 404);
  assertEquals((await folder.ask("PROPFIND", "", { body: "<a", headers: { Depth: "0" } })).status, 400);
  const large = "x".repeat(65 * 1024);
  assertEquals((await folder.ask("PROPFIND", "", { body: large, headers: { Depth: "0" } })).status, 413);
});

testWithNet("COPY and MOVE of a file include its properties", async () => {
  await using folder = await Folder.open();
  const large = new TextDecoder("latin1").decode(bytesOf(200_000));
  const note = `<propertyupdate xmlns="DAV:"><set><prop><n xmlns="u:1">noted</n></prop></set></propertyupdate>`;
  for (const [name, body] of [["small", "abc"], ["large", large]] as const) {
    await folder.ask("PUT", name, { body });
    assertEquals((await folder.ask("PROPPATCH", name, { body: note })).status, 207);
    const to = `${folder.ring.server(0).web}${name}-2`;
    assertEquals(await folder.bring("COPY", name, to), 201);
    assertEquals(await folder.bring("COPY", name, to, { Overwrite: "F" }), 412);
    assertEquals(await folder.bring("MOVE", name, `/${name}-3`), 201);
    assertEquals(await folder.get(name), undefined);
    for (const copy of [`${name}-2`, `${name}-3`]) {
      assertEquals(await folder.get(copy), body);
      const { text } = await folder.ask("PROPFIND", copy, { headers: { Depth: "0" } });
      assertStringIncludes(text, '<n xmlns="u:1">noted</n>');
    }
  }
  assertEquals(await folder.bring("MOVE", "small-2", "/none/small"), 409);
  assertEquals(await folder.bring("MOVE", "small-2", "/_ring/small"), 403);
  assertEquals(await folder.bring("MOVE", "small-2", "/small-2"), 403);
  await folder.ask("PUT", "photos/1", { body: "1" });
  for (const to of ["/photos/", "/photos"]) {
    assertEquals(await folder.bring("MOVE", "small-2", to), 409, "the folder stays");
  }
  assertEquals(await folder.get("photos/1"), "1");
});

testWithNet("a name that is too long for its properties is refused", async () => {
  await using folder = await Folder.open();
  const name = "n".repeat(1024);
  assertEquals((await folder.ask("PUT", name, { body: "1" })).status, 201);
  assertEquals((await folder.ask("MKCOL", `${"f".repeat(1024)}`)).status, 403);
  assertEquals(await folder.get(name), "1");
});

testWithNet("the properties of a file have a limited size", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "a", { body: "1" });
  const note = (name: string, length: number) => {
    const property = `<${name} xmlns="u:1">${"x".repeat(length)}</${name}>`;
    const body = `<propertyupdate xmlns="DAV:"><set><prop>${property}</prop></set></propertyupdate>`;
    return folder.ask("PROPPATCH", "a", { body });
  };
  assertStringIncludes((await note("b", 40_000)).text, "200 OK");
  assertStringIncludes((await note("c", 40_000)).text, "507 Insufficient Storage");
  const { text } = await folder.ask("PROPFIND", "a", { headers: { Depth: "0" } });
  assertEquals([text.includes("<b xmlns"), text.includes("<c xmlns")], [true, false]);
});

testWithNet("MOVE of a folder includes everything in it, and replaces the destination", async () => {
  await using folder = await Folder.open();
  await folder.ask("MKCOL", "a");
  await folder.ask("MKCOL", "a/empty");
  for (const name of ["a/1", "a/b/2", "old/3"]) await folder.ask("PUT", name, { body: name });
  assertEquals(await folder.bring("MOVE", "a", "/a/b/c"), 409);
  // Replacing the destination would delete the source, which is inside it.
  assertEquals(await folder.bring("MOVE", "a/b", "/a"), 409);
  assertEquals(await folder.bring("MOVE", "a/b/2", "/a/b"), 409);
  assertEquals(await folder.bring("MOVE", "a/", "/old/"), 204);
  assertEquals(await folder.list(""), ["/", "/old/"]);
  assertEquals((await folder.list("old")).toSorted(), ["/old/", "/old/1", "/old/b/", "/old/empty/"]);
  assertEquals(await folder.get("old/b/2"), "a/b/2");
});

testWithNet("the properties of the RFC cannot be changed, and the root cannot be deleted", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "a", { body: "1" });
  const change = `<propertyupdate xmlns="DAV:"><set><prop><getetag>"x"</getetag></prop></set></propertyupdate>`;
  assertStringIncludes((await folder.ask("PROPPATCH", "a", { body: change })).text, "403 Forbidden");
  assertEquals((await folder.ask("DELETE", "")).status, 403);
  assertEquals(await folder.get("a"), "1");
  const { headers } = await folder.ask("OPTIONS", "");
  assertEquals(headers.get("dav"), "1, 2, 3");
  assert(headers.get("allow")?.includes("PROPFIND"));
});

Deno.test({
  name: "with --no-dav files work, and WebDAV methods do not",
  ...needs("net"),
  fn: async () => {
    await using folder = await Folder.open({ dav: false });
    assertEquals((await folder.ask("MKCOL", "a")).status, 405);
    assertEquals((await folder.ask("DELETE", "a/")).status, 409);
    assertEquals((await folder.ask("OPTIONS", "")).headers.get("dav"), null);
  },
});

testWithNet("a Mac finds its files, although it sends names in another Unicode form", async () => {
  await using folder = await Folder.open();
  const spelt = encodeURIComponent("Menu\u0301s");
  assertEquals((await folder.ask("MKCOL", spelt)).status, 201);
  assertEquals((await folder.ask("HEAD", spelt)).status, 200);
  assertEquals((await folder.ask("PUT", `${spelt}/a.txt`, { body: "a" })).status, 201);
  assertEquals((await folder.list(`${spelt}/`)).length, 2);
  assertEquals(await folder.bring("MOVE", `${spelt}/a.txt`, `/${spelt}/b.txt`), 201);
  assertEquals(await folder.get(`${encodeURIComponent("Men\u00fas")}/b.txt`), "a");
});

testWithNet("a request in UTF-16, or in the encoding that it declares, keeps its letters", async () => {
  await using folder = await Folder.open();
  const documentIn = (label: string) =>
    `<?xml version="1.0" encoding="${label}"?><propertyupdate xmlns="DAV:">` +
    `<set><prop><by xmlns="a:">Jürgen</by></prop></set></propertyupdate>`;
  const bodies = [
    Buffer.from(`\ufeff${documentIn("UTF-16")}`, "utf16le"),
    Buffer.from(`\ufeff${documentIn("UTF-16")}`, "utf16le").swap16(),
    Buffer.from(documentIn("UTF-16LE"), "utf16le"),
    Buffer.from(documentIn("UTF-16BE"), "utf16le").swap16(),
    Buffer.from(documentIn("ISO-8859-1"), "latin1"),
    ...["UTF-8", "utf-16", "unknown"].map((label) => Buffer.from(documentIn(label))),
  ];
  for (const [index, body] of bodies.entries()) {
    await folder.ask("PUT", `${index}.txt`, { body: "a" });
    assertEquals((await folder.ask("PROPPATCH", `${index}.txt`, { body: new Uint8Array(body) })).status, 207);
    assertEquals((await folder.ask("PROPFIND", `${index}.txt`)).text.includes(">Jürgen<"), true, `${index}`);
  }
});

testWithNet("the ring's own files are not counted", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "a.txt", { body: "abc" });
  await folder.ask("MKCOL", "empty");
  for (const server of [0, 1]) {
    const { text } = await folder.askAt(server, "GET", "_ring/status.json");
    const { files, bytes } = JSON.parse(text);
    assertEquals({ files, bytes }, { files: 1, bytes: 3 });
  }
});

testWithNet("a DELETE of a folder works without the slash", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "a/b/c", { body: "1" });
  await folder.ask("PUT", "ab", { body: "2" });
  assertEquals((await folder.ask("DELETE", "a")).status, 204);
  assertEquals(await folder.list(""), ["/", "/ab"]);
  assertEquals((await folder.ask("DELETE", "a")).status, 404);
  await folder.ask("PUT", "a/b", { body: "1" });
  await folder.ask("DELETE", "a/b");
  // A client that has just deleted the last file still finds the folder.
  assertEquals((await folder.ask("PROPFIND", "a", { headers: { Depth: "0" } })).status, 207);
  assertEquals((await folder.ask("DELETE", "a")).status, 204);
  assertEquals((await folder.ask("DELETE", "a")).status, 404);
  await folder.ask("PUT", "a/b", { body: "1" });
  await folder.ask("DELETE", "a/b");
  assertEquals((await folder.ask("DELETE", "a/")).status, 204);
  await folder.ask("MKCOL", "c");
  const lock = { body: '{"ID":"1"}', headers: { "Content-Type": "application/json" } };
  assertEquals((await folder.ask("LOCK", "c/state", lock)).status, 200);
  assertEquals((await folder.askAt(1, "DELETE", "c")).status, 423);
  assertEquals((await folder.ask("UNLOCK", "c/state", lock)).status, 200);
  assertEquals((await folder.askAt(1, "DELETE", "c")).status, 204);
  assertEquals(await folder.list(""), ["/", "/ab"]);
});

testWithNet("a PROPFIND returns the available space if the client asks for it", async () => {
  await using folder = await Folder.open();
  const ask = async (names: string) => {
    const body = `<propfind xmlns="DAV:">${names}</propfind>`;
    return (await folder.ask("PROPFIND", "", { body, headers: { Depth: "0" } })).text;
  };
  await folder.ask("PUT", "a", { body: "1234" });
  const text = await ask("<prop><quota-available-bytes/><quota-used-bytes/></prop>");
  assertStringIncludes(text, "<D:quota-used-bytes>4</D:quota-used-bytes>");
  // A store in memory has no limit, so the available space is unknown.
  assertMatch(text, /<D:quota-available-bytes\/>.*404 Not Found/);
  assert(!(await ask("<allprop/>")).includes("quota"));
});

testWithNet("the date that Windows sets becomes the date of the file", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "a", { body: "1234" });
  const date = "Tue, 06 Jan 2026 10:20:30 GMT";
  const name = "Win32LastModifiedTime";
  const body = `<propertyupdate xmlns="DAV:"><set><prop>` +
    `<${name} xmlns="urn:schemas-microsoft-com:">${date}</${name}></prop></set></propertyupdate>`;
  assertMatch((await folder.ask("PROPPATCH", "a", { body })).text, /200 OK/);
  const { headers, status } = await folder.askAt(1, "GET", "a");
  assertEquals([status, headers.get("last-modified")], [200, date]);
});

Deno.test({
  name: "with --append-only files can be added, but not changed",
  ...needs("net"),
  fn: async () => {
    await using folder = await Folder.open({ isAppendOnly: true });
    assertEquals((await folder.ask("PUT", "a", { body: "1" })).status, 201);
    const again = await folder.ask("PUT", "a", { body: "2" });
    assertEquals(again.status, 412);
    assertStringIncludes(again.text, "There is already a file of this name");
    assertEquals((await folder.ask("DELETE", "a")).status, 403);
    for (const method of ["MOVE", "COPY"] as const) {
      assertEquals(await folder.bring(method, "a", "/b"), 403);
    }
    assertEquals((await folder.ask("LOCK", "a")).status, 403);
    assertEquals((await folder.ask("MKCOL", "c")).status, 201);
    const lock = `c/locks/${"0".repeat(64)}`;
    assertEquals((await folder.ask("PUT", lock, { body: "{}" })).status, 201);
    assertEquals((await folder.ask("DELETE", lock)).status, 204);
    assertEquals(await folder.get("a"), "1");
  },
});

/** PROPFIND finds the same files as GET, even if they are not on this server's disk. */

/** Sends requests to the ring to another server, which has a file that this server lacks. */
function withRing(backend: FakeBackend): FakeBackend {
  const ring = new FakeBackend();
  ring.put("a.txt", "abc");
  backend.request = (ask: FileRequest) => ring.request(ask);
  return ring;
}

for (
  const [state, isCurrent, statusOfMissing] of [
    // While the server is joining, it cannot list all files, so it does not know whether there is a folder of this
    // name.
    ["is still joining", false, 503],
    ["holds every file except a new one", true, 404],
  ] as const
) {
  Deno.test({
    name: `PROPFIND finds what GET finds while this server ${state}`,
    ...needs("net"),
    fn: async () => {
      await using site = await openSite();
      site.backend.isCurrent = isCurrent;
      const ring = withRing(site.backend);
      const headers = { Depth: "0" };
      const found = await site.ask({ method: "PROPFIND", target: "/a.txt", headers });
      assertEquals([(await site.ask("/a.txt")).status, found.status], [200, 207]);
      assertStringIncludes(found.text, "<D:getcontentlength>3<");
      const missing = await site.ask({ method: "PROPFIND", target: "/b.txt", headers });
      assertEquals([(await site.ask("/b.txt")).status, missing.status], [404, statusOfMissing]);
      assertEquals(ring.openBodies, 0);
    },
  });
}

testWithNet("a folder has the date of its first file, or of its creation", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "b/c/d", { body: "1", headers: { "X-OC-MTime": "86400" } });
  await folder.ask("MKCOL", "a b");
  const datesOf = async (path: string) => {
    const { text } = await folder.ask("PROPFIND", path, { headers: { Depth: "1" } });
    return [...text.matchAll(/<D:getlastmodified>(.*?)</g)].map(([, date = ""]) => date);
  };
  const [root, made = "", put] = await datesOf("");
  const first = "Fri, 02 Jan 1970 00:00:00 GMT";
  assertEquals([root, put], [first, first]);
  assertEquals(await datesOf("b/"), [first, first]);
  assertEquals(await datesOf("a%20b/"), [made]);
  assert(Math.abs(Date.parse(made) - Date.now()) < 60_000);
});

testWithNet("a copy has the content type of its own name", async () => {
  await using folder = await Folder.open();
  const typeOf = async (path: string) => (await folder.askAt(1, "HEAD", path)).headers.get("content-type");
  await folder.ask("PUT", "a.part", { body: "<p>é" });
  assertEquals(await folder.bring("MOVE", "a.part", "/a.html"), 201);
  assertEquals(await typeOf("a.html"), "text/html; charset=utf-8");
  assertEquals(await folder.bring("COPY", "a.html", "/a.old"), 201);
  assertEquals(await typeOf("a.old"), "application/octet-stream");
  const latin = { body: Uint8Array.of(0xe9, 0x20, 0xe8, 0x20), headers: {} };
  await folder.ask("PUT", "b.txt", latin);
  assertEquals(await folder.bring("MOVE", "b.txt", "/b.html"), 201);
  assertEquals(await typeOf("b.html"), "text/html");
  await folder.ask("PUT", "c", { body: "1", headers: { "Content-Type": "image/x-own" } });
  assertEquals(await folder.bring("MOVE", "c", "/d"), 201);
  assertEquals(await typeOf("d"), "image/x-own");
});

Deno.test({
  name: "a Destination may have spaces and plain UTF-8, and only the host of the request",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { "a": "1" });
    const move = async (target: string, Destination: string, headers = {}, version = "1.1") =>
      (await site.ask({ method: "MOVE", target, version, headers: { Destination, Host: "ring.test:80", ...headers } }))
        .status;
    assertEquals(await move("/a", "http://ring.test/Müller 1.txt"), 201);
    assertEquals((await site.ask("/M%C3%BCller%201.txt")).text, "1");
    assertEquals(await move("/M%C3%BCller%201.txt", "https://ann@RING.test:80/b"), 201);
    for (const host of ["other.test", "ring.test:81", "ring.test.other.test"]) {
      assertEquals(await move("/b", `http://${host}/c`), 502, host);
    }
    assertEquals(await move("/b", "http://a.test/c", { "X-Forwarded-Host": "a.test" }), 201);
    assertEquals(await move("/c", "http://a.test/b", {}, "1.0"), 201);
    assertEquals(await move("/b", "http://a.test:81/c", { Host: "a.test" }), 201);
    assertEquals(await move("/c", "https://a.test/b", { Host: "a.test:443" }), 201);
    assertEquals((await site.ask("/b")).text, "1");
    // KDE and GNOME have schemes of their own.
    for (const scheme of ["webdav", "webdavs", "dav", "DAVS"]) {
      assertEquals(await move("/b", `${scheme}://other.test/c`), 502, scheme);
      assertEquals(await move("/b", `${scheme}://ring.test:80/c`), 201, scheme);
      assertEquals(await move("/c", "/b"), 201);
    }
  },
});

Deno.test({
  name: "behind a proxy that serves the ring under a path, all addresses have that path",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { "a/ä": "1" });
    const ask = (method: string, target: string, headers = {}, body = "") =>
      site.ask({ method, target, body, headers: { "X-Forwarded-Prefix": "/files/", ...headers } });
    const { text } = await ask("PROPFIND", "/a/", { Depth: "1" });
    const hrefs = [...text.matchAll(/<D:href>(.*?)</g)].map(([, href]) => href);
    assertEquals(hrefs, ["/files/a/", "/files/a/%C3%A4"]);
    const to = (Destination: string) => ask("MOVE", "/a/%C3%A4", { Destination });
    assertEquals((await to("http://ring.test/b")).status, 403, "that is not the ring");
    assertEquals((await to("http://ring.test/filesb")).status, 403);
    assertEquals((await to("http://ring.test/files/b")).status, 201);
    assertEquals((await site.ask("/b")).text, "1");
    const info = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope></lockinfo>`;
    const lock = await ask("LOCK", "/b", {}, info);
    assertStringIncludes(lock.text, "<D:lockroot><D:href>/files/b</D:href></D:lockroot>");
    const If = `<http://ring.test/files/b> (${lock.header("lock-token")})`;
    assertEquals((await ask("PUT", "/b", { If }, "2")).status, 204);
    const both = await ask("PROPFIND", "/b", { "X-Forwarded-Prefix": "/x, /y" });
    assertStringIncludes(both.text, "<D:href>/x/y/b</D:href>");
  },
});

testWithNet("MOVE, COPY and DELETE change nothing if If-Match fails", async () => {
  await using folder = await Folder.open();
  const put = async (body: string) => (await folder.ask("PUT", "d/a", { body })).headers.get("etag") ?? "";
  const [old, current] = [{ "If-Match": await put("old") }, { "If-Match": await put("new") }];
  for (const method of ["MOVE", "COPY"] as const) {
    assertEquals(await folder.bring(method, "d/a", "/b", old), 412);
    assertEquals(await folder.bring(method, "d/", "/e/", current), 412);
  }
  const since = { "If-Unmodified-Since": "Thu, 01 Jan 2015 00:00:00 GMT" };
  assertEquals(await folder.bring("MOVE", "d/a", "/b", since), 412);
  for (const path of ["d/", "d"]) {
    assertEquals((await folder.ask("DELETE", path, { headers: old })).status, 412);
  }
  assertEquals(await folder.list(""), ["/", "/d/"]);
  assertEquals(await folder.bring("MOVE", "d/a", "/d/b", current), 201);
  assertEquals((await folder.ask("DELETE", "d/", { headers: { "If-Match": "*" } })).status, 204);
});

testWithNet("Overwrite is T or F, in either case", async () => {
  await using folder = await Folder.open();
  for (const name of ["a", "b"]) await folder.ask("PUT", name, { body: name });
  assertEquals(await folder.bring("MOVE", "a", "/b", { Overwrite: "f" }), 412);
  assertEquals(await folder.bring("MOVE", "a", "/b", { Overwrite: "no" }), 400);
  assertEquals(await folder.get("b"), "b");
  assertEquals(await folder.bring("MOVE", "a", "/b", { Overwrite: "t" }), 204);
});

testWithNet("names and lock owners with characters that XML cannot have give a valid list", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "a%EF%BF%BE/x%EF%BF%BF.txt", { body: "1" });
  const lock = { body: '{"ID":"\\u0001\\ud800","Who":"\uffff"}', headers: { "Content-Type": "application/json" } };
  assertEquals((await folder.ask("LOCK", "a%EF%BF%BE/x%EF%BF%BF.txt", lock)).status, 200);
  const { text } = parseXml((await folder.ask("PROPFIND", "a%EF%BF%BE/", { headers: { Depth: "1" } })).text);
  for (const part of ["/a%EF%BF%BE/x%EF%BF%BF.txt", "x\ufffd{FFFF}.txt", '"Who":"\ufffd{FFFF}"']) {
    assertStringIncludes(text, part);
  }
});

testWithNet("a PROPFIND can name hundreds of properties, and gets each only once", async () => {
  await using folder = await Folder.open();
  const find = (count: number, name: (index: number) => string) => {
    const names = Array.from({ length: count }, (_, index) => `<${name(index)}/>`).join("");
    const body = `<D:propfind xmlns:D="DAV:" xmlns="http://example.org/ns"><D:prop>${names}</D:prop></D:propfind>`;
    return folder.ask("PROPFIND", "", { body, headers: { Depth: "0" } });
  };
  assertEquals((await find(300, (index) => `property${index}`)).text.match(/<property/g)?.length, 300);
  assertEquals((await find(300, () => "D:resourcetype")).text.match(/<D:collection/g)?.length, 1);
  assertEquals((await find(600, (index) => `property${index}`)).status, 400);
});
