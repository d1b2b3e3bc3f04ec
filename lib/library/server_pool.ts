/**
 * The library's connections to one server. Each call has a connection for itself, so a request that is refused, slow or
 * large does not disturb the others. One more connection asks for the status: it finds new servers, and a silent one.
 */
import { type ConnectOptions, RingClient } from "../client/client.ts";
import { isUnanswered, RingError } from "../client/ring_error.ts";
import { type Address, localAddressOf, parseAddress } from "../ring/address.ts";

/** How many calls run at the same time. Further ones wait. */
const callsMax = 32;

/** How long an unused connection is kept, in milliseconds. A server closes it after five minutes. */
const idleMsMax = 30_000;

/** The connections to one server. */
export class ServerPool {
  readonly #control: RingClient;
  readonly #options: ConnectOptions;
  readonly #end = new AbortController();
  /** All connections for calls and watches. */
  readonly #open = new Set<RingClient>();
  /** The unused ones, the oldest first. */
  readonly #idle: { readonly client: RingClient; readonly since: number }[] = [];
  /** Starts each call that waits for its turn. */
  readonly #waiting: (() => void)[] = [];
  #runningCount = 0;
  #isChecking = false;
  #isRetired = false;

  /** Takes over `control`, a connection that was opened with `options`. */
  constructor(control: RingClient, options: ConnectOptions) {
    [this.#control, this.#options] = [control, options];
  }

  get address(): Address {
    return this.#control.address;
  }

  get isClosed(): boolean {
    return this.#end.signal.aborted;
  }

  /** Whether it takes new calls: none has failed for lack of an answer. */
  get isUsable(): boolean {
    return !this.#isRetired && !this.isClosed;
  }

  /**
   * Asks for the addresses of all servers, the live ones first; `undefined` if it is already asking. Closes a retired
   * pool whose calls have ended.
   *
   * @throws {RingError} if the server does not answer. Then all its calls fail.
   */
  async check(): Promise<readonly Address[] | undefined> {
    if (this.#isRetired && this.#runningCount === 0) this.close();
    if (this.#isChecking || this.isClosed) return undefined;
    while ((this.#idle[0]?.since ?? Infinity) < performance.now() - idleMsMax) this.#idle.shift()?.client.close();
    for (const client of this.#open) if (client.closed) this.#open.delete(client);
    this.#isChecking = true;
    try {
      const { members } = await this.#control.status();
      const alive = members.filter(({ status }) => status === "alive");
      // Guests with a link get no addresses.
      return [...alive, ...members].map(({ address }) => address).filter((address) =>
        parseAddress(address) !== undefined
      );
    } catch (error) {
      this.close("the server does not answer");
      throw error;
    } finally {
      this.#isChecking = false;
    }
  }

  /** Runs a call when it is its turn. */
  async ask<Result>(ask: (client: RingClient) => Promise<Result>): Promise<Result> {
    if (this.#runningCount < callsMax) this.#runningCount++;
    else await new Promise<void>((start) => this.#waiting.push(start));
    let client: RingClient | undefined;
    try {
      if (this.#isRetired) throw this.#unavailable();
      client = this.#idle.pop()?.client ?? await this.connect();
      return await ask(client);
    } catch (error) {
      if (isUnanswered(error)) this.retire();
      throw error;
    } finally {
      if (client?.closed === false) this.#idle.push({ client, since: performance.now() });
      const start = this.#waiting.shift();
      if (start === undefined) this.#runningCount--;
      else start();
    }
  }

  /** Opens a connection that is closed with the pool at the latest. */
  async connect(): Promise<RingClient> {
    if (this.isClosed) throw this.#unavailable();
    const client = await RingClient.connect(this.address, { ...this.#options, signal: this.#end.signal }).catch(
      (error) => Promise.reject(this.isClosed ? this.#unavailable() : error),
    );
    this.#open.add(client);
    if (this.isClosed) client.close(this.#end.signal.reason);
    return client;
  }

  /** Lets the running calls end, and refuses all others. */
  retire(): void {
    this.#isRetired = true;
    // If the server has gone, a write on one of these would end as `unknown`.
    for (const { client } of this.#idle.splice(0)) client.close();
  }

  /** Ends all calls. Their errors have this reason. */
  close(reason = "the connection to the ring was closed"): void {
    this.#end.abort(reason);
    this.retire();
    for (const client of [this.#control, ...this.#open]) client.close(reason);
  }

  #unavailable(): RingError {
    const { reason = "it has not answered the calls before this one" } = this.#end.signal;
    return new RingError("unavailable", `Cannot ask the server at ${localAddressOf(this.address)}: ${reason}`);
  }
}
