/** The planted bugs that only histories with mirrors find. */
import type { PlantedBug } from "../planted_bugs.ts";

/** Bugs of the mirror. */
export const mirrorBugs: readonly PlantedBug[] = [
  {
    name: "a mirror plans with half of a list after it has missed changes",
    rule: "equal",
    needsSmallBounds: true,
    file: "lib/features/mirror/notice/mirrored_ring.ts",
    find: "this.#isCompared = false; const status",
    replace: "const status",
  },
  {
    name: "a mirror keeps no copy of its own file that loses a conflict",
    rule: "saves",
    file: "lib/features/mirror/plan.ts",
    find: "record: there, keep: true }",
    replace: "record: there }",
  },
  {
    name: "a mirror deletes the files that an incomplete copy of its folder lacks",
    rule: "saves",
    file: "lib/features/mirror/note/evidence.ts",
    find: "const isCopy = ",
    replace: "const isCopy = false && ",
  },
  {
    name: "a mirror publishes new files while something private is missing",
    rule: "equal",
    file: "lib/features/mirror/folders/private_folders.ts",
    find: "names.length === 0 || (!isRecent && known.size === 0)",
    replace: "true",
  },
  {
    name: "a link opens the folder that has replaced its own",
    rule: "equal",
    file: "lib/features/mirror/folders/replaced_folders.ts",
    find: "this.#set(folder, { original: last });",
    replace: "",
  },
  {
    name: "a mirror fills an emptied folder again",
    rule: "saves",
    file: "lib/features/mirror/wait/waiting.ts",
    find: "if (isOver) return { ...rest, entries: [...others, ...gone] };",
    replace: "if (isOver) return { ...rest, entries: [...others, ...gone.map((one) => " +
      '({ ...one, doubt: gone.length === fileCount ? "copy" as const : undefined }))] };',
  },
  {
    name: "a save by renaming opens a file on the other machines",
    rule: "modes",
    file: "lib/features/mirror/notice/local_tree.ts",
    find: "isForAll && before === inode",
    replace: "isForAll && before",
  },
  {
    name: "a single write records no lineage",
    rule: "unseenEdits",
    file: "lib/server/backend/backend.ts",
    find: 'const facts = ask.type === "CHANGE"',
    replace: "const facts = true",
  },
  {
    name: "a later write hides a fork in the lineage",
    rule: "unseenEdits",
    file: "lib/protocol/records/lineage.ts",
    find: "return previous && findFork(previous, { stamp, versions });",
    replace: "return undefined;",
  },
  {
    name: "a mirror keeps no edit that a phone has continued",
    rule: "unseenEdits",
    file: "lib/features/mirror/observe/ancestry.ts",
    find: "const origin = own && originOf(own);",
    replace: "const origin = undefined;",
  },
];
