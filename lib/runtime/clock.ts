import { every } from "./shared_timer.ts";

/** The time of a mirror, and of the jobs of a server. It is a parameter, so that tests decide when time passes. */
export interface Clock {
  /** The monotonic time, in milliseconds. */
  now(): number;
  /** The date, in milliseconds since 1970. */
  date(): number;
  /** Resolves after `ms` milliseconds, or as soon as `signal` is aborted. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
  /** Calls `check` every `ms` milliseconds. Returns a function that ends this. */
  every(ms: number, check: () => void): () => void;
}

/** The clock of this machine. */
export const systemClock: Clock = {
  now: () => performance.now(),
  date: () => Date.now(),
  every,
  async sleep(ms, signal) {
    if (signal?.aborted) return;
    const { promise, resolve } = Promise.withResolvers<unknown>();
    // The runtime prints a warning for a negative delay.
    const timer = setTimeout(resolve, Math.max(ms, 0));
    signal?.addEventListener("abort", resolve);
    await promise;
    signal?.removeEventListener("abort", resolve);
    clearTimeout(timer);
  },
};

/** The result of some work; `undefined` if it takes longer than `ms` milliseconds. The work then goes on. */
export function within<Result>(ms: number, work: Promise<Result>): Promise<Result | undefined> {
  const { promise: late, resolve } = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => resolve(undefined), ms);
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}

/** A signal that aborts after `ms` milliseconds. Unlike `AbortSignal.timeout`, it leaves no timer when it is disposed of. */
export function abortAfter(ms: number): Disposable & { readonly signal: AbortSignal } {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), ms);
  return { signal: timeout.signal, [Symbol.dispose]: () => clearTimeout(timer) };
}
