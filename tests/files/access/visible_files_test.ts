import { assertEquals } from "@std/assert";
import { visibleFiles } from "../../../lib/files/access/visible_files.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { indexNameOf, legacyNameOf } from "../../../lib/protocol/records/object_key.ts";
import { purgedFolder } from "../../../lib/ring/file_record.ts";
import { FakeBackend } from "../../web/fake_backend.ts";

Deno.test("a change leaves out a file that needs a password, or changes nothing", async () => {
  const backend = new FakeBackend();
  const visible = visibleFiles(backend, (name) => !name.startsWith("secret/"));
  const [open, hidden] = ["a", "secret/b"].map((name) => {
    const { stamp } = backend.put(name, name);
    return { name, replaces: stamp };
  });
  if (open === undefined || hidden === undefined) throw new Error("Nothing was put");
  const change = async (isWhole: boolean) => {
    const { refused } = await visible.changeFiles([open, hidden], { isWhole });
    assertEquals([refused.size, refused.get("secret/b")?.error], [1, '"secret/b" needs a password']);
  };
  await change(true);
  assertEquals(backend.look("a")?.deleted, undefined);
  await change(false);
  assertEquals([backend.look("a")?.deleted, backend.look("secret/b")?.deleted], [true, undefined]);
});

/** The internal files about an object whose key no file can have. */
function odd(bucket: string): string[] {
  return [legacyNameOf, indexNameOf].map((nameOf) => nameOf({ bucket, key: "a//b" }));
}

Deno.test("the ring's own files are visible to clients that may read what they are about", async () => {
  const backend = new FakeBackend();
  const visible = visibleFiles(backend, (name) => !name.startsWith("secret/"));
  const shown = [
    ...[internalNames.markers, internalNames.locks, internalNames.properties].flatMap((
      own,
    ) => [`${own}open`, `${own}open/a`]),
    ...[
      ...odd("open"),
      `${internalNames.uploads}open/1`,
    ],
  ];
  const hidden = [
    ...[internalNames.markers, internalNames.locks, internalNames.properties].flatMap((
      own,
    ) => [`${own}secret`, `${own}secret/a`]),
    ...[...odd("secret"), legacyNameOf({ bucket: "secret", key: "a/" }), `${internalNames.uploads}secret/1`],
    ...[`${internalNames.keys}ann`, `${internalNames.certificates}site`, `${internalNames.later}1`, `${purgedFolder}a`],
    "_ring/of-a-later-version/open",
  ];
  for (const name of [...shown, ...hidden]) backend.put(name, "text");
  for (const name of [...shown, ...hidden]) {
    const isShown = shown.includes(name);
    assertEquals(visible.look(name) !== undefined, isShown, name);
    assertEquals(visible.past.versions(name).length > 0, isShown, name);
    const { answer } = await visible.request({ type: "GET", item: name });
    assertEquals(answer.status, isShown ? 200 : 403, name);
    const listed = await visible.list({ prefix: name, limit: 10 });
    assertEquals(listed?.some((record) => record.name === name), isShown, name);
  }
  const listed = await visible.list({ prefix: internalNames.objects, limit: 10 });
  assertEquals(listed?.map(({ name }) => name), odd("open").slice(0, 1));
});
