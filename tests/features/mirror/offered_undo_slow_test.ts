/** A mirror offers an undo only for what has deleted or replaced something. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { RingError } from "../../../lib/client/ring_error.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { manyTexts, PlayedMirrors } from "./played_mirrors.ts";

testWithoutSite("new files get no undo, and an undo that would delete some says so", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const summaryOf = async (texts: Readonly<Record<string, string | undefined>>) => {
    owner.save(texts);
    await mirrors.pass(5000);
    return mirrors.a.takeLines().flatMap((line) => /\d+ put, .*?(?= \w{10}$|$)/.exec(line) ?? []);
  };
  assertEquals(await summaryOf(manyTexts("a", 3)), ["3 put, 0 deleted in the ring"]);
  assertEquals(await summaryOf({ "a/0.txt": "a", "a/1.txt": "b" }), [
    "2 put, 0 deleted in the ring; to undo this: ring undo",
  ]);
  assertEquals(await summaryOf({ "a/0.txt": "c", ...manyTexts("a/new", 9) }), [
    "10 put, 0 deleted in the ring; to undo this, and delete 9 new files everywhere: ring undo",
  ]);
});

testWithoutSite("a first upload gets no undo, also if it wins a conflict", async (owner) => {
  await owner.send({ method: "PUT", target: "/0.txt", body: "theirs" });
  owner.save(manyTexts("a", 3));
  for (const name of Object.keys(manyTexts("a", 3))) {
    Deno.utimeSync(owner.path(name), new Date(), Date.now() / 1000 + 60);
  }
  const output = await owner.mirrorOnce("~/a --to /");
  assertEquals(output.match(/Conflict|\d put, .*/g), ["Conflict", "3 put, 0 deleted in the ring"]);
});

testWithoutSite(
  "an undo without an ID says that the undo of a first upload would delete the originals",
  async (owner) => {
    owner.save({ "a/photo.jpg": "original" });
    await owner.mirrorOnce("~/a --to /");
    const { message } = await assertRejects(() => owner.run("undo"), RingError);
    assertMatch(
      message,
      /would delete the files that the mirror has added, in every mirrored folder, including the originals/,
    );
    const [, id] = /`ring undo (\w+)`/.exec(message) ?? [];
    assertEquals([(await owner.run(`undo ${id}`)).exitCode, await owner.names()], [0, []]);
  },
);

testWithoutSite("the logs that go when a database is closed get no undo", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/x.db": "old", "a/x.db-wal": "log", "a/x.db-shm": "index" });
  await mirrors.pass(5000);
  owner.save({ "a/x.db": "closed", "a/x.db-wal": undefined, "a/x.db-shm": undefined });
  await mirrors.pass(30_000);
  assertEquals([await owner.names(), mirrors.a.output.match(/.*ring undo.*/g)], [["x.db"], null]);
});

testWithoutSite("a mirror with a key leaves the undo to the owner", async (owner) => {
  owner.save({ key: await owner.addKey({ name: "ada", read: ["ada/"], write: ["ada/"] }), ...manyTexts("a", 2) });
  owner.secretFile = owner.path("key");
  await owner.mirrorOnce("~/a --to ada/");
  owner.save({ "a/0.txt": "new", "a/1.txt": "newer" });
  assertMatch(await owner.mirrorOnce("~/a"), /to undo this: ask the ring's owner to run ring undo \w+/);
});
