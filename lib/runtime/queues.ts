/** Queues by name. The tasks of one queue run one after the other. */
export class Queues {
  /** The end of the last task in each queue. It never rejects. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** Calls `task` when all earlier tasks of this queue have ended. */
  async run<Result>(key: string, task: () => Promise<Result>): Promise<Result> {
    const result = this.#last.get(key)?.then(task) ?? task();
    const ended = Promise.allSettled([result]);
    this.#last.set(key, ended);
    await ended;
    if (this.#last.get(key) === ended) this.#last.delete(key);
    return await result;
  }
}
