/**
 * A backup: makes a local folder equal to the ring.
 *
 * - The folder has the files, so people can read them without a ring. The rest is in the list of the
 *   backup (`backup_list.ts`), with the SHA-256 of each file.
 * - The next backup gets only files whose SHA-256 has changed. If the list does not tell what a local file has, as
 *   after an interrupted backup, the file is read.
 * - A file that the server lacks stays, unless it was deleted (`next_files.ts`).
 * - `guards.ts` checks the folder, `backup_folder.ts` finds what it has, and `downloads.ts` gets the rest.
 * - With `--keep`, each backup has a folder of its own (`kept_backups.ts`). Without it, a mass overwrite leaves the
 *   replaced files for a month (`replaced_files.ts`).
 *
 * Not in a backup: files in buckets, keys, mounts, locks, previews, and older versions.
 */
import { dirname, join, resolve } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { RingError } from "../../client/ring_error.ts";
import { isInternalFile, quotePath, quoteText } from "../../protocol/records/name.ts";
import { countText } from "../../runtime/counts.ts";
import { readableNames } from "../../runtime/system/files.ts";
import { type DiskRules, findDiskRules, pathOn } from "../../sync/folder/disk_paths.ts";
import { assertDiskMounted } from "../../sync/folder/known_disks.ts";
import { privateListName, writePrivateList } from "../../sync/folder/private_list.ts";
import { removePartsIn } from "../../sync/folder/part_files.ts";
import { exists, removeIfExists } from "../../sync/folder/write_file.ts";
import { attemptAsync } from "../../sync/local_error.ts";
import type { Report } from "../../sync/report.ts";
import { shellWord } from "../../sync/words.ts";
import { BackupFolder, type BackupTally, findWanted, followMoves, keepFile, outdated } from "./backup_folder.ts";
import { type BackedFile, readBackupList, readHeading, readOrder } from "../../sync/folder/backup_list.ts";
import { findNextFiles, type NextFiles, protectKept } from "./next_files.ts";
import { placeFiles } from "./backup_records.ts";
import { syncPaths } from "../../sync/folder/disk_syncs.ts";
import { Downloads } from "./downloads.ts";
import {
  assertEmpty,
  assertNoCleanup,
  assertNoLinks,
  assertNothingLost,
  describeCleanup,
  lockFolder,
  type Succession,
} from "./guards.ts";
import {
  backupsToDelete,
  beginBackup,
  closeFolder,
  findHeld,
  finishBackup,
  listBackups,
  nextBackupIn,
  nextOrder,
  readRotation,
  removeFolder,
  type RetentionFlags,
  type Rotation,
} from "./kept_backups.ts";
import { expireReplaced, findMassOverwrite, keepReplaced } from "./replaced_files.ts";

/** How often the ring is listed while others delete or move files. */
const listingsMax = 3;

/** Only the owner has access to a new backup: it also has the private files. */
const folderMode = 0o700;

export interface BackupOptions extends RetentionFlags {
  readonly folder: string;
  readonly tally: BackupTally;
}

/** A finished backup. */
export interface MadeBackup {
  /** If several are kept, a folder within the one of the options. */
  readonly folder: string;
  /** How many files it has, or should have; without the internal ones. */
  readonly fileCount: number;
  /** The size of the files that were fetched. */
  readonly bytes: number;
  /** The names of the files that were removed. */
  readonly deleted: readonly string[];
  /** The last comparison with the ring. */
  readonly next: NextFiles;
  /** Present if several backups are kept. */
  readonly rotation?: Rotation;
  /** The folders of the kept backups that were deleted. */
  readonly deletedBackups?: readonly string[];
}

/** Makes a folder equal to the ring. Returns when the backup is on the disk. */
export function makeBackup(context: Remote & Report, options: BackupOptions): Promise<MadeBackup> {
  return attemptAsync(`back up to ${quotePath(options.folder)}`, () => writeBackup(context, options));
}

