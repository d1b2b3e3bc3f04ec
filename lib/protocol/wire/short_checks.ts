/**
 * Short checks: a CHECK or CHECKED that differs from the last one on its connection only in its number and its clock is
 * sent as `{"again":[numbers,milliseconds]}`, with the two differences. That is most of what idle servers send.
 */
import type { MemberMessage } from "../../ring/message.ts";
import { encodeFrame, type JsonObject } from "./frame.ts";
import { ProtocolError } from "./protocol_error.ts";

type AnyCheck = Extract<MemberMessage, { type: "CHECK" | "CHECKED" }>;

/** The last checks on one connection. */
interface LastChecks {
  sent?: { readonly rest: string; readonly sequence: number; readonly wall: number };
  received?: JsonObject;
}

const lastChecks = new WeakMap<object, LastChecks>();

/** Encodes a check that is sent next on this connection. */
export function encodeCheck(connection: object, check: AnyCheck): Uint8Array {
  const last = lastChecks.getOrInsert(connection, {});
  const { sequence, wall, ...others } = check;
  const [before, rest] = [last.sent, JSON.stringify(others)];
  last.sent = { rest, sequence, wall };
  return before?.rest === rest
    ? encodeFrame({ again: [sequence - before.sequence, wall - before.wall] })
    : encodeFrame(check);
}

/**
 * Returns the full form of a frame that was received on this connection. It still has to be decoded.
 *
 * @throws {ProtocolError} if a short form is not valid, or follows no check.
 */
export function expandCheck(connection: object, value: JsonObject): JsonObject {
  if (value.type === "CHECK" || value.type === "CHECKED") lastChecks.getOrInsert(connection, {}).received = value;
  if (value.type !== undefined || !Array.isArray(value.again)) return value;
  const last = lastChecks.getOrInsert(connection, {});
  const { sequence, wall } = last.received ?? {};
  const [numbers, milliseconds] = value.again;
  if (
    typeof sequence !== "number" || typeof wall !== "number" ||
    !Number.isInteger(numbers) || !Number.isInteger(milliseconds)
  ) throw new ProtocolError(400, "Received a short check that is not valid here");
  return last.received = {
    ...last.received,
    sequence: sequence + numbers,
    wall: wall + milliseconds,
  };
}
