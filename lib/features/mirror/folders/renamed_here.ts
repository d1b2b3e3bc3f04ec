/**
 * Lets the changes of other machines follow a folder that was renamed here, as on a laptop that was offline.
 *
 * 1. The rename waits. The changes of the ring are planned as if the folder still had its old name.
 * 2. Their steps change the files under the new name, and the state under the old one.
 * 3. The next plan finds a plain rename, and sends it as one change.
 *
 * A file stays under the old name if it is a database that is in use or that both sides have changed, or if the new
 * name has more readers. The mirror tells the user.
 */
import { foldersOf, namesText } from "../../../protocol/records/name.ts";
import { filesOfDatabase, isLog } from "../../../file_kinds/sqlite_files.ts";
import { findOpenSign, isConflict, isSqlite } from "../databases/database_logs.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import { withAncestry } from "../observe/ancestry.ts";
import { type Entry, type FolderStep, type Get, type Plan, planMirror } from "../plan.ts";
import { mayGainReaders } from "../report/published_files.ts";
import { FolderIdentities, newName, type Renaming } from "./folder_identity.ts";

/** The steps that follow renamed folders, and these folders. */
export interface Following {
  readonly steps: readonly FolderStep[];
  readonly renamings: readonly Renaming[];
}

/** Plans the changes of the ring in the folders whose rename is not sent yet. */
export async function planFollowing(
  entries: readonly Entry[],
  { parts, books }: { parts: MirrorParts; books: Bookkeeping },
): Promise<Following> {
  const { tree, ring, state } = parts;
  const changes = entries.filter(({ name, local, doubt }) => !local && !doubt && ring.changed.has(name));
  const renamings = new FolderIdentities(parts).findUnsentRenamings(changes.map(({ name }) => name));
  if (renamings.size === 0) return { steps: [], renamings: [] };
  const byName = new Map(entries.map((entry) => [entry.name, entry]));
  const [steps, followed]: [FolderStep[], Renaming[]] = [[], []];
  for (const [renaming, inside] of Map.groupBy(changes, ({ name }) => findRenaming(name, renamings))) {
    if (renaming === undefined || !state.hasFolder(renaming.from) || tree.look(renaming.from).type === "folder") {
      continue;
    }
    // If the ring has deleted or moved the whole folder, the renamed one stays.
    const isInRing = state.names(renaming.from).some((name) => !ring.find(name)?.deleted);
    const followers = inside.filter(({ remote }) => isInRing || !remote?.deleted).flatMap((entry) => {
      const to = newName(entry.name, renaming);
      const there = byName.get(to);
      return canFollow({ from: entry.name, to }, { there, parts, books }) ? { ...entry, local: there?.local } : [];
    });
    const found = (await planSteps(followers, parts)).filter((step) =>
      !((step.loses ?? isConflict(step)) && isSqlite(newName(step.name, renaming), parts))
    );
    if (found.length === 0 || await mayGainReaders(renaming, parts, { isSent: false })) continue;
    for (const step of found) steps.push({ ...step, name: newName(step.name, renaming), follows: step.name });
    followed.push(renaming);
  }
  return { steps, renamings: followed };
}

/** The outermost renamed folder of a file, unless a folder in between has moved elsewhere. */
function findRenaming(name: string, renamings: ReadonlyMap<string, Renaming>): Renaming | undefined {
  const [outermost, ...inner] = foldersOf(name).flatMap((folder) => renamings.get(folder) ?? []);
  return outermost && inner.reduce((outer, one) => one.to === newName(one.from, outer) ? outer : one, outermost);
}

/** Whether the new name of a file takes part, and is either free or has a plain file that is due: the entry `there`. */
function canFollow(
  { from, to }: Renaming,
  { there, parts, books }: { there: Entry | undefined; parts: MirrorParts; books: Bookkeeping },
): boolean {
  const { tree, ring, selection, clock } = parts;
  const isInRing = (name: string) => ring.find(name) !== undefined && !ring.find(name)?.deleted;
  if (selection.findLeftOut(to) !== undefined || isInRing(to) || isLog(to)) return false;
  const hasLog = filesOfDatabase(from).filter(isLog).some(isInRing) ||
    filesOfDatabase(to).filter(isLog).some((log) => tree.findFacts(log));
  if (hasLog || findOpenSign(to, parts) !== undefined) return false;
  if (there?.local !== undefined) return (there.doubt ?? there.past) === undefined;
  return tree.look(to).type === "absent" && books.is(to, "changed") && !books.isPostponed(to, clock.now());
}

/** The steps that bring the changes of the ring. */
async function planSteps(entries: readonly Entry[], parts: MirrorParts): Promise<readonly FolderStep[]> {
  const { ring, folder, notes } = planMirror(await withAncestry(entries, parts), {
    copied: parts.state.fact("copied"),
  });
  // These files have the content of the ring already, as after a crash in step 2.
  const equal = notes.flatMap(({ name, record }): Get | [] =>
    record.deleted ? [] : { type: "get", name, sha256: record.sha256, record }
  );
  const plain = folder.map((step): FolderStep => {
    if (step.type === "erase") return step;
    const { from: _, ...download } = step;
    return download;
  });
  const losers = ring.flatMap((step): Get | [] =>
    step.type === "put" && step.loser ? { type: "get", name: step.name, record: step.loser, loses: true } : []
  );
  return [...plain, ...equal, ...losers];
}

/** Names the files that stay under the old name. Call this while the state still has the old names. */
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
    parts.notes.warn(
      `You have renamed ${from}/ to ${to}/. Newer files from other computers stay in ${from}/${names}. ` +
        "Compare them with yours, and move or delete them",
    );
  }
}
