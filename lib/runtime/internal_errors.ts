/**
 * Internal errors: bugs of ring outside the core. Such an error ends one request or one run of a job, and the server
 * goes on. All servers store the same files, so a file that stopped one server would stop them all.
 */
import { BoundedMap } from "./bounded_map.ts";
import { LogLimit } from "./log_limit.ts";

/** The answer to a request that has met an internal error. The error itself may have private names. */
export const internalRefusal = { status: 500, error: "This server has failed; its log has the reason" } as const;

/** The same line is logged at most once in so many milliseconds: a timer may meet its error every second. */
const repeatMs = 60_000;

/** How many different lines are remembered. */
const linesMax = 100;

class InternalErrors {
  /** Set by `configureLog`. Until then, nothing is logged. */
  log: Record<"error" | "debug", (line: string) => void> | undefined;
  readonly #loggedAt = new BoundedMap<string, number>(linesMax);
  /** Lines differ in the address of a client, for example. */
  readonly #limit = new LogLimit();

  /** Logs an error, and with `--verbose` its stack. `purpose` completes the sentence "Cannot …". */
  report(purpose: string, error: unknown): void {
    const [line, now] = [`Cannot ${purpose}: internal error: ${String(error)}`, performance.now()];
    if (now - (this.#loggedAt.get(line) ?? -Infinity) < repeatMs || !this.#limit.admit(now)) return;
    this.#loggedAt.set(line, now);
    this.log?.error(line + this.#limit.takeNote());
    if (error instanceof Error && error.stack !== undefined) this.log?.debug(error.stack);
  }

  /** Calls `work`, and reports its error instead of throwing it. */
  contain(purpose: string, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.report(purpose, error);
    }
  }
}

/** The internal errors of this process. */
export const internalErrors = new InternalErrors();
