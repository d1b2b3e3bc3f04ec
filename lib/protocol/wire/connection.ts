/**
 * A connection that carries frames and bodies, for servers and clients alike.
 *
 * The caller pulls one frame at a time. So a fast sender is slowed down by backpressure, and does not fill this side's
 * memory. Frames to send are queued ({@linkcode SendQueue}). If a read or a write fails, or after `close()`, all
 * pending operations end.
 *
 * A connection that stalls is closed (`stall.ts`). There are no other timeouts here: the caller sets a timer and calls
 * `close()`.
 */
import { setImmediate } from "node:timers";
import { assert } from "../../ring/assert.ts";
export { ConnectionError, StalledError } from "./byte_stream.ts";
export type { ByteStream } from "./byte_stream.ts";
import { messageOf } from "../../runtime/errors.ts";
import { giveWay } from "../../runtime/turn.ts";
import { type ByteStream, ConnectionError, readChunk, StalledError } from "./byte_stream.ts";
import { frameBytesMax, FrameDecoder, type FrameEvent, type JsonObject, sendQueueBytesMax } from "./frame.ts";
import { ProgressReporter, reportsPerTimeout } from "./progress.ts";
import { ProtocolError } from "./protocol_error.ts";
import { type Route, type StallOptions, StallTimer } from "./stall.ts";

/** Encodes a message. The returned bytes may not be changed afterwards. */
export type Encode = () => readonly Uint8Array[];

/** The most bytes that one read takes from the stream. */
const readBytesMax = 64 * 1024;

/** After so many received bytes, a connection gives way to visitors. Single requests and CHECKs seldom wait. */
const turnBytes = 32 * 1024;

/** A received frame. If it has a `size`, a body of `size` raw bytes follows it. */
export interface Received {
  readonly value: JsonObject;
  readonly size: number | undefined;
}

/** Frames and bodies, on a stream of bytes. */
export class FrameConnection {
  readonly #stream: ByteStream;
  readonly #queue: SendQueue;
  readonly #stallTimer: StallTimer;
  readonly #reporter = new ProgressReporter(this);
  #expectsProgress = false;
  readonly #decoder = new FrameDecoder();
  /** The memory for received bytes. Reused once the decoder has consumed them. */
  readonly #buffer = new Uint8Array(readBytesMax);
  #receiving = false;
  #isReading = false;
  /** The number of received bytes at which this connection gives way next. */
  #turnEndBytes = turnBytes;
  /** When bytes were last received, in milliseconds of `performance.now()`. */
  #receivedAt = performance.now();
  /** The size of the body that follows the last frame; `undefined` if there is none, or all of it was received. */
  #bodySize: number | undefined;
  /** Whether the other side has ended the stream. */
  #ended = false;
  #bytesReceived = 0;
  #closed = false;
  #failure: ConnectionError | undefined;

