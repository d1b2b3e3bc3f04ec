/** Finds the files in the trash that were deleted together with their folder. */
import type { Replies } from "../../protocol/http_replies.ts";
import { foldersAbove, isFolderName } from "../../protocol/records/name.ts";
import { countText } from "../../runtime/counts.ts";

/** A deleted file or empty folder. `isOther` if it is among the `others`: a later file has taken its name. */
export type Deleted = Replies["deleted.json"]["files"][number] & { isOther?: boolean };

/** A deleted folder, with its files, the newest first, and then its empty folders. */
export interface DeletedFolder {
  readonly name: string;
  readonly files: Deleted[];
}

/** Mirrors and programs delete a folder file by file, with pauses of at most so many milliseconds. */
const pauseMsMax = 10 * 60_000;

/** Returns the deleted folders, and the files that were deleted by themselves. Both have the newest first. */
export function findDeletedFolders(files: readonly Deleted[]): { folders: DeletedFolder[]; singles: Deleted[] } {
  const all = [...files].sort((a, b) => Number(a.deletion < b.deletion) - Number(a.deletion > b.deletion));
  const sorted = all.filter(({ name }) => !isFolderName(name));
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
  const alone: DeletedFolder[] = [];
  for (const empty of all.filter(({ name }) => isFolderName(name))) {
    const { folder: name = empty.name, id } = empty;
    const around = foldersAbove(empty.name).flatMap((name) => found.get(name) ?? []);
    const folder = around.find(({ files: [first = empty] }) => (id && first.id === id) || isOneDeletion(empty, first));
    if (folder !== undefined) folder.files.push(empty);
    else if (found.has(name)) alone.push({ name: empty.name, files: [empty] });
    else found.set(name, { name, files: [empty] });
  }
  const folders = [...found.values(), ...alone].filter(({ files: [first, second] }) =>
    second !== undefined || isFolderName(first?.name ?? "")
  );
  const inFolders = new Set(folders.flatMap(({ files }) => files));
  return { folders, singles: sorted.filter((file) => !inFolders.has(file)) };
}

/** For example `3 files and 1 empty folder`. `kind` is the noun for a file. */
export function countDeleted(deleted: readonly Deleted[], kind = "file"): string {
  const { length: folders } = deleted.filter(({ name }) => isFolderName(name));
  const files = folders > 0 && folders === deleted.length ? [] : [countText(deleted.length - folders, kind)];
  return [...files, ...folders > 0 ? [countText(folders, "empty folder")] : []].join(" and ");
}

function isOneDeletion(file: Deleted, later: Deleted): boolean {
  if (file.withFolder || later.withFolder) return file.withFolder === later.withFolder && file.id === later.id;
  return Math.abs(Date.parse(later.deleted) - Date.parse(file.deleted)) <= pauseMsMax;
}
