/** The requests and answers with which only the missing chunks of a large file travel (`lib/protocol/chunks.ts`). */
import {
  listOf,
  type Message,
  objectOf,
  oneOf,
  readBodySize,
  readCount,
  readDigest,
  readName,
  readTrue,
  textUpTo,
} from "../field.ts";
import { areWithin, chunkBytesMin, copiesMax, pageBytes } from "../chunks.ts";
import { ProtocolError } from "./protocol_error.ts";

/** The bytes of a content from `start` up to, but not including, `end`. */
export type ByteRange = ReturnType<typeof readRange>;
const readRange = objectOf({ start: readCount, end: readCount });

/** A chunk of a content, with its `length` in bytes. */
export type Piece = ReturnType<typeof readChunk>;
const readChunk = objectOf({ hash: textUpTo(64), length: readCount });

/** The `length` bytes of a content from `at` on are those of its base from `from` on. */
export type Copy = ReturnType<typeof readCopy>;
const readCopy = objectOf({ at: readCount, from: readCount, length: readCount });

/** A content, and a file that has it. */
export type Content = ReturnType<typeof readContent>;
const content = { item: readName, sha256: readDigest };
const readContent = objectOf({ ...content, size: readCount });

/** The parts of a content of `size` bytes that its receiver has: the first `offset` bytes, and ranges of a base. */
export type Patch = Pick<PutPatch, "size" | "offset" | "copies">;

/** The patch of a PUT, with the `sha256` of the whole content. The `copies` are in the order of the content. */
export type PutPatch = ReturnType<typeof readPatchFields>;
const readPatchFields = objectOf(
  { size: readCount, sha256: readDigest, offset: readCount, copies: listOf(readCopy, copiesMax) },
  { base: readContent },
);

/** Reads the patch of a PUT: its copies must be in order, and within both contents. */
export function readPatch(value: unknown, at: string): PutPatch {
  const patch = readPatchFields(value, at);
  const { size, offset, copies, base } = patch;
  const ranges = copies.map(({ at, length }) => ({ start: at, end: at + length }));
  const isValid = areWithin(ranges, { start: offset, end: size }) &&
    copies.every(({ from, length }) => from + length <= (base?.size ?? 0));
  if (isValid) return patch;
  throw new ProtocolError(400, `Cannot read ${at}: its copies overlap, or are outside the files`);
}

export const chunkRequests = {
  /** Asks what the server has of a file of `length` bytes that the client is about to put. */
  OFFER: objectOf({
    item: readName,
    length: readCount,
    /** 64 hexadecimal digits that the client chooses, the same in each attempt to put this content. */
    transfer: readDigest,
  }, { sha256: readDigest }),
  /** Lists some chunks of a content, from the byte on at which a chunk begins. */
  PIECES: objectOf({ ...content, start: readCount }),
  /** Gets ranges of a content. They are in order, and do not overlap. */
  READ: objectOf({ ...content, ranges: listOf(readRange, copiesMax + 1) }),
};

const status = oneOf([200]);

/** A failure is an ERROR. */
export const chunkAnswers = {
  /** The server has `received` so many bytes of the last attempt: the `offset` of the next one. */
  OFFER: objectOf({ status, received: readCount }, {
    /** The same content, or else the current one of the file. */
    base: readContent,
    /** Another file or a version may have this size: an OFFER with the `sha256` finds out whether it is a copy. */
    hasSameSize: readTrue,
  }),
  PIECES: objectOf({ status, pieces: listOf(readChunk, pageBytes / chunkBytesMin) }, {
    /** For other servers: the hash of the base with which a client has put the content. */
    base: readDigest,
  }),
  /** The bytes of all ranges follow. */
  READ: objectOf({ status, size: readBodySize }),
};

export type OfferAnswer = Message<typeof chunkAnswers, "OFFER">;
export type ChunksAnswer = Message<typeof chunkAnswers, "PIECES">;
