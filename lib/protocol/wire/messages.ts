/**
 * Decodes and encodes the messages of the ring: JSON objects on the wire, typed messages in the code.
 *
 * Everything from outside is checked here, field by field (`lib/protocol/field.ts`); all other code trusts the types. A
 * message may be followed by a body of `size` raw bytes. The body is read only after its message has been accepted.
 */
import { addressLengthMax } from "../../ring/address.ts";
import { assert } from "../../ring/assert.ts";
import {
  batchBodyBytes,
  changedNamesMax,
  inlineBytesMax,
  isPack,
  nameBytesMax,
  packedBytesMax,
  packedFilesMax,
  pageRecordsMax,
} from "../../ring/file_record.ts";
import { membersMax, memberStatuses } from "../../ring/membership/member.ts";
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
  placesMax,
  visitsMax,
} from "../../ring/message.ts";
import { packBytesMax } from "../../ring/pack.ts";
import { claimsToldMax } from "../../ring/replication/received_writes.ts";
import { writesMax } from "../../ring/replication/writes.ts";
import type { ClientAnswer, ClientRequest, ErrorAnswer } from "../../ring/request.ts";
import { listBytesMax, listedFilesMax, readReaders } from "../change_list.ts";
import {
  emptyOr,
  listOf,
  objectOf,
  oneOf,
  readAddress,
  readBodySize,
  readBoolean,
  readBucketDigests,
  readContentType,
  readCount,
  readDate,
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
  readStatus,
  readTrue,
  readUrl,
  readWeb,
  textThat,
  textUpTo,
} from "../field.ts";
import {
  readBackupReport,
  readInstalledBackup,
  readMirrorReport,
  readMissingFolder,
} from "../own_files/mirror_list.ts";
import { readHabits } from "../own_files/store_habits.ts";
import { publishedMax } from "../own_files/privacy.ts";
import { readSeries } from "../records/facts.ts";
import { quoteText } from "../records/name.ts";
import { readUnreached } from "../unreached.ts";
import { answerReaders as binAnswers, requestReaders as binRequests } from "./bin_messages.ts";
import { readComputerAnswer, readComputerRequest } from "./computer_messages.ts";
import { encodeFrame, type JsonObject } from "./frame.ts";
import { readCondition, readHealth } from "./health_messages.ts";
import { answerReaders as historyAnswers, inCommand, requestReaders as historyRequests } from "./history_messages.ts";
import { readJudgeAnswer, readJudgeRequest } from "./judge_messages.ts";
import { pieceAnswers, pieceRequests, readPatch } from "./piece_messages.ts";
import { ProtocolError } from "./protocol_error.ts";
import { isServerName, serverNameRule } from "./server_name.ts";
import { runningCommandsMax } from "../records/command_id.ts";

// Messages between servers.

const memberFields = {
  id: readId,
  incarnation: readCount,
  status: oneOf(memberStatuses),
  address: readAddress,
  position: readPosition,
};

const readMember = objectOf(memberFields, { web: readWeb });

/** Reads a list of members. */
const readMembers = listOf(readMember, membersMax);

const readIds = listOf(readId, membersMax);

const readLacks = listOf(objectOf({ id: readId, files: readCount }, { known: readCount }), membersMax);

/** Reads the members in a STATUS. */
const readListedMembers = listOf(
  objectOf(memberFields, {
    web: readWeb,
    full: readTrue,
    relay: readAddress,
    name: textThat(isServerName, serverNameRule),
    version: readLabel,
  }),
  membersMax,
);

/** The most sites in the STATUS of a server: more than a certificate can have names. */
const sitesMax = 128;

const readSites = listOf(
  objectOf({ url: readUrl, folder: textUpTo(nameBytesMax) }, { path: textUpTo(nameBytesMax) }),
  sitesMax,
);

/** How many folders can be mounted. */
export const mountsMax = 100;

const readMounts = listOf(textUpTo(nameBytesMax), mountsMax);

const circleName = { creator: readId, boot: readLabel, sequence: readCount };

