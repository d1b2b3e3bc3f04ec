/**
 * The folder of one backup, and its list. The list calls a file complete only when the file is on the disk.
 *
 * A content that the folder has already is put at its path, and is not downloaded again.
 */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { optional } from "../../protocol/field.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { emptySha256 } from "../../ring/file_record.ts";
import { type DiskRules, pathOn } from "../../sync/folder/disk_paths.ts";
import { hashFile } from "../../sync/folder/read_file.ts";
import { exists } from "../../sync/folder/write_file.ts";
import { attempt, ifThere, isMissing, localFailure, succeeds } from "../../sync/local_error.ts";
import type { Report } from "../../sync/report.ts";
import { type BackedFile, type Heading, writeBackupList } from "../../sync/folder/backup_list.ts";
import { syncPaths } from "../../sync/folder/disk_syncs.ts";

/** A file is saved under this name in the folder of the backup until it is complete. */
const partName = ".ring-0.part";

/** Dates of files that differ by less are equal: some disks store only even seconds. */
const dateMsMax = 2000;

/** Collects the files that were fetched, and those that have failed. */
export interface BackupTally {
  readonly files: Record<string, unknown>[];
  fail(file: { readonly name: string }, error: unknown): void;
}

/** Changes the files of a backup, and remembers which of them are not durable yet. */
export class BackupFolder {
  /** The files as they will be in the list, by their names. */
  readonly files = new Map<string, BackedFile>();
  /** The path of the file that is being written. */
  readonly part: string;
  /** The paths that have changed since the list was written. */
  readonly #unsynced = new Set<string>();

  constructor(readonly path: string) {
    this.part = this.pathOf(partName);
  }

  /** The whole path for a path in the folder. */
  pathOf(path: string): string {
    return join(this.path, path);
  }

  /** Notes a path that has to be synced before the next list. */
  noteChanged(path: string): void {
    this.#unsynced.add(path);
  }

  /** Gives the complete part its date, and renames it to its path. */
  place({ path, modified }: BackedFile): void {
    const place = this.pathOf(path);
    Deno.utimeSync(this.part, new Date(), new Date(modified));
    if (!existsSync(dirname(place))) Deno.mkdirSync(dirname(place), { recursive: true });
    Deno.renameSync(this.part, place);
    this.noteChanged(path);
  }

  /** Removes a file, and the folders that are empty then. */
  remove(path: string): void {
    this.noteChanged(dirname(path));
    attempt(`delete ${quotePath(this.pathOf(path))}`, () => ifThere(() => Deno.removeSync(this.pathOf(path))));
    // Stops at the first folder that has other files.
    let parent = dirname(path);
    while (parent !== "." && succeeds(() => Deno.removeSync(this.pathOf(parent)))) parent = dirname(parent);
  }

  /** Creates the folders that are empty in the ring. */
  makeFolders(disk: DiskRules, tally: BackupTally): void {
    for (const name of this.files.keys()) {
      const place = placeOf(name);
      if (!place?.endsWith("/")) continue;
      const folder = pathOn(disk, place.slice(0, -1));
      const path = this.pathOf(folder);
      try {
        if (exists(path)) continue;
        Deno.mkdirSync(path, { recursive: true });
        this.noteChanged(folder);
      } catch (error) {
        // A file of the same name is in the way: the list still has the folder.
        if (!(error instanceof Deno.errors.AlreadyExists)) {
          tally.fail({ name }, localFailure(error, `create the folder ${quotePath(path)}`));
        }
      }
    }
  }

