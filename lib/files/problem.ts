/** The answer to a request that fails, as a value and as an error. Each front end sends it in its format. */

/** Header fields by their names in canonical case; those with the value `undefined` are not sent. */
export type ReplyFields = Readonly<Record<string, string | undefined>>;

/** An answer that says what went wrong, or where to look instead. */
export interface Problem {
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
export class StatusError extends Error {
  override readonly name: string = "StatusError";
  constructor(readonly status: number, message: string, options?: ErrorOptions) {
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
    { status = 502, ...options }: ErrorOptions & { readonly status?: number | undefined } = {},
  ) {
    super(status, message, options);
  }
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
