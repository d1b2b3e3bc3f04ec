/**
 * Connections: each reads the requests of one client socket, and sends the replies.
 *
 * 1. The quick reader (`quick_reader.ts`) reads requests while they are simple. At the first other request, `node:http`
 *    takes over the connection.
 * 2. Pipelined requests (RFC 9112, section 9.3.2) wait for the requests before them: a GET after a PUT of the same file
 *    returns the new content.
 * 3. The handler returns a reply, and `sendReply` sends it.
 *
 * The web server closes connections that are idle, or on which a transfer has stalled.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { Problem, ReplyFields } from "../../files/problem.ts";
import type { Traffic } from "../../status/traffic/activity.ts";
import { logger } from "../../runtime/log.ts";
import { StallDetector } from "../../protocol/wire/stall.ts";
import type { AccessLog } from "./access_log.ts";
import { discard } from "./discard.ts";
import {
  bodyProblem,
  connectProblem,
  encodeProblem,
  encodeTarget,
  parseProblem,
  refusedLineOf,
} from "./parse_error.ts";
import type { QuickReader } from "./quick_reader.ts";
import {
  callHandler,
  type Exchange,
  type Handler,
  redirectToHttps,
  releaseReply,
  type Reply,
  sendReply,
} from "./reply.ts";
import {
  headProblem,
  type HealthCheck,
  healthCheckOf,
  type IdleLimits,
  idleMsAfter,
  isEncrypted,
  type WebRequest,
} from "./request.ts";
import { type AnsweredRequest, RequestLog } from "./request_log.ts";

/** How many requests may wait on one connection. A client that sends more is disconnected. */
const waitingMax = 256;

const starting: Problem = { status: 503, detail: "The server is starting" };

const log = logger("http");

/** Answers the requests of a web server. */
export interface Service {
  readonly handle: Handler;
  /**
   * Changes whenever the reply to the same GET may change, except for replies without an `ETag`. `undefined` while
   * replies may not be sent again: then `node:http` reads all requests.
   */
  readonly version: () => number | undefined;
  /** Answers a health check that came without TLS to a port for HTTPS. It gets no field of the request. */
  readonly checkHealth?: (check: HealthCheck) => Reply | Promise<Reply>;
  /** Answers any other request that came without TLS to a port for HTTPS; `undefined` to redirect it. */
  readonly answerPlain?: ((url: string) => Reply | undefined) | undefined;
}

/** The parts of a web server that its connections use. */
export interface ConnectionContext {
  /** Absent while the server starts. */
  service: Service | undefined;
  traffic: Traffic;
  accessLog: AccessLog | undefined;
  readonly quickReader: QuickReader;
  readonly idle: IdleLimits;
  /** Fields of every reply; and those for a client that speaks plain HTTP to a port for HTTPS. */
  readonly fields: ReplyFields;
  readonly plainFields: ReplyFields;
  /** Whether clients have to use TLS. */
  readonly isForTls: boolean;
  /** Lets `node:http` read the requests of a socket. */
  readonly parse: (socket: Socket) => void;
}

/** The reply to a request, and when the request was read, in milliseconds of `performance.now()`. */
export interface EarlyReply {
  readonly reply: Reply;
  readonly begunAt: number;
}

/**
 * A request that is not answered yet. It is `expected` on a connection that has had none. A `download` is a GET, or
 * any request whose reply has begun, such as the POST for an archive. Times are milliseconds of `performance.now()`.
 */
export type OpenRequest =
  | { readonly kind: "expected" | "other"; readonly begunAt: number }
  | { readonly kind: "download"; readonly begunAt: number; readonly stalledMs: number };

/** A connection with any version of HTTP, as its web server sees it. */
export interface ClientConnection {
  readonly requests: RequestLog;
  readonly openRequests: readonly OpenRequest[];
  /** Whether a request is being answered. */
  readonly isBusy: boolean;
  /** Whether no request has come yet. */
  readonly isUnused: boolean;
  /** Whether the socket is closed; its `close` event may still follow. */
  readonly isClosed: boolean;
  /** Whether a reply is complete, and the client only has to receive it. */
  readonly isFlushing: boolean;
  /** How long the connection has been without a request, in milliseconds; 0 if `node:http` checks that. */
  idleMs(now: number): number;
  /** Whether the connection has been without a request for too long. */
  isForgotten(now: number): boolean;
  /** Begins to read requests. */
  start(): void;
  /** Ends the connection as soon as all requests that have come are answered, and at least one. */
  end(): void;
  /** See `WebServer.confirmDownloads`. Absent if the system delivers all written bytes by itself. */
  confirmDownloads?(): void;
  /** Closes the connection at once. */
  close(): void;
  /** Whether a transfer has made no progress for longer than `stallMs`. Call this at regular intervals. */
  hasStalled(now: number, stallMs: number): boolean;
}

