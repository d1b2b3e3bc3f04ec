/** The request with which a client asks what a change would do, and the server's verdict. */
import { listBytesMax, listedFilesMax } from "../change_list.ts";
import {
  listOf,
  type Message,
  type ObjectOf,
  objectOf,
  oneOf,
  readBodySize,
  readCount,
  readDigest,
  readError,
  readName,
  readTrue,
} from "../field.ts";
import { codeFields } from "./code_fields.ts";
import { ProtocolError } from "./protocol_error.ts";

/** The most gains in a verdict, and the most names in a gain. */
export const gainsMax = 50;
export const gainedNamesMax = 5;

/** `size` has the bytes in the body, and `contents` those in each content. */
const readFields = objectOf({ size: readBodySize, contents: listOf(readCount, listedFilesMax) }, {
  /** The client would write the files one by one. */
  alone: readTrue,
  /** In place of a list: the hash of a preview that the client would publish. */
  preview: readDigest,
  /** Asks only for the gains, which takes less time. */
  onlyGains: readTrue,
});

export const judgeRequests = {
  /**
   * Checks a change without making it. It is no field of a CHANGE, as a server that ignored the field would make the
   * change. The body has the contents of the uploads that are named like `_headers`, and then the list.
   */
  JUDGE(value: unknown, at: string): ReturnType<typeof readFields> {
    const request = readFields(value, at);
    const { size, contents } = request;
    if (size > listBytesMax) throw new ProtocolError(413, `Cannot check ${size} bytes: the limit is ${listBytesMax}`);
    if (contents.reduce((sum, bytes) => sum + bytes, 0) <= size) return request;
    throw new ProtocolError(400, `Cannot read ${at}: its contents are larger than its body`);
  },
};

/** A number of files, and the names of as many as fit in an answer. */
export type CountedFiles = ReturnType<typeof readFiles>;
export const readFiles = objectOf({ count: readCount, names: listOf(readName, listedFilesMax) });

/** The files whose readers a change affects. A field without files is absent. */
export type ReaderEffects = Partial<ObjectOf<typeof effects>>;
const effects = {
  /** Everybody would read these, which are closed now: under this name, or that of their source. */
  opened: readFiles,
  /** Everybody would read these new files. */
  added: readFiles,
  /** These new files would have a password. */
  addedWithPassword: readFiles,
  /** Those of `opened` and `added` that the site opens by exempting another public folder. */
  exempted: readFiles,
  /** These would lose visitors. */
  closed: readFiles,
  /** Other passwords than now would open these. A key does not learn that: it could test guesses. */
  otherPasswords: readFiles,
};

/** The files that a link or a key reads only after a move, a copy or a restore. */
export type Gain = ReturnType<typeof readGain>;
const readGain = objectOf({ count: readCount, names: listOf(readName, gainedNamesMax) }, {
  /** Its name for people. A client with a key gets one gain for all, without a name. */
  name: readError,
  isLink: readTrue,
  /** How many of the files were deleted or replaced before the link was made. Their names come first. */
  deletedBefore: readCount,
});

const verdict = {
  refusal: readError,
  ...codeFields,
  /** Whether the ring refuses the change only for now, as with the status 503. */
  isTemporary: readTrue,
  ...effects,
  /** Also present with a refusal, as a command may leave out the refused files. */
  gains: listOf(readGain, gainsMax),
};

export const readVerdict = objectOf({}, verdict);

export const judgeAnswers = { JUDGE: objectOf({ status: oneOf([200]) }, verdict) };

export type JudgeRequest = Message<typeof judgeRequests>;
export type JudgeAnswer = Message<typeof judgeAnswers>;

/** The result of a check: why the change would be refused, or its effects. */
export type Verdict = Omit<JudgeAnswer, "type" | "status">;
