/** Decides how many uploads run at the same time. */

/** How many uploads run at the same time at first, and at most. Each has its own connection. */
export const uploadsAtFirst = 8;
export const uploadsMax = 32;

/** An upload that takes less time allows one more, and one that takes more time halves the number; in milliseconds. */
const quickMs = 3000;
const slowMs = 6000;
/** A connection that opens this much slower than the quickest one halves the number, too; in milliseconds. */
const queuedMs = 250;
/** The rate at which a large file may take longer, in bytes per millisecond (1 Mbit/s). */
const expectedRate = 125;

/**
 * Limits how many uploads run at the same time, by how long they take.
 *
 * A server stores small files together, so more uploads at the same time are faster. On a slow link they only make each
 * other slower, until they time out.
 *
 * As in TCP, the limit grows quickly until it is first halved, and then by one for each round of uploads. Otherwise many
 * connections would open at once, wait for each other at a busy server, and be closed again.
 */
export class UploadLimit {
  #max = uploadsAtFirst;
  #running = 0;
  /** The quick uploads since the limit has changed; absent until it is first halved. */
  #quickCount: number | undefined;
  readonly #waiting: (() => void)[] = [];

  /** How many uploads may run now. */
  get max(): number {
    return this.#max;
  }

  /** Whether more uploads run than may. */
  get isExceeded(): boolean {
    return this.#running > this.#max;
  }

  /** Resolves when another upload may begin. */
  async begin(): Promise<void> {
    if (this.#running < this.#max) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /** Ends an upload that took `ms` milliseconds; without an argument, nothing was uploaded. */
  end(uploaded?: { readonly size: number; readonly ms: number }): void {
    this.#running--;
    if (uploaded === undefined) this.#admit();
    else this.noteUpload(uploaded);
  }

  /** Like {@linkcode end}, but the caller keeps its turn for another upload. */
  noteUpload({ size, ms }: { readonly size: number; readonly ms: number }): void {
    const delayMs = ms - size / expectedRate;
    if (delayMs <= quickMs) this.#grow();
    else if (delayMs > slowMs) this.#halve();
    this.#admit();
  }

  /** Notes how much longer than the quickest one a connection took to open. This shows a full line early. */
  noteConnection(delayMs: number): void {
    if (delayMs > queuedMs) this.#halve();
  }

  #grow(): void {
    if (this.#quickCount !== undefined && ++this.#quickCount < this.#max) return;
    this.#quickCount &&= 0;
    this.#max = Math.min(uploadsMax, this.#max + 1);
  }

  #halve(): void {
    this.#quickCount = 0;
    this.#max = Math.max(1, Math.floor(this.#max / 2));
  }

  #admit(): void {
    while (this.#running < this.#max) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      this.#running++;
      next();
    }
  }
}
