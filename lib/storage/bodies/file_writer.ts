/**
 * Writes a new large body to a temporary file (`large_bodies.ts`), and computes its hash and its checksums on the way.
 */
import { createHash } from "node:crypto";
import { emptySha256 } from "../../ring/file_record.ts";
import { BlockSummer } from "./block_checksums.ts";
import { chunkBytesMax, type SpareChunks } from "../body.ts";
import { ifFound } from "../system/data_directory.ts";
import { diskError, fullError, isFull } from "../system/disk_error.ts";
import type { BodyWriter, NewBody, WrittenBody } from "../store.ts";
import { giveWay } from "../../runtime/turn.ts";

/**
 * How many bytes are written to a file before it is synced in the background ({@linkcode Flusher}). A larger
 * value brings no benefit.
 */
export const flushBytes = 8 * 1024 * 1024;

/** Options of {@linkcode FileWriter}. */
export interface FileWriterOptions extends NewBody {
  readonly path: string;
  /** Yields each time that a write to the disk should be tried (`Eviction.attempts`). */
  readonly attempts: (writer: FileWriter) => IteratorObject<void>;
  /** Renames the complete file to its hash. */
  readonly keep: (sha256: string, summer: BlockSummer) => Promise<void>;
  /** The memory in which bytes are gathered. Without it, they are written as they come. */
  readonly spareChunks: SpareChunks | undefined;
  readonly onClose: () => void;
  /** Called when a file with some bytes was removed, so that the disk has more space. */
  readonly onDiscard?: () => void;
  readonly openWritten: () => WrittenBody;
}

/**
 * Writes a large body. It gathers the bytes in a chunk first: each write wakes another thread, which costs more than
 * writing the 64 KiB that a connection delivers at a time.
 */
export class FileWriter implements BodyWriter {
  isInterrupted = false;
  isClosed = false;
  /** How many bytes are in the file. */
  writtenBytes = 0;
  readonly openWritten: () => WrittenBody;
  readonly #file: Deno.FsFile;
  readonly #options: FileWriterOptions;
  readonly #hash = createHash("sha256");
  readonly #summer = new BlockSummer();
  readonly #flusher: Flusher;
  /** The gathered bytes, which follow those in the file, and space for more. */
  #chunk: Uint8Array | undefined;
  #gatheredBytes = 0;
  #isKept = false;

  constructor(file: Deno.FsFile, options: FileWriterOptions) {
    this.openWritten = options.openWritten;
    this.#file = file;
    this.#options = options;
    this.#flusher = new Flusher(options.path);
  }