const readCircle = objectOf({
  ...circleName,
  attempt: readCount,
  visited: listOf(objectOf({ id: readId, deed: oneOf(deliveryStatuses) }, { by: readId }), visitsMax),
});

const readSurvey = objectOf({ id: readId, list: readDigest, files: readDigest, isSettled: readBoolean });

/** Reads the names of files that others have changed, so that a CHANGE was not made. */
const readChanged = listOf(readName, changedNamesMax);

/** Reads the files that a CHANGE has left as they are. Their number is limited by the size of a frame. */
const readRefused = listOf(objectOf({ item: readName, status: readStatus, error: readError }), listedFilesMax);

const readClaims = listOf(readStamp, claimsToldMax);

const commandReaders: Readonly<Record<Command["type"], Reader<Command>>> = {
  WRITE: objectOf(
    { type: oneOf(["WRITE"]), records: listOf(readRecord, writesMax), holder: readId, list: readDigest },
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

const readCommandType = objectOf({ type: oneOf(["WRITE", "FIND", "SURVEY", "COLLECT"]) });

const readCommand: Reader<Command> = (value, at) => commandReaders[readCommandType(value, at).type](value, at);

const envelope = { from: readId, to: readId };

/** The `body` of a FORWARD or a PAGE is not in its JSON. */
const memberReaders = new Map<string, Reader<MemberMessage>>([
  [
    "INSERT",
    objectOf(
      { type: oneOf(["INSERT"]), from: readId, incarnation: readCount, address: readAddress, position: readPosition },
      { wall: readCount, passes: readCount },
    ),
  ],
  ["INSERTED", objectOf({ type: oneOf(["INSERTED"]), ...envelope, stamp: readStamp, members: readMembers })],
  [
    "CHECK",
    objectOf(
      {
        type: oneOf(["CHECK"]),
        ...envelope,
        sequence: readCount,
        list: readDigest,
        files: readDigest,
        wall: readCount,
      },
      { full: readTrue, hasSite: readBoolean, level: readCount },
    ),
  ],
  [
    "CHECKED",
    objectOf(
      {
        type: oneOf(["CHECKED"]),
        ...envelope,
        sequence: readCount,
        list: readDigest,
        files: readDigest,
        wall: readCount,
      },
      { full: readTrue, hasSite: readBoolean, level: readCount, members: readMembers },
    ),
  ],
  ["ASK", objectOf({ type: oneOf(["ASK"]), ...envelope, suspect: readId })],
  ["VOUCH", objectOf({ type: oneOf(["VOUCH"]), ...envelope, suspect: readId })],
  [
    "UPDATE",
    objectOf({
      type: oneOf(["UPDATE"]),
      ...envelope,
      hop: readCount,
      circle: readCircle,
      stamp: readStamp,
      members: readMembers,
    }),
  ],
  [
    "FORWARD",
    objectOf(
      { type: oneOf(["FORWARD"]), ...envelope, hop: readCount, circle: readCircle, errand: readCommand },
      { members: readMembers },
    ),
  ],
  ["ACK", objectOf({ type: oneOf(["ACK"]), ...envelope, hop: readCount })],
  [
    "REPORT",
    objectOf(
      { type: oneOf(["REPORT"]), ...envelope, circle: objectOf(circleName), deed: oneOf(deliveryStatuses) },
      { members: readMembers, claims: readClaims, outcomeOf: readStamp },
    ),
  ],
  [
    "COMPARE",
    objectOf(
      {
        type: oneOf(["COMPARE"]),
        ...envelope,
        sequence: readCount,
        member: readMember,
        digests: readBucketDigests,
        after: emptyOr(readName),
      },
      {
        bodies: readTrue,
        within: objectOf({
          places: listOf(textUpTo(nameBytesMax), placesMax),
          pages: listOf(readDigest, pageDigestsMax),
        }),
        level: readCount,
      },
    ),
  ],
  [
    "PAGE",
    objectOf(
      { type: oneOf(["PAGE"]), ...envelope, sequence: readCount, records: readRecords },
      {
        next: readName,
        partial: readTrue,
        level: readCount,
        fileCount: readCount,
        privateFileCount: readCount,
        compared: readIds,
        lacks: readLacks,
        collectedUpTo: readStamp,
        firstFilesAt: readIds,
      },
    ),
  ],
  ["MISSED", objectOf({ type: oneOf(["MISSED"]), ...envelope })],
  [
    "REFUSE",
    objectOf(
      {
        type: oneOf(["REFUSE"]),
        ...envelope,
        status: oneOf([403, 409, 421, 503]),
        intended: emptyOr(readId),
        error: readError,
      },
      { uptime: readCount },
    ),
  ],
]);

// Requests of clients, and transfers of bodies between servers.

const readListOptions = objectOf(
  {},
  {
    prefix: textUpTo(nameBytesMax),
    after: textUpTo(nameBytesMax),
    own: readTrue,
    withPrivate: readTrue,
    tombstones: readTrue,
    versions: readTrue,
    withHabits: readTrue,
    withReaders: readTrue,
    withExposed: readTrue,
    marked: readTrue,
    contents: listOf(readDigest, pageRecordsMax),
  },
);

const readPlaces = listOf(textUpTo(nameBytesMax + 1), 2 * pageRecordsMax);
const readVisitors = oneOf(["everybody", "password", "nobody"] as const);
const readReachingKey = objectOf({ name: textUpTo(nameBytesMax), places: readPlaces }, { isLink: readTrue });
const readListedReaders = objectOf(
  { place: readVisitors, files: listOf(readVisitors, pageRecordsMax) },
  { keys: listOf(readReachingKey, pageRecordsMax), hasMoreKeys: readTrue },
);

/** Reads the size of the list of a change. */
const readListSize: Reader<number> = (value, at) => {
  const size = readBodySize(value, at);
  if (size <= listBytesMax) return size;
  throw new ProtocolError(413, `Cannot accept a list of ${size} bytes: the limit is ${listBytesMax}`);
};

const readPackFields = objectOf({
  type: oneOf(["PACK"]),
  size: readCount,
  files: listOf(objectOf({ item: readName, size: readCount }, { modified: readDate }), packedFilesMax),
}, { ...inCommand, following: readCount });

/** Reads a pack: its files must be small, and have as many bytes as will follow. */
const readPack: Reader<ClientRequest> = (value, at) => {
  const pack = readPackFields(value, at);
  const { size, files } = pack;
  const large = files.find((file) => file.size > inlineBytesMax);
  const reason = large !== undefined
    ? `${quoteText(large.item)} has more than ${inlineBytesMax} bytes`
    : size > packedBytesMax
    ? `it has more than ${packedBytesMax} bytes`
    : files.length === 0
    ? "it has no files"
    : files.reduce((sum, file) => sum + file.size, 0) !== size
    ? `its files do not have ${size} bytes`
    : undefined;
  if (reason === undefined) return pack;
  throw new ProtocolError(400, `Cannot accept a PACK: ${reason}`);
};

/** Reads the hash of a list, or the beginning of the hash. */
const readListStart = textThat((text) => /^[0-9a-f]{8,64}$/.test(text), "8 to 64 lower-case hexadecimal digits");

const readHashes = listOf(readDigest, packedFilesMax);

const readList: Reader<ClientRequest> = (value, at) => {
  const { prefix = "", after = "", ...rest } = readListOptions(value, at);
  return { type: "LIST", prefix, after, ...rest };
};

const requestReaders = new Map<string, Reader<ClientRequest | BodyMessage | FetchMessage>>([
  ...historyRequests,
  ...binRequests,
  ...pieceRequests,
  ["GET", objectOf({ type: oneOf(["GET"]), item: readName }, { stamp: readStamp, brief: readTrue })],
  [
    "PUT",
    objectOf(
      { type: oneOf(["PUT"]), item: readName, size: readBodySize },
      {
        contentType: readContentType,
        modified: readDate,
        replaces: emptyOr(readStamp),
        beside: readTrue,
        following: readCount,
        source: readName,
        readers: readReaders,
        mirrored: readTrue,
        series: readSeries,
        before: readStamp,
        transfer: readDigest,
        patch: readPatch,
        ...inCommand,
      },
    ),
  ],
  ["PACK", readPack],
  ["JUDGE", readJudgeRequest],
  ["COMPUTER", readComputerRequest],
  [
    "CHANGE",
    objectOf(
      { type: oneOf(["CHANGE"]), size: readListSize },
      {
        preview: readTrue,
        deploy: objectOf({ folder: textUpTo(nameBytesMax) }, { since: emptyOr(readStamp) }),
        ...inCommand,
      },
    ),
  ],
  ["KEEP", objectOf({ type: oneOf(["KEEP"]), item: readName, sha256: readDigest }, inCommand)],
  ["PUBLISH", objectOf({ type: oneOf(["PUBLISH"]), list: readListStart }, inCommand)],
  ["DELETE", objectOf({ type: oneOf(["DELETE"]), item: readName }, { replaces: emptyOr(readStamp), ...inCommand })],
  ["LIST", readList],
  ["BODIES", objectOf({ type: oneOf(["BODIES"]), hashes: readHashes })],
  [
    "WATCH",
    objectOf(
      { type: oneOf(["WATCH"]), prefix: textUpTo(nameBytesMax), after: textUpTo(64) },
      {
        mirror: readMirrorReport,
        backup: readBackupReport,
        installedBackup: readInstalledBackup,
        missingFolder: readMissingFolder,
        markers: readTrue,
      },
    ),
  ],
  [
    "STATUS",
    objectOf({ type: oneOf(["STATUS"]) }, {
      with: oneOf(["condition", "health"]),
      testsWebhook: readTrue,
      withCommands: readTrue,
      askBack: readId,
    }),
  ],
  ["LEAVE", objectOf({ type: oneOf(["LEAVE"]) }, { safely: readTrue })],
  ["GC", objectOf({ type: oneOf(["GC"]) })],
  ["VERIFY", objectOf({ type: oneOf(["VERIFY"]) })],
  ["FORGET", objectOf({ type: oneOf(["FORGET"]), member: textUpTo(addressLengthMax) })],
  [
    "ROTATE",
    objectOf({
      type: oneOf(["ROTATE"]),
      step: oneOf(["learn", "use", "finish"]),
      secret: textThat((text) => /^ring\.[\w-]{43}$/.test(text), "a generated secret"),
    }),
  ],
  [
    "BODY",
    objectOf(
      {
        type: oneOf(["BODY"]),
        from: readId,
        to: readId,
        upload: readLabel,
        visited: readIds,
        size: readBodySize,
      },
      { label: readDigest, isInParts: readTrue, following: readCount, forPreview: readTrue },
    ),
  ],
  ["FETCH", objectOf({ type: oneOf(["FETCH"]), sha256: readDigest }, { offset: readCount })],
]);

// Answers.

/**
 * The most names in either list of the answer to a VERIFY: both fit in a frame, even if every byte of
 * every name has to be escaped.
 */
export const verifyNamesMax = 64;

const fileFields = { item: readName, status: readStatus };
const fileOptions = {
  sha256: readDigest,
  etag: readLabel,
  contentType: readContentType,
  modified: readDate,
  stamp: readStamp,
  copies: readCount,
  unstoredAt: readIds,
  unreached: readUnreached,
  isNew: readBoolean,
  replaced: readCount,
  changed: readChanged,
  refused: readRefused,
  madePrivate: listOf(textUpTo(nameBytesMax + 1), changedNamesMax),
  linkNews: listOf(readError, changedNamesMax),
  error: readError,
};

const memberOptions = { id: readId, address: readAddress, error: readError };

/** Names of damaged files. The names themselves may be damaged and invalid. */
const readDamagedNames = listOf(textUpTo(nameBytesMax), verifyNamesMax);

/** The answer to a successful GET. The file follows as the body. */
const readFound = objectOf(
  { type: oneOf(["GET"]), ...fileFields, status: oneOf([200]), size: readBodySize },
  { ...fileOptions, length: readCount },
);
const readNotFound = objectOf({ type: oneOf(["GET"]), ...fileFields }, fileOptions);
const readGetStatus = objectOf({ status: readStatus });

const readFetched = objectOf(
  { type: oneOf(["FETCH"]), status: oneOf([200]), sha256: readDigest, size: readBodySize },
  { offset: readCount },
);
const readNotFetched = objectOf(
  { type: oneOf(["FETCH"]), status: oneOf([404]), sha256: readDigest },
  { error: readError, later: readTrue },
);
const readFetchStatus = objectOf({ status: oneOf([200, 404]) });

/** Reads the answer to a malformed request. */
const readErrorAnswer: Reader<ErrorAnswer> = objectOf(
  { type: oneOf(["ERROR"]), status: readStatus, error: readError },
  { busy: readTrue },
);

/** Reads the answer to a FETCH. */
const readFetchAnswer: Reader<FetchAnswer> = (value, at) =>
  readFetchStatus(value, at).status === 200 ? readFetched(value, at) : readNotFetched(value, at);

const answerReaders = new Map<string, Reader<ClientAnswer>>([
  ...historyAnswers,
  ...binAnswers,
  ...pieceAnswers,
  ["JUDGE", readJudgeAnswer],
  ["COMPUTER", readComputerAnswer],
  ["GET", (value, at) => readGetStatus(value, at).status === 200 ? readFound(value, at) : readNotFound(value, at)],
  ["PUT", objectOf({ type: oneOf(["PUT"]), ...fileFields }, fileOptions)],
  [
    "PACK",
    objectOf(
      { type: oneOf(["PACK"]), status: readStatus },
      {
        files: listOf(
          objectOf({ sha256: readDigest, contentType: readContentType, modified: readDate }, { isNew: readBoolean }),
          packedFilesMax,
        ),
        error: readError,
      },
    ),
  ],
  ["DELETE", objectOf({ type: oneOf(["DELETE"]), ...fileFields }, fileOptions)],
  ["KEEP", objectOf({ type: oneOf(["KEEP"]), ...fileFields }, fileOptions)],
  ["CHANGE", objectOf({ type: oneOf(["CHANGE"]), ...fileFields }, fileOptions)],
  ["RESTORE", objectOf({ type: oneOf(["RESTORE"]), ...fileFields }, fileOptions)],
  ["PURGE", objectOf({ type: oneOf(["PURGE"]), ...fileFields }, fileOptions)],
  [
    "LIST",
    objectOf(
      { type: oneOf(["LIST"]), status: oneOf([200]), files: readRecords },
      {
        next: readName,
        private: readPlaces,
        lost: listOf(readDigest, pageRecordsMax),
        habits: readHabits,
        readers: readListedReaders,
        exposed: readPlaces,
      },
    ),
  ],
  [
    "WATCH",
    objectOf(
      { type: oneOf(["WATCH"]), status: oneOf([200]), files: readRecords, next: textUpTo(64) },
      { missed: readTrue, digest: readDigest, mirrorDigest: readDigest, listChanges: readCount },
    ),
  ],
  [
    "STATUS",
    objectOf(
      {
        type: oneOf(["STATUS"]),
        status: oneOf([200]),
        version: readLabel,
        id: readId,
        address: readAddress,
        members: readListedMembers,
        files: readCount,
        bytes: readCount,
        digest: readDigest,
      },
      {
        sites: readSites,
        page: readUrl,
        readOnly: readTrue,
        compared: readCount,
        completeness: objectOf({
          isComplete: readBoolean,
          uncompared: readIds,
          lacking: readCount,
          collectedUpTo: readStamp,
        }, { onlyAt: listOf(objectOf({ id: readId, incarnation: readCount, files: readCount }), membersMax) }),
        condition: readCondition,
        health: readHealth,
        commands: listOf(readLabel, runningCommandsMax),
        certifiedFrom: readCount,
        certifiedUntil: readCount,
        undoBytes: readCount,
        keepMs: readCount,
        keepAtLeastMs: readCount,
        changes: readTrue,
        isPrivate: readTrue,
        published: listOf(textUpTo(nameBytesMax), publishedMax),
        withPrivateFlag: listOf(readAddress, membersMax),
        older: listOf(readAddress, membersMax),
        keepsPrivate: readTrue,
        site: textUpTo(nameBytesMax),
        keepsSite: readTrue,
        judges: readTrue,
        namesGains: readTrue,
        bin: readTrue,
        hidesTotals: readTrue,
        pastBytes: objectOf({ versions: readCount, log: readCount }),
        dropped: objectOf({ versions: readCount, bytes: readCount, lastAt: readCount }, { namesDeleted: readTrue }),
        namesObjects: readTrue,
        mirrors: readTrue,
        packs: readTrue,
        pieces: readTrue,
        bodies: readTrue,
        listsMarked: readTrue,
        verified: objectOf({ files: readCount, bytes: readCount }),
        lines: readTrue,
        outerPage: readUrl,
        outerSites: readSites,
        rotates: readTrue,
        knowsComputers: readTrue,
        listsAccess: readTrue,
        expectsBackups: readTrue,
        deployed: emptyOr(readStamp),
        lacksSite: readTrue,
        isPartial: readTrue,
        mounts: readMounts,
        mirrorDigest: readDigest,
      },
    ),
  ],
  ["BODIES", objectOf({ type: oneOf(["BODIES"]), status: oneOf([200]), size: readBodySize, missing: readHashes })],
  ["LEAVE", objectOf({ type: oneOf(["LEAVE"]), status: readStatus }, memberOptions)],
  ["FORGET", objectOf({ type: oneOf(["FORGET"]), status: readStatus }, memberOptions)],
  ["ROTATE", objectOf({ type: oneOf(["ROTATE"]), status: oneOf([200, 409, 503]) }, { error: readError })],
  [
    "GC",
    objectOf({ type: oneOf(["GC"]), status: oneOf([200, 409, 503, 504]) }, { dropped: readCount, error: readError }),
  ],
  [
    "VERIFY",
    objectOf(
      { type: oneOf(["VERIFY"]), status: oneOf([200, 503]) },
      {
        checked: readCount,
        damaged: readDamagedNames,
        damagedCount: readCount,
        lost: readDamagedNames,
        lostCount: readCount,
        missing: readTrue,
        versions: objectOf({ repaired: readCount, lost: readCount, waiting: readCount, names: readDamagedNames }),
        error: readError,
      },
    ),
  ],
  ["ERROR", readErrorAnswer],
]);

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

const incomingReaders: ReadonlyMap<string, Reader<Incoming>> = new Map<string, Reader<Incoming>>([
  ...requestReaders,
  ...memberReaders,
]);

const replyReaders: ReadonlyMap<string, Reader<Reply>> = new Map<string, Reader<Reply>>([
  ...memberReaders,
  ["FETCH", readFetchAnswer],
  ["ERROR", readErrorAnswer],
]);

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
  return decode(value, { size, readers: answerReaders });
}

/**
 * Adds the body to a FORWARD, without a copy. The size of the body has to be checked before.
 */
export function withBody(message: Forward, body: Uint8Array): Forward {
  const expected = bodyBytes(message);
  assert(expected === body.length, `the body of a FORWARD has ${body.length} bytes, not ${expected}`);
  return { ...message, body };
}

interface DecodeOptions<T> {
  readonly size: number | undefined;
  readonly readers: ReadonlyMap<string, Reader<T>>;
}

function decode<T extends Incoming | Reply | ClientAnswer>(value: JsonObject, { size, readers }: DecodeOptions<T>): T {
  const type = messageType(value);
  const read = readers.get(type);
  if (read === undefined) {
    throw new ProtocolError(400, `Cannot handle ${quoteText(type)}: this message type is unknown`);
  }
  const message = read(value, type);
  if (size !== undefined) checkBody(message, size);
  return message;
}

function messageType(value: JsonObject): string {
  const type = Object.hasOwn(value, "type") ? value.type : undefined;
  if (typeof type === "string") return type;
  throw new ProtocolError(400, 'Cannot handle a frame: its "type" is missing or not a string');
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
