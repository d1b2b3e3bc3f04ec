/**
 * Connections with HTTP/2. Their requests get the same handlers, timeouts and logs as those of `../connection.ts`.
 *
 * 1. `pipe.ts` passes the bytes to `Deno.serve`, which speaks the protocol.
 * 2. `budget.ts` decides when a stream is answered, `stream.ts` answers it, and `priority.ts` orders the bytes.
 * 3. An idle connection gets GOAWAY; that of a browser also with a stream of events: the next click must not use it.
 *    Chromium gets none: it drops some of the requests that it begins in that moment, but repeats all after a plain close.
 *    Firefox does the opposite.
 * 4. A stalled upload fails alone. `Deno.serve` cannot reset a stalled download. So its connection is closed once it has
 *    no healthy stream. An earlier GOAWAY would break those for clients that answer it with their own, as Node.js does.
 * 5. Uploads share their progress: curl sends the bodies of its streams one after the other. They also share a
 *    window for flow control, so none stalls while the server does not read one of them.
 * 6. A client sends frames while it receives. After the end of the process, the system would answer these with a reset,
 *    and drop the rest of a download. So a server that stops waits until the client has acknowledged its GOAWAY.
 */
import type { Socket } from "node:net";
import { StallDetector } from "../../../protocol/wire/stall.ts";
import type { ClientConnection, ConnectionContext, OpenRequest } from "../connection.ts";
import { idleMsAfter } from "../request.ts";
import { RequestLog } from "../request_log.ts";
import type { Budget, Share } from "./budget.ts";
import { Pipe } from "./pipe.ts";
import { Stream } from "./stream.ts";

/** A connection that has sent fewer bytes has left none in the system's buffers for long. */
const bufferedBytesMin = 64 * 1024;

const warningStart = "Deno.serve: request.signal aborts on successful responses";

/** One connection of a client. {@linkcode ClientConnection} describes its public members. */
export class Http2Connection implements ClientConnection {
  readonly requests: RequestLog;
  readonly #socket: Socket;
  readonly #context: ConnectionContext;
  readonly #budget: Budget;
  readonly #share: Share;
  readonly #pipe: Pipe;
  readonly #streams = new Set<Stream>();
  readonly #stall = new StallDetector();
  #quietSince = performance.now();
  #requestCount = 0;
  #idleMsMax: number;
  #isChromium = false;
  #isEnding = false;
  /** Whether it sends GOAWAY as soon as it has no stream. */
  #endsWhenIdle = false;
  /** Whether it counts as a download until the client has acknowledged that GOAWAY. */
  #isConfirming = false;
  readonly #openedAt = performance.now();

