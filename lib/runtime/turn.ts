/**
 * Lets other work have its turn in the middle of a long task.
 *
 * It waits for a timer, not for `setImmediate`: Deno looks for new input only after about 60 immediates in a row. A
 * loop with these would keep connections waiting for seconds.
 */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve));
}

/** How long a loop may keep other work waiting, in milliseconds. */
const turnMs = 10;

/** Lets other work have its turn in a loop whose steps take different times. */
export class Turns {
  #began = performance.now();

  /** Whether the current turn has taken long enough. */
  get isOver(): boolean {
    return performance.now() - this.#began >= turnMs;
  }

  /** Waits for the next turn if the current one has taken long enough. */
  async share(): Promise<void> {
    if (!this.isOver) return;
    await nextTurn();
    this.#began = performance.now();
  }
}

/** Calls `handle` with each item, and lets other work have its turn in between. */
export async function forEachInTurns<Item>(items: Iterable<Item>, handle: (item: Item) => void): Promise<void> {
  const turns = new Turns();
  for (const item of items) {
    handle(item);
    if (turns.isOver) await turns.share();
  }
}
