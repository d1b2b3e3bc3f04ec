/** Decodes the messages with which only the missing pieces of a large file travel (`lib/protocol/pieces.ts`). */
import type { ClientAnswer, ClientRequest, PutPatch } from "../../ring/request.ts";
import {
  listOf,
  objectOf,
  oneOf,
  readBodySize,
  readCount,
  readDigest,
  type Reader,
  readName,
  readTrue,
  textUpTo,
} from "../field.ts";
import { areWithin, copiesMax, pageBytes, pieceBytesMin } from "../pieces.ts";
import { ProtocolError } from "./protocol_error.ts";

const content = { item: readName, sha256: readDigest };

const readContent = objectOf({ ...content, size: readCount });

const readPatchFields = objectOf(
  {
    size: readCount,
    sha256: readDigest,
    offset: readCount,
    copies: listOf(objectOf({ at: readCount, from: readCount, length: readCount }), copiesMax),
  },
  { base: readContent },
);

/** Reads the patch of a PUT: its copies must be in order, and within both contents. */
export const readPatch: Reader<PutPatch> = (value, at) => {
  const patch = readPatchFields(value, at);
  const { size, offset, copies, base } = patch;
  const ranges = copies.map(({ at, length }) => ({ start: at, end: at + length }));
  const isValid = areWithin(ranges, { start: offset, end: size }) &&
    copies.every(({ from, length }) => from + length <= (base?.size ?? 0));
  if (isValid) return patch;
  throw new ProtocolError(400, `Cannot read ${at}: its copies overlap, or are outside the files`);
};

/** The readers of the requests, by their types. */
export const pieceRequests: readonly (readonly [string, Reader<ClientRequest>])[] = [
  [
    "OFFER",
    objectOf(
      { type: oneOf(["OFFER"]), item: readName, length: readCount, transfer: readDigest },
      { sha256: readDigest },
    ),
  ],
  ["PIECES", objectOf({ type: oneOf(["PIECES"]), ...content, start: readCount })],
  [
    "READ",
    objectOf({
      type: oneOf(["READ"]),
      ...content,
      ranges: listOf(objectOf({ start: readCount, end: readCount }), copiesMax + 1),
    }),
  ],
];

const status = oneOf([200]);

/** The readers of the answers, by their types. A failure is an ERROR. */
export const pieceAnswers: readonly (readonly [string, Reader<ClientAnswer>])[] = [
  [
    "OFFER",
    objectOf({ type: oneOf(["OFFER"]), status, received: readCount }, { base: readContent, hasSameSize: readTrue }),
  ],
  [
    "PIECES",
    objectOf(
      {
        type: oneOf(["PIECES"]),
        status,
        pieces: listOf(objectOf({ hash: textUpTo(64), length: readCount }), pageBytes / pieceBytesMin),
      },
      { base: readDigest },
    ),
  ],
  ["READ", objectOf({ type: oneOf(["READ"]), status, size: readBodySize })],
];
