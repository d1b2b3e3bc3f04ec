/**
 * The requests about the past, and their answers: the log, older versions, and the plans that bring them back. Times
 * are in milliseconds since 1970. An answer with `next` has more: ask again with that as `before` or `after`.
 */
import { nameBytesMax, pageRecordsMax } from "../../ring/file_record.ts";
import {
  emptyOr,
  listOf,
  type Message,
  type ObjectOf,
  objectOf,
  oneOf,
  readCount,
  readDate,
  readDigest,
  readLabel,
  readMore,
  readName,
  readRecord,
  readRecords,
  readStamp,
  readTrue,
  textThat,
  textUpTo,
} from "../field.ts";
import { isCommandId, isCommandIdStart } from "../records/command_id.ts";
import { readComputerName, readKind } from "../records/facts.ts";
import { whatBytesMax } from "../records/origin.ts";
import { errorFields } from "./code_fields.ts";
import { isJsonObject } from "./frame.ts";

/** The most commands in one page of the log. */
export const logCommandsMax = 64;

/** The most names of files that one command of the log has. */
export const logNamesMax = 3;

/**
 * How many records are read for one page of the log. If a command is listed with that many writes, they were not all
 * counted.
 */
export const logRecordsMax = 100_000;

/** The most files in the gaps of an answer to ENDED. */
export const gapFilesMax = 10_000;

export const readCommandId = textThat(isCommandId, "the ID of a command: 10 letters and digits");
const readWhat = textUpTo(whatBytesMax);

/** The command that a write belongs to: the log of commands shows it. */
export type InCommand = Partial<ObjectOf<typeof inCommand>>;
export const inCommand = {
  /** The ID of the command (`lib/protocol/records/origin.ts`). */
  command: readCommandId,
  /** The command as people write it, such as `sync site/`. */
  what: readWhat,
  /** Its kind (`lib/protocol/records/command_kind.ts`). */
  kind: readKind,
  /** The command makes a preview. Its files may evict older previews. */
  forPreview: readTrue,
};

/** Reads where a page of a plan ends: a name, or a stamp and a name. Empty for the first page. */
const readPlanCursor = textUpTo(nameBytesMax + 64);

/** Asks which steps undo a command. */
const readUndo = objectOf({
  /** The ID of the command, or its first digits; empty for the newest command of this client. */
  undo: textThat(isCommandIdStart, "the ID of a command, or its beginning"),
  after: readPlanCursor,
}, {
  /** Gets only the steps that are `lost`: so a client finds out quickly whether an undo would bring everything back. */
  lost: readTrue,
  /** How long ago the command began. With it, the server need not look at each file if it has lost nothing since. */
  ageMs: readCount,
});

/** Asks which steps bring the files that start with `prefix` back to the time `at`. */
const readRestore = objectOf({ prefix: textUpTo(nameBytesMax), at: readDate, after: readPlanCursor }, {
  /** The client also takes a plan with files whose version of that time is `lost`. Otherwise that is refused. */
  partial: readTrue,
  /** The plan for a single SQLite database should also have the steps for its logs. */
  withLogs: readTrue,
  /**
   * Follows moves. The step for a single file may then have a version under an earlier name. A folder keeps each moved
   * file whose earlier name has lost its versions.
   */
  follows: readTrue,
  /** The plan for a folder should also make and remove empty folders. These steps come last, and are for markers. */
  withFolders: readTrue,
});

/** The requests about the past. */
export const historyRequests = {
  /** Lists at most `limit` commands, the newest first. */
  LOG: objectOf({}, { before: readStamp, limit: readCount }),
  /** Lists the versions of a file, the newest first; with `earlier`, those under its earlier names instead. */
  VERSIONS: objectOf({ item: readName }, {
    before: readStamp,
    earlier: readTrue,
    /** A server that is catching up, or fetching older versions, may ask another one. A full one does that anyway. */
    anywhere: readTrue,
  }),
  PLAN: (value: unknown, at: string) =>
    isJsonObject(value) && Object.hasOwn(value, "undo") ? readUndo(value, at) : readRestore(value, at),
  /** Stores the version with this `stamp` again. */
  RESTORE: objectOf({ item: readName, stamp: readStamp, replaces: emptyOr(readStamp) }, inCommand),
  /** Deletes a file and all its versions for good. */
  PURGE: objectOf({ item: readName }, {
    /** The client has found the name in a preview, so the purge succeeds without a version. */
    inPreview: readTrue,
    ...inCommand,
  }),
  /**
   * Lists versions that were replaced: a server asks another one for those that it has missed. `after` may be a time.
   */
  ENDED: objectOf({ after: readLabel }),
};

