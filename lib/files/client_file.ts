/** A file as clients see it. */
import type { FileAnswer } from "../protocol/requests.ts";
import type { FileRecord } from "../ring/file_record.ts";

/** A file in a bucket (`lib/protocol/internal_files/mount.ts`). The ring does not know its SHA-256. */
export interface BucketFile extends Omit<FileRecord, "sha256"> {
  /** The entity tag that the bucket has given to the content, without quotes: often its MD5. */
  readonly etag: string;
  readonly sha256?: undefined;
}

/** A file as clients see it: its content is in the ring, under its `sha256`, or in a bucket, and has an `etag`. */
export type ClientFile = (FileRecord & { readonly etag?: undefined }) | BucketFile;

/** Whether the content of a file is in the ring. */
export function isInRing(file: ClientFile): file is FileRecord {
  return file.sha256 !== undefined;
}

/** The entity tag of the content, without quotes and without a suffix for its form. */
export function tagOf(file: Pick<ClientFile, "sha256" | "etag">): string {
  return file.sha256 ?? file.etag ?? "";
}

/** The record in an answer: of the requested file or, with a 412, of the current one. */
export function recordIn(
  { item: name, sha256, etag, size = 0, contentType = "", modified, stamp }: FileAnswer,
): ClientFile | undefined {
  if (stamp === undefined) return undefined;
  const file = { name, size, contentType, ...(modified !== undefined && { modified }), stamp };
  if (etag !== undefined) return { ...file, etag };
  return sha256 === undefined ? undefined : { ...file, sha256 };
}
