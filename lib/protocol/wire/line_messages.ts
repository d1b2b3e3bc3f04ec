/**
 * The messages that connect hidden servers (`lib/ring/DESIGN.md`). Only a side that has proven the ring's secret may
 * send them.
 *
 *     LINE   {address, boot}     "Call me on this connection." Repeated every second, and answered with LINE.
 *     CALL   {ticket}            On a line, to the hidden server: "Connect to me, and show this ticket."
 *     RELAY  {address}           "Connect me with this member." The answer is a CALL.
 *     REACH  {address, ticket}   "Connect to me, and show this ticket." The answer says whether something has accepted.
 *
 * A ticket is random, and works once, for some seconds. It is the first bytes of a TCP connection, and only says what
 * the connection is for: TLS and the handshake follow, between the two ends.
 */
import { randomBytes } from "node:crypto";
import type { Address } from "../../ring/address.ts";
import { writeAll } from "../../runtime/write_all.ts";
import { objectOf, oneOf, readAddress, readBoolean, readError, readLabel, readStatus, textThat } from "../field.ts";
import type { ByteStream } from "./byte_stream.ts";
import { ConnectionError, type FrameConnection } from "./connection.ts";
import { encodeFrame, type JsonObject } from "./frame.ts";
import { connectTcp, targetOf } from "./opening.ts";
import { ProtocolError } from "./protocol_error.ts";

/** A one-time token with which a hidden server answers a call: one marker character, then 32 hexadecimal digits. */
export type Ticket = string;

/** The first character of a ticket. No frame, TLS record or HTTP request begins with it. */
const ticketMark = "~";

/** The length of a ticket, in bytes. */
const ticketBytes = 33;

/** Makes a random ticket. */
export function makeTicket(): Ticket {
  return ticketMark + randomBytes((ticketBytes - 1) / 2).toString("hex");
}

/** Whether the first bytes of a connection are the beginning of a ticket. */
export function beginsTicket([first]: Uint8Array): boolean {
  return first === ticketMark.charCodeAt(0);
}

/** Reads the ticket at the beginning of a stream. `begun` are the bytes that were read before; `rest` follows it. */
export async function readTicketFrom(
  stream: ByteStream,
  begun: Uint8Array = new Uint8Array(),
): Promise<{ ticket: Ticket; rest: Uint8Array }> {
  const bytes = new Uint8Array(ticketBytes);
  bytes.set(begun.subarray(0, ticketBytes));
  for (let filled = begun.length; filled < ticketBytes;) {
    const count = await stream.read(bytes.subarray(filled)).catch(() => null);
    if (count === null) throw new ConnectionError("the connection has ended within a ticket");
    filled += count;
  }
  return { ticket: new TextDecoder().decode(bytes), rest: begun.subarray(ticketBytes) };
}

/** Opens a TCP connection that begins with a ticket. Throws the errors of `Deno.connect`. */
export async function connectWithTicket(
  address: Address,
  { ticket, signal }: { ticket: Ticket; signal: AbortSignal },
): Promise<Deno.TcpConn> {
  const conn = await connectTcp({ ...targetOf(address), signal });
  try {
    conn.setNoDelay(true);
    await writeAll(conn, new TextEncoder().encode(ticket));
    return conn;
  } catch (error) {
    conn.close();
    throw error;
  }
}

const readTicket = textThat((text) => /^~[0-9a-f]{32}$/.test(text), "a ticket");

const requestReaders = {
  LINE: objectOf({ type: oneOf(["LINE"]), address: readAddress, boot: readLabel }),
  RELAY: objectOf({ type: oneOf(["RELAY"]), address: readAddress }),
  REACH: objectOf({ type: oneOf(["REACH"]), address: readAddress, ticket: readTicket }),
};

const answerReaders = {
  LINE: objectOf({ type: oneOf(["LINE"]) }),
  CALL: objectOf({ type: oneOf(["CALL"]), ticket: readTicket }),
  REACH: objectOf({ type: oneOf(["REACH"]), isAccepted: readBoolean }),
  ERROR: objectOf({ type: oneOf(["ERROR"]), status: readStatus, error: readError }),
};

/** A message from the side that has opened the connection. */
export type LineRequest = ReturnType<typeof requestReaders[keyof typeof requestReaders]>;

/** A message from the side that has accepted the connection. */
export type LineAnswer = ReturnType<typeof answerReaders[keyof typeof answerReaders]>;

/**
 * Reads a request; `undefined` if the message is of another kind.
 * @throws {ProtocolError} if it is invalid.
 */
export function decodeLineRequest(value: JsonObject): LineRequest | undefined {
  const { type } = value;
  const isKnown = type === "LINE" || type === "RELAY" || type === "REACH";
  return isKnown ? requestReaders[type](value, type) : undefined;
}

/** Queues a message. A failure also ends the next `receive()`. */
export function sendLineMessage(connection: FrameConnection, message: LineRequest | LineAnswer): void {
  connection.send(encodeFrame(message)).catch(() => {});
}

/**
 * Receives the next answer.
 * @throws {ConnectionError} if the connection ends.
 * @throws {ProtocolError} if the answer is invalid.
 */
export async function receiveLineAnswer(connection: FrameConnection): Promise<LineAnswer> {
  const received = await connection.receive();
  if (received === undefined) throw new ConnectionError("the other side closed the connection");
  const { value, value: { type }, size } = received;
  const isKnown = type === "LINE" || type === "CALL" || type === "REACH" || type === "ERROR";
  if (isKnown && size === undefined) return answerReaders[type](value, type);
  throw new ProtocolError(400, "Received a message that does not belong on this connection");
}
