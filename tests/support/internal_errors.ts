/**
 * Lets tests see internal errors. A server only logs them and goes on, so they would otherwise pass unnoticed.
 * Importing this module turns each into an unhandled rejection.
 */
import { internalErrors } from "../../lib/runtime/internal_errors.ts";

const logError = internalErrors.report;

function reject(purpose: string, cause: unknown): void {
  void Promise.reject(new Error(`Cannot ${purpose}: internal error: ${String(cause)}`, { cause }));
}

internalErrors.report = reject;

/** Only logs internal errors, as the product does, until the result is disposed of. */
export function allowInternalErrors(): Disposable {
  internalErrors.report = logError;
  return { [Symbol.dispose]: () => void (internalErrors.report = reject) };
}
