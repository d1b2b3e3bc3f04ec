/**
 * Connections to an object store: sends one HTTP request at a time over each, and reads the answer as it arrives.
 *
 * Connections are kept for later requests. `fetch` is not used: it resolves `..` in keys, decompresses objects that are
 * stored with `Content-Encoding: gzip`, and does not tell whether an upload still moves. Nor is `node:https`: on it this
 * client needed 2.5 times the CPU time, and a stalled reader of a 400 MiB object added 479 MiB of memory. Here it adds
 * none.
 */
import { Buffer } from "node:buffer";
import { connectTcp } from "../../protocol/wire/opening.ts";
import { stallMs } from "../../protocol/wire/stall.ts";
import { connectionReason, findCertificateFault } from "../../runtime/system_faults.ts";
import { BucketError } from "./bucket_error.ts";
import type { Patience } from "./bucket_types.ts";
import { type BodyLength, bodyLengthOf, type ResponseHead, ResponseReader } from "./response_reader.ts";
import { StoreLine, type Transfer } from "./store_line.ts";

export const patienceDefault: Patience = {
  connectMs: 3000,
  idleMs: 6000,
  crowdedIdleMs: stallMs,
  silentMs: 5000,
  busyMs: 20_000,
  keepMs: 30_000,
  pauseMs: 100,
};

/** How many bytes are written at once, to notice whether an upload still moves. */
const chunkBytes = 256 * 1024;

/** The largest body that fills no line, in bytes. */
const smallBytesMax = 64 * 1024;

/** How many idle connections are kept. */
export const idleConnectionsMax = 16;

/** A request with its signature. */
export interface StoreRequest {
  readonly method: string;
  /** The path and the query, encoded. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | undefined;
  /** How long the answer may take after the body was sent, in milliseconds; as long as other bytes if absent. */
  readonly answerMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** An answer whose body has not been read. */
export interface StoreAnswer {
  readonly status: number;
  /** By their names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** The body, once. Reading fails if it ends early. */
  readonly body: AsyncGenerator<Uint8Array, void, void>;
  /** Ends the connection, unless the body was read. */
  close(): void;
}

/** The cause of a {@linkcode BucketError} if the store was silent for too long. */
export class StoreTimeoutError extends Error {}

/** Options of {@linkcode StoreConnection}. */
export interface StoreOptions {
  readonly patience: Patience;
  /** The certificates of an authority, in PEM, beside the public ones. */
  readonly authority?: string | undefined;
  /** Sends a request that changes nothing, to find out whether the store is alive. */
  readonly check: () => Promise<StoreAnswer>;
}

/** Sends requests to one store. */
export class StoreConnection {
  readonly #endpoint: URL;
  readonly #options: StoreOptions;
  readonly #line: StoreLine;
  #idle: OpenConnection[] = [];
  #isClosed = false;

  constructor(endpoint: URL, options: StoreOptions) {
    this.#endpoint = endpoint;
    this.#options = options;
    this.#line = new StoreLine(options.patience, async () => (await options.check()).close());
  }

  /** Ends the idle connections, and each other one after its answer. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#idle) connection.close();
  }

  /**
   * Sends a request, and waits for the head of the answer.
   *
   * @throws {BucketError} `unavailable` if there is no connection, or nothing moves for too long.
   */
  async send(request: StoreRequest): Promise<StoreAnswer> {
    const { signal } = request;
    signal?.throwIfAborted();
    const connection = this.#takeIdle() ?? await this.#open(signal);
    return await connection.send(request);
  }

  /** An idle connection that the store has not ended; `undefined` if there is none. */
  #takeIdle(): OpenConnection | undefined {
    for (;;) {
      const connection = this.#idle.pop();
      if (!connection?.isClosed) return connection;
    }
  }

  #keep(connection: OpenConnection): void {
    this.#idle = this.#idle.filter(({ isClosed }) => !isClosed);
    if (this.#isClosed || this.#idle.length === idleConnectionsMax) connection.close();
    else this.#idle.push(connection);
  }

