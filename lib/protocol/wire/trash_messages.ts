/** The requests about the trash, which has the deleted files that can come back, and their answers. */
import { nameBytesMax, pageBytesMax, pageRecordsMax } from "../../ring/file_record.ts";
import {
  listOf,
  type Message,
  type ObjectOf,
  objectOf,
  oneOf,
  readCount,
  readDate,
  readName,
  readRecord,
  readStamp,
  readTrue,
  textUpTo,
} from "../field.ts";
import { inCommand, readCommandId } from "./history_messages.ts";

const readPath = textUpTo(nameBytesMax);

/** A page of the trash. */
export type TrashQuery = ObjectOf<typeof query>;
const query = {
  /** A file, a folder with a slash at its end, or empty for all files. A database counts together with its logs. */
  prefix: readPath,
  /** The `next` of the page before; empty for the first page. */
  after: readPath,
};

export const trashRequests = {
  /** Lists deleted files, by name. */
  DELETED: objectOf(query, {
    /** Only files that were deleted at this time or later, in milliseconds since 1970. */
    since: readDate,
  }),
  /** Purges deleted files. It is no field of a PURGE, as a server that ignored the field would delete the others. */
  EMPTY: objectOf(query, {
    /** The newest deletion that the user has agreed to purge. Without it, the server only says what it would purge. */
    upTo: readStamp,
    /** Purges the older versions instead: each name keeps its last content, as a file or in the trash. */
    older: readTrue,
    /** The owner has named one file, and does not just free space: a rollback leaves that file out. */
    byName: readTrue,
    ...inCommand,
  }),
};

/** A file in the trash. */
export type DeletedFile = ReturnType<typeof readDeleted>;
const readDeleted = objectOf({
  /** The file as it was last. */
  record: readRecord,
  /** Its tombstone. */
  deletion: readRecord,
  /** When it expires, in milliseconds since 1970. */
  until: readCount,
}, {
  /** It would change how other files in its folder are served, and so comes back only by name. */
  onlyByName: readTrue,
  /** Its outermost folder below the `prefix` that was deleted with it, or has no files now. */
  folder: readPath,
});

/** A name whose versions are purged, with the `stamp` of its tombstone and the `size` of its last content. */
export type PurgedName = ReturnType<typeof readPurged>;
const readPurged = objectOf({ name: readName, stamp: readStamp, size: readCount }, {
  /** It is an earlier name of a deleted file. */
  isEarlier: readTrue,
  /** The bytes of each further deleted file that has had this name. */
  otherSizes: listOf(readCount, pageBytesMax),
});

/** A file may have many earlier names, so only their bytes limit some of these lists. */
export const trashAnswers = {
  /** The `files` that a restore brings back. A page may be empty although more follow. */
  DELETED: objectOf({ status: oneOf([200]), files: listOf(readDeleted, pageRecordsMax) }, {
    /** The deleted files whose names later files have taken. They cannot be restored like `files`. */
    others: listOf(readDeleted, pageBytesMax),
    /** The markers of the deleted empty folders. A restore brings them back like `files`. */
    folders: listOf(readDeleted, pageRecordsMax),
    next: readPath,
  }),
  EMPTY: objectOf({
    status: oneOf([200]),
    purged: listOf(readPurged, pageBytesMax),
    /** The names that keep their versions: another file needs them, or the name is too long for a mark. */
    skipped: listOf(readName, pageBytesMax),
  }, {
    next: readPath,
    /** The deleted empty folders that leave the trash, by their markers. */
    folders: listOf(readPurged, pageRecordsMax),
    /** The IDs of the deploys that had one of these versions, and so cannot be made live without it. */
    deploys: listOf(readCommandId, pageBytesMax),
    /** The server has understood `older`. Each `stamp` is that of the content that stays. */
    older: readTrue,
  }),
};

export type DeletedRequest = Message<typeof trashRequests, "DELETED">;
export type EmptyRequest = Message<typeof trashRequests, "EMPTY">;
export type DeletedAnswer = Message<typeof trashAnswers, "DELETED">;
export type EmptyAnswer = Message<typeof trashAnswers, "EMPTY">;

/** The sizes of the deleted files that go with a name. */
export function sizesOfPurged({ size, isEarlier, otherSizes = [] }: PurgedName): readonly number[] {
  return isEarlier ? otherSizes : [size, ...otherSizes];
}
