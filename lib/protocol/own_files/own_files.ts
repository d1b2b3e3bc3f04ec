/**
 * The kinds of the ring's own files, one for each purpose.
 *
 * Every server needs these files, but they are not part of a site. HTTP does not serve them, lists leave them out, and so
 * does a backup. The ring keeps no older versions of them (`hasVersions` in `lib/storage/version_rules.ts`).
 */
import { Buffer } from "node:buffer";
import { besideFolder, ownFolder, purgedFolder } from "../../ring/file_record.ts";
import {
  accessFolder,
  certificateFolder,
  indexFolder,
  keyFolder,
  lockFolder,
  markerFolder,
  noticeFolder,
  partFolder,
  propertyFolder,
  uploadFolder,
} from "../records/name.ts";

/** The thing that a file is about. Clients that may use it may use the file, too. */
export interface Subject {
  /**
   * - `file`: an ordinary file is about itself.
   * - `path`: a file or a folder; the name has no slash at its end.
   * - `object`: an object of S3 whose key is not valid as the name of a file.
   * - `bucket`: an upload to a bucket; the name ends with a slash.
   * - `upload`: a part of an upload. Only clients that know its random ID can name it.
   * - `ring`: the whole ring.
   */
  readonly type: "file" | "path" | "object" | "bucket" | "upload" | "ring";
  /** The name of the file, folder, object or bucket; empty for the other types. */
  readonly name: string;
}

/** One kind of the ring's own files. */
interface OwnKind {
  /** The beginning of their names. */
  readonly folder: string;
  readonly about: Exclude<Subject["type"], "file">;
  /** Whether a copy of the file or folder that they are about gets a copy of them. */
  readonly isCopied: boolean;
  /** Whether no client can put them. */
  readonly isReserved?: true;
}

/** All kinds. If two folders match a name, the first one counts. */
const ownKinds: readonly OwnKind[] = [
  { folder: propertyFolder, about: "path", isCopied: true },
  { folder: lockFolder, about: "path", isCopied: false },
  { folder: markerFolder, about: "path", isCopied: true },
  { folder: indexFolder, about: "object", isCopied: false },
  // Keys of people and programs, and mounts.
  { folder: accessFolder, about: "ring", isCopied: false },
  { folder: keyFolder, about: "object", isCopied: false },
  { folder: uploadFolder, about: "bucket", isCopied: false },
  { folder: partFolder, about: "upload", isCopied: false },
  { folder: certificateFolder, about: "ring", isCopied: false },
  { folder: noticeFolder, about: "ring", isCopied: false },
  { folder: purgedFolder, about: "ring", isCopied: false },
  { folder: besideFolder, about: "ring", isCopied: false },
  // All others: later versions may have more kinds.
  { folder: ownFolder, about: "ring", isCopied: false, isReserved: true },
];

/** The folders of the files that are about one file or folder, and have its name. */
export const pathFolders: readonly string[] = ownKinds.filter(({ about }) => about === "path").map(({ folder }) =>
  folder
);

/** The folders of the files that belong to a file or a folder, and are in its copies and backups. */
export const copiedFolders: readonly string[] = ownKinds.filter(({ isCopied }) => isCopied).map(({ folder }) => folder);

/** The kind of one of the ring's own files; `undefined` for other files. */
export function kindOf(name: string): OwnKind | undefined {
  return ownKinds.find(({ folder }) => name.startsWith(folder));
}

/**
 * The place of a file in the tree that people see: its name, or that of a folder, with a slash at its end, if it is the
 * marker of one. `undefined` for all others of the ring's own files.
 */
export function placeOf(name: string): string | undefined {
  const { folder = "" } = kindOf(name) ?? {};
  if (folder === "") return name;
  return folder === markerFolder ? `${name.slice(folder.length)}/` : undefined;
}

/** Whether a list of the names with `prefix` may have a file. Only a client that names an upload gets its parts. */
export function isListedUnder(name: string, prefix: string): boolean {
  return !name.startsWith(partFolder) || subjectOf(prefix).type === "upload";
}

const uploadId = /^[0-9a-z]{29}\//;

/** Finds out what a file is about. */
export function subjectOf(name: string): Subject {
  const kind = kindOf(name);
  if (kind === undefined) return { type: "file", name };
  const ring: Subject = { type: "ring", name: "" };
  const { folder, about: type } = kind;
  const rest = name.slice(folder.length);
  const [bucket = ""] = rest.split("/", 1);
  switch (type) {
    case "path":
      return { type, name: rest };
    case "object": {
      const key = Buffer.from(rest.slice(bucket.length + 1), "hex").toString();
      return { type, name: `${bucket}/${key}` };
    }
    case "bucket":
      return { type, name: `${bucket}/` };
    case "upload":
      return uploadId.test(rest) ? { type, name: "" } : ring;
    case "ring":
      return ring;
  }
}
