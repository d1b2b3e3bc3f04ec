/** A file that does not fit is not downloaded. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { testAsOwner } from "../../../cli/owner.ts";
import { useSmallDisk } from "../../../histories/mirrors/small_disk.ts";
import { folderTexts } from "../folder_texts.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

testAsOwner("files wait for room with one line, while others go on", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { b } = mirrors;
  const films = { "a/1.mp4": "1".repeat(409_600), "a/2.mp4": "2".repeat(409_600) };
  {
    using _ = useSmallDisk(b.folder.root, 119_200);
    owner.save({ ...films, "a/note": "small" });
    for (const text of ["1", "2"]) {
      await mirrors.pass(200_000);
      owner.save({ "b/saved": text.repeat(5000) });
    }
    mirrors.assertTexts({ "b/note": "small", "b/1.mp4": undefined, "a/saved": "1".repeat(5000) });
    assertEquals(b.stuckNames.sort(), ["1.mp4", "2.mp4"]);
    assertEquals(b.output.match(/Cannot get/g)?.length, 1, b.output);
    assertMatch(b.output, /mp4 and 1 other file: .* about 700 kB are missing.*\.ringignore/);
    owner.save({ "b/.ringignore": "2.mp4" });
    await mirrors.pass(200_000);
    assertEquals(b.stuckNames, ["1.mp4"]);
  }
  await mirrors.pass(200_000);
  mirrors.assertTexts({ "b/1.mp4": films["a/1.mp4"] });
  assert(b.isCurrent);
});

testAsOwner("a log waits with its database, and a move needs no room", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const film = "film".repeat(50_000);
  owner.save({ "a/x.db": "old", "a/film": film });
  await mirrors.pass(1000);
  using _ = useSmallDisk(mirrors.b.folder.root, 50_000);
  owner.save({ "a/x.db": "new".repeat(50_000), "a/x.db-wal": "log" });
  Deno.renameSync(owner.path("a/film"), owner.path("a/moved"));
  await mirrors.pass(200_000);
  mirrors.assertTexts({ "b/x.db": "old", "b/x.db-wal": undefined, "b/moved": film });
});

testAsOwner("downloads leave room for the state", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  using _ = useSmallDisk(mirrors.b.folder.root, 409_000);
  owner.save({ "a/film": "1".repeat(409_600) });
  await mirrors.pass(1000);
  mirrors.assertTexts({ "b/film": undefined });
});

testAsOwner("a disk that does not tell its room gets all files", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  using _ = useSmallDisk(mirrors.b.folder.root, undefined);
  owner.save({ "a/note": "text" });
  await mirrors.pass(1000);
  mirrors.assertTexts({ "b/note": "text" });
});

const film = "film".repeat(100_000);

const conflicts = {
  "the ring's file": { older: "a/x/1", texts: { "a/x/1": film, "b/x/1": "mine" } },
  "the local file": { older: "b/x/1", texts: { "a/x/1": "yours", "b/x/1": film } },
  "a file in a renamed folder": { older: "a/x/1", texts: { "a/x/1": film, "b/y/1": "mine" } },
  "a file with a folder's name": { older: "a/z", texts: { "a/z": film, "b/z/1": "mine" } },
};

for (const [loser, { older, texts }] of Object.entries(conflicts)) {
  testAsOwner(`the conflict copy of ${loser} waits for room`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
    const { b } = mirrors;
    const copies = () => Object.entries(folderTexts(owner, "b")).filter(([name]) => name.includes("conflict"));
    owner.save({ "b/x/1": "first", "b/x/2": "second" });
    await mirrors.pass(1000);
    await b.stop();
    if ("b/y/1" in texts) Deno.renameSync(owner.path("b/x"), owner.path("b/y"));
    owner.save(texts);
    Deno.utimeSync(owner.path(older), 1e9, 1e9);
    await mirrors.pass(1000);
    {
      using _ = useSmallDisk(b.folder.root, 100_000);
      await b.start(0);
      await mirrors.pass(12_000);
      assertEquals(copies().length, 0);
      assertMatch(b.output, /about 3\d0 kB are missing/);
    }
    await mirrors.pass(30_000);
    assertEquals(copies().map(([, text]) => text === film), [true]);
    assert(b.isCurrent, b.output);
  });
}

testAsOwner("the missing room includes the reserve", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "b/.ringignore": "full", "b/full": "1".repeat(3_000_000) });
  using _ = useSmallDisk(mirrors.b.folder.root, -20_000);
  owner.save({ "a/note": "text" });
  await mirrors.pass(3000);
  assertMatch(mirrors.b.output, /about 24 kB are missing/);
});
