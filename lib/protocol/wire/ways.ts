/**
 * Ways to a server: directly, or through another server, the relay. Servers and clients use the same ways.
 *
 * A way only carries bytes. TLS and the handshake are always between the two ends, so a relay passes on what it cannot
 * read.
 */
import { type Address, hiddenIdOf, isHidden } from "../../ring/address.ts";
import { messageOf } from "../../runtime/errors.ts";
import { type ByteStream, ConnectionError, FrameConnection } from "./connection.ts";
import { type Attempt, firstSuccess } from "./first_success.ts";
import { connectWithTicket, receiveLineAnswer, sendLineMessage } from "./line_messages.ts";
import { greetInTime, open, type OpenOptions, targetOf } from "./opening.ts";
import { HandshakeError } from "./protocol_error.ts";
import type { Secret } from "./secret.ts";

/** The head start of a server that may be in the same network, in milliseconds. */
export const nearbyMs = 100;

/** The head start of a relay before the next one, in milliseconds. */
const relayMs = 500;

/** How to connect. */
export interface WayOptions extends Omit<OpenOptions, "host" | "port"> {
  /** Makes the connection on the encrypted stream. */
  readonly frame: (stream: ByteStream) => FrameConnection;
}

/** A connection whose handshake is over. */
export interface Greeted {
  readonly connection: FrameConnection;
  /** The secret that both sides know; `undefined` if the ring has none. */
  readonly secret: Secret | undefined;
  /** The server that passes the connection on, if there is one. */
  readonly relay?: Address;
}

/**
 * Connects to a server without a relay. A hidden server has to show its ID: in another network, another machine has
 * its address.
 *
 * @throws As {@linkcode open} and {@linkcode greetInTime}.
 */
export async function connectDirectly(address: Address, options: WayOptions): Promise<Greeted> {
  const { party } = options;
  if (party === undefined) return await connectOnce(address, options);
  const refusals: HandshakeError[] = [];
  // With --ip, a user who has joined several rings does not know which key the server accepts.
  for (const secret of party.secret.byComputer) {
    try {
      return await connectOnce(address, { ...options, party: { ...party, secret } });
    } catch (error) {
      if (!(error instanceof HandshakeError)) throw error;
      refusals.push(error);
    }
  }
  throw refusals[0];
}

async function connectOnce(address: Address, options: WayOptions): Promise<Greeted> {
  const opened = await open({ ...options, ...targetOf(address) });
  const connection = options.frame(opened.stream);
  const party = opened.party && { ...opened.party, expectedId: hiddenIdOf(address) };
  return { connection, secret: await greetInTime(connection, party, options.signal) };
}

/** The attempt to connect directly. */
export function directWay(address: Address, options: WayOptions): Attempt<Greeted> {
  return { start: (signal) => connectDirectly(address, withSignal(options, signal)), headStartMs: nearbyMs };
}

/** The attempts to connect through each of the `relays`. They need the ring's secret, or the key of a computer. */
export function relayedWays(
  address: Address,
  { relays, ...options }: WayOptions & { readonly relays: readonly Address[] },
): Attempt<Greeted>[] {
  return relays.map((relay) => ({
    start: async (signal) => {
      const limited = withSignal(options, signal);
      const connect = () => openThrough(relay, { ...limited, address });
      return { ...await connectDirectly(address, { ...limited, connect }), relay };
    },
    headStartMs: relayMs,
  }));
}

/**
 * Returns the connection of the first way that works.
 * @throws {AggregateError} if none does.
 */
export function connectByAny(ways: readonly Attempt<Greeted>[]): Promise<Greeted> {
  return firstSuccess(ways, { discard: ({ connection }) => connection.close() });
}

/**
 * Connects a client to a server; to a hidden one also through the `relays`.
 *
 * @throws {ConnectionError} if no way leads to a hidden server, whatever another machine at its address has answered.
 * @throws As {@linkcode connectDirectly} for other servers.
 */
export async function connectToServer(
  address: Address,
  options: WayOptions & { readonly relays: readonly Address[] },
): Promise<Greeted> {
  if (!isHidden(address)) return await connectDirectly(address, options);
  try {
    return await connectByAny([directWay(address, options), ...relayedWays(address, options)]);
  } catch (error) {
    if (!(error instanceof AggregateError)) throw error;
    const last = error.errors.at(-1);
    throw new ConnectionError(messageOf(last));
  }
}

/** Asks a relay for a ticket, and opens the stream that leads to the server at `address`. */
async function openThrough(
  relay: Address,
  { address, ...options }: WayOptions & { readonly address: Address },
): Promise<Deno.TcpConn> {
  const { signal } = options;
  const frame = (stream: ByteStream) => new FrameConnection(stream);
  const { connection } = await connectDirectly(relay, { ...options, frame });
  const close = () => connection.close();
  signal.addEventListener("abort", close);
  try {
    signal.throwIfAborted();
    sendLineMessage(connection, { type: "RELAY", address });
    const answer = await receiveLineAnswer(connection);
    if (answer.type === "CALL") return await connectWithTicket(relay, { ...answer, signal });
    throw new ConnectionError(`${relay}: ${answer.type === "ERROR" ? answer.error : "no ticket"}`);
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

function withSignal(options: WayOptions, signal: AbortSignal): WayOptions {
  return { ...options, signal: AbortSignal.any([options.signal, signal]) };
}
