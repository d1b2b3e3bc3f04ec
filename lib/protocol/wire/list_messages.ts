/** The requests that list files, wait for their changes, or get many small ones, and their answers. */
import { nameBytesMax, packedFilesMax, pageRecordsMax } from "../../ring/file_record.ts";
import { audienceKinds } from "../audiences.ts";
import {
  listOf,
  type Message,
  objectOf,
  oneOf,
  readBodySize,
  readCount,
  readDigest,
  readName,
  readRecords,
  readTrue,
  textUpTo,
} from "../field.ts";
import {
  readBackupReport,
  readInstalledBackup,
  readMirrorReport,
  readMissingFolder,
} from "../internal_files/mirror_list.ts";
import { readHabits } from "../internal_files/store_habits.ts";
import { gpsRemovals } from "../photo_replies.ts";

/** How long the answer to a WATCH waits for a change, in milliseconds. */
export const watchMsMax = 10_000;

const readHashes = listOf(readDigest, packedFilesMax);

/** A position in the search for the files that a link holds back: a number and a name. */
const readSearchCursor = textUpTo(nameBytesMax + 16);

const readListOptions = objectOf({}, {
  /** Lists only names that start with this; empty for all. */
  prefix: textUpTo(nameBytesMax),
  /** Lists only names after this one: the `next` of the page before; empty for the first page. */
  after: textUpTo(nameBytesMax),
  /** The receiver must not ask another server when it may lack files. */
  own: readTrue,
  /** Asks which files are private. */
  withPrivate: readTrue,
  /** Lists the tombstones of deleted files, too. */
  tombstones: readTrue,
  /** Lists the newest older version of each name, in place of the files. */
  versions: readTrue,
  /** Tests the store of the mounted folder `prefix`. */
  withHabits: readTrue,
  /** Asks who can read each file, in place of `withPrivate`. */
  withReaders: readTrue,
  /** Asks which data of programs everybody can read. */
  withExposed: readTrue,
  /** Asks for the audiences of the names at `prefix`. */
  withAudiences: readTrue,
  /** Asks for a page of the files at `prefix` that such a link holds back, in place of the files. */
  withHeldBack: objectOf({ removal: oneOf(gpsRemovals), after: readSearchCursor }),
  /** Needs only the files with a permission of their own, and those of a deploy of the whole ring. It may get more. */
  marked: readTrue,
  /** Needs only this many files. It may get more. */
  limit: readCount,
});

export const listRequests = {
  LIST: (value: unknown, at: string) => ({ prefix: "", after: "", ...readListOptions(value, at) }),
  /** Gets the contents of many small files. */
  BODIES: objectOf({ hashes: readHashes }),
  /** Waits until files change, and lists them. */
  WATCH: objectOf({
    /** Lists only names that start with this; empty for all. */
    prefix: textUpTo(nameBytesMax),
    /** The `next` of the last answer; empty for the first one, which does not wait. */
    after: textUpTo(64),
  }, {
    /** The state of the mirror on this connection, until its next report. */
    mirror: readMirrorReport,
    backup: readBackupReport,
    installedBackup: readInstalledBackup,
    missingFolder: readMissingFolder,
    /** Lists the markers of folders, too. */
    markers: readTrue,
    /** The receiver must not relay the changes of another server. */
    own: readTrue,
  }),
};

const readPaths = listOf(textUpTo(nameBytesMax + 1), 2 * pageRecordsMax);

/** The visitors who can read a file: all, those with a password of a `_headers`, or none. */
export type Visitors = ReturnType<typeof readVisitors>;
const readVisitors = oneOf(["everybody", "password", "nobody"]);

/** A link or a key with its name for people, and the files and folders that it reads. */
export type ReachingKey = ReturnType<typeof readReachingKey>;
const readReachingKey = objectOf({ name: textUpTo(nameBytesMax), places: readPaths }, { isLink: readTrue });

/** The readers of a page of files. */
export type ListedReaders = ReturnType<typeof readListedReaders>;
const readListedReaders = objectOf({
  /** Those of the prefix itself, as a file or a folder. */
  place: readVisitors,
  /** Those of each file, in the order of the page. */
  files: listOf(readVisitors, pageRecordsMax),
}, {
  /** The links and keys that read something at the prefix. Only on the first page, and only for the ring's secret. */
  keys: listOf(readReachingKey, pageRecordsMax),
  /** Not all of them fit. */
  hasMoreKeys: readTrue,
});

const status = oneOf([200]);

export const listAnswers = {
  /** One page of the files of a server, in the order of their names. */
  LIST: objectOf({ status, files: readRecords }, {
    /** Present if there are more: to ask again with this as `after`. */
    next: readName,
    /**
     * With `withPrivate`: the private files of this page, and folders with a slash at their ends; `prefix` itself if it
     * is in one. On the first page, also folders that are deleted. Passwords do not count if the `_headers` with them
     * is below `prefix`, too, and the client has the secret.
     */
    private: readPaths,
    /** The hashes of files of this page whose content no live server has stored, as far as this server knows. */
    lost: listOf(readDigest, pageRecordsMax),
    /** With `withHabits`, if the test has succeeded. */
    habits: readHabits,
    /** With `withReaders`, if the server can find that out now. */
    readers: readListedReaders,
    /** With `withExposed`: the folders of public repositories of restic, and the public states of Terraform. */
    exposed: readPaths,
    /** With `withAudiences`, if the server can find them now. */
    audiences: listOf(objectOf({ place: textUpTo(nameBytesMax + 1), audience: oneOf(audienceKinds) }), pageRecordsMax),
    /** With `withHeldBack`, if the server can list the files now. */
    heldBack: objectOf({ names: readPaths, unread: readCount }, { next: readSearchCursor }),
  }),
  /** The contents follow in the order of the request, without the `missing` ones. They have `size` bytes in all. */
  BODIES: objectOf({ status, size: readBodySize, missing: readHashes }),
  /** The newest records of the files that have changed, tombstones included, and the cursor to ask again with. */
  WATCH: objectOf({ status, files: readRecords, next: textUpTo(64) }, {
    /** Other files may have changed as well: the client has to compare all of them. */
    missed: readTrue,
    /** The `digest` of the STATUS after these changes; absent if the next answer has more of them. */
    digest: readDigest,
    /** With `digest`, as in the STATUS. */
    mirrorDigest: readDigest,
    /** Counts the changes of the list of servers, if there were any. Each of them also ends the wait. */
    listChanges: readCount,
  }),
};

export type ListAnswer = Message<typeof listAnswers, "LIST">;
export type WatchAnswer = Message<typeof listAnswers, "WATCH">;
