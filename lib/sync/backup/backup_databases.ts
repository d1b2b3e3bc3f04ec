/** The SQLite databases in a backup. Each is restored with the logs that it had, as any other log would corrupt it. */
import { join } from "node:path";
import {
  databaseOf,
  databaseStart,
  isLog,
  pageBytesMin,
  startsLikeDatabase,
} from "../../protocol/records/sqlite_files.ts";
import type { BackedFile } from "./backup_list.ts";

/**
 * The names of those files that are databases, and have a log among `names`. An encrypted or damaged database has other
 * first bytes: its size and its write-ahead log identify it.
 */
export function findDatabases(
  files: readonly BackedFile[],
  { folder, names }: { readonly folder: string; readonly names: readonly string[] },
): ReadonlySet<string> {
  const logs = new Set(names.filter(isLog));
  const logged = new Set(logs.values().map(databaseOf));
  const found = files.filter(({ name }) => logged.has(name)).filter(({ name, path, size }) =>
    (logs.has(`${name}-wal`) && size > 0 && size % pageBytesMin === 0) || mayBeDatabase(join(folder, path))
  );
  return new Set(found.map(({ name }) => name));
}

function mayBeDatabase(path: string): boolean {
  try {
    using file = Deno.openSync(path);
    const start = new Uint8Array(databaseStart.length / 2);
    file.readSync(start);
    return startsLikeDatabase(start);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    // The check of the backup reports this file. Its logs have to stay out with it.
    return true;
  }
}

/** Leaves out some files, and with each part of a database the other parts. */
export function leaveOut(
  { files, databases }: { readonly files: readonly BackedFile[]; readonly databases: ReadonlySet<string> },
  isLeft: (file: BackedFile) => boolean,
): readonly BackedFile[] {
  const left = new Set(files.filter(isLeft).map(({ name }) => unitOf(name, databases)));
  return files.filter(({ name }) => !left.has(unitOf(name, databases)));
}

/** For a log of one of these databases, the name of the database; any other name as it is. */
export function unitOf(name: string, databases: ReadonlySet<string>): string {
  return databases.has(databaseOf(name)) ? databaseOf(name) : name;
}
