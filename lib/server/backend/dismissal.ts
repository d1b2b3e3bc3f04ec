/** Ends the private due records (`lib/ring/repair/private_due.ts`) when the owner has dismissed their lack. */
import type { Files } from "../../files/backend.ts";
import { isDismissedAt } from "../../files/internal_files.ts";
import { isLackAccepted } from "../../status/missing_files.ts";
import type { Driver } from "../driver/driver.ts";
import type { Job } from "../jobs.ts";
import type { ChangeFeed } from "./change_feed.ts";

type DismissalOptions = { backend: Pick<Files, "look">; driver: Driver; feed: Pick<ChangeFeed, "checkDue"> };

/** The job that watches for a dismissal. */
export class Dismissal implements Job {
  readonly purpose = "give up the files of a server that is gone";
  readonly #options: DismissalOptions;

  constructor(options: DismissalOptions) {
    this.#options = options;
  }

  isDue(): boolean {
    const { known, freshness, members } = this.#options.driver;
    const onlyAt = known.goneHolders;
    if (onlyAt.length === 0) return false;
    const isDismissed = (id: string) => isDismissedAt(this.#options.backend, id);
    return isLackAccepted({ ...freshness.completeness, onlyAt }, { members: members.all, isDismissed });
  }

  run(): void {
    this.#options.driver.handle({ type: "giveUpDue" });
    // Mirrors then send their copies of these files.
    this.#options.feed.checkDue();
  }
}
