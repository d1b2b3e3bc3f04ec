/** The answers of a server that is leaving the ring. */
import type { Files } from "../../files/backend.ts";
import type { ClientAnswer } from "../../protocol/requests.ts";
import type { FrameConnection } from "../../protocol/wire/connection.ts";
import { stoppingRefusal } from "../../protocol/wire/control_messages.ts";
import type { Incoming } from "../../protocol/wire/messages.ts";

/** The requests that are refused from the beginning of a stop, as their commands need the server for longer. */
const lasting: readonly Incoming["type"][] = ["WATCH", "VERIFY", "ROTATE"];

/** The requests that get an ERROR. GET, PUT and DELETE get the refusal in an answer of their own type. */
const refused: readonly Incoming["type"][] = [
  ...lasting,
  ...["LIST", "BODIES", "FORGET", "COMPUTER", "GC"] as const,
  ...["LOG", "VERSIONS", "PLAN", "RESTORE", "PURGE", "DELETED", "EMPTY", "ENDED"] as const,
  ...["KEEP", "OFFER", "PACK", "CHANGE", "JUDGE", "PUBLISH", "WITHDRAW", "REPLACED", "ROLLBACK"] as const,
];

/** How long a handshake is delayed, and how often its connection is checked meanwhile, in milliseconds. */
const [delayMs, lookMs] = [2000, 20];

/**
 * Delays the handshake of a remote client. Clients use the first server that answers, so they
 * choose one that stays. A client without another server still gets this one.
 */
export async function letOthersAnswerFirst(connection: FrameConnection): Promise<void> {
  const end = performance.now() + delayMs;
  while (!connection.closed && performance.now() < end) await new Promise((resolve) => setTimeout(resolve, lookMs));
}

/** The answer to a new request while the server stops; `undefined` for messages that are handled as usual. */
export function stoppingAnswer(
  message: Incoming,
  { isStopping, accepts }: Files["server"],
): ClientAnswer | undefined {
  if (!isStopping || (accepts === "all" && !lasting.includes(message.type))) return undefined;
  if (message.type === "GET" || message.type === "PUT" || message.type === "DELETE") {
    return { type: message.type, item: message.item, ...stoppingRefusal };
  }
  return refused.includes(message.type) ? { type: "ERROR", ...stoppingRefusal } : undefined;
}
