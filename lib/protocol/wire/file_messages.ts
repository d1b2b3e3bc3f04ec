/** The requests that read and change files, and their answers. */
import type { FileAnswer } from "../../ring/answer.ts";
import {
  changedNamesMax,
  inlineBytesMax,
  nameBytesMax,
  packedBytesMax,
  packedFilesMax,
} from "../../ring/file_record.ts";
import { membersMax } from "../../ring/membership/member.ts";
import { listBytesMax, listedFilesMax, readReaders } from "../change_list.ts";
import {
  asName,
  emptyOr,
  listOf,
  type Message,
  objectOf,
  oneOf,
  readBodySize,
  readBoolean,
  readContentType,
  readCount,
  readDate,
  readDigest,
  type Reader,
  readError,
  type ReadersOf,
  readId,
  readLabel,
  readName,
  readStamp,
  readStatus,
  readTrue,
  textThat,
  textUpTo,
} from "../field.ts";
import { readDeployLabel } from "../records/deploy_names.ts";
import { readSeries } from "../records/facts.ts";
import { quoteText } from "../records/name.ts";
import { readUnreached } from "../unreached.ts";
import { codeFields, errorFields } from "./code_fields.ts";
import { inCommand } from "./history_messages.ts";
import { readPatch } from "./chunk_messages.ts";
import { ProtocolError } from "./protocol_error.ts";

/** How many `places` a deploy can name. */
export const deployPathsMax = 16;

/** A deploy: a change that makes a folder of the ring equal to a local one. */
export type Deploy = ReturnType<typeof readDeploy>;
const readDeploy = objectOf({
  /** Empty for all files, else with a slash at its end. */
  folder: asName(textUpTo(nameBytesMax)),
}, {
  /**
   * `deployed` in the STATUS from before the client has compared the folder. A later deploy of it refuses the change.
   */
  since: emptyOr(readStamp),
  /** The folders or files in `folder` that it changes, as in a move. */
  places: listOf(textUpTo(nameBytesMax), deployPathsMax),
  label: readDeployLabel,
  /** It deletes nothing, so the folder does not become equal to the local one. Such a deploy gets no record. */
  keeps: readTrue,
});

/** Reads the size of the list of a change. */
function readListSize(value: unknown, at: string): number {
  const size = readBodySize(value, at);
  if (size <= listBytesMax) return size;
  throw new ProtocolError(413, `Cannot accept a list of ${size} bytes: the limit is ${listBytesMax}`);
}

const readPackFields = objectOf({
  /** Bytes in all files. */
  size: readCount,
  /** Each as in a PUT. */
  files: listOf(objectOf({ item: readName, size: readCount }, { modified: readDate }), packedFilesMax),
}, { ...inCommand, following: readCount });

/** Reads a pack: its files must be small, and have as many bytes as will follow. */
const readPack: typeof readPackFields = (value, at) => {
  const pack = readPackFields(value, at);
  const { size, files } = pack;
  const refusal = (reason: string) => new ProtocolError(400, `Cannot accept a PACK: ${reason}`);
  const large = files.find((file) => file.size > inlineBytesMax);
  if (large !== undefined) throw refusal(`${quoteText(large.item)} has more than ${inlineBytesMax} bytes`);
  if (size > packedBytesMax) throw refusal(`it has more than ${packedBytesMax} bytes`);
  if (files.length === 0) throw refusal("it has no files");
  if (files.reduce((sum, file) => sum + file.size, 0) !== size) throw refusal(`its files do not have ${size} bytes`);
  return pack;
};

/** The hash of a preview's list, or the first digits of the hash. */
const readListStart = textThat((text) => /^[0-9a-f]{8,64}$/.test(text), "8 to 64 lower-case hexadecimal digits");

