/** Takes the place of `node:timers/promises` in the product (`plant.ts`), so that its pauses follow `clock.ts`. */
export * from "node:timers/promises";

/** Resolves after so many milliseconds, unless the signal aborts first. */
export function setTimeout(ms: number, value?: unknown, { signal }: { signal?: AbortSignal } = {}) {
  const { promise, resolve, reject } = Promise.withResolvers();
  const timer = globalThis.setTimeout(() => resolve(value), ms);
  const abort = () => reject(new DOMException("The operation was aborted", "AbortError"));
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  return promise.finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  });
}
