/** Mirrors have the same folders, also without files. */
import { assertEquals, assertRejects } from "@std/assert";
import { moveFiles } from "../../../../lib/cli/files/move.ts";
import { RingError } from "../../../../lib/client/ring_error.ts";
import { internalNames } from "../../../../lib/protocol/internal_files/names.ts";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { eventually } from "../../../support/eventually.ts";

/** All files and folders in a local folder, without hidden ones. */
function treeOf(path: string, prefix = ""): string[] {
  return [...Deno.readDirSync(path)].filter(({ name }) => !name.startsWith(".")).flatMap((entry) => {
    const name = prefix + entry.name;
    return entry.isDirectory ? [`${name}/`, ...treeOf(`${path}/${entry.name}`, `${name}/`)] : name;
  }).sort();
}

async function markersOf(owner: Owner): Promise<string[]> {
  const records = await owner.context().ask((client) => Array.fromAsync(client.list(internalNames.markers)));
  return records.map(({ name }) => name.slice(internalNames.markers.length));
}

function makeFolders(owner: Owner, ...names: readonly string[]): void {
  for (const name of names) Deno.mkdirSync(owner.path(name), { recursive: true });
}

/** Waits until a local folder has exactly these files and folders. */
function untilTree(owner: Owner, folder: string, expected: readonly string[]) {
  return eventually(() => {
    try {
      return treeOf(owner.path(folder)).join() === expected.join();
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return false;
      throw error;
    }
  }, { what: `${folder} has ${expected}` });
}

testWithoutSite("running mirrors make, empty, rename, replace and delete folders", async (owner) => {
  owner.save({ "a/inbox/scan.pdf": "1", "a/old/x.txt": "2", "a/keep.txt": "3", "a/more.txt": "4" });
  makeFolders(owner, "a/empty/inner", "a/becomes-file", "a/parent/child");
  await using _a = await owner.mirror("~/a --private --to docs/");
  await using _b = await owner.mirror("~/b --private --to docs/");
  assertEquals(treeOf(owner.path("b")), treeOf(owner.path("a")));
  using inbox = Deno.openSync(owner.path("b/inbox"));
  Deno.renameSync(owner.path("a/inbox/scan.pdf"), owner.path("a/scan.pdf"));
  Deno.renameSync(owner.path("a/empty"), owner.path("a/renamed"));
  owner.save({ "a/old": undefined, "a/parent/child": undefined, "a/becomes-file": undefined });
  owner.save({ "a/becomes-file": "5" });
  const expected = treeOf(owner.path("a"));
  await untilTree(owner, "b", expected);
  assertEquals(treeOf(owner.path("a")), expected);
  assertEquals(inbox.statSync().nlink !== 0, true, "the emptied folder was removed for a moment");
  assertEquals(await markersOf(owner), ["docs", "docs/inbox", "docs/parent", "docs/renamed/inner"]);
});

testWithoutSite("a folder with files has no marker, which older mirrors would leave", async (owner) => {
  makeFolders(owner, "a/new");
  await owner.mirrorOnce("~/a --to /");
  await owner.mirrorOnce("~/b --to /");
  assertEquals(await markersOf(owner), ["new"]);
  owner.save({ "a/new/x.txt": "1" });
  await owner.mirrorOnce("~/a --to /");
  await owner.mirrorOnce("~/b --to /");
  assertEquals([await markersOf(owner), treeOf(owner.path("b"))], [[], ["new/", "new/x.txt"]]);
});

testWithoutSite("a folder stays if only its file is deleted in the ring", async (owner) => {
  owner.save({ "a/one/x": "1", "a/dav/x": "2", "a/two/x": "3", "a/mac/x": "4", "a/mac/.DS_Store": "" });
  await owner.mirrorOnce("~/a --to /");
  await owner.run("delete one/x");
  await owner.mirrorOnce("~/a --to /");
  await owner.run("delete two/ mac/");
  assertEquals(await owner.send({ method: "DELETE", target: "/dav/x" }), 204);
  assertEquals(await owner.send({ method: "MKCOL", target: "/made/" }), 201);
  await owner.mirrorOnce("~/a --to /");
  await owner.mirrorOnce("~/a --to /");
  assertEquals(treeOf(owner.path("a")), ["dav/", "mac/", "made/", "one/"]);
  assertEquals(await markersOf(owner), ["made"]);
  owner.save({ file: "5" });
  await owner.run("put ~/file --as one");
  assertEquals(await owner.send({ method: "DELETE", target: "/made/" }), 204);
  await owner.mirrorOnce("~/a --to /");
  assertEquals(treeOf(owner.path("a")), ["dav/", "mac/", "one"]);
});

