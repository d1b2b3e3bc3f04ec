/** Describes connection errors for messages. */
import { ConnectionError } from "../protocol/wire/connection.ts";
import { HttpAnswerError, ProtocolError } from "../protocol/wire/protocol_error.ts";
import { messageOf } from "../runtime/errors.ts";

/** Explains in a few words why a connection could not be opened. */
export function connectReason(error: unknown): string {
  if (error instanceof Deno.errors.ConnectionRefused) return "nobody listens there";
  return clauseOf(error);
}

/** Explains in a few words why a connection has failed. */
export function reasonOf(error: unknown): string {
  if (error instanceof HttpAnswerError) return clauseOf(error);
  if (error instanceof ProtocolError) return `its answer is invalid: ${error.message}`;
  if (error instanceof ConnectionError && error.cause !== undefined) return clauseOf(error.cause);
  return clauseOf(error);
}

/** The message of an error in lower case, without the system's error number. */
function clauseOf(error: unknown): string {
  const message = messageOf(error);
  const text = message.replace(/ \(os error \d+\)/, "");
  return text.charAt(0).toLowerCase() + text.slice(1);
}