/** A command that has changed files, reconstructed from its writes. */
export type LoggedCommand = ReturnType<typeof readLogged>;
const readLogged = objectOf({
  /** Empty if the writes name no command. */
  id: emptyOr(readCommandId),
  /** When its first and its last write were made. */
  from: readCount,
  until: readCount,
  /** How many files it has put, and how many it has deleted. */
  put: readCount,
  deleted: readCount,
  /** The names of the first files. */
  names: listOf(readName, logNamesMax),
}, {
  /** The IP address of the client. */
  by: readLabel,
  /** The name of the computer, if the client has its key, or is a browser that it has logged in. */
  computer: readComputerName,
  /** The ID of the login, if the client is a browser of the owner. */
  login: readLabel,
  what: readWhat,
  kind: readKind,
  /** The folder that has all its files, with a slash at its end; absent if only the root has them all. */
  folder: textUpTo(nameBytesMax),
  /** How many of the files that it has put are images; absent if there are none. */
  pictures: readCount,
  /** Only in the log: how many of the files that it has put have replaced one, without moves; absent if none. */
  replaced: readCount,
  /** How many unchanged files a deploy has marked as its own; absent if none. Each also counts as put. */
  adopted: readCount,
  /** How many files it has moved; absent if none. Each also counts as put and as deleted. */
  moved: readCount,
  /** Its last move: the names of a file, or the folders of several `files`. The top of the ring is empty. */
  move: objectOf({ from: textUpTo(nameBytesMax), to: textUpTo(nameBytesMax), files: readCount }),
  /** Only if it has changed no file: the first empty folders that it has made and removed, with slashes at their ends. */
  madeFolders: listOf(textUpTo(nameBytesMax), logNamesMax),
  removedFolders: listOf(textUpTo(nameBytesMax), logNamesMax),
});

/**
 * One step of a plan: a conditional write of a file, or of the marker of a folder. `replaces` is the stamp of the
 * current file; empty if there is none.
 */
export type PlannedStep = ReturnType<typeof readStep>;
const readStep = objectOf({ item: readName, replaces: emptyOr(readStamp) }, {
  /** The version to store again; absent if the step deletes the file. */
  to: readRecord,
  /** The facts for the line that deletes the file, as in the list of a change. */
  more: readMore,
  /**
   * In an undo: the content that the step deletes. With `to` or `changed`, the content that cannot come back, as others
   * have taken its name.
   */
  sha256: readDigest,
  /** Others have changed the file since: the client must not change it. */
  changed: readTrue,
  /** Others have edited the file since a deploy has written it. The step reverts that, too. */
  edited: readTrue,
  /** The earlier version is not kept any more: the client must not change the file. */
  lost: readTrue,
  /**
   * The file was moved, and this may be its only copy. Then `changed` (it came from a bucket) or `lost` (its old name
   * cannot come back) is true as well, so that no client changes the file.
   */
  moved: readTrue,
});

/** A version, and when it was replaced on the server that sends this. */
export type EndedVersion = ReturnType<typeof readEnded>;
const readEnded = objectOf({ record: readRecord, ended: readCount });

/** The versions that a server may lack: those that ended `until` a time. Some `files` have a later time. */
export type ListedGaps = ReturnType<typeof readGaps>;
const readGaps = objectOf({ until: readCount }, {
  files: listOf(objectOf({ name: readName, until: readCount }), gapFilesMax),
});

const status = oneOf([200]);

/** `keptFrom` is the time from which every version is kept. */
export const historyAnswers = {
  LOG: objectOf({ status, commands: listOf(readLogged, logCommandsMax), keptFrom: readCount }, { next: readStamp }),
  /** The current record is the first, if there is one. Tombstones are listed, too. */
  VERSIONS: objectOf({ status, records: readRecords }, {
    next: readStamp,
    /** The stamp of the last tombstone of this name that a GC has dropped. */
    dropped: readStamp,
  }),
  /** The status is 404 if there is no such command, 409 if several match, 410 if the versions are not kept any more. */
  PLAN: objectOf({ status: oneOf([200, 404, 409, 410]), steps: listOf(readStep, pageRecordsMax) }, {
    next: readPlanCursor,
    /** The ID of the command that the steps undo. */
    command: readCommandId,
    /** The writes of that command for which this page has the steps. */
    undone: readLogged,
    /**
     * In an undo without an ID: another command that the user may mean. One of the two is a program's on that machine.
     */
    rival: readCommandId,
    /** Present if the command has deployed a site: its folder. The client has to carry out all steps as one deploy. */
    site: textUpTo(nameBytesMax),
    ...errorFields,
  }),
  /** The `versions` are in the order in which they were replaced. */
  ENDED: objectOf({ status, versions: listOf(readEnded, pageRecordsMax), keptFrom: readCount }, {
    next: readLabel,
    /** How many bytes all versions of this server take. */
    bytes: readCount,
    /** This server is still getting versions from others. */
    partial: readTrue,
    /** The gaps before `keptFrom`. Only in an answer without versions. */
    gaps: readGaps,
  }),
};

export type LogAnswer = Message<typeof historyAnswers, "LOG">;
export type VersionsAnswer = Message<typeof historyAnswers, "VERSIONS">;
export type PlanAnswer = Message<typeof historyAnswers, "PLAN">;
export type EndedAnswer = Message<typeof historyAnswers, "ENDED">;
