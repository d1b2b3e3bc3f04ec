/**
 * Transactions of the database, and its write-ahead log.
 *
 * SQLite can make each commit durable itself (`synchronous=FULL`), but then the whole process waits for the disk. A
 * waiting server does not pass messages on, so a write would be delayed by a disk sync at every hop of the ring.
 * Instead SQLite runs with `synchronous=NORMAL`:
 *
 * 1. A commit goes to the log, and can be read at once.
 * 2. `WriteAheadLog.sync` makes it durable, in the background, or directly if the disk is quick (`SyncPace`). Only then
 *    is it acknowledged. A crash before that loses the commit as if it had never been made.
 * 3. When the log has become long, it is copied into the database file (a checkpoint), so that SQLite can restart it
 *    from its beginning. Here, too, SQLite would wait 10 to 40 ms for the disk. So `copyIfLong` copies without a sync,
 *    and the database file is synced in the background.
 *
 * Nothing may be written before that sync has ended. Otherwise SQLite would overwrite the log, and a crash could lose
 * pages that are not yet in the database file on the disk. `whenWritable` waits for the sync without blocking; a write
 * that does not wait first blocks the process until the sync has ended.
 *
 * Source: SQLite, "Write-Ahead Logging", section 2.1, and `wal.c`; Linux, `fdatasync(2)`.
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { messageOf } from "../../runtime/errors.ts";
import { hasVisitors } from "../../runtime/turn.ts";
import { timeAction } from "../system/action_times.ts";
import { changeMark, ifFound } from "../system/data_directory.ts";
import { ifSpace } from "../system/disk_error.ts";
import { StoreFailedError } from "../store.ts";
import { prepareAll, type Prepared } from "./statements.ts";

/** The log is copied in the background when it has this many bytes. */
const copyBytesDefault = 4 * 1024 * 1024;

/** The log is copied earlier if that makes the database file grow by this many bytes. */
const copyGrowthBytes = 1.25 * 1024 * 1024;

/** How many of its `extraBytes` the log uses while visitors come: a copy blocks for about 2 ms for each MiB. */
const visitedExtraBytesMax = 32 * 1024 * 1024;

/**
 * The process may wait for a sync if syncs take less than this on average, in milliseconds. A flash disk takes 0.1 to
 * 0.5.
 */
const quickSyncMs = 1;

/**
 * The process waits only for syncs with at most this many writes. With more, many clients are writing, and the process
 * should read their next requests meanwhile.
 */
const fewWritesMax = 4;

/** The weight of the last sync in the moving average. */
const lastSyncWeight = 1 / 16;

/** The ending of a log that is kept for the next start. */
const keptEnding = "-kept";

/** Restores a log that was kept because it could not be copied or read. Called before the database is opened. */
export function restoreLog(path: string): void {
  ifFound(() => Deno.renameSync(`${path}${keptEnding}`, `${path}-wal`));
}

/**
 * Gives the log a second name (a hard link) while the database is opened, because SQLite deletes a log that it cannot
 * read. Returns a function that removes this name.
 */
export function keepLog(path: string): () => void {
  const [log, kept] = [`${path}-wal`, `${path}${keptEnding}`];
  try {
    if (Deno.statSync(log).size > 0) Deno.linkSync(log, kept);
  } catch (error) {
    // Some file systems have no hard links. On these, a damaged log is lost.
    if (!(error instanceof Error)) throw error;
  }
  return () => ifFound(() => Deno.removeSync(kept));
}

/**
 * Runs transactions. It uses prepared statements only: their errors have a code that distinguishes a full disk from a
 * broken one. Errors of `exec` have none.
 */
export class Transactions {
  readonly #database: DatabaseSync;
  readonly #log: WriteAheadLog | undefined;
  readonly #begin: StatementSync;
  readonly #commit: StatementSync;
  readonly #rollback: StatementSync;
  /** How many transactions have begun. */
  count = 0;

  /** If `log` is absent, the caller must make the transactions durable. */
  constructor(database: DatabaseSync, log?: WriteAheadLog) {
    this.#database = database;
    this.#log = log;
    this.#begin = database.prepare("BEGIN IMMEDIATE");
    this.#commit = database.prepare("COMMIT");
    this.#rollback = database.prepare("ROLLBACK");
  }

  /** Runs `body` in a transaction that is durable when this returns. */
  run<Result>(body: () => Result): Result {
    const result = this.commit(body);
    this.#log?.syncNow();
    return result;
  }

  /** Runs `body` in a transaction that is durable after the next sync. If `body` throws, nothing is changed. */
  commit<Result>(body: () => Result): Result {
    this.#log?.waitUntilWritable();
    this.count++;
    this.#begin.run();
    try {
      const result = body();
      this.#commit.run();
      return result;
    } catch (error) {
      // After a disk error SQLite has already rolled back, and another ROLLBACK would fail.
      if (this.#database.isTransaction) this.#rollback.run();
      throw error;
    }
  }
}

/**
 * Decides whether the process waits for a sync or runs it in another thread. On a quick disk, switching to the thread
 * and back takes as long as the sync itself, and costs more CPU time.
 */
export class SyncPace {
  /**
   * The average time of a sync, in milliseconds. It starts high, as a new process does not know yet whether the disk is
   * quick.
   */
  #averageMs = 10 * quickSyncMs;