  /**
   * Syncs the files, and then writes the list. One sync of each file when it arrives would take several times as long.
   */
  async writeList(heading: Heading, report: Report): Promise<void> {
    using progress = report.progress("save", { totalBytes: 0, totalFiles: this.#unsynced.size });
    await syncPaths(this.path, { paths: this.#unsynced, progress });
    this.#unsynced.clear();
    await writeBackupList(this.path, this.files.values(), heading);
  }
}

/** The facts of the thing at a path; `undefined` if there is none. */
export function statOf(path: string): Deno.FileInfo | undefined {
  return attempt(`read ${quotePath(path)}`, () => ifThere(() => Deno.lstatSync(path)));
}

/** Finds the files that the folder does not have yet. */
export async function findWanted(
  folder: BackupFolder,
  { files, before, report }: Record<"files" | "before", readonly BackedFile[]> & { readonly report: Report },
): Promise<readonly BackedFile[]> {
  const known = new Map(before.map((file) => [file.path, file]));
  const wanted: BackedFile[] = [];
  // After an interrupted backup, this reads all files.
  using progress = report.progress("compare", { totalBytes: 0, totalFiles: files.length });
  for (const file of files) {
    const found = await findFile(folder, { file, known: known.get(file.path) });
    folder.files.set(file.name, found ?? { ...file, isPending: true });
    if (found === undefined) wanted.push(file);
    progress.addFile();
  }

  return wanted;
}

/** The file, if the folder has it with this content. */
async function findFile(
  folder: BackupFolder,
  { file, known }: { readonly file: BackedFile; readonly known: BackedFile | undefined },
): Promise<BackedFile | undefined> {
  if (file.text !== undefined) {
    if (file.sha256 === emptySha256) return file;
    const isSame = known?.sha256 === file.sha256 && known.text !== undefined;
    return isSame ? { ...file, ...optional("text", known.text) } : undefined;
  }
  const path = folder.pathOf(file.path);
  // Most new files are missing, and an exception for each would take longer.
  const info = known !== undefined || existsSync(path) ? statOf(path) : undefined;
  if (info?.isFile !== true || info.size !== file.size) return undefined;
  const isKnown = known !== undefined && !known.isPending && hasDate(info, known.modified);
  const sha256 = isKnown ? known.sha256 : await hashFile(path, info.size);
  if (sha256 !== file.sha256) return undefined;
  // An interrupted backup has not synced it.
  if (!isKnown) folder.noteChanged(file.path);
  if (!hasDate(info, file.modified)) {
    // Earlier backups may have the same file by a hard link, and keep its date.
    await Deno.copyFile(path, folder.part);
    folder.place(file);
  }
  return file;
}

/**
 * Keeps the content that one of the `sources` has for a file, at the path `from`. Leaves the file out if there is none.
 */
export async function keepFile(
  folder: BackupFolder,
  { file, from = file.path, sources }: {
    readonly file: BackedFile;
    readonly from?: string | undefined;
    readonly sources: readonly string[];
  },
): Promise<void> {
  const { isPending, ...line } = file;
  const { name, path, text } = line;
  if (text !== undefined) return void (isPending ? folder.files.delete(name) : folder.files.set(name, file));
  const place = folder.pathOf(path);
  const source = sources.find((source) => statOf(join(source, from))?.isFile);
  if (source === undefined) return void folder.files.delete(name);
  try {
    if (source !== folder.path) {
      await Deno.copyFile(join(source, from), folder.part);
      folder.place(file);
    } else if (from !== path) {
      Deno.renameSync(join(source, from), place);
      folder.noteChanged(path);
    }
    if (isPending) folder.noteChanged(path);
    // The version in a pending line may not have arrived.
    folder.files.set(
      name,
      isPending ? { ...line, size: Deno.statSync(place).size, sha256: await hashFile(place) } : file,
    );
  } catch (error) {
    throw localFailure(error, `write ${quotePath(place)}`);
  }
}

/** Renames the files that were moved in the ring. The copy here may be the last good one. */
export function followMoves(
  folder: BackupFolder,
  { old, files }: Record<"old" | "files", readonly BackedFile[]>,
): void {
  const gone = Map.groupBy(old.filter(({ isPending }) => !isPending), ({ sha256 }) => sha256);
  for (const { sha256, path } of gone.size === 0 ? [] : files) {
    const place = folder.pathOf(path);
    const source = gone.has(sha256) && statOf(place) === undefined ? gone.get(sha256)?.pop() : undefined;
    if (source === undefined) continue;
    try {
      Deno.mkdirSync(dirname(place), { recursive: true });
      Deno.renameSync(folder.pathOf(source.path), place);
      folder.noteChanged(path);
    } catch (error) {
      // The file is missing, or another one is in the way. It is downloaded then.
      if (!isMissing(error) && !(error instanceof Deno.errors.AlreadyExists)) {
        throw localFailure(error, "move a file");
      }
    }
  }
}

/** The files on the disk whose paths none of the new files has. */
export function outdated(before: readonly BackedFile[], files: readonly BackedFile[]): readonly BackedFile[] {
  const paths = new Set(files.map(({ path }) => path));
  return before.filter(({ path, text }) => text === undefined && !paths.has(path));
}

function hasDate({ mtime }: Deno.FileInfo, modified: number): boolean {
  return mtime !== null && Math.abs(mtime.getTime() - modified) < dateMsMax;
}
