/** The errors of the client library. */
import { type Coded, CodedError, codeOfError } from "../protocol/codes.ts";
import type { RefusedFile } from "../protocol/requests.ts";

/** The kinds of errors that a caller can distinguish. */
export type RingErrorKind =
  /** No server has answered, or the ring cannot handle the request now (503). Nothing was written. Try again. */
  | "unavailable"
  /** There is no such file (404). */
  | "notFound"
  /** The condition of a write is not met: somebody else has changed the file (412). */
  | "conflict"
  /** The client's key does not permit the request (403). */
  | "forbidden"
  /** The request cannot succeed, even if it is repeated. */
  | "failed"
  /** The connection broke, or the ring timed out (504), during a write. The write may have been stored or not. */
  | "unknown";

/** The details of a {@linkcode RingError}. Without a `code`, it has that of its `cause`. */
type RingErrorOptions = ErrorOptions & Coded & { readonly reason?: string };

/** A request failed. The message is one sentence. */
export class RingError extends CodedError {
  override readonly name = "RingError";
  /** The part of the message that is the same for all requests and files. */
  readonly reason: string;
  constructor(readonly kind: RingErrorKind, message: string, options: RingErrorOptions = {}) {
    super(message, { ...codeOfError(options.cause), ...options });
    this.reason = options.reason ?? message;
  }
}

/** A change of many files was not made, as others have changed some of these files meanwhile. */
export class ChangedError extends RingError {
  /** `changed` has the names of the first of these files. */
  constructor(readonly changed: readonly string[]) {
    super("conflict", "Nothing was changed, as somebody else has changed some of the files in the meantime; try again");
  }
}

/** A change of many files was not made, as some of them cannot be changed. */
export class RefusedError extends RingError {
  /** `refused` has the first of these files. */
  constructor(error: RingError, readonly refused: readonly RefusedFile[]) {
    super(error.kind, error.message, codeOfError(error));
  }
}

/** The server is busy with something that it will finish soon. Repeat the request after a moment. */
export class BusyError extends RingError {}

/** The server has no space for a file. */
export class NoSpaceError extends RingError {}

/** Whether a request has failed, has written nothing, and may succeed later. */
export function isUnavailable(error: unknown): boolean {
  return error instanceof RingError && error.kind === "unavailable";
}

/** Whether a request has failed as there is no such file, or no such other thing. */
export function isNotFound(error: unknown): error is RingError & { readonly kind: "notFound" } {
  return error instanceof RingError && error.kind === "notFound";
}

/** Whether a request has failed because of its server, and not because of the request. */
export function isUnanswered(error: unknown): error is RingError {
  return error instanceof RingError && (error.kind === "unavailable" || error.kind === "unknown");
}

/** The answer to a request; `undefined` after a {@linkcode RingError}. */
export function unlessFailed<Answer>(asked: Promise<Answer>): Promise<Answer | undefined> {
  return asked.catch((error) => error instanceof RingError ? undefined : Promise.reject(error));
}

/** The answer to a request; `undefined` after an error of one of these kinds. */
export function unlessKind<Answer>(
  kinds: readonly RingErrorKind[],
  asked: Promise<Answer>,
): Promise<Answer | undefined> {
  return asked.catch((error) =>
    error instanceof RingError && kinds.includes(error.kind) ? undefined : Promise.reject(error)
  );
}

/** The kinds of errors, by their HTTP status. Any other status of 400 or above is `failed`. */
export const kindsByStatus: Readonly<Record<number, RingErrorKind>> = {
  403: "forbidden",
  404: "notFound",
  412: "conflict",
  503: "unavailable",
  504: "unknown",
};

/** The server makes no plan for an undo or a restore in its present state, as while it still fetches versions. */
export class PlanConflictError extends RingError {}
