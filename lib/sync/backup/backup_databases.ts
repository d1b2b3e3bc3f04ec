/** The SQLite databases in a backup. Each is restored with the logs that it had, as any other log would corrupt it. */
import { join } from "node:path";
import { databaseOf, databaseStart, isLog, startsLikeDatabase } from "../../protocol/records/sqlite_files.ts";
import type { BackedFile } from "./backup_list.ts";

/** The names of those files that are databases, and have a log among `names`. */
export function findDatabases(
  files: readonly BackedFile[],
  { folder, names }: { readonly folder: string; readonly names: readonly string[] },
): ReadonlySet<string> {
  const logged = new Set(names.filter(isLog).map(databaseOf));
  const found = files.filter(({ name, path }) => logged.has(name) && mayBeDatabase(join(folder, path)));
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
  const unitOf = ({ name }: BackedFile) => databases.has(databaseOf(name)) ? databaseOf(name) : name;
  const left = new Set(files.filter(isLeft).map(unitOf));
  return files.filter((file) => !left.has(unitOf(file)));
}