  /** Whether to wait for a sync of so many writes. */
  isWorthWaiting(writes: number): boolean {
    return writes <= fewWritesMax && this.#averageMs < quickSyncMs;
  }

  /** Notes how long a sync took. */
  observe(milliseconds: number): void {
    this.#averageMs += lastSyncWeight * (milliseconds - this.#averageMs);
  }
}

/** Settings of a {@linkcode WriteAheadLog}. */
export interface WriteAheadLogOptions {
  readonly database: DatabaseSync;
  /** The log is copied in the background when it has this many bytes. */
  readonly copyBytes?: number | undefined;
}

const pragmas = {
  logState: "PRAGMA wal_checkpoint(NOOP)",
  copy: "PRAGMA wal_checkpoint(PASSIVE)",
  truncate: "PRAGMA wal_checkpoint(TRUNCATE)",
  pageCount: "PRAGMA page_count",
  withoutSync: "PRAGMA synchronous = OFF",
  withSync: "PRAGMA synchronous = NORMAL",
};

/** The log of an open database that only this process uses. */
export class WriteAheadLog implements Disposable {
  /**
   * The bytes that are added to all limits of its length and growth. The reserve has as many more (`disk_space.ts`).
   */
  extraBytes = 0;
  readonly #sql: Prepared<typeof pragmas>;
  readonly #path: string;
  readonly #copyBytes: number;
  /** Each file is open twice: a handle that syncs in the background cannot be used meanwhile. */
  readonly #log: Deno.FsFile;
  readonly #logInBackground: Deno.FsFile;
  readonly #file: Deno.FsFile;
  readonly #fileInBackground: Deno.FsFile;
  readonly #pageBytes: number;
  readonly #pace = new SyncPace();
  #fileBytes = 0;
  /** The {@linkcode changeMark} of the database file after the last change by this process. */
  #fileMark: number | undefined;
  /** The last values of `bytes` and `growth` that SQLite returned, and how many bytes may have been written since. */
  #measured = { bytes: 0, growth: 0 };
  #writtenBytesMax = Infinity;
  /** The background sync of the database file that a write has to wait for. */
  #syncing: Promise<void> | undefined;
  /** Whether the background sync is still running. A write may have synced the database file itself meanwhile. */
  #isBackgroundBusy = false;
  /** Set when the database file could not be synced. No other sync is tried, as it might wrongly report success. */
  #failure: StoreFailedError | undefined;
  readonly #failed = Promise.withResolvers<StoreFailedError>();
  /** Resolves with the reason if the database file could not be synced. */
  readonly failed = this.#failed.promise;

  /** Opens the log of the database at `path`, and makes its content durable. */
  constructor(path: string, { database, copyBytes = copyBytesDefault }: WriteAheadLogOptions) {
    using opened = new DisposableStack();
    this.#path = path;
    this.#copyBytes = copyBytes;
    this.#log = opened.use(Deno.openSync(`${path}-wal`, { write: true }));
    this.#logInBackground = opened.use(Deno.openSync(`${path}-wal`, { write: true }));
    this.#file = opened.use(Deno.openSync(path, { write: true }));
    this.#fileInBackground = opened.use(Deno.openSync(path, { write: true }));
    // A process that was killed may have committed without a sync.
    this.syncNow();
    this.#sql = prepareAll(pragmas, (sql) => database.prepare(sql));
    this.#pageBytes = Number(database.prepare("PRAGMA page_size").get()?.page_size);
    opened.move();
  }

