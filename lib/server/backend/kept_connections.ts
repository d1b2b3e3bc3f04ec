/**
 * Kept connections: a server that lacks files asks another one for lists, changes and versions. A WebDAV list takes
 * about ten such requests, and a handshake takes longer than most of them. So a connection stays open for a moment.
 */
import { addAbortListener } from "node:events";
import type { ClientAnswer, ClientRequest } from "../../protocol/requests.ts";
import { type FrameConnection, StalledError } from "../../protocol/wire/connection.ts";
import type { Address } from "../../ring/address.ts";
import { inlineBytesMax } from "../../ring/file_record.ts";
import { askOn, type Dialler } from "../peers/dialler.ts";

/** How long an unused connection stays open, in milliseconds. */
const keptMsMax = 15_000;

/** How many unused connections stay open. */
const keptMax = 64;

/** An answer, with its body if it has one. */
export interface AnswerWithBody {
  readonly answer: ClientAnswer;
  readonly body: Uint8Array;
}

/** The limits of one request. */
interface AskOptions {
  /** How long the other server may be silent, in milliseconds. */
  readonly stallMs: number;
  readonly signal?: AbortSignal;
}

/** An unused connection. */
interface Kept {
  readonly address: Address;
  readonly stallMs: number;
  readonly connection: FrameConnection;
  readonly timer: ReturnType<typeof setTimeout>;
}

/** The connections of one server for requests that change nothing. Each has one request at a time. */
export class KeptConnections {
  readonly #dialler: Dialler;
  readonly #kept: Kept[] = [];
  #isClosed = false;

  constructor(dialler: Dialler) {
    this.#dialler = dialler;
  }

  /**
   * Sends a request that may be repeated. Returns `undefined` if the other side closes the connection.
   *
   * @throws As {@linkcode Dialler.ask}.
   */
  async ask(address: Address, request: ClientRequest, options: AskOptions): Promise<AnswerWithBody | undefined> {
    const kept = this.#kept.findLast((one) => one.address === address && one.stallMs === options.stallMs);
    if (kept !== undefined) {
      // The other server may have restarted meanwhile. A new connection then decides.
      const answered = await this.#askOn(this.#take(kept), request, { address, ...options }).catch((error) => {
        if (error instanceof StalledError || options.signal?.aborted) throw error;
        return undefined;
      });
      if (answered !== undefined) return answered;
    }
    return await this.#askOn(await this.#dialler.dial(address, options), request, { address, ...options });
  }

  /** Closes the unused connections, and keeps no further one. */
  close(): void {
    this.#isClosed = true;
    for (const kept of [...this.#kept]) this.#take(kept).close();
  }

  async #askOn(
    connection: FrameConnection,
    request: ClientRequest,
    { address, stallMs, signal }: AskOptions & { readonly address: Address },
  ): Promise<AnswerWithBody | undefined> {
    using _ = signal && addAbortListener(signal, () => connection.close());
    let answered: AnswerWithBody | undefined;
    try {
      const answer = await askOn(connection, request);
      return answered = answer && { answer, body: await connection.readBody(inlineBytesMax) };
    } finally {
      if (answered === undefined || this.#isClosed || this.#kept.length === keptMax) connection.close();
      else {
        const timer = setTimeout(() => this.#take(kept).close(), keptMsMax);
        const kept: Kept = { address, stallMs, connection, timer };
        this.#kept.push(kept);
      }
    }
  }

  #take(kept: Kept): FrameConnection {
    clearTimeout(kept.timer);
    this.#kept.splice(this.#kept.indexOf(kept), 1);
    return kept.connection;
  }
}
