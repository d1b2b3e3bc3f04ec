/**
 * The work of a mirror that is still under way when its command ends. `ring mirror` does not wait for it, because its
 * process exits. The process of a test goes on, so the test has to wait.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { Mirror } from "../../lib/features/mirror/mirror.ts";
import { Transfers } from "../../lib/features/mirror/act/transfers.ts";

const running = new AsyncLocalStorage<Set<Promise<void>>>();

function track<Argument>(prototype: { run(argument: Argument): Promise<void> }): void {
  const { run } = prototype;
  prototype.run = function (argument) {
    const work = run.call(this, argument);
    running.getStore()?.add(work);
    return work;
  };
}

track(Mirror.prototype);
track(Transfers.prototype);

/** Starts the command of a mirror. `work` has its loop and its transfers, which may outlast `ended`. */
export function startWithWork<Result>(
  command: () => Promise<Result>,
): { readonly ended: Promise<Result>; readonly work: ReadonlySet<Promise<void>> } {
  const work = new Set<Promise<void>>();
  return { ended: running.run(work, command), work };
}
