/**
 * Sends a folder that was renamed here as one move of all its files. Its links follow only such a move, and only a
 * moved file keeps its versions. The other changes in the folder are steps of their own:
 *
 * 1. Deleted files leave under their old names, and so do those that were moved out.
 * 2. The folder moves. Files that were edited or renamed in it move as the ring has them: they are carried.
 * 3. It gets its new files. The next plan finds the edits and renames of the carried ones.
 *
 * Nothing is carried to a name with more readers: an edit may have removed what these must not see. There an edited
 * file is a deleted one and a new one.
 */
import { foldersOf, foldersOfAll, isHeadersFile } from "../../../protocol/records/name.ts";
import { databaseOf, filesOfDatabase } from "../../../file_kinds/sqlite_files.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { type Group, groupSteps } from "../act/transfers.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import { unknownChangeTime } from "../note/state.ts";
import { type Entry, newSeries, type Put, type Remove, type RingStep, withMoves } from "../plan.ts";
import { keepsReaders } from "../report/published_files.ts";
import { FolderIdentities, newName, type Renaming } from "./folder_identity.ts";

/** Renamed folders by their old names. */
type Renamings = ReadonlyMap<string, Renaming>;

/** The moves that carry a file or a database with its logs, and the puts that wait for the next plan instead. */
interface Carriage {
  readonly renaming: Renaming;
  readonly moves: readonly (Put & { readonly from: string })[];
  readonly deferred: readonly Put[];
}

/** Replaces the puts of the files that were edited or renamed in a renamed folder by the moves that carry them. */
export async function withCarriedFiles(
  planned: readonly RingStep[],
  { entries, parts, books }: { entries: readonly Entry[]; parts: MirrorParts; books: Bookkeeping },
): Promise<readonly RingStep[]> {
  const folders = new FolderIdentities(parts);
  // A new folder may have all the file names of a renamed one.
  const mayHaveLeft = ({ type, name }: RingStep) => type === "remove" || parts.folder.replaced.above(name).length > 0;
  const renamings = folders.findUnsentRenamings(planned.filter(mayHaveLeft).map(({ name }) => name));
  if (renamings.size === 0) return planned;
  // In a site, visitors would miss a page between its move and its upload.
  const whole = parts.place.isPrivate ? withReusedNames(planned, { entries, renamings, parts }) : planned;
  const removals = whole.filter((step) => step.type === "remove");
  const puts = await pairByFolders(whole.filter((step) => step.type === "put"), { removals, renamings });
  const steps = new Set<RingStep>([...puts, ...removals]);
  // The server's verdict knows only the present passwords.
  if (puts.some(({ name, from }) => from === undefined && isHeadersFile(name))) return [...steps];
  const carriages = await findCarriages(puts, { removals, renamings, parts, books });
  for (const [renaming, group] of Map.groupBy(carriages, ({ renaming }) => renaming)) {
    const moves = group.flatMap(({ moves }) => moves);
    const inner = [...foldersOfAll(moves.map(({ from }) => from))].filter((one) => one.startsWith(`${renaming.from}/`));
    if (!await keepsReaders(renaming, { moves, parts }) || !folders.carryInodes(inner, renaming)) continue;
    for (const put of group.flatMap(({ deferred }) => deferred)) steps.delete(put);
    for (const move of moves) steps.add(move);
  }
  return [...steps];
}

/**
 * Postpones the steps of a renamed folder that has a file which neither a live server nor this folder has. The ring
 * would refuse the move, and with it all other files of its batch.
 */
export function holdBackMissing(
  steps: readonly RingStep[],
  { parts, books }: { parts: MirrorParts; books: Bookkeeping },
): readonly RingStep[] {
  const { missing } = parts.ring;
  if (missing.size === 0) return steps;
  const removed = steps.flatMap(({ type, name }) => type === "remove" ? name : []);
  const renamings = new FolderIdentities(parts).findUnsentRenamings(removed);
  if (renamings.size === 0) return steps;
  // A file that is deleted or uploaded needs no content of the ring, but a carried one does.
  const settled = new Set(removed);
  for (const step of steps) if (step.type === "put" && step.successor !== undefined) settled.delete(step.from ?? "");
  const held = new Set(missing.keys().flatMap((name) => settled.has(name) ? [] : renamingsOf(name, renamings)));
  return steps.filter(({ name }) => {
    const renaming = held.values().find(({ from, to }) => name.startsWith(`${from}/`) || name.startsWith(`${to}/`));
    if (renaming === undefined) return true;
    const text = `${renaming.from}/ is not renamed in the ring yet, as some of its files are missing. ` +
      "No live server has them: start the server that is off";
    books.postpone(name, new LocalError(text, { code: "missing" }));
    return false;
  });
}

