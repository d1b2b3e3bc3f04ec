/** Planted bugs in the bin, and in the moves that it depends on. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const binBugs: readonly PlantedBug[] = [
  {
    name: "the bin has moved files",
    rule: "bin",
    file: "lib/storage/versions/named_files.ts",
    find: 'if (to !== undefined) return { type: "moved", tombstone, to };',
    replace: "",
  },
  {
    name: "the bin lacks files that had several versions",
    rule: "bin",
    file: "lib/files/bin/bin.ts",
    find: "= this.filesOf(name);",
    replace: "= this.filesOf(name).filter(({ contents }) => contents.length === 1);",
  },
  {
    name: "the bin lacks a file whose name a moved file has had since",
    rule: "bin",
    file: "lib/files/bin/bin.ts",
    find: "files.findIndex(",
    replace: "files.slice(0, 1).findIndex(",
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
  {
    name: "the bin hides a file whose name is in use again",
    rule: "bin",
    file: "lib/files/bin/bin.ts",
    find: "all.filter((one) => one !== file)",
    replace: "[]",
  },
  {
    name: "the bin has the temporary files of saves",
    rule: "bin",
    file: "lib/storage/versions/named_files.ts",
    find: 'if (document !== undefined) return { type: "saved"',
    replace: 'if (false) return { type: "saved"',
  },
  {
    name: "thinning takes a deleted file first",
    rule: "lastCopy",
    file: "lib/storage/versions/thinning.ts",
    find: "a.turn - b.turn",
    replace: "b.turn - a.turn",
  },
  {
    name: "the last copy of an overwritten file is dropped silently",
    rule: "lastCopy",
    file: "lib/storage/versions/version_choice.ts",
    find: 'isRecent ? "overwritten" : undefined',
    replace: "undefined",
  },
  {
    name: "a second write hides the loss of an original",
    rule: "lastCopy",
    file: "lib/storage/versions/version_choice.ts",
    find: '? "originals" : "older"',
    replace: '? "older" : "older"',
  },
  {
    name: "--keep-at-least counts no copy as protected",
    rule: "lastCopy",
    file: "lib/storage/versions/version_choice.ts",
    find: 'group === "older" || keepAtLeastMs === 0',
    replace: "true",
  },
  {
    name: "--keep-at-least refuses writes for older versions",
    rule: "room",
    file: "lib/storage/versions/version_choice.ts",
    find: 'group === "older" || keepAtLeastMs === 0',
    replace: "keepAtLeastMs === 0",
  },
];
