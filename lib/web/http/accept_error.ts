/** Logs the errors of `accept()`, for the ring's port and for the web server. */
import { messageOf } from "../../runtime/errors.ts";
import { limitedLogger } from "../../runtime/log.ts";

/** The codes of a connection that was reset before it was accepted, as port scans and some health checks do. */
const resetCodes: readonly unknown[] = ["ENOTCONN", "ECONNABORTED", "ECONNRESET"];

const log = limitedLogger("server");

/** Logs why a connection could not be accepted. A reset is only logged with `--verbose`. */
export function reportAcceptError(error: unknown): void {
  const isReset = error instanceof Error && "code" in error && resetCodes.includes(error.code);
  if (isReset) return log.debug(() => `A connection was reset before it was accepted: ${error.message}`);
  log.warn(() =>
    `Cannot accept a connection: ${messageOf(error)}. This is usually temporary, and the server keeps listening`
  );
}
