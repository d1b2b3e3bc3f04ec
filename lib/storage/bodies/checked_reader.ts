/** Reads a large body, whole or joined from a delta, and checks its bytes before it returns them. */
import { createHash } from "node:crypto";
import { blockBytes, type Checksums } from "./block_checksums.ts";
import { chunkBytesMax, rangeWithin, type SpareChunks } from "../body.ts";
import { BodyDamagedError, type BodyRange, type BodyReader, type ChunkOptions } from "../store.ts";

/** A chunk counts so many times if it is sent over TLS: Deno keeps several copies for each connection. */
const encryptedCost = 8;

/** The bytes of a body as the disk has them. */
export interface UncheckedBody {
  readonly size: number;
  /**
   * Fills `buffer` with the bytes from `position` on. Only one call may be under way.
   * @throws {BodyDamagedError} If some are missing, or the disk cannot read them.
   */
  read(buffer: Uint8Array, position: number): Promise<void>;
  close(): void;
}

/** A body cannot be read now, and that says nothing about its file: it was removed, or too many files are open. */
export class BodyUnavailableError extends BodyDamagedError {}

interface CheckedReaderOptions {
  readonly sha256: string;
  /** Without them, only a read of the whole body is checked: by its hash, before the last chunk. */
  readonly checksums: Checksums | undefined;
  /** The memory that the next chunk may take, in bytes. */
  readonly chunkBytes: () => number;
  readonly spareChunks: SpareChunks;
  /** Called before a read fails because of damage. */
  readonly onDamage: () => void;
  readonly onClose: () => void;
}

/** An open large body. */
export class CheckedReader implements BodyReader {
  readonly size: number;
  readonly #body: UncheckedBody;
  readonly #options: CheckedReaderOptions;
  #isOpen = true;

  constructor(body: UncheckedBody, options: CheckedReaderOptions) {
    this.size = body.size;
    this.#body = body;
    this.#options = options;
  }

  get hasChecksums(): boolean {
    return this.#options.checksums !== undefined;
  }

  /** Reads whole blocks, also at the ends of the range, as only these can be checked. */
  async *chunks(range?: BodyRange, { isLent, isEncrypted }: ChunkOptions = {}): AsyncGenerator<Uint8Array> {
    const { start, end } = rangeWithin(this.size, range);
    if (start === end) return;
    const { sha256, checksums, chunkBytes, spareChunks, onDamage } = this.#options;
    const isHashed = checksums === undefined && start === 0 && end === this.size;
    const hash = isHashed ? createHash("sha256") : undefined;
    const last = Math.min(this.size, blockStartOf(end + blockBytes - 1));
    let small: Uint8Array | undefined;
    for (let position = blockStartOf(start); position < last;) {
      const share = Math.min(chunkBytesMax, chunkBytes() / (isEncrypted ? encryptedCost : 1));
      const length = Math.min(last - position, Math.max(blockBytes, blockStartOf(Math.floor(share))));
      const isSpare = isLent && length === chunkBytesMax;
      if (!isLent || small?.length !== length) small = isSpare ? undefined : new Uint8Array(length);
      const chunk = small ?? spareChunks.take();
      try {
        await this.#body.read(chunk, position);
        hash?.update(chunk);
        const isRight = checksums?.match(chunk, position) ??
          (hash === undefined || position + length < last || hash.digest("hex") === sha256);
        if (!isRight) {
          throw new BodyDamagedError(
            "Cannot read the content of a file: it is damaged on this disk. Run `ring verify`",
          );
        }
      } catch (error) {
        if (isDamaged(error) && this.#isOpen) onDamage();
        throw error;
      }
      yield chunk.subarray(Math.max(0, start - position), Math.min(length, end - position));
      position += length;
      // A caller that stops early does not get here: its socket may still have the chunk.
      if (isSpare) spareChunks.giveBack(chunk);
    }
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#body.close();
    this.#options.checksums?.close();
    this.#options.onClose();
  }
}

/** Whether an error of a read shows that a file on the disk is damaged. */
export function isDamaged(error: unknown): boolean {
  return error instanceof BodyDamagedError && !(error instanceof BodyUnavailableError);
}

function blockStartOf(position: number): number {
  return position - position % blockBytes;
}
