/** Bugs that show if servers are in different places, with links that are slow or break for a moment. */
import type { Mutant } from "./mutant.ts";

/** Bugs in timeouts, and in what servers conclude from messages. */
export const linkMutants: readonly Mutant[] = [
  {
    name: "members that are dead in the list of a server that returns are declared dead at once",
    file: "lib/ring/membership/member.ts",
    find: "this.merge(confirmations.sift(members))",
    replace: "this.merge(members)",
    kind: "links",
  },
  {
    name: "every hop has the same timeout, however slow its link is",
    file: "lib/ring/circulation/circles.ts",
    find: "    if (oldest === undefined || this.#timeoutAt(peer) > now) return [];\n",
    replace: "    if (oldest !== undefined) {\n" +
      "      return [...peer.hops.values()].filter((hop) => hop.sentAt + hopTimeoutMs <= now);\n" +
      "    }\n    if (oldest === undefined) return [];\n",
    also: [{
      find: "return Math.max(oldest.sentAt, hopsMovedAt) + this.#timeoutMs(oldest);",
      replace: "return Math.min(...[...hops.values()].map((hop) => hop.sentAt)) + hopTimeoutMs;",
    }],
    kind: "links",
  },
  {
    name: "a circle is sent again each second, with its bodies, while it is still on its way",
    file: "lib/ring/circulation/broadcasts.ts",
    find: "    return Math.max(resendMs, Math.min(resendMsMax, circleMs), newsMs);",
    replace: "    return resendMs;",
    also: [
      { find: "const isBodyKnown = attempt > 0 && ", replace: "const isBodyKnown = false && " },
      { find: "movedAt = Math.max(movedAt, broadcast.movedAt);", replace: "movedAt = broadcast.movedAt;" },
      {
        find: "if (this.#parts.circles.isLeaving(broadcast.circle)) broadcast.movedAt = now;\n      else ",
        replace: "",
      },
    ],
    kind: "links",
  },
];
