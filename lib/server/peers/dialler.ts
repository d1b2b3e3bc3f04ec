/**
 * The dialler: opens connections to other servers, within a time limit, and verifies that they belong to the ring. Also
 * sends them the requests that clients may send.
 */
import { FrameConnection } from "../../protocol/wire/connection.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import type { Party } from "../../protocol/wire/handshake.ts";
import { decodeAnswer, encodeRequest } from "../../protocol/wire/messages.ts";
import { greetInTime, open } from "../../protocol/wire/opening.ts";
import type { StallOptions } from "../../protocol/wire/stall.ts";
import { type Address, parseAddress } from "../../ring/address.ts";
import type { ClientAnswer, ClientRequest } from "../../ring/request.ts";

/** How long it may take to connect, the handshake included, in milliseconds. */
const dialTimeoutMs = 2000;

/** Dependencies and settings of {@linkcode Dialler}. */
export interface DiallerOptions {
  /** This server, for the handshake; absent if the ring has no secret. */
  readonly party?: Party;
  /** The certificate to encrypt with now, if the ring has an authority. */
  readonly credentials?: () => Credentials | undefined;
}

/** Opens the connections of one server. */
export class Dialler {
  readonly #options: DiallerOptions;

  constructor(options: DiallerOptions = {}) {
    this.#options = options;
  }

  /**
   * Connects to a server. `stall` sets after how long without progress the connection is closed.
   * @throws {Deno.errors.ConnectionRefused} when the host is up and no server listens there.
   * @throws {HandshakeError} when one of the two servers cannot prove to the other that it belongs to the ring.
   * @throws {Error} of another kind when the server cannot be reached in time.
   */
  async dial(address: Address, stall: StallOptions): Promise<FrameConnection> {
    const parsed = parseAddress(address);
    if (parsed === undefined) {
      throw new Error(`Cannot connect to ${address}: this is not a valid address`);
    }
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), dialTimeoutMs);
    try {
      const { party, credentials } = this.#options;
      const { signal } = timeout;
      const opened = await open({ ...parsed, party, credentials: credentials?.(), signal });
      const connection = new FrameConnection(opened.stream, stall);
      await greetInTime(connection, opened.party, signal);
      return connection;
    } finally {
      clearTimeout(timer);
    }
  }

  /**
   * Sends one request to a server, over a connection of its own. Returns the answer, without a body.
   * @throws As {@linkcode dial}, and if the answer is invalid.
   */
  async ask(
    address: Address,
    request: ClientRequest,
    stall: StallOptions,
  ): Promise<ClientAnswer | undefined> {
    const connection = await this.dial(address, stall);
    try {
      return await askOn(connection, request);
    } finally {
      connection.close();
    }
  }
}

/** Sends a request over an open connection. Returns the answer; `undefined` if the other side closes the connection. */
export async function askOn(
  connection: FrameConnection,
  request: ClientRequest,
): Promise<ClientAnswer | undefined> {
  connection.expectAnswer();
  await connection.send(encodeRequest(request));
  const received = await connection.receive();
  return received && decodeAnswer(received.value, received.size);
}
