/** Disk errors: how they are classified, and how a store handles them. */
import { constants } from "node:os";
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { attempt, isTooManyOpenFiles, openError } from "../../../lib/storage/system/disk_error.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { BodyDamagedError, StoreFailedError } from "../../../lib/storage/store.ts";
import { replaceMethod } from "../../server/double.ts";
import { needs } from "../../support/permission.ts";
import { testInDirectory } from "../in_directory.ts";
import { bytesOf, inline, readAll, upload } from "../sample.ts";
import { canTrace } from "../system_calls.ts";

/** Creates an error for which Deno has no name, only the number in its message. */
function unnamed(name: keyof typeof constants.errno): Error {
  return new Error(`It went wrong (os error ${constants.errno[name]}): write 'a'`);
}

function named(code: string, errcode?: number): Error {
  return Object.assign(new Error("It went wrong"), { code, errcode });
}

const errors: readonly { what: string; error: Error; becomes: string; says?: string }[] = [
  { what: "a full disk", error: named("ENOSPC"), becomes: "StoreFullError", says: "the disk is full" },
  { what: "a used up quota", error: unnamed("EDQUOT"), becomes: "StoreFullError", says: "the disk is full" },
  { what: "a disk that SQLite finds full", error: sqlite(13), becomes: "StoreFullError" },
  { what: "a quota that SQLite exceeds", error: sqlite(778), becomes: "StoreFullError" },
  { what: "a quota that keeps SQLite from shortening a file", error: sqlite(1546), becomes: "StoreFullError" },
  {
    what: "a file that is too large",
    error: unnamed("EFBIG"),
    becomes: "FileTooLargeError",
    says: "too large for the file system",
  },
  {
    what: "a network disk that is not reachable",
    error: unnamed("ESTALE"),
    becomes: "StoreFailedError",
    says: "start the server again when the disk is back",
  },
  { what: "a read-only disk", error: unnamed("EROFS"), becomes: "StoreFailedError", says: "the disk is read-only" },
  { what: "a device that was removed", error: unnamed("ENXIO"), becomes: "StoreFailedError" },
  { what: "a disk that cannot write", error: named("EIO"), becomes: "StoreFailedError" },
  { what: "a failed sync in SQLite", error: sqlite(1034), becomes: "StoreFailedError" },
  { what: "a bug", error: new Error("bug"), becomes: "Error" },
];

function sqlite(errcode: number): Error {
  return named("ERR_SQLITE_ERROR", errcode);
}

for (const { what, error, becomes, says = "" } of errors) {
  Deno.test(`attempt() converts the error of ${what} to a ${becomes}`, () => {
    const thrown = assertThrows(() =>
      attempt("write a body", () => {
        throw error;
      })
    );
    assertEquals(thrown.name, becomes);
    assert(thrown.message.includes(says), thrown.message);
  });
}

Deno.test("isTooManyOpenFiles() recognises too many open files, in the process and on the machine", () => {
  for (const error of [named("EMFILE"), unnamed("EMFILE"), unnamed("ENFILE")]) {
    assert(isTooManyOpenFiles(error), error.message);
  }
  assertEquals(isTooManyOpenFiles(unnamed("EDQUOT")), false);
});

Deno.test("openError() explains why a store cannot be opened", () => {
  const reasons = [["EDQUOT", "the disk is full"], ["ESTALE", "the disk can no longer be reached"]] as const;
  for (const [name, reason] of reasons) {
    const error = openError("data", unnamed(name));
    assert(error instanceof Error && error.name === "StoreOpenError");
    assert(error.message.startsWith(`Cannot open the data folder "data": ${reason}`), error.message);
  }
});

Deno.test("openError() says how to repair the owner of a data folder", () => {
  const error = openError("data", new Deno.errors.PermissionDenied());
  assert(error instanceof Error && error.message.includes("chown -R"), String(error));
});

testInDirectory("DiskStore treats an unreadable body as damaged", async (directory) => {
  const store = openDiskStore(directory);
  try {
    const sha256 = await upload(store, bytesOf(100_000));
    using _ = replaceMethod(Deno.FsFile.prototype, "read", () => () => Promise.reject(named("EIO")));
    await assertRejects(() => readAll(store.openBody(sha256)), BodyDamagedError, "cannot read it");
  } finally {
    store.close();
  }
});

testInDirectory("DiskStore refuses files above the file size limit, and loses nothing", async (directory) => {
  // The limit is in blocks of 512 bytes. The process ignores the signal XFSZ, which would otherwise end it.
  const limit = 'trap "" XFSZ; ulimit -f 24576; exec "$@"';
  const { success, stderr } = await run("large_file_child", directory, ["sh", "-c", limit, "sh"]);
  assert(success, stderr);
}, { ignore: needs("run").ignore || Deno.build.os !== "linux" });

testInDirectory("DiskStore reports a checkpoint that cannot be made durable", async (directory) => {
  openDiskStore(directory).close();
  const only = ["-P", `${directory}/ring.db`, "-e", "inject=fsync,fdatasync:error=EIO"];
  const strace = ["strace", "-f", "-o", "/dev/null", ...only];
  const { stdout } = await run("database/checkpoint_child", directory, strace);
  assertEquals(stdout, "StoreFailedError: Cannot copy the log into the database: disk I/O error (SQLite 1034)\n");
}, { ignore: needs("run").ignore || !await canTrace() });

testInDirectory("DiskStore loses nothing when the disk fails while the log is copied", async (directory) => {
  openDiskStore(directory).close();
  const before = Deno.readFileSync(`${directory}/ring.db`);
  const store = openDiskStore(directory, { copyBytes: 1 });
  try {
    let syncs = 0;
    using _ = replaceMethod(Deno.FsFile.prototype, "syncData", (sync) =>
      function (this: Deno.FsFile) {
        // The first sync is that of the log, the second one that of the database file after the log was copied.
        return ++syncs === 2 ? Promise.reject(named("EIO")) : sync.call(this);
      });
    store.write([inline("a", { body: bytesOf(10) })]);
    await store.sync();
    await store.whenWritable();
    assertEquals(syncs, 2);
    for (const name of ["b", "c"]) {
      const write = () => store.write([inline(name, { body: bytesOf(10) })]);
      assertThrows(write, StoreFailedError, "Cannot copy the log into the database: It went wrong");
    }
  } finally {
    assertThrows(() => store.close(), StoreFailedError);
  }
  // Simulates that the disk has lost the copied pages.
  Deno.writeFileSync(`${directory}/ring.db`, before);
  const again = openDiskStore(directory);
  assertEquals(again.scan({ limit: 9, tombstones: true }).map(({ name }) => name), ["a"]);
  again.close();
});

/** Runs a program of these tests on the store in a directory, as an argument of the given command. */
async function run(
  child: string,
  directory: string,
  [command = "", ...before]: readonly string[],
): Promise<{ success: boolean; stdout: string; stderr: string }> {
  const { success, stdout, stderr } = await new Deno.Command(command, {
    args: [...[...before, Deno.execPath(), "run", "--quiet", "--no-prompt"], ...[
      "--allow-read",
      "--allow-write",
      import.meta.resolve(`../${child}.ts`),
      directory,
    ]],
  }).output();
  const [out = "", errors = ""] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  return { success, stdout: out, stderr: errors };
}