  /** @throws {Error} The error of the operating system if it has no port or file descriptor left. */
  constructor(socket: Socket, { context, budget }: { context: ConnectionContext; budget: Budget }) {
    // The socket closes after an error.
    socket.on("error", () => {});
    this.#pipe = new Pipe(socket, {
      budget,
      handle: (request, completed) => this.#take(request, completed),
      isUploading: () => this.#streams.values().some(({ canWait }) => !canWait),
    });
    this.#socket = socket;
    this.#context = context;
    this.#budget = budget;
    this.#share = budget.open();
    this.#idleMsMax = context.idle.idleMs;
    this.requests = new RequestLog(socket, context);
    // HTTP/2 cannot work on a half-open connection.
    socket.once("end", () => this.close());
    socket.once("close", () => {
      budget.close(this.#share);
      for (const stream of this.#streams) stream.cancel();
    });
  }

  get openRequests(): readonly OpenRequest[] {
    const begunAt = this.#openedAt;
    if (this.isUnused) return [{ kind: "expected", begunAt }];
    if (this.#isConfirming && !this.isBusy && !this.#socket.writableFinished) {
      return [{ kind: "download", begunAt, stalledMs: performance.now() - this.#quietSince }];
    }
    // A stream that waits for a stalled socket has stalled, too.
    return [...this.#streams].map(({ openRequest: one }) =>
      one.kind === "download" ? { ...one, stalledMs: Math.max(one.stalledMs, this.#stall.stalledMs) } : one
    );
  }

  get isUnused(): boolean {
    return this.#requestCount === 0;
  }

  get isBusy(): boolean {
    return this.#streams.size > 0;
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  get isFlushing(): boolean {
    // The downloads of a server that stops have had their time.
    if (this.isUnused || this.#isConfirming) return false;
    return !this.#socket.writableFinished && this.#streams.values().every(({ isReplying }) => isReplying);
  }

  idleMs(now: number): number {
    const isBrowser = this.#idleMsMax < this.#context.idle.idleMs;
    return this.#streams.values().every(({ isEndless }) => isEndless && isBrowser) ? now - this.#quietSince : 0;
  }

  isForgotten(now: number): boolean {
    return this.idleMs(now) > this.#idleMsMax;
  }

  start(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#endsWhenIdle = true;
    if (this.#isEnding || this.isUnused) return;
    this.#isEnding = true;
    if (this.#isChromium && !this.isBusy && this.isForgotten(performance.now())) this.#pipe.endSilently();
    else this.#pipe.end();
  }

  confirmDownloads(): void {
    if (!this.isBusy && this.#socket.bytesWritten < bufferedBytesMin) return;
    this.#isConfirming = this.#endsWhenIdle = true;
    if (!this.isBusy) this.end();
  }

  close(): void {
    this.#socket.destroy();
  }

  hasStalled(now: number, stallMs: number): boolean {
    const uploads = [...this.#streams].filter(({ canWait, isReplying }) => !canWait && !isReplying);
    const uploadBytes = uploads.reduce((sum, { newBytes }) => sum + newBytes / uploads.length, 0);
    const isHeldUp = uploads.some(({ isUnread }) => isUnread);
    const stalled = new Set(
      this.#streams.values().filter((one) => one.stalledMs(now, { uploadBytes, isHeldUp }) > stallMs),
    );
    for (const { request, isReplying } of stalled) {
      if (!isReplying) request.destroy();
    }
    const isStuck = (stream: Stream) =>
      (stalled.has(stream) && stream.isReplying) || stream.isEndless || this.#share.waiting.has(stream);
    if (stalled.size > 0 && this.#streams.values().every(isStuck)) {
      if (this.#isEnding) return true;
      this.end();
    }
    const moved = this.requests.countBytes();
    // After GOAWAY and the last byte, the client has `stallMs` to close, whatever it sends.
    const isWriting = this.#socket.writableLength > 0;
    const isOver = this.#isEnding && !this.isBusy && !isWriting;
    return this.#stall.look({ bytes: isOver ? 0 : moved, isDue: isOver || isWriting }, now) > stallMs;
  }

  #take(request: Request, completed: Promise<void>): Promise<Response> {
    const stream = new Stream(request, {
      socket: this.#socket,
      pipe: this.#pipe,
      budget: this.#budget,
      context: this.#context,
      completed,
      serial: this.#requestCount++,
    });
    this.#quietSince = performance.now();
    this.#idleMsMax = idleMsAfter(stream.request, this.#context.idle);
    this.#isChromium = stream.request.headers["user-agent"]?.includes("Chrome/") ?? false;
    this.#streams.add(stream);
    stream.ended.then((answered) => {
      this.#streams.delete(stream);
      this.#quietSince = performance.now();
      this.#budget.leave(this.#share, stream);
      this.requests.add(answered);
      if (this.#endsWhenIdle && !this.isBusy) this.end();
    });
    if (!this.#budget.enter(this.#share, stream)) {
      this.#context.traffic.refusals.note("requests");
      stream.refuse();
    } else if (this.#share.waiting.has(stream)) stream.watchForReset();
    return stream.response;
  }
}

let isMuted = false;

/**
 * Makes `console.warn` drop one warning of Deno, for the rest of the process.
 *
 * The file of `deno compile` ignores `--unstable-no-legacy-abort`, so its `Deno.serve` also aborts the signal of a
 * request that has succeeded, and prints a warning about that. It does not apply: by then, `completed` has told the
 * stream that its reply was sent (`stream.ts`).
 */
export function muteAbortWarning(): void {
  if (isMuted) return;
  isMuted = true;
  const { warn } = console;
  console.warn = (...values: unknown[]) => {
    const [first] = values;
    if (typeof first !== "string" || !first.startsWith(warningStart)) warn(...values);
  };
}
