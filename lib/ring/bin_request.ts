/** The requests and answers about the bin: the deleted files that can come back. */
import type { FileRecord } from "./file_record.ts";
import type { InCommand } from "./request.ts";
import type { Stamp } from "./stamp.ts";

/** A page of the bin. */
export interface BinQuery {
  /** A file, a folder with a slash at its end, or empty for all files. A database counts together with its logs. */
  readonly prefix: string;
  /** The `next` of the page before; empty for the first page. */
  readonly after: string;
}

/** Lists deleted files, by name. */
export interface DeletedRequest extends BinQuery {
  readonly type: "DELETED";
  /** Only files that were deleted at this time or later, in milliseconds since 1970. */
  readonly since?: number;
}

/** A file in the bin. */
export interface DeletedFile {
  /** The file as it was last. */
  readonly record: FileRecord;
  /** Its tombstone. */
  readonly deletion: FileRecord;
  /** When it expires, in milliseconds since 1970. */
  readonly until: number;
  /** Present, and true, if it would change how other files in its folder are served, and so comes back only by name. */
  readonly onlyByName?: true;
  /** Its outermost folder below the `prefix` that was deleted with it, or has no files now. */
  readonly folder?: string;
}

/** The answer to a DELETED. A page may be empty although more follow. */
export interface DeletedAnswer {
  readonly type: "DELETED";
  readonly status: 200;
  /** The files that a restore brings back. */
  readonly files: readonly DeletedFile[];
  /** The deleted files whose names later files have taken. Older clients would try to restore them as `files`. */
  readonly others?: readonly DeletedFile[];
  readonly next?: string;
}

/** Purges deleted files. It is no field of a PURGE, as an older server would ignore that and delete the others, too. */
export interface EmptyRequest extends BinQuery, InCommand {
  readonly type: "EMPTY";
  /** The newest deletion that the user has agreed to purge. Without it, the server only says what it would purge. */
  readonly upTo?: Stamp;
}

/** A name whose versions are purged. */
export interface PurgedName {
  readonly name: string;
  /** The stamp of its tombstone. */
  readonly stamp: Stamp;
  /** The bytes of its last content. */
  readonly size: number;
  /** Present, and true, if it is an earlier name of a deleted file. */
  readonly isEarlier?: true;
  /** The bytes of each further deleted file that has had this name. */
  readonly otherSizes?: readonly number[];
}

/** The answer to an EMPTY. */
export interface EmptyAnswer {
  readonly type: "EMPTY";
  readonly status: 200;
  readonly purged: readonly PurgedName[];
  /** The names that keep their versions: another file needs them, or the name is too long for a mark. */
  readonly skipped: readonly string[];
  readonly next?: string;
}

/** The sizes of the deleted files that go with a name. */
export function sizesOfPurged({ size, isEarlier, otherSizes = [] }: PurgedName): readonly number[] {
  return isEarlier ? otherSizes : [size, ...otherSizes];
}
