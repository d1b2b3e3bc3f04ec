/**
 * A timer that many regular checks share, so that an idle server wakes once a second for all of them. Waking costs a
 * process more than what most checks do.
 */

/** The checks of one interval. */
interface SharedTimer {
  readonly checks: Set<() => void>;
  readonly id: ReturnType<typeof setInterval>;
}

/** The running timers, by their interval in milliseconds. */
const timers = new Map<number, SharedTimer>();

/**
 * Calls `check` regularly, for the first time after `milliseconds` at most. Returns a function that ends this.
 *
 * @example
 * ```ts ignore
 * const stop = every(1000, () => closeIdleConnections());
 * ```
 */
export function every(milliseconds: number, check: () => void): () => void {
  const timer = timers.get(milliseconds) ?? startTimer(milliseconds);
  // A function of its own, as the same check may be added twice.
  const added = () => check();
  timer.checks.add(added);
  return () => {
    if (!timer.checks.delete(added) || timer.checks.size > 0) return;
    clearInterval(timer.id);
    timers.delete(milliseconds);
  };
}

function startTimer(milliseconds: number): SharedTimer {
  const checks = new Set<() => void>();
  const id = setInterval(() => {
    // A check may end others, or add new ones.
    for (const check of [...checks]) {
      try {
        if (checks.has(check)) check();
      } catch (error) {
        // The error counts as uncaught, but the other checks still run.
        void Promise.reject(error);
      }
    }
  }, milliseconds);
  const timer = { checks, id };
  timers.set(milliseconds, timer);
  return timer;
}