  /** How many more bytes the file will get; infinite if that is unknown. */
  get missingBytes(): number {
    return (this.#options.size ?? Infinity) - this.writtenBytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    const hasSpace = !this.isClosed && !this.#options.attempts(this).next().done;
    if (!hasSpace) throw this.#fail(fullError("write a body"));
    const chunk = this.#chunk ??= this.#options.spareChunks?.take();
    if (chunk === undefined) return await this.#writeAll(bytes);
    for (let rest = bytes; rest.length > 0;) {
      const fitting = rest.subarray(0, chunk.length - this.#gatheredBytes);
      chunk.set(fitting, this.#gatheredBytes);
      this.#gatheredBytes += fitting.length;
      rest = rest.subarray(fitting.length);
      if (this.#gatheredBytes === chunk.length) await this.#writeAll(chunk);
    }
  }

  /** A copy of the bytes from `offset` on, if they are not in the file yet. */
  gatheredFrom(offset: number): Uint8Array | undefined {
    if (offset < this.writtenBytes) return undefined;
    return this.#chunk?.slice(offset - this.writtenBytes, this.#gatheredBytes);
  }

  /** Closes the writer even if it throws. An `abort` after that does nothing. */
  async commit(): Promise<{ sha256: string; size: number }> {
    if (this.#chunk !== undefined) {
      await this.#writeAll(this.#chunk.subarray(0, this.#gatheredBytes));
      // Only a commit gives the chunk back: after an abort, a write may still use it.
      this.#options.spareChunks?.giveBack(this.#chunk);
      this.#chunk = undefined;
    }
    try {
      await this.#flusher.finish();
      await this.#file.sync();
      const sha256 = this.#hash.digest("hex");
      // If the body exists already, it is replaced by the same bytes.
      if (sha256 !== emptySha256) {
        await this.#withSpace(() => this.#options.keep(sha256, this.#summer));
        if (this.isClosed) throw new Error("Closed during the sync of its directory");
        this.#isKept = true;
      }
      return { sha256, size: this.writtenBytes };
    } catch (error) {
      throw this.#fail(error);
    } finally {
      this.close();
    }
  }

  async abort(): Promise<void> {
    this.close();
    await this.#flusher.finish().catch(() => {}); // the body is not needed any more
  }

  /** Closes the file, and removes it unless it was committed. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#file.close();
    this.#options.onClose();
    if (this.#isKept) return;
    ifFound(() => Deno.removeSync(this.#options.path));
    if (this.writtenBytes > 0) this.#options.onDiscard?.();
  }

  /** Appends bytes to the file: all that are gathered, if there are any. */
  async #writeAll(bytes: Uint8Array): Promise<void> {
    const written = this.#append(bytes);
    // Hashes the bytes while the disk is busy.
    this.#hash.update(bytes);
    this.#summer.update(bytes);
    await written;
    this.#gatheredBytes = 0;
    this.writtenBytes += bytes.length;
    this.#flusher.noteGrowth(bytes.length);
    await giveWay();
  }

  async #append(bytes: Uint8Array): Promise<void> {
    try {
      for (let offset = 0; offset < bytes.length;) {
        offset += await this.#withSpace(() => this.#file.write(bytes.subarray(offset)));
      }
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Returns the result of `step`. Repeats `step` while the disk is full, and the store frees some space. */
  async #withSpace<Result>(step: () => Result | Promise<Result>): Promise<Result> {
    let failure: unknown;
    for (const _ of this.#options.attempts(this)) {
      try {
        return await step();
      } catch (error) {
        if (this.isClosed || !isFull(error)) throw error;
        failure = error;
      }
    }
    throw fullError("write a body", failure);
  }

  /** Closes the writer, which frees its space, and returns the error to throw. */
  #fail(error: unknown): unknown {
    if (this.isClosed) return new Error("Cannot write a body: its writer is closed");
    this.close();
    return diskError("write a body", error);
  }
}

/** Reads a body while it is being written, through a handle of its own. */
export class GrowingFile implements WrittenBody {
  readonly #file: Deno.FsFile;
  readonly #writer: FileWriter;
  readonly #onClose: () => void;
  #isOpen = true;

  constructor(file: Deno.FsFile, { writer, onClose }: { writer: FileWriter; onClose: () => void }) {
    this.#file = file;
    this.#writer = writer;
    this.#onClose = onClose;
  }

  async read(offset: number): Promise<Uint8Array> {
    const gathered = this.#writer.gatheredFrom(offset);
    if (gathered !== undefined) return gathered;
    await this.#file.seek(offset, Deno.SeekMode.Start);
    const chunk = new Uint8Array(chunkBytesMax);
    return chunk.subarray(0, await this.#file.read(chunk) ?? 0);
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#file.close();
    this.#onClose();
  }
}

/**
 * Syncs a large file in the background while it is being written.
 *
 * If a gigabyte were synced only at the end, small writes would have to wait for it. During a PUT of 1 GiB, the slowest
 * 1 % of small PUTs take a quarter less time this way (`deno task bench --only small-meanwhile`).
 */
export class Flusher {
  readonly #path: string;
  #unsyncedBytes = 0;
  #syncing: Promise<void> | undefined;
  #error: unknown;

  constructor(path: string) {
    this.#path = path;
  }

  /** Notes that bytes were written, and starts a sync after every `flushBytes`. */
  noteGrowth(bytes: number): void {
    this.#unsyncedBytes += bytes;
    if (this.#unsyncedBytes < flushBytes || this.#syncing !== undefined) return;
    this.#unsyncedBytes = 0;
    this.#syncing = this.#sync();
  }

  /**
   * Waits for the sync that is under way.
   * @throws {Error} If a sync has failed.
   */
  async finish(): Promise<void> {
    await this.#syncing;
    if (this.#error !== undefined) throw this.#error;
  }

  async #sync(): Promise<void> {
    // Uses a second handle, as a handle cannot be written to during its sync. If it cannot be opened, `commit` syncs.
    const file = await Deno.open(this.#path).catch(() => undefined);
    try {
      await file?.syncData();
    } catch (error) {
      this.#error = error;
    } finally {
      file?.close();
      this.#syncing = undefined;
    }
  }
}
