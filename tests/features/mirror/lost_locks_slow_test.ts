/** A database never meets the logs of another one, also if its program has lost its lock. These are real databases. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { readableNames } from "../../../lib/runtime/system/files.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { PlayedMirrors } from "./played_mirrors.ts";
import { crashIn, openAndAdd, rowsIn } from "./real_databases.ts";

interface Program extends AsyncDisposable {
  run(sql: string): Promise<void>;
}

/** Starts `database_child.ts` with the database of a folder. Disposal closes the database. */
function startProgram(owner: Owner, folder = "a"): Program {
  const args = ["run", "--no-config", "-RW", import.meta.resolve("./database_child.ts"), owner.path(`${folder}/x.db`)];
  const child = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped" }).spawn();
  const [input, output] = [child.stdin.getWriter(), child.stdout.getReader()];
  return {
    async run(sql) {
      await input.write(new TextEncoder().encode(sql));
      assert(!(await output.read()).done, `${sql} has failed`);
    },
    async [Symbol.asyncDispose]() {
      await input.close();
      await child.status;
      await output.cancel();
    },
  };
}

function insert(row: string): string {
  return `INSERT INTO t VALUES ('${row}')`;
}

async function type(owner: Owner, line: string): Promise<void> {
  const { exitCode, output } = await owner.run(line);
  assertEquals(exitCode, 0, output);
}

function uploadOther(owner: Owner): Promise<void> {
  openAndAdd(owner, ".", { row: "other" }).close();
  return type(owner, "put ~/x.db --as x.db");
}

function countAside(owner: Owner, folder: string): number {
  return readableNames(owner.path(`${folder}/.ring/databases`)).length;
}

/** The changes of a database with the rows 1 and 2, and the databases that the ring has afterwards. */
const changes: Readonly<Record<string, [change: (owner: Owner, stack: DisposableStack) => unknown, ...string[]]>> = {
  "changed elsewhere": [(owner) => openAndAdd(owner, "b", { row: "b" }).close(), "x.db: 1 2 b"],
  "open elsewhere": [(owner, stack) => stack.use(openAndAdd(owner, "b", { row: "b" })), "x.db: 1 2 b"],
  "replaced by an upload": [uploadOther, "x.db: other"],
  "deleted": [(owner) => type(owner, "delete x.db")],
  "renamed": [(owner) => {
    for (const end of ["", "-wal", "-shm"]) Deno.renameSync(owner.path(`b/x.db${end}`), owner.path(`b/y.db${end}`));
  }, "y.db: 1 2"],
};

for (const [how, [change, ...shared]] of Object.entries(changes)) {
  testAsOwner(`a program without a lock keeps its rows if its database is ${how}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    using stack = new DisposableStack();
    openAndAdd(owner, "a", { row: "1" }).close();
    {
      await using program = startProgram(owner);
      await program.run(insert("2"));
      await mirrors.pass(12_000);
      await change(owner, stack);
      await mirrors.pass(60_000);
      assertEquals(rowsIn(owner, "a"), shared);
      await program.run(insert("3"));
      await mirrors.pass(6000);
      assertMatch(mirrors.a.output, /Conflict in the database x\.db: .* that program uses x \(conflict/);
      await program.run(`PRAGMA wal_checkpoint; ${insert("4")}`);
    }
    await mirrors.pass(30_000);
    for (const name of ["a", "b"]) assertEquals(rowsIn(owner, name), ["x (conflict).db: 1 2 3 4", ...shared]);
    assertEquals([mirrors.a.stuckNames, countAside(owner, "a"), countAside(owner, "b")], [[], 0, 0]);
  });

  testAsOwner(`the database of a crashed program follows without a conflict if it is ${how}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    using stack = new DisposableStack();
    openAndAdd(owner, "a", { row: "1" }).close();
    crashIn(owner, "a", { row: "2" });
    await mirrors.pass(12_000);
    await change(owner, stack);
    await mirrors.pass(60_000);
    assertEquals([rowsIn(owner, "a"), rowsIn(owner, "b"), countAside(owner, "a")], [shared, shared, 1]);
    assert(mirrors.a.isCurrent && mirrors.b.isCurrent);
  });
}

