/** The data directory of a server: creates it durably, and locks it for one process. */
import { dirname } from "node:path";
import type { MemberId } from "../../ring/membership/member.ts";
import { ignoring } from "../../runtime/errors.ts";
import { type System, system } from "../../runtime/system/system.ts";
import { ifSpace } from "./disk_error.ts";
import { StoreInUseError, StoreOpenError } from "../store.ts";

/** Only the owner may read the files of a ring. */
export const directoryMode = 0o700;

/** Locked by the process that has the store open. Every data directory has this file. */
const lockName = "ring.lock";

const idDigits = 32;

/** The length of the process id in the lock file. It follows the id of the server, and may be missing. */
const processDigits = 10;

/** @throws {StoreOpenError} If a data directory is not safe on this system. */
export function assertSystemStores({ whyNoStore }: System = system): void {
  if (whyNoStore === undefined) return;
  throw new StoreOpenError(`Cannot store files on a disk: ${whyNoStore}`);
}

/** Whether a directory with these entries is a data directory. */
export function isDataDirectory(names: readonly string[]): boolean {
  return names.includes(lockName);
}

/** Creates a directory and its parents, durably. Does nothing if it exists. */
export function makeDirectory(path: string): void {
  if (tryMakeDirectory(path)) return;
  makeDirectory(dirname(path));
  tryMakeDirectory(path);
}

/** Returns the result of `body`, or `undefined` if a file does not exist. */
export function ifFound<Result>(body: () => Result): Result | undefined {
  return ignoring([Deno.errors.NotFound], body);
}

/** The names in a directory; none if it does not exist. */
export function namesIn(directory: string): string[] {
  return ifFound(() => [...Deno.readDirSync(directory)].map(({ name }) => name)) ?? [];
}

/**
 * Returns a number that is another one after a program has changed the file at `path`; 0 if there is none. Sums of
 * millions of such numbers are exact.
 */
export function changeMark(path: string): number {
  const { ctime = 0, mtime = 0, size = 0 } = ifFound(() => Deno.statSync(path)) ?? {};
  // Programs can set `mtime` back, but not `ctime`. Deno returns `ctime` in whole seconds only.
  return (Number(ctime) + Number(mtime) + size) % 1e9;
}

/** Makes the entries of a directory durable after files were created, renamed or removed. */
export function syncDirectory(path: string): void {
  using directory = Deno.openSync(path);
  directory.syncSync();
}

/**
 * Locks a data directory until the returned file is closed. The kernel removes the lock when the process ends, even
 * if it was killed.
 * @throws {StoreInUseError} If the directory is locked already, by this process or another.
 */
export function lockDirectory(path: string): Deno.FsFile {
  using held = new DisposableStack();
  const how = { create: true, read: true, write: true };
  const file = held.use(Deno.openSync(`${path}/${lockName}`, how));
  if (!file.tryLockSync(true)) {
    const { process } = readLock(file);
    throw new StoreInUseError(
      `Cannot open the data folder "${path}": it is in use by another ring server` +
        (process === undefined ? "" : ` (process ${process})`),
    );
  }
  held.move();
  return file;
}

/** Whether a process has locked a data directory. */
export function isInUse(path: string): boolean {
  using file = ifFound(() => Deno.openSync(`${path}/${lockName}`));
  if (file === undefined) return false;
  // A shared lock, so that several processes can check at the same time.
  const isFree = file.tryLockSync(false);
  if (isFree) file.unlockSync();
  return !isFree;
}

/** The content of the lock file. It can still be read if the database is damaged. */
export interface LockNote {
  /** The id of the server that has used the directory. */
  readonly id: MemberId | undefined;
  /**
   * The id of the process that has the store open. The id stays in the file if that process was killed, or in a copy of
   * the directory that was made meanwhile. In all these cases the database should have a log.
   */
  readonly process?: number | undefined;
}

/** Reads what {@linkcode writeLock} has written. */
export function readLock(lock: Deno.FsFile): LockNote {
  const bytes = new Uint8Array(idDigits + 1 + processDigits);
  lock.seekSync(0, Deno.SeekMode.Start);
  const text = new TextDecoder().decode(bytes.subarray(0, lock.readSync(bytes) ?? 0));
  const [, id, process] = /^([0-9a-f]{32})(?: +(\d+))?/.exec(text) ?? [];
  return { id, process: process === undefined ? undefined : Number(process) };
}

/** Replaces a small file in one step that lasts through a crash. Only its owner can read it. */
export function replaceFile(path: string, text: string): void {
  const temporary = `${path}.new`;
  Deno.writeTextFileSync(temporary, text, { mode: 0o600 });
  {
    using file = Deno.openSync(temporary, { write: true });
    file.syncSync();
  }
  Deno.renameSync(temporary, path);
  syncDirectory(dirname(path));
}

/** Writes the id of the server into the lock file, and the id of the process if it has the store open. */
export function writeLock(lock: Deno.FsFile, { id, process }: LockNote): void {
  if (id === undefined) return;
  const text = `${id} ${String(process ?? "").padStart(processDigits)}\n`;
  lock.seekSync(0, Deno.SeekMode.Start);
  ifSpace("write the id of the server", () => lock.writeSync(new TextEncoder().encode(text)));
}

/** Creates a directory. Returns `false` if its parent does not exist. */
function tryMakeDirectory(path: string): boolean {
  try {
    Deno.mkdirSync(path, { mode: directoryMode });
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) return true;
    if (error instanceof Deno.errors.NotFound && dirname(path) !== path) return false;
    throw error;
  }
  syncDirectory(dirname(path));
  return true;
}
