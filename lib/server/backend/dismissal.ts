/** Ends the private due records (`lib/ring/repair/private_due.ts`) when the owner has dismissed their lack. */
import { isDismissedAt } from "../../files/internal_files.ts";
import { isLackAccepted } from "../../status/missing_files.ts";
import type { Driver } from "../driver/driver.ts";
import type { Job } from "../jobs.ts";
import type { ServerBackend } from "./backend.ts";

/** The job that watches for a dismissal. */
export class Dismissal implements Job {
  readonly purpose = "give up the files of a server that is gone";
  readonly #backend: ServerBackend;
  readonly #driver: Driver;

  constructor(backend: ServerBackend, driver: Driver) {
    this.#backend = backend;
    this.#driver = driver;
  }

  isDue(): boolean {
    const { known, freshness, members } = this.#driver;
    const onlyAt = known.goneHolders;
    if (onlyAt.length === 0) return false;
    const isDismissed = (id: string) => isDismissedAt(this.#backend, id);
    return isLackAccepted({ ...freshness.completeness, onlyAt }, { members: members.all, isDismissed });
  }

  run(): void {
    this.#driver.handle({ type: "giveUpDue" });
    // Mirrors then send their copies of these files.
    this.#backend.feed.checkDue();
  }
}
