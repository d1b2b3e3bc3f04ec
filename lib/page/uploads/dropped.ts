/** Dropped or selected files, with the names they will have in the ring. */
import { foldersOf, topOf } from "../../protocol/records/name.ts";

/**
 * `pathInLink` is the rest of the name after the folder of a link. It stays true when that folder is renamed. `depth` is
 * the number of parts at the end of the name that are below the file or folder that the user chose.
 */
export type NamedFile = { name: string; file: File; pathInLink?: string | undefined; depth?: number };

/** The dropped files, including those in dropped folders. */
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

/**
 * Puts files into the folder that is shown. A single folder counts as a website if it has an `index.html`. Then its
 * files are stored without its name, as with `ring put folder/`.
 *
 * @param folder empty, or with a slash at its end
 */
export function placeFiles(files: readonly NamedFile[], folder: string, { mayBeSite = true } = {}): NamedFile[] {
  const tops = new Set(files.map(({ name }) => topOf(name)));
  const [top = ""] = tops;
  const isSite = mayBeSite && files.some(({ name }) => name === `${top}index.html`);
  const cut = tops.size === 1 && isSite ? top.length : 0;
  return files.map(({ name, file }) => ({ name: folder + name.slice(cut), file, depth: foldersOf(name).length }));
}

/** @param files the files that were found so far; this function adds more */
async function readEntry(entry: FileSystemEntry, files: NamedFile[]): Promise<void> {
  if (isFile(entry)) {
    const file = await new Promise<File>((resolve, reject) => entry.file(resolve, reject));
    files.push({ name: entry.fullPath.replace(/^\//, ""), file });
  } else if (isDirectory(entry)) {
    for (const child of await readDirectory(entry)) await readEntry(child, files);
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
