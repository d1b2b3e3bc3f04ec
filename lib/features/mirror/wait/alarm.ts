import type { Clock } from "../../../runtime/clock.ts";

/** Wakes a loop that sleeps, however many parts of the program have something for it. */
export class Alarm {
  readonly #clock: Clock;
  #rung = new AbortController();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Ends the current sleep, or the next one. */
  ring(): void {
    // Without a reason, each call would make an error with a stack trace.
    this.#rung.abort("rung");
  }

  /** Resolves after `ms` milliseconds, or when the alarm has rung since the last sleep. */
  async sleep(ms: number): Promise<void> {
    await this.#clock.sleep(ms, this.#rung.signal);
    this.#rung = new AbortController();
  }
}
