/** Planted bugs in the undo of empty folders. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const folderBugs: readonly PlantedBug[] = [
  {
    name: "the undo of a rename leaves an empty twin",
    rule: "folders",
    file: "lib/files/history/folder_steps.ts",
    find: '? "filled" : step;',
    replace: '? "filled" : undefined;',
  },
  {
    name: "an undo brings back no empty folder",
    rule: "folders",
    file: "lib/files/history/folder_steps.ts",
    find: "if (files.some(isOther)) return undefined;",
    replace: "return undefined;",
  },
  {
    name: "an undo removes a folder that has gained a file",
    rule: "folders",
    file: "lib/files/history/folder_steps.ts",
    find: "if (records.some(test)) return true;",
    replace: "",
  },
  {
    name: "an undo passes over ring private of a folder that somebody has made",
    rule: "folderPermissions",
    file: "lib/files/history/undo_plan.ts",
    find: 'type === "private" && setsPermission(marker)',
    replace: "false",
  },
  {
    name: "the rename of an empty album ends its link",
    rule: "folderLinks",
    file: "lib/features/webdav/folder_copy.ts",
    find: "...(isCopied && { moved: true })",
    replace: "...(isCopied && name !== internalNames.markers + to && { moved: true })",
  },
  {
    name: "the link of an empty album does not follow an undo",
    rule: "folderLinks",
    file: "lib/server/access/link_targets.ts",
    find: "if (versions.length === 0) return undefined;",
    replace: "",
  },
];
