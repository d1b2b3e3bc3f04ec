/** A new folder arrives with one rename, which replaces nothing. */
import { assert, assertEquals } from "@std/assert";
import { readableNames } from "../../../../lib/runtime/system/files.ts";
import { FolderWriter } from "../../../../lib/features/mirror/act/folder_writer.ts";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { replaceMethod } from "../../../server/double.ts";
import { manyTexts, PlayedMirrors } from "../played_mirrors.ts";

/** Enough files to be fetched together. */
const count = 70;

/** Calls `act` just before each rename of a staged folder. */
function beforeRename(act: (target: string) => void): Disposable {
  return replaceMethod(Deno, "renameSync", (rename) => (from, to) => {
    if (String(from).includes("/.ring/new/")) act(String(to));
    rename(from, to);
  });
}

function stagedIn(owner: Owner): readonly string[] {
  return readableNames(owner.path("b/.ring/new"));
}

/** Only Linux stages folders. */
const test: typeof testWithoutSite = Deno.build.os === "linux" ? testWithoutSite : () => {};

test("a new folder arrives whole, with its dates and permissions, and is synced and watched", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const [placed, synced]: [string[], string[]] = [[], []];
  using _renaming = beforeRename((target) => placed.push(target));
  using _syncing = replaceMethod(FolderWriter.prototype, "syncFolder", (sync) =>
    function (this: FolderWriter, folder) {
      if (placed.length > 0) synced.push(folder);
      return sync.call(this, folder);
    });
  owner.save({ ...manyTexts("a/trips/rome", count), "a/trips/rome/0/run.sh": "run" });
  Deno.chmodSync(owner.path("a/trips/rome/0/run.sh"), 0o700);
  Deno.utimeSync(owner.path("a/trips/rome/1.txt"), 1e9, 1e9);
  await mirrors.pass(2000);
  assertEquals(placed, [owner.path("b/trips/rome"), owner.path("b/trips/rome/0")]);
  assertEquals(new Set(synced), new Set(["", "trips", "trips/rome", "trips/rome/0"]));
  mirrors.assertTexts(manyTexts("b/trips/rome", count));
  const infoOf = (path: string) => Deno.statSync(owner.path(path));
  assertEquals(infoOf("b/trips/rome/1.txt").mtime, new Date(1e12));
  for (const name of ["trips/rome", "trips/rome/1.txt"]) {
    assertEquals(infoOf(`b/${name}`).mode, infoOf(`a/${name}`).mode);
  }
  assert((infoOf("b/trips/rome/0/run.sh").mode ?? 0) & 0o100);
  owner.save({ "b/trips/rome/2.txt": "saved" });
  await mirrors.pass(2000);
  mirrors.assertTexts({ "a/trips/rome/2.txt": "saved" });
});

test("a staged folder does not replace one that gets a file at the last moment", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  using _ = beforeRename(() => owner.save({ "b/new/mine.txt": "mine" }));
  owner.save(manyTexts("a/new", count));
  await mirrors.pass(2000);
  await mirrors.pass(2000);
  mirrors.assertTexts({ ...manyTexts("b/new", count), "a/new/mine.txt": "mine", "b/new/mine.txt": "mine" });
  assertEquals(stagedIn(owner), []);
});

test("a staged folder does not replace a file that gets its name at the last moment", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  let renames = 0;
  using _ = beforeRename(() => renames++ === 0 && owner.save({ "b/new": "mine" }));
  owner.save(manyTexts("a/new", count));
  await mirrors.pass(2000);
  const files = [...Deno.readDirSync(owner.path("b"))].filter(({ isFile }) => isFile);
  assertEquals(files.map(({ name }) => Deno.readTextFileSync(owner.path(`b/${name}`))), ["mine"]);
  assertEquals(stagedIn(owner), []);
});

test("a new folder in a shared one inherits its setgid bit", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  Deno.chmodSync(owner.path("b"), 0o2755);
  owner.save(manyTexts("a/new", count));
  await mirrors.pass(2000);
  mirrors.assertTexts(manyTexts("b/new", count));
  assert((Deno.statSync(owner.path("b/new")).mode ?? 0) & 0o2000);
});

test("a start removes the staged folders that a crash has left, and gets their files", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await mirrors.b.stop();
  owner.save({ ...manyTexts("a/new", count), ...manyTexts("b/.ring/new/left", 3) });
  await mirrors.pass(2000);
  await mirrors.b.start(0);
  await mirrors.pass(2000);
  mirrors.assertTexts(manyTexts("b/new", count));
  assertEquals(stagedIn(owner), []);
});
