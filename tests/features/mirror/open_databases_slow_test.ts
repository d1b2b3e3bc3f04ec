/** A mirror changes no database that a program has open. These are real ones. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import type { DatabaseSync } from "node:sqlite";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { testWithoutSite } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { PlayedMirrors } from "./played_mirrors.ts";
import { crashIn, openAndAdd, rowsIn } from "./real_databases.ts";

/** The events between the opening of a database at `a`, and its change at `b`. */
const interludes: Readonly<Record<string, (mirrors: PlayedMirrors) => Promise<void>>> = {
  "nothing else happens": () => Promise.resolve(),
  "the mirror is killed": async ({ a }) => {
    await a.stop({ isKilled: true });
    await a.start(0);
  },
  "the state is lost": async ({ a }) => {
    await a.stop();
    a.folder.remove(".ring/");
    await a.start(0);
  },
};

for (const [interlude, play] of Object.entries(interludes)) {
  testWithoutSite(`an open database waits, and keeps its later commits, if ${interlude}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const { a } = mirrors;
    {
      using database = openAndAdd(owner, "a", { row: "monday" });
      await mirrors.pass(12_000);
      await play(mirrors);
      await mirrors.pass(12_000);
      openAndAdd(owner, "b", { row: "tuesday" }).close();
      owner.save({ "b/other.txt": "goes on" });
      Deno.mkdirSync(owner.path("a/empty"));
      await mirrors.pass(300_000);
      assertMatch(a.output, /^.*x\.db has changed in the ring, and waits until the program .* closes it$/m);
      assertEquals(a.stuckNames, ["x.db"]);
      mirrors.assertTexts({ "a/other.txt": "goes on" });
      assertEquals(mirrors.b.folder.typeOf("empty"), "folder");
      database.exec("INSERT INTO t VALUES ('wednesday')");
    }
    await mirrors.pass(4000);
    assertEquals(rowsIn(owner, "a"), ["x (conflict).db: monday wednesday", "x.db: monday tuesday"]);
    assert(a.isCurrent);
  });
}

for (const how of ["its mirror runs", "its mirror is off", "its logs are ignored"]) {
  testWithoutSite(`a stale database does not win by being closed, if ${how}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const { a } = mirrors;
    if (how.endsWith("ignored")) owner.save({ "a/.ringignore": "*-wal\n*-shm\n" });
    openAndAdd(owner, "a", { row: "sunday" }).close();
    {
      using _ = openAndAdd(owner, "a", { row: "monday" });
      await mirrors.pass(12_000);
      openAndAdd(owner, "b", { row: "tuesday" }).close();
      await mirrors.pass(30_000);
      if (how.endsWith("off")) await a.stop();
    }
    Deno.utimeSync(owner.path("a/x.db"), new Date(), Date.now() / 1000 + 60);
    if (!a.isRunning) await a.start(0);
    await mirrors.pass(30_000);
    const shared = `x.db: sunday ${how.endsWith("ignored") ? "" : "monday "}tuesday`;
    assertEquals(rowsIn(owner, "a"), ["x (conflict).db: sunday monday", shared]);
    assertEquals(rowsIn(owner, "b"), [shared]);
    assertMatch(a.output, /Conflict in the database x\.db: the ring's version stays/);
  });
}

for (const others of [{}, { "a/d/other.txt": "other" }]) {
  const what = `a folder with an open database and ${Object.keys(others).length} other files`;
  testWithoutSite(`${what} is renamed as a whole, and the database stays open`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const { a, b } = mirrors;
    Deno.mkdirSync(owner.path("a/d"));
    owner.save(others);
    using database = openAndAdd(owner, "a/d", { row: "monday" });
    await mirrors.pass(12_000);
    Deno.renameSync(owner.path("b/d"), owner.path("b/e"));
    await mirrors.pass(30_000);
    assertEquals([a.folder.typeOf("d"), a.stuckNames, /waits until/.test(a.output)], [undefined, [], false]);
    assertEquals((await owner.run("delete e/x.db")).exitCode, 0);
    await mirrors.pass(30_000);
    assertEquals(a.stuckNames, ["e/x.db"]);
    assertEquals((await owner.run("undo")).exitCode, 0);
    await mirrors.pass(200_000);
    database.exec("INSERT INTO t VALUES ('tuesday')");
    await mirrors.pass(30_000);
    assertEquals([rowsIn(owner, "b/e"), b.folder.typeOf("d")], [["x.db: monday tuesday"], undefined]);
  });
}

