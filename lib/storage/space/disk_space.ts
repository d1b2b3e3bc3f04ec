/**
 * Finds out whether the disk is full, and keeps space in reserve for writes that must not fail.
 *
 * Some writes must succeed even on a full disk: the list of members, without which a server could not report that it is
 * alive, and all that brings no new content, such as a deletion, a purge or a permission. So the file `reserve` takes
 * `reserveBytes` of the disk:
 *
 * 1. When a write fails because the disk is full, the store removes this file. The freed space is for the writes that
 *    must succeed. From then on the store is full, and refuses files. The last `purgeBytes` are only for the list of
 *    members, and for writes that give space back.
 * 2. Once a second the store tries to write the file again. If it fits, the disk has space again. This is more reliable
 *    than what a file system, a quota or a container reports.
 * 3. Another program may take all that was freed. So a small second file, `reserve.spare`, is released only for the
 *    moment of a write that has no other space, and for a start. Until the spare is whole again, the log keeps the
 *    space that it has got, and later writes use that again.
 * 4. That program may take the spare, too. Then no transaction fits until the spare can be written again, and
 *    `withReserve` throws. Each of its callers has a way to go on without its write (`../DESIGN.md`).
 *
 * The log of the database is on the same disk. When the log is copied into the database file, that file grows, and the
 * reserve must have space for this. So the growth is limited: the log is copied early, and transactions are small.
 * While the log may be longer (`long_log.ts`), the reserve is larger by as much.
 *
 * While there is space, the log keeps its size and is overwritten. A growing log would make every commit slower,
 * because the file system would also have to sync the new size and the new blocks.
 */
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { isGranted } from "../../runtime/permissions.ts";
import { ifFound, syncDirectory } from "../system/data_directory.ts";
import { fullError, ifSpace, isTooManyOpenFiles } from "../system/disk_error.ts";
import { logBytesMax, pageBytes } from "../database/schema.ts";
import type { WriteAheadLog } from "../database/write_ahead_log.ts";

/** The size of the reserve, in bytes: `growthBytesMax` and dozens of commits. */
export const reserveBytes = 8 * 1024 * 1024;

/** The part of the reserve that stays for purges, in bytes. */
const purgeBytes = 2 * 1024 * 1024;

/** The size of the spare, in bytes: a start, or a few commits. */
const spareBytes = reserveBytes / 16;

/** The reserve and the spare are released in this many steps: another program may take the freed space first. */
const releaseSteps = 16;

const reserveName = "reserve";
const spareName = "reserve.spare";

/**
 * On a full disk, the log is emptied when it has this many bytes: it shares the reserve with the growth of the
 * database.
 */
const fullLogBytes = 256 * 1024;

/**
 * The most bytes of bodies, names and other texts in one transaction. A single record may be larger. Larger
 * transactions would write the pages of the indexes less often, but make the file grow more. With the longest names and
 * half empty pages, 256 records make the file grow by up to 4.5 MiB: together with `growthBytes` that is
 * `growthBytesMax`.
 */
export const transactionBytesMax = 2.5 * 1024 * 1024;

/** How often to check for free space on a full disk, in milliseconds. */
export const checkIntervalMs = 1000;

/**
 * Tests limit the pages of the database instead of the disk. The disk then counts as full if fewer than these are left,
 * and the reserve has as many.
 */
const databasePagesMin = 16;

/** The log is copied early if that makes the database file grow by this many bytes. */
const growthBytes = 2.5 * 1024 * 1024;

/** How many bytes of the reserve are different. File systems compress at most 128 KiB at a time. */
const randomBytesMax = 512 * 1024;

/** The most bytes by which the database file may grow on a full disk. */
const growthBytesMax = 7 * 1024 * 1024;

/** How many unused pages each check gives back to the disk. Few, as moving them needs space too. */
const vacuumPages = 32;

/** How many unused pages `shrinkSome` gives back to the disk. This takes some milliseconds. */
const vacuumPagesMax = 128;

/** The unit of `blocks` in the result of `stat`, on all file systems. Source: Linux, `stat(2)`. */
const blockBytes = 512;

/** The database whose disk is watched. */
export interface DiskSpaceOptions {
  readonly database: DatabaseSync;
  readonly log: WriteAheadLog;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/** The space on the disk of one store. */
export class DiskSpace {
  /** Whether a write has failed even with the spare, which has not been whole since. Then no eviction can make space. */
  isExhausted = false;
  readonly directory: string;
  readonly #now: () => number;
  readonly #database: DatabaseSync;
  readonly #vacuum: StatementSync;
  readonly #vacuumMany: StatementSync;
  readonly #log: WriteAheadLog;
  readonly #pagesMax: number;
  /** Whether the file `reserve` has its full size. */
  #hasReserve: boolean;
  #missingBytes = 0;
  /** The pages of the database when `#missingBytes` was right. */
  #checkedPages = 0;
  #checkedAt: number;
  /** Whether the reserve was released, and nobody has tried to write it since. */
  #isUnchecked = false;

