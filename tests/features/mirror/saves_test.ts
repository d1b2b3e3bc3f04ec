/** A mirror takes no save back. */
import { assertEquals, assertMatch } from "@std/assert";
import { withDatabaseLogs } from "../../../lib/features/mirror/databases/database_logs.ts";
import { isDamaged } from "../../../lib/features/mirror/observe/doubted_files.ts";
import { testWithoutSite } from "../../cli/owner.ts";

Deno.test("a shorter file with its old date is damaged only if no program has changed it", () => {
  const before = { size: 100, modified: 1250, changed: 2000 };
  const cases = [
    // the new facts; damaged after a stop, and after a crash
    [{ size: 50 }, true, true],
    [{ size: 50, changed: 3000 }, false, false],
    [{ size: 50, modified: 2250 }, false, false],
    [{ size: 0, changed: 3000 }, true, true],
    [{ size: 0, modified: 3250, changed: 3000 }, false, true],
    [{ size: 200 }, false, false],
  ] as const;
  for (const [facts, ...expected] of cases) {
    const found = [false, true].map((wasInterrupted) => isDamaged({ ...before, ...facts }, { before, wasInterrupted }));
    assertEquals(found, expected, JSON.stringify(facts));
  }
});

testWithoutSite("a file that a program shortens without changing its date is sent", async (owner) => {
  const save = (text: string) => {
    owner.save({ photo: text });
    Deno.utimeSync(owner.path("photo"), new Date(), new Date(1_700_000_000_250));
    Deno.renameSync(owner.path("photo"), owner.path("a/photo.jpg"));
  };
  Deno.mkdirSync(owner.path("a"));
  save("place, picture");
  await using mirror = await owner.mirror("~/a --to /");
  save("picture");
  await mirror.says(/put photo\.jpg 7 B/);
  assertEquals(Deno.readTextFileSync(owner.path("a/photo.jpg")), "picture");
});

Deno.test("a database and its logs wait for each other, and a deleted log does not wait", () => {
  const synced = { sha256: "old", stamp: "1" };
  const cases = [
    // saved, deleted, waiting; due
    [["db"], ["db-wal", "db-shm", "x"], [], ["db", "db-wal", "db-shm"]],
    [[], ["db-journal"], ["db"], []],
    [["x"], ["db", "db-wal"], [], ["x"]],
    [["db", "x"], [], ["db-wal"], ["x"]],
    [["db-wal"], [], ["db"], []],
  ] as const;
  for (const [saved, deleted, waiting, expected] of cases) {
    const { due } = withDatabaseLogs({
      due: saved.map((name) => ({ name, synced, local: { sha256: "new", modified: 1 } })),
      gone: deleted.map((name) => ({ name, synced })),
    }, waiting.values());
    assertEquals(due.map(({ name }) => name), [...expected]);
  }
});

testWithoutSite("a closed database never meets its old log in another folder", async (owner) => {
  owner.save({ "a/x.db": "no rows", "a/x.db-wal": "10 rows" });
  await using _ = await owner.mirror("~/a --to /");
  await using b = await owner.mirror("~/b --to /");
  // In this order, a late event cannot make the database look complete while its log is still there.
  owner.save({ "a/x.db-wal": undefined, "a/x.db": "100 rows" });
  await b.says(/got x\.db 8 B/);
  assertMatch(b.output, /deleted x\.db-wal.*got x\.db 8 B/s);
});
