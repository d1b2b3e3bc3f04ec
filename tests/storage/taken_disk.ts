/**
 * Lets another program take every free byte of a store's disk, also each one that the store frees, in this process. From
 * then on, no transaction can be committed, and no file can grow.
 */
import fs from "node:fs";
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { replaceMethod } from "../server/double.ts";

/** The disk of the stores below a folder. Create it before they are opened. */
export class TakenDisk implements Disposable {
  /** How many more transactions fit; the disk is full at 0. */
  commitsLeft = Infinity;
  /** Whether even the bytes that a file has cannot be overwritten then, as with copy-on-write. */
  copiesOnWrite = false;
  readonly #folder: string;
  readonly #replaced = new DisposableStack();

  constructor(folder: string) {
    this.#folder = folder;
    const limit = this.#limitStatement.bind(this);
    this.#replaced.use(
      replaceMethod(DatabaseSync.prototype, "prepare", (prepare) =>
        function (this: DatabaseSync, sql) {
          return limit(prepare.call(this, sql), { database: this, prepare: prepare.bind(this) });
        }),
    );
    this.#replaced.use(
      replaceMethod(Deno, "openSync", (open) => (path, how) => this.#limitFile(open(path, how), path)),
    );
    this.#replaced.use(replaceMethod(Deno, "writeTextFileSync", (write) => (path, ...rest) => {
      if (this.#isFull(path)) throw noSpace();
      write(path, ...rest);
    }));
    const disks: { statfsSync(path: string): fs.StatsFs } = fs;
    this.#replaced.use(replaceMethod(disks, "statfsSync", (statfs) => (path) => ({
      ...statfs(path),
      ...(this.#isFull(path) && { bavail: 0 }),
    })));
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
  }

  #isFull(path: string | URL): boolean {
    return this.commitsLeft === 0 && this.#has(path);
  }

  #has(path: string | URL): boolean {
    return `${path}/`.startsWith(`${this.#folder}/`);
  }

  #limitFile(file: Deno.FsFile, path: string | URL): Deno.FsFile {
    if (!this.#has(path)) return file;
    const write = file.writeSync.bind(file);
    file.writeSync = (bytes) => {
      const grows = () => file.seekSync(0, Deno.SeekMode.Current) + bytes.length > file.statSync().size;
      if (this.#isFull(path) && (this.copiesOnWrite || grows())) throw noSpace();
      return write(bytes);
    };
    file.write = (bytes) => Promise.try(() => file.writeSync(bytes));
    return file;
  }

  #limitStatement(
    statement: StatementSync,
    { database, prepare }: { database: DatabaseSync; prepare: (sql: string) => StatementSync },
  ): StatementSync {
    const [sql, path] = [statement.sourceSQL, database.location() ?? ""];
    if (!this.#has(path)) return statement;
    const countChanges = () => prepare("SELECT total_changes() AS count").get()?.count;
    const [run, all] = [statement.run.bind(statement), statement.all.bind(statement)];
    if (sql.startsWith("BEGIN")) statement.run = () => (changesAtBegin.set(database, countChanges()), run());
    if (sql === "COMMIT") {
      statement.run = () => {
        if (countChanges() === changesAtBegin.get(database)) return run();
        if (this.commitsLeft === 0) throw databaseFull();
        this.commitsLeft--;
        return run();
      };
    }
    if (sql.includes("incremental_vacuum")) {
      statement.all = () => {
        if (this.commitsLeft === 0) throw databaseFull();
        return all();
      };
    }
    return statement;
  }
}

/** A transaction that changes nothing needs no space. */
const changesAtBegin = new WeakMap<DatabaseSync, unknown>();

function noSpace(): Error {
  return Object.assign(new Error("No space left on device"), { code: "ENOSPC" });
}

function databaseFull(): Error {
  return Object.assign(new Error("database or disk is full"), { code: "ERR_SQLITE_ERROR", errcode: 13 });
}
