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
    name: "publications: an undo publishes a file that was stored under the name since",
    rule,
    file,
    find: "if (staying[0] !== undefined) return",
    replace: "if (staying[0] === null) return",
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
  {
    name: "publications: a guest is not told that the folder is public",
    rule,
    file: "lib/web/api/control.ts",
    find: '"detail" in one)) return "everybody";',
    replace: '"detail" in one)) return undefined;',
  },
  {
    name: "publications: put publishes the contents of a folder whose name is private",
    rule,
    file: "lib/cli/files/put.ts",
    find: "if (folders.length > 0) {",
    replace: "if (folders.length < 0) {",
  },
];
