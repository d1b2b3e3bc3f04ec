/**
 * The ring's port: accepts the connections of clients and of other servers, and serves each in a session. Browsers that
 * ask for the ring's page are passed on to the web front.
 *
 * If the limit of connections is reached, or the process has too many open files, the server closes the oldest
 * connection on which no valid message has arrived. So clients that only connect cannot lock others out.
 */
import { setTimeout as delay } from "node:timers/promises";
import { FrameConnection } from "../../protocol/wire/connection.ts";
import type { Ticket } from "../../protocol/wire/line_messages.ts";
import { encodeAnswer } from "../../protocol/wire/messages.ts";
import { Route, stallMs } from "../../protocol/wire/stall.ts";
import { formatAddress, localAddressOf, parseAddress, portDefault } from "../../ring/address.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { messageOf } from "../../runtime/errors.ts";
import { internalErrors } from "../../runtime/internal_errors.ts";
import { limitedLogger, logger } from "../../runtime/log.ts";
import { LogLimit } from "../../runtime/log_limit.ts";
import { refuseHostWithoutPrompt } from "../../runtime/permissions.ts";
import { every } from "../../runtime/shared_timer.ts";
import { Turns } from "../../runtime/turn.ts";
import { type Admission, shortageWarning } from "../../status/traffic/admission.ts";
import { isTooManyOpenFiles } from "../../storage/system/disk_error.ts";
import { reportAcceptError } from "../../web/http/accept_error.ts";
import type { BegunConnection } from "../../web/http/stream_socket.ts";
import { ServerError, type ServerOptions } from "../options.ts";
import { Session, type SessionOptions } from "./session.ts";
import { TlsAcceptor, type TlsOptions } from "./tls_acceptor.ts";

/** How many ports after the default one are tried. */
const portsTriedMax = 1000;

/** How long the port pauses if the process has too many open files, in milliseconds. */
const acceptPauseMs = 100;

/** How often silent connections are looked for, in milliseconds. */
const lookMs = 1000;

/** A look after a longer pause is late, in milliseconds. */
const lateMs = 2 * lookMs;

/** The shortest time between two log lines about the same host, in milliseconds. */
const noteIntervalMs = 60_000;

/** The same as long as the reason stays the same. */
const repeatIntervalMs = 3_600_000;

/** How many hosts are remembered. */
const hostsMax = 1000;

const log = logger("server");
const shortageLog = limitedLogger("server");

interface RingPortOptions {
  readonly listener: Deno.TcpListener;
  readonly admission: Admission;
  /** How to encrypt new connections; `undefined` if they are not encrypted. */
  readonly tls: () => TlsOptions | undefined;
  /** Offers a connection that begins with HTTP to the web front. Returns whether that has taken it over. */
  readonly offerHttp?: (connection: BegunConnection) => boolean;
  /** The settings of the sessions that begin now. */
  readonly session: () => Omit<SessionOptions, "connection" | "remote" | "route" | "tlsAcceptor">;
  /** Called when a connection cannot be accepted because the process has too many open files. */
  readonly onShortage: () => void;
}

/** The connections that others have opened to one server. */
export class RingPort {
  readonly #options: RingPortOptions;
  readonly #sessions = new Map<Session, Promise<void>>();
  /** The routes to the hosts that have connected last. */
  readonly #routes = new BoundedMap<string, Route>(hostsMax);
  #accepting: Promise<void> = Promise.resolve();
  #stopLooking: (() => void) | undefined;
  /** The last look for silent connections. */
  #look = { at: performance.now(), wasSkipped: false };

  constructor(options: RingPortOptions) {
    this.#options = options;
  }

  /** Whether a request is being worked on. */
  get isBusy(): boolean {
    return this.#sessions.keys().some(({ isBusy }) => isBusy);
  }

  /** Accepts connections from now on. */
  start(): void {
    this.#stopLooking = every(lookMs, () => this.#closeSilent());
    this.#accepting = this.#acceptAll();
  }

