/** Bugs in changes of several files at one moment. */
import type { Mutant } from "./mutant.ts";

const file = "lib/ring/replication/changes.ts";

/** Bugs that show if clients change several files at one moment. */
export const changeMutants: readonly Mutant[] = [
  {
    name: "only the creator of a change compares its list",
    file,
    find: "joinNames(command.changed ?? [], result.changed)",
    replace: "command.changed ?? []",
    kind: "changes",
  },
  {
    name: "a change does not wait for a write that has claimed one of its names",
    file,
    find: "const mustWait = greatest >= claim || this.#isClaimed(result, claim);",
    replace: "const mustWait = greatest >= claim;",
    kind: "changes",
  },
  {
    name: "the claim of a change does not count for single files",
    file: "lib/ring/replication/conditional_writes.ts",
    find: "const ofAll = this.#ofAll;",
    replace: "const ofAll: NameClaims = { forgotten: stampZero, claims: [] };",
    kind: "changes",
  },
  {
    name: "a server answers a claim with old records while it stores a change",
    file: "lib/ring/replication/local_store.ts",
    find: "if (isChanging) this",
    replace: "if (isChanging && name === changeName) this",
    kind: "changes",
  },
  {
    name: "a change with a missing body is stored without that file",
    file: "lib/simulator/change_lists.ts",
    find: "if (missingBodies(disk, record).length > 0) return undefined;",
    replace: "if (!disk.hasBody(record.sha256)) return undefined;",
    also: [{
      find: "return newFiles(disk, record).map(",
      replace: "return newFiles(disk, record).filter(({ sha256 = '' }) => disk.hasBody(sha256)).map(",
    }],
    kind: "changes",
  },
];
