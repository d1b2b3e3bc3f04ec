/**
 * Spools the uploads that wait for a slot (`upload_slots.ts`) to the disk, if they share their connection.
 *
 * The streams of an HTTP/2 connection share one window for flow control. The unread bytes of waiting uploads would fill
 * it. The running uploads would then get no more bytes, and never give up their slots.
 */
import { MountError } from "../../files/problem.ts";
import { type BodyWriter, StoreFullError, type WrittenBody } from "../../storage/store.ts";

/** How many bytes all spools of a server have at most. */
const spooledBytesMax = 1024 ** 3;

const tooManyUploads = "Too many files are being uploaded to buckets; try again";

/** The disk space for the spools of one server. */
export class SpoolSpace {
  freeBytes = spooledBytesMax;

  /** `createBody` starts a temporary file. */
  constructor(readonly createBody: () => BodyWriter) {}
}

/** The body of one upload, whose first bytes may be read ahead into a temporary file. */
export class Spool implements AsyncDisposable {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #space: SpoolSpace;
  #file: { readonly writer: BodyWriter; readonly reader: WrittenBody } | undefined;
  #size = 0;

  constructor(source: AsyncIterable<Uint8Array>, space: SpoolSpace) {
    this.#source = source[Symbol.asyncIterator]();
    this.#space = space;
  }

  /**
   * Reads the body into the file until it ends, or the upload no longer waits.
   *
   * @throws {MountError} If there is no disk space for it. And what the source throws.
   */
  async fill(isWaiting: () => boolean): Promise<void> {
    try {
      while (isWaiting()) {
        const { done, value: chunk } = await this.#source.next();
        if (done) return;
        if (chunk.length > this.#space.freeBytes) throw new MountError(tooManyUploads);
        this.#space.freeBytes -= chunk.length;
        this.#size += chunk.length;
        await this.#openWriter().write(chunk);
      }
    } catch (cause) {
      throw cause instanceof StoreFullError ? new MountError(tooManyUploads, { cause }) : cause;
    }
  }

  /** Yields the whole body. Removes the file as soon as it is read. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    for (let offset = 0; offset < this.#size;) {
      const chunk = await this.#file?.reader.read(offset);
      if (!chunk?.length) throw new Error("The temporary file of an upload has ended early; upload the file again");
      offset += chunk.length;
      yield chunk;
    }
    await this.#removeFile();
    yield* { [Symbol.asyncIterator]: () => this.#source };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#removeFile();
    await this.#source.return?.();
  }

  #openWriter(): BodyWriter {
    if (this.#file === undefined) {
      const writer = this.#space.createBody();
      this.#file = { writer, reader: writer.openWritten() };
    }
    return this.#file.writer;
  }

  async #removeFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    this.#space.freeBytes += this.#size;
    this.#size = 0;
    file?.reader.close();
    await file?.writer.abort();
  }
}