  /** Closes the port and all its connections. */
  async close(): Promise<void> {
    this.#stopLooking?.();
    this.#options.listener.close();
    for (const session of this.#sessions.keys()) session.close();
    await Promise.all([...this.#sessions.values(), this.#accepting]);
  }

  /** Closes all connections but one. */
  closeOthers(kept: Session): void {
    for (const session of this.#sessions.keys()) if (session !== kept) session.close();
  }

  async #acceptAll(): Promise<void> {
    const turns = new Turns();
    while (true) {
      let conn: Deno.TcpConn;
      try {
        conn = await this.#options.listener.accept();
      } catch (error) {
        if (error instanceof Deno.errors.BadResource || error instanceof Deno.errors.Interrupted) return;
        reportAcceptError(error);
        if (isTooManyOpenFiles(error) && !this.#reduceConnections()) await delay(acceptPauseMs);
        // An error that repeats at once must not block the event loop.
        await turns.share();
        continue;
      }
      this.accept(conn);
    }
  }

  /**
   * Serves a connection: one that the port has accepted, or that a hidden server has opened because it was called.
   * Never throws.
   */
  accept(conn: Deno.TcpConn): void {
    try {
      // Some systems refuse this for a connection that was reset.
      conn.setNoDelay(true);
    } catch (error) {
      log.debug(() => `Cannot use a new connection: ${messageOf(error)}`);
      return conn.close();
    }
    internalErrors.contain("serve a connection", () => this.#serve(conn));
  }

  #serve(conn: Deno.TcpConn): void {
    const [{ admission }, common] = [this.#options, this.#options.session()];
    const { hostname: host, port } = conn.remoteAddr;
    const tls = this.#options.tls();
    let refusedBy = admission.enter(host);
    if (refusedBy === "connections" && this.#closeMute()) {
      refusedBy = admission.enter(host, { replaces: true });
    }
    if (refusedBy !== undefined) {
      common.refusals.note(refusedBy);
      // If connections are encrypted, sends no error: the plain frame would look as if this server did not use TLS.
      return tls === undefined ? refuseConnection(conn) : conn.close();
    }
    const offerHttp = (begun: Uint8Array) =>
      this.#options.offerHttp?.({ stream: conn, begun, remote: conn.remoteAddr }) ?? false;
    const offerTicket = (ticket: Ticket, rest: Uint8Array) =>
      common.switchboard?.redeem(ticket, { conn, rest }) ?? false;
    const tlsAcceptor = tls && new TlsAcceptor(conn, { ...tls, offerHttp, offerTicket });
    const connection = new FrameConnection(tlsAcceptor ?? conn, {
      stallMs,
      onStall: () => common.refusals.note("silence"),
    });
    const remote = formatAddress({ host, port });
    const route = this.#routes.get(host) ?? new Route();
    this.#routes.set(host, route);
    const session = new Session({ ...common, connection, remote, route, tlsAcceptor });
    const run = session.run().finally(() => {
      this.#sessions.delete(session);
      admission.leave(host);
    });
    this.#sessions.set(session, run);
  }

  /**
   * Closes connections whose handshake takes too long, those that have been idle for long, and those of revoked
   * computers.
   */
  #closeSilent(): void {
    // A late look means that this process stood still. It first has to read the data that has arrived meanwhile.
    const at = performance.now();
    this.#look = { at, wasSkipped: !this.#look.wasSkipped && at - this.#look.at > lateMs };
    if (this.#look.wasSkipped) return;
    for (const session of this.#sessions.keys()) {
      if (session.isForgotten) session.close();
      if (session.isClosed || !session.isSilent) continue;
      this.#options.session().refusals.note("silence");
      session.close();
    }
  }

  /** Closes the oldest connection on which no valid message has arrived. Returns whether there was one. */
  #closeMute(): boolean {
    const mute = this.#sessions.keys().find(({ isMute, isClosed }) => isMute && !isClosed);
    mute?.close();
    return mute !== undefined;
  }

  /**
   * Reduces the limit of connections, as the process has too many open files. Returns whether a connection was closed.
   */
  #reduceConnections(): boolean {
    const { admission, onShortage } = this.#options;
    const { size } = this.#sessions;
    const limit = admission.noteShortage();
    if (limit !== undefined) {
      shortageLog.warn(shortageWarning(`${size} connections to the ring's port`, limit));
    }
    onShortage();
    let hasClosed = false;
    while (this.#closeMute()) hasClosed = true;
    return hasClosed;
  }
}

/**
 * Closes a new connection, as there are too many. Sends the reason first, but does not wait for the client to read it.
 */
function refuseConnection(connection: Deno.TcpConn): void {
  const error = "This server has too many connections; try again";
  const frame = encodeAnswer({ type: "ERROR", status: 503, error });
  connection.write(frame).catch(() => {}).finally(() => connection.close());
}

/**
 * Listens on `port`. If that is absent, tries the ports from the default one on, and skips `portsInUse`. It does not
 * check first whether a port is free, but binds it: so two servers that start at the same moment get different ports.
 * @throws {ServerError} of kind `address` when that cannot be done.
 */
export function listen(
  { ip, port, portsInUse = [] }: Pick<ServerOptions, "ip" | "port" | "portsInUse">,
): Deno.TcpListener {
  if (port !== undefined) return listenAt({ ip, port });
  for (let candidate = portDefault; candidate < portDefault + portsTriedMax; candidate++) {
    if (portsInUse.includes(candidate)) continue;
    try {
      return listenAt({ ip, port: candidate });
    } catch (error) {
      if (!(error instanceof ServerError && error.cause instanceof Deno.errors.AddrInUse)) throw error;
    }
  }
  const last = portDefault + portsTriedMax - 1;
  throw new ServerError(
    "address",
    `Cannot listen on ${ip}: ports ${portDefault}–${last} are taken; choose another with --port`,
  );
}

function listenAt({ ip, port }: { ip: string; port: number }): Deno.TcpListener {
  try {
    refuseHostWithoutPrompt(ip, port);
    return Deno.listen({ hostname: ip, port });
  } catch (cause) {
    // The command line explains which permission the build lacks.
    if (cause instanceof Deno.errors.NotCapable || !(cause instanceof Error)) throw cause;
    const address = formatAddress({ host: ip, port });
    throw new ServerError("address", `Cannot listen on ${address}: ${listenReason(cause)}`, { cause });
  }
}

function listenReason(error: Error): string {
  if (error instanceof Deno.errors.AddrInUse) return "the port is taken";
  if (error instanceof Deno.errors.AddrNotAvailable) {
    return "this machine has no such address. If a provider forwards it, give --ip the machine's own, and add --advertise";
  }
  if (error instanceof Deno.errors.PermissionDenied) return "the operating system forbids it";
  return error.message;
}

/** The last log line about a refused host. */
interface NotedHost {
  /** In milliseconds of `performance.now()`. */
  readonly notedAt: number;
  readonly text: string;
  /** Whether the host was accepted after that, and this was logged. */
  isAccepted: boolean;
}

/**
 * Logs the hosts that did not prove to belong to the ring, or sent no valid message. A host that connects often does
 * not fill the log: the same reason is logged once an hour, and another one after a minute. Many hosts together do
 * not fill it either (`LogLimit`).
 */
export class RefusedHostLog {
  readonly #hosts = new BoundedMap<string, NotedHost>(hostsMax);
  readonly #limit = new LogLimit();

  /** Logs that a host was refused, and why; or only counts it. */
  reportRefused(address: string, text: string, now = performance.now()): void {
    const remote = localAddressOf(address);
    const host = parseAddress(remote)?.host ?? remote;
    const noted = this.#hosts.get(host);
    const isRepeated = noted !== undefined &&
      now - noted.notedAt < (noted.text === text ? repeatIntervalMs : noteIntervalMs);
    if (isRepeated) return this.#limit.leaveOut();
    if (!this.#limit.admit(now)) return;
    this.#hosts.set(host, { notedAt: now, text, isAccepted: false });
    log.warn(`Refused ${remote}: ${text}${this.#limit.takeNote()}`);
  }

  /** Notes that a host has proved to belong to the ring. If its refusal was logged, logs this, too. */
  reportAccepted(remote: string): void {
    const noted = this.#hosts.get(parseAddress(remote)?.host ?? remote);
    if (noted === undefined || noted.isAccepted) return;
    noted.isAccepted = true;
    log.info(`Accepted ${remote}, which was refused before`);
  }
}
