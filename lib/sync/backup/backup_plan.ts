/** Finds what the next backup would change, from the list of the last one. Writes nothing. */
import { join } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { isOwnFile } from "../../protocol/records/name.ts";
import { exists } from "../folder/write_file.ts";
import { type BackedFile, readBackupList, readServers } from "./backup_list.ts";
import { expiredBackups, listBackups, nextBackupIn, type Retention } from "./kept_backups.ts";
import { findNextFiles, type NextFiles } from "./next_files.ts";

/** The changes of the next backup. */
export interface BackupPlan {
  readonly next: NextFiles;
  /** The files that it would fetch. */
  readonly wanted: readonly BackedFile[];
  /** The files, or with a retention the older backups, that it would delete. */
  readonly deleted: readonly string[];
}

/** Plans the next backup in a folder. */
export async function planBackup(
  remote: Remote,
  { folder, retention }: { readonly folder: string; readonly retention: Retention | undefined },
): Promise<BackupPlan> {
  const backups = retention !== undefined && exists(folder) ? listBackups(folder) : [];
  const last = backups.at(-1) ?? folder;
  const files = await readBackupList(last);
  const servers = files && await readServers(last);
  const next = await remote.ask((client) => findNextFiles(client, { files: files ?? [], servers, folders: [last] }));
  const isFile = ({ name }: BackedFile) => !isOwnFile(name);
  const before = new Map(files?.filter(isFile).map((file) => [file.name, file]));
  const wanted = next.current.filter(isFile).filter(({ name, sha256 }) => {
    const known = before.get(name);
    return known?.sha256 !== sha256 || known.isPending || !exists(join(last, known.path));
  });
  if (retention !== undefined) {
    return { next, wanted, deleted: expiredBackups([...backups, nextBackupIn(folder, Date.now())], retention) };
  }
  for (const { name } of [...next.current, ...next.kept]) before.delete(name);
  return { next, wanted, deleted: [...before.keys()] };
}
