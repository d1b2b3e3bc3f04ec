/**
 * Body connections: the connections for large bodies to and from other servers. Each carries one body at a time.
 *
 * A connection stays open for the next body, as opening one takes several round trips. One to the next server on the
 * circle is opened before there is a body for it. This server always reads from each connection, so it notices before
 * the next use whether the other side has closed it.
 */
import type { FrameConnection, Received } from "../../../protocol/wire/connection.ts";
import { stallMs } from "../../../protocol/wire/stall.ts";
import { type Address, localAddressOf } from "../../../ring/address.ts";
import { logger } from "../../../runtime/log.ts";
import type { Refusals } from "../../../status/traffic/activity.ts";
import type { Dialler } from "../dialler.ts";

/** How many connections to one server are kept open for the next bodies. */
const idleMax = 8;

/**
 * How long a connection may be without a body, in milliseconds. It is closed before the other side does that
 * (`sessionIdleMs`), and before a router in between forgets it.
 */
const bodyIdleMs = 120_000;

/** A connection counts as ready for the next body if it has been idle for less than this, in milliseconds. */
const readyMs = 100_000;

const log = logger("message");

/** A connection that is used for one body at a time. Disposing of it closes it, unless `keep` was called. */
export class BodyConnection implements Disposable {
  readonly address: Address;
  readonly connection: FrameConnection;
  readonly #onEnd: (connection: BodyConnection) => void;
  #next: Promise<Received | undefined>;
  #isAsked = false;
  #isAnswered = false;

  /** `onEnd` is called when it is disposed of. */
  constructor(
    { address, connection }: { readonly address: Address; readonly connection: FrameConnection },
    onEnd: (connection: BodyConnection) => void,
  ) {
    this.address = address;
    this.connection = connection;
    this.#onEnd = onEnd;
    this.#next = this.#listen();
  }

  /**
   * Receives the answer to the current request. Call it once in each use, and read the body of the answer to its end.
   */
  receive(): Promise<Received | undefined> {
    this.#isAsked = true;
    this.connection.expectAnswer();
    return this.#next;
  }

  /** Receives the answer to the next of several requests in one use. */
  receiveNext(): Promise<Received | undefined> {
    if (this.#isAsked) this.#next = this.#listen();
    return this.receive();
  }

  /** Shortens the timeout for the current use, also for an answer that is awaited already. */
  limitStall(milliseconds: number): void {
    this.connection.stallMs = milliseconds;
    if (this.#isAsked && !this.#isAnswered) this.connection.expectAnswer();
  }

  /** Prepares the connection for the next use. */
  reset(): void {
    this.connection.stallMs = stallMs;
    if (!this.#isAsked) return;
    this.#isAsked = false;
    this.#next = this.#listen();
  }

  [Symbol.dispose](): void {
    this.#onEnd(this);
  }

  #listen(): Promise<Received | undefined> {
    const next = this.connection.receive();
    this.#isAnswered = false;
    // A frame without a request means that the other side refuses the body, or stops.
    const closeUnlessAsked = () => {
      this.#isAnswered = true;
      if (!this.#isAsked) this.connection.close();
    };
    next.then(closeUnlessAsked, closeUnlessAsked);
    return next;
  }
}

/** The connections for large bodies that one server has opened to others. */
export class BodyConnections {
  readonly #dialler: Dialler;
  readonly #refusals: Refusals;
  readonly #idle = new Map<Address, BodyConnection[]>();
  readonly #inUse = new Set<BodyConnection>();
  readonly #preparing = new Set<Address>();
  #isClosed = false;

  constructor(dialler: Dialler, refusals: Refusals) {
    this.#dialler = dialler;
    this.#refusals = refusals;
  }

  /** Takes an idle connection that is already open; `undefined` if there is none. */
  take(address: Address): BodyConnection | undefined {
    const idle = this.#idle.get(address) ?? [];
    for (let last = idle.pop(); last !== undefined; last = idle.pop()) {
      if (last.connection.closed) continue;
      this.#inUse.add(last);
      return last;
    }
    return undefined;
  }

  /**
   * Opens a new connection.
   * @throws What {@linkcode Dialler.dial} throws, and an error when this server stops.
   */
  async dial(address: Address): Promise<BodyConnection> {
    const connection = await this.#dialler.dial(address, { stallMs, onStall: () => this.#refusals.note("silence") });
    if (this.#isClosed) {
      connection.close();
      throw new Error(`Cannot connect to ${localAddressOf(address)}: this server is stopping`);
    }
    const opened = new BodyConnection({ address, connection }, (ended) => this.#end(ended));
    this.#inUse.add(opened);
    return opened;
  }

  /** Keeps a connection open for the next body, when everything on it has been sent and received. */
  keep(connection: BodyConnection): void {
    const { address } = connection;
    const idle = this.#idle.get(address) ?? [];
    if (connection.connection.closed || idle.length >= idleMax || !this.#inUse.has(connection)) {
      return connection[Symbol.dispose]();
    }
    this.#inUse.delete(connection);
    connection.reset();
    this.#idle.set(address, [...idle, connection]);
  }

  /** Opens a connection for the next body, unless one is ready that will not be closed soon. */
  async prepare(address: Address): Promise<void> {
    const isReady = (this.#idle.get(address) ?? []).some(({ connection }) =>
      !connection.closed && connection.idleMs < readyMs
    );
    if (isReady || this.#isClosed || this.#preparing.has(address)) return;
    this.#preparing.add(address);
    try {
      this.keep(await this.dial(address));
    } catch (error) {
      log.debug(() => `cannot prepare a connection to ${address}: ${String(error)}`);
    } finally {
      this.#preparing.delete(address);
    }
  }

  /** Closes the connections that have not been used for long. */
  sweep(): void {
    for (const [address, idle] of this.#idle) {
      const kept = idle.filter(({ connection }) => {
        if (connection.idleMs > bodyIdleMs) connection.close();
        return !connection.closed;
      });
      if (kept.length > 0) this.#idle.set(address, kept);
      else this.#idle.delete(address);
    }
  }

  /** Closes all, and opens no more. */
  close(): void {
    this.#isClosed = true;
    for (const { connection } of [...this.#inUse, ...[...this.#idle.values()].flat()]) {
      connection.close();
    }
  }

  /** Closes a connection that was not kept. */
  #end(connection: BodyConnection): void {
    if (this.#inUse.delete(connection)) connection.connection.close();
  }
}
