/**
 * The listener check: a workaround for sockets that stop accepting connections.
 *
 * In Deno 2.9, a listening socket of `node:net` can stop accepting, without an error, after the process had too many
 * open files. So the server regularly connects to its own port, unless a client has connected meanwhile. If this
 * connection is not accepted, the server listens again. While nobody connects, it checks less and less often.
 *
 * It also cannot connect while its address is gone, as that of a VPN may be for a while. This needs no workaround: the
 * socket accepts connections again when the address returns.
 *
 * To find out whether a newer Deno needs this, disable the check, and run `tests/server/ports/web_shortage_slow_test.ts` many
 * times. If the server always serves again, the check can go.
 */
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { messageOf } from "../../runtime/errors.ts";
import { limitedLogger } from "../../runtime/log.ts";
import { connectTcp } from "../../protocol/wire/opening.ts";
import { refuseHostWithoutPrompt } from "../../runtime/permissions.ts";
import { every } from "../../runtime/shared_timer.ts";
import { isTooManyOpenFiles } from "../../storage/system/disk_error.ts";

/** How often to check, and how long a connection may take to be accepted, in milliseconds. */
const checkIntervalMs = 1000;
const acceptMsDefault = 2000;
/** The longest pause between two checks while nobody connects, in intervals: a power of two. */
const quietLooksMax = 32;
/** The same after `doubt()`: when to check, and how long a connection may take, in milliseconds. */
const doubtDelayMs = 100;
const doubtWaitMs = 250;
/** The interval in which these times are measured, in milliseconds. */
const stepMs = 25;

/** A process that cannot open so many more files has too many. */
const spareFilesMin = 16;

const log = limitedLogger("http");

interface ListenerCheckOptions {
  readonly server: Server;
  /** Whether the server refuses connections because it has too many. */
  readonly isFull: () => boolean;
  /** Called when the process has too many open files. */
  readonly onShortage: () => void;
  /** How often to check, in milliseconds. */
  readonly intervalMs?: number;
  /** How long a connection may take to be accepted, in milliseconds. */
  readonly acceptMs?: number;
  /** Whether this machine has an IP address. Tests replace it. */
  readonly hasAddress?: (ip: string) => boolean;
}

/** Checks the listening socket of one server. */
export class ListenerCheck {
  readonly #options: ListenerCheckOptions;
  readonly #address: AddressInfo;
  readonly #stop: () => void;
  /** Whether a connection was accepted since the last look, or since the check that is running has begun. */
  #hasAccepted = false;
  /** How often it has looked since a client has connected, or a check has failed. */
  #quietLooks = 0;
  #isClosed = false;
  /** Whether the address of the server was gone when this was checked last. */
  #isAddressGone = false;
  #doubts: ReturnType<typeof setTimeout> | undefined;
  #checking: Promise<void> | undefined;
  /** Cancels a connection that is being opened. */
  #connecting: AbortController | undefined;
  /** Called when a connection is accepted. */
  #seen: (() => void) | undefined;

  /** `server` must be listening. */
  constructor(options: ListenerCheckOptions) {
    this.#options = options;
    // The server listens on a port, so this is not the name of a pipe.
    this.#address = options.server.address() as AddressInfo;
    this.#stop = every(options.intervalMs ?? checkIntervalMs, () => this.#look());
    options.server.on("connection", () => {
      this.#hasAccepted = true;
      this.#seen?.();
      if (!this.#isAddressGone) return;
      this.#isAddressGone = false;
      log.info(() => `This machine has the address ${this.#address.address} again`);
    });
  }

  get port(): number {
    return this.#address.port;
  }

  /** Checks soon: there may have been no files left for the latest connections. */
  doubt(): void {
    if (this.#isClosed || this.#doubts !== undefined) return;
    this.#doubts = setTimeout(async () => {
      this.#doubts = undefined;
      await this.#checking;
      this.#begin(doubtWaitMs);
    }, doubtDelayMs);
  }

