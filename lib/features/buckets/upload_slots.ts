/**
 * Upload slots: limits the memory of uploads to buckets. Each upload has two parts in memory, so only a limited number
 * run at a time, and the others wait. The wait has no timeout: each running upload ends if its client or store stalls.
 */
import { MountError } from "../../files/problem.ts";
import { partBytesOf } from "../../protocol/internal_files/mount.ts";
import { type BodyWriter, StoreFullError, type WrittenBody } from "../../storage/store.ts";

/** How many bytes of large uploads to buckets a server has in memory. */
const uploadBytesMax = 128 * 1024 ** 2;

/** The space that a small upload takes, in bytes: each needs a connection, too. */
const smallUploadBytes = uploadBytesMax / 16;

/** How many bytes all spools of a server have at most. */
const spooledBytesMax = 1024 ** 3;

const tooManyUploads = "Too many files are being uploaded to buckets; try again";

/** Options of {@linkcode UploadSlots.take}. */
export interface TakeOptions {
  /** Runs while the upload waits. */
  readonly meanwhile?: (isWaiting: () => boolean) => Promise<void>;
}

/** An upload that waits for its turn. */
interface Waiting {
  readonly bytes: number;
  readonly start: () => void;
}

/** The space for the uploads of one server. */
export class UploadSlots {
  #free = uploadBytesMax;
  readonly #waiting = new Set<Waiting>();

  /**
   * Waits until there is space for an upload of `size` bytes. Returns a function to call at its end.
   *
   * @throws What `meanwhile` throws.
   */
  async take(size = Infinity, { meanwhile }: TakeOptions = {}): Promise<() => void> {
    const parts = 2 * partBytesOf(Number.isFinite(size) ? size : 0);
    const bytes = Math.min(Math.max(smallUploadBytes, Math.min(size, parts)), uploadBytesMax);
    const { promise, resolve } = Promise.withResolvers<void>();
    const upload = { bytes, start: resolve };
    const end = () => {
      if (!this.#waiting.delete(upload)) this.#free += bytes;
      // A smaller one may have waited behind it.
      this.#startNext();
    };
    this.#waiting.add(upload);
    this.#startNext();
    try {
      await meanwhile?.(() => this.#waiting.has(upload));
      await promise;
      return end;
    } catch (error) {
      end();
      throw error;
    }
  }

  /** Starts the uploads that have waited for the longest time. */
  #startNext(): void {
    for (const upload of this.#waiting) {
      if (upload.bytes > this.#free) return;
      this.#free -= upload.bytes;
      this.#waiting.delete(upload);
      upload.start();
    }
  }
}

/** The disk space for the spools of one server. */
export class SpoolSpace {
  freeBytes = spooledBytesMax;

  /** `createBody` starts a temporary file. */
  constructor(readonly createBody: () => BodyWriter) {}
}

/**
 * The body of one upload. If it waits for a slot, and shares its connection, its first bytes are read ahead into a
 * temporary file.
 *
 * The streams of an HTTP/2 connection share one window for flow control. The unread bytes of waiting uploads would fill
 * it. The running uploads would then get no more bytes, and never give up their slots.
 */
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
