/**
 * Large bodies: files named by their SHA-256, in `bodies/<its first 2 digits>/`.
 *
 * A new body gets its name in three steps, so that a file with a hash as its name is always complete and durable:
 *
 * 1. It is written to `bodies/tmp/` under a random name, and synced.
 * 2. It is renamed to its hash.
 * 3. The directory is synced.
 *
 * After a crash, files in `bodies/tmp/` and bodies without a record are removed when the store is opened.
 *
 * Source: Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014.
 */
import { createHash } from "node:crypto";
import { Turns } from "../turn.ts";
import { emptySha256 } from "../ring/file_record.ts";
import { chunkBytesMax, isSha256, rangeWithin } from "./body.ts";
import { changeMark, ifFound, makeDirectory, syncDirectory } from "./data_directory.ts";
import { attempt, diskError, fullError, isFull, isUnreadable } from "./disk_error.ts";
import {
  BodyDamagedError,
  type BodyRange,
  type BodyReader,
  type BodyWriter,
  type ChunkOptions,
  randomId,
  type WrittenBody,
} from "./store.ts";

/**
 * How many bytes are written to a file before it is synced in the background ({@linkcode Flusher}). A larger
 * value brings no benefit.
 */
export const flushBytes = 8 * 1024 * 1024;

/** The memory for the chunks of all readers, in bytes. So many slow clients get smaller chunks. */
export const readBytesMax = 32 * 1024 * 1024;

/** How many chunks are kept for the next readers and writers. */
const spareChunksMax = 16;

/** New writers gather their bytes in a chunk while fewer than this many files are open. */
export const gatheringMax = 32;

/** The store that a new body belongs to. */
export interface CreateOptions {
  /** Called with the hash of the body when it is durable. */
  readonly onArrival: (sha256: string) => void;
  /** Whether the disk is full. */
  readonly isFull: () => boolean;
  /** Called when there is no room for the next bytes. Returns whether it has freed some space. */
  readonly makeRoom: () => boolean;
}

/** The files under `bodies/`. */
export class LargeBodies {
  readonly #directory: string;
  readonly #temporary: string;
  /** Open readers and writers. */
  readonly #open = new Set<{ close(): void }>();
  readonly #spareChunks = new SpareChunks();
  /** For each folder, the sum of the {@linkcode changeMark}s of its files, as far as this process knows. */
  readonly #marks = new Map<string, number>();

