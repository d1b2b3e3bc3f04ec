/**
 * Tells the user when a folder was renamed here while another machine has changed files in it. The rename takes along
 * only what this machine had, so these changes stay under the old name.
 */
import { foldersOf } from "../../protocol/records/name.ts";
import { namesText } from "../words.ts";
import type { MirrorParts } from "./bookkeeping.ts";
import { FolderIdentities } from "./folder_identity.ts";
import type { Plan } from "./plan.ts";

/** Call this before the steps are carried out, while the state has the old names. */
export function reportSplitFolders(plan: Plan, parts: MirrorParts): void {
  const received = plan.folder.filter(({ type }) => type === "get").map(({ name }) => name);
  const filled = new Set(received.flatMap(foldersOf));
  const moved = plan.ring.filter((step) =>
    step.type === "put" && step.from !== undefined && foldersOf(step.from).some((folder) => filled.has(folder))
  );
  const renamings = new FolderIdentities(parts).findRenamings(moved.map(({ name }) => name))
    .filter(({ from }) => filled.has(from));
  const oldNames = new Set(renamings.map(({ from }) => from));
  for (const { from, to } of renamings) {
    if (foldersOf(from).some((outer) => oldNames.has(outer))) continue;
    const names = namesText(received.filter((name) => name.startsWith(`${from}/`)));
    parts.notes.warn(`You have renamed ${from}/ to ${to}/. Newer files from other machines stay in ${from}/${names}`);
  }
}
