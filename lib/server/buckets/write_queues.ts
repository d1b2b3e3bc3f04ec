/**
 * Lets the writes of one file to a bucket follow each other. Some stores ignore conditions, so a server checks them
 * itself, and no other write may come between that check and the write.
 */

/** The writes of one server that are under way. */
export class WriteQueues {
  /** The end of the last write of each name. It never rejects. */
  readonly #last = new Map<string, Promise<unknown>>();

  /** Calls `write` when all earlier writes of this name have ended. */
  async run<Result>(name: string, write: () => Promise<Result>): Promise<Result> {
    const key = name.normalize();
    const result = this.#last.get(key)?.then(write) ?? write();
    const ended = Promise.allSettled([result]);
    this.#last.set(key, ended);
    await ended;
    if (this.#last.get(key) === ended) this.#last.delete(key);
    return await result;
  }
}