async function writeBackup(context: Remote & Report, options: BackupOptions): Promise<MadeBackup> {
  const { folder, yes, tally } = options;
  assertDiskMounted(folder);
  await attemptAsync(`create the folder ${quotePath(folder)}`, () => makeFolder(folder));
  using _lock = lockFolder(folder);
  const rotation = await readRotation(folder, options);
  if (rotation === undefined) {
    const result = await new Backup(context, { folder, tally }).update({ yes });
    for (const path of expireReplaced(folder)) context.print(`deleted the replaced files in ${path}`);
    return { ...result, folder };
  }
  const [earlier, incomplete] = [listBackups(folder), await beginBackup(folder, context)];
  // An interrupted backup may have found a cleanup.
  const held = yes ? [] : [...new Set([...rotation.held, ...await findHeld(earlier, incomplete)])];
  const series = { ...rotation, held, order: nextOrder(folder) };
  const backup = new Backup(context, { folder: incomplete, series, tally });
  const result = await backup.update({ yes });
  const finished = await finishBackup(folder);
  // An earlier backup may have the last good copy of a file that this one lacks.
  const isComplete = backup.isComplete && result.next.outdated.size === 0;
  const deletedBackups = isComplete ? backupsToDelete([...earlier, finished], series) : [];
  for (const path of deletedBackups) {
    removeFolder(path);
    context.print(`deleted the backup ${path}`);
  }
  return { ...result, folder: finished, rotation: series, deletedBackups };
}

async function makeFolder(path: string): Promise<void> {
  const parents: string[] = [];
  for (let at = resolve(path); !exists(at) && at !== dirname(at); at = dirname(at)) parents.push(dirname(at));
  await Deno.mkdir(path, { recursive: true, mode: folderMode });
  // A folder that its user may not read cannot be synced.
  for (const parent of parents) if (readableNames(parent).length > 0) await syncPaths(parent);
}

/** The position of a backup among kept ones. */
interface Series extends Rotation {
  readonly order: number;
  readonly held: string[];
}

/** A folder that becomes equal to the ring. */
class Backup {
  readonly #context: Remote & Report;
  readonly #folder: BackupFolder;
  readonly #downloads: Downloads;
  readonly #series: Series | undefined;
  /** The folders that may have the files of the last backup. Without hard links, a new folder is empty. */
  readonly #sources: readonly string[];
  readonly #tally: BackupTally;
  #servers: readonly string[] | undefined;

  constructor(
    context: Remote & Report,
    { folder, series, tally }: Pick<BackupOptions, "folder" | "tally"> & { readonly series?: Series },
  ) {
    this.#context = context;
    this.#folder = new BackupFolder(folder);
    this.#downloads = new Downloads(context, { folder: this.#folder, tally, hasEarlier: series?.last !== undefined });
    this.#series = series;
    this.#sources = series?.last === undefined ? [folder] : [folder, series.last];
    this.#tally = tally;
  }

  /** Whether all files have arrived. */
  get isComplete(): boolean {
    return !this.#folder.files.values().some(({ isPending }) => isPending);
  }

