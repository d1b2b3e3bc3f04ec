/** Measures the actions of the stores in this process, so that a server can say what has blocked its event loop. */

/** The milliseconds of each action since the last {@linkcode takeActionTimes}. */
let times = new Map<string, number>();

/** The milliseconds of the finished actions inside the one that is running. */
let innerMs = 0;

/** Returns the result of `body`, and counts its time for `action`, without that of the actions inside it. */
export function timeAction<Result>(action: string, body: () => Result): Result {
  const [beganAt, earlierMs] = [performance.now(), innerMs];
  innerMs = 0;
  try {
    return body();
  } finally {
    const ms = performance.now() - beganAt;
    times.set(action, (times.get(action) ?? 0) + ms - innerMs);
    innerMs = earlierMs + ms;
  }
}

/** Returns the milliseconds of each action since the last call. */
export function takeActionTimes(): ReadonlyMap<string, number> {
  const taken = times;
  times = new Map();
  return taken;
}
