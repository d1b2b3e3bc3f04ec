/**
 * The actions that are under way, such as a deletion or an undo. Each shows a message at once, and the same file or
 * command is in at most one of them: on a slow line, people press again.
 */
import type { Toast } from "./toast.ts";

/** Shows how many files of an action are done. */
export type OnProgress = (done: number, total: number) => void;

interface Running {
  text: string;
  readonly subjects: ReadonlySet<string>;
}

export class Actions {
  readonly #toast: Toast;
  readonly #running = new Set<Running>();
  /** Called once, when no action is under way any more. */
  #onIdle: (() => void) | undefined;
  /** Called when an action has begun or ended. */
  onChange = () => {};

  constructor(toast: Toast) {
    this.#toast = toast;
  }

  /** Whether an action on this file or folder is under way. */
  has(subject: string): boolean {
    return [...this.#running].some(({ subjects }) => subjects.has(subject));
  }

  /**
   * Runs a task, unless another one with one of its subjects is under way. The task shows its own result.
   *
   * @param action `text` is for example `Deleting a.jpg`. `subjects` are names of files and folders, or IDs of commands
   */
  async run<Result>(
    { text, subjects }: { text: string; subjects: readonly string[] },
    task: (onProgress: OnProgress) => Promise<Result>,
  ): Promise<Result | undefined> {
    const earlier = [...this.#running].find((other) => subjects.some((subject) => other.subjects.has(subject)));
    if (earlier !== undefined) return void this.#show(earlier);
    const running = { text: `${text}…`, subjects: new Set(subjects) };
    this.#running.add(running);
    this.#show(running);
    this.onChange();
    try {
      return await task((done, total) => {
        if (total > 1) running.text = `${text}: ${done.toLocaleString("en")} of ${total.toLocaleString("en")}`;
        // The result of another action stays, with its Undo.
        if (!this.#toast.hasResult) this.#show(running);
      });
    } finally {
      this.#running.delete(running);
      this.onChange();
      const [other] = this.#running;
      if (!this.#toast.hasResult) this.#show(other);
      if (other === undefined) this.whenIdle(this.#onIdle);
    }
  }

  /** Calls `act` as soon as no action is under way. It replaces an earlier one that still waits. */
  whenIdle(act: (() => void) | undefined): void {
    const isIdle = this.#running.size === 0;
    this.#onIdle = isIdle ? undefined : act;
    if (isIdle) act?.();
  }

  #show(running: Running | undefined): void {
    if (running === undefined) this.#toast.hide();
    else this.#toast.show(running.text, { isProgress: true });
  }
}
