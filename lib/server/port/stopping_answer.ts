/** The answers of a server that is leaving the ring. */
import type { Incoming } from "../../protocol/wire/messages.ts";
import type { ClientAnswer } from "../../ring/request.ts";

/** The answer to new requests while the server stops. */
export const stoppingRefusal = { status: 503, error: "This server is leaving the ring; ask another" } as const;

/** The answer to a new request while the server stops; `undefined` for messages that are handled as usual. */
export function stoppingAnswer(message: Incoming): ClientAnswer | undefined {
  switch (message.type) {
    case "GET":
    case "PUT":
    case "DELETE":
      return { type: message.type, item: message.item, ...stoppingRefusal };
    case "LIST":
    case "BODIES":
    case "WATCH":
    case "FORGET":
    case "ROTATE":
    case "COMPUTER":
    case "GC":
    case "VERIFY":
    case "LOG":
    case "VERSIONS":
    case "PLAN":
    case "RESTORE":
    case "PURGE":
    case "DELETED":
    case "EMPTY":
    case "ENDED":
    case "KEEP":
    case "OFFER":
    case "PACK":
    case "CHANGE":
    case "JUDGE":
    case "PUBLISH":
      return { type: "ERROR", ...stoppingRefusal };
    default:
      return undefined;
  }
}
