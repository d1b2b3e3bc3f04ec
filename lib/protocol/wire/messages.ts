/**
 * Decodes and encodes the messages of the ring: JSON objects on the wire, typed messages in the code.
 *
 * Everything from outside is checked here, field by field (`lib/protocol/field.ts`); all other code trusts the types. A
 * message may be followed by a body of `size` raw bytes. The body is read only after its message has been accepted.
 *
 * This file has the readers of the messages between servers. `../requests.ts` has those of clients.
 */
import { assert } from "../../ring/assert.ts";
import {
  batchBodyBytes,
  changedNamesMax,
  type FileRecord,
  inlineBytesMax,
  isPack,
  nameBytesMax,
  pageRecordsMax,
} from "../../ring/file_record.ts";
import { membersMax } from "../../ring/membership/member.ts";
import {
  type BodyMessage,
  type Command,
  deliveryStatuses,
  type FetchAnswer,
  type FetchMessage,
  type Forward,
  type MemberMessage,
  type Page,
  pageDigestsMax,
  pathsMax,
  visitsMax,
} from "../../ring/message.ts";
import { packBytesMax } from "../../ring/pack.ts";
import { claimsToldMax } from "../../ring/replication/received_writes.ts";
import { writesMax } from "../../ring/replication/writes.ts";
import {
  emptyOr,
  listOf,
  type Message,
  objectOf,
  oneOf,
  readAddress,
  readBodySize,
  readBoolean,
  readBucketDigests,
  readCount,
  readDigest,
  type Reader,
  readError,
  readId,
  readLabel,
  readName,
  readPosition,
  readRecord,
  readRecords,
  readStamp,
  readTrue,
  readWeb,
  textUpTo,
} from "../field.ts";
import { isStagedByMirror } from "../records/origin.ts";
import { quoteText } from "../records/name.ts";
import { answerReaders, type ClientAnswer, type ClientRequest, type ErrorAnswer, requestReaders } from "../requests.ts";
import { readDueEntry, readIds } from "./due_entries.ts";
import { encodeFrame, type JsonObject } from "./frame.ts";
import { ProtocolError } from "./protocol_error.ts";
import { memberFields } from "./status_messages.ts";

// Messages between servers.

const readMember = objectOf(memberFields, { web: readWeb });

/** Reads a list of members. */
const readMembers = listOf(readMember, membersMax);

const readLacks = listOf(objectOf({ id: readId, files: readCount }), membersMax);

const circleName = { creator: readId, boot: readLabel, sequence: readCount };

const readCircle = objectOf({
  ...circleName,
  attempt: readCount,
  visited: listOf(objectOf({ id: readId, deed: oneOf(deliveryStatuses) }, { by: readId }), visitsMax),
});

const readSurvey = objectOf({ id: readId, list: readDigest, files: readDigest, isSettled: readBoolean });

/** Reads the names of files that others have changed, so that a CHANGE was not made. */
const readChanged = listOf(readName, changedNamesMax);

const readClaims = listOf(readStamp, claimsToldMax);

const commandReaders: Readonly<Record<Command["type"], Reader<Command>>> = {
  WRITE: objectOf(
    { type: oneOf(["WRITE"]), records: listOf(readWritten, writesMax), holder: readId, list: readDigest },
    { upload: readLabel, claims: readClaims, isSpare: readTrue },
  ),
  FIND: objectOf(
    { type: oneOf(["FIND"]), item: readName },
    {
      found: objectOf({ record: readRecord, holder: readId }),
      claim: readStamp,
      greater: readStamp,
      list: objectOf({ sha256: readDigest, size: readCount }),
      changed: readChanged,
    },
  ),
  SURVEY: objectOf({ type: oneOf(["SURVEY"]), upTo: readStamp, surveys: listOf(readSurvey, membersMax) }),
  COLLECT: objectOf({ type: oneOf(["COLLECT"]), upTo: readStamp, list: readDigest }),
};