  /** Writes the reserve if it is missing and there is space for it. */
  constructor(directory: string, { database, log, now }: DiskSpaceOptions) {
    this.directory = directory;
    this.#now = now;
    this.#database = database;
    this.#vacuum = database.prepare(`PRAGMA incremental_vacuum(${vacuumPages})`);
    this.#vacuumMany = database.prepare(`PRAGMA incremental_vacuum(${vacuumPagesMax})`);
    this.#log = log;
    this.#pagesMax = this.#read("max_page_count");
    this.#checkedAt = now();
    this.#keepSpare();
    this.#hasReserve = isWhole(`${directory}/${reserveName}`, reserveBytes) || this.#writeReserve();
  }

  /** Whether the disk is full. Checks it again after `checkIntervalMs`. */
  get isFull(): boolean {
    if (this.#hasReserve) return false;
    if (this.#now() - this.#checkedAt < checkIntervalMs) return true;
    this.#checkedAt = this.#now();
    this.#isUnchecked = false;
    this.#hasReserve = this.#writeReserve() || this.#shrinkALittle();
    return !this.#hasReserve;
  }

  /** About how many more bytes the reserve needs; 0 while the disk is not full. */
  get missingBytes(): number {
    if (this.#hasReserve) return 0;
    return this.#missingBytes + Math.max(0, this.#read("page_count") - this.#checkedPages) * pageBytes;
  }

  /**
   * The free bytes that the file system reports; `undefined` without the permission to ask. The space of a longer log
   * and its reserve counts as free: no version may be dropped for it.
   */
  get bytesLeft(): number | undefined {
    const bytes = freeBytes(this.directory);
    return bytes === undefined ? undefined : bytes + 2 * this.#log.extraBytes;
  }

  /** The size of the disk; `undefined` without the permission to ask. */
  get bytesInAll(): number | undefined {
    return sizesOf(this.directory)?.inAll;
  }

  /** Lets the log be so many bytes longer than usual, if the reserve can be as much larger. */
  extendLog(extraBytes: number): void {
    const growth = extraBytes - this.#log.extraBytes;
    if (growth === 0 || !this.#hasReserve) return;
    if (growth < 0 && !this.#log.truncate()) return this.releaseReserve();
    try {
      const resize = () => resizeRandom(`${this.directory}/${reserveName}`, reserveBytes + extraBytes);
      if (ifSpace("keep space in reserve", resize)) this.#limitLog(extraBytes);
      else this.releaseReserve();
    } catch (error) {
      // The log and the reserve keep their sizes.
      if (!isTooManyOpenFiles(error)) throw error;
    }
  }

  /** Empties the log, and checks the disk again, unless that cannot find more space. Returns whether it has. */
  shrinkLog(): boolean {
    if (!this.#isUnchecked && this.#log.bytes + this.#log.extraBytes === 0) return false;
    this.extendLog(0);
    if (!this.#hasReserve || !this.#log.truncate()) this.releaseReserve();
    this.noteRemoval();
    return true;
  }

  /**
   * Copies the log, and gives its space back, unless that is the space of the spare. Returns whether the file is empty.
   */
  emptyLog(): boolean {
    const hasSpare = this.#hasReserve || isWhole(`${this.directory}/${spareName}`, spareBytes);
    if (hasSpare || this.#log.fileBytes > spareBytes) return this.#log.truncate();
    this.#log.copyNow();
    return false;
  }

  /** Gives all unused pages of the database back to the disk, and checks it again. */
  shrinkDatabase(): void {
    while (this.shrinkSome());
    this.noteRemoval();
  }

  /** Gives some unused pages of the database back to the disk. Returns whether a further call can give back more. */
  shrinkSome(): boolean {
    const unused = this.#read("freelist_count");
    if (unused === 0) return false;
    const hadReserve = this.#hasReserve;
    if (!hadReserve) this.#removeReserve();
    const isDone = ifSpace("shrink the database", () => this.#vacuumMany.all()) !== undefined;
    if (!isDone || !this.#log.copyNow()) this.releaseReserve();
    const left = this.#read("freelist_count");
    // Moving pages needs space: the next call has that of the reserve.
    return left > 0 && (left < unused || (hadReserve && !isDone));
  }

  /** The bytes in the unused pages of the database. These pages still have the bytes that were deleted. */
  get unusedBytes(): number {
    return this.#read("freelist_count") * pageBytes;
  }

  /** Notes that something was removed, so that `isFull` checks the disk again at once. */
  noteRemoval(): void {
    this.#checkedAt = -Infinity;
  }

  /**
   * Notes that a transaction has written up to `bytesMax` bytes. Copies the log into the database file if the log has
   * become too long, or if the copy would otherwise make the file grow too much.
   * @throws {StoreFailedError} If the disk fails.
   */
  noteTransaction(bytesMax = Infinity): void {
    this.#log.noteWritten(bytesMax);
    const bytes = this.#hasReserve ? logBytesMax : fullLogBytes;
    if (this.#log.isWithin({ bytes, growth: growthBytes })) return;
    if (!this.#hasReserve || !this.#log.copyNow()) this.releaseReserve();
  }

  /** Removes the reserve, which frees its space for writes that must succeed. From now on the store is full. */
  releaseReserve(): void {
    if (this.#hasReserve) this.#checkedPages = this.#read("page_count");
    this.#checkedAt = this.#now();
    this.#hasReserve = false;
    this.#isUnchecked = true;
    while (this.#fitsReserve && !this.#log.copyNow() && this.#cut(reserveName, reserveBytes / releaseSteps));
    this.#removeReserve();
    this.#truncateLog();
    this.#limitLog(0);
  }

  /** Notes that a write has found no space. The store is full until the next regular check. */
  noteRefusal(): void {
    if (!this.#hasReserve) return;
    this.releaseReserve();
    this.#isUnchecked = false;
  }

  /** Releases the reserve for a write of so many bytes. Returns whether that leaves the part for purges. */
  borrow(bytes: number): boolean {
    const wasWhole = this.#hasReserve;
    this.releaseReserve();
    // A file system may report space that a quota of the user does not allow.
    const left = Math.min(this.bytesLeft ?? Infinity, wasWhole ? Infinity : reserveBytes - this.missingBytes);
    return left - bytes >= purgeBytes;
  }

  /**
   * Runs a write that must not fail. If the disk is full, it uses the space of the reserve, and then that of the spare.
   * @throws {StoreFullError} If other programs have taken both.
   */
  withReserve<Result>(action: string, write: () => Result): Result {
    const tryWrite = () => ifSpace(action, () => ({ result: write() }));
    const first = tryWrite();
    if (first === undefined && this.isFull && this.isExhausted) throw fullError(action);
    const done = first ?? (this.releaseReserve(), tryWrite());
    if (done !== undefined) return done.result;
    try {
      while (this.#cut(spareName, spareBytes / releaseSteps)) {
        const done = tryWrite();
        if (done !== undefined) return done.result;
      }
      ifSpace("release the reserve", () => removeFiles(this.directory, [spareName]));
      const last = tryWrite();
      if (last !== undefined) return last.result;
      this.isExhausted = true;
      throw fullError(action);
    } finally {
      this.#keepSpare();
    }
  }

  /**
   * Fills the remaining space if the disk is full. Otherwise SQLite would use it up when it closes the database: it
   * would start to copy the log, and fail.
   */
  close(): void {
    this.extendLog(0);
    if (this.#hasReserve) this.#log.copyNow();
    else this.#writeReserve();
  }

  /** Writes the reserve. Returns `false` if there is not enough space: the file then takes the space that is left. */
  #writeReserve(): boolean {
    this.#limitPages(this.#pagesMax);
    this.#checkedPages = this.#read("page_count");
    const pagesLeft = this.#pagesMax - this.#checkedPages + this.#read("freelist_count");
    this.#missingBytes = Math.max(0, databasePagesMin - pagesLeft) * pageBytes;
    if (this.#missingBytes > 0 || !this.#isLogCopied()) return false;
    this.#keepSpare();
    const path = `${this.directory}/${reserveName}`;
    if (ifSpace("keep space in reserve", () => writeRandom(path, reserveBytes))) return true;
    this.#missingBytes = reserveBytes - (ifFound(() => Deno.statSync(path))?.size ?? 0);
    return false;
  }

  /** Releases a part of a file. Returns whether it has: with copy-on-write, that needs space. */
  #cut(name: string, bytes: number): boolean {
    const path = `${this.directory}/${name}`;
    const size = (ifFound(() => Deno.statSync(path))?.size ?? 0) - bytes;
    return size > 0 && ifSpace("release the reserve", () => (Deno.truncateSync(path, size), true)) === true;
  }

  #keepSpare(): void {
    const path = `${this.directory}/${spareName}`;
    if (isWhole(path, spareBytes)) return;
    // Extends a short spare, so that no other program gets its space. Rewrites a sparse file.
    const fill = ifFound(() => Deno.statSync(path))?.size === spareBytes ? writeRandom : resizeRandom;
    if (ifSpace("keep space in reserve", () => fill(path, spareBytes))) this.isExhausted = false;
  }

  /** Copies a log that has outgrown the reserve. Returns `false` if the database file cannot grow by that much. */
  #isLogCopied(): boolean {
    if (this.#log.growth <= growthBytes) return true;
    ifSpace("release the reserve", () => removeFiles(this.directory, [reserveName]));
    return this.#log.truncate();
  }

  /** Gives unused pages of the database back to the disk, and tries to write the reserve again. */
  #shrinkALittle(): boolean {
    if (this.#read("freelist_count") === 0) return false;
    this.#removeReserve();
    this.#log.waitUntilWritable();
    // This pragma works row by row: `all` runs it to the end.
    ifSpace("shrink the database", () => this.#vacuum.all());
    this.#truncateLog();
    return this.#writeReserve();
  }

  /** Empties the log, if the reserve is large enough for the copy. */
  #truncateLog(): void {
    if (this.#fitsReserve) this.emptyLog();
  }

  get #fitsReserve(): boolean {
    return this.#log.growth <= growthBytesMax + this.#log.extraBytes;
  }

  #limitLog(extraBytes: number): void {
    this.#log.extraBytes = extraBytes;
    this.#database.prepare(`PRAGMA journal_size_limit = ${logBytesMax + extraBytes}`).get();
  }

  #limitPages(pages: number): void {
    this.#database.prepare(`PRAGMA max_page_count = ${pages}`).get();
  }

  #removeReserve(): void {
    this.#limitPages(this.#pagesMax + databasePagesMin);
    ifSpace("release the reserve", () => removeFiles(this.directory, [reserveName]));
  }

  #read(pragma: string): number {
    return Number(this.#database.prepare(`PRAGMA ${pragma}`).get()?.[pragma]);
  }
}

/** The free bytes of the disk that has this directory; `undefined` without the permission to ask. */
export function freeBytes(directory: string): number | undefined {
  return sizesOf(directory)?.free;
}

function sizesOf(directory: string): { readonly free: number; readonly inAll: number } | undefined {
  // Without the permission Deno would ask at the terminal, and block the server.
  if (!isGranted({ name: "sys", kind: "statfs" })) return undefined;
  const { blocks, bavail, bsize } = fs.statfsSync(directory);
  // Some file systems in user space report no size at all.
  return blocks === 0 ? undefined : { free: bavail * bsize, inAll: blocks * bsize };
}

/** Removes the reserve and the spare of a store that cannot be opened otherwise. Returns whether it had either. */
export function removeReserve(directory: string): boolean {
  return removeFiles(directory, [reserveName, spareName]);
}

/**
 * Removes files, and waits until their space is free. Returns whether there was one. Emptying a file instead would need
 * space on a file system with copy-on-write.
 */
function removeFiles(directory: string, names: readonly string[]): boolean {
  const removed = names.filter((name) => ifFound(() => (Deno.removeSync(`${directory}/${name}`), true)));
  if (removed.length > 0) syncDirectory(directory);
  return removed.length > 0;
}

/** Whether a file has this size, and really occupies all that space on the disk. */
function isWhole(path: string, bytes: number): boolean {
  const { size, blocks = null } = ifFound(() => Deno.statSync(path)) ?? {};
  return size === bytes && (blocks === null || blocks * blockBytes >= bytes);
}

/** Replaces a file by one with random bytes. */
function writeRandom(path: string, size: number): true {
  Deno.createSync(path).close();
  return resizeRandom(path, size);
}

/**
 * Cuts a file off, or fills it up, durably.
 * Writes random bytes, as a file system could compress zeros. They repeat, as making all of them takes 50 ms, and a
 * full disk is checked again and again.
 */
function resizeRandom(path: string, size: number): true {
  using file = Deno.openSync(path, { create: true, write: true });
  const before = file.seekSync(0, Deno.SeekMode.End);
  if (before > size) file.truncateSync(size);
  const bytes = randomBytes(randomBytesMax);
  for (let left = size - before; left > 0;) left -= file.writeSync(bytes.subarray(0, left));
  file.syncDataSync();
  return true;
}
