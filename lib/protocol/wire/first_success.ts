/** Tries several ways to connect, each a little later than the one before, as in Happy Eyeballs (RFC 8305). */
import { within } from "../../runtime/clock.ts";

/** One way to connect. */
export interface Attempt<Result> {
  /** Connects, until the signal is aborted. */
  readonly start: (signal: AbortSignal) => Promise<Result>;
  /** How long the next attempt waits for this one, in milliseconds. */
  readonly headStartMs: number;
}

interface FirstSuccessOptions<Result> {
  /** Closes the result of an attempt that has succeeded too late. */
  readonly discard: (result: Result) => void;
  /** Whether an error ends all attempts. */
  readonly isFatal?: (error: unknown) => boolean;
}

type End<Result> = { readonly index: number } & ({ readonly result: Result } | { readonly error: unknown });

/**
 * Returns the first result, and aborts the other attempts. A failure starts the next attempt at once. An attempt that
 * is only slow can still be the first.
 *
 * @throws {AggregateError} if all attempts fail: their errors, in the order of the attempts.
 */
export async function firstSuccess<Result>(
  attempts: readonly Attempt<Result>[],
  { discard, isFatal }: FirstSuccessOptions<Result>,
): Promise<Result> {
  const running = new Map<number, { abort: AbortController; end: Promise<End<Result>> }>();
  const errors: unknown[] = [];
  try {
    for (const [index, { start, headStartMs }] of attempts.entries()) {
      const abort = new AbortController();
      const end = start(abort.signal).then((result) => ({ index, result }), (error: unknown) => ({ index, error }));
      running.set(index, { abort, end });
      const isLast = index === attempts.length - 1;
      do {
        const first = Promise.race([...running.values()].map(({ end }) => end));
        const end = await (isLast ? first : within(headStartMs, first));
        if (end === undefined) break;
        running.delete(end.index);
        if ("result" in end) return end.result;
        if (isFatal?.(end.error)) throw end.error;
        errors[end.index] = end.error;
      } while (isLast && running.size > 0);
    }
    throw new AggregateError(errors);
  } finally {
    for (const { abort, end } of running.values()) {
      abort.abort();
      void end.then((end) => "result" in end && discard(end.result));
    }
  }
}