/** Lets the files move along whose old names a new folder uses. The next plan sends the new files of these names. */
function withReusedNames(
  planned: readonly RingStep[],
  { entries, renamings, parts }: { entries: readonly Entry[]; renamings: Renamings; parts: MirrorParts },
): readonly RingStep[] {
  const puts = new Map(planned.filter((step) => step.type === "put").map((put) => [put.name, put]));
  const copied = findCopiedBack(entries, { renamings, parts });
  const removals = entries.flatMap(({ name, local, remote, doubt }): Remove | [] => {
    const [synced, to] = [local && parts.state.findFile(name), nameAfter(name, renamings)];
    // `noteInode` has marked the files of the earlier folder.
    const hasMoved = synced?.facts.changed === unknownChangeTime && to !== name && puts.has(to);
    if (!hasMoved || doubt || synced.stamp !== remote?.stamp) return [];
    if (renamingsOf(name, renamings).some((renaming) => copied.has(renaming))) return [];
    return { type: "remove", name, sha256: synced.sha256, replaces: synced.stamp, series: newSeries({ remote }) };
  });
  const reused = new Set(removals.map(({ name }) => databaseOf(name)));
  const waits = ({ type, name }: RingStep) => type === "put" && reused.has(databaseOf(name));
  // A file that is moved to such a name cannot wait, as its own folder has to move whole.
  if (puts.values().some((put) => put.from !== undefined && waits(put))) return planned;
  return [...planned.filter((step) => !waits(step)), ...removals];
}

/**
 * The folders that were renamed as a safety copy, as in `mv p p.bak; cp -a p.bak p`: the work goes on under the old
 * name. That has one of its files again with the same date, or half of them with the same content.
 */
function findCopiedBack(
  entries: readonly Entry[],
  { renamings, parts: { state } }: { renamings: Renamings; parts: MirrorParts },
): ReadonlySet<Renaming> {
  const files = entries.flatMap(({ name, local }) => {
    const renaming = renamingsOf(name, renamings).at(-1);
    const synced = renaming && state.findFile(name);
    if (renaming === undefined || synced === undefined) return [];
    const isSame = local?.sha256 === synced.sha256;
    return { renaming, isSame, hasDate: isSame && local.modified === synced.facts.modified };
  });
  const isCopy = (some: typeof files) =>
    some.some(({ hasDate }) => hasDate) || 2 * some.filter(({ isSame }) => isSame).length >= some.length;
  return new Set([...Map.groupBy(files, ({ renaming }) => renaming)].flatMap(([one, some]) => isCopy(some) ? one : []));
}

/** The renamed folders above a file, the outermost first. */
function renamingsOf(name: string, renamings: Renamings): readonly Renaming[] {
  return foldersOf(name).flatMap((folder) => renamings.get(folder) ?? []);
}

/** The name that a file has got with its folders. */
function nameAfter(name: string, renamings: Renamings): string {
  const innermost = renamingsOf(name, renamings).at(-1);
  return innermost === undefined ? name : newName(name, innermost);
}

/** Corrects the planner's guess among equal files, such as the licences of two projects: each stays in its folder. */
async function pairByFolders(
  puts: readonly Put[],
  { removals, renamings }: { removals: readonly Remove[]; renamings: Renamings },
): Promise<readonly Put[]> {
  const byNewName = new Map<string, Remove>();
  await forEachInTurns(removals, (removal) => byNewName.set(nameAfter(removal.name, renamings), removal));
  const sourceOf = ({ name, sha256 }: Put) => byNewName.get(name)?.sha256 === sha256 ? byNewName.get(name) : undefined;
  if (puts.every((put) => (sourceOf(put)?.name ?? put.from) === put.from)) return puts;
  const paired = puts.map((put): Put => {
    const [{ from, oldName: _, ...upload }, source] = [put, sourceOf(put)];
    if (source !== undefined) return { ...upload, from: source.name };
    return from === undefined || from === put.name ? put : { ...upload, oldName: from };
  });
  const used = new Set(puts.map(sourceOf));
  return withMoves(paired, removals.filter((removal) => !used.has(removal)))
    .map(({ oldName, ...put }) => oldName === undefined || put.from !== undefined ? put : { ...put, oldName });
}

