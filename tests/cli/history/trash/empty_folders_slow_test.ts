/** Empty folders in the trash, and in `ring restore`. */
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { markerNameOf } from "../../../../lib/protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../../../lib/protocol/internal_files/names.ts";
import { emptySha256, pageRecordsMax } from "../../../../lib/ring/file_record.ts";
import { type Owner, testWithoutSite } from "../../owner.ts";
import { askPage, put } from "./household.ts";

async function makeFolders(owner: Owner, ...folders: string[]): Promise<void> {
  for (const folder of folders) assertEquals(await owner.send({ method: "MKCOL", target: `/${folder}` }), 201);
}

function marked(owner: Owner): Promise<(string | undefined)[]> {
  return owner.context().ask((client) =>
    Array.fromAsync(client.list(internalNames.markers), ({ name }) => placeOf(name))
  );
}

testWithoutSite("empty folders come back from the trash, until they are purged", async (owner) => {
  await put(owner, { "d/a": "a" });
  await makeFolders(owner, "d/e/", "lone/");
  await owner.run("move d/ m/");
  await owner.run("delete m/ lone/");
  assertMatch((await owner.run("list --deleted")).output, /^1 B .* m\/a\nempty .* lone\/\nempty .* m\/e\/\n/);
  assertStringIncludes((await owner.run("restore lone --deleted")).output, "1 folder restored");
  await owner.run("restore m/ --deleted --yes");
  assertEquals(await marked(owner), ["lone/", "m/e/"]);
  await owner.run("delete lone/");
  assertStringIncludes((await owner.run("purge / --deleted --yes")).output, "purged lone/");
  await assertRejects(() => owner.run("restore lone/ --deleted"), Error, "no such file or folder");
});

testWithoutSite("a restore of a time makes and removes empty folders, and opens none", async (owner) => {
  await makeFolders(owner, "d/", "d/e/", "d/closed/", "bare/");
  const at = await put(owner, { "d/a": "a" });
  await owner.run("move d/e/ d/f/");
  await makeFolders(owner, "d/new/", "bare/new/");
  await owner.run("private d/closed/");
  await owner.send({ method: "DELETE", target: "/d/closed/" });
  await owner.run("private d/hidden/");
  for (const folder of ["d/", "bare/"]) await owner.run(`restore ${folder} --at ${at}`);
  assertEquals(await marked(owner), ["bare/", "d/", "d/e/", "d/hidden/"]);
  await owner.run("restore d/closed/ --deleted --yes");
  assertEquals(JSON.parse((await askPage(owner, "GET folder.json?name=d/closed/")).text).isPrivate, true);
});

testWithoutSite(
  "a key sees only the empty folders that were deleted in its folder since it was made",
  async (owner) => {
    await makeFolders(owner, "d/", "d/early/", "d/late/", "other/");
    await owner.run("delete d/early/");
    const { json } = await owner.run("key add ada --write d/");
    await owner.run("delete d/late/ other/");
    const password = `${json?.password}`;
    const { folders } = JSON.parse((await askPage(owner, "GET deleted.json?name=d/", password)).text);
    assertEquals(folders.map(({ name = "" }) => name), ["d/late/"]);
    await askPage(owner, "POST undelete?name=d/", password);
    assertEquals(await marked(owner), ["d/", "d/late/"]);
  },
);

testWithoutSite("the undo of a move leaves the files that were moved again, and makes no twin", async (owner) => {
  await put(owner, { "one/a": "a", "one/b": "b", "x/a": "xa", "x/b": "xb" });
  const lastId = async () => JSON.parse((await askPage(owner, "GET log.json")).text).commands[0].id;
  await owner.run("move one/ uno/");
  const whole = await lastId();
  await owner.run("move uno/ dos/");
  await owner.run("delete dos/b");
  await assertRejects(() => owner.run(`undo ${whole}`), Error, "undo the later move first");
  await owner.run("move x/ y/");
  const part = await lastId();
  await owner.run("move y/b z");
  assertEquals(JSON.parse((await askPage(owner, `POST undo?id=${part}`)).text).names, ["y/b"]);
  assertEquals(await owner.names(), ["dos/a", "x/a", "z"]);
});

testWithoutSite("more empty folders than fit into a page all come back", async (owner) => {
  const folders = Array.from({ length: pageRecordsMax + 2 }, (_, index) => `d/${index}/`);
  const lines = folders.map((folder) => ({
    name: markerNameOf(folder),
    sha256: emptySha256,
    size: 0,
    contentType: "",
  }));
  await owner.context().another("make folders", { type: "other" }).ask((client) => client.change(lines));
  const at = await put(owner, { "d/5.txt": "a", "d/z.txt": "z" });
  for (const way of ["--deleted", `--at ${at}`]) {
    await owner.send({ method: "DELETE", target: "/d/" });
    await owner.run(`restore d/ ${way} --yes`);
    assertEquals([(await marked(owner)).length, await owner.names()], [folders.length, ["d/5.txt", "d/z.txt"]]);
  }
});