  /** Takes over the stream, and closes it. With `stallMs`, the connection is also closed when it stalls. */
  constructor(stream: ByteStream, { stallMs = Infinity, onStall }: StallOptions = {}) {
    this.#stream = stream;
    const fail = (error: ConnectionError) => this.#fail(error);
    this.#stallTimer = new StallTimer(this, stallMs, (stalledMs) => {
      onStall?.();
      fail(new StalledError(stalledMs));
    });
    this.#queue = new SendQueue({ stream, stallTimer: this.#stallTimer }, fail);
  }

  /** Whether the connection is closed, by `close()` or by a failure. */
  get closed(): boolean {
    return this.#closed;
  }

  /** Whether the caller waits for the rest of a frame or body that has arrived in part. */
  get isMidway(): boolean {
    return this.#isReading && (this.#bodySize !== undefined || !this.#decoder.idle);
  }

  /** Whether a write is pending, because the stream has not accepted all of its bytes yet. */
  get isWriting(): boolean {
    return this.#queue.isWriting;
  }

  /** For how long nothing has been sent or received, in milliseconds. */
  get idleMs(): number {
    const now = performance.now();
    return Math.min(now - this.#receivedAt, this.#queue.idleMs(now));
  }

  /** Bytes received so far, bodies and incomplete TLS records included. */
  get bytesReceived(): number {
    return this.#stream.bytesArrived ?? this.#bytesReceived;
  }

  /** How many bytes the stream has accepted so far, bodies included. */
  get bytesWritten(): number {
    return this.#queue.bytesWritten;
  }

  /**
   * The timeout for a stalled connection, in milliseconds: how long no data may be transferred while some is expected.
   */
  set stallMs(milliseconds: number) {
    this.#stallTimer.stallMs = milliseconds;
  }

  /** The route that this connection shares with others. It stalls later while they make progress. */
  set route(route: Route | undefined) {
    this.#stallTimer.route = route;
  }

  /**
   * Starts a timeout for an answer. The next frame ends it. The connection is closed if no data arrives for `answerMs`,
   * or by default for `stallMs`.
   */
  expectAnswer(answerMs?: number): void {
    if (!this.#closed) this.#stallTimer.expectAnswer(answerMs);
  }

  /**
   * Returns the field with which a frame asks for progress reports on its body (`progress.ts`). From now on,
   * {@linkcode receive} handles the reports, and does not return them.
   */
  askForProgress(): { readonly progressMs: number } {
    this.#expectsProgress = true;
    return { progressMs: Math.ceil(this.#stallTimer.stallMs / reportsPerTimeout) };
  }

  /** Returns the result of `work`, and sends progress reports meanwhile if the other side has asked for them. */
  reportProgressDuring<Result>(work: Promise<Result>): Promise<Result> {
    return this.#reporter.during(work);
  }

  /** Ends the timeout for an answer. */
  noteAnswer(): void {
    this.#stallTimer.noteAnswer();
  }

  /**
   * Receives the next frame, of at most `bytesMax` bytes. Returns `undefined` if the other side has ended the stream,
   * or `close()` was called. If the last frame has a body, receive or skip all of it before the next call.
   *
   * @throws {ProtocolError} if the frame is invalid or incomplete. Later calls throw the same error. The connection
   * stays open, so an error message can be sent.
   * @throws {ConnectionError} if the connection has failed.
   */
  async receive(bytesMax = frameBytesMax): Promise<Received | undefined> {
    if (this.#closed && this.#failure === undefined) return undefined;
    assert(this.#bodySize === undefined, "receive() was called before the last body was received");
    let event = await this.#nextEvent(bytesMax);
    while (this.#expectsProgress && event?.type === "frame" && event.value.type === "PROGRESS") {
      if (event.size !== undefined) throw new ProtocolError(400, "PROGRESS has no body");
      this.#stallTimer.noteProgress({ isReceiving: event.value.receiving === true });
      event = await this.#nextEvent(bytesMax);
    }
    if (event === undefined) return undefined;
    assert(event.type === "frame", `expected a frame, but the decoder returned "${event.type}"`);
    const { value, size } = event;
    this.#bodySize = size;
    this.#reporter.noteFrame(value, { hasBody: size !== undefined });
    this.noteAnswer();
    if (size === 0) await this.skipBody();
    return { value, size };
  }

  /**
   * Receives the body of the last frame in chunks, which the caller may keep. If the caller stops early, it can receive
   * the rest with another call, or skip the rest with {@linkcode skipBody}.
   *
   * @throws {ProtocolError} if the other side ends the stream before the end of the body.
   * @throws {ConnectionError} if the connection is closed or has failed.
   */
  async *body(): AsyncGenerator<Uint8Array, void, void> {
    for (let bytes; (bytes = await this.#nextOfBody()) !== undefined;) {
      // The next read overwrites the buffer.
      yield bytes.buffer === this.#buffer.buffer ? bytes.slice() : bytes;
    }
  }

  /**
   * Receives the whole body of the last frame, which the caller may keep. It is empty if the frame has no body.
   *
   * @throws {ProtocolError} 413 if the body has more than `bytesMax` bytes; otherwise the errors of {@linkcode body}.
   */
  async readBody(bytesMax: number): Promise<Uint8Array> {
    const size = this.#bodySize ?? 0;
    if (size > bytesMax) {
      throw new ProtocolError(413, `Cannot receive a body of ${size} bytes: it may have at most ${bytesMax}`);
    }
    const body = new Uint8Array(size);
    let filled = 0;
    for (let bytes; (bytes = await this.#nextOfBody()) !== undefined;) {
      body.set(bytes, filled);
      filled += bytes.length;
    }
    return body;
  }

  /** Receives and discards the rest of a body, if there is one. Throws the same errors as {@linkcode body}. */
  async skipBody(): Promise<void> {
    while (await this.#nextOfBody() !== undefined);
  }

  /**
   * Queues bytes, which may not be changed afterwards. Frames that are queued in the same turn of the event loop are
   * written together. The promise resolves when the queue has space for more: at once, unless the other side is slow.
   * The caller may ignore the promise, as a rejection does not count as unhandled. If more than `sendQueueBytesMax`
   * bytes are queued, the connection is closed.
   *
   * @throws {ConnectionError} if the connection is closed or has failed.
   */
  send(...pieces: Uint8Array[]): Promise<void> {
    return this.#queue.send(pieces);
  }

  /** Sends a message that can wait: it is encoded and queued with the next `send`, or after {@linkcode laterMs}. */
  sendLater(encode: Encode): void {
    this.#queue.sendLater(encode);
  }

  /**
   * Queues a body of `size` bytes. Its chunks are read only as fast as the other side receives them. Frames that are
   * sent later wait until the end of the body. Resolves when the whole body is written.
   *
   * If `chunks` fails, or does not have exactly `size` bytes, the connection is closed: the protocol has no other way
   * to tell the other side that a body is incomplete.
   *
   * @throws {ConnectionError} if the connection is closed or has failed. If `chunks` has failed, `cause` is its error.
   */
  sendBody(size: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#queue.sendBody(size, chunks);
  }

  /**
   * Resolves when the whole queue has been written.
   *
   * @throws {ConnectionError} if the connection is closed or has failed.
   */
  flush(): Promise<void> {
    return this.#queue.flush();
  }

  /**
   * Writes the whole queue, and then closes the connection for writing only (half-close). This side can still receive.
   *
   * @throws {ConnectionError} if the connection is closed or has failed.
   */
  async closeWrite(): Promise<void> {
    await this.flush();
    try {
      await this.#stream.closeWrite?.();
    } catch (cause) {
      throw this.#failed("Cannot end a connection", cause);
    }
  }

  /**
   * Reads and discards the bytes that the other side still sends, until it ends the stream, or at most `bytesMax`
   * bytes. Call it before `close()`: if a socket is closed while received bytes are unread, the system resets the
   * connection, and the other side may lose the last answer.
   */
  async drain(bytesMax: number): Promise<void> {
    let bytes = 0;
    while (!this.#closed && bytes < bytesMax) {
      const count = await this.#stream.read(this.#buffer).catch(() => null);
      if (count === null) return;
      bytes += count;
    }
  }

  /** Closes the connection and discards the queue. Further calls have no effect. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stallTimer.stop();
    this.#reporter.stop();
    this.#queue.fail(new ConnectionError("Cannot send: the connection is closed"));
    this.#stream.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #nextOfBody(): Promise<Uint8Array | undefined> {
    if (this.#bodySize === undefined) return undefined;
    const event = await this.#nextEvent();
    if (event === undefined) {
      throw new ConnectionError("Cannot receive a body: the connection is closed");
    }
    if (event.type === "data") return event.bytes;
    assert(event.type === "end", `expected a body, but the decoder returned "${event.type}"`);
    this.#bodySize = undefined;
    this.#reporter.endBody();
    return undefined;
  }

  /** The next event of the decoder, or `undefined` at the end of the stream. */
  async #nextEvent(bytesMax = frameBytesMax): Promise<FrameEvent | undefined> {
    assert(!this.#receiving, "two callers receive from one connection at the same time");
    this.#receiving = true;
    try {
      while (!this.#closed) {
        const event = this.#decoder.next(bytesMax);
        if (event !== undefined || this.#ended) return event;
        if (this.#bytesReceived < this.#turnEndBytes) await this.#read();
        else {
          this.#turnEndBytes = this.#bytesReceived + turnBytes;
          await giveWay();
        }
      }
    } finally {
      this.#receiving = false;
    }
    if (this.#failure !== undefined) throw this.#failure;
    return undefined;
  }

  async #read(): Promise<void> {
    let bytes: Uint8Array | null;
    this.#isReading = true;
    this.#reporter.noteRead();
    this.#stallTimer.start();
    try {
      bytes = await readChunk(this.#stream, this.#buffer);
    } catch (cause) {
      // `close()` also makes the pending read fail. This is no failure of the connection.
      if (!this.#closed) this.#failed("Cannot receive", cause);
      return;
    } finally {
      this.#isReading = false;
    }
    if (bytes !== null) {
      this.#receivedAt = performance.now();
      this.#bytesReceived += bytes.length;
      this.#decoder.push(bytes);
      return;
    }
    this.#ended = true;
    if (!this.#closed) this.#decoder.end();
  }

  #failed(what: string, cause: unknown): ConnectionError {
    const error = new ConnectionError(`${what}: ${messageOf(cause)}`, { cause });
    this.#fail(error);
    return error;
  }

  #fail(error: ConnectionError): void {
    if (this.#closed) return;
    this.#failure = error;
    this.#queue.fail(error);
    this.close();
  }
}

/** The high-water mark of the send queue, in bytes. While it has more, the promises of `send` do not resolve. */
export const sendHighWaterBytes = 256 * 1024;

/** The longest delay of a message that can wait, in milliseconds: far less than any timeout (`hopTimeoutMs`). */
export const laterMs = 100;

/** A connection counts as busy for this long after it has sent something, in milliseconds. */
const busyMs = 1;

/** The longest time for which frames are gathered into one write, in milliseconds, even if the turn takes longer. */
export const gatherMs = 0.2;

/** The largest write of gathered frames, in bytes. A FORWARD message with its body fits into one write. */
const writeBytesMax = 128 * 1024;

/** The other side receives too slowly: the send queue is full, and the connection was closed. */
export class SendQueueFullError extends ConnectionError {}

interface BodyItem {
  readonly size: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  readonly sent: PromiseWithResolvers<void>;
}

type Item = Uint8Array | BodyItem;

const done = Promise.resolve();

/**
 * The send queue of a connection: frames and streamed bodies, in order.
 *
 * One loop, the pump, writes the queue to the stream. It starts at the end of the event loop's turn, or after
 * `gatherMs` if the turn takes longer, and writes all frames that are queued by then at once. A body is an item of the
 * queue, like a frame: the pump reads a chunk, writes it, and reads the next. So a body is never in memory as a whole,
 * and later frames follow it.
 *
 * Messages that can wait are sent with the next message, or after `laterMs`, so they do not wake up the receiving
 * process by themselves. All of them are encoded at once, which takes a fraction of the time of encoding each at
 * another moment.
 *
 * The queue is bounded: above `sendHighWaterBytes`, the promise of `send` resolves only when there is space again.
 * Above `sendQueueBytesMax` the connection is closed.
 */
export class SendQueue {
  readonly #stream: ByteStream;
  readonly #stallTimer: StallTimer;
  readonly #onFailure: (error: ConnectionError) => void;
  #items: Item[] = [];
  /** The size of all queued frames in bytes, including those that are being written. */
  #bytes = 0;
  #bytesWritten = 0;
  #pumping = false;
  #isWriting = false;
  /** When the queue was emptied last, in milliseconds of `performance.now()`. */
  #pumpedAt = -Infinity;
  /** The turn of the event loop whose end the pump waits for. `end` stops waiting. */
  #turn: { readonly beganAt: number; readonly end: () => void } | undefined;
  /** The messages of `sendLater` that are not queued yet. */
  #waiting: Encode[] = [];
  #later: ReturnType<typeof setTimeout> | undefined;
  #failure: ConnectionError | undefined;

  /** Settled when the queue has shrunk to the high-water mark. */
  #hasSpace: PromiseWithResolvers<void> | undefined;
  /** Settled when the queue is empty. */
  #empty: PromiseWithResolvers<void> | undefined;
  /** Bodies that are queued or being written. */
  readonly #bodies = new Set<BodyItem>();

  /** `onFailure` is called once: when a write or the source of a body fails, or when the queue is full. */
  constructor(
    { stream, stallTimer }: { stream: ByteStream; stallTimer: StallTimer },
    onFailure: (error: ConnectionError) => void,
  ) {
    this.#stream = stream;
    this.#stallTimer = stallTimer;
    this.#onFailure = onFailure;
  }

  /** How many bytes the stream has accepted so far, bodies included. */
  get bytesWritten(): number {
    return this.#bytesWritten;
  }

  /** Whether a write is pending, because the stream has not accepted all of its bytes yet. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** How long ago the last write ended, at the time `now`, in milliseconds; 0 while there is something to write. */
  idleMs(now: number): number {
    return this.#pumping ? 0 : now - this.#pumpedAt;
  }

  /** Queues bytes, which may not be changed afterwards. Resolves when there is space for more. */
  send(pieces: readonly Uint8Array[]): Promise<void> {
    if (this.#failure !== undefined) return rejected(this.#failure);
    if (this.#waiting.length > 0) pieces = [...this.#takeWaiting(), ...pieces];
    let bytes = 0;
    for (const piece of pieces) bytes += piece.length;
    if (this.#bytes + bytes > sendQueueBytesMax) {
      const error = new SendQueueFullError(
        `Cannot send ${bytes} bytes: ${this.#bytes} bytes are already queued, ` +
          `and at most ${sendQueueBytesMax} may be`,
      );
      this.#break(error);
      return rejected(error);
    }
    this.#bytes += bytes;
    this.#items.push(...pieces);
    this.#start();
    if (this.#bytes <= sendHighWaterBytes) return done;
    this.#hasSpace ??= deferred();
    return this.#hasSpace.promise;
  }

  /** Queues a message with the next one, or after {@linkcode laterMs}. */
  sendLater(encode: Encode): void {
    if (this.#failure !== undefined) return;
    this.#waiting.push(encode);
    this.#later ??= setTimeout(() => void this.send([]), laterMs);
  }

  #takeWaiting(): readonly Uint8Array[] {
    const pieces = this.#waiting.flatMap((encode) => encode());
    this.#waiting = [];
    clearTimeout(this.#later);
    this.#later = undefined;
    return pieces;
  }

  /** Queues a body; resolves when it has been written. */
  sendBody(size: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#failure !== undefined) return rejected(this.#failure);
    const body = { size, chunks, sent: deferred() };
    this.#bodies.add(body);
    this.#items.push(body);
    this.#start();
    return body.sent.promise;
  }

  /** Resolves when the whole queue has been written. */
  flush(): Promise<void> {
    if (this.#failure !== undefined) return rejected(this.#failure);
    if (this.#waiting.length > 0) void this.send([]);
    if (!this.#pumping) return done;
    this.#empty ??= deferred();
    return this.#empty.promise;
  }

  /** Discards the queue, and rejects all pending promises. */
  fail(error: ConnectionError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    clearTimeout(this.#later);
    this.#waiting = [];
    this.#items = [];
    this.#bytes = 0;
    this.#hasSpace?.reject(error);
    this.#empty?.reject(error);
    for (const body of this.#bodies) body.sent.reject(error);
    this.#bodies.clear();
  }

  #break(error: ConnectionError): void {
    if (this.#failure !== undefined) return;
    this.fail(error);
    this.#onFailure(error);
  }

  #start(): void {
    if (this.#turn !== undefined && performance.now() - this.#turn.beganAt > gatherMs) {
      this.#turn.end();
    }
    if (this.#pumping) return;
    this.#pumping = true;
    // The pump never rejects: `#break` rejects the promises of the senders instead.
    void this.#pump();
  }

  async #pump(): Promise<void> {
    // Gathers all frames of this turn into one write, unless the connection is idle.
    const now = performance.now();
    if (now - this.#pumpedAt < busyMs) await this.#turnEnd(now);
    else await done;
    try {
      while (this.#items.length > 0) {
        const items = this.#items;
        this.#items = [];
        for (const item of gather(items)) {
          if (item instanceof Uint8Array) await this.#writeFrames(item);
          else await this.#writeBody(item);
          if (this.#failure !== undefined) return;
        }
      }
      this.#pumping = false;
      this.#pumpedAt = performance.now();
      this.#empty?.resolve();
      this.#empty = undefined;
    } catch (cause) {
      this.#break(
        cause instanceof ConnectionError ? cause : new ConnectionError(`Cannot send: ${messageOf(cause)}`, { cause }),
      );
    }
  }

  /** Resolves when the event loop has handled all events that are already pending, or when `#start` ends the wait. */
  async #turnEnd(beganAt: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#turn = { beganAt, end: resolve };
    setImmediate(resolve);
    await promise;
    this.#turn = undefined;
  }

  async #writeFrames(bytes: Uint8Array): Promise<void> {
    await this.#write(bytes);
    if (this.#failure !== undefined) return;
    this.#bytes -= bytes.length;
    if (this.#bytes > sendHighWaterBytes) return;
    this.#hasSpace?.resolve();
    this.#hasSpace = undefined;
  }

  async #writeBody(body: BodyItem): Promise<void> {
    let sent = 0;
    for await (const chunk of body.chunks) {
      if (this.#failure !== undefined) return;
      sent += chunk.length;
      if (sent > body.size) break;
      await this.#write(chunk);
      if (sent < body.size) await giveWay();
    }
    if (this.#failure !== undefined) return;
    if (sent !== body.size) {
      const amount = sent > body.size ? `${sent} or more` : `only ${sent}`;
      throw new ConnectionError(`Cannot send a body of ${body.size} bytes: its source has ${amount}`);
    }
    this.#bodies.delete(body);
    body.sent.resolve();
  }

  async #write(bytes: Uint8Array): Promise<void> {
    let written = 0;
    this.#isWriting = true;
    this.#stallTimer.start();
    while (written < bytes.length && this.#failure === undefined) {
      const count = await this.#stream.write(written === 0 ? bytes : bytes.subarray(written));
      written += count;
      this.#bytesWritten += count;
    }
    this.#isWriting = false;
  }
}

/** Joins adjacent frames into chunks of at most `writeBytesMax` bytes. Bodies stay as they are. */
function* gather(items: readonly Item[]): Generator<Item> {
  let pieces: Uint8Array[] = [];
  let bytes = 0;
  for (const item of items) {
    const fits = item instanceof Uint8Array && bytes + item.length <= writeBytesMax;
    if (!fits && pieces.length > 0) {
      yield join(pieces, bytes);
      pieces = [];
      bytes = 0;
    }
    if (item instanceof Uint8Array) {
      pieces.push(item);
      bytes += item.length;
    } else {
      yield item;
    }
  }
  if (pieces.length > 0) yield join(pieces, bytes);
}

function join(pieces: readonly Uint8Array[], bytes: number): Uint8Array {
  const [first] = pieces;
  if (first !== undefined && pieces.length === 1) return first;
  const joined = new Uint8Array(bytes);
  let offset = 0;
  for (const piece of pieces) {
    joined.set(piece, offset);
    offset += piece.length;
  }
  return joined;
}

/** A promise whose rejection does not count as unhandled. No error is lost: `receive()` throws the same one. */
function deferred(): PromiseWithResolvers<void> {
  const result = Promise.withResolvers<void>();
  result.promise.catch(() => {});
  return result;
}

function rejected(error: ConnectionError): Promise<void> {
  const { promise, reject } = deferred();
  reject(error);
  return promise;
}
