/** The total of all uploads: their progress, and the remaining time. */
import { countText, sizeText } from "../../runtime/counts.ts";
import { formatDuration } from "../../status/units.ts";

/** The fixed time that each file takes, expressed as the number of bytes that could be sent meanwhile. */
const fileCostBytes = 50_000;

/** How long to measure before the remaining time is shown, in milliseconds. */
const watchMs = 2000;

/** Counts the uploads since all earlier ones were done. */
export class UploadTotal {
  #files = 0;
  /** How many files have ended in each way. The servers had the `equal` ones already. */
  #ended = { stored: 0, equal: 0, failed: 0 };
  #bytes = 0;
  #sentBytes = 0;
  #startedAt = 0;

  /** How many files are still waiting or being uploaded. */
  get left(): number {
    const { stored, equal, failed } = this.#ended;
    return this.#files - stored - equal - failed;
  }

  get hasStored(): boolean {
    return this.#ended.stored > 0;
  }

  get isSeveral(): boolean {
    return this.#files > 1;
  }

  /** How much is done, from 0 to 1. */
  get fraction(): number {
    const done = this.#sentBytes + fileCostBytes * (this.#files - this.left);
    return done / Math.max(1, this.#bytes + fileCostBytes * this.#files);
  }

  /** The result, for example `12 files added, 1 failed.` */
  get outcome(): string {
    const { stored, equal } = this.#ended;
    const there = equal === 0 ? "" : `, ${equal.toLocaleString("en")} already there`;
    return `${countText(stored, "file")} added${there}${this.#failures}.`;
  }

  /**
   * @param sizes of more files, in bytes
   * @param now in milliseconds since 1970
   */
  add(sizes: readonly number[], now: number): void {
    if (this.#files === 0) this.#startedAt = now;
    this.#files += sizes.length;
    this.#bytes += sizes.reduce((sum, size) => sum + size, 0);
  }

  /** @param bytes how many more were sent */
  handleProgress(bytes: number): void {
    this.#sentBytes += bytes;
  }

  handleEnd(end: "stored" | "equal" | "failed"): void {
    this.#ended[end]++;
  }

  /**
   * One line: `12 of 300 files, 3.4 MB of 1.2 GB, 2 min left`.
   *
   * @param now in milliseconds since 1970
   */
  describe(now: number): string {
    if (!this.isSeveral) return this.left === 0 ? "" : "1 file to go";
    if (this.left === 0) return this.outcome;
    const done = (this.#files - this.left).toLocaleString("en");
    const bytes = `${sizeText(this.#sentBytes)} of ${sizeText(this.#bytes)}`;
    return `${done} of ${countText(this.#files, "file")}, ${bytes}${this.#timeLeft(now)}${this.#failures}`;
  }

  get #failures(): string {
    const { failed } = this.#ended;
    return failed === 0 ? "" : `, ${failed.toLocaleString("en")} failed`;
  }

  #timeLeft(now: number): string {
    const elapsedMs = now - this.#startedAt;
    const { fraction } = this;
    if (elapsedMs < watchMs || fraction === 0) return "";
    return `, ${formatDuration(elapsedMs * (1 - fraction) / fraction)} left`;
  }
}