  /** Creates the directory if necessary, and removes unfinished bodies. */
  constructor(directory: string) {
    this.#directory = directory;
    this.#temporary = `${directory}/tmp`;
    makeDirectory(this.#temporary);
    for (const { name } of Deno.readDirSync(this.#temporary)) {
      Deno.removeSync(`${this.#temporary}/${name}`, { recursive: true });
    }
    // A process that was killed may have created directories here without a sync.
    syncDirectory(directory);
  }

  /** Removes the bodies that are not needed. */
  sweep(isNeeded: (sha256: string) => boolean): void {
    for (const sha256 of this.#all()) if (!isNeeded(sha256)) this.remove(sha256);
  }

  /** Moves the bodies that are not needed to another directory, and returns how many. A body that `stays` is copied. */
  moveOut(
    isNeeded: (sha256: string) => boolean,
    { directory, stays }: { directory: string; stays: (sha256: string) => boolean },
  ): number {
    const others = this.#all().filter((sha256) => !isNeeded(sha256));
    if (others.length > 0) makeDirectory(directory);
    for (const sha256 of others) {
      const move = stays(sha256) ? Deno.copyFileSync : Deno.renameSync;
      move(this.#pathOf(sha256), `${directory}/${sha256}`);
    }
    return others.length;
  }

  /** Lists the hashes of all bodies. */
  #all(): string[] {
    return this.#folders()
      .flatMap((folder) => namesIn(`${this.#directory}/${folder}`))
      .filter(isSha256);
  }

  #folders(): string[] {
    return namesIn(this.#directory).filter((folder) => /^[0-9a-f]{2}$/.test(folder));
  }

  has(sha256: string): boolean {
    return isSha256(sha256) && ifFound(() => Deno.statSync(this.#pathOf(sha256))) !== undefined;
  }

  /** Returns the size of a body in bytes. */
  sizeOf(sha256: string): number | undefined {
    if (!isSha256(sha256)) return undefined;
    return ifFound(() => Deno.statSync(this.#pathOf(sha256)))?.size;
  }

  /** Opens a body. It can be read to the end even if it is removed meanwhile. */
  open(sha256: string): FileReader | undefined {
    if (!isSha256(sha256)) return undefined;
    const file = ifFound(() => Deno.openSync(this.#pathOf(sha256)));
    if (file === undefined) return undefined;
    const reader = new FileReader(file, {
      sha256,
      chunkBytes: () => Math.min(Math.ceil(readBytesMax / this.#open.size), chunkBytesMax),
      spareChunks: this.#spareChunks,
      onClose: () => this.#open.delete(reader),
    });
    this.#open.add(reader);
    return reader;
  }

  /** Starts a new body. */
  create({ onArrival, isFull, makeRoom }: CreateOptions): BodyWriter {
    const path = `${this.#temporary}/${randomId()}`;
    const open = () => Deno.openSync(path, { createNew: true, write: true });
    // A user may have removed the directory.
    const file = attempt("write a body", () => withDirectory(this.#temporary, open));
    const writer: FileWriter = new FileWriter(file, {
      path,
      isFull,
      makeRoom,
      keep: (sha256) => {
        this.#keep(path, sha256);
        onArrival(sha256);
      },
      spareChunks: this.#open.size < gatheringMax ? this.#spareChunks : undefined,
      onClose: () => this.#open.delete(writer),
      openWritten: () => this.#openWritten(path, writer),
    });
    this.#open.add(writer);
    return writer;
  }

  #openWritten(path: string, writer: FileWriter): WrittenBody {
    const onClose = () => this.#open.delete(written);
    const written: GrowingFile = new GrowingFile(Deno.openSync(path), { writer, onClose });
    this.#open.add(written);
    return written;
  }

  /** Removes a body. Returns whether it was there. */
  remove(sha256: string): boolean {
    if (!isSha256(sha256)) return false;
    return this.#changing(sha256, () => {
      return ifFound(() => (Deno.removeSync(this.#pathOf(sha256)), true)) ?? false;
    });
  }

  /** Whether another program has changed, added or removed a body since the last call. */
  async isTouched(): Promise<boolean> {
    const turns = new Turns();
    let isTouched = false;
    for (const folder of new Set([...this.#marks.keys(), ...this.#folders()])) {
      const path = `${this.#directory}/${folder}`;
      const names = ifFound(() => namesIn(path)) ?? [];
      const marks = names.reduce((sum, name) => sum + changeMark(`${path}/${name}`), 0);
      if (this.#marks.get(folder) !== marks) isTouched = true;
      this.#marks.set(folder, marks);
      await turns.share();
    }
    return isTouched;
  }

  /** Changes the file of a body, so that `isTouched` does not take it for the work of another program. */
  #changing<Result>(sha256: string, change: () => Result): Result {
    const folder = sha256.slice(0, 2);
    const before = changeMark(this.#pathOf(sha256));
    try {
      return change();
    } finally {
      const after = changeMark(this.#pathOf(sha256));
      this.#marks.set(folder, (this.#marks.get(folder) ?? 0) + after - before);
    }
  }

  /** Reads a body, and removes it if it is damaged. */
  async scrub(sha256: string): Promise<void> {
    const reader = this.open(sha256);
    if (reader === undefined) return;
    try {
      if (await isWhole(reader)) return;
      // The body may have been uploaded again meanwhile, and have replaced the damaged file.
      if (reader.isAt(this.#pathOf(sha256))) this.remove(sha256);
    } finally {
      reader.close();
    }
  }

  /** Closes all readers and writers. Unfinished bodies are lost. */
  close(): void {
    for (const file of [...this.#open]) file.close();
  }

  /**
   * Renames a complete body to its hash. This is synchronous, so that no other code finds the body before its name is
   * durable. Otherwise a record could be acknowledged, and a power failure could still lose its body.
   */
  #keep(path: string, sha256: string): void {
    const folder = `${this.#directory}/${sha256.slice(0, 2)}`;
    // Opened before the rename, because opening fails if too many files are open.
    using directory = withDirectory(folder, () => Deno.openSync(folder));
    this.#changing(sha256, () => Deno.renameSync(path, this.#pathOf(sha256)));
    directory.syncSync();
  }

  #pathOf(sha256: string): string {
    return `${this.#directory}/${sha256.slice(0, 2)}/${sha256}`;
  }
}

/** Opens a file, and creates `directory` if that fails without it. The error of a needless `mkdir` costs more than the call. */
function withDirectory(directory: string, open: () => Deno.FsFile): Deno.FsFile {
  return ifFound(open) ?? (makeDirectory(directory), open());
}

function namesIn(directory: string): string[] {
  return [...Deno.readDirSync(directory)].map(({ name }) => name);
}

/** Memory for chunks of `chunkBytesMax` bytes, which is used again: new memory costs more than the bytes in it. */
class SpareChunks {
  readonly #chunks: Uint8Array[] = [];

  take(): Uint8Array {
    return this.#chunks.pop() ?? new Uint8Array(chunkBytesMax);
  }

  giveBack(chunk: Uint8Array): void {
    if (this.#chunks.length < spareChunksMax) this.#chunks.push(chunk);
  }
}

interface FileReaderOptions {
  readonly sha256: string;
  /** The size of the next chunk. */
  readonly chunkBytes: () => number;
  readonly spareChunks: SpareChunks;
  readonly onClose: () => void;
}

/** Reads a large body. */
class FileReader implements BodyReader {
  readonly size: number;
  readonly #file: Deno.FsFile;
  readonly #options: FileReaderOptions;
  #isOpen = true;

  constructor(file: Deno.FsFile, options: FileReaderOptions) {
    this.#file = file;
    this.#options = options;
    this.size = file.statSync().size;
  }

  /** Checks the hash while it reads, and throws instead of returning the last chunk if it is wrong. */
  async *chunks(range?: BodyRange, { isLent }: ChunkOptions = {}): AsyncGenerator<Uint8Array> {
    const { start, end } = rangeWithin(this.size, range);
    const { spareChunks } = this.#options;
    const hash = start === 0 && end === this.size ? createHash("sha256") : undefined;
    await this.#file.seek(start, Deno.SeekMode.Start);
    for (let left = end - start; left > 0;) {
      const size = Math.min(left, this.#options.chunkBytes());
      const isSpare = isLent && size === chunkBytesMax;
      const chunk = isSpare ? spareChunks.take() : new Uint8Array(size);
      const count = await this.#read(chunk);
      if (count === null) {
        throw new BodyDamagedError(`Cannot read a body: ${left} bytes are missing at its end`);
      }
      left -= count;
      const bytes = chunk.subarray(0, count);
      hash?.update(bytes);
      if (left === 0 && hash !== undefined && hash.digest("hex") !== this.#options.sha256) {
        throw new BodyDamagedError("Cannot read a body: it is damaged, its hash is wrong");
      }
      yield bytes;
      // A caller that stops early does not get here: its socket may still have the chunk.
      if (isSpare) spareChunks.giveBack(chunk);
    }
  }

  /** Treats a read error of the disk as damage: the next scrub removes the body, and other servers have it. */
  async #read(chunk: Uint8Array): Promise<number | null> {
    try {
      return await this.#file.read(chunk);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      throw new BodyDamagedError("Cannot read a body: the disk cannot read it", { cause: error });
    }
  }

  /** Whether the open file is still the one at `path`. */
  isAt(path: string): boolean {
    const here = this.#file.statSync();
    const there = ifFound(() => Deno.statSync(path));
    return there !== undefined && there.ino === here.ino && there.dev === here.dev;
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#file.close();
    this.#options.onClose();
  }
}

/** Reads a body to its end, and returns whether it is undamaged. */
async function isWhole(reader: BodyReader): Promise<boolean> {
  try {
    for await (const _ of reader.chunks(undefined, { isLent: true }));
    return reader.size > 0;
  } catch (error) {
    if (error instanceof BodyDamagedError) return false;
    throw error;
  }
}

interface FileWriterOptions {
  readonly path: string;
  readonly isFull: () => boolean;
  readonly makeRoom: () => boolean;
  /** Renames the complete file to its hash. */
  readonly keep: (sha256: string) => void;
  /** The memory in which bytes are gathered. Without it, they are written as they come. */
  readonly spareChunks: SpareChunks | undefined;
  readonly onClose: () => void;
  readonly openWritten: () => WrittenBody;
}

/**
 * Writes a large body. It gathers the bytes in a chunk first: each write wakes another thread, which costs more than
 * writing the 64 KiB that a connection delivers at a time.
 */
class FileWriter implements BodyWriter {
  readonly openWritten: () => WrittenBody;
  readonly #file: Deno.FsFile;
  readonly #options: FileWriterOptions;
  readonly #hash = createHash("sha256");
  readonly #flusher: Flusher;
  /** The gathered bytes, which follow those in the file, and room for more. */
  #chunk: Uint8Array | undefined;
  #gatheredBytes = 0;
  #writtenBytes = 0;
  #isKept = false;
  #isOpen = true;

  constructor(file: Deno.FsFile, options: FileWriterOptions) {
    this.openWritten = options.openWritten;
    this.#file = file;
    this.#options = options;
    this.#flusher = new Flusher(options.path);
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (!this.#isOpen || this.#options.isFull()) throw this.#fail(fullError("write a body"));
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
    if (offset < this.#writtenBytes) return undefined;
    return this.#chunk?.slice(offset - this.#writtenBytes, this.#gatheredBytes);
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
        await this.#withRoom(() => this.#options.keep(sha256));
        this.#isKept = true;
      }
      return { sha256, size: this.#writtenBytes };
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
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#file.close();
    this.#options.onClose();
    if (!this.#isKept) ifFound(() => Deno.removeSync(this.#options.path));
  }

  /** Appends bytes to the file: all that are gathered, if there are any. */
  async #writeAll(bytes: Uint8Array): Promise<void> {
    const written = this.#append(bytes);
    // Hashes the bytes while the disk is busy.
    this.#hash.update(bytes);
    await written;
    this.#gatheredBytes = 0;
    this.#writtenBytes += bytes.length;
    this.#flusher.noteGrowth(bytes.length);
  }

  async #append(bytes: Uint8Array): Promise<void> {
    try {
      for (let offset = 0; offset < bytes.length;) {
        offset += await this.#withRoom(() => this.#file.write(bytes.subarray(offset)));
      }
    } catch (error) {
      throw this.#fail(error);
    }
  }

  /** Returns the result of `step`. Repeats `step` while the disk is full and `makeRoom` frees some space. */
  async #withRoom<Result>(step: () => Result | Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await step();
      } catch (error) {
        if (!this.#isOpen || !isFull(error) || !this.#options.makeRoom()) throw error;
      }
    }
  }

  /** Closes the writer, which frees its space, and returns the error to throw. */
  #fail(error: unknown): unknown {
    if (!this.#isOpen) return new Error("Cannot write a body: its writer is closed");
    this.close();
    return diskError("write a body", error);
  }
}

/** Reads a body while it is being written, through a handle of its own. */
class GrowingFile implements WrittenBody {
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
