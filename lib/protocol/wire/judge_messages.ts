/** Decodes the messages with which a server checks a change without making it (`lib/ring/judge_request.ts`). */
import { gainedNamesMax, gainsMax, type JudgeAnswer, type JudgeRequest } from "../../ring/judge_request.ts";
import { listBytesMax, listedFilesMax } from "../change_list.ts";
import {
  listOf,
  objectOf,
  oneOf,
  readBodySize,
  readCount,
  readDigest,
  type Reader,
  readError,
  readName,
  readTrue,
} from "../field.ts";
import { ProtocolError } from "./protocol_error.ts";

const readFields = objectOf(
  { type: oneOf(["JUDGE"]), size: readBodySize, contents: listOf(readCount, listedFilesMax) },
  { alone: readTrue, preview: readDigest, onlyGains: readTrue },
);

/** Reads the request. */
export function readJudgeRequest(value: unknown, at: string): JudgeRequest {
  const request = readFields(value, at);
  const { size, contents } = request;
  if (size > listBytesMax) throw new ProtocolError(413, `Cannot check ${size} bytes: the limit is ${listBytesMax}`);
  if (contents.reduce((sum, bytes) => sum + bytes, 0) <= size) return request;
  throw new ProtocolError(400, `Cannot read ${at}: its contents are larger than its body`);
}

const readFiles = objectOf({ count: readCount, names: listOf(readName, listedFilesMax) });
const readGain = objectOf(
  { count: readCount, names: listOf(readName, gainedNamesMax) },
  { name: readError, isLink: readTrue, deletedBefore: readCount },
);

/** Reads the answer. */
export const readJudgeAnswer: Reader<JudgeAnswer> = objectOf(
  { type: oneOf(["JUDGE"]), status: oneOf([200]) },
  {
    refusal: readError,
    opened: readFiles,
    added: readFiles,
    addedWithPassword: readFiles,
    exempted: readFiles,
    closed: readFiles,
    otherPasswords: readFiles,
    gains: listOf(readGain, gainsMax),
  },
);
