/** The plan of `ring sync`: the steps that make a folder of the ring equal to a local one. */
import { orderChanges } from "../files/change_order.ts";
import { factOf, type Facts, withFacts } from "../protocol/records/facts.ts";
import { foldersOf, type Named, spelledName } from "../protocol/records/name.ts";
import { deployDepthOf } from "../protocol/records/origin.ts";
import type { FileRecord } from "../ring/file_record.ts";
import type { LocalFile } from "./folder/local_files.ts";
import { type Deletion, deletionOf, type FileFields, isDeletion, type Upload } from "./send/step.ts";

/** A file of the ring or of a bucket, with its name composed. */
export type NamedRecord = FileRecord & Named;

/** The two sides of a sync. */
export interface SyncSides {
  /** The folder of the ring, with a slash at its end; by default the whole ring. */
  readonly prefix?: string;
  /** The files of the folder, under their names in the ring. */
  readonly files: readonly LocalFile[];
  /** The files of the ring at the same path. */
  readonly records: readonly NamedRecord[];
  /** Whether a local file is equal to the file in the ring. */
  readonly isSame: (file: LocalFile, record: NamedRecord) => boolean;
  /** Whether a file stays in the ring although the folder does not have it. */
  readonly isKept: (name: string) => boolean;
}

/** The steps of a sync. Each changes a file of the ring only if it is still the one that was compared. */
export interface SyncPlan {
  readonly steps: readonly (Upload | Deletion)[];
  /** The files of the ring that the steps delete. */
  readonly deleted: readonly NamedRecord[];
  /** How many files are equal on both sides. */
  readonly sameCount: number;
  /** The equal files whose records do not name this deploy yet. A mounted bucket cannot store that. */
  readonly adopted: readonly NamedRecord[];
}

/** The facts that make a file one of the deploy of a folder. */
export function deployFacts(prefix: string): Pick<Facts, "putBy" | "deployDepth"> {
  return { putBy: "sync", deployDepth: foldersOf(prefix).length };
}

/** Compares a folder with the ring. */
export function planSync({ prefix = "", files, records, isSame, isKept }: SyncSides): SyncPlan {
  const facts = deployFacts(prefix);
  const fields = { more: withFacts(undefined, facts) };
  const known = new Map(records.values().map((record) => [record.name, record]));
  const differing: Upload[] = [];
  const adopted: NamedRecord[] = [];
  for (const file of files) {
    const record = known.get(file.name);
    if (record === undefined || !isSame(file, record)) {
      differing.push(uploadOf(file, { replaces: record?.stamp ?? "", fields }));
    } else if (deployDepthOf(record) !== facts.deployDepth && !factOf(record, "mounted")) adopted.push(record);
  }
  const deleted = findMissing({ files, records, isKept });
  return {
    steps: orderChanges([...differing, ...deleted.map(deletionOf)], isDeletion).flat(),
    deleted,
    sameCount: files.length - differing.length,
    adopted,
  };
}

function uploadOf(
  file: LocalFile,
  { replaces, fields }: { readonly replaces: string; readonly fields: FileFields },
): Upload {
  const [{ path, size, sha256, content, isOwnerOnly }, name] = [file, spelledName(file)];
  // Literals with all fields are the smallest objects, and there may be millions.
  return sha256 !== undefined && content === undefined
    ? { type: "upload", path, name, size, sha256, isOwnerOnly, replaces, fields }
    : { type: "upload", ...file, name, replaces, fields };
}

/** The files of the ring that the folder lacks, and that no rule keeps. */
export function findMissing({ files, records, isKept }: Omit<SyncSides, "isSame">): readonly NamedRecord[] {
  if (records.length === 0) return [];
  const names = new Set(files.values().map(({ name }) => name));
  return records.filter(({ name }) => !names.has(name) && !isKept(name));
}

/** Whether so many deletions may be a mistake: everything, or more than half of the files. */
export function isDrasticDeletion(
  { deleted, ringFiles, localFiles }: {
    readonly deleted: number;
    readonly ringFiles: number;
    readonly localFiles: number;
  },
): boolean {
  return deleted > 0 && (localFiles === 0 || deleted * 2 > ringFiles);
}
