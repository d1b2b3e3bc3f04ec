/** A thin line between the servers of a process: all large bodies that travel between them share its rate equally. */
import { ConnectionError, FrameConnection } from "../../lib/protocol/wire/connection.ts";
import { inlineBytesMax } from "../../lib/ring/file_record.ts";
import { replaceMethod } from "../server/double.ts";

/** How many bytes of one body pass before it is the turn of the next. */
const packetBytes = 2500;

/** Slows the bodies down, and counts them, until it is disposed of. */
export class ThinLine implements Disposable {
  /** The bytes that have passed. */
  bytes = 0;
  /** The most bodies that were on the line at the same time. */
  bodiesMax = 0;
  readonly #replaced = new DisposableStack();
  readonly #bytesPerSecond: number;
  #bodies = 0;
  /** When the packets in the queue will have passed, in milliseconds of `performance.now()`. */
  #freeAt = 0;

  constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
    // Servers keep connections open for bodies, and have called `receive` on these before.
    const spared = new WeakSet<FrameConnection>();
    const carry = (chunks: AsyncIterable<Uint8Array>, connection: FrameConnection) => this.#carry(chunks, connection);
    this.#replaced.use(
      replaceMethod(
        FrameConnection.prototype,
        "receive",
        (receive) =>
          async function (this: FrameConnection, bytesMax) {
            const received = await receive.call(this, bytesMax);
            const { value, size = 0 } = received ?? {};
            if ((value?.type === "BODY" || value?.type === "FETCH") && size > inlineBytesMax) spared.delete(this);
            else spared.add(this);
            return received;
          },
      ),
    );
    this.#replaced.use(
      replaceMethod(FrameConnection.prototype, "body", (body) =>
        function (this: FrameConnection) {
          return spared.has(this) ? body.call(this) : carry(body.call(this), this);
        }),
    );
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
  }

  async *#carry(
    chunks: AsyncIterable<Uint8Array>,
    connection: FrameConnection,
  ): AsyncGenerator<Uint8Array, void, void> {
    this.bodiesMax = Math.max(this.bodiesMax, ++this.#bodies);
    try {
      for await (const chunk of chunks) {
        for (let start = 0; start < chunk.length; start += packetBytes) {
          if (connection.closed) throw new ConnectionError("the connection is closed");
          const packet = chunk.subarray(start, start + packetBytes);
          await this.#pass(packet.length);
          yield packet;
        }
      }
    } finally {
      this.#bodies--;
    }
  }

  async #pass(bytes: number): Promise<void> {
    if (this.#replaced.disposed) return;
    this.bytes += bytes;
    this.#freeAt = Math.max(this.#freeAt, performance.now()) + 1000 * bytes / this.#bytesPerSecond;
    await new Promise((resolve) => setTimeout(resolve, this.#freeAt - performance.now()));
  }
}
