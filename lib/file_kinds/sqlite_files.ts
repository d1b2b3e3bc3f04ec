/**
 * The files of an SQLite database: `a.db`, and its logs `a.db-wal`, `a.db-journal` and `a.db-shm`.
 *
 * SQLite applies any log that it finds beside a database. A log of another time, or of another machine, corrupts it.
 */

/** The endings of the files of a database, the logs first. The index `-shm` has no rows. */
export const databaseEndings = ["-wal", "-journal", "-shm", ""] as const;

/** The first bytes of a database that is not encrypted, in hex: "SQLite f". */
export const databaseStart = "53514c6974652066";

/** The size of a database is a multiple of this. */
export const pageBytesMin = 512;

/** Whether a file that begins with these bytes is a database. */
export function startsLikeDatabase(bytes: Uint8Array): boolean {
  return bytes.subarray(0, databaseStart.length / 2).toHex() === databaseStart;
}

/** The name of the database that a log belongs to; any other name as it is. */
export function databaseOf(name: string): string {
  return isLog(name) ? name.slice(0, name.lastIndexOf("-")) : name;
}

/** Whether a name is that of a log. A mirror asks this for each waiting name in each turn, so it uses no pattern. */
export function isLog(name: string): boolean {
  return name.endsWith("-wal") || name.endsWith("-shm") || name.endsWith("-journal");
}

/** The names that belong together with this one, and itself. */
export function filesOfDatabase(name: string): readonly string[] {
  return databaseEndings.map((ending) => databaseOf(name) + ending);
}

/** The names that the logs of a database would have. */
export function logsOf(database: string): readonly string[] {
  return databaseEndings.filter(Boolean).map((ending) => database + ending);
}
