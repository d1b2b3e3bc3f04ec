/**
 * A client that can break the protocol: it sends raw bytes, reads only when told to, and can stop at any
 * point. It decodes answers, and reads every body to its end.
 */
import { clearTimeout, setTimeout } from "node:timers";
import type { ClientAnswer } from "../../lib/protocol/requests.ts";
import { type ByteStream, FrameConnection } from "../../lib/protocol/wire/connection.ts";
import { encodeFrame, type JsonObject } from "../../lib/protocol/wire/frame.ts";
import { greet } from "../../lib/protocol/wire/handshake.ts";
import { decodeAnswer } from "../../lib/protocol/wire/messages.ts";
import { open } from "../../lib/protocol/wire/opening.ts";
import type { Secret } from "../../lib/protocol/wire/secret.ts";
import { parseAddress } from "../../lib/ring/address.ts";

/** The largest body that a test reads, in bytes. */
const bodyBytesMax = 64 * 1024 * 1024;

/** How long a test waits for an answer, in milliseconds. */
const answerTimeoutMs = 60_000;

/** A reply: the object of a frame, and the body after it. */
export interface Reply {
  readonly value: JsonObject;
  readonly body: Uint8Array;
}

/** One connection to a server. */
export class Wire implements Disposable {
  readonly #conn: ByteStream;
  readonly #connection: FrameConnection;

  private constructor(conn: ByteStream) {
    this.#conn = conn;
    this.#connection = new FrameConnection(conn);
  }

  /** Opens a connection. With a `secret`, it also encrypts it, and performs the handshake. */
  static async connect(address: string, secret?: Secret): Promise<Wire> {
    const target = parseAddress(address);
    if (target === undefined) throw new Error(`${address} is no address`);
    const { signal } = new AbortController();
    const { stream, party } = await open({ ...target, party: secret && { secret, id: "" }, signal });
    const wire = new Wire(stream);
    try {
      if (party !== undefined) {
        await greet(wire.#connection, party);
        // The test writes to the socket directly, not through the connection's queue.
        await wire.#connection.flush();
      }
    } catch (error) {
      wire.close();
      throw error;
    }
    return wire;
  }

  /** Sends raw bytes. */
  async sendBytes(...pieces: readonly Uint8Array[]): Promise<void> {
    for (const piece of pieces) {
      for (let sent = 0; sent < piece.length;) {
        sent += await this.#conn.write(piece.subarray(sent));
      }
    }
  }

  /** Sends any object as a frame, and the bytes after it. */
  async send(message: object, ...after: readonly Uint8Array[]): Promise<void> {
    await this.sendBytes(encodeFrame(message), ...after);
  }

  /** The next frame with its body, or `undefined` when the server has closed the connection. */
  async receive(): Promise<Reply | undefined> {
    const timer = setTimeout(() => this.close(), answerTimeoutMs);
    try {
      const received = await this.#connection.receive();
      if (received === undefined) return undefined;
      return { value: received.value, body: await this.#connection.readBody(bodyBytesMax) };
    } finally {
      clearTimeout(timer);
    }
  }

  /** The next answer to a client; fails if the server has closed the connection. */
  async answer(): Promise<ClientAnswer & { readonly body: Uint8Array }> {
    const reply = await this.receive();
    if (reply === undefined) throw new Error("The server closed the connection without an answer");
    const answer = decodeAnswer(reply.value, "size" in reply.value ? reply.body.length : undefined);
    return { ...answer, body: reply.body };
  }

  /** Sends a request and returns its answer. */
  async ask(message: object, ...after: readonly Uint8Array[]): Promise<ClientAnswer & { readonly body: Uint8Array }> {
    await this.send(message, ...after);
    return await this.answer();
  }

  /** Puts a file, and returns the answer. */
  put(item: string, body: Uint8Array): Promise<ClientAnswer> {
    return this.ask({ type: "PUT", item, size: body.length }, body);
  }

  /** Reads and ignores everything until the server has closed the connection, in whatever way. */
  async untilClosed(): Promise<void> {
    try {
      while (await this.receive() !== undefined);
    } catch {
      // A reset connection and an incomplete frame count as closed, too.
    }
  }

  /** Closes the sending half of the connection. The server can still answer. */
  async end(): Promise<void> {
    await this.#conn.closeWrite?.();
  }

  close(): void {
    this.#connection.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
