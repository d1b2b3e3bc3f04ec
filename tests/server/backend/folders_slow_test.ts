/**
 * A file and a folder with the same name: every protocol refuses to create them, and a ring that has both shows both.
 */
import { assertEquals, assertMatch } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { bytesOf, inline, tombstone } from "../../storage/sample.ts";
import { needs, testWithNet } from "../../support/permission.ts";
import { Folder } from "../../features/webdav/folder.ts";
import { Ring } from "../ring.ts";

const restic = { Accept: "application/vnd.x.restic.rest.v2" };
const large = "x".repeat(100_000);

/** Requests for a ring with the files `photos/a.jpg` and `b`, and the empty folder `empty`. */
const refused: readonly (readonly [method: string, path: string, init?: RequestInit])[] = [
  ["PUT", "photos", { body: "1" }],
  ["PUT", "photos", { body: large }],
  ["PUT", "photos", { body: "1", headers: { "If-None-Match": "*" } }],
  ["PUT", "photos/a.jpg/b.jpg", { body: "1" }],
  ["PUT", "b/c/d/e", { body: large }],
  ["PUT", "empty", { body: "1" }],
  ["POST", "b/config", { body: "1", headers: restic }],
  ["POST", "photos", { body: "1", headers: restic }],
  ["MKCOL", "b/c"],
  ["COPY", "b", { headers: { Destination: "/photos/a.jpg/c" } }],
  ["MOVE", "b", { headers: { Destination: "/photos/a.jpg/c" } }],
  ["COPY", "photos/", { headers: { Destination: "/b/c" } }],
  ["LOCK", "b/c", {
    body: `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype>` + "</lockinfo>",
  }],
];

testWithNet("no request makes a file and a folder of one name", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "photos/a.jpg", { body: "1" });
  await folder.ask("PUT", "b", { body: "1" });
  await folder.ask("MKCOL", "empty");
  for (const [method, path, init] of refused) {
    const { status, text } = await folder.askAt(0, method, path, init);
    assertEquals(status, 409, `${method} ${path}: ${text}`);
  }
  using wire = await folder.ring.connect(1);
  for (const [item, body] of [["photos", "1"], ["photos", large], ["b/c", "1"]] as const) {
    const { status } = await wire.put(item, new TextEncoder().encode(body));
    assertEquals(status, 409, item);
  }
  const { text } = await folder.ask("PUT", "photos/a.jpg/b.jpg", { body: "1" });
  assertMatch(text, /photos\/a\.jpg.* is a file/);
  const list = await wire.ask({ type: "LIST", prefix: "" });
  assertEquals(list.type === "LIST" && list.files.map(({ name }) => name), ["b", "photos/a.jpg"]);
  // One of the two writes is first.
  const both = await Promise.all(["c", "c/d"].map((path) => folder.ask("PUT", path, { body: "1" })));
  assertEquals(both.map(({ status }) => status).toSorted(), [201, 409]);
  // A MOVE may replace an empty folder with a file.
  assertEquals(await folder.bring("MOVE", "b", "/empty"), 204);
  assertEquals(await folder.get("empty"), "1");
  await folder.ask("DELETE", "empty");
  assertEquals((await folder.ask("PUT", "empty/b", { body: "1" })).status, 201);
});

testWithNet("a name that was a file can become a folder, at all servers", async () => {
  await using folder = await Folder.open();
  await folder.ask("PUT", "notes", { body: "1" });
  assertEquals((await folder.ask("PUT", "notes", { body: "2" })).status, 204);
  assertEquals((await folder.askAt(1, "DELETE", "notes")).status, 204);
  assertEquals((await folder.askAt(1, "PUT", "notes/a", { body: "1" })).status, 201);
  for (const server of [0, 1]) {
    assertEquals((await folder.askAt(server, "PUT", "notes", { body: "3" })).status, 409);
  }
});

Deno.test({
  name: "a file and a folder with the same name, from an older server, can both be used and deleted",
  ...needs("net", "read", "write"),
  fn: async () => {
    const directory = await Deno.makeTempDir({ prefix: "ring-test-" });
    const store = openDiskStore(directory, {});
    store.write(["photos", "photos/a.jpg"].map((name) => inline(name, { body: bytesOf(1) })));
    store.close();
    await using ring = await Ring.start({ server: { dataDirectory: () => directory, web: { port: 0 } } });
    ring.directories.push(directory);
    const ask = async (method: string, path: string, init: RequestInit = {}) => {
      const response = await fetch(ring.server().web + path, { method, ...init });
      return { status: response.status, text: await response.text() };
    };
    const list = async (path: string) => {
      const { text } = await ask("PROPFIND", path, { headers: { Depth: "1" } });
      return [...text.matchAll(/<D:href>([^<]*)<\/D:href>/g)].map(([, href]) => href);
    };
    assertEquals(await list(""), ["/", "/photos", "/photos/"]);
    assertEquals(await list("photos"), ["/photos"]);
    assertEquals(await list("photos/"), ["/photos/", "/photos/a.jpg"]);
    assertEquals((await ask("PUT", "photos", { body: "1" })).status, 204);
    assertEquals((await ask("PUT", "photos/b.jpg", { body: "1" })).status, 201);
    assertEquals((await ask("DELETE", "photos")).status, 204);
    assertEquals(await list(""), ["/", "/photos/"]);
    assertEquals((await ask("DELETE", "photos/")).status, 204);
    assertEquals(await list(""), ["/"]);
  },
});

Deno.test({
  name: "a list has all files and no others, however many deleted ones are between them",
  ...needs("net", "read", "write"),
  fn: async () => {
    const directory = await Deno.makeTempDir({ prefix: "ring-test-" });
    const store = openDiskStore(directory, { versions: { keepMs: 0 } });
    const names = Array.from({ length: 4000 }, (_, n) => `${n < 2000 ? "Z" : "a"}/${10_000 + n}`);
    const isFile = (n: number) => n % 1500 === 7 || (n > 2500 && n % 10 !== 0);
    const body = bytesOf(0);
    store.write(names.map((name, n) => isFile(n) ? inline(name, { body }) : tombstone(name, 1)));
    store.write([inline(`${internalNames.markers}a`, { body })]);
    store.close();
    await using ring = await Ring.start({ server: { dataDirectory: () => directory } });
    ring.directories.push(directory);
    const client = await RingClient.connect(ring.server().address, { timeoutMs: 60_000 });
    const listed = await Array.fromAsync(client.list(), ({ name }) => name);
    client.close();
    assertEquals(listed, names.filter((_, n) => isFile(n)));
  },
});
