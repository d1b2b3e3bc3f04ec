/** Ends the private due records (`lib/ring/repair/private_due.ts`) when the owner has dismissed their lack. */
import type { Files } from "../../files/backend.ts";
import { isDismissedAt } from "../../files/internal_files.ts";
import { isLackAccepted } from "../../status/missing_files.ts";
import type { Driver } from "../driver/driver.ts";
import type { Job } from "../jobs.ts";
import type { ChangeFeed } from "./change_feed.ts";

/** The job that watches for a dismissal. */
export class Dismissal implements Job {
  readonly purpose = "give up the files of a server that is gone";

  constructor(
    readonly parts: {
      readonly backend: Pick<Files, "look">;
      readonly driver: Driver;
      readonly feed: Pick<ChangeFeed, "checkDue">;
    },
  ) {}

  isDue(): boolean {
    const { known, freshness, members } = this.parts.driver;
    const onlyAt = known.goneHolders;
    if (onlyAt.length === 0) return false;
    const isDismissed = (id: string) => isDismissedAt(this.parts.backend, id);
    return isLackAccepted({ ...freshness.completeness, onlyAt }, { members: members.all, isDismissed });
  }

  run(): void {
    this.parts.driver.handle({ type: "giveUpDue" });
    // Mirrors then send their copies of these files.
    this.parts.feed.checkDue();
  }
}
