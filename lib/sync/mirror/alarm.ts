/** Wakes a loop that sleeps, however many parts of the program have something for it. */
export class Alarm {
  #isDue = false;
  #wake = () => {};

  /** Ends the current sleep, or the next one. */
  ring(): void {
    this.#isDue = true;
    this.#wake();
  }

  /** Resolves after `ms` milliseconds, or when the alarm has rung since the last sleep. */
  async sleep(ms: number): Promise<void> {
    if (!this.#isDue) {
      const { promise, resolve } = Promise.withResolvers<void>();
      // The runtime prints a warning for a negative delay.
      const timer = setTimeout(resolve, Math.max(ms, 0));
      this.#wake = resolve;
      await promise;
      clearTimeout(timer);
    }
    this.#isDue = false;
  }
}
