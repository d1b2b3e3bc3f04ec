/** Problems: the answer to a request that fails. Each door sends it in its own format. */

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
