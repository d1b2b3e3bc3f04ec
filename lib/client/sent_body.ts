/** Counts and hashes the body of a PUT while it is sent to a server. */
import { createHash } from "node:crypto";

/** One body, which can be sent once. */
export class SentBody {
  /** The error of the source, if it has failed. */
  failure: { readonly error: unknown } | undefined;
  readonly #source: AsyncIterable<Uint8Array>;
  readonly #hash = createHash("sha256");
  #taken = 0;

  /** `source` has to have `size` bytes; otherwise the upload fails. */
  constructor(readonly size: number, source: AsyncIterable<Uint8Array>) {
    if (typeof source !== "object" || !(Symbol.asyncIterator in Object(source) || Symbol.iterator in Object(source))) {
      throw new TypeError("body must be a Uint8Array, or an async iterable of them");
    }
    this.#source = source;
  }

  /** Whether all bytes have been passed to the connection. Before that, no server can have stored the file. */
  get complete(): boolean {
    return this.#taken === this.size;
  }

  /** The SHA-256 of all bytes, in hexadecimal digits. Call this once, at the end. */
  digest(): string {
    return this.#hash.digest("hex");
  }

  /** The chunks of the body, for the connection to send. Throws if the source does not have exactly `size` bytes. */
  async *chunks(): AsyncGenerator<Uint8Array, void, void> {
    try {
      for await (const chunk of this.#source) {
        if (this.#taken + chunk.length > this.size) {
          throw new RangeError(`it has more than ${this.size} bytes`);
        }
        this.#hash.update(chunk);
        this.#taken += chunk.length;
        yield chunk;
      }
      if (this.complete) return;
      throw new RangeError(`it has only ${this.#taken} of ${this.size} bytes`);
    } catch (error) {
      this.failure = { error };
      throw error;
    }
  }
}
