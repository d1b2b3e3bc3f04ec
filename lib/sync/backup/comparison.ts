/** Finds the contents that the folder of a backup has already, and puts them at their paths. Downloads nothing. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { optional } from "../../protocol/field.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { emptySha256 } from "../../ring/file_record.ts";
import { hashFile } from "../folder/read_file.ts";
import { isMissing, localFailure } from "../local_error.ts";
import type { Report } from "../report.ts";
import { type BackupFolder, statOf } from "./backup_folder.ts";
import type { BackedFile } from "./backup_list.ts";

/** Dates of files that differ by less are equal: some disks store only even seconds. */
const dateMsMax = 2000;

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
