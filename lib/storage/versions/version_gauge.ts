/**
 * The bytes that the versions of a store really take, for its status. The totals count a body once for each version,
 * also if a file has it: after a rename, they may be larger than the disk.
 */
import { systemClock } from "../../runtime/clock.ts";
import { bytesIn, type Census, hasProtectionEnded, type MeasuredVersions, takeCensus } from "./version_choice.ts";

/** After a census of several steps, the next one waits so many times as long as its steps took. */
const pauseFactor = 50;

/**
 * After each step, a census rests so many times as long as the step took. Every command asks for the status, and would
 * otherwise share the server with the census that it has started.
 */
const restFactor = 10;

/** The store of a {@linkcode VersionGauge}. */
export interface VersionGaugeOptions extends Omit<MeasuredVersions, "measure"> {
  /** Changes with each write. */
  readonly digest: () => bigint;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
  /** Ends a census when the store is closed. */
  readonly signal?: AbortSignal;
}

/** Measures the versions of one store when somebody asks. */
export class VersionGauge {
  readonly #options: VersionGaugeOptions;
  readonly #failed = Promise.withResolvers<unknown>();
  /** Resolves with the error if a census fails. */
  readonly failed = this.#failed.promise;
  /** The `versionBytes` at the last census, and how many of them took no space. */
  #last = { versionBytes: 0, sharedBytes: 0 };
  /** The protected versions at the last census, and the `digest` at its beginning. */
  #protected: (Census["protected"] & { readonly digest: bigint }) | undefined;
  #pausedUntil = -Infinity;

  constructor(options: VersionGaugeOptions) {
    this.#options = options;
  }

  /** Exact for some hundred versions. With more, a census runs in the background, and later calls have its result. */
  get bytes(): number {
    const versionBytes = this.#options.versionBytes();
    if (versionBytes !== this.#last.versionBytes) this.#measureIfDue();
    return Math.max(0, versionBytes - this.#last.sharedBytes);
  }

  /** The part of {@linkcode bytes} that is protected. */
  get protectedBytes(): number {
    const { kept, digest } = this.#options;
    // By default, the figure may lag behind new files that have the content of a version. `bytes` notices all others.
    const isOutdated = this.#protected === undefined || hasProtectionEnded(this.#protected, kept) ||
      (kept.keepAtLeastMs > 0 && this.#protected.digest !== digest());
    if (isOutdated) this.#measureIfDue();
    return Math.min(this.bytes, this.#protected?.bytes ?? 0);
  }

  #measureIfDue(): void {
    const { now, versionBytes } = this.#options;
    if (now() >= this.#pausedUntil) this.#measure(versionBytes()).catch(this.#failed.resolve);
  }

  async #measure(versionBytes: number): Promise<void> {
    const { kept, now, signal } = this.#options;
    const [steps, beganAt, digest] = [takeCensus(kept, { wantedBytes: 0 }), now(), this.#options.digest()];
    let step = steps.next();
    const isLong = !step.done;
    let stepMs = now() - beganAt;
    let workMs = stepMs;
    for (this.#pausedUntil = Infinity; !step.done; workMs += stepMs) {
      // With `--keep-at-least`, the result decides whether writes are refused.
      await systemClock.sleep(kept.keepAtLeastMs > 0 ? 0 : restFactor * stepMs, signal);
      if (signal?.aborted) return;
      const stepAt = now();
      step = steps.next();
      stepMs = now() - stepAt;
    }
    this.#protected = { ...step.value.protected, digest };
    this.#last = { versionBytes, sharedBytes: Math.max(0, versionBytes - bytesIn(step.value) - this.#protected.bytes) };
    this.#pausedUntil = isLong ? now() + pauseFactor * workMs : -Infinity;
  }
}
