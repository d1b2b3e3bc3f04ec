/** Bugs in conditional writes. */
import type { Mutant } from "./mutant.ts";

const file = "lib/ring/replication/conditional_writes.ts";

/** Bugs that show if clients change the same files. */
export const contestMutants: readonly Mutant[] = [
  {
    name: "greater claims are ignored",
    file,
    find: "if (greatest < claim && isSame) return",
    replace: "if (isSame) return",
    kind: "contest",
  },
  {
    name: "the answer to a claim leaves out records that are still being stored",
    file,
    find: "const newest = newerOf(newerOf(own, pending), this.#newestPending(item));",
    replace: "const newest = own;",
    kind: "contest",
  },
  {
    name: "a server that claims a name ignores writes that have arrived meanwhile",
    file,
    find: "const newest = newerOf(newerOf(pending, own), this.#newestPending(name));",
    replace: "const newest = search.find?.record;",
    also: [
      { find: "search: { find, greater = stampZero } }: ClaimResult", replace: "search }: ClaimResult" },
      {
        find: "const pending = newerOf(find?.record, this.#newestPending(name));",
        replace: "const { greater = stampZero } = search;",
      },
    ],
    kind: "contest",
  },
  {
    name: "a conditional write may replace any file",
    file,
    find: "  return newest.stamp === replaces ||",
    replace: "  return newest.deleted !== true ||",
    kind: "contest",
  },
  {
    name: "a lock is given to a client while another one holds it",
    file,
    find: "  return newest.stamp === replaces ||",
    replace: "  return true ||",
    kind: "locks",
  },
];
