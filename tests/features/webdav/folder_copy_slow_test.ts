/** COPY, MOVE and DELETE of folders, each of which is one change. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { openSite } from "../../web/open_site.ts";
import { clientOf, portOf, secretKey, startS3Ring } from "../s3/s3_ring.ts";
import { Folder } from "./folder.ts";

const note = `<propertyupdate xmlns="DAV:"><set><prop><n xmlns="u:1">noted</n></prop></set></propertyupdate>`;

testWithNet("other clients always see a moving folder at exactly one place", async () => {
  await using folder = await Folder.open();
  const names = Array.from({ length: 100 }, (_, i) => `${i % 7}/${i}`);
  await Promise.all(names.map((name) => folder.ask("PUT", `a/${name}`, { body: name })));
  using wire = await folder.ring.connect(1);
  let isOver = false;
  const seen = new Set<string>();
  const watching = (async () => {
    while (!isOver) {
      const list = await wire.ask({ type: "LIST", prefix: "" });
      const files = list.type === "LIST" ? list.files : [];
      const folders = new Set(files.map(({ name }) => name.slice(0, name.indexOf("/"))));
      assertEquals([folders.size, files.length], [1, names.length]);
      for (const folder of folders) seen.add(folder);
    }
  })();
  for (const [from, to] of [["a", "b"], ["b", "c"], ["c", "d"]] as const) {
    assertEquals(await folder.bring("MOVE", from, `/${to}/`), 201);
  }
  isOver = true;
  await watching;
  assert(seen.has("a") || seen.has("b"));
  for (const name of names) assertEquals(await folder.get(`d/${name}`), name);
  const log = await wire.ask({ type: "LOG" });
  const [last, ...others] = log.type === "LOG" ? log.commands : [];
  assertMatch(last?.what ?? "", /^move c\/ to d\/ \(.+\)$/);
  assertEquals([last?.put, last?.deleted], [100, 100]);
  assertEquals(others.length, 3, "each MOVE is a command, and all PUTs are one");
});

testWithNet("a folder moves and is copied with the properties of its files", async () => {
  await using folder = await Folder.open();
  for (const name of ["a/1", "a/b/2"]) {
    await folder.ask("PUT", name, { body: name });
    assertEquals((await folder.ask("PROPPATCH", name, { body: note })).status, 207);
  }
  assertEquals((await folder.ask("PROPPATCH", "a/", { body: note })).status, 207);
  assertEquals(await folder.bring("COPY", "a/", "/copy/"), 201);
  assertEquals(await folder.bring("MOVE", "a/", "/moved/"), 201);
  for (const path of ["copy/", "copy/1", "copy/b/2", "moved/", "moved/1", "moved/b/2"]) {
    const { text } = await folder.askAt(1, "PROPFIND", path, { headers: { Depth: "0" } });
    assertStringIncludes(text, '<n xmlns="u:1">noted</n>', path);
  }
  assertEquals(await folder.bring("COPY", "copy/", "/empty/", { Depth: "0" }), 201);
  assertEquals(await folder.list("empty/"), ["/empty/"]);
  assertEquals((await folder.ask("DELETE", "moved/")).status, 204);
  assertEquals(await folder.list(""), ["/", "/copy/", "/empty/"]);
  await folder.ask("PUT", "moved/1", { body: "new" });
  const { text } = await folder.ask("PROPFIND", "moved/1", { headers: { Depth: "0" } });
  assert(!text.includes("noted"), "properties are deleted with their file");
});

testWithNet("a private bucket moves with its metadata, and stays private", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const meta = { "cache-control": "no-store", "x-amz-meta-owner": "ann" };
  await s3({ method: "PUT", target: "/b01/a", body: "text", headers: meta });
  const Authorization = `Bearer ${secretKey}`;
  const headers = { Authorization, Destination: "/b02/" };
  const moved = await ask(portOf(ring), { method: "MOVE", target: "/b01/", headers });
  assertEquals(moved.status, 201);
  const found = await s3({ method: "HEAD", target: "/b02/a" });
  assertEquals(
    [found.status, found.header("cache-control"), found.header("x-amz-meta-owner")],
    [200, "no-store", "ann"],
  );
  assertEquals((await ask(portOf(ring), "/b02/a")).status, 401);
  // The tombstone of the marker still has the permissions for the older versions.
  const versions = "/_ring/versions.json?name=b01/a";
  const { text } = await ask(portOf(ring), { target: versions, headers: { Authorization } });
  assertStringIncludes(text, '"deleted":true');
});

testWithNet("a folder in which others keep changing files stays as it is", async () => {
  for (const method of ["MOVE", "DELETE"]) {
    await using site = await openSite({}, { "a/1": "0", "a/2": "2" });
    const { backend } = site;
    let count = 0;
    backend.beforeAnswer = () => {
      if (backend.asked.at(-1)?.type === "CHANGE") backend.put("a/1", `${++count}`);
    };
    const headers = { Destination: "/b/" };
    const { status, text } = await site.ask({ method, target: "/a/", headers });
    assertEquals(status, 503);
    assertStringIncludes(text, "Other clients keep changing files in this folder; try again");
    assertEquals([(await site.ask("/a/1")).text, (await site.ask("/a/2")).text], [`${count}`, "2"]);
    assertEquals((await site.ask("/b/2")).status, 404);
  }
});

testWithNet("a file that is deleted while its folder moves does not come back", async () => {
  await using site = await openSite({}, { "a/1": "1", "a/2": "2" });
  site.backend.beforeAnswer = () => {
    site.backend.beforeAnswer = undefined;
    site.backend.delete("a/2");
  };
  const headers = { Destination: "/b/" };
  assertEquals((await site.ask({ method: "MOVE", target: "/a/", headers })).status, 201);
  assertEquals((await site.ask("/b/1")).text, "1");
  for (const path of ["/a/2", "/b/2"]) assertEquals((await site.ask(path)).status, 404);
});

testWithNet("a file that is put into a folder while that moves stays where it is", async () => {
  await using site = await openSite({}, { "a/1": "1" });
  site.backend.beforeAnswer = () => {
    site.backend.beforeAnswer = undefined;
    site.backend.put("a/new", "new");
  };
  const headers = { Destination: "/b/" };
  assertEquals((await site.ask({ method: "MOVE", target: "/a/", headers })).status, 201);
  assertEquals((await site.ask("/b/1")).text, "1");
  assertEquals((await site.ask("/a/new")).text, "new");
  assertEquals((await site.ask("/a/1")).status, 404);
});

testWithNet("a folder with a million files is refused before all of them are read", async () => {
  await using site = await openSite({}, { "a/0": "" });
  const { backend, port } = site;
  const record = backend.put("a/0", "");
  let read = 0;
  backend.list = ({ prefix = "", after = "", limit }) => {
    const start = after === "" ? 1_000_000 : Number(after.slice(2)) + 1;
    const length = prefix === "a/" ? Math.min(limit, 2_000_000 - start) : 0;
    read += length;
    return Promise.resolve(Array.from({ length }, (_, n) => ({ ...record, name: `a/${start + n}` })));
  };
  const response = await fetch(`http://127.0.0.1:${port}/a/`, { method: "DELETE" });
  assertMatch(await response.text(), /more than 100,000 files: .*ring delete/);
  assertEquals([response.status, backend.look("a/0")], [403, record]);
  assert(read < 110_000, `${read} files were read`);
});
