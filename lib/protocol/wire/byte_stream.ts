import { Buffer } from "node:buffer";
import { Duplex } from "node:stream";
import { writeAll } from "../../runtime/write_all.ts";

/** A stream of bytes in both directions, such as a `Deno.Conn`. */
export interface ByteStream {
  /**
   * How many bytes have arrived, if `read` returns them only later. TLS holds back a record of up to 16 KiB until it is
   * complete, which can take longer than a timeout.
   */
  readonly bytesArrived?: number | undefined;
  /** Reads some bytes into `buffer`, and returns how many, or `null` at the end. */
  read(buffer: Uint8Array): Promise<number | null>;
  /** The same as {@linkcode readChunk}, for a stream that can do this without a copy. */
  readChunk?(buffer: Uint8Array): Promise<Uint8Array | null>;
  /** Writes some of the bytes, at least one, and returns how many. */
  write(bytes: Uint8Array): Promise<number>;
  /** Closes the stream for reading and writing. Pending reads and writes fail. */
  close(): void;
  /** Closes the stream for writing only (half-close): the other side reads the end, and this side can still read. */
  closeWrite?(): Promise<void>;
}

/**
 * Reads some bytes, or `null` at the end. They are in `buffer`, or in memory of their own that the caller may keep.
 */
export function readChunk(stream: ByteStream, buffer: Uint8Array): Promise<Uint8Array | null> {
  return stream.readChunk?.(buffer) ??
    stream.read(buffer).then((count) => count === null ? null : buffer.subarray(0, count));
}

/** The connection is closed or broken. Data that was not sent or received yet is lost. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
}

/** The connection has stalled: data was expected, but none was transferred for too long (`stall.ts`). */
export class StalledError extends ConnectionError {
  constructor(stallMs: number) {
    super(`no data was transferred for ${Math.round(stallMs) / 1000} s`);
  }
}

/** The largest write, in bytes. Large bodies are written in chunks, which shows that the connection has not stalled. */
const writeBytesMax = 64 * 1024;

/** Adapts a Node socket to {@linkcode ByteStream}. Keeps the bytes of at most one read in memory. */
export class SocketStream implements ByteStream {
  readonly #socket: Duplex;
  /** Received bytes that did not fit into the buffer of the last read. */
  #rest: Uint8Array | undefined;
  #ended = false;
  #failure: Error | undefined;
  /** Resumes the pending read: bytes have arrived, or the stream has ended or failed. */
  #wake: () => void = () => {};

