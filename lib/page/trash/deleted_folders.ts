/** Finds the files in the trash that were deleted together with their folder. */
import type { Replies } from "../../protocol/http_replies.ts";
import { foldersAbove } from "../../protocol/records/name.ts";

/** A deleted file. `isOther` if it is among the `others`: a later file has taken its name. */
export type Deleted = Replies["deleted.json"]["files"][number] & { isOther?: boolean };

/** A deleted folder, and its files, the newest first. */
export interface DeletedFolder {
  readonly name: string;
  readonly files: Deleted[];
}

/** Mirrors and programs delete a folder file by file, with pauses of at most so many milliseconds. */
const pauseMsMax = 10 * 60_000;

/** Returns the deleted folders, and the files that were deleted by themselves. Both have the newest first. */
export function findDeletedFolders(files: readonly Deleted[]): { folders: DeletedFolder[]; singles: Deleted[] } {
  const sorted = [...files].sort((a, b) => Number(a.deletion < b.deletion) - Number(a.deletion > b.deletion));
  const found = new Map<string, DeletedFolder>();
  for (const file of sorted) {
    if (file.folder === undefined) continue;
    const around = foldersAbove(file.name).flatMap((name) => found.get(name) ?? []);
    const folder = around.find(({ files }) => isOneDeletion(file, files[files.length - 1] ?? file));
    if (folder !== undefined) folder.files.push(file);
    else if (file.withFolder ? !found.has(file.folder) : around.length === 0) {
      found.set(file.folder, { name: file.folder, files: [file] });
    }
  }
  const folders = [...found.values()].filter(({ files }) => files.length > 1);
  const inFolders = new Set(folders.flatMap(({ files }) => files));
  return { folders, singles: sorted.filter((file) => !inFolders.has(file)) };
}

function isOneDeletion(file: Deleted, later: Deleted): boolean {
  if (file.withFolder || later.withFolder) return file.withFolder === later.withFolder && file.id === later.id;
  return Date.parse(later.deleted) - Date.parse(file.deleted) <= pauseMsMax;
}
