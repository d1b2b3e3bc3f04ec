/** Finds what the next backup would change, from the list of the last one. Writes nothing. */
import { join } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { exists } from "../folder/write_file.ts";
import { type BackedFile, readBackupList } from "./backup_list.ts";
import { backedFile, listRing } from "./backup_records.ts";
import { expiredBackups, listBackups } from "./kept_backups.ts";

/** The files that a backup would fetch, and the files or the older backups that it would delete. */
export async function planBackup(
  remote: Remote,
  { folder, keep }: { readonly folder: string; readonly keep: number | undefined },
): Promise<{ readonly wanted: readonly BackedFile[]; readonly deleted: readonly string[] }> {
  const kept = keep !== undefined && exists(folder) ? listBackups(folder) : [];
  const last = kept.at(-1) ?? folder;
  const isFile = ({ text }: BackedFile) => text === undefined;
  const before = new Map((await readBackupList(last) ?? []).filter(isFile).map((file) => [file.name, file]));
  const files = (await remote.ask(listRing)).records.map(backedFile).filter(isFile);
  const wanted = files.filter(({ name, sha256 }) => {
    const known = before.get(name);
    return known?.sha256 !== sha256 || known.isPending || !exists(join(last, known.path));
  });
  if (keep !== undefined) return { wanted, deleted: expiredBackups(kept, keep) };
  for (const { name } of files) before.delete(name);
  return { wanted, deleted: [...before.keys()] };
}
