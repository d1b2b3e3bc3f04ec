/**
 * Renamed files: after `mv members Members` on the disk, a deploy uploads new files, and the password or the privacy
 * stays with the old name. That a new file is a renamed one is a guess, so it only leads to a question or a warning.
 */
import { basename } from "node:path/posix";
import type { ReaderMap } from "../../../client/reader_map.ts";
import { folderAbove, isHeadersFile } from "../../../protocol/records/name.ts";
import type { FileRecord } from "../../../ring/file_record.ts";

/** A file that a deploy adds. */
export interface AddedFile {
  readonly name: string;
  readonly size: number;
  /** Finds its SHA-256. */
  readonly hash: () => string | undefined | Promise<string | undefined>;
}

/** The two sides of a deploy. */
export interface Renaming {
  readonly added: readonly AddedFile[];
  /** The files of the ring that the deploy deletes, and those that it spares. */
  readonly deleted: readonly FileRecord[];
  readonly spared: readonly FileRecord[];
  /** The readers of all files in the deployed folder, before the deploy. */
  readonly before: ReaderMap;
}

/**
 * Finds the closed file that each new one may have been: it has the same content, or the same name apart from capitals.
 * In a new folder, the last part of the name of a deleted file is enough. Returns the old names by the new ones.
 */
export async function findRenamed({ added, deleted, spared, before }: Renaming): Promise<ReadonlyMap<string, string>> {
  const isClosed = ({ name }: FileRecord) => before.isClosed(name) && !isHeadersFile(name);
  const formerNames = new Map<string, string>();
  const closed = added.length === 0 ? [] : [...deleted, ...spared].filter(isClosed);
  if (closed.length === 0) return formerNames;
  const sizes = new Set(closed.map(({ size }) => size));
  const byHash = new Map(closed.map(({ sha256, name }) => [sha256, name]));
  const byName = new Map(closed.map(({ name }) => [name.normalize().toLowerCase(), name]));
  const byLeaf = new Map(deleted.filter(isClosed).map(({ name }) => [basename(name.normalize()), name]));
  const oldFolders = new Set(before.files.keys().map(folderAbove));
  for (const { name: given, size, hash } of added) {
    const name = given.normalize();
    const former = byName.get(name.toLowerCase()) ??
      (size > 0 && sizes.has(size) ? byHash.get(await hash() ?? "") : undefined) ??
      (oldFolders.has(folderAbove(name)) ? undefined : byLeaf.get(basename(name)));
    if (former !== undefined) formerNames.set(name, former.normalize());
  }
  return formerNames;
}
