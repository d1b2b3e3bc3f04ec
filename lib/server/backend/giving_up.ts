/** Ends the private due records (`lib/ring/repair/private_due.ts`) when `ring forget` has given their files up. */
import type { Files } from "../../files/backend.ts";
import { isDismissedAt } from "../../files/internal_files.ts";
import { areAllGivenUp } from "../../status/given_up.ts";
import type { Driver } from "../driver/driver.ts";
import type { Job } from "../jobs.ts";
import type { ChangeFeed } from "./change_feed.ts";

type GivingUpOptions = { backend: Pick<Files, "look">; driver: Driver; feed: Pick<ChangeFeed, "checkDue"> };

/** The job that watches for that decision. */
export class GivingUp implements Job {
  readonly purpose = "give up the files of a server that is gone";
  readonly #options: GivingUpOptions;

  constructor(options: GivingUpOptions) {
    this.#options = options;
  }

  isDue(): boolean {
    const { known, freshness, members } = this.#options.driver;
    const onlyAt = known.goneHolders;
    if (onlyAt.length === 0) return false;
    const isDismissed = (id: string) => isDismissedAt(this.#options.backend, id);
    return areAllGivenUp({ ...freshness.completeness, onlyAt }, { members: members.all, isDismissed });
  }

  async run(): Promise<void> {
    await this.#options.driver.foundBodies.store();
    if (!this.isDue()) return;
    this.#options.driver.handle({ type: "giveUpDue" });
    // Mirrors then send their copies of these files.
    this.#options.feed.checkDue();
  }
}
