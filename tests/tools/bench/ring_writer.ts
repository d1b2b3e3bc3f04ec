/** Sends pipelined PUTs over the ring protocol: a minimal client, which only writes and reads frames. */
import { FrameConnection } from "../../../lib/protocol/wire/connection.ts";
import { encodeFrame } from "../../../lib/protocol/wire/frame.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { connectToServer } from "../../../lib/protocol/wire/ways.ts";
import type { Address } from "../../../lib/ring/address.ts";
import type { BatchWriter } from "./pipeline.ts";
import { secretText } from "./real_ring.ts";

const connectMsMax = 30_000;

const encoder = new TextEncoder();

export interface RingWriterOptions {
  readonly bodyBytes: number;
  /** The number of copies that each write must have. */
  readonly copies: number;
}

/** Writes batches of PUTs. */
export class RingWriter implements BatchWriter {
  static #next = 0;
  readonly #connection: FrameConnection;
  readonly #options: RingWriterOptions;
  readonly #rest: string;

  private constructor(connection: FrameConnection, options: RingWriterOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#rest = "x".repeat(options.bodyBytes - 12);
  }

  /** Connects to the server at `address`. */
  static async connect(address: Address, options: RingWriterOptions): Promise<RingWriter> {
    const { connection } = await connectToServer(address, {
      party: { secret: new Secret(secretText), id: "" },
      signal: AbortSignal.timeout(connectMsMax),
      relays: [],
      frame: (stream) => new FrameConnection(stream),
    });
    return new RingWriter(connection, options);
  }

  async write(count: number): Promise<void> {
    const { bodyBytes, copies } = this.#options;
    const frames = Array.from({ length: count }, () => {
      const number = RingWriter.#next++;
      const head = encodeFrame({ type: "PUT", item: `put-${number % 1000}`, size: bodyBytes });
      const body = encoder.encode(`${number}`.padStart(12, "0") + this.#rest);
      return [head, body];
    });
    await this.#connection.send(...frames.flat());
    for (let left = count; left > 0; left--) {
      const answer = await this.#connection.receive();
      if (answer?.value.copies === copies) continue;
      throw new Error(`A server has answered ${JSON.stringify(answer)}`);
    }
  }

  close(): void {
    this.#connection.close();
  }
}
