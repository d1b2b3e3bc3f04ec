/**
 * A clock that a test can put forward, so that it need not wait for a timeout.
 *
 * Real time goes on, and sockets and files work as usual. So the code under test keeps its long default timeouts, which
 * a busy machine does not reach. The clock changes `performance.now()` and the global timers. It leaves `Date.now()`
 * and `node:timers` alone: the deadlines of the tests themselves use those.
 */
import { replaceMethod } from "../server/double.ts";
import { eventually } from "./eventually.ts";

/** How far {@linkcode TestClock.advanceUntil} advances the clock at a time, and in all, in milliseconds. */
const stepMs = 1000;
const advancedMsMax = 60_000;

/** A timer that was started while the clock was in use. */
interface Timer {
  /** In milliseconds of `performance.now()`. */
  dueAt: number;
  readonly fire: () => void;
}

/**
 * Create it before the code under test starts its timers.
 *
 * @example
 * ```ts ignore
 * using clock = new TestClock();
 * await using fixture = await Fixture.open(echo);
 * await clock.advanceUntil(() => fixture.traffic.connections === 0, { what: "the timeout" });
 * ```
 */
export class TestClock implements Disposable {
  readonly #replaced = new DisposableStack();
  /** The running timers, by the real timer that fires if the clock is not advanced. */
  readonly #timers = new Map<unknown, Timer>();
  #aheadMs = 0;

  constructor() {
    this.#replaced.use(replaceMethod(performance, "now", (now) => () => now.call(performance) + this.#aheadMs));
    for (const name of ["setTimeout", "setInterval"] as const) {
      this.#replaced.use(replaceMethod(globalThis, name, (start) => {
        const noted = (call: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) => {
          const fire = () => {
            if (name === "setTimeout") clearTimeout(id);
            timer.dueAt = performance.now() + ms;
            call(...args);
          };
          const timer = { dueAt: performance.now() + ms, fire };
          const id = start(fire, ms);
          this.#timers.set(id, timer);
          return id;
        };
        return Object.assign(noted, start);
      }));
    }
    for (const name of ["clearTimeout", "clearInterval"] as const) {
      this.#replaced.use(replaceMethod(globalThis, name, (clear) => (id) => {
        this.#timers.delete(id);
        clear(id);
      }));
    }
  }

  /** How far the clock was advanced, in milliseconds. */
  get aheadMs(): number {
    return this.#aheadMs;
  }

  /** Jumps ahead, and fires each timer that is due by then. An interval fires once, as after a suspension. */
  advance(milliseconds: number): void {
    this.#aheadMs += milliseconds;
    const now = performance.now();
    const due = [...this.#timers].filter(([, { dueAt }]) => dueAt <= now);
    for (const [id, timer] of due.toSorted(([, a], [, b]) => a.dueAt - b.dueAt)) {
      // An earlier timer may have cancelled it.
      if (this.#timers.has(id)) timer.fire();
    }
  }

  /**
   * Advances second by second until `probe` returns true, by a minute at most. All other timeouts run as fast: use it
   * only while nothing else has to be done in time.
   */
  async advanceUntil(probe: () => boolean | Promise<boolean>, options: { readonly what: string }): Promise<void> {
    const endMs = this.#aheadMs + advancedMsMax;
    await eventually(async () => {
      if (await probe()) return true;
      if (this.#aheadMs < endMs) this.advance(stepMs);
      return false;
    }, options);
  }

  /** The same until a promise is settled; returns its result. */
  async advanceDuring<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => isSettled = true);
    await this.advanceUntil(() => isSettled, { what: "a promise" });
    return await promise;
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
  }
}
