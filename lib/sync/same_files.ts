/**
 * Decides whether a local file is equal to one of the ring. The date does not tell it: some programs give all files one
 * date.
 */
import { factOf } from "../protocol/records/facts.ts";
import type { Named } from "../protocol/records/name.ts";
import type { FileRecord } from "../ring/file_record.ts";
import { BucketTags } from "./folder/bucket_tags.ts";
import type { KnownHashes } from "./folder/known_hashes.ts";
import type { LocalFile } from "./folder/local_files.ts";
import { hashFile, hashForBucket } from "./folder/read_file.ts";
import type { Report } from "./report.ts";

/**
 * The size up to which a file is read to see whether it has changed, in bytes. The hash of a larger one may be known.
 */
const readBytesMax = 1024 * 1024;

/** Finds the local files that are equal in the ring, and shows the progress. A file whose content is `lost` differs. */
export async function findSame(
  report: Report,
  { files, records, lost, known, comparesMarks }: {
    readonly files: readonly LocalFile[];
    readonly records: readonly (FileRecord & Named)[];
    readonly lost: ReadonlySet<string>;
    readonly known: KnownHashes;
    /** Whether a closed file differs from a record without the mark (`folder/owner_only.ts`). */
    readonly comparesMarks: boolean;
  },
): Promise<ReadonlySet<LocalFile>> {
  const totalBytes = files.reduce((sum, { size }) => sum + size, 0);
  const progress = report.progress("compare", { totalBytes, totalFiles: files.length });
  const tags = new BucketTags();
  const byName = new Map(records.values().map((record) => [record.name, record]));
  const same = new Set<LocalFile>();
  for (const file of files) {
    const record = byName.get(file.name);
    if (record === undefined) continue;
    const lacksMark = comparesMarks && file.isOwnerOnly && !factOf(record, "ownerOnly") && !factOf(record, "mounted");
    if (!lost.has(record.sha256) && !lacksMark && await isSame(file, { record, known, tags })) same.add(file);
    progress.add(file.size, 1);
  }
  return same;
}

async function isSame(
  { path, size, sha256 }: LocalFile,
  { record, known, tags }: { readonly record: FileRecord; readonly known: KnownHashes; readonly tags: BucketTags },
): Promise<boolean> {
  if (size !== record.size) return false;
  const hashOf = (kind: string, read: () => Promise<string>) =>
    size > readBytesMax ? known.hashOfLarge(path, { kind, read }) : read();
  try {
    if (factOf(record, "mounted")) {
      return tags.hasTag(await hashOf("bucket", () => hashForBucket(path, size)), factOf(record, "etag") ?? "");
    }
    return (sha256 ?? await hashOf("sha256", () => hashFile(path, size))) === record.sha256;
  } catch (error) {
    // The upload reports the error.
    if (error instanceof Error) return false;
    throw error;
  }
}
