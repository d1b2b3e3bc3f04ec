/**
 * One request over HTTP/2, and its reply.
 *
 * A large body goes to `Deno.serve` as a stream of chunks. It would take a whole body at once, and keep it outside
 * the budget for as long as the client does not read.
 */
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { StallDetector } from "../../../protocol/wire/stall.ts";
import { type ConnectionContext, type OpenRequest, replyOfService } from "../connection.ts";
import { discard } from "../discard.ts";
import { failureReply, type PreparedReply, prepareReply, releaseReply, type Reply } from "../reply.ts";
import type { AnsweredRequest } from "../request_log.ts";
import type { Budget, Claim } from "./budget.ts";
import type { Pipe } from "./pipe.ts";
import { isLargeDownload, rankOf } from "./priority.ts";
import { StreamRequest } from "./stream_request.ts";

/** How long a refusal waits for the end of its upload. curl 7.88 drops a reply that comes earlier. */
const refusalDelay = { msMax: 2000, silenceMs: 500 };

const encoder = new TextEncoder();

/** The connection of a stream. */
export interface StreamOptions {
  readonly socket: Socket;
  readonly pipe: Pipe;
  readonly budget: Budget;
  readonly context: ConnectionContext;
  readonly serial: number;
  /** Settles when `Deno.serve` no longer needs the response. */
  readonly completed: Promise<void>;
}

/** A stream of a client. */
export class Stream implements Claim {
  readonly request: StreamRequest;
  readonly canWait: boolean;
  readonly rank: number;
  readonly serial: number;
  readonly response: Promise<Response>;
  /** Resolves when the handler has returned, and the reply was sent or cancelled. */
  readonly ended: Promise<AnsweredRequest>;
  readonly #options: StreamOptions;
  readonly #source: Request;
  /** Resolves when the stream has its turn, or with the reply that refuses it. */
  readonly #turn = Promise.withResolvers<Reply | undefined>();
  /** Resolves with whether the whole reply was sent. */
  readonly #sent = Promise.withResolvers<boolean>();
  readonly #stall = new StallDetector();
  readonly #begunAt = performance.now();
  #reply: Reply | undefined;
  #pieces: AsyncGenerator<Uint8Array> | undefined;
  /** Absent until the reply begins. */
  #status: number | undefined;
  /** The output of a body without an end of its own. */
  #output: PassThrough | undefined;
  #isCancelled = false;
  /** Whether the client has to take bytes before the reply can go on. */
  #isBlocked = false;
  #replyBytes = 0;
  /** The bytes in both directions at the last check. */
  #checkedBytes = 0;