testWithoutSite("an open database that is renamed elsewhere keeps its later rows in a conflict copy", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { a } = mirrors;
  {
    using database = openAndAdd(owner, "a", { row: "monday" });
    await mirrors.pass(12_000);
    for (const end of ["", "-wal", "-shm"]) Deno.renameSync(owner.path(`b/x.db${end}`), owner.path(`b/y.db${end}`));
    await mirrors.pass(30_000);
    assertEquals([rowsIn(owner, "a"), a.stuckNames], [["x.db: monday", "y.db: monday"], ["x.db"]]);
    assertMatch(a.output, /x\.db was deleted or renamed in the ring, and waits/);
    database.exec("INSERT INTO t VALUES ('tuesday'); PRAGMA wal_checkpoint");
    await mirrors.pass(200_000);
    assertEquals(a.stuckNames, ["x.db"]);
    database.exec("INSERT INTO t VALUES ('wednesday')");
  }
  await mirrors.pass(30_000);
  assertEquals(rowsIn(owner, "a"), ["x (conflict).db: monday tuesday wednesday", "y.db: monday"]);
  assertMatch(a.output, /Conflict in the database x\.db: it was deleted or renamed in the ring\. Yours is kept/);
  assert(a.isCurrent);
});

testWithoutSite("logs that the mirror has downloaded hold nothing back, until a program opens them", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { b } = mirrors;
  using first = openAndAdd(owner, "a", { row: "1" });
  await mirrors.pass(12_000);
  await b.stop();
  first.exec("INSERT INTO t VALUES ('2')");
  await b.start(0);
  await mirrors.pass(12_000);
  assertEquals([rowsIn(owner, "b"), b.stuckNames], [["x.db: 1 2"], []]);
  using second = openSqlite(owner.path("b/x.db"));
  second.exec("SELECT * FROM t");
  await mirrors.pass(12_000);
  assertEquals((await owner.run("delete x.db")).exitCode, 0);
  await mirrors.pass(30_000);
  assertEquals([rowsIn(owner, "b"), b.stuckNames], [["x.db: 1 2"], ["x.db"]]);
});

