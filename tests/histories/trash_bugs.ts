/** Planted bugs in the trash, and in the moves that it depends on. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const trashBugs: readonly PlantedBug[] = [
  {
    name: "the bin has moved files",
    rule: "trash",
    file: "lib/storage/versions/named_files.ts",
    find: 'if (to !== undefined) return { type: "moved", tombstone, to };',
    replace: "",
  },
  {
    name: "the bin lacks files that had several versions",
    rule: "trash",
    file: "lib/files/trash/trash.ts",
    find: "= this.filesOf(name, records);",
    replace: "= this.filesOf(name, records).filter(({ contents }) => contents.length === 1);",
  },
  {
    name: "the last copy of an overwritten file is dropped silently",
    rule: "lastCopy",
    file: "lib/storage/versions/version_choice.ts",
    find: 'one.harmedAt > recentFrom ? "overwritten" : undefined',
    replace: "undefined",
  },
  {
    name: "--keep-at-least counts no copy as protected",
    rule: "lastCopy",
    file: "lib/storage/versions/version_choice.ts",
    find: 'keepAtLeastMs > 0 ? group !== "older"',
    replace: "keepAtLeastMs > 0 ? false",
  },
  {
    name: "--keep-at-least refuses writes for older versions",
    rule: "room",
    file: "lib/storage/versions/version_choice.ts",
    find: 'keepAtLeastMs > 0 ? group !== "older"',
    replace: "keepAtLeastMs > 0 ? true",
  },
  {
    name: "without a flag, a write evicts a file that was just deleted",
    rule: "lastCopy",
    file: "lib/storage/versions/version_choice.ts",
    find: "isLast && !isExempt(",
    replace: "isLast && !isDeleted && !isExempt(",
  },
  {
    name: "the history of a site stops a deploy",
    rule: "room",
    file: "lib/storage/versions/last_copies.ts",
    find: 'commandKindOf(origin).type === "deploy" || ',
    replace: "",
  },
];