async function findCarriages(
  puts: readonly Put[],
  { removals, renamings, parts: { tree, folder, state, ring, selection }, books }: {
    removals: readonly Remove[];
    renamings: Renamings;
    parts: MirrorParts;
    books: Bookkeeping;
  },
): Promise<readonly Carriage[]> {
  const bySource = new Map(puts.map((put) => [put.from, put]));
  const byDatabase = Map.groupBy(puts, ({ name }) => databaseOf(name));
  const entered = new Set(renamings.values().map(({ to }) => to));
  const isAwaited = (name: string) => folder.changed.has(name) && tree.findFacts(name) !== undefined;
  const isFree = (name: string) => !ring.hasNew(name) && !books.is(name, "held") && !books.hasFailed(name);
  const carriages: Carriage[] = [];
  await forEachInTurns(Map.groupBy(removals, ({ name }) => databaseOf(name)), ([name, files]) => {
    const successor = bySource.get(name)?.name ?? nameAfter(name, renamings);
    const above = renamingsOf(name, renamings);
    const renaming = above.find(({ to }) => successor.startsWith(`${to}/`) && !isIn(entered, to)) ?? above[0];
    if (renaming === undefined || !isIn(entered, successor)) return;
    const deferred = [...new Set([successor, newName(name, renaming)])].flatMap((one) => byDatabase.get(one) ?? []);
    const isPlain = deferred.length === files.length &&
      files.every(({ name }) => bySource.get(name)?.name === newName(name, renaming));
    if (isPlain || !isAwaited(successor) || !isFree(successor)) return;
    // These steps may be part of other moves, as after `mv 2.jpg 3.jpg; mv 1.jpg 2.jpg`.
    const sources = deferred.flatMap(({ from, oldName }) => from ?? oldName ?? []);
    const isApart = sources.every((source) => filesOfDatabase(name).includes(source)) &&
      files.every((file) => !bySource.has(file.name) || sources.includes(file.name));
    const moves = files.map(({ name: from, sha256 }) => {
      const isExecutable = state.findFile(from)?.isExecutable ?? false;
      const name = newName(from, renaming);
      const series = newSeries({
        local: { sha256, modified: tree.findFacts(successor)?.modified ?? 0 },
        remote: ring.find(name),
      });
      return { type: "put", name, from, sha256, replaces: "", series, isExecutable, successor } as const;
    });
    const mayMove = moves.every(({ name }) => isFree(name) && selection.reasonForFile(name) === undefined);
    if (isApart && mayMove) carriages.push({ renaming, moves, deferred });
  });
  return carriages;
}

/** Divides a batch into the changes that the ring gets one after another. */
export async function divideBatch(
  steps: readonly RingStep[],
  parts: MirrorParts,
): Promise<readonly (readonly RingStep[])[]> {
  const moves = await new FolderIdentities(parts).findRenamingsOf(steps);
  if (moves.size === 0) return [steps];
  const left = new Set(moves.values().map(({ from }) => from));
  const entered = new Set(moves.values().map(({ to }) => to));
  // Without its `_headers`, the old folder would be open for a moment.
  const leaves = ({ type, name }: RingStep) => type === "remove" && isIn(left, name) && !isHeadersFile(name);
  // A new file under the old name of a folder would end its links before they have followed it.
  const takesOldName = (step: RingStep) =>
    step.type === "put" && step.replaces === "" &&
    foldersOf(step.name).some((folder) => left.has(folder) && !step.from?.startsWith(`${folder}/`));
  const stageOf = ({ steps }: Group<RingStep>) => {
    const [renaming] = steps.flatMap((step) => moves.get(step) ?? []);
    const followsMove = steps.some(takesOldName);
    if (renaming && (followsMove || isIn(entered, renaming.to))) return "arriving";
    if (renaming) return isIn(left, renaming.from) ? "inner" : "moving";
    if (followsMove || steps.some(({ type, name }) => type === "put" && isIn(entered, name))) return "added";
    return steps.some(leaves) ? "leaving" : "moving";
  };
  const { leaving, inner, moving, arriving, added } = Object.groupBy(groupSteps(steps, () => 0), stageOf);
  return [leaving, inner, moving, arriving, added].flatMap((groups) =>
    groups ? [groups.flatMap(({ steps }) => steps)] : []
  );
}

function isIn(folders: ReadonlySet<string>, name: string): boolean {
  return foldersOf(name).some((folder) => folders.has(folder));
}
