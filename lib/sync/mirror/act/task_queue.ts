/** Runs tasks in the order in which they come, a limited number at the same time. */
export class TaskQueue {
  readonly #waiting = new Set<() => void>();
  #freeCount: number;

  constructor(atOnceMax: number) {
    this.#freeCount = atOnceMax;
  }

  /** Runs `task` when it is its turn, and returns its result. */
  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    if (this.#freeCount > 0) this.#freeCount--;
    else await new Promise<void>((resolve) => this.#waiting.add(resolve));
    try {
      return await task();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#freeCount++;
      else {
        this.#waiting.delete(next);
        next();
      }
    }
  }
}
