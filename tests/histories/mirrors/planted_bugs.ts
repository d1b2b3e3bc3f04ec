/** The planted bugs that only histories with mirrors find. */
import type { PlantedBug } from "../planted_bugs.ts";

/** Bugs of the mirror. */
export const mirrorBugs: readonly PlantedBug[] = [
  {
    name: "a mirror keeps no copy of its own file that loses a conflict",
    rule: "saves",
    file: "lib/sync/mirror/plan.ts",
    find: "record: there, keep: true }",
    replace: "record: there }",
  },
  {
    name: "a mirror keeps the ring's file that loses a conflict only as a version",
    rule: "saves",
    file: "lib/sync/mirror/plan.ts",
    find: "{ ...put, loser: there }",
    replace: "put",
  },
  {
    name: "a mirror finds no conflict in the changes at two servers that were apart",
    rule: "saves",
    file: "lib/sync/mirror/plan.ts",
    find: " || isOverlooked(entry)",
    replace: "",
  },
  {
    name: "a mirror that was away sends a purged or deleted file again after ring gc",
    rule: "saves",
    file: "lib/sync/mirror/ring_versions.ts",
    find:
      "return await ifAllowed(() => client.newestVersion(name)) ?? await findPurge(client, name);",
    replace: "return undefined;",
  },
  {
    name: "a mirror deletes the files that an incomplete copy of its folder lacks",
    rule: "saves",
    file: "lib/sync/mirror/doubted_files.ts",
    find: "const isCopy = ",
    replace: "const isCopy = false && ",
  },
  {
    name: "a mirror sends a file that a copy of its folder has cut off",
    rule: "saves",
    file: "lib/sync/mirror/doubted_files.ts",
    find: "this.#short.add(name);",
    replace: "continue;",
  },
  {
    name: "a mirror misses that its folder is restored from a backup while it runs",
    rule: "saves",
    file: "lib/sync/mirror/seal.ts",
    find: "return this.#read() === this.#facts;",
    replace: "return true;",
  },
  {
    name: "a mirror deletes the files that were removed while they were ignored",
    rule: "saves",
    file: "lib/sync/mirror/doubted_files.ts",
    find: "rules !== this.#seen.rules",
    replace: "false",
  },
  {
    name: "a mirror takes back a save that keeps the size and the date of the file",
    rule: "saves",
    file: "lib/sync/mirror/state.ts",
    find: " && a.changed === b.changed",
    replace: "",
  },
  {
    name: "a mirror takes back a save that comes during a download",
    rule: "saves",
    file: "lib/sync/mirror/folder_writer.ts",
    find: "if (!this.#tree.isUnchanged(name, replaces)) return undefined;",
    replace: "",
  },
  {
    name: "a mirror says that it is equal while saves wait",
    rule: "equal",
    file: "lib/sync/mirror/mirror.ts",
    find: "const isEqual = folder.changed.size + ",
    replace: "const isEqual = ",
  },
  {
    name: "a mirror trusts the events, and scans only once an hour",
    rule: "equal",
    file: "lib/sync/folder/folder_watcher.ts",
    find: "usual: { msMin: 15_000,",
    replace: "usual: { msMin: 3_600_000,",
  },
  {
    name: "a mirror keeps its empty folders to itself",
    rule: "equal",
    file: "lib/sync/mirror/mirrored_folder.ts",
    find: "const isEmpty = ",
    replace: "const isEmpty = false && ",
  },
  {
    name: "a mirror takes the files of a backup without its state for saves",
    rule: "saves",
    file: "lib/sync/mirror/restored_files.ts",
    find: "if (!isFromBackup) return false;",
    replace: "return false;",
  },
  {
    name: "a mirror is silent about a finished file that ends in .part",
    rule: "equal",
    file: "lib/sync/mirror/mirrored_folder.ts",
    find: 'reason === "unfinished"',
    replace: "false",
  },
  {
    name: "a mirror reports that it is behind, and never that it has caught up",
    rule: "equal",
    file: "lib/sync/mirror/reporter.ts",
    find: "isIdle ? undefined :",
    replace: "false ? undefined :",
  },
];
