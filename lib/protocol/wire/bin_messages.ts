/** Readers of the requests about the bin, and of their answers. */
import type { DeletedAnswer, DeletedRequest, EmptyAnswer, EmptyRequest } from "../../ring/bin_request.ts";
import { nameBytesMax, pageBytesMax, pageRecordsMax } from "../../ring/file_record.ts";
import {
  listOf,
  objectOf,
  oneOf,
  readCount,
  readDate,
  type Reader,
  readName,
  readRecord,
  readStamp,
  readTrue,
  textUpTo,
} from "../field.ts";
import { inCommand } from "./history_messages.ts";

const readPlace = textUpTo(nameBytesMax);
const query = { prefix: readPlace, after: readPlace };

/** The readers of requests, by message type. */
export const requestReaders: readonly [string, Reader<DeletedRequest | EmptyRequest>][] = [
  ["DELETED", objectOf({ type: oneOf(["DELETED"]), ...query }, { since: readDate })],
  ["EMPTY", objectOf({ type: oneOf(["EMPTY"]), ...query }, { upTo: readStamp, ...inCommand })],
];

const readDeleted = objectOf({ record: readRecord, deletion: readRecord, until: readCount }, {
  onlyByName: readTrue,
  folder: readPlace,
});
const readPurged = objectOf({ name: readName, stamp: readStamp, size: readCount }, {
  isEarlier: readTrue,
  otherSizes: listOf(readCount, pageBytesMax),
});

/** The readers of answers, by message type. A file may have many earlier names, so only their bytes limit them. */
export const answerReaders: readonly [string, Reader<DeletedAnswer | EmptyAnswer>][] = [
  [
    "DELETED",
    objectOf({ type: oneOf(["DELETED"]), status: oneOf([200]), files: listOf(readDeleted, pageRecordsMax) }, {
      others: listOf(readDeleted, pageBytesMax),
      next: readPlace,
    }),
  ],
  [
    "EMPTY",
    objectOf({
      type: oneOf(["EMPTY"]),
      status: oneOf([200]),
      purged: listOf(readPurged, pageBytesMax),
      skipped: listOf(readName, pageBytesMax),
    }, { next: readPlace }),
  ],
];
