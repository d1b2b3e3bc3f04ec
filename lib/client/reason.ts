/** Describes connection errors for messages. */
import { ConnectionError } from "../protocol/wire/connection.ts";
import { ProtocolError } from "../protocol/wire/protocol_error.ts";

/** Explains in a few words why a connection could not be opened. */
export function connectReason(error: unknown): string {
  if (error instanceof Deno.errors.ConnectionRefused) return "nobody listens there";
  return messageOf(error);
}

/** Explains in a few words why a connection has failed. */
export function reasonOf(error: unknown): string {
  if (error instanceof ProtocolError) return `its answer is invalid: ${error.message}`;
  if (error instanceof ConnectionError && error.cause !== undefined) return messageOf(error.cause);
  return messageOf(error);
}

/** The message of an error in lower case, without the system's error number. */
function messageOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const text = message.replace(/ \(os error \d+\)/, "");
  return text.charAt(0).toLowerCase() + text.slice(1);
}
