/**
 * The clock of a process that plays histories. It is a {@linkcode TestClock} that also changes `Date.now`. So servers
 * and commands cannot tell skipped time from time that has really passed.
 *
 * Importing this file replaces these global functions for good. So only `player.ts` does, in a process of its own.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { TestClock } from "../test_clock.ts";

/** How much time {@linkcode waitUntil} skips before it looks again, in milliseconds. */
const lookMs = 20;

/** How long {@linkcode waitUntil} waits by default, in real milliseconds. */
const patienceMs = 15_000;

const real = {
  date: Date.now,
  now: performance.now.bind(performance),
  setTimeout: globalThis.setTimeout,
  clear: globalThis.clearTimeout,
};

const clock = new TestClock();
const origin = Math.floor(performance.timeOrigin);

Date.now = () => real.date() + clock.aheadMs;
// In whole milliseconds: the real function takes ten times as long, and servers call it for each file that they read.
performance.now = () => Date.now() - origin;

/** Skips time, and fires each timer that is due then, once. */
export function skip(ms: number): void {
  clock.advance(ms);
}

/** Returns to the real time, between two histories. */
export function resetClock(): void {
  clock.advance(-clock.aheadMs);
}

/**
 * Lets time pass quickly until a condition holds. Messages on loopback arrive within a few turns of the event loop, so
 * no server takes another one for dead meanwhile.
 *
 * @throws {Error} If it does not hold in time. `what` completes "Timeout while waiting until".
 */
export async function waitUntil(
  what: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  const end = real.now() + patienceMs;
  while (!await condition()) {
    if (real.now() > end) throw new Error(`Timeout while waiting until ${what}`);
    await new Promise((resolve) => real.setTimeout(resolve, 0));
    await nextTurn();
    skip(lookMs);
  }
}

/** Waits for work, for at most twice the time of {@linkcode waitUntil}. Skips no time. */
export async function withDeadline<Result>(what: string, work: Promise<Result>): Promise<Result> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const fail = () => reject(new Error(`Timeout while waiting until ${what}`));
  const timer = real.setTimeout(fail, 2 * patienceMs);
  try {
    return await Promise.race([work, late]);
  } finally {
    real.clear(timer);
  }
}

/** Waits for work that has pauses of its own, and skips these. */
export async function hurry<Result>(what: string, work: Promise<Result>): Promise<Result> {
  let isSettled = false;
  const settle = () => isSettled = true;
  work.then(settle, settle);
  await nextTurn();
  await waitUntil(what, () => isSettled);
  return await work;
}
