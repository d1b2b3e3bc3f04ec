/** Dropped or selected files, with the names they will have in the ring. */
import type { OwnStatus } from "../../protocol/http_replies.ts";
import { foldersOf, topOf } from "../../protocol/records/name.ts";

/**
 * `pathInLink` is the rest of the name after the folder of a link. It stays true when that folder is renamed. `depth` is
 * the number of parts at the end of the name that are below the file or folder that the user chose. The `name` of an
 * empty folder ends with a slash, and its `file` is empty.
 */
export type NamedFile = { name: string; file: File; pathInLink?: string | undefined; depth?: number };

/** The dropped files, including the files and empty folders in dropped folders. */
export async function readDrop(transfer: DataTransfer): Promise<NamedFile[]> {
  // The browser clears the entries when the event ends, so this reads all before the first `await`.
  const items = [...transfer.items].filter(({ kind }) => kind === "file");
  const entries = items.map((item) => item.webkitGetAsEntry());
  const loose = items.map((item) => item.getAsFile());
  const files: NamedFile[] = [];
  for (const [index, entry] of entries.entries()) {
    const file = loose[index];
    if (entry?.isDirectory) await readEntry(entry, files);
    else if (file) files.push({ name: file.name, file });
  }
  return files;
}

/** The files that were chosen in a dialog. */
export function readChoice(list: FileList): NamedFile[] {
  return [...list].map((file) => ({ name: file.webkitRelativePath || file.name, file }));
}

/** Whether visitors get the `index.html` of this folder as the start page of a site. */
export function isSiteRoot(folder: string, { site, sites = [], isPrivate }: OwnStatus): boolean {
  if (folder === "") return site === undefined && !isPrivate;
  return folder === site || sites.some((one) => one.folder === folder);
}

/**
 * Puts files into the folder that is shown. With `mayBeSite`, a single folder counts as a website if it has an
 * `index.html`. Then its files are stored without its name, as with `ring put folder/`.
 *
 * @param folder empty, or with a slash at its end
 */
export function placeFiles(files: readonly NamedFile[], folder: string, { mayBeSite = false } = {}): NamedFile[] {
  const tops = new Set(files.map(({ name }) => topOf(name)));
  const [top = ""] = tops;
  const isSite = mayBeSite && files.some(({ name }) => name === `${top}index.html`);
  const cut = tops.size === 1 && isSite ? top.length : 0;
  return files.map(({ name, file }) => ({
    name: folder + name.slice(cut),
    file,
    depth: foldersOf(name.replace(/\/$/, "")).length,
  }));
}

/** @param files the files that were found so far; this function adds more */
async function readEntry(entry: FileSystemEntry, files: NamedFile[]): Promise<void> {
  if (isFile(entry)) {
    const file = await new Promise<File>((resolve, reject) => entry.file(resolve, reject));
    files.push({ name: entry.fullPath.replace(/^\//, ""), file });
  } else if (isDirectory(entry)) {
    const children = await readDirectory(entry);
    if (children.length === 0) files.push({ name: `${entry.fullPath.replace(/^\//, "")}/`, file: new File([], "") });
    for (const child of children) await readEntry(child, files);
  }
}

async function readDirectory(directory: FileSystemDirectoryEntry): Promise<FileSystemEntry[]> {
  const reader = directory.createReader();
  const entries: FileSystemEntry[] = [];
  while (true) {
    // `readEntries()` returns some entries per call, and none at the end.
    const part = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
    if (part.length === 0) return entries;
    for (const entry of part) entries.push(entry);
  }
}

function isFile(entry: FileSystemEntry): entry is FileSystemFileEntry {
  return entry.isFile;
}

function isDirectory(entry: FileSystemEntry): entry is FileSystemDirectoryEntry {
  return entry.isDirectory;
}
