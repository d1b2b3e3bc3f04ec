/** The planted bugs of hidden servers that restart (`steps/opened_firewall.ts`). */
import type { PlantedBug } from "./planted_bugs.ts";

const rule = "hiding";

/** Bugs of the probe at a later start, and of `ring leave`. */
export const hidingBugs: readonly PlantedBug[] = [
  {
    name: "a hidden server never probes again",
    rule,
    file: "lib/server/start/open_server.ts",
    find: "hidden === true && !isChosen",
    replace: "false",
  },
  {
    name: "a server forgets that it was told to hide",
    rule,
    file: "lib/server/peers/own_address.ts",
    find: "isTold || (wasHidden && isNoted)",
    replace: "isTold",
  },
  {
    name: "the last server that hidden ones reach leaves in silence",
    rule,
    file: "lib/cli/members/leave.ts",
    find: "hidden.length === 0 ||",
    replace: "true ||",
  },
];
