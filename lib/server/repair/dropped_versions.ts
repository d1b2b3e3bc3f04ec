/**
 * Counts and logs the older versions that were dropped before their time, because files needed the space.
 * A server at its limit drops some again and again, so the lines are summed up.
 */
import type { DroppedEarly } from "../../protocol/requests.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { logger } from "../../runtime/log.ts";
import type { Store } from "../../storage/store.ts";
import type { Job } from "../jobs.ts";

/** The shortest pause between two lines in the log, in milliseconds. */
const logPauseMs = 60_000;

const log = logger("server");

/** The versions that a store has dropped for space since it was opened; `undefined` if there are none. */
export function droppedEarlyIn({ removals }: Pick<Store, "removals">): DroppedEarly | undefined {
  const count = removals.countOf("room");
  return count.versions === 0 ? undefined : count;
}

/** Logs the versions that one store drops for space. */
export class DroppedLog implements Job {
  readonly purpose = "log the evicted versions";
  readonly pauseMs = logPauseMs;
  readonly #store: Pick<Store, "removals">;
  #logged = { versions: 0, bytes: 0 };

  constructor(store: Pick<Store, "removals">) {
    this.#store = store;
  }

  isDue(): boolean {
    return this.#store.removals.countOf("room").versions > this.#logged.versions;
  }

  /** Logs the versions that were dropped since the last call, if there are any. */
  run(): void {
    const count = this.#store.removals.countOf("room");
    const [versions, bytes] = [count.versions - this.#logged.versions, count.bytes - this.#logged.bytes];
    if (versions === 0) return;
    this.#logged = count;
    log.warn(
      `Evicted ${countText(versions, "older version")} of files early (${sizeText(bytes)}) to free disk space. ` +
        "To keep them, give this server a larger disk or a higher --max-bytes",
    );
  }
}
