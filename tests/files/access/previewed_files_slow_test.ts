/** The files of a ring as a preview shows them: as if its change were already published. */
import { assertEquals } from "@std/assert";
import { previewedFiles } from "../../../lib/files/access/previewed_files.ts";
import fc from "../../support/property.ts";
import { FakeBackend } from "../../web/fake_backend.ts";

const names = ["a", "a/b", "a/c", "b", "b/a", "c", "é", "z"];
const stamp = "f".repeat(48);

Deno.test("lists, names and files are those after the change", async () => {
  const subset = fc.uniqueArray(fc.constantFrom(...names));
  const query = fc.record({
    prefix: fc.constantFrom("", "a", "a/", "b/"),
    after: fc.constantFrom("", ...names),
    limit: fc.integer({ min: 1, max: 4 }),
  });
  await fc.assert(fc.asyncProperty(subset, subset, subset, query, async (old, put, gone, query) => {
    const backend = new FakeBackend();
    for (const name of old) backend.put(name, "old");
    const { sha256, size } = backend.put("z/new", "new");
    backend.delete("z/new");
    const after = new FakeBackend();
    for (const name of old) if (!gone.includes(name) || put.includes(name)) after.put(name, "old");
    for (const name of put) after.put(name, "new");
    const files = previewedFiles(backend, [
      ...put.map((name) => ({ name, stamp, sha256, size, contentType: "text/plain" })),
      ...gone.filter((name) => !put.includes(name)).map((name) => ({
        name,
        stamp,
        sha256: "",
        size: 0,
        contentType: "",
        deleted: true as const,
      })),
    ]);
    const listed = await files.list(query);
    const expected = await after.list(query);
    const keysOf = (found: typeof listed) => found?.map(({ name, sha256 }) => [name, sha256]);
    assertEquals(keysOf(listed), keysOf(expected));
    for (const item of names) {
      const [one, other] = await Promise.all([files, after].map((files) => files.request({ type: "GET", item })));
      assertEquals(one?.answer.sha256, other?.answer.sha256);
      for (const answered of [one, other]) answered?.body?.close();
    }
  }));
});
