/** Planted bugs that give the guests of a link more than the owner has shared. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const linkBugs: readonly PlantedBug[] = [
  {
    name: "a dry run does not name the link that gains a moved file",
    rule: "dryRuns",
    file: "lib/server/access/gains.ts",
    find: "sources.some((source) => shows(now, source))",
    replace: "sources.length > 0",
  },
];