  /** Stops listening, and waits for a check that is running. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stop();
    clearTimeout(this.#doubts);
    this.#connecting?.abort();
    this.#seen?.();
    this.#options.server.close();
    await this.#checking;
  }

  #look(): void {
    if (this.#checking !== undefined) return;
    const isWorking = this.#hasAccepted || this.#options.isFull();
    this.#hasAccepted = false;
    if (isWorking) this.#quietLooks = 0;
    else if (isCheckDue(++this.#quietLooks)) this.#begin(this.#options.acceptMs ?? acceptMsDefault);
  }

  #begin(waitMs: number): void {
    if (this.#isClosed || this.#checking !== undefined) return;
    this.#hasAccepted = false;
    this.#checking = this.#try(waitMs).finally(() => {
      this.#checking = undefined;
    });
  }

  /** Connects, and listens again if neither this nor another connection is accepted. Never rejects. */
  async #try(waitMs: number): Promise<void> {
    try {
      using connection = await this.#connect(waitMs);
      if (connection !== undefined) await this.#waitForAccept(waitMs);
      if (this.#hasAccepted) {
        // Probably by this check itself, so it does not count as a client.
        this.#hasAccepted = false;
        return;
      }
      this.#quietLooks = 0;
      if (!this.#isClosed && !this.#lacksAddress()) this.#listenAgain();
    } catch (error) {
      this.#quietLooks = 0;
      // The server has accepted the connection and closed it: it has too many.
      if (this.#isClosed || error instanceof Deno.errors.ConnectionReset) return;
      if (this.#lacksAddress()) return;
      log.warn(() =>
        `Cannot connect to this server's own web address: ${messageOf(error)}. ` +
        "The server checks again by itself; if this repeats, check the firewall, and restart the server"
      );
      if (error instanceof Deno.errors.ConnectionRefused) return this.#listenAgain();
      if (isTooManyOpenFiles(error)) this.#options.onShortage();
    }
  }

  /** Whether the address of the server is gone. Tells the user once. */
  #lacksAddress(): boolean {
    const { address } = this.#address;
    if ((this.#options.hasAddress ?? hasAddress)(address)) return false;
    if (!this.#isAddressGone) {
      log.warn(() =>
        `This machine has lost the address ${address}, so nobody can reach the web server: ` +
        "connect its network or VPN again, or restart the server with another --ip"
      );
    }
    this.#isAddressGone = true;
    return true;
  }

  /** Returns `undefined` after a timeout: the queue of the operating system is full. */
  async #connect(waitMs: number): Promise<Deno.TcpConn | undefined> {
    const { signal } = this.#connecting = new AbortController();
    using _ = whenAwakeFor(waitMs, () => this.#connecting?.abort());
    try {
      return await connectTcp({ ...this.#own(), signal });
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    } finally {
      this.#connecting = undefined;
    }
  }

  async #waitForAccept(waitMs: number): Promise<void> {
    if (this.#hasAccepted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    using _ = whenAwakeFor(waitMs, resolve);
    this.#seen = resolve;
    await promise;
    this.#seen = undefined;
  }

  #listenAgain(): void {
    const { server, onShortage } = this.#options;
    const { address: host, port } = this.#address;
    log.warn("The web server had stopped accepting connections; it listens again. Nothing needs to be done");
    // The cause can also be a firewall, an address that was gone, or a shortage that has ended.
    if (lacksFiles(host)) onShortage();
    if (server.listening) server.close();
    server.listen({ host, port });
  }

  /** The address at which this server reaches itself. */
  #own(): { host: string; port: number } {
    const { address, port } = this.#address;
    const host = address === "::" ? "::1" : address === "0.0.0.0" ? "127.0.0.1" : address;
    return { host, port };
  }
}

/**
 * Calls `act` after a time in which this process was able to run, unless the result is disposed first. A busy disk
 * or a suspended machine may stop the process; then it accepts no connections either, and nothing is wrong.
 */
function whenAwakeFor(milliseconds: number, act: () => void): Disposable {
  let steps = Math.ceil(milliseconds / stepMs);
  const timer = setInterval(() => {
    if (--steps === 0) act();
  }, stepMs);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** Whether to check after so many looks without a client: after 1, 2, 4, 8, 16 and 32, and then after every 32. */
function isCheckDue(looks: number): boolean {
  return quietLooksMax % looks === 0 || looks % quietLooksMax === 0;
}

/** Whether the process has too many open files. It opens some sockets at its address `ip` to find out. */
function lacksFiles(ip: string): boolean {
  using sockets = new DisposableStack();
  try {
    refuseHostWithoutPrompt(ip, 0);
    for (let count = 0; count < spareFilesMin; count++) sockets.use(Deno.listen({ hostname: ip, port: 0 }));
    return false;
  } catch (error) {
    return isTooManyOpenFiles(error);
  }
}

/** Whether this machine has an IP address: only then can a socket be bound to it. Other errors count as yes. */
export function hasAddress(ip: string): boolean {
  try {
    refuseHostWithoutPrompt(ip, 0);
    Deno.listen({ hostname: ip, port: 0 }).close();
    return true;
  } catch (error) {
    return !(error instanceof Deno.errors.AddrNotAvailable);
  }
}
