/** Limits how many lines one kind of event adds to the log, with a token bucket. */

/** How many lines may be logged at once. */
const linesAtOnceMax = 20;

/** After these, one line may be logged in so many milliseconds. */
const lineIntervalMs = 60_000;

/** The limit of one kind of event. It counts the lines that are left out. */
export class LogLimit {
  /** When the whole allowance is available again, in milliseconds of `performance.now()`. */
  #restoredAt = -Infinity;
  #leftOut = 0;

  /** Whether a line may be logged now. Counts it in either case. */
  admit(now = performance.now()): boolean {
    const restoredAt = Math.max(this.#restoredAt, now);
    const isAdmitted = restoredAt <= now + (linesAtOnceMax - 1) * lineIntervalMs;
    if (isAdmitted) this.#restoredAt = restoredAt + lineIntervalMs;
    else this.leaveOut();
    return isAdmitted;
  }

  /** Counts a line that is not logged. */
  leaveOut(): void {
    this.#leftOut++;
  }

  /** The end of the next line: how many were left out since the last one. */
  takeNote(): string {
    const leftOut = this.#leftOut;
    this.#leftOut = 0;
    return leftOut === 0 ? "" : ` (and ${leftOut} times before, not logged)`;
  }
}