  async update({ yes }: { readonly yes: boolean }): Promise<Omit<MadeBackup, "folder">> {
    removeIfExists(this.#folder.part);
    const first = await readBackupList(this.#folder.path) ?? await this.#begin();
    const disk = await findDiskRules(this.#folder.path);
    this.#servers = (await readHeading(this.#folder.path)).servers;
    // A file that is gone when its turn comes may have been moved, so the ring is listed again.
    for (let [before, listings] = [first, 1];; listings++) {
      const last = { files: before, servers: this.#servers, folders: this.#sources };
      const next = await this.#context.ask((client) => findNextFiles(client, last));
      const kept = protectKept(next, { folder: this.#series?.last ?? this.#folder.path, before });
      const files = placeFiles([...kept, ...next.current], disk);
      if (!yes) this.#protectLast({ before: first, after: files }, next);
      if (this.#series === undefined) await this.#keepReplaced({ before, after: files });
      this.#servers = next.ring.status.members.map(({ id }) => id);
      await this.#makeEqual(files, { before, kept, places: next.places, disk });
      const gone = this.#downloads.takeGone();
      if (gone.length > 0 && listings < listingsMax) {
        before = [...this.#folder.files.values()];
        continue;
      }
      // The next backup finds out whether they were deleted.
      for (const file of gone) {
        await keepFile(this.#folder, { file: { ...file, isPending: true }, sources: this.#sources });
      }
      for (const name of next.outdated) {
        const reason = "no live server has its newest content. The backup keeps the older one. " +
          "Start the server that is off, and back up again";
        this.#tally.fail({ name }, new RingError("unavailable", `Cannot get ${quoteText(name)}: ${reason}`));
      }
      this.#folder.makeFolders(disk, this.#tally);
      // All its folders are new.
      if (this.#series !== undefined) { for (const { path } of files) this.#folder.noteChanged(dirname(path)); }
      await this.#writeList();
      for (const sentence of next.ring.missing) this.#context.remark(sentence);
      const saved = [...this.#folder.files.values()].filter(({ text }) => text === undefined);
      const deleted = first.filter(({ name, text }) => text === undefined && !this.#folder.files.has(name));
      return { fileCount: saved.length, bytes: this.#downloads.bytes, deleted: deleted.map(({ name }) => name), next };
    }
  }

  /** Changes the folder from the files `before` to `files`, which include the `kept` ones. `places` are private. */
  async #makeEqual(
    files: readonly BackedFile[],
    { before, kept, places, disk }: Record<"before" | "kept", readonly BackedFile[]> & {
      readonly places: readonly string[];
      readonly disk: DiskRules;
    },
  ): Promise<void> {
    const keptPaths = new Map(kept.map(({ name, path }) => [name, path]));
    const current = files.filter(({ name }) => !keptPaths.has(name));
    const old = outdated(before.filter(({ name }) => !keptPaths.has(name)), files);
    this.#folder.files.clear();
    assertNoLinks(this.#folder, [...old, ...files]);
    for (const file of files.filter(({ name }) => keptPaths.has(name))) {
      await keepFile(this.#folder, { file, from: keptPaths.get(file.name), sources: this.#sources });
    }
    followMoves(this.#folder, { old, files: current.filter(({ text }) => text === undefined) });
    for (const { path } of old) this.#folder.remove(path);
    const wanted = await findWanted(this.#folder, { files: current, before, report: this.#context });
    // After an interruption, only this list tells which files belong to the backup, and who may read them.
    if (wanted.length > 0) await this.#writeList();
    // First: `ring put` also keeps the files of an interrupted backup private.
    await writePrivateList(this.#folder.path, {
      places: places.map((place) => this.#folder.files.get(place)?.path ?? pathOn(disk, place)),
      from: "",
    });
    this.#folder.noteChanged(privateListName);
    await this.#downloads.get(wanted);
    removePartsIn(this.#folder.path);
  }

  /** Begins a backup in an empty folder. */
  async #begin(): Promise<readonly BackedFile[]> {
    removePartsIn(this.#folder.path);
    assertEmpty(this.#folder.path);
    closeFolder(this.#folder.path);
    await this.#writeList();
    return [];
  }

  /** Holds the last backup if most files were deleted. Throws if it is the only one, or of another ring. */
  #protectLast(files: Succession, { isOtherRing }: NextFiles): void {
    const series = this.#series;
    if (isOtherRing) assertNothingLost(series?.last ?? this.#folder.path, files);
    if (series?.last === undefined) return assertNoCleanup(this.#folder.path, files);
    const isCleanup = describeCleanup(files.before, files.after) !== undefined;
    if (isCleanup && !series.held.includes(series.last)) series.held.push(series.last);
  }

  async #keepReplaced({ before, after }: Succession): Promise<void> {
    const files = findMassOverwrite({ before, after });
    if (files.length === 0) return;
    assertNoLinks(this.#folder, files);
    const path = await keepReplaced(this.#folder.path, { files, before });
    this.#context.warn(
      `Most files were overwritten, so the backup keeps ${countText(files.length, "replaced file")} for 30 days. ` +
        `To bring them back: ring restore / --from ${shellWord(path)}`,
    );
  }

  async #writeList(): Promise<void> {
    const { order, retention, held } = this.#series ?? {};
    const heading = { order, servers: this.#servers, retention, held: held?.flatMap((path) => readOrder(path) ?? []) };
    await this.#folder.writeList(heading, this.#context);
  }
}

interface BackupPlan {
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