function readWritten(value: unknown, at: string): FileRecord {
  const record = readRecord(value, at);
  return isStagedByMirror(record.name, record) ? { ...record, isStagedSpare: true } : record;
}

const readCommandType = objectOf({ type: oneOf(["WRITE", "FIND", "SURVEY", "COLLECT"]) });

const readCommand: Reader<Command> = (value, at) => commandReaders[readCommandType(value, at).type](value, at);

const envelope = { from: readId, to: readId };
const hopFields = { ...envelope, hop: readCount, circle: readCircle };
const checkFields = { ...envelope, sequence: readCount, list: readDigest, files: readDigest, wall: readCount };
const checkOptions = { full: readTrue, hasSite: readBoolean };

/** The `body` of a FORWARD or a PAGE is not in its JSON. */
const memberTable: Readonly<Record<MemberMessage["type"], Reader<MemberMessage>>> = {
  INSERT: objectOf(
    { type: oneOf(["INSERT"]), from: readId, incarnation: readCount, address: readAddress, position: readPosition },
    { wall: readCount, passes: readCount },
  ),
  INSERTED: objectOf({ type: oneOf(["INSERTED"]), ...envelope, stamp: readStamp, members: readMembers }),
  CHECK: objectOf({ type: oneOf(["CHECK"]), ...checkFields }, checkOptions),
  CHECKED: objectOf({ type: oneOf(["CHECKED"]), ...checkFields }, { ...checkOptions, members: readMembers }),
  ASK: objectOf({ type: oneOf(["ASK"]), ...envelope, suspect: readId }),
  VOUCH: objectOf({ type: oneOf(["VOUCH"]), ...envelope, suspect: readId }),
  UPDATE: objectOf({ type: oneOf(["UPDATE"]), ...hopFields, stamp: readStamp, members: readMembers }),
  FORWARD: objectOf({ type: oneOf(["FORWARD"]), ...hopFields, errand: readCommand }, { members: readMembers }),
  ACK: objectOf({ type: oneOf(["ACK"]), ...envelope, hop: readCount }),
  REPORT: objectOf(
    { type: oneOf(["REPORT"]), ...envelope, circle: objectOf(circleName), deed: oneOf(deliveryStatuses) },
    { members: readMembers, claims: readClaims, outcomeOf: readStamp },
  ),
  COMPARE: objectOf({
    type: oneOf(["COMPARE"]),
    ...envelope,
    sequence: readCount,
    member: readMember,
    digests: readBucketDigests,
    after: emptyOr(readName),
  }, {
    bodies: readTrue,
    due: readTrue,
    within: objectOf({ places: listOf(textUpTo(nameBytesMax), pathsMax), pages: listOf(readDigest, pageDigestsMax) }),
  }),
  PAGE: objectOf({ type: oneOf(["PAGE"]), ...envelope, sequence: readCount, records: readRecords }, {
    next: readName,
    partial: readTrue,
    fileCount: readCount,
    privateFileCount: readCount,
    compared: readIds,
    lacks: readLacks,
    collectedUpTo: readStamp,
    firstFilesAt: readIds,
    named: readIds,
    awaited: readIds,
    due: listOf(readDueEntry, pageRecordsMax),
  }),
  MISSED: objectOf({ type: oneOf(["MISSED"]), ...envelope }),
  REFUSE: objectOf({
    type: oneOf(["REFUSE"]),
    ...envelope,
    status: oneOf([403, 409, 421, 503]),
    intended: emptyOr(readId),
    error: readError,
  }, { uptime: readCount }),
};

const memberReaders = new Map(Object.entries(memberTable));

// Transfers of bodies between servers.

const transferReaders = {
  BODY: objectOf(
    { ...envelope, upload: readLabel, visited: readIds, size: readBodySize },
    { label: readDigest, isInParts: readTrue, following: readCount, forPreview: readTrue },
  ),
  FETCH: objectOf({ sha256: readDigest }, { offset: readCount }),
};

