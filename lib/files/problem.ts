/** The answer to a request that fails, as a value and as an error. Each front end sends it in its format. */
import { type Coded, CodedError, type Explained, pickCode } from "../protocol/codes.ts";

/** Header fields by their names in canonical case; those with the value `undefined` are not sent. */
export type ReplyFields = Readonly<Record<string, string | undefined>>;

/** An answer that says what went wrong, or where to look instead. */
export interface Problem extends Coded {
  readonly status: number;
  /** One sentence for the user. */
  readonly detail: string;
  /** Where the user can solve the problem: a URL, or a reference relative to the request. */
  readonly link?: { readonly href: string; readonly text: string };
  /** The body, for programs that expect a format of their own, such as XML. */
  readonly document?: { readonly contentType: string; readonly text: string };
  readonly headers?: ReplyFields;
}

/** An error that is sent to the client, with an HTTP status and a message of one sentence. */
export class StatusError extends CodedError {
  override readonly name: string = "StatusError";
  constructor(readonly status: number, message: string, options?: ErrorOptions & Coded) {
    super(message, options);
  }
}

/** An error for the client: a write was not done, or no server can tell whether there is a file. */
export class ResourceError extends StatusError {
  override readonly name = "ResourceError";
}

/** The bucket of a mounted folder does not answer, or refuses the request. */
export class MountError extends StatusError {
  override readonly name = "MountError";
  constructor(
    message: string,
    { status = 502, ...options }: ErrorOptions & Coded & { readonly status?: number | undefined } = {},
  ) {
    super(status, message, options);
  }
}

/** A problem or an error as the ring's port sends it. */
export function asRefusal(failed: Problem | StatusError): { readonly status: number } & Explained {
  return { status: failed.status, error: "detail" in failed ? failed.detail : failed.message, ...pickCode(failed) };
}

/** A refusal or an error as HTTP sends it. */
export function asProblem(failed: ({ readonly status: number } & Explained) | StatusError): Problem {
  return { status: failed.status, detail: "error" in failed ? failed.error : failed.message, ...pickCode(failed) };
}

/**
 * Calls `next` with a value: at once or, if the value is a promise, when it is fulfilled. So a handler that waits for
 * nothing can return its reply directly.
 */
export function andThen<Value, Result>(
  value: Value | Promise<Value>,
  next: (value: Value) => Result | Promise<Result>,
): Result | Promise<Result> {
  return value instanceof Promise ? value.then(next) : next(value);
}
