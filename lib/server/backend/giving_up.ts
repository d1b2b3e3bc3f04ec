/** Ends the private due records (`lib/ring/repair/private_due.ts`) when `ring forget` has given their files up. */
import type { Files } from "../../files/backend.ts";
import { isDismissedAt } from "../../files/internal_files.ts";
import { areAllGivenUp } from "../../status/given_up.ts";
import type { Driver } from "../driver/driver.ts";
import type { Job } from "../jobs.ts";
import type { ChangeFeed } from "./change_feed.ts";

type GivingUpOptions = { backend: Pick<Files, "look">; driver: Driver; feed: Pick<ChangeFeed, "checkDue"> };

/** The job that watches for that decision. */
export function givingUp({ backend, driver, feed }: GivingUpOptions): Job {
  const isDue = () => {
    const { known: { goneHolders: onlyAt }, freshness, members } = driver;
    const isDismissed = (id: string) => isDismissedAt(backend, id);
    return onlyAt.length > 0 &&
      areAllGivenUp({ ...freshness.completeness, onlyAt }, { members: members.all, isDismissed });
  };
  const run = async () => {
    await driver.foundBodies.store();
    if (!isDue()) return;
    driver.handle({ type: "giveUpDue" });
    // Mirrors then send their copies of these files.
    feed.checkDue();
  };
  return { purpose: "give up the files of a server that is gone", isDue, run };
}
