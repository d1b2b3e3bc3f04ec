/**
 * Classifies errors of the disk, of the operating system and of SQLite.
 *
 * - The disk is full: the store refuses files, and goes on.
 * - Too many files are open: the caller tries again.
 * - Anything else: the disk fails, and the server must stop.
 *
 * SQLite has a code of its own for `ENOSPC`, but not for an exceeded quota, or a file that is too large for the
 * file system. So every failed write of SQLite is first treated as a full disk. The store then removes its
 * reserve (`disk_space.ts`), which fails if the disk is broken.
 */
import { constants } from "node:os";
import { ignoring } from "../../runtime/errors.ts";
import { parseSystemError } from "../../runtime/system_faults.ts";
import { timeAction } from "./action_times.ts";
import { FileTooLargeError, StoreDamagedError, StoreFailedError, StoreFullError, StoreOpenError } from "../store.ts";

/**
 * `SQLITE_CORRUPT`, `SQLITE_NOTADB` and `SQLITE_READONLY`. The last one means that the header of the database is
 * damaged, and forbids writing. It cannot mean a read-only disk: there, opening the files fails first.
 */
const sqliteDamaged: readonly number[] = [11, 26, 8];
const sqliteFull = 13;

/** `SQLITE_IOERR_READ` and `SQLITE_IOERR_SHORT_READ`, with their extensions. */
const sqliteUnreadable: readonly number[] = [266, 522];

/**
 * `SQLITE_IOERR_WRITE` and `SQLITE_IOERR_TRUNCATE`, with their extensions. If a quota is used up, some file systems
 * (btrfs) cannot even shorten a file.
 */
const sqliteCannotWrite: readonly number[] = [778, 1546];

/** No space on the disk, or in the quota of the user. */
const fullCodes: readonly string[] = ["ENOSPC", "EDQUOT"];

/** Too many open files in this process, or on this machine. */
const tooManyFilesCodes: readonly string[] = ["EMFILE", "ENFILE"];

/** Names by numbers: for some errors Deno has only "os error N" in the message. */
const errorNames = new Map(Object.entries(constants.errno).map(([name, number]) => [number, name]));

/**
 * Converts an error of the disk to a `StoreFullError` or a `StoreFailedError`. Returns other errors unchanged.
 * `action` completes "Cannot …" in the message, for example `write a body`.
 */
export function diskError(action: string, error: unknown): unknown {
  const code = codeOf(error);
  if (!(error instanceof Error) || code === undefined || tooManyFilesCodes.includes(code)) {
    return error;
  }
  if (isFull(error)) return fullError(action, error);
  if (code === "EFBIG") {
    const text = `Cannot ${action}: the file is too large for the file system`;
    return new FileTooLargeError(text, { cause: error });
  }
  const text = `Cannot ${action}: ${reasonOf(error)}`;
  if (isDamage(error)) return new StoreDamagedError(text, { cause: error });
  return new StoreFailedError(text, { cause: error });
}

/** Whether an error means that a part of the database is damaged, or cannot be read. */
export function isDamage(error: unknown): boolean {
  return error instanceof StoreDamagedError || sqliteDamaged.includes(sqliteCode(error) ?? 0) ||
    sqliteUnreadable.includes(errcodeOf(error) ?? 0);
}

/**
 * Whether a statement uses a table or column that the database does not have (`SQLITE_ERROR`). This means that a name
 * in the schema is damaged.
 */
export function isMisfit(error: unknown): boolean {
  return sqliteCode(error) === 1;
}

/** The answer to a request that has failed with a `StoreFullError`, if no better one is known. */
export const fullDiskRefusal = {
  status: 507,
  error: "There is no room left on this server's disk: free some disk space",
  code: "noSpace",
  args: { limit: "disk" },
} as const;

/** Creates the error for a full disk. */
export function fullError(action: string, cause?: unknown): StoreFullError {
  return new StoreFullError(`Cannot ${action}: the disk is full`, { cause });
}

/** Returns the result of `body`, and converts its errors with {@linkcode diskError}. */
export function attempt<Result>(action: string, body: () => Result): Result {
  try {
    return timeAction(action, body);
  } catch (error) {
    throw diskError(action, error);
  }
}

/** Returns the result of `body`, or `undefined` if the disk is full. */
export function ifSpace<Result>(action: string, body: () => Result): Result | undefined {
  return ignoring([StoreFullError], () => attempt(action, body));
}

/** Whether the disk could not read a file: `EIO`. */
export function isUnreadable(error: unknown): boolean {
  return codeOf(error) === "EIO";
}

/** Whether an error means too many open files. It is temporary. */
export function isTooManyOpenFiles(error: unknown): boolean {
  return tooManyFilesCodes.includes(codeOf(error) ?? "");
}

/** Converts an error to a `StoreOpenError` that explains why the store in `directory` cannot be opened. */
export function openError(directory: string, error: unknown): unknown {
  if (error instanceof StoreOpenError || !(error instanceof Error)) return error;
  if (error instanceof StoreFullError || error instanceof StoreFailedError) {
    return new StoreOpenError(error.message, { cause: error });
  }
  const reason = openReason(error);
  if (reason === undefined) return error;
  return new StoreOpenError(`Cannot open the data folder "${directory}": ${reason}`, { cause: error });
}

function openReason(error: Error): string | undefined {
  if (error instanceof Deno.errors.NotCapable) {
    return "this program was started without the permission to read and write there (Deno)";
  }
  if (error instanceof Deno.errors.PermissionDenied) {
    return "permission denied; give the folder and all its files to the user who runs the server, with chown -R";
  }
  if (error instanceof Deno.errors.NotADirectory) return "it is not a folder";
  if (codeOf(error) === undefined) return undefined;
  if (isFull(error)) return "the disk is full";
  return reasonOf(error);
}

/** Whether an error means that the disk is full. */
export function isFull(error: unknown): boolean {
  return error instanceof StoreFullError || fullCodes.includes(codeOf(error) ?? "") ||
    sqliteCode(error) === sqliteFull || sqliteCannotWrite.includes(errcodeOf(error) ?? 0);
}

/**
 * The reason for users. After `ESTALE` (a stale handle of a network disk) the open files stay unusable, even when the
 * disk is back.
 */
function reasonOf(error: Error): string {
  if (codeOf(error) === "EROFS") return "the disk is read-only";
  const errcode = errcodeOf(error);
  if (errcode !== undefined) return `${error.message} (SQLite ${errcode})`;
  if (codeOf(error) !== "ESTALE") return error.message;
  return `the disk can no longer be reached, which happens with network disks (${error.message}); ` +
    "start the server again when the disk is back";
}

/** The primary result code of SQLite, without the extension in the higher bits. */
function sqliteCode(error: unknown): number | undefined {
  const errcode = errcodeOf(error);
  return errcode === undefined ? undefined : errcode & 0xff;
}

/** The `errcode` of an error of SQLite. */
function errcodeOf(error: unknown): number | undefined {
  if (!(error instanceof Error) || !("errcode" in error)) return undefined;
  return typeof error.errcode === "number" ? error.errcode : undefined;
}

/** The name of an error of the operating system, for example `EIO`, or of SQLite. Other errors have none. */
export function codeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  if ("code" in error && typeof error.code === "string") {
    return /^(ERR_SQLITE_ERROR|E[A-Z0-9]+)$/.test(error.code) ? error.code : undefined;
  }
  return errorNames.get(parseSystemError(error)?.number ?? 0);
}
