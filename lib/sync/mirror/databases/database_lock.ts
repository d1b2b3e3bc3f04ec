/**
 * Asks SQLite whether a program has a database open. A program holds a lock all the time with WAL or exclusive locking,
 * and otherwise during a transaction.
 *
 * The question goes to a hard link in another folder. There SQLite finds no log to apply, and so changes no byte. A
 * program that opens the database in these milliseconds is told that it is busy.
 */
import { openSqlite } from "../../../runtime/system/sqlite.ts";
import { removeIfExists } from "../../folder/write_file.ts";

/** `link` is a free path on the same disk. The database gets a new change time. */
export function askLock(path: string, link: string): "locked" | "free" | "unknown" {
  try {
    Deno.linkSync(path, link);
    // SQLite would open a protected file only for reading, and then take no lock.
    Deno.openSync(link, { write: true }).close();
    using database = openSqlite(link);
    database.exec("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; ROLLBACK");
    return "free";
  } catch (error) {
    // The disk may have no hard links, and the database may be another user's, or damaged without its log.
    return error instanceof Error && error.message.includes("database is locked") ? "locked" : "unknown";
  } finally {
    for (const ending of ["", "-wal", "-shm", "-journal"]) removeIfExists(link + ending);
  }
}
