/**
 * Upload slots: limits the memory of uploads to buckets. Each upload has two parts in memory, so only a limited number
 * run at a time, and the others wait. The wait has no timeout: each running upload ends if its client or store stalls.
 */
import { partBytesOf } from "../../protocol/internal_files/mount.ts";

/** How many bytes of large uploads to buckets a server has in memory. */
const uploadBytesMax = 128 * 1024 ** 2;

/** The space that a small upload takes, in bytes: each needs a connection, too. */
const smallUploadBytes = uploadBytesMax / 16;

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