const readFetched = objectOf(
  { type: oneOf(["FETCH"]), status: oneOf([200]), sha256: readDigest, size: readBodySize },
  { offset: readCount },
);
const readNotFetched = objectOf(
  { type: oneOf(["FETCH"]), status: oneOf([404]), sha256: readDigest },
  { error: readError, later: readTrue },
);
const readFetchStatus = objectOf({ status: oneOf([200, 404]) });

/** Reads the answer to a FETCH. */
const readFetchAnswer: Reader<FetchAnswer> = (value, at) =>
  readFetchStatus(value, at).status === 200 ? readFetched(value, at) : readNotFetched(value, at);

// Decoding.

/** A message on a connection that another server or a client has opened. */
export type Incoming = ClientRequest | MemberMessage | BodyMessage | FetchMessage;

/** Whether only servers send a message. */
export function isBetweenServers(message: Incoming): boolean {
  if (message.type === "COMPUTER") return message.act === "disclosures";
  return memberReaders.has(message.type) || ["BODY", "FETCH", "ENDED"].includes(message.type);
}

/** A message on a connection that this server has opened. */
export type Reply = MemberMessage | FetchAnswer | ErrorAnswer;

/** The readers of a table by their types, each of which adds the field `type`. */
function withTypes<Table extends Readonly<Record<string, Reader<object>>>>(
  table: Table,
): readonly [string, Reader<Message<Table>>][] {
  // The compiler cannot see that the fields come from the reader of this type.
  return Object.entries(table).map((
    [type, read],
  ) => [type, (value, at) => ({ type, ...read(value, at) }) as Message<Table>]);
}

const incomingReaders = new Map<string, Reader<Incoming>>([
  ...withTypes({ ...requestReaders, ...transferReaders }),
  ...memberReaders,
]);

const replyReaders = new Map<string, Reader<Reply>>([
  ...memberReaders,
  ["FETCH", readFetchAnswer],
  ...withTypes({ ERROR: answerReaders.ERROR }),
]);

const clientReaders = new Map<string, Reader<ClientAnswer>>(withTypes(answerReaders));

/**
 * Decodes a message on a connection that another server or a client has opened.
 *
 * @throws {ProtocolError} 413 if it exceeds a limit, 400 if it is not a valid message.
 */
export function decodeIncoming(value: JsonObject, size: number | undefined): Incoming {
  return decode(value, { size, readers: incomingReaders });
}

/**
 * Decodes a message on a connection that this server has opened.
 *
 * @throws {ProtocolError} as {@linkcode decodeIncoming} does.
 */
export function decodeReply(value: JsonObject, size: number | undefined): Reply {
  const reply = decode(value, { size: undefined, readers: replyReaders });
  // A PAGE may have a body only if this server has asked for it.
  if (reply.type === "PAGE" && size !== undefined) checkPageBody(reply, size);
  else if (size !== undefined) checkBody(reply, size);
  return reply;
}

/**
 * Decodes an answer to a client.
 *
 * @throws {ProtocolError} as {@linkcode decodeIncoming} does.
 */
export function decodeAnswer(value: JsonObject, size: number | undefined): ClientAnswer {
  return decode(value, { size, readers: clientReaders });
}

/**
 * Adds the body to a FORWARD, without a copy. The size of the body has to be checked before.
 */
export function withBody(message: Forward, body: Uint8Array): Forward {
  const expected = bodyBytes(message);
  assert(expected === body.length, `the body of a FORWARD has ${body.length} bytes, not ${expected}`);
  return { ...message, body };
}

function decode<T extends Incoming | Reply | ClientAnswer>(
  value: JsonObject,
  { size, readers }: { readonly size: number | undefined; readonly readers: ReadonlyMap<string, Reader<T>> },
): T {
  const type = Object.hasOwn(value, "type") ? value.type : undefined;
  if (typeof type !== "string") {
    throw new ProtocolError(400, 'Cannot handle a frame: its "type" is missing or not a string');
  }
  const read = readers.get(type);
  if (read === undefined) {
    throw new ProtocolError(400, `Cannot handle ${quoteText(type)}: this message type is unknown`, {
      code: "unknownRequest",
    });
  }
  const message = read(value, type);
  if (size !== undefined) checkBody(message, size);
  return message;
}