  /** The length of the log in bytes: only the pages count. */
  get bytes(): number {
    return Number(this.#sql.logState.get()?.log) * this.#pageBytes;
  }

  /** The size of the log's file. SQLite overwrites it from its beginning after a copy. */
  get fileBytes(): number {
    return this.#log.statSync().size;
  }

  /** The size of the database file after the next copy. */
  get databaseBytes(): number {
    return Number(this.#sql.pageCount.get()?.page_count) * this.#pageBytes;
  }

  /** By how many bytes the database file will grow when the log is copied. */
  get growth(): number {
    const bytes = this.databaseBytes;
    if (bytes - this.#fileBytes <= copyGrowthBytes) return bytes - this.#fileBytes;
    this.#fileBytes = Deno.statSync(this.#path).size;
    return bytes - this.#fileBytes;
  }

  /** Whether another program has changed the database file since the last call. */
  isFileTouched(): boolean {
    const last = this.#fileMark;
    this.#markFile();
    return this.#fileMark !== last;
  }

  /** Notes the state of the database file. Only copying the log changes it. */
  #markFile(): void {
    this.#fileMark = changeMark(this.#path);
  }

  /** Notes that a transaction has written up to `bytesMax` bytes. */
  noteWritten(bytesMax: number): void {
    this.#writtenBytesMax += bytesMax;
  }

  /**
   * Whether the log is shorter than `bytes`, and copying it makes the database file grow by less than `growth`. Asks
   * SQLite only if the result is uncertain, because this takes as long as finding a record.
   */
  isWithin({ bytes, growth }: { bytes: number; growth: number }): boolean {
    const isCertain = () =>
      this.#measured.bytes + this.#writtenBytesMax < bytes + this.extraBytes &&
      this.#measured.growth + this.#writtenBytesMax < growth + this.extraBytes;
    if (isCertain()) return true;
    this.#measured = { bytes: this.bytes, growth: this.growth };
    this.#writtenBytesMax = 0;
    return isCertain();
  }

  /**
   * Makes all commits durable; `writes` is how many writes they have. Only one call may be under way.
   * @throws {StoreFailedError} If the disk fails.
   */
  async sync(writes: number): Promise<void> {
    const start = performance.now();
    if (this.#pace.isWorthWaiting(writes)) this.syncNow();
    else {
      try {
        await this.#logInBackground.syncData();
      } catch (error) {
        throw syncError(error);
      }
    }
    this.#pace.observe(performance.now() - start);
  }

  /**
   * Makes all commits durable before it returns.
   * @throws {StoreFailedError} If the disk fails.
   */
  syncNow(): void {
    try {
      timeAction("wait for the disk", () => this.#log.syncDataSync());
    } catch (error) {
      throw syncError(error);
    }
  }

  /** Resolves when a write does not have to wait for the database file. */
  async whenWritable(): Promise<void> {
    await this.#syncing;
  }

  /**
   * Blocks the process until the log may be written.
   * @throws {StoreFailedError} If the disk fails.
   */
  waitUntilWritable(): void {
    if (this.#syncing === undefined) return;
    try {
      if (this.#failure === undefined) timeAction("wait for the disk", () => this.#file.syncDataSync());
    } catch (cause) {
      this.#fail(cause);
    }
    if (this.#failure !== undefined) throw this.#failure;
    this.#syncing = undefined;
  }

  /**
   * Copies the log into the database file if it has become long, and returns whether it has. All of it has to be
   * durable.
   */
  copyIfLong(): boolean {
    if (this.#syncing !== undefined || this.#isBackgroundBusy) return false;
    const unusedBytes = hasVisitors() ? Math.max(0, this.extraBytes - visitedExtraBytesMax) : 0;
    if (this.isWithin({ bytes: this.#copyBytes - unusedBytes, growth: copyGrowthBytes })) return false;
    this.#sql.withoutSync.get();
    try {
      // If the disk is full, a part of the log is copied. It is copied again the next time.
      if (ifSpace("copy the log into the database", () => this.#sql.copy.get()) === undefined) return false;
    } finally {
      this.#sql.withSync.get();
      this.#markFile();
    }
    this.#isBackgroundBusy = true;
    const syncing = this.#fileInBackground.syncData().then(() => {
      this.#isBackgroundBusy = false;
      if (this.#syncing === syncing) this.#syncing = undefined;
    }, (cause) => this.#fail(cause));
    this.#syncing = syncing;
    return true;
  }

  /**
   * Copies the log into the database file, durably, before it returns. Returns whether there was space.
   * @throws {StoreFailedError} If the disk fails.
   */
  copyNow(): boolean {
    return this.#checkpoint("copy the log into the database", this.#sql.copy);
  }

  /** Copies the log, and gives its space back to the disk. Returns whether there was space for the copy. */
  truncate(): boolean {
    return this.#checkpoint("empty the log", this.#sql.truncate);
  }

  #checkpoint(action: string, statement: StatementSync): boolean {
    this.waitUntilWritable();
    const hadSpace = ifSpace(action, () => statement.get()) !== undefined;
    this.#markFile();
    return hadSpace;
  }

  /** Closes the files. Called before the database is closed. */
  [Symbol.dispose](): void {
    try {
      if (this.#failure === undefined) this.waitUntilWritable();
    } finally {
      for (const file of [this.#file, this.#fileInBackground, this.#log, this.#logInBackground]) {
        file.close();
      }
    }
  }

  /** Keeps the log for the next start, because the database file may be incomplete. SQLite would remove the log. */
  #fail(cause: unknown): void {
    this.#failure ??= new StoreFailedError(`Cannot copy the log into the database: ${messageOf(cause)}`, { cause });
    this.#failed.resolve(this.#failure);
    ifFound(() => Deno.renameSync(`${this.#path}-wal`, `${this.#path}${keptEnding}`));
  }
}

/**
 * Creates the error for a failed sync. Even if the disk is only full, the store has failed: it is unknown whether the
 * commits are durable.
 */
function syncError(cause: unknown): StoreFailedError {
  return new StoreFailedError(`Cannot make a transaction durable: ${messageOf(cause)}`, { cause });
}
