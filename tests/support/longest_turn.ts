/** Counts how long a task keeps other work waiting: in steps, so that the speed of the machine does not matter. */

import { replaceMethod } from "../server/double.ts";

/**
 * Runs a task that calls `step` for each unit of its work, and returns the most steps between two turns of the event
 * loop. Each step takes a millisecond of the clock that `Turns` reads.
 */
export async function longestTurn(run: (step: () => void) => Promise<unknown>): Promise<number> {
  let [steps, begun, longest] = [0, 0, 0];
  const note = () => {
    longest = Math.max(longest, steps - begun);
    begun = steps;
  };
  using _ = replaceMethod(performance, "now", () => () => steps);
  const timer = setInterval(note, 0);
  try {
    await run(() => steps++);
    note();
  } finally {
    clearInterval(timer);
  }
  return longest;
}

/** Calls `step` whenever a method of an object is called. */
export function countCalls<Target extends object>(target: Target, method: keyof Target, step: () => void): void {
  const call = target[method];
  if (typeof call !== "function") throw new TypeError(`${String(method)} is not a method`);
  Object.defineProperty(target, method, {
    configurable: true,
    value: (...args: unknown[]) => {
      step();
      return call.apply(target, args);
    },
  });
}