  async #open(signal: AbortSignal | undefined): Promise<OpenConnection> {
    const { authority, patience: { connectMs, idleMs, keepMs } } = this.#options;
    const { protocol, hostname: host, port } = this.#endpoint;
    const isEncrypted = protocol === "https:";
    const hostname = host.replace(/^\[(.*)\]$/, "$1");
    const timeout = new AbortController();
    const timer = new Timer((error) => timeout.abort(error), (overdueMs) => this.#line.graceMs(overdueMs));
    timer.start(connectMs, "no connection within");
    const signals = AbortSignal.any([timeout.signal, ...signal === undefined ? [] : [signal]]);
    try {
      const address = { host: hostname, port: Number(port) || (isEncrypted ? 443 : 80) };
      const tcp = await connectTcp({ ...address, signal: signals });
      tcp.setNoDelay(true);
      const stream = isEncrypted ? await encrypt(tcp, { hostname, authority, signal: signals }) : tcp;
      const connection = new OpenConnection(stream, {
        idleMs,
        keepMs,
        endpoint: this.#endpoint,
        line: this.#line,
        onIdle: () => this.#keep(connection),
      });
      return connection;
    } catch (cause) {
      signal?.throwIfAborted();
      throw failureOf(cause, this.#endpoint);
    } finally {
      timer.stop();
    }
  }
}

/** Encrypts a connection, unless `signal` ends that. */
async function encrypt(
  tcp: Deno.TcpConn,
  { hostname, authority, signal }: {
    readonly hostname: string;
    readonly authority: string | undefined;
    readonly signal: AbortSignal;
  },
): Promise<Deno.TlsConn> {
  const caCerts = authority === undefined ? [] : [authority];
  const stream = await Deno.startTls(tcp, { hostname, caCerts });
  const aborted = new Promise<never>((_, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason));
  });
  try {
    signal.throwIfAborted();
    await Promise.race([stream.handshake(), aborted]);
    return stream;
  } catch (error) {
    stream.close();
    throw error;
  }
}

/** Settings of {@linkcode OpenConnection}. */
interface ConnectionOptions {
  /** How long a transfer may make no progress, in milliseconds. */
  readonly idleMs: number;
  /** For how long the connection waits for another request, in milliseconds. */
  readonly keepMs: number;
  /** Called when the connection can be used for another request. */
  readonly onIdle: () => void;
  /** The URL of the store, for error messages. */
  readonly endpoint: URL;
  readonly line: StoreLine;
}

/** One connection, which carries one request at a time. */
class OpenConnection {
  readonly #stream: Deno.Conn;
  readonly #options: ConnectionOptions;
  readonly #reader: ResponseReader;
  readonly #timer = new Timer(
    (error) => this.close(this.#failure(error)),
    (overdueMs) => this.#isIdle ? 0 : this.#options.line.graceMs(overdueMs, this.#transfer),
  );
  /** The large body that is being sent and not answered yet, or that is being received. */
  #transfer: Transfer | undefined;
  /** The head of the next answer. It ends without one when the store ends the connection. */
  #head: Promise<ResponseHead | undefined>;
  #isIdle = false;
  #isClosed = false;
  /** Why the connection was closed here. */
  #reason: unknown;

  /** Takes over a stream. */
  constructor(stream: Deno.Conn, options: ConnectionOptions) {
    this.#stream = stream;
    this.#options = options;
    this.#reader = new ResponseReader(stream);
    this.#head = this.#readHead();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Ends the connection. The request on it fails with `reason`. */
  close(reason?: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#reason = reason;
    this.#timer.stop();
    this.#endTransfer();
    this.#stream.close();
  }

  /** Sends a request, and waits for the head of the answer. */
  async send(request: StoreRequest): Promise<StoreAnswer> {
    const { method, signal, answerMs = this.#options.idleMs } = request;
    this.#isIdle = false;
    const stop = () => this.close(signal?.reason);
    signal?.addEventListener("abort", stop);
    let [isSent, isAnswered, isFinished] = [false, false, false];
    const finish = (isReusable: boolean) => {
      if (isFinished) return;
      isFinished = true;
      signal?.removeEventListener("abort", stop);
      // A store that refuses an upload may not read the rest of it. Bytes after the answer would be taken for the
      // answer to the next request.
      if (isReusable && isSent && !this.#reader.hasReceived) this.#rest();
      else this.close();
    };
    const uploadBytes = request.body?.length ?? 0;
    if (uploadBytes > smallBytesMax) this.#beginTransfer({ uploadBytes });
    const sent = this.#write(request).then(() => {
      isSent = true;
      if (!isAnswered) this.#timer.start(answerMs, "no answer within");
    });
    // The answer tells why the store reads no further, or the connection ends.
    sent.catch(() => {});
    try {
      const head = await this.#head;
      isAnswered = true;
      this.#timer.pause();
      this.#endTransfer();
      if (head === undefined) throw new Error("it has closed the connection");
      const { status, headers } = head;
      const length = bodyLengthOf(head, method);
      if (length === 0) finish(head.isLasting);
      const isReusable = head.isLasting && length !== "untilClose";
      const body = this.#readBody(length, (isWhole) => finish(isWhole && isReusable));
      return { status, headers, body, close: () => finish(false) };
    } catch (error) {
      finish(false);
      throw this.#reason ?? this.#failure(error);
    }
  }

  async #write({ method, target, headers, body }: StoreRequest): Promise<void> {
    const fields = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    const head = Buffer.from(`${method} ${target} HTTP/1.1\r\n${fields.join("")}\r\n`, "latin1");
    for (const piece of [head, ...piecesOf(body)]) {
      for (let written = 0; written < piece.length;) {
        this.#expectMove();
        written += await this.#stream.write(piece.subarray(written));
        this.#noteProgress();
      }
    }
  }