  constructor(request: Request, options: StreamOptions) {
    this.#options = options;
    this.request = new StreamRequest(request, options);
    this.canWait = request.body === null;
    this.rank = rankOf(`${this.request.headers.priority ?? ""}`);
    this.serial = options.serial;
    this.#source = request;
    if (!this.canWait) this.watchForReset();
    options.completed.then(() => this.#sent.resolve(true), () => this.cancel());
    this.response = this.#respond();
    this.ended = this.#end();
  }

  get openRequest(): OpenRequest {
    const [begunAt, { stalledMs }] = [this.#begunAt, this.#stall];
    const isDownload = this.request.method === "GET" || this.isReplying;
    return isDownload ? { kind: "download", begunAt, stalledMs } : { kind: "other", begunAt };
  }

  /** Whether its reply lasts as long as the client listens. */
  get isEndless(): boolean {
    return this.#output?.writable === true;
  }

  /** Whether its reply has begun. */
  get isReplying(): boolean {
    return this.#status !== undefined;
  }

  /** Whether more of the request's body may come, and the handler does not ask for it now. */
  get isUnread(): boolean {
    const { complete, destroyed, isAwaited } = this.request;
    return !complete && !destroyed && !isAwaited;
  }

  /** Cancels the stream when its client does. Only for streams that last: it would add a tenth to a small reply's cost. */
  watchForReset(): void {
    this.#source.signal.onabort = () => queueMicrotask(() => this.cancel());
  }

  /** Calls the handler. */
  start(): void {
    this.#turn.resolve(undefined);
  }

  /** Answers without the handler, and without a body that would need space in the budget. */
  refuse(): void {
    this.#turn.resolve({ status: 503 });
  }

  /** Ends all that the stream still does, as when its client has gone. */
  cancel(): void {
    this.#isCancelled = true;
    this.refuse();
    this.#options.pipe.endWait(this);
    if (!this.canWait) this.request.destroy();
    this.#sent.resolve(false);
  }

  /** How many bytes were transferred in both directions since the last call of {@linkcode stalledMs}. */
  get newBytes(): number {
    return this.request.receivedBytes + this.#replyBytes - this.#checkedBytes;
  }

  /**
   * For how long the client has made no progress, in milliseconds. Call this at regular intervals. An upload makes at
   * least the progress of `uploadBytes`, the mean of all on its connection. It cannot stall while the server
   * `isHeldUp` with one of them.
   */
  stalledMs(
    now: number,
    { uploadBytes, isHeldUp }: { readonly uploadBytes: number; readonly isHeldUp: boolean },
  ): number {
    const { newBytes, request: { isAwaited } } = this;
    this.#checkedBytes += newBytes;
    const bytes = Math.max(newBytes, isAwaited ? uploadBytes : 0);
    return this.#stall.look({ bytes, isDue: this.#isBlocked || (isAwaited && !isHeldUp) }, now);
  }

  async #respond(): Promise<Response> {
    this.#reply = await this.#turn.promise ?? this.request.problem ?? await this.#handle();
    if (this.#isCancelled) return new Response(null, { status: 503 });
    try {
      return await this.#responseOf(this.#reply);
    } catch (error) {
      // A header field has characters that are not allowed.
      return await this.#responseOf(failureReply(this.request, error));
    }
  }

  async #handle(): Promise<Reply> {
    await this.request.findBody();
    if (this.#isCancelled || this.request.destroyed) return { status: 400, detail: "The body has not arrived" };
    const reply = await replyOfService(this.#options.context, this.request);
    const isUnread = "detail" in reply && !this.canWait && !this.request.complete;
    if (isUnread) await new Promise<void>((resolve) => discard(this.request, resolve, refusalDelay));
    return reply;
  }

  async #responseOf(reply: Reply): Promise<Response> {
    const { status, fields, body } = prepareReply(this.request, reply, this.#options.context.fields);
    const isWhole = body instanceof Uint8Array && body.length <= this.#options.pipe.chunkBytes;
    if (isWhole) await this.#options.pipe.reserve(this, { bytes: body.length, isLarge: false });
    else this.#pieces = body && this.#piecesOf(body, reply.headers);
    if (this.#isCancelled) return new Response(null, { status: 503 });
    if (this.#pieces !== undefined) this.watchForReset();
    // `Response` copies the bytes, which are never in shared memory.
    const content = isWhole ? body as Uint8Array<ArrayBuffer> : this.#pieces && ReadableStream.from(this.#pieces);
    const response = new Response(content, { status });
    // `Response` would copy and sort the fields of a `Headers`.
    for (let i = 0; i < fields.length; i += 2) response.headers.append(fields[i] ?? "", fields[i + 1] ?? "");
    this.#status = status;
    if (isWhole) [this.#replyBytes, this.#isBlocked] = [body.length, true];
    return response;
  }

  async *#piecesOf(
    body: NonNullable<PreparedReply["body"]>,
    headers: Reply["headers"] = {},
  ): AsyncGenerator<Uint8Array> {
    const { "Content-Type": type = "", "Content-Length": length = 0 } = headers;
    try {
      for await (const chunk of this.#chunksOf(body)) {
        const bytes = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
        const isLarge = isLargeDownload(type, Math.max(Number(length), this.#replyBytes + bytes.length));
        for (let start = 0; start < bytes.length;) {
          const piece = bytes.subarray(start, start + this.#options.pipe.chunkBytes);
          start += piece.length;
          if (!this.#isCancelled) await this.#options.pipe.reserve(this, { bytes: piece.length, isLarge });
          if (this.#isCancelled) throw new Error("The stream was cancelled");
          this.#replyBytes += piece.length;
          this.#isBlocked = true;
          // A copy: the memory of a chunk is used again, and a slice would keep its whole body in memory.
          yield new Uint8Array(piece);
          this.#isBlocked = false;
        }
      }
    } catch (error) {
      // Logs an unexpected error. The stream is reset, so the client cannot take a part for the whole body.
      if (!this.#isCancelled && this.#output === undefined) failureReply(this.request, error);
      throw error;
    } finally {
      this.#isBlocked = true;
    }
  }

  #chunksOf(body: NonNullable<PreparedReply["body"]>): AsyncIterable<Uint8Array | string> | readonly Uint8Array[] {
    if (typeof body !== "function") return body instanceof Uint8Array ? [body] : body;
    if (this.#isCancelled) return [];
    body(this.#output = new PassThrough());
    return this.#output;
  }

  async #end(): Promise<AnsweredRequest> {
    const begunAt = this.#begunAt;
    const [isComplete] = await Promise.all([this.#sent.promise, this.response]);
    this.cancel();
    this.#output?.destroy();
    if (this.#reply !== undefined) releaseReply(this.#reply);
    // A busy `Deno.serve` keeps this stream for some more time, which must not keep its body.
    await this.#pieces?.return(undefined).catch((error) => failureReply(this.request, error));
    this.#reply = this.#pieces = undefined;
    const { method, url, headers, httpVersion: version } = this.request;
    return { method, url, headers, version, status: this.#status, replyBytes: this.#replyBytes, begunAt, isComplete };
  }
}