  /** Takes over the socket, and closes it. */
  constructor(socket: Duplex) {
    this.#socket = socket;
    socket.on("readable", () => {
      this.onReadable();
      this.#wake();
    });
    socket.on("end", () => {
      this.#ended = true;
      this.#wake();
    });
    socket.on("error", (error) => this.#fail(error));
    socket.on("close", () => this.#fail(new ConnectionError("the connection is closed")));
  }

  async read(buffer: Uint8Array): Promise<number | null> {
    const bytes = await this.readChunk();
    if (bytes === null) return null;
    const count = Math.min(bytes.length, buffer.length);
    buffer.set(bytes.subarray(0, count));
    if (count < bytes.length) this.#rest = bytes.subarray(count);
    return count;
  }

  async readChunk(): Promise<Uint8Array | null> {
    for (;;) {
      const bytes = this.#rest ?? this.take();
      this.#rest = undefined;
      if (bytes !== undefined) return bytes;
      if (this.#ended) return null;
      if (this.#failure !== undefined) throw this.#failure;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  async write(bytes: Uint8Array): Promise<number> {
    const piece = bytes.subarray(0, writeBytesMax);
    await new Promise<void>((resolve, reject) => {
      this.#socket.write(piece, (error) => error ? reject(error) : resolve());
    });
    return piece.length;
  }

  closeWrite(): Promise<void> {
    return new Promise((resolve, reject) => {
      const fail = () => reject(new ConnectionError("the connection is closed"));
      if (this.#socket.destroyed) return fail();
      this.#socket.once("close", fail);
      this.#socket.end(() => {
        this.#socket.off("close", fail);
        resolve();
      });
    });
  }

  close(): void {
    this.#socket.destroy();
    this.#fail(new ConnectionError("the connection is closed"));
  }

  /** Called when bytes have arrived, even if no read is pending. */
  protected onReadable(): void {}

  /** Returns the bytes received since the last call, or `undefined` if there are none. */
  protected take(): Uint8Array | undefined {
    if (this.#failure !== undefined) return undefined;
    const bytes: Buffer | null = this.#socket.read();
    if (bytes === null || bytes.length === 0) return undefined;
    // Not a `Buffer`, whose `slice` does not copy.
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#wake();
  }
}

/** The most bytes of one read: a few TLS records. */
const readBytesMax = 64 * 1024;

/** How long `destroyGently` waits for the other side to close the connection, in milliseconds. */
const lingerMs = 1000;

/**
 * Adapts a {@linkcode ByteStream} to a Node stream, for `node:tls`. The caller may already have read the first bytes of
 * the stream, and passes them on.
 */
export class ByteDuplex extends Duplex {
  /** How many bytes were read from the stream. */
  bytesArrived = 0;
  /** The first of these bytes. It shows which protocol the other side uses. */
  firstByte: number | undefined;
  readonly #stream: ByteStream;
  /** Bytes that were read from the stream before this object was made, until they are read here. */
  #begun: Uint8Array | undefined;
  /** The memory for all reads, after `reuseBuffer`. */
  #buffer: Buffer | undefined;
  #isHeld = false;
  /** Whether Node has asked for data while reading was paused by `hold`. */
  #isReadDue = false;
  #lingers = false;
  #reading: Promise<void> = Promise.resolve();
  /** Settled when all queued bytes have been written. */
  #drained: PromiseWithResolvers<void> | undefined;

  /** Takes over the stream, and closes it. `begun` has the bytes that were already read from the stream. */
  constructor(stream: ByteStream, begun?: Uint8Array) {
    super({ allowHalfOpen: true });
    this.#stream = stream;
    // Without a listener, an error would stop the process. Users of this class listen to `close` instead.
    this.on("error", () => {});
    this.#begun = begun;
  }

  /** Resolves when the stream below has accepted all written bytes. Rejects if the connection is closed before. */
  drained(): Promise<void> {
    if (this.destroyed) return Promise.reject(new ConnectionError("the connection is closed"));
    if (this.writableLength === 0) return Promise.resolve();
    this.#drained ??= Promise.withResolvers();
    return this.#drained.promise;
  }

  /**
   * Closes the connection when the other side has closed it, but after a second at most. If a socket is closed while
   * received bytes are unread, the system resets the connection, and bytes that are still being sent are lost.
   */
  destroyGently(): void {
    this.#lingers = true;
    this.destroy();
  }

  /** Reads into the same memory again and again. Only for a consumer that copies the bytes at once, as TLS does. */
  reuseBuffer(): void {
    this.#buffer = Buffer.alloc(readBytesMax);
  }

  /** Pauses reading until `release` is called. In Deno, `node:tls` ignores backpressure: it reads all the time. */
  hold(): void {
    this.#isHeld = true;
  }

  /** Resumes reading after `hold`. */
  release(): void {
    this.#isHeld = false;
    if (!this.#isReadDue) return;
    this.#isReadDue = false;
    this._read();
  }

  override _read(): void {
    if (this.#isHeld) {
      this.#isReadDue = true;
      return;
    }
    this.#reading = this.#read().then((bytes) => {
      this.push(bytes);
    }, (error) => {
      this.destroy(error);
    });
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    writeAll(this.#stream, chunk).then(() => {
      done();
      // More writes are queued.
      if (this.writableLength > 0) return;
      this.#drained?.resolve();
      this.#drained = undefined;
    }, done);
  }

  override _final(done: (error?: Error | null) => void): void {
    (this.#stream.closeWrite?.() ?? Promise.resolve()).then(() => done(), done);
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (this.#lingers && error === null) void this.#linger();
    else this.#close();
    this.#drained?.reject(error ?? new ConnectionError("the connection is closed"));
    done(error);
  }

  async #read(): Promise<Buffer | null> {
    const begun = this.#begun;
    this.#begun = undefined;
    if (begun !== undefined) return Buffer.from(begun);
    // Bytes of the last read may still wait for the consumer.
    const buffer = (this.readableLength === 0 && this.#buffer) || Buffer.alloc(readBytesMax);
    const count = await this.#stream.read(buffer);
    if (count === null) return null;
    this.firstByte ??= buffer[0];
    this.bytesArrived += count;
    return buffer.subarray(0, count);
  }

  /** Reads until the other side closes the connection, then closes it here. Never rejects: an error also ends it. */
  async #linger(): Promise<void> {
    const timer = setTimeout(() => this.#close(), lingerMs);
    try {
      await this.#stream.closeWrite?.();
      await this.#reading;
      const buffer = new Uint8Array(readBytesMax);
      while (await this.#stream.read(buffer) !== null);
    } catch {
      // The other side has reset the connection, or the timer has closed it.
    }
    clearTimeout(timer);
    this.#close();
  }

  /** Closes the stream below, which may already be closed. */
  #close(): void {
    try {
      this.#stream.close();
    } catch (error) {
      if (!(error instanceof Deno.errors.BadResource)) throw error;
    }
  }
}
