/** The running total of the staged files whose bodies no file or version has. Only a store with a quota asks for it. */
import { shortHash, type StagingArea } from "./staging_needs.ts";

type Files = Pick<StagingArea, "pages" | "findUnshared">;

/** The total of one store. */
export class StagedBytes {
  /** Counts the bodies that have left the total, or have entered it because their files or versions have gone. */
  turnover = 0;
  readonly #files: Files;
  /** The sizes by `shortHash`; absent until the total is asked for. */
  #sizes: Map<number, number> | undefined;
  #total = 0;

  constructor(files: Files) {
    this.#files = files;
  }

  /** In bytes. The first call reads all staged files. */
  get total(): number {
    if (this.#sizes !== undefined) return this.#total;
    this.#sizes = new Map();
    this.#total = 0;
    for (const { files } of this.#files.pages()) {
      for (const { sha256, size, isShared } of files) if (!isShared) this.#set(sha256, size);
    }
    return this.#total;
  }

  /** Notes that a body may have got a staged file. */
  noteStaged(sha256: string): void {
    if (this.#sizes !== undefined) this.#set(sha256, this.#sizeOf(sha256));
  }

  /** Notes that a body has got a file or a version. */
  noteUsed(sha256: string): void {
    if (this.#set(sha256, 0)) this.turnover++;
  }

  /** Notes that a body has lost a file, a version or its staged file. */
  noteReleased(sha256: string): void {
    if (this.#sizes !== undefined && this.#set(sha256, this.#sizeOf(sha256))) this.turnover++;
  }

  /** Reads all staged files again when the total is next asked for. */
  reset(): void {
    this.#sizes = undefined;
  }

  #sizeOf(sha256: string): number {
    return this.#files.findUnshared(sha256)?.size ?? 0;
  }

  /** Returns whether the total has changed. */
  #set(sha256: string, size: number): boolean {
    if (this.#sizes === undefined) return false;
    const key = shortHash(sha256);
    const growth = size - (this.#sizes.get(key) ?? 0);
    if (size === 0) this.#sizes.delete(key);
    else this.#sizes.set(key, size);
    this.#total += growth;
    return growth !== 0;
  }
}
