/**
 * Lets the write-ahead log become longer while many files arrive. Each file changes random pages of the indexes, and a
 * page is copied into the database only once, however often the log has it.
 *
 * - The reserve grows first, by as much as the log (`disk_space.ts`). So the log can be copied even if the disk fills
 *   up.
 * - Both take only a small part of the space that the disk and the quota have left.
 * - Writes wait for each copy. So the log stays short on a slow disk.
 * - After the last files, the log and the reserve get their usual sizes again.
 */
import type { DiskSpace } from "../space/disk_space.ts";
import { StoreFailedError } from "../store.ts";
import type { WriteAheadLog } from "./write_ahead_log.ts";

/** By how many bytes the log grows or shrinks after a copy. */
export const stepBytes = 8 * 1024 * 1024;

/** The most bytes that are added to the log. */
export const extraBytesMax = 120 * 1024 * 1024;

/** The part of the space that is left which the log may take. The reserve takes as much. */
const spaceShare = 1 / 20;

/** The log grows if the disk has synced a copy within the first time, and shrinks after the second; in milliseconds. */
const syncMs = { quick: 1000, slow: 2000 };

/** Without a copy for so long, the log becomes short again; in milliseconds. */
export const restMs = 60_000;

/** The facts of one copy of the log. */
export interface LogCopy {
  /** The bytes that were added to the log so far. */
  readonly extraBytes: number;
  readonly tookMs: number;
  readonly databaseBytes: number;
  /** The bytes that the disk and the quota have left. */
  readonly spaceBytes: number;
}

/** How many bytes to add to the log after a copy that has followed another one within `restMs`. */
export function nextExtraBytes({ extraBytes, tookMs, databaseBytes, spaceBytes }: LogCopy): number {
  const change = tookMs < syncMs.quick ? stepBytes : tookMs > syncMs.slow ? -stepBytes : 0;
  const bytes = Math.min(extraBytes + change, extraBytesMax, databaseBytes / 2, spaceShare * spaceBytes);
  return Math.max(0, bytes - bytes % stepBytes);
}

/** The parts of a store that {@linkcode LongLog} uses. */
export interface LongLogParts {
  readonly log: WriteAheadLog;
  readonly space: DiskSpace;
  /** The bytes that the quota has left. */
  readonly quotaLeft: () => number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/** Chooses the length of one log. */
export class LongLog implements Disposable {
  readonly #parts: LongLogParts;
  readonly #failed = Promise.withResolvers<StoreFailedError>();
  /** Resolves with the reason if the disk has failed. */
  readonly failed = this.#failed.promise;
  #copiedAt = -Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor(parts: LongLogParts) {
    this.#parts = parts;
  }

  /** Notes that the log was just copied. Changes its length when the copy is on the disk. */
  noteCopy(): void {
    const { log, space, quotaLeft, now } = this.#parts;
    const [last, copiedAt] = [this.#copiedAt, now()];
    this.#copiedAt = copiedAt;
    if (copiedAt - last >= restMs) return;
    void this.#resize(() =>
      nextExtraBytes({
        extraBytes: log.extraBytes,
        tookMs: now() - copiedAt,
        databaseBytes: log.databaseBytes,
        spaceBytes: Math.min(space.bytesLeft ?? 0, quotaLeft()),
      })
    );
  }

  async #resize(choose: () => number): Promise<void> {
    const { log, space } = this.#parts;
    await log.whenWritable();
    clearTimeout(this.#timer);
    if (this.#isClosed) return;
    try {
      space.extendLog(choose());
      if (log.extraBytes > 0) this.#timer = setTimeout(() => this.#resize(() => 0), restMs);
    } catch (cause) {
      this.#failed.resolve(new StoreFailedError(`Cannot change the length of the log: ${String(cause)}`, { cause }));
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }
}
