/**
 * Decides whether the transfer of a large file goes on after its connection has ended, and opens the next connection.
 */
import type { RingClient } from "../client/client.ts";
import type { Remote } from "../client/remote.ts";
import { isUnanswered, RingError } from "../client/ring_error.ts";

/** How many connections in a row may end without progress. */
const fruitlessMax = 3;

/** The connections of one transfer. Disposing of it closes those that it has opened. */
export class Breaks implements Disposable {
  /** The connection for the next attempt. */
  client: RingClient;
  /** The error with which the last connection has ended. */
  last: RingError | undefined;
  readonly #remote: Remote;
  readonly #first: RingClient;
  /** The most bytes that the receiver has had. */
  #reached = 0;
  #fruitless = 0;

  /** The caller closes `first`. */
  constructor(remote: Remote, first: RingClient) {
    this.#remote = remote;
    this.client = this.#first = first;
  }

  /** Notes how many bytes the receiver has. */
  noteReached(bytes: number): void {
    if (bytes <= this.#reached) return;
    this.#reached = bytes;
    this.#fruitless = 0;
  }

  /**
   * Opens the next connection, perhaps to another server. Throws `error` if that is no break, or the transfer is stuck.
   */
  async reconnect(error: unknown): Promise<void> {
    if (!isUnanswered(error) || !this.client.closed) throw error;
    // An unknown outcome stays unknown until a server has been asked.
    const isOpen = this.last?.kind === "unknown" && this.#fruitless > 0;
    const last = this.last = isOpen ? this.last ?? error : error;
    if (++this.#fruitless === fruitlessMax) throw last;
    // If no server answers, reports the error that has broken the transfer: it says whether the write may have been
    // done.
    this.client = await this.#remote.connect().catch(() => Promise.reject(last));
  }

  /** Prepares an attempt from the first byte, after a server has answered that it cannot use the last one. */
  async startAgain(): Promise<void> {
    this.#reached = 0;
    this.last = undefined;
    if (this.client.closed) this.client = await this.#remote.connect();
  }

  [Symbol.dispose](): void {
    if (this.client !== this.#first) this.client.close();
  }
}
