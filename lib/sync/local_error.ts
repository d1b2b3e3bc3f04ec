/** Errors of local files and folders, as sentences for the user. */
import { type Coded, CodedError, codeOfError } from "../protocol/codes.ts";
import { ignoring } from "../runtime/errors.ts";
import { isFault, parseSystemError } from "../runtime/system_faults.ts";

/** A local file or folder cannot be used. The message is one sentence. Without a `code`, it has that of its `cause`. */
export class LocalError extends CodedError {
  override readonly name = "LocalError";
  constructor(message: string, options: ErrorOptions & Coded = {}) {
    super(message, { ...codeOfError(options.cause), ...options });
  }
}

/**
 * Why a file cannot be read whose name has bytes that are not UTF-8. Deno replaces them by U+FFFD, and no file has the
 * resulting name.
 */
export const notUtf8Reason =
  "its name is not UTF-8: rename it, for example with `convmv -f latin1 -t utf8 --notest FILE`";

/** The advice for a file of rules that cannot be read. */
export const repairAdvice = "Correct the permissions with chmod or chown, or replace a broken link with its file";

const systemCodes = ["diskFull", "permissionDenied", "readOnlyDisk", "diskError", "fileTooLarge"] as const;

/**
 * Turns an error of the operating system into a {@linkcode LocalError}. Returns other errors as they are.
 *
 * @param what What failed, as it follows "Cannot": `read "a.html"`.
 */
export function localFailure(cause: unknown, what: string): unknown {
  // deno-lint-ignore ring/no-text-match -- finds a character of the path, whatever the wording is
  const isNotUtf8 = cause instanceof Deno.errors.NotFound && what.includes("\ufffd");
  const reason = isNotUtf8 ? notUtf8Reason : systemReason(cause);
  if (reason === undefined) return cause;
  const code = isNotUtf8 ? "badName" : isMissing(cause) ? "noSuchFile" : systemCodes.find((one) => isFault(cause, one));
  return new LocalError(`Cannot ${what}: ${reason}`, { cause, code });
}

/** The result of `action`. Throws the {@linkcode localFailure} of its error. */
export function attempt<Result>(what: string, action: () => Result): Result {
  try {
    return action();
  } catch (cause) {
    throw localFailure(cause, what);
  }
}

/** As {@linkcode attempt}, for an asynchronous action. */
export function attemptAsync<Result>(what: string, action: () => Promise<Result>): Promise<Result> {
  return attempt(what, action).catch((cause) => Promise.reject(localFailure(cause, what)));
}

/** Why the operating system refused; `undefined` if the error is not from the operating system. */
function systemReason(cause: unknown): string | undefined {
  if (!(cause instanceof Error) || cause instanceof CodedError) return undefined;
  const text = parseSystemError(cause)?.text;
  // Some errors of the operating system have no code: the message contains their number.
  const isFromSystem = "code" in cause || (cause.name === "Error" && text !== undefined);
  if (!isFromSystem) return undefined;
  if (cause instanceof Deno.errors.NotFound) return "there is no such file or folder";
  if (cause instanceof Deno.errors.PermissionDenied) return "permission denied";
  if (cause instanceof Deno.errors.IsADirectory) return "it is a folder";
  if (cause instanceof Deno.errors.NotADirectory) return "a part of the path is not a folder";
  return text === undefined ? undefined : `${text.charAt(0).toLowerCase()}${text.slice(1)}`;
}

/** Whether an error of the system says that there is nothing at a path. */
export function isMissing(error: unknown): boolean {
  return error instanceof Deno.errors.NotFound || error instanceof Deno.errors.NotADirectory;
}

/** The result of `action`; `undefined` if there is nothing at its path. */
export function ifThere<Result>(action: () => Result): Result | undefined {
  return ignoring([Deno.errors.NotFound, Deno.errors.NotADirectory], action);
}

/** The result of `action`; `undefined` after an error of the operating system, or a {@linkcode LocalError}. */
export function unlessRefused<Result>(action: () => Result): Result | undefined {
  return ignoring([LocalError], () => attempt("use a file", action));
}

/** Whether the operating system lets `action` succeed, for callers that can do without it. */
export function succeeds(action: () => unknown): boolean {
  return ignoring([Error], () => [action()]) !== undefined;
}

/** The exit code of a command that a signal has stopped: 128 plus the number of SIGINT, as in shells. */
export const interruptedExitCode = 130;

/**
 * The files that a command names cannot be sent together, and trying again cannot help. The message is one sentence.
 */
export class ArgumentError extends Error {
  override readonly name = "ArgumentError";
}