/** One connection of a client with HTTP/1. */
export class Connection implements ClientConnection {
  readonly requests: RequestLog;
  readonly #socket: Socket;
  readonly #context: ConnectionContext;
  readonly #waiting: Exchange[] = [];
  #current: Exchange | undefined;
  /** When the current request has begun; before the first one, when the connection has. */
  #begunAt = performance.now();
  #method: string | undefined;
  /** Whether the whole reply to the current request is in memory. */
  #isInMemory = false;
  /** The latest request, answered or not. Only the latest one can have a body that is still arriving. */
  #latest: IncomingMessage | undefined;
  /** The reply to the next request from `node:http`, if the quick reader has already called the handler. */
  #earlyReply: EarlyReply | undefined;
  /** When the connection was opened, or its last reply was sent; `undefined` once `node:http` reads the requests. */
  #quietSince: number | undefined = performance.now();
  /** How long it may be without a request now, in milliseconds. */
  #idleMsMax: number;
  #isReplying = false;
  #hasReplied = false;
  #isEnding = false;
  /** Sent after the replies to all requests that came before the bytes that could not be parsed. */
  #lastProblem: Problem | undefined;
  /** The status that a request was answered with because its body could not be parsed. */
  #bodyStatus: number | undefined;
  readonly #stall = new StallDetector();