/** The requests. */
export const fileRequests = {
  GET: objectOf({ item: readName }, {
    /** Gets the version with this stamp instead of the current one. */
    stamp: readStamp,
    /** The client will READ only the chunks of a large file that it lacks. */
    brief: readTrue,
    /** For the list of a preview: the server gets it from another one if it lacks it. */
    anywhere: readTrue,
  }),
  /** A body of `size` bytes follows. */
  PUT: objectOf({ item: readName, size: readBodySize }, {
    contentType: readContentType,
    /** When the file was last modified, in milliseconds since 1970; absent if that is now. */
    modified: readDate,
    replaces: emptyOr(readStamp),
    /** Only uploads the file to the staging area, for a later CHANGE. */
    beside: readTrue,
    /** With `beside`: the bytes that the change still has to upload. Versions are evicted only if those fit, too. */
    following: readCount,
    /** With `beside`: this is the content of a missing file, which must not take the reserve of the site. */
    spare: readTrue,
    /** The name of the file whose content this is: the copy stays private if that is. */
    source: readName,
    /** As in the list of a change. A bucket refuses the file if it would get other readers. */
    readers: readReaders,
    /** A mirror puts the file, so deploys spare it. */
    mirrored: readTrue,
    /** With `mirrored`: the series of the write, for the facts of its record. */
    series: readSeries,
    /** The fact `ownerOnly`, if the client has read the mode of the file. */
    ownerOnly: readBoolean,
    /**
     * Stores the file only as an older version: the one before the version with this stamp. So of two changes at the
     * same time, the one that loses is kept.
     */
    before: readStamp,
    /** As in an OFFER: after a break, the server keeps what has arrived. */
    transfer: readDigest,
    /** With `transfer`: the body has only the gaps of this patch. The answer is 422 if it cannot be applied. */
    patch: readPatch,
    ...inCommand,
  }),
  DELETE: objectOf({ item: readName }, { replaces: emptyOr(readStamp), ...inCommand }),
  /** Uploads many small files to the staging area. Their bytes follow, one file after the other. */
  PACK: readPack,
  /** Asks whether the staging area still has a body from an interrupted command. The answer is 200 or 404. */
  KEEP: objectOf({ item: readName, sha256: readDigest }, inCommand),
  /**
   * Changes many files atomically. Their bodies are in the staging area, and their list follows (`../change_list.ts`).
   */
  CHANGE: objectOf({ size: readListSize }, {
    /** A preview changes nothing yet: the answer has the hash of the list, for a PUBLISH. */
    preview: readTrue,
    /** The list of a preview has it inside. */
    deploy: readDeploy,
    ...inCommand,
  }),
  /** Makes the change of a preview. */
  PUBLISH: objectOf({ list: readListStart }, inCommand),
  /** Revokes a preview, and the earlier ones of its name. */
  WITHDRAW: objectOf({ list: readListStart }, inCommand),
  /** Ends the share links in a folder, as another folder is about to get its name. `item` has no slash at its end. */
  REPLACED: objectOf({ item: readName }, inCommand),
};

export type PackRequest = Message<typeof fileRequests, "PACK">;

/** The facts about a file of a pack that the list of a change needs. */
export type PackedFacts = ReturnType<typeof readPacked>;
const readPacked = objectOf({ sha256: readDigest, contentType: readContentType, modified: readDate }, {
  /** Whether the ring has no file of this name yet. */
  isNew: readBoolean,
});

/** Every live server has all files of the pack, or `error` has the reason of a failure. */
export type PackAnswer = Message<typeof packAnswers>;
export const packAnswers = {
  PACK: objectOf({ status: readStatus }, { files: listOf(readPacked, packedFilesMax), ...errorFields }),
};

// The core makes a `FileAnswer`, and so declares it. `size` and `length` are sent only in the answer to a GET.
const fileFields = { item: readName, status: readStatus };
const fileOptions = {
  sha256: readDigest,
  etag: readLabel,
  contentType: readContentType,
  modified: readDate,
  stamp: readStamp,
  copies: readCount,
  unstoredAt: listOf(readId, membersMax),
  unreached: readUnreached,
  isNew: readBoolean,
  replaced: readCount,
  changed: listOf(asName(readName), changedNamesMax),
  // The size of a frame limits their number.
  refused: listOf(
    objectOf({ item: asName(readName), status: readStatus, error: readError }, codeFields),
    listedFilesMax,
  ),
  madePrivate: listOf(textUpTo(nameBytesMax + 1), changedNamesMax),
  linkNews: listOf(readError, changedNamesMax),
  ...errorFields,
} satisfies ReadersOf<Omit<FileAnswer, "type" | "size" | "length" | keyof typeof fileFields>>;

const readAnswer = objectOf(fileFields, fileOptions);
const readGetStatus = objectOf({ status: readStatus });

/** The answer to a successful GET. The file follows as the body. */
const readFound = objectOf({ ...fileFields, status: oneOf([200]), size: readBodySize }, {
  ...fileOptions,
  length: readCount,
});

export const fileAnswers: Readonly<Record<FileAnswer["type"], Reader<Omit<FileAnswer, "type">>>> = {
  GET: (value, at) => (readGetStatus(value, at).status === 200 ? readFound : readAnswer)(value, at),
  PUT: readAnswer,
  DELETE: readAnswer,
  KEEP: readAnswer,
  CHANGE: readAnswer,
  RESTORE: readAnswer,
  PURGE: readAnswer,
  WITHDRAW: readAnswer,
  REPLACED: readAnswer,
};
