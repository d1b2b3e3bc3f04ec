/** Readers of the requests about older versions of files, and of their answers. */
import { nameBytesMax, pageRecordsMax } from "../../ring/file_record.ts";
import type { EndedAnswer, HistoryRequest, LogAnswer, PlanAnswer, VersionsAnswer } from "../../ring/request.ts";
import {
  emptyOr,
  listOf,
  objectOf,
  oneOf,
  readCount,
  readDate,
  readDigest,
  type Reader,
  readError,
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
import { readComputerName } from "../records/facts.ts";
import { whatBytesMax } from "../records/origin.ts";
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

const readCommandId = textThat(isCommandId, "the ID of a command: 10 letters and digits");
const readWhat = textUpTo(whatBytesMax);

/** The fields of a write that name the command to which it belongs. */
export const inCommand = { command: readCommandId, what: readWhat, forPreview: readTrue };

/** Reads where a page of a plan ends: a name, or a stamp and a name. */
const readPlanPlace = textUpTo(nameBytesMax + 64);

const readUndo = objectOf(
  {
    type: oneOf(["PLAN"]),
    undo: textThat(isCommandIdStart, "the ID of a command, or its beginning"),
    after: readPlanPlace,
  },
  { lost: readTrue, ageMs: readCount },
);

const readRestore = objectOf(
  { type: oneOf(["PLAN"]), prefix: textUpTo(nameBytesMax), at: readDate, after: textUpTo(nameBytesMax) },
  { partial: readTrue, withLogs: readTrue, follows: readTrue },
);

const readPlan: Reader<HistoryRequest> = (value, at) =>
  isJsonObject(value) && Object.hasOwn(value, "undo") ? readUndo(value, at) : readRestore(value, at);

/** The readers of requests, by message type. */
export const requestReaders: readonly [string, Reader<HistoryRequest>][] = [
  ["LOG", objectOf({ type: oneOf(["LOG"]) }, { before: readStamp, limit: readCount })],
  ["VERSIONS", objectOf({ type: oneOf(["VERSIONS"]), item: readName }, { before: readStamp, earlier: readTrue })],
  ["PLAN", readPlan],
  [
    "RESTORE",
    objectOf({ type: oneOf(["RESTORE"]), item: readName, stamp: readStamp, replaces: emptyOr(readStamp) }, inCommand),
  ],
  ["PURGE", objectOf({ type: oneOf(["PURGE"]), item: readName }, inCommand)],
  ["ENDED", objectOf({ type: oneOf(["ENDED"]), after: readLabel })],
];

/** The most files in the gaps of an answer to ENDED. */
export const gapFilesMax = 10_000;

const readGaps = objectOf({ until: readCount }, {
  files: listOf(objectOf({ name: readName, until: readCount }), gapFilesMax),
});

const readMove = objectOf({ from: textUpTo(nameBytesMax), to: textUpTo(nameBytesMax), files: readCount });

const readLogged = objectOf(
  {
    id: emptyOr(readCommandId),
    from: readCount,
    until: readCount,
    put: readCount,
    deleted: readCount,
    names: listOf(readName, logNamesMax),
  },
  {
    by: readLabel,
    computer: readComputerName,
    login: readLabel,
    what: readWhat,
    folder: textUpTo(nameBytesMax),
    pictures: readCount,
    adopted: readCount,
    moved: readCount,
    move: readMove,
  },
);

/** The readers of answers, by message type. */
export const answerReaders: readonly [string, Reader<LogAnswer | VersionsAnswer | PlanAnswer | EndedAnswer>][] = [
  [
    "LOG",
    objectOf(
      { type: oneOf(["LOG"]), status: oneOf([200]), commands: listOf(readLogged, logCommandsMax), keptFrom: readCount },
      { next: readStamp },
    ),
  ],
  [
    "VERSIONS",
    objectOf(
      { type: oneOf(["VERSIONS"]), status: oneOf([200]), records: readRecords },
      { next: readStamp, dropped: readStamp },
    ),
  ],
  [
    "PLAN",
    objectOf(
      {
        type: oneOf(["PLAN"]),
        status: oneOf([200, 404, 409, 410]),
        steps: listOf(
          objectOf(
            { item: readName, replaces: emptyOr(readStamp) },
            { to: readRecord, more: readMore, sha256: readDigest, changed: readTrue, lost: readTrue, moved: readTrue },
          ),
          pageRecordsMax,
        ),
      },
      { next: readPlanPlace, command: readCommandId, undone: readLogged, rival: readCommandId, error: readError },
    ),
  ],
  [
    "ENDED",
    objectOf(
      {
        type: oneOf(["ENDED"]),
        status: oneOf([200]),
        versions: listOf(objectOf({ record: readRecord, ended: readCount }), pageRecordsMax),
        keptFrom: readCount,
      },
      { next: readLabel, bytes: readCount, partial: readTrue, gaps: readGaps },
    ),
  ],
];
