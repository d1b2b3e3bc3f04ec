/** The request with which a client asks what a change would do, and the server's verdict. */

/** The most gains in a verdict, and the most names in a gain. */
export const gainsMax = 50;
export const gainedNamesMax = 5;

/**
 * Asks the server to check a change without making it. It is no field of a CHANGE, as an older server would ignore that
 * and make the change. The body has the contents of the uploads that are named like `_headers`, and then the list.
 */
export interface JudgeRequest {
  readonly type: "JUDGE";
  /** Bytes in the body. */
  readonly size: number;
  /** Bytes in each content. */
  readonly contents: readonly number[];
  /** Present, and true, if the client would write the files one by one. */
  readonly alone?: true;
  /** In place of a list: the hash of a preview that the client would publish. */
  readonly preview?: string;
  /** Present, and true, to ask only for the gains, which takes less time. */
  readonly onlyGains?: true;
}

/** A number of files, and the names of as many as fit in an answer. */
export interface CountedFiles {
  readonly count: number;
  readonly names: readonly string[];
}

/** The files whose readers a change affects. A field without files is absent. */
export interface ReaderEffects {
  /** Everybody would read these, which are closed now: under this name, or that of their source. */
  readonly opened?: CountedFiles;
  /** Everybody would read these new files. */
  readonly added?: CountedFiles;
  /** These new files would have a password. Older servers leave this out. */
  readonly addedWithPassword?: CountedFiles;
  /** Those of `opened` and `added` that the site opens by exempting another public folder. Older servers omit it. */
  readonly exempted?: CountedFiles;
  /** These would lose visitors. */
  readonly closed?: CountedFiles;
  /** Other passwords than now would open these. A key does not learn that: it could test guesses. */
  readonly otherPasswords?: CountedFiles;
}

/** The files that a link or a key reads only after a move, a copy or a restore. */
export interface Gain extends CountedFiles {
  /** Its name for people. A client with a key gets one gain for all, without a name. */
  readonly name?: string;
  readonly isLink?: true;
  /** How many of the files were deleted or replaced before the link was made. Their names come first. */
  readonly deletedBefore?: number;
}

/** The result of a check: why the change would be refused, or its effects. */
export interface Verdict extends ReaderEffects {
  readonly refusal?: string;
  /** Also present with a refusal, as a command may leave out the refused files. */
  readonly gains?: readonly Gain[];
}

/** The answer to a {@linkcode JudgeRequest}. */
export interface JudgeAnswer extends Verdict {
  readonly type: "JUDGE";
  readonly status: 200;
}