testWithoutSite("a laptop can have only some folders, and get the others later", async (owner) => {
  const all = { "a/work/plan.txt": "1", "a/videos/film.mp4": "2", "a/top.txt": "3" };
  owner.save({ ...all, "b/.ringignore": "/*\n!/work/\n" });
  makeFolders(owner, "a/videos/empty", "a/work/empty");
  await owner.mirrorOnce("~/a --private --to docs/");
  const mirror = async (rules: string) => {
    owner.save({ "b/.ringignore": rules });
    await owner.mirrorOnce("~/b --private --to docs/");
    return treeOf(owner.path("b"));
  };
  const work = ["work/", "work/empty/", "work/plan.txt"];
  assertEquals(await mirror("/*\n!/work/\n"), work);
  owner.save({ "a/work/2026/b.txt": "4", "c/.ringignore": "/*\n!/work/\n/work/*\n!/work/2026/\n" });
  await owner.mirrorOnce("~/a --private --to docs/");
  await owner.mirrorOnce("~/c --private --to docs/");
  assertEquals(treeOf(owner.path("c")), ["work/", "work/2026/", "work/2026/b.txt"]);
  work.splice(1, 0, "work/2026/", "work/2026/b.txt");
  assertEquals(await mirror(""), treeOf(owner.path("a")));
  owner.save({ "b/videos": undefined });
  assertEquals(await mirror("/videos/\n"), ["top.txt", ...work]);
  assertEquals(await mirror(""), treeOf(owner.path("a")));
  assertEquals(await markersOf(owner), ["docs", "docs/videos/empty", "docs/work/empty"]);
});

testWithoutSite("no name of a folder is sent that is left out or private", async (owner) => {
  owner.save({ "b/.ringignore": "/*\n!/work/\n", "b/work/.env": "4", "b/work/.git/HEAD": "5" });
  makeFolders(owner, "b/work/.git/refs");
  await owner.mirrorOnce("~/b --to /");
  assertEquals(await owner.names(), []);
  owner.save({ "a/.ringignore": "*.log\ndrafts/\n", "a/logs/a.log": "1", "a/index.html": "2" });
  makeFolders(owner, "a/drafts/empty", "a/.hidden", "a/.git/refs", "a/shown");
  owner.save({ "secret.txt": "3" });
  await owner.run("put ~/secret.txt --as payroll/secret.txt");
  await owner.mark("payroll/");
  await owner.run("get payroll/ -o ~/a/copy");
  owner.save({ "a/copy/secret.txt": undefined });
  makeFolders(owner, "a/copy/dismissals");
  await owner.mirrorOnce("~/a --to site/");
  assertEquals(await markersOf(owner), ["payroll", "site/shown"]);
});

testWithoutSite("a private folder stays private when a mirror deletes or renames it", async (owner) => {
  owner.save({ "a/pay/x.txt": "1", "a/index.html": "2" });
  makeFolders(owner, "a/pay/empty");
  await owner.mirrorOnce("~/a --to /");
  await owner.mark("pay/");
  await owner.mirrorOnce("~/a --to /");
  Deno.renameSync(owner.path("a/pay"), owner.path("a/wages"));
  await owner.mirrorOnce("~/a --to /");
  assertEquals(await markersOf(owner), ["wages", "wages/empty"]);
  owner.save({ "a/pay/y.txt": "3", "a/wages/z.txt": "4" });
  await owner.mirrorOnce("~/a --to /");
  await owner.assertFiles({ public: ["index.html"], private: ["pay/y.txt", "wages/x.txt", "wages/z.txt"] });
});

testWithoutSite("a key makes and deletes only the folders that it may write", async (owner) => {
  makeFolders(owner, "all/docs/kept", "all/ada/old");
  await owner.mirrorOnce("~/all --to /");
  owner.logIn(await owner.addKey({ name: "ada", write: ["ada/"], read: ["docs/"] }));
  await owner.mirrorOnce("~/a --to /");
  owner.save({ "a/docs/kept": undefined, "a/ada/old": undefined });
  makeFolders(owner, "a/ada/new", "a/docs/new");
  const output = await owner.mirrorOnce("~/a --to /");
  assertEquals(output.match(/\S+ (stays|is not) [^:]*/g), [
    "docs/new/ is not uploaded",
    "docs/kept/ is not deleted in the ring",
  ]);
  const content = { size: 1, body: new Uint8Array(1), replaces: "" };
  await assertRejects(
    () => owner.context().ask((client) => client.put(`${internalNames.markers}ada/x`, content)),
    RingError,
    "may not",
  );
  owner.logIn();
  assertEquals(await markersOf(owner), ["ada/new", "docs/kept"]);
});

testWithoutSite("ring move and ring delete take the empty folders along", async (owner) => {
  owner.save({ "a/old/x.txt": "1", "a/pay/y.txt": "2", "a/open/z.txt": "3" });
  makeFolders(owner, "a/old/empty", "a/old-too", "a/bare", "a/pay/dismissals");
  await owner.mirrorOnce("~/a --to /");
  await owner.mark("pay/");
  await moveFiles(owner.context(), { from: "old/", to: "new/" });
  await moveFiles(owner.context(), { from: "bare/", to: "new/bare/" });
  // The files become private one by one, which the name of a folder cannot.
  await moveFiles(owner.context(), { from: "pay/", to: "open/" });
  const others = ["old-too", "pay", "pay/dismissals"];
  assertEquals(await markersOf(owner), ["new/bare", "new/empty", ...others]);
  assertEquals((await owner.run("delete new/")).exitCode, 0);
  assertEquals(await markersOf(owner), others);
  const { exitCode, output } = await owner.run("delete old-too/");
  assertEquals([exitCode, output.split("\n")[0]], [0, "deleted old-too/"]);
});
