/** Compares an upload with stored bodies while it arrives, and writes nothing (`lib/files/stored_content.ts`). */
import { Buffer } from "node:buffer";
import { BodyDamagedError, type BodyReader, type Store } from "../../../storage/store.ts";

type ComparedStore = Pick<Store, "openBody" | "holdVersions" | "keepBody">;

/** A stored body, and how far it is compared. */
class Candidate {
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** The bytes that are read, and not compared yet. */
  #rest: Uint8Array = new Uint8Array();

  constructor(readonly sha256: string, readonly body: BodyReader) {
    this.#chunks = body.chunks()[Symbol.asyncIterator]();
  }

  /** Whether the next bytes of the body are these. A damaged body differs, so that the upload replaces it. */
  async continuesWith(bytes: Uint8Array): Promise<boolean> {
    for (let at = 0; at < bytes.length;) {
      if (this.#rest.length === 0) this.#rest = await this.#read();
      const part = this.#rest.subarray(0, bytes.length - at);
      if (part.length === 0 || Buffer.compare(part, bytes.subarray(at, at += part.length)) !== 0) return false;
      this.#rest = this.#rest.subarray(part.length);
    }
    return true;
  }

  async #read(): Promise<Uint8Array> {
    try {
      const next = await this.#chunks.next();
      return next.done ? new Uint8Array() : next.value;
    } catch (error) {
      if (error instanceof BodyDamagedError) return new Uint8Array();
      throw error;
    }
  }
}

/** The comparison of one upload. */
export class EqualBody implements AsyncDisposable {
  readonly #store: ComparedStore;
  readonly #upload: AsyncIterator<Uint8Array>;
  readonly #open = new DisposableStack();
  /** The candidates that begin with the first `#equalBytes` of the upload. */
  #candidates: readonly Candidate[] = [];
  #equalBytes = 0;
  /** The chunk of the upload that follows them. */
  #different: Uint8Array | undefined;

  constructor(store: ComparedStore, upload: AsyncIterable<Uint8Array>) {
    this.#store = store;
    this.#upload = upload[Symbol.asyncIterator]();
  }

  /**
   * Reads the upload until it differs from all bodies with these hashes. If it ends before, returns the hash of the equal
   * one, which then waits for its record like a body that was written.
   */
  async find(hashes: readonly string[]): Promise<string | undefined> {
    using held = new DisposableStack();
    held.defer(this.#store.holdVersions(hashes));
    this.#candidates = hashes.flatMap((sha256) => {
      const body = this.#store.openBody(sha256);
      return body === undefined ? [] : new Candidate(sha256, this.#open.adopt(body, () => body.close()));
    });
    if (this.#candidates.length === 0) return undefined;
    for (let next = await this.#upload.next(); !next.done; next = await this.#upload.next()) {
      const equal: Candidate[] = [];
      for (const one of this.#candidates) if (await one.continuesWith(next.value)) equal.push(one);
      if (equal.length === 0) return void (this.#different = next.value);
      this.#candidates = equal;
      this.#equalBytes += next.value.length;
    }
    return this.#candidates.find(({ sha256, body }) => body.size === this.#equalBytes && this.#store.keepBody(sha256))
      ?.sha256;
  }

  /** The whole upload, if {@linkcode find} has found none. The bytes that were equal come from a candidate. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    yield* this.#candidates[0]?.body.chunks({ start: 0, end: this.#equalBytes }) ?? [];
    // The upload may need the space of these bodies.
    this.#open.dispose();
    if (this.#different !== undefined) yield this.#different;
    for (let next = await this.#upload.next(); !next.done; next = await this.#upload.next()) yield next.value;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#open.dispose();
    await this.#upload.return?.();
  }
}