  async *#readBody(length: BodyLength, finish: (isWhole: boolean) => void): AsyncGenerator<Uint8Array, void, void> {
    // The connection may already have another request, whose timeout must go on.
    if (length === 0) return;
    const pieces = this.#reader.readBody(length);
    // The reader of the body may stop after its last byte.
    let left = typeof length === "number" ? length : Infinity;
    if (typeof length === "number" && length > smallBytesMax) this.#beginTransfer({ uploadBytes: 0 });
    try {
      for (;;) {
        // It may also take its time between two chunks.
        this.#expectMove();
        const next = await pieces.next();
        this.#timer.pause();
        if (next.done) break;
        this.#noteProgress();
        left -= next.value.length;
        yield next.value;
      }
      left = 0;
    } catch (error) {
      throw this.#reason ?? this.#failure(error);
    } finally {
      finish(left === 0);
    }
  }

  #failure(cause: unknown): Error {
    return failureOf(cause, this.#options.endpoint);
  }

  #expectMove(): void {
    this.#timer.start(this.#options.idleMs, "no data was transferred for");
  }

  #beginTransfer(transfer: Transfer): void {
    if (this.#isClosed) return;
    this.#transfer = transfer;
    this.#options.line.begin(transfer);
  }

  #noteProgress(): void {
    if (this.#transfer !== undefined) this.#options.line.noteProgress();
  }

  #endTransfer(): void {
    if (this.#transfer !== undefined) this.#options.line.end(this.#transfer);
    this.#transfer = undefined;
  }

  /** Waits for another request. */
  #rest(): void {
    this.#endTransfer();
    this.#head = this.#readHead();
    this.#isIdle = true;
    const { keepMs, onIdle } = this.#options;
    this.#timer.start(keepMs, "no request for");
    onIdle();
  }

  #readHead(): Promise<ResponseHead | undefined> {
    const head = this.#reader.readHead();
    // The store has closed the connection, or sends bytes that answer no request.
    const end = () => {
      if (this.#isIdle) this.close();
    };
    head.then(end, end);
    return head;
  }
}

/** The error for a broken connection to a store. A missing permission is for the caller. */
function failureOf(cause: unknown, { host }: URL): Error {
  if (cause instanceof Deno.errors.NotCapable) return cause;
  const fault = findCertificateFault(cause);
  if (fault !== undefined) {
    const text = `The certificate of the store at ${host} is not valid: ${fault}`;
    return new BucketError("failed", text, { cause });
  }
  const text = `The store at ${host} does not answer: ${connectionReason(cause)}`;
  return new BucketError("unavailable", text, { cause });
}

function* piecesOf(body: Uint8Array = new Uint8Array(0)): Generator<Uint8Array> {
  for (let start = 0; start < body.length; start += chunkBytes) {
    yield body.subarray(start, start + chunkBytes);
  }
}

/** Calls a function with an error, unless it is started again, paused or stopped in time. */
class Timer {
  readonly #onLate: (error: StoreTimeoutError) => void;
  readonly #graceMs: (overdueMs: number) => number;
  /** The error message without the time at its end. */
  #reason = "";
  /** The timeout, and the grace that was added to it, in milliseconds. */
  #limitMs = 0;
  #addedMs = 0;
  /** When to call the function, as `performance.now()` has it. */
  #at = Infinity;
  /** Is set again only when it fires, or would fire too late: each answer starts the timer several times. */
  #timer: ReturnType<typeof setTimeout> | undefined;
  #firesAt = Infinity;
  #isStopped = false;

  /** `graceMs` returns how much longer to wait when the time is over. */
  constructor(onLate: (error: StoreTimeoutError) => void, graceMs: (overdueMs: number) => number) {
    this.#onLate = onLate;
    this.#graceMs = graceMs;
  }

  start(milliseconds: number, reason: string): void {
    if (this.#isStopped) return;
    this.#at = performance.now() + milliseconds;
    this.#reason = reason;
    this.#limitMs = milliseconds;
    this.#addedMs = 0;
    if (this.#firesAt > this.#at) this.#set(milliseconds);
  }

  pause(): void {
    this.#at = Infinity;
  }

  /** Pauses for good. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  #set(milliseconds: number): void {
    clearTimeout(this.#timer);
    this.#firesAt = performance.now() + milliseconds;
    this.#timer = setTimeout(() => this.#handle(), milliseconds);
  }

  #handle(): void {
    this.#firesAt = Infinity;
    const left = this.#at - performance.now();
    if (left === Infinity) return;
    if (left > 0) return this.#set(Math.ceil(left));
    const graceMs = this.#graceMs(-left);
    if (graceMs > 0) {
      this.#addedMs = graceMs - left;
      return this.#set(Math.ceil(graceMs));
    }
    const seconds = this.#limitMs / 1000 + Math.round(this.#addedMs / 1000);
    this.#onLate(new StoreTimeoutError(`${this.#reason} ${seconds} s`));
  }
}
