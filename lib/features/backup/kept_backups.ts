/**
 * Kept backups (`ring backup --keep`, `--keep-monthly`): each has a folder of its own, which is named after its time:
 *
 * ```
 * nas/2026-12-20_02-00-03/
 * nas/2026-12-21_02-00-04/
 * nas/incomplete/             while a backup is running, or after it was interrupted
 * ```
 *
 * Each folder has all files. Those that have not changed are hard links to the same file, and take no more space, as
 * with `rsync --link-dest`. So a file in a backup is never changed, only replaced. On a disk without hard links, each
 * backup downloads all files.
 *
 * The list of each backup records two facts, which decide which earlier backups the next one deletes:
 *
 * - **The retention**: `--keep` and `--keep-monthly`. A flag that is left out has its last value.
 * - **The held backups**: the last one before each large cleanup. It stays until somebody gives `--yes`.
 */
import { basename, dirname, join } from "node:path";
import { logger } from "../../runtime/log.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { exists } from "../../sync/folder/write_file.ts";
import { attempt, LocalError } from "../../sync/local_error.ts";
import type { Report } from "../../sync/report.ts";
import { dateText, shellWord } from "../../sync/words.ts";
import {
  backupListName,
  readBackupList,
  readHeading,
  readOrder,
  type Retention,
  writeBackupList,
} from "../../sync/folder/backup_list.ts";
import { syncPaths } from "../../sync/folder/disk_syncs.ts";

const log = logger("client");

const incompleteName = "incomplete";

/** The folder in which hard links are tried. */
const probeName = ".ringlinks";

const backupNames = /^\d{4}-\d\d-\d\d_\d\d-\d\d-\d\d$/;

/** The kept backups in a folder, the oldest first. Their names do not decide, as clocks and time zones change. */
export function listBackups(folder: string): readonly string[] {
  return attempt(`read the folder ${quotePath(folder)}`, () => {
    const paths = [...Deno.readDirSync(folder)].filter(({ name, isDirectory }) => isDirectory && backupNames.test(name))
      .map(({ name }) => join(folder, name)).filter(isBackup).sort();
    const orders = new Map(paths.map((path) => [path, readOrder(path) ?? 0]));
    return paths.sort((a, b) => (orders.get(a) ?? 0) - (orders.get(b) ?? 0));
  });
}

/** Whether a folder is one of the dated backups that `--keep` makes. */
export function isKeptBackup(path: string): boolean {
  return backupNames.test(basename(path)) && exists(join(path, backupListName));
}

/** Whether a folder with the name of a backup may be deleted as one. Cameras give their folders such names, too. */
function isBackup(path: string): boolean {
  return exists(join(path, backupListName)) || [...Deno.readDirSync(path)].length === 0;
}

/** The `order` of the next backup in a folder. */
export function nextOrder(folder: string): number {
  const last = listBackups(folder).at(-1);
  return Math.max(Date.now(), ((last === undefined ? last : readOrder(last)) ?? 0) + 1);
}

/**
 * Returns the folder for the next backup, with the files of the last one. If a backup was interrupted, it goes on
 * there.
 *
 * @throws {LocalError} If the folder itself is a backup.
 */
export async function beginBackup(folder: string, report: Pick<Report, "warn">): Promise<string> {
  if (await readBackupList(folder) !== undefined) {
    throw new LocalError(
      `Cannot keep earlier backups in ${quotePath(folder)}: it holds a single backup, made without --keep; ` +
        "use another folder",
      { code: "singleBackup" },
    );
  }
  const incomplete = join(folder, incompleteName);
  const last = listBackups(folder).at(-1);
  // The list comes last, so without it some files are missing.
  const isBegun = last === undefined || await readBackupList(incomplete) !== undefined;
  if (!isBegun) removeFolder(incomplete);
  Deno.mkdirSync(incomplete, { recursive: true });
  closeFolder(incomplete);
  const canLink = hasHardLinks(folder);
  if (!canLink) {
    report.warn(
      `The disk with ${quotePath(folder)} has no hard links, so each backup downloads all files, and needs ` +
        "disk space for all of them",
    );
  }
  if (isBegun) return incomplete;
  const files = await readBackupList(last) ?? [];
  // The list alone still shows which files the ring has lost.
  if (!canLink) {
    return await writeBackupList(incomplete, files, files.length > 0 ? await readHeading(last) : {})
      .then(() => incomplete);
  }
  const paths = files.filter(({ text }) => text === undefined).map(({ path }) => path);
  const folders = new Set<string>();
  for (const path of [...paths, backupListName]) {
    const parent = dirname(path);
    if (!folders.has(parent)) Deno.mkdirSync(join(incomplete, parent), { recursive: true });
    folders.add(parent);
    // Somebody may have deleted it from the last backup.
    const link = () => ifFound(() => Deno.linkSync(join(last, path), join(incomplete, path)));
    attempt(`link ${quotePath(join(last, path))} into the next backup`, link);
  }
  return incomplete;
}

/** Tries to make a hard link in a folder. FAT and many network drives cannot. */
function hasHardLinks(folder: string): boolean {
  const probe = join(folder, probeName);
  removeFolder(probe);
  try {
    Deno.mkdirSync(probe);
    Deno.writeTextFileSync(join(probe, "file"), "");
    Deno.linkSync(join(probe, "file"), join(probe, "link"));
    return true;
  } catch (error) {
    log.debug(() => `cannot make a hard link in ${folder}: ${error}`);
    return false;
  } finally {
    removeFolder(probe);
  }
}

/** Lets only its owner open the folder of a backup, which also has the private files. Call it before the first file. */
export function closeFolder(path: string): void {
  try {
    Deno.chmodSync(path, 0o700);
  } catch (error) {
    // FAT and many network drives keep no permissions.
    log.debug(() => `cannot set the permissions of ${path}: ${error}`);
  }
}

/** Gives a backup its name, and makes that durable. Returns its folder. */
export async function finishBackup(folder: string): Promise<string> {
  const finished = nextBackupIn(folder, Date.now());
  Deno.renameSync(join(folder, incompleteName), finished);
  await syncPaths(folder);
  return finished;
}

/** A free path for a backup that is finished at this time. */
export function nextBackupIn(folder: string, now: number): string {
  let time = now;
  while (exists(join(folder, nameAt(time)))) time += 1000;
  return join(folder, nameAt(time));
}

/** The name of a backup: its local time. */
function nameAt(time: number): string {
  return dateText(new Date(time), { hasSeconds: true }).replace(" ", "_").replaceAll(":", "-");
}

/** Deletes a folder with all its files, if it exists. */
export function removeFolder(path: string): void {
  attempt(`delete ${quotePath(path)}`, () => ifFound(() => Deno.removeSync(path, { recursive: true })));
}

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
