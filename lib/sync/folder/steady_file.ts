/**
 * Reads a large file that other programs may write to meanwhile, so that the ring never stores a mixture of two
 * versions.
 *
 * Size and date tell whether the file has changed. They do not tell a log, which only grows at its end, from a database
 * that is rewritten and grows, too. So the reader notes a checksum of each block:
 *
 * 1. When the file is opened, it notes the blocks at the end, where a program would write next.
 * 2. It notes every other block at its first read. A block that differs at a later read is an error.
 * 3. If the file has grown when a range is read, it reads all noted blocks again. If they are the same, the file has
 *    had all these bytes at one moment, and the new bytes are left out. Any other change is an error.
 */
import { crc32 } from "node:zlib";
import { quotePath } from "../../protocol/records/name.ts";
import type { ByteRange } from "../../protocol/requests.ts";
import { LocalError } from "../local_error.ts";

const blockBytes = 256 * 1024;

/** How many blocks are noted in advance: 64 MiB. All blocks of a very large file would delay its upload for minutes. */
const endBlocksMax = 256;

/** The bytes that a file had when it was opened. */
export class SteadyFile {
  readonly #file: Deno.FsFile;
  readonly #path: string;
  readonly #opened: Deno.FileInfo;
  readonly #blockCount: number;
  /** The CRC of each block that was read, by its number. */
  readonly #sums = new Map<number, number>();
  /** Whether all blocks are noted, and the file has had them at one moment. */
  #isProven = false;
  /** The last read of a block. The file has one position, so reads wait for each other. */
  #reading: Promise<unknown> = Promise.resolve();

  private constructor(file: Deno.FsFile, { path, info }: OpenedFile) {
    this.#file = file;
    this.#path = path;
    this.#opened = info;
    this.#blockCount = Math.ceil(info.size / blockBytes);
  }

  /** Begins to read an open file. The caller closes it. */
  static async begin(file: Deno.FsFile, opened: OpenedFile): Promise<SteadyFile> {
    const steady = new SteadyFile(file, opened);
    const count = steady.#blockCount;
    const first = Math.max(0, count - endBlocksMax);
    await steady.#readAll(Array.from({ length: count - first }, (_, index) => first + index));
    return steady;
  }

  /**
   * Reads a range. All chunks use the same buffer.
   *
   * @throws {LocalError} at the latest instead of the last chunk, if the bytes have changed.
   */
  async *read({ start, end }: ByteRange): AsyncGenerator<Uint8Array, void, void> {
    const buffer = new Uint8Array(blockBytes);
    for (let at = start; at < end;) {
      const block = Math.floor(at / blockBytes);
      const offset = block * blockBytes;
      const chunk = (await this.#readBlock(block, buffer)).subarray(at - offset, end - offset);
      if (chunk.length === 0) throw this.#changed();
      at += chunk.length;
      if (at === end) await this.#prove();
      yield chunk;
    }
  }

  /** Checks that the noted blocks belong to one version. */
  async #prove(): Promise<void> {
    if (this.#isProven) return;
    const { size, mtime } = await this.#file.stat();
    if (size > this.#opened.size) await this.#readAll([...this.#sums.keys()]);
    else if (mtime?.getTime() !== this.#opened.mtime?.getTime()) throw this.#changed();
    this.#isProven = this.#sums.size === this.#blockCount;
  }

  async #readAll(blocks: readonly number[]): Promise<void> {
    const buffer = new Uint8Array(blockBytes);
    for (const block of blocks) await this.#readBlock(block, buffer);
  }

  /** Reads a block, and notes its checksum or compares it. */
  #readBlock(block: number, buffer: Uint8Array): Promise<Uint8Array> {
    const read = () => this.#readBlockNow(block, buffer);
    return this.#reading = this.#reading.then(read, read);
  }

  async #readBlockNow(block: number, buffer: Uint8Array): Promise<Uint8Array> {
    const offset = block * blockBytes;
    const bytes = buffer.subarray(0, Math.max(0, this.#opened.size - offset));
    await this.#file.seek(offset, Deno.SeekMode.Start);
    for (let filled = 0; filled < bytes.length;) {
      const count = await this.#file.read(bytes.subarray(filled));
      if (count === null) throw this.#changed();
      filled += count;
    }
    const sum = crc32(bytes);
    if (sum !== (this.#sums.get(block) ?? sum)) throw this.#changed();
    this.#sums.set(block, sum);
    return bytes;
  }

  #changed(): LocalError {
    return new LocalError(`Cannot put ${quotePath(this.#path)}: it has changed in the meantime; try again`);
  }
}

/** A file when it was opened. */
export interface OpenedFile {
  readonly path: string;
  readonly info: Deno.FileInfo;
}