for (
  const [how, { ignored = "", sql = "" }] of Object.entries<{ ignored?: string; sql?: string }>({
    "has only read": {},
    "has ignored logs": { ignored: "*-wal\n*-shm\n" },
    "locks exclusively": { sql: "PRAGMA locking_mode = EXCLUSIVE;" },
  })
) {
  testAsOwner(`a program that ${how} keeps the rows that it writes while its mirror is off`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    owner.save({ "a/.ringignore": ignored });
    openAndAdd(owner, "a", { row: "1" }).close();
    {
      await using program = startProgram(owner);
      await program.run(`${sql} SELECT * FROM t`);
      await mirrors.pass(12_000);
      await uploadOther(owner);
      await mirrors.pass(30_000);
      await mirrors.a.stop({ isKilled: true });
      await program.run(insert("2"));
    }
    await mirrors.a.start(0);
    await mirrors.pass(12_000);
    assertEquals(rowsIn(owner, "a"), ["x (conflict).db: 1 2", "x.db: other"]);
  });
}

testAsOwner("a database without a lock stays open in a renamed folder, and outlasts a deleted one", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  Deno.mkdirSync(owner.path("a/d"));
  openAndAdd(owner, "a/d", { row: "1" }).close();
  await using program = startProgram(owner, "a/d");
  await program.run(insert("2"));
  await mirrors.pass(12_000);
  Deno.renameSync(owner.path("b/d"), owner.path("b/e"));
  await mirrors.pass(30_000);
  await program.run(insert("3"));
  await mirrors.pass(30_000);
  assertEquals(rowsIn(owner, "b/e"), ["x.db: 1 2 3"]);
  owner.save({ "b/other.txt": "stays", "b/e": undefined });
  await mirrors.pass(60_000);
  await program.run(insert("4"));
  await mirrors.pass(12_000);
  assertEquals(rowsIn(owner, "a/e"), ["x (conflict).db: 1 2 3 4"]);
});

testAsOwner("a database that cannot be copied stays as it is, and follows later", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  crashIn(owner, "a", { row: "1" });
  await mirrors.pass(12_000);
  {
    const full = Object.assign(new Error("No space left on device (os error 28)"), { code: "ENOSPC" });
    using _ = replaceMethod(Deno, "copyFile", () => () => Promise.reject(full));
    openAndAdd(owner, "b", { row: "2" }).close();
    await mirrors.pass(30_000);
    assertEquals([rowsIn(owner, "a"), mirrors.a.stuckNames, countAside(owner, "a")], [["x.db: 1"], ["x.db"], 0]);
  }
  await mirrors.pass(90_000);
  assertEquals([rowsIn(owner, "a"), mirrors.a.stuckNames], [["x.db: 1 2"], []]);
});

testAsOwner("a log that is uploaded before its database stays", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  crashIn(owner, "c", { row: "1" });
  for (const name of ["x.db-wal", "x.db"]) {
    await type(owner, `put ~/c/${name} --as ${name}`);
    await mirrors.pass(12_000);
  }
  assertEquals(rowsIn(owner, "a"), ["x.db: 1"]);
});

testAsOwner("a restore brings back the log that an upload has ended", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  crashIn(owner, "a", { row: "1" });
  await mirrors.pass(12_000);
  const before = new Date().toISOString();
  await uploadOther(owner);
  await mirrors.pass(60_000);
  assertEquals((await owner.names()).includes("x.db-wal"), false);
  await type(owner, `restore x.db --at ${before}`);
  await mirrors.pass(30_000);
  assertEquals([rowsIn(owner, "a"), rowsIn(owner, "b")], [["x.db: 1"], ["x.db: 1"]]);
});
