/** Handles caught errors, whose type is not known. */

/** The message of an error, or the text of anything else that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The result of `action`; `undefined` if it throws an error of one of these classes. */
export function ignoring<Result>(
  classes: readonly (new (...values: never[]) => Error)[],
  action: () => Result,
): Result | undefined {
  try {
    return action();
  } catch (error) {
    if (classes.some((ignored) => error instanceof ignored)) return undefined;
    throw error;
  }
}
