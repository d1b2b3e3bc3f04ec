/** Waits for a condition with a deadline, so that tests never sleep for a fixed time. */
import { setTimeout } from "node:timers";

/** The real clock, even while a test has replaced `performance.now`. */
const now = performance.now.bind(performance);

/** The default deadline in milliseconds: much longer than anything should take. */
const withinDefaultMs = 60_000;

/** The limits of the pause between two probes, in milliseconds. The pause is a tenth of the time so far. */
const pauseMsMin = 10;
const pauseMsMax = 100;

/** How to wait. */
export interface EventuallyOptions {
  /** The longest time to wait, in milliseconds; a minute by default. */
  readonly withinMs?: number;
  /** The expected condition, for the error message. */
  readonly what?: string;
}

/** The result of a probe whose condition does not hold yet. */
type NotYet = undefined | false;

/**
 * Calls `probe` until it returns something other than `undefined` or `false`, and returns that.
 *
 * @throws {Error} after the deadline. Errors of `probe` are thrown immediately.
 *
 * @example
 * ```ts ignore
 * const lines = await eventually(() => output.length > 2 && output, { what: "three lines" });
 * ```
 */
export async function eventually<T>(
  probe: () => T | NotYet | Promise<T | NotYet>,
  { withinMs = withinDefaultMs, what = "the condition" }: EventuallyOptions = {},
): Promise<T> {
  const start = now();
  while (true) {
    const result = await probe();
    if (result !== undefined && result !== false) return result;
    const waitedMs = now() - start;
    if (waitedMs > withinMs) {
      throw new Error(`Timed out after ${withinMs} ms while waiting for ${what}`);
    }
    const pauseMs = Math.min(Math.max(waitedMs / 10, pauseMsMin), pauseMsMax);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/**
 * Whether the other side has reset a connection. If that happens just after it was opened, `Deno.connect` throws
 * `NotConnected`: it cannot read the remote address any more.
 */
export function isReset(error: unknown): boolean {
  return error instanceof Deno.errors.ConnectionReset || error instanceof Deno.errors.NotConnected;
}

/**
 * Waits until connections are refused. Deno closes a listening socket a moment after `close()`, and until then the
 * system accepts connections to it.
 */
export async function untilRefused(connect: () => Promise<Disposable>): Promise<void> {
  await eventually(async () => {
    try {
      using _ = await connect();
      return false;
    } catch (error) {
      if (error instanceof Deno.errors.ConnectionRefused) return true;
      if (isReset(error)) return false;
      throw error;
    }
  }, { what: "the port to be closed" });
}
