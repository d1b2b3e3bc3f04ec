/**
 * Decides which kept backups (`kept_backups.ts`) a new one deletes. The list of each backup records two facts for the
 * next:
 *
 * - **The retention**: `--keep` and `--keep-monthly`. A flag that is left out has its last value.
 * - **The held backups**: the last one before each large cleanup. It stays until somebody gives `--yes`.
 */
import { basename } from "node:path";
import { exists } from "../folder/write_file.ts";
import { shellWord } from "../words.ts";
import { backupListName, readHeading, readOrder, type Retention } from "./backup_list.ts";
import { listBackups, nextBackupIn } from "./kept_backups.ts";

/** The flags of one run. */
export interface RetentionFlags {
  /** How many backups are kept, each in a folder of its own. */
  readonly keep: number | undefined;
  /** For how many months the last backup is kept. */
  readonly keepMonthly?: number | undefined;
  /** Whether the backups may lose most of their files. */
  readonly yes: boolean;
}

/** The kept backups of a folder before the next one. */
export interface Rotation {
  /** The folder of the newest backup. */
  readonly last: string | undefined;
  /**
   * `undefined` if the folder has not recorded it, and the flags would delete several backups. Then none is deleted.
   */
  readonly retention: Retention | undefined;
  /** The folders of the held backups. */
  readonly held: readonly string[];
}

/** Reads the kept backups of a folder; `undefined` if the folder is, or becomes, a single backup. */
export async function readRotation(
  folder: string,
  { keep, keepMonthly, yes }: RetentionFlags,
): Promise<Rotation | undefined> {
  // A single backup may have folders of the ring that look like kept backups.
  const backups = exists(folder) && !exists(`${folder}/${backupListName}`) ? listBackups(folder) : [];
  const last = backups.at(-1);
  const { retention: recorded } = last === undefined ? {} : await readHeading(last);
  if (recorded === undefined && keep === undefined && !keepMonthly) return undefined;
  const retention = { last: keep ?? recorded?.last ?? 1, monthly: keepMonthly ?? recorded?.monthly ?? 0 };
  const isKnown = recorded !== undefined || (keep !== undefined && keepMonthly !== undefined);
  const isSafe = isKnown || expiredBackups([...backups, nextBackupIn(folder, Date.now())], retention).length <= 1;
  const held = yes || last === undefined ? [] : await findHeld(backups, last);
  return { last, retention: isSafe ? retention : undefined, held };
}

/** Those of these backups that the list in a folder holds. */
export async function findHeld(backups: readonly string[], folder: string): Promise<readonly string[]> {
  const { held = [] } = await readHeading(folder);
  return held.flatMap((order) => backups.findLast((path) => readOrder(path) === order) ?? []);
}

/** The backups to delete. `backups` ends with the new one. */
export function backupsToDelete(backups: readonly string[], { retention, held }: Rotation): readonly string[] {
  return retention === undefined ? [] : expiredBackups(backups, retention).filter((path) => !held.includes(path));
}

/** The backups that need not stay. Both lists begin with the oldest. */
export function expiredBackups(backups: readonly string[], { last, monthly }: Retention): readonly string[] {
  const months = new Set<string>();
  return backups.toReversed().filter((path, index) => {
    const month = basename(path).slice(0, "2026-12".length);
    const isMonthly = !months.has(month) && months.size < monthly;
    months.add(month);
    return index >= last && !isMonthly;
  }).reverse();
}

/** Names a held backup, and the command that brings its files back. */
export function heldText(path: string): string {
  return `Most files were deleted after the backup ${basename(path)}. ` +
    `To bring them back: ring restore / --from ${shellWord(path)}`;
}
