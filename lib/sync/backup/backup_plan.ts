/** Finds what the next backup would change, from the list of the last one. Writes nothing. */
import { join } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { isInternalFile } from "../../protocol/records/name.ts";
import { exists } from "../folder/write_file.ts";
import { type BackedFile, readBackupList, readHeading } from "./backup_list.ts";
import { describeCleanup } from "./cleanup.ts";
import { listBackups, nextBackupIn } from "./kept_backups.ts";
import { findNextFiles, type NextFiles } from "./next_files.ts";
import { backupsToDelete, readRotation, type RetentionFlags, type Rotation } from "./retention.ts";

/** The changes of the next backup. */
export interface BackupPlan {
  readonly next: NextFiles;
  /** The files that it would fetch. */
  readonly wanted: readonly BackedFile[];
  /** The files, or with a retention the older backups, that it would delete. */
  readonly deleted: readonly string[];
  /** Present if several backups are kept. */
  readonly rotation?: Rotation;
}

/** Plans the next backup in a folder. */
export async function planBackup(
  remote: Remote,
  { folder, ...flags }: RetentionFlags & { readonly folder: string },
): Promise<BackupPlan> {
  const known = await readRotation(folder, flags);
  const last = known?.last ?? folder;
  const files = await readBackupList(last);
  const { servers } = await readHeading(last);
  const next = await remote.ask((client) => findNextFiles(client, { files: files ?? [], servers, folders: [last] }));
  const isFile = ({ name }: BackedFile) => !isInternalFile(name);
  const before = new Map(files?.filter(isFile).map((file) => [file.name, file]));
  const wanted = next.current.filter(isFile).filter(({ name, sha256 }) => {
    const known = before.get(name);
    return known?.sha256 !== sha256 || known.isPending || !exists(join(last, known.path));
  });
  if (known !== undefined) {
    if (known.last === undefined) return { next, wanted, deleted: [], rotation: known };
    const holds = !flags.yes && describeCleanup(files ?? [], [...next.current, ...next.kept]) !== undefined;
    const rotation = { ...known, held: holds ? [...known.held, last] : known.held };
    const backups = [...listBackups(folder), nextBackupIn(folder, Date.now())];
    return { next, wanted, deleted: backupsToDelete(backups, rotation), rotation };
  }
  for (const { name } of [...next.current, ...next.kept]) before.delete(name);
  return { next, wanted, deleted: [...before.keys()] };
}
