/** Walks and lists, and what each does while no server can list all files. */
import { assertEquals, assertRejects } from "@std/assert";
import { KeptPermissions } from "../../lib/files/access/kept_permissions.ts";
import type { ListQuery } from "../../lib/files/backend.ts";
import { listOrEmpty, listOrThrow, unlessUnlisted, unlisted, UnlistedError, walk } from "../../lib/files/walk.ts";
import { markerLine } from "../../lib/protocol/internal_files/marker.ts";
import { FakeBackend } from "../web/fake_backend.ts";

/** A server with some files, which can list only so many pages. */
function serverWith(names: readonly string[], { pages = Infinity } = {}): FakeBackend {
  const backend = new FakeBackend();
  for (const name of names) backend.put(name, name);
  const list = backend.list.bind(backend);
  backend.list = (query: ListQuery) => pages-- > 0 ? list(query) : Promise.resolve(undefined);
  return backend;
}

Deno.test("a walk yields each file of its prefix once, whatever the size of a page", async () => {
  const names = ["a/1", "a/2", "a/3", "a/4"];
  for (const limit of [1, 2, 3, 4, 5]) {
    const files = walk(serverWith(["0", ...names, "b"]), { prefix: "a/", limit });
    assertEquals(await Array.fromAsync(files, ({ name }) => name), names, `pages of ${limit}`);
  }
});

Deno.test("a walk fails if any page is unknown, also the last one", async () => {
  for (const pages of [0, 1, 2]) {
    const files = walk(serverWith(["1", "2", "3", "4"], { pages }), { limit: 2 });
    await assertRejects(() => Array.fromAsync(files), UnlistedError);
  }
});

Deno.test("an unknown list is empty, an error, or undefined, as the caller asks", async () => {
  const [backend, query] = [serverWith(["1"], { pages: 0 }), { limit: 1 }];
  assertEquals(await listOrEmpty(backend, query), []);
  assertEquals(await unlessUnlisted(listOrThrow(backend, query)), undefined);
  const errorOf = () => new RangeError();
  await assertRejects(() => unlessUnlisted(listOrThrow(backend, { ...query, errorOf })), RangeError);
});

Deno.test("a request to close folders fails if the files of the second one cannot be listed", async () => {
  const backend = serverWith(["a/1", "b/1"], { pages: 1 });
  const lines = ["a/", "b/"].map((folder) => markerLine(folder, "private"));
  assertEquals(await new KeptPermissions(backend, { hasSecret: true }).ofChange(lines), unlisted);
});
