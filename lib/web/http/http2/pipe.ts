/**
 * The pipe between a client's TLS socket and `Deno.serve`, which speaks HTTP/2. (`node:http2` of Deno 2.9 uses freed
 * memory.) So the handshake, the certificates and the limits of connections are those of HTTP/1.1.
 *
 * Each connection has a `Deno.serve` of its own, on loopback, because only its shutdown sends GOAWAY. It answers only
 * this pipe.
 */
import { connect, type Socket } from "node:net";
import { logger } from "../../../runtime/log.ts";
import type { Budget, Claim } from "./budget.ts";
import { type Piece, SendOrder } from "./priority.ts";

/** The address of the inner servers. */
export const innerIp = "127.0.0.1";

/** How many bytes of replies may be on their way to the client's socket. */
const unsentBytesMax = 64 * 1024;

/** Space for the heads of their frames, so that one read gets all. */
const framingBytes = 4096;

/**
 * The inner server keeps the last chunk of a reply outside the budget until the client's flow control lets it pass. So
 * a connection that holds back more than `bytesMax` gets small chunks.
 */
const heldBack = { bytesMax: 256 * 1024, chunkBytes: 16 * 1024 };

/**
 * If the inner server is silent for so many turns of the event loop, and one more for each connection, its bytes wait
 * for flow control, or were cancelled.
 */
const settleTurns = 3;

/**
 * `Deno.serve` ends a connection if it reads over 20 cancelled requests at once, as after a hiccup of the line. So it
 * gets a burst of requests in slices, one in each turn of the event loop. More bytes at once are an upload.
 */
const burst = { sliceBytes: 512, bytesMax: 16_000 };

const log = logger("http");

/** Answers a request. `completed` settles when the inner server no longer needs the response. */
export type StreamHandler = (request: Request, completed: Promise<void>) => Promise<Response>;

/** The connection of a pipe. */
export interface PipeOptions {
  readonly budget: Budget;
  readonly handle: StreamHandler;
  readonly isUploading: () => boolean;
}

/** The pipe of one connection. */
export class Pipe {
  readonly #client: Socket;
  readonly #inner: Socket;
  readonly #budget: Budget;
  readonly #isUploading: () => boolean;
  readonly #server: Deno.HttpServer<Deno.NetAddr>;
  /** The bytes of replies that the inner server has got, and not passed on. */
  #innerBytes = 0;
  /** Further such bytes, which wait for flow control, or were cancelled. */
  #heldBytes = 0;
  readonly #waiting = new Map<Claim, Piece & { readonly stream: Claim; readonly resolve: () => void }>();
  readonly #order = new SendOrder();
  #silentTurns = 0;
  #isWriting = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** @throws {Error} The error of the operating system if it cannot listen. */
  constructor(client: Socket, { budget, handle, isUploading }: PipeOptions) {
    this.#isUploading = isUploading;
    this.#budget = budget;
    this.#client = client;
    this.#server = Deno.serve({
      hostname: innerIp,
      port: 0,
      automaticCompression: false,
      onListen: () => {},
      onError: (error) => {
        log.debug(() => `A stream has failed: ${String(error)}`);
        return new Response(null, { status: 500 });
      },
    }, (request, info) => {
      const { hostname, port } = info.remoteAddr;
      const isOwn = !inner.destroyed && hostname === inner.localAddress && port === inner.localPort;
      return isOwn ? handle(request, info.completed) : new Response(null, { status: 403 });
    });
    this.#server.finished.catch((error) => {
      log.debug(() => `An HTTP/2 connection has failed: ${String(error)}`);
      client.destroy();
    });
    // One buffer for all reads: new ones would pile up as garbage while many connections are busy.
    const buffer = new Uint8Array(unsentBytesMax + framingBytes);
    const callback = (length: number) => {
      this.#heldBytes = Math.max(0, this.#heldBytes - Math.max(0, length - this.#innerBytes));
      this.#innerBytes = Math.max(0, this.#innerBytes - length);
      this.#silentTurns = 0;
      this.#isWriting = true;
      client.write(buffer.subarray(0, length), () => {
        this.#isWriting = false;
        inner.resume();
        this.#admit();
      });
      // Pauses the inner socket.
      return false;
    };
    const { port } = this.#server.addr;
    const inner: Socket = this.#inner = connect({ host: innerIp, port, noDelay: true, onread: { buffer, callback } });
    client.on("data", (chunk: Uint8Array) => this.#forward(chunk));
    inner.on("drain", () => client.resume());
    // The socket closes after an error.
    inner.on("error", () => {});
    // Reads on until the client closes. Otherwise the system would reset the connection, and drop the last bytes.
    inner.once("close", () => client.end().resume());
    client.once("close", () => {
      inner.destroy();
      this.end();
      clearTimeout(this.#timer);
    });
  }

  /**
   * The most bytes for {@linkcode reserve}. Usually one chunk fills the pipe, so the first stream has the line alone.
   */
  get chunkBytes(): number {
    return this.#heldBytes + this.#innerBytes > heldBack.bytesMax ? heldBack.chunkBytes : unsentBytesMax;
  }

  /**
   * Waits until the inner server may get so many bytes of a reply. For a slow client, it would otherwise buffer 400 KiB
   * of each stream, and send all streams at once. A stream whose client takes no bytes asks for no more.
   */
  reserve(stream: Claim, { bytes, isLarge }: Pick<Piece, "bytes" | "isLarge">): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.set(stream, { rank: stream.rank, serial: stream.serial, bytes, isLarge, stream, resolve });
      this.#admit();
    });
  }

  /** Ends the wait of a stream. A cancelled one would otherwise keep its chunk in memory. */
  endWait(stream: Claim): void {
    this.#waiting.get(stream)?.resolve();
    this.#waiting.delete(stream);
  }

  /** Sends GOAWAY: the client finishes its streams, and opens another connection for new ones. */
  end(): void {
    this.#server.shutdown().catch((error) => log.debug(() => `Cannot end an HTTP/2 connection: ${String(error)}`));
  }

  /** Ends the connection without GOAWAY, unless a reply is still in the pipe. No further request is carried out. */
  endSilently(): void {
    if (this.#isWriting || this.#innerBytes + this.#heldBytes > 0) this.end();
    else this.#inner.destroy();
  }

  /** Passes bytes of the client to the inner server. */
  #forward(chunk: Uint8Array): void {
    const inner = this.#inner;
    if (inner.destroyed) return;
    const length = chunk.length > burst.bytesMax || this.#isUploading() ? chunk.length : burst.sliceBytes;
    if (!inner.write(chunk.subarray(0, length))) this.#client.pause();
    if (chunk.length <= length) return;
    this.#client.pause().unshift(chunk.subarray(length));
    // On a busy machine, one timer can expire before Deno has polled its sockets. Two slices would then arrive together.
    setTimeout(() => setTimeout(() => inner.writableNeedDrain || this.#client.resume(), 1), 1);
  }

  #admit(): void {
    if (this.#isWriting || this.#client.destroyed) return;
    while (this.#innerBytes < unsentBytesMax) {
      const piece = this.#order.take(this.#waiting.values());
      if (piece === undefined) return;
      this.#innerBytes += piece.bytes;
      this.endWait(piece.stream);
    }
    if (this.#waiting.size > 0) this.#settleSoon();
  }

  #settleSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      if (++this.#silentTurns >= settleTurns + this.#budget.connections) {
        this.#heldBytes += this.#innerBytes;
        this.#innerBytes = this.#silentTurns = 0;
      }
      this.#admit();
    }, 1);
  }
}
