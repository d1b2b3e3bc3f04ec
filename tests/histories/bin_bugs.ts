/** Planted bugs in the bin, and in the moves that it depends on. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const binBugs: readonly PlantedBug[] = [
  {
    name: "the bin has moved files",
    rule: "bin",
    file: "lib/files/bin/bin.ts",
    find: "!records.slice(start, index).some(movedTo) && ",
    replace: "",
  },
  {
    name: "the bin lacks files that had several versions",
    rule: "bin",
    file: "lib/files/bin/bin.ts",
    find: "= findLastDeleted(records)",
    replace: "= records.length === 2 ? 1 : -1",
  },
  {
    name: "the bin lacks a file whose name a moved file has had since",
    rule: "bin",
    file: "lib/files/bin/bin.ts",
    find: "start = index + 1;",
    replace: "break;",
  },
  {
    name: "the bin has the new names of a move that was undone",
    rule: "bin",
    file: "lib/files/moves/recorded_moves.ts",
    find: "!(deletion.moved || isRestore)",
    replace: "!deletion.moved",
  },
  {
    name: "the bin is emptied with the past of a live file",
    rule: "kept",
    file: "lib/files/moves/earlier_names.ts",
    find: "const isLive = later !== name &&",
    replace: "const isLive = false &&",
  },
  {
    name: "the bin is emptied without the earlier names",
    rule: "purge",
    file: "lib/files/bin/empty_bin.ts",
    find: "if (hasNothingElse &&",
    replace: "if (false &&",
  },
];
