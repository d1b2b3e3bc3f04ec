/** Rewrites the log of private due records when it lacks entries, or may have the name of a purged file. */
import type { DueLog } from "../../storage/store.ts";
import type { Job } from "../jobs.ts";
import type { Driver } from "./driver.ts";

/** The job that keeps the log of one server. */
export class DueLogKeeper implements Job {
  readonly purpose = "save the names of missing files";
  /** A purge of a folder has a write for each file. */
  readonly pauseMs = 5000;
  /** Whether a file was purged since the last rewrite. The last run may have ended before that. */
  hasPurge = true;
  readonly #driver: Driver;
  readonly #log: DueLog | undefined;

  constructor(driver: Driver, log: DueLog | undefined) {
    this.#driver = driver;
    this.#log = log;
  }

  isDue(): boolean {
    return this.#log !== undefined && (this.hasPurge || this.#log.isBroken);
  }

  run(): void {
    this.hasPurge = false;
    if (this.#log?.isBroken || !this.#driver.known.privateDue.isEmpty) this.#driver.handle({ type: "rewriteDue" });
  }
}