  constructor(socket: Socket, context: ConnectionContext) {
    this.#socket = socket;
    this.#context = context;
    this.requests = new RequestLog(socket, context);
    this.#idleMsMax = context.idle.idleMs;
    // The socket closes after an error. After a CONNECT there is no other listener for errors.
    socket.on("error", () => {});
    socket.once("end", () => this.#handleEnd());
    socket.once("close", () => this.#handleClose());
  }

  get service(): Service | undefined {
    return this.#context.service;
  }

  get openRequests(): readonly OpenRequest[] {
    const begunAt = this.#begunAt;
    if (!this.isBusy) return this.isUnused ? [{ kind: "expected", begunAt }] : [];
    const { stalledMs } = this.#stall;
    const isDownload = this.#method === "GET" || (this.#current?.response.headersSent && !this.#isReceiving);
    return [isDownload ? { kind: "download", begunAt, stalledMs } : { kind: "other", begunAt }];
  }

  get isBusy(): boolean {
    return this.#current !== undefined || this.#isReplying;
  }

  get isUnused(): boolean {
    return this.#latest === undefined && !this.#hasReplied;
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  get isFlushing(): boolean {
    if (this.#current === undefined) return this.#socket.writableLength > 0;
    return this.#isInMemory || this.#current.response.writableEnded;
  }

  /** Whether the body of a request is still coming. */
  get #isReceiving(): boolean {
    return this.#latest?.complete === false;
  }

  idleMs(now: number): number {
    if (this.#quietSince === undefined || this.#isReplying) return 0;
    return now - this.#quietSince;
  }

  isForgotten(now: number): boolean {
    return this.idleMs(now) > this.#idleMsMax;
  }

  start(): void {
    if (this.#context.isForTls && !isEncrypted({ socket: this.#socket })) {
      this.#quietSince = undefined;
      this.#context.parse(this.#socket);
      this.#socket.resume();
    } else this.#context.quickReader.read(this.#socket, this);
  }

  /** The quick reader waits for a reply, or has begun to send a large one. */
  beginReply(method: string | undefined, begunAt: number): void {
    this.#method = method;
    this.#begunAt = begunAt;
    this.#isReplying = true;
  }

  /** The quick reader has sent a reply, or the client has gone. */
  endReply(answered: AnsweredRequest): void {
    this.#quietSince = performance.now();
    this.#idleMsMax = answered.idleMs ?? this.#idleMsMax;
    this.#hasReplied = true;
    this.#isReplying = false;
    if (this.#isEnding) this.#socket.destroySoon();
    this.requests.add(answered);
  }

  /** Lets `node:http` read on from `bytes`. They begin with a request, whose `reply` may be known already. */
  handOver(bytes: Uint8Array, early?: EarlyReply): void {
    this.#quietSince = undefined;
    this.#isReplying = false;
    this.#earlyReply = early;
    this.#context.parse(this.#socket);
    this.#socket.emit("data", bytes);
  }

  /** Takes a request from `node:http`, and answers it after those before it. */
  take(exchange: Exchange): void {
    const { request, response } = exchange;
    if (this.#waiting.length >= waitingMax) return void this.#socket.destroy();
    if (this.#isEnding) response.shouldKeepAlive = false;
    // "close" comes once. `once` would cost more than `on`.
    response.on("close", () => {
      if (exchange !== this.#current) return;
      this.#countCurrent(exchange);
      this.#next();
      // `node:http` has just set its own timeout, which is that for programs, and clears it at the next request.
      if (!this.isBusy && request.complete) this.#socket.setTimeout(this.#idleMsAfter(request));
    });
    this.#latest = request;
    this.#waiting.push(exchange);
    if (this.#current === undefined) this.#next();
  }

  #next(): void {
    // The last reply has closed the connection: nothing after it may be carried out (RFC 9112, section 9.6).
    if (!this.#socket.writable) this.#waiting.length = 0;
    this.#current = this.#waiting.shift();
    // The bytes that could not be parsed may be the body of this request, which then never ends.
    const isBroken = this.#lastProblem !== undefined && this.#current?.request.complete === false;
    if (isBroken) this.#current = undefined;
    if (this.#current !== undefined) return this.#answer(this.#current);
    if (this.#lastProblem !== undefined) return this.#sendLast(this.#lastProblem);
    if (this.#isEnding) this.#socket.destroySoon();
  }

  #answer(exchange: Exchange): void {
    this.#begunAt = performance.now();
    this.#method = exchange.request.method;
    this.#isInMemory = false;
    const reply = this.#replyTo(exchange.request);
    if (reply instanceof Promise) reply.then((reply) => this.#send(exchange, reply));
    else this.#send(exchange, reply);
  }

  #replyTo(request: IncomingMessage): Reply | Promise<Reply> {
    const early = this.#earlyReply;
    this.#earlyReply = undefined;
    if (early !== undefined) {
      this.#begunAt = early.begunAt;
      return early.reply;
    }
    const problem = headProblem(request);
    if (problem !== undefined) return problem;
    if (this.#context.isForTls && !isEncrypted(request)) return replyWithoutTls(this.#context, request);
    return replyOfService(this.#context, request);
  }

  #send(exchange: Exchange, reply: Reply): void {
    // The client has already got an error, because its body is invalid.
    if (this.#bodyStatus !== undefined) return releaseReply(reply);
    this.#isInMemory = "body" in reply && (typeof reply.body === "string" || reply.body instanceof Uint8Array);
    const { idle } = this.#context;
    const { request, response } = exchange;
    const idleMs = this.#idleMsAfter(request);
    // Otherwise `node:http` adds this field.
    const isShorter = idleMs < idle.idleMs && response.shouldKeepAlive;
    sendReply(exchange, reply, {
      ...this.#serverFields,
      ...(isShorter ? { "Keep-Alive": `timeout=${Math.floor(idleMs / 1000)}` } : {}),
    });
  }

  get #serverFields(): ReplyFields {
    const { isForTls, fields, plainFields } = this.#context;
    return isForTls && !isEncrypted({ socket: this.#socket }) ? plainFields : fields;
  }

  #idleMsAfter(request: IncomingMessage): number {
    return idleMsAfter(request, this.#context.idle);
  }

  #countCurrent({ request, response, replyBytes = 0 }: Exchange): void {
    const { method = "", url = "", headers, httpVersion: version } = request;
    const status = response.headersSent ? response.statusCode : this.#bodyStatus;
    const isComplete = response.writableFinished;
    const begunAt = this.#begunAt;
    this.requests.add({ method, url, headers, status, begunAt, isComplete, replyBytes, version });
  }

  /** Handles an error of `node:http`: it could not parse a request, or one took too long. */
  handleParseError(error: Error): void {
    leaveParser(this.#socket);
    if (!this.#socket.writable) return this.close();
    // Browsers open connections in advance. A browser could mistake a 408 for the reply to a request that it sends at
    // the same moment.
    if (this.isUnused && this.#socket.bytesRead === 0) return this.close();
    const line = refusedLineOf(error);
    const encoded = line && encodeTarget(line);
    if (encoded !== undefined && !this.isBusy && !this.#isReceiving && !this.#isEnding) {
      return this.#parseLast(encoded);
    }
    log.debug(() => `${this.requests.remote} sent no valid request: ${error.message}`);
    this.refuse(this.#isReceiving ? bodyProblem : parseProblem(error));
  }

  /** Reads one more request, beginning with `bytes`, with another parser. */
  #parseLast(bytes: Uint8Array): void {
    this.#isEnding = true;
    // `leaveParser` has removed this listener.
    this.#socket.once("end", () => this.#handleEnd());
    this.#context.parse(this.#socket);
    this.#socket.emit("data", bytes);
  }

  /** Sends a problem after the replies to all earlier requests, and ends the connection. */
  refuse(problem: Problem): void {
    const { response, request } = this.#current ?? {};
    if (response === undefined) return this.#sendLast(problem);
    if (request?.complete) {
      this.#lastProblem ??= problem;
      return;
    }
    // The body of this request cannot be parsed. A handler that has begun to reply without the body may finish.
    if (response.headersSent) return this.end();
    this.#bodyStatus = problem.status;
    this.#sendLast(problem);
  }

  /** Sends a problem without `node:http`, and closes the connection. */
  #sendLast(problem: Problem): void {
    if (this.#socket.destroyed) return;
    // A request that is being answered is counted when the socket closes.
    if (!this.isBusy) this.requests.addInvalid(problem.status);
    this.#socket.end(encodeProblem(problem, this.#serverFields), () => {
      discard(this.#socket, () => this.#socket.destroy());
    });
    this.#socket.resume();
  }

  end(): void {
    this.#isEnding = true;
    if (this.#isReplying || this.isUnused) return;
    if (this.#current === undefined) return void this.#socket.destroySoon();
    // Sends "Connection: close" with the last reply, if that has not begun.
    const last = this.#waiting.at(-1) ?? this.#current;
    if (!last.response.headersSent) last.response.shouldKeepAlive = false;
  }

  close(): void {
    this.#socket.destroy();
  }

  hasStalled(now: number, stallMs: number): boolean {
    const isAnswered = this.#current === undefined;
    const request = this.#current?.request ?? this.#latest;
    const isReceiving = request?.complete === false;
    const isDue = (isReceiving && (isAnswered || isAwaited(request))) || this.#socket.writableLength > 0;
    const moved = this.requests.countBytes();
    // The rest of a body whose request was answered only delays the next request. It has `stallMs` to arrive, even
    // if it makes progress.
    const bytes = isAnswered && isReceiving ? 0 : moved;
    return this.#stall.look({ bytes, isDue }, now) > stallMs;
  }

  /** The client has ended its side of the connection. Refuses a request whose body is incomplete. */
  #handleEnd(): void {
    const last = this.#waiting.at(-1) ?? this.#current;
    if (last?.request.complete === false) this.refuse(bodyProblem);
  }

  #handleClose(): void {
    this.#waiting.length = 0;
    if (this.#earlyReply !== undefined) releaseReply(this.#earlyReply.reply);
  }
}

/**
 * Whether a handler waits for more of a body: it has begun to read, and has taken all that has arrived. Otherwise the
 * client waits for the server, as when a bucket behind a slow line gets the upload.
 */
function isAwaited({ readableFlowing, readableLength }: IncomingMessage): boolean {
  return readableFlowing !== null && readableLength === 0;
}

/** Asks the service of a web server for its reply. Never throws. */
export function replyOfService({ service }: ConnectionContext, request: WebRequest): Reply | Promise<Reply> {
  return service === undefined ? starting : callHandler(service.handle, request);
}

/** The reply to plain HTTP at a port for HTTPS. Load balancers take a redirect for success, so a check never gets one. */
function replyWithoutTls({ service }: ConnectionContext, request: WebRequest): Reply | Promise<Reply> {
  const check = healthCheckOf(request);
  if (check !== undefined) return callHandler(() => service?.checkHealth?.(check) ?? starting, request);
  return service?.answerPlain?.(request.url ?? "") ?? redirectToHttps(request);
}

/** Passes the requests and errors of `node:http` to the connections that they come from. */
export function listenForRequests(server: Server, connections: ReadonlyMap<Duplex, ClientConnection>): void {
  const find = (socket: Duplex) => {
    const connection = connections.get(socket);
    return connection instanceof Connection ? connection : undefined;
  };
  const take = (request: IncomingMessage, response: ServerResponse) =>
    find(request.socket)?.take({ request, response });
  server.on("request", take);
  // Other expectations than "100-continue" may be ignored (RFC 9110, section 10.1.1).
  server.on("checkExpectation", take);
  server.on("checkContinue", (request: WebRequest & IncomingMessage, response) => {
    // After a refusal without it, boto3 misreads the next answer on this connection.
    if (request.headers["content-length"] === "0") response.writeContinue();
    else request.sendContinue = () => response.writeContinue();
    take(request, response);
  });
  server.on("connect", ({ socket }) => find(socket)?.refuse(connectProblem));
  // Idle for too long. `end` also ends TLS correctly.
  server.on("timeout", (socket) => find(socket)?.end());
  server.on("clientError", (error, socket) => {
    const connection = find(socket);
    if (connection === undefined) socket.destroy();
    else connection.handleParseError(error);
  });
}

/**
 * Removes the listeners of `node:http` from a socket. After a parse error, the parser is reused for another
 * connection, and these listeners would feed it the bytes of this one. `node:http` would also report a timeout each
 * second.
 */
function leaveParser(socket: Socket): void {
  for (const event of ["data", "end", "error"]) socket.removeAllListeners(event);
  socket.on("error", () => {});
}
