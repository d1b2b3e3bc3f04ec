/**
 * The web server: listens for HTTP or HTTPS, and limits the resources that clients can use.
 *
 * Limits apply to the number of connections, to the time and the size of a request's head, and to how long a connection
 * may be idle or stalled. A `Connection` reads the requests, and the `Service` answers them.
 */
import { createServer, type Server, type ServerOptions } from "node:http";
import { isIP, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { createSecureContext, type SecureContext } from "node:tls";
import { setTimeout as delay } from "node:timers/promises";
import type { ReplyFields } from "../../files/problem.ts";
import { isPlainBuild, refuseHostWithoutPrompt } from "../../runtime/permissions.ts";
import { Traffic } from "../../status/traffic/activity.ts";
import { Admission, shortageWarning } from "../../status/traffic/admission.ts";
import { limitedLogger } from "../../runtime/log.ts";
import type { Credentials } from "../../protocol/wire/credentials.ts";
import { every } from "../../runtime/shared_timer.ts";
import { expectVisitor, forgetVisitors } from "../../runtime/turn.ts";
import { Budget, type Http2Limits } from "./http2/budget.ts";
import { Http2Connection, muteAbortWarning } from "./http2/connection.ts";
import { reportAcceptError } from "./accept_error.ts";
import type { AccessLog } from "./access_log.ts";
import { isHttp2, openClientSocket } from "./client_socket.ts";
import {
  type ClientConnection,
  Connection,
  type ConnectionContext,
  listenForRequests,
  type OpenRequest,
  type Service,
} from "./connection.ts";
import { ListenerCheck } from "./listener_check.ts";
import { QuickReader } from "./quick_reader.ts";
import { headerFieldsMax, type IdleLimits } from "./request.ts";
import { type BegunConnection, socketOf } from "./stream_socket.ts";

/** How many ports are tried after the first one. */
const portsTriedMax = 1000;

/** How long a transfer may make no progress, in milliseconds. */
const stallMsDefault = 30_000;

/** How long a connection may be without a request, in milliseconds. */
const idleMsDefault = 60_000;

/**
 * The same for the connection of a browser. If a machine falls silent, a browser that still has a connection to it
 * waits there for minutes; without one, it goes to the next address of the site. Proxies keep the longer time, because
 * they answer 502 to a POST that they send just when the connection is closed.
 */
const browserIdleMsDefault = 5_000;

/** How long the head of a request may take, and a TLS handshake before it, in milliseconds. */
const headMsDefault = 10_000;

/** How often timeouts are checked, in milliseconds. */
const checkIntervalMs = 1000;

/** How long clients may take to receive complete replies when the server closes, in milliseconds. */
const flushMs = 1000;
const flushCheckMs = 10;

/** Checks that the listener still works after this many refused connections. */
const refusedPerCheck = 16;

const serverOptions: ServerOptions = {
  // A large file may take long. `Connection.hasStalled` finds transfers that make no progress.
  requestTimeout: 0,
  connectionsCheckingInterval: checkIntervalMs,
  maxHeaderSize: 16 * 1024,
  noDelay: true,
  // `headProblem` checks the host, and replies like to other problems.
  requireHostHeader: false,
};

/** Keeps each certificate parsed, so that a handshake does not parse it again. */
const secureContexts = new WeakMap<Credentials, SecureContext>();

const log = limitedLogger("http");

/** Where and how to listen. */
export interface WebListenOptions extends Partial<IdleLimits> {
  readonly ip: string;
  /** This port and no other; 0 for any free port. */
  readonly port?: number;
  /** The first port to try if `port` is absent. */
  readonly firstPort: number;
  /** How long a transfer may make no progress, in milliseconds. */
  readonly stallMs?: number;
  /** How long the head of a request may take, and a TLS handshake before it, in milliseconds. */
  readonly headMs?: number;
  /** The certificate and key for HTTPS; absent for HTTP. */
  readonly credentials?: Credentials;
  /** Whether `credentials` are only a fallback. Handshakes then wait until the server serves, with its own ones. */
  readonly isProvisional?: boolean;
  /** Header fields of every reply, also of those to requests that cannot be parsed. */
  readonly fields?: ReplyFields;
  /** The value of `Strict-Transport-Security` over HTTPS. It replaces that of a reply. */
  readonly hsts?: string | undefined;
  /** Present if clients may use HTTP/2 over TLS. */
  readonly http2?: Http2Limits;
  /** Limits the number of connections. */
  readonly admission?: Admission;
}

/** Options of {@linkcode WebServer.serve}. */
export interface ServeOptions {
  readonly accessLog?: AccessLog | undefined;
  /** With a provisional certificate, handshakes also wait for this. It must not reject. */
  readonly certified?: Promise<void> | undefined;
}

/**
 * Chooses the certificate for the host name that a client has sent (SNI), in lower case, or for a client that sends
 * none. `undefined` stands for the certificate with which the server began to listen.
 */
export type CertificateChoice = (host?: string) => Credentials | undefined;

/** A listener of `node:http` for new connections: it reads the requests of a socket. */
type SocketListener = (socket: Duplex) => void;

/** A server for HTTP, or for HTTPS. */
export class WebServer {
  readonly #headMs: number;
  readonly #stallMs: number;
  readonly #admission: Admission;
  /** Absent without HTTP/2. */
  readonly #budget: Budget | undefined;
  /** Shared by all connections. */
  readonly #context: ConnectionContext;
  /** The same for the connections that it has adopted. */
  #adoptedContext: ConnectionContext | undefined;
  /** Sockets whose TLS handshake has not ended, and when they were accepted. */
  readonly #handshaking = new Map<Socket, number>();
  readonly #connections = new Map<Socket, ClientConnection>();
  readonly #listenerCheck: ListenerCheck;
  readonly #stopChecks: () => void;
  readonly #closed: Promise<void>;
  #listenerClosed: Promise<void> | undefined;
  /** Absent for HTTP. */
  #secureContext: SecureContext | undefined;
  #choose: CertificateChoice | undefined;
  /** Present while handshakes wait. */
  #certified: PromiseWithResolvers<void> | undefined;
  #isDraining = false;
  /** How many connections arrived while the limit was reached. */
  #refused = 0;
  /** The highest number of connections at a time. */
  #connectionsMost = 0;

  private constructor(server: Server, options: WebListenOptions) {
    const { headMs = headMsDefault, stallMs = stallMsDefault, credentials } = options;
    const { idleMs = idleMsDefault, browserIdleMs = browserIdleMsDefault } = options;
    const { admission = new Admission(), hsts, fields: plainFields = {} } = options;
    const idle = { idleMs, browserIdleMs };
    this.#headMs = headMs;
    this.#stallMs = stallMs;
    this.#admission = admission;
    if (options.isProvisional) this.#certified = Promise.withResolvers();
    void this.#certified?.promise.then(() => this.#certified = undefined);
    this.#budget = options.http2 && new Budget(options.http2);
    if (options.http2) muteAbortWarning();
    this.#secureContext = credentials && contextOf(credentials);
    const fields = credentials === undefined || hsts === undefined
      ? plainFields
      : { ...plainFields, "Strict-Transport-Security": hsts };
    const parsers = server.listeners("connection").map((listener) => listener as SocketListener);
    this.#context = {
      service: undefined,
      traffic: new Traffic(),
      accessLog: undefined,
      quickReader: new QuickReader({ ...idle, fields }),
      idle,
      fields,
      plainFields,
      isForTls: credentials !== undefined,
      parse: (socket) => {
        for (const parse of parsers) parse.call(server, socket);
      },
    };
    this.#closed = new Promise((resolve) => server.once("close", () => resolve()));
    server.removeAllListeners("connection");
    // Added before the listener of `ListenerCheck`, which must see connections after they are admitted.
    server.on("connection", (socket) => this.#accept(socket));
    this.#listenerCheck = new ListenerCheck({
      server,
      isFull: () => this.#admission.isFull,
      onShortage: () => this.#shed(),
    });
    this.#stopChecks = every(checkIntervalMs, () => this.#checkConnections());
    listenForRequests(server, this.#connections);
    server.on("error", reportAcceptError);
  }

  /**
   * Begins to listen.
   * @throws {Error} The error of the operating system, with its `code`, if that is not possible.
   */
  static async listen(options: WebListenOptions): Promise<WebServer> {
    const { ip, port, firstPort, idleMs = idleMsDefault, headMs = headMsDefault } = options;
    const last = port ?? Math.min(firstPort + portsTriedMax, 65535);
    for (let candidate = port ?? firstPort;; candidate++) {
      const server = createServer({ ...serverOptions, headersTimeout: headMs, keepAliveTimeout: idleMs });
      // `node:http` drops fields beyond this limit. One more than allowed shows that there are too many.
      server.maxHeadersCount = headerFieldsMax + 1;
      // A client may close its side of the connection after the last request, and still read the replies.
      Object.assign(server, { httpAllowHalfOpen: true });
      try {
        await bind(server, { ip, port: candidate });
        return new WebServer(server, options);
      } catch (error) {
        if (!isAddressInUse(error) || candidate >= last) throw error;
      }
    }
  }

  /** The port that it listens on. */
  get port(): number {
    return this.#listenerCheck.port;
  }

  /** The requests that are not answered yet. */
  get openRequests(): readonly OpenRequest[] {
    return [
      ...this.#handshaking.values().map((begunAt): OpenRequest => ({ kind: "expected", begunAt })),
      ...this.#connections.values().flatMap(({ openRequests }) => openRequests),
    ];
  }

  /**
   * Answers requests from now on, also on open connections, counts them in `traffic`, and logs them. Before the first
   * call, they are answered with 503.
   */
  serve(service: Service, traffic = new Traffic(), { accessLog, certified }: ServeOptions = {}): void {
    this.#context.service = service;
    this.#context.quickReader.forget();
    this.#context.traffic = traffic;
    this.#context.accessLog = accessLog;
    this.#certified?.resolve(certified);
  }

  /**
   * Takes over a plain connection that another port has accepted. All such connections must have the same `service`.
   */
  adopt(connection: BegunConnection, { service, port }: { service: Service; port: number }): void {
    const [socket, context] = [socketOf(connection, port), this.#adoptFor(service)];
    if (this.#admit(socket)) this.#connect(socket, context);
  }

  /** Lets a port for plain HTTP accept TLS, too. These connections get the service of {@linkcode serveAdopted}. */
  adoptTls(credentials: Credentials): void {
    this.#adoptFor(undefined);
    this.#secureContext ??= contextOf(credentials);
  }

  #adoptFor(service: Service | undefined): ConnectionContext {
    const { idle, fields } = this.#context;
    // The replies that a quick reader keeps are those of one service.
    return this.#adoptedContext ??= { ...this.#context, service, quickReader: new QuickReader({ ...idle, fields }) };
  }

  /** Gives the adopted connections another service. */
  serveAdopted(service: Service): void {
    if (this.#adoptedContext === undefined) return;
    const { traffic, accessLog } = this.#context;
    Object.assign(this.#adoptedContext, { service, traffic, accessLog });
    this.#adoptedContext.quickReader.forget();
  }

  /** Uses other certificates for new connections over TLS. */
  renew(choose: CertificateChoice): void {
    this.#choose = choose;
  }

  /** Checks that the listener still works. Call this when the process has too many open files. */
  doubt(): void {
    this.#listenerCheck.doubt();
  }

  /** Keeps each running download in {@linkcode openRequests} until the end of the process cannot cut it. */
  confirmDownloads(): void {
    for (const connection of this.#connections.values()) connection.confirmDownloads?.();
  }

  /** Ends each open connection as soon as its requests are answered. New ones are still accepted. */
  endConnections(): void {
    for (const connection of this.#connections.values()) connection.end();
  }

  /** Stops listening, and ends each connection as soon as its requests are answered. */
  drain(): void {
    if (this.#isDraining) return;
    this.#isDraining = true;
    this.#listenerClosed = this.#listenerCheck.close();
    this.endConnections();
  }

  /** Closes all connections. Clients may still receive replies that are complete. */
  async close(): Promise<void> {
    this.drain();
    const end = performance.now() + flushMs;
    while (this.#isFlushing && performance.now() < end) {
      await delay(flushCheckMs);
    }
    this.#stopChecks();
    for (const connection of this.#connections.values()) connection.close();
    for (const socket of this.#handshaking.keys()) socket.destroy();
    await Promise.all([this.#listenerClosed, this.#closed]);
    forgetVisitors();
  }

  get #isFlushing(): boolean {
    return [...this.#connections.values()].some(({ isFlushing }) => isFlushing);
  }

  #accept(socket: Socket): void {
    if (!this.#admit(socket)) return;
    if (this.#secureContext === undefined) return this.#connect(socket);
    this.#encrypt(socket).catch((error) => {
      log.debug(() => `Cannot encrypt the connection of ${socket.remoteAddress}: ${error.message}`);
      socket.destroy();
    });
  }

  async #encrypt(socket: Socket): Promise<void> {
    const context = this.#secureContext;
    if (context === undefined) return void socket.destroy();
    this.#handshaking.set(socket, performance.now());
    using _ = expectVisitor();
    try {
      const opened = await openClientSocket(socket, {
        contextFor: (host) => {
          const chosen = this.#choose?.(host);
          return chosen === undefined ? context : secureContexts.getOrInsertComputed(chosen, contextOf);
        },
        certified: this.#certified?.promise,
        offersHttp2: this.#budget?.hasSpaceFor(this.#handshaking.size) ?? false,
        withinMs: this.#headMs,
        onSilence: () => this.#context.traffic.refusals.note("silence"),
      });
      const { isForTls } = this.#context;
      this.#connect(opened, isForTls || opened === socket ? this.#context : this.#adoptedContext);
      // It was paused for a look at its first bytes.
      if (!isForTls && opened === socket) socket.resume();
    } finally {
      this.#handshaking.delete(socket);
    }
  }

  /** Counts a connection until it closes. Closes it at once, and returns `false`, if there are too many. */
  #admit(socket: Socket): boolean {
    const { remoteAddress = "" } = socket;
    let refusedBy = this.#admission.enter(remoteAddress);
    if (refusedBy === "connections") {
      if (++this.#refused % refusedPerCheck === 0) this.#listenerCheck.doubt();
      const replaces = this.#closeIdle();
      if (replaces) refusedBy = this.#admission.enter(remoteAddress, { replaces });
    }
    if (refusedBy !== undefined) {
      this.#context.traffic.refusals.note(refusedBy);
      socket.destroy();
      return false;
    }
    socket.once("close", () => this.#admission.leave(remoteAddress));
    return true;
  }

  /** Closes the oldest idle connection, preferably one that was never used. Returns whether there was one. */
  #closeIdle(): boolean {
    const idle = () => this.#connections.values().filter((one) => !one.isBusy && !one.isClosed);
    const closed = idle().find(({ isUnused }) => isUnused) ?? idle().find(() => true);
    closed?.close();
    return closed !== undefined;
  }

  #connect(socket: Socket, context = this.#context): void {
    const budget = this.#budget;
    const connection = budget && isHttp2(socket)
      ? new Http2Connection(socket, { context, budget })
      : new Connection(socket, context);
    this.#connections.set(socket, connection);
    this.#connectionsMost = Math.max(this.#connectionsMost, this.#connections.size);
    socket.once("close", () => this.#connections.delete(socket));
    if (this.#isDraining) connection.end();
    connection.start();
  }

  /** Closes idle connections and lowers the limit for connections, so that the ring can still open files. */
  #shed(): void {
    const most = this.#connectionsMost;
    this.#connectionsMost = 0;
    const limit = this.#admission.noteShortage(most);
    if (limit === undefined) return;
    log.warn(shortageWarning(`${most} HTTP connections`, limit));
    for (const connection of this.#connections.values()) {
      if (!connection.isBusy) connection.close();
    }
  }

  /** Closes connections that are idle or stalled for too long. */
  #checkConnections(): void {
    const now = performance.now();
    for (const connection of this.#connections.values()) {
      if (connection.isUnused && connection.idleMs(now) > this.#headMs) connection.close();
      else if (connection.isForgotten(now)) connection.end();
      if (!connection.hasStalled(now, this.#stallMs)) continue;
      log.debug(() => `${connection.requests.remote} has made no progress: closed`);
      this.#context.traffic.refusals.note("silence");
      connection.close();
    }
  }
}

function contextOf({ certificate: cert, key }: Credentials): SecureContext {
  return createSecureContext({ ...(cert === undefined ? {} : { cert }), ...(key === undefined ? {} : { key }) });
}

function bind(server: Server, { ip, port }: { ip: string; port: number }): Promise<void> {
  return new Promise((resolve, reject) => {
    refuseHostWithoutPrompt(ip, port);
    if (isPlainBuild && isIP(ip) === 0) {
      // `node:net` needs the permission for the address of a name, too.
      using probe = Deno.listen({ hostname: ip, port });
      ip = probe.addr.hostname;
      refuseHostWithoutPrompt(ip, port);
    }
    server.once("error", reject);
    server.listen({ host: ip, port }, () => {
      server.off("error", reject);
      resolve();
    });
  });
}

function isAddressInUse(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "EADDRINUSE";
}