/** Throws unless a body of `size` bytes may follow this message. */
function checkBody(message: Incoming | Reply | ClientAnswer, size: number): void {
  switch (message.type) {
    case "PUT":
    case "PACK":
    case "CHANGE":
    case "JUDGE":
      // The answer has the same type, and no body.
      if (!("status" in message)) return;
      break;
    case "BODY":
      return;
    case "GET":
    case "READ":
    case "BODIES":
    case "FETCH":
      if ("status" in message && message.status === 200) return;
      break;
    case "FORWARD":
      checkForwardBody(message, size);
      return;
  }
  throw new ProtocolError(400, `Cannot accept the ${size} bytes after a ${message.type}: this message has no body`);
}

function checkForwardBody(message: Forward, size: number): void {
  const bytes = bodyBytes(message);
  if (bytes === undefined || size !== bytes) {
    const expected = bytes === undefined ? "it has no small files" : `the files have ${bytes}`;
    throw new ProtocolError(400, `Cannot accept the ${size} bytes after a FORWARD: ${expected}`);
  }
  const bytesMax = forwardBytesMax(message);
  if (size > bytesMax) {
    throw new ProtocolError(413, `Cannot accept the ${size} bytes after a FORWARD: the limit is ${bytesMax}`);
  }
}

/** The most bytes in the body of a FORWARD. */
function forwardBytesMax({ errand }: Pick<Forward, "errand">): number {
  return errand.type === "WRITE" && errand.records.some(isPack) ? packBytesMax : inlineBytesMax;
}

function checkPageBody({ records }: Page, size: number): void {
  const bytes = batchBodyBytes(records) ?? 0;
  if (size === bytes) return;
  throw new ProtocolError(400, `Cannot accept the ${size} bytes after a PAGE: the files have ${bytes}`);
}

/** The size of a FORWARD's body; `undefined` if it may not have one. */
function bodyBytes({ errand }: Forward): number | undefined {
  return errand.type === "WRITE" ? batchBodyBytes(errand.records) : undefined;
}

// Encoding.

/** A message as bytes: send `head`, directly followed by `body` if there is one. */
export interface EncodedMessage {
  readonly head: Uint8Array;
  readonly body?: Uint8Array;
}

/** Encodes a message between servers. */
export function encodeMessage(message: MemberMessage): EncodedMessage {
  const hasBody = message.type === "FORWARD" || message.type === "PAGE";
  if (!hasBody || message.body === undefined) return { head: encodeFrame(message) };
  const { body, ...rest } = message;
  const isInline = message.type === "PAGE" || body.length <= forwardBytesMax(message);
  assert(isInline, `cannot send ${body.length} bytes with a FORWARD`);
  return { head: encodeFrame({ ...rest, size: body.length }), body };
}

/** Encodes a request. The caller sends the body of a PUT or a BODY after it. */
export function encodeRequest(request: ClientRequest | BodyMessage | FetchMessage): Uint8Array {
  return encodeFrame(request);
}

/**
 * Encodes an answer. The caller sends the body of a successful GET, READ or FETCH after it. Other answers have no
 * `size`, as that would announce a body.
 */
export function encodeAnswer(answer: ClientAnswer | FetchAnswer): Uint8Array {
  if (!("size" in answer) || hasBody(answer)) return encodeFrame(answer);
  const { size: _, ...rest } = answer;
  return encodeFrame(rest);
}

function hasBody(answer: ClientAnswer | FetchAnswer): boolean {
  return answer.status === 200 && ["GET", "READ", "BODIES", "FETCH"].includes(answer.type);
}