for (const mode of ["WAL", "DELETE", "TRUNCATE", "PERSIST", "MEMORY", "OFF"]) {
  testWithoutSite(`with the journal mode ${mode}, a closed database follows, and a locked one waits`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const { a } = mirrors;
    crashIn(owner, "a", { row: "monday", mode });
    await mirrors.pass(12_000);
    openAndAdd(owner, "b", { row: "tuesday", mode }).close();
    await mirrors.pass(12_000);
    assertEquals([rowsIn(owner, "a"), a.stuckNames, a.folder.replaced], [["x.db: monday tuesday"], [], []]);
    {
      using database = openSqlite(owner.path("a/x.db"));
      database.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = ${mode}; SELECT * FROM t`);
      await mirrors.pass(12_000);
      const before = a.folder.copy().get("x.db");
      openAndAdd(owner, "b", { row: "wednesday", mode }).close();
      await mirrors.pass(12_000);
      assertEquals([a.folder.copy().get("x.db"), a.stuckNames], [before, ["x.db"]]);
    }
    await mirrors.pass(90_000);
    assertEquals([rowsIn(owner, "a"), a.stuckNames], [["x.db: monday tuesday wednesday"], []]);
  });
}

for (const isOff of [false, true]) {
  testWithoutSite(
    `the logs of a read-only query hold nothing back${isOff ? ", also if unsent" : ""}`,
    async (owner) => {
      await using mirrors = await PlayedMirrors.start(owner);
      const { a } = mirrors;
      openAndAdd(owner, "a", { row: "monday" }).close();
      await mirrors.pass(12_000);
      if (isOff) await a.stop();
      {
        using database = openSqlite(owner.path("a/x.db"), { readOnly: true });
        database.exec("SELECT * FROM t");
      }
      assertEquals(a.folder.typeOf("x.db-shm"), "file");
      await mirrors.pass(12_000);
      using _ = openAndAdd(owner, "b", { row: "tuesday" });
      await mirrors.pass(12_000);
      if (isOff) await a.start(0);
      await mirrors.pass(12_000);
      assertEquals([rowsIn(owner, "a"), a.stuckNames, /Conflict/.test(a.output)], [
        ["x.db: monday tuesday"],
        [],
        false,
      ]);
    },
  );
}

for (const lines of ["", "*-wal\n*-shm\n"]) {
  testWithoutSite(`a closed database with an ${lines ? "ignored" : "unsent"} log is a conflict`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    owner.save({ "a/.ringignore": lines });
    openAndAdd(owner, "a", { row: "sunday" }).close();
    await mirrors.pass(12_000);
    await mirrors.a.stop();
    crashIn(owner, "a", { row: "monday" });
    openAndAdd(owner, "b", { row: "tuesday" }).close();
    await mirrors.pass(12_000);
    await mirrors.a.start(0);
    await mirrors.pass(12_000);
    assertEquals(rowsIn(owner, "a"), ["x (conflict).db: sunday monday", "x.db: sunday tuesday"]);
  });
}

testWithoutSite("a database that is only saved is not asked for its lock", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await mirrors.b.stop();
  const linked: unknown[] = [];
  using _ = replaceMethod(Deno, "linkSync", () => (path) => void linked.push(path));
  for (const row of ["monday", "tuesday"]) {
    openAndAdd(owner, "a", { row }).close();
    await mirrors.pass(12_000);
  }
  assertEquals([linked, mirrors.a.output.match(/put x\.db /g)?.length], [[], 2]);
});

testWithoutSite("without hard links, the log that a crash has left is cleared as the mirror says", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  using _ = replaceMethod(Deno, "linkSync", () => () => {
    throw new Deno.errors.PermissionDenied();
  });
  crashIn(owner, "a", { row: "monday" });
  await mirrors.pass(12_000);
  openAndAdd(owner, "b", { row: "tuesday" }).close();
  await mirrors.pass(30_000);
  assertMatch(mirrors.a.output, /and waits .* sqlite3 \/\S+\/a\/x\.db \.tables/);
  {
    using database = openSqlite(owner.path("a/x.db"));
    database.exec("SELECT * FROM sqlite_schema");
  }
  await mirrors.pass(4000);
  assertEquals(rowsIn(owner, "a"), ["x (conflict).db: monday", "x.db: monday tuesday"]);
  assertEquals(mirrors.a.stuckNames, []);
});

testWithoutSite("a database that is opened during its download is not replaced", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { a } = mirrors;
  openAndAdd(owner, "a", { row: "monday" }).close();
  await mirrors.pass(12_000);
  openAndAdd(owner, "b", { row: "tuesday" }).close();
  {
    using stack = new DisposableStack();
    let database: DatabaseSync | undefined;
    a.handleAnswer = ({ type }) => {
      if (type === "GET") database ??= stack.use(openAndAdd(owner, "a", { row: "wednesday" }));
    };
    await mirrors.pass(30_000);
    database?.exec("INSERT INTO t VALUES ('thursday')");
  }
  await mirrors.pass(4000);
  assertEquals(rowsIn(owner, "a"), ["x (conflict).db: monday wednesday thursday", "x.db: monday tuesday"]);
});

for (const begin of ["BEGIN", "PRAGMA locking_mode = EXCLUSIVE"]) {
  testWithoutSite(`a database with a rollback journal is open after ${begin}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    {
      using database = openAndAdd(owner, "a", { row: "monday", mode: "DELETE" });
      database.exec(`${begin}; INSERT INTO t VALUES ('then')`);
      await mirrors.pass(12_000);
      openAndAdd(owner, "b", { row: "tuesday", mode: "DELETE" }).close();
      await mirrors.pass(30_000);
      assertEquals(mirrors.a.stuckNames, ["x.db"]);
      database.exec(`INSERT INTO t VALUES ('wednesday'); ${begin === "BEGIN" ? "COMMIT" : ""}`);
    }
    await mirrors.pass(4000);
    assert(rowsIn(owner, "a").includes("x (conflict).db: monday then wednesday"));
  });
}

testWithoutSite("an empty journal, and a person's file with such a name, hold nothing back", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  openAndAdd(owner, "a", { row: "monday", mode: "TRUNCATE" }).close();
  owner.save({ "a/travel": "old", "a/travel-journal": "Dear diary" });
  await mirrors.pass(12_000);
  openAndAdd(owner, "b", { row: "tuesday", mode: "TRUNCATE" }).close();
  owner.save({ "b/travel": "new" });
  await mirrors.pass(12_000);
  assertEquals(rowsIn(owner, "a"), ["x.db: monday tuesday"]);
  mirrors.assertTexts({ "a/travel": "new" });
});
