/** Planted bugs in the readers of folders that are moved, deleted and brought back. */
import type { PlantedBug } from "./planted_bugs.ts";

const [rule, file] = ["publications", "lib/server/access/publications.ts"] as const;

/** These bugs. */
export const publicationBugs: readonly PlantedBug[] = [
  {
    name: "publications: the old name of a renamed folder stays public",
    rule,
    file,
    find: "if (removals.some(({ moved }) => moved)) return true;",
    replace: "if (removals.some(({ moved }) => moved)) return false;",
  },
  {
    name: "publications: a key publishes a name by a rename",
    rule,
    file,
    find: "client === undefined || client.mayRead !== undefined",
    replace: "client === undefined",
  },
  {
    name: "publications: a rename publishes a private file from behind a partition",
    rule,
    file: "lib/files/access/private_folders.ts",
    find: 'return isHidden ? "private" : aclOf(record);',
    replace: "return aclOf(record);",
  },
];
