/**
 * Decides which changed names are due. Like the planner, these are pure functions: `due_names.ts` reads the disk.
 *
 * | a name that is    | waits                                                                             |
 * | ----------------- | --------------------------------------------------------------------------------- |
 * | saved             | until its file has rested                                                         |
 * | one of many saved | until the whole folder has rested, and for deletions: they are all one change     |
 * | saved again       | for the file or folder that had this name before, and is renamed                  |
 * | gone              | for the last deletion, and for each new file that is not read yet: it may be this |
 * | moved             | for those files, and for deletions beside it: a renamed folder is one change      |
 * | new               | as a moved one, while a folder is renamed: it may be an edited file of that       |
 * | of a database     | for its other files (`database_logs.ts`)                                          |
 *
 * Times are in milliseconds, by the monotonic clock.
 */
import { foldersOfAll } from "../../../protocol/records/name.ts";
import { withDatabaseLogs } from "../databases/database_logs.ts";
import { type FileFacts, sizeAndDate, unknownChangeTime } from "../note/state.ts";
import type { Entry } from "../plan.ts";

/** The time of a change that was made while the mirror was off. */
export const beforeStart = -Infinity;

/** The time at which every wait is over. A dry run looks at the names then. */
export const endOfTime = Infinity;

/** The length of a wait that only an event ends. */
export const untilEvent = Infinity;

/** How long things must be unchanged before they are due. */
export const restMs = {
  knownFile: 50,
  newFile: 200,
  /** The whole folder, while many files change. */
  manyFiles: 300,
  deletion: 2000,
  /** A deletion, if most files are gone. */
  mostDeleted: 10_000,
} as const;

/** How long things wait at most. */
export const waitMsMax = {
  /** A changed file for its event, if the ring has reported its name first. */
  event: 5000,
  /** Many changed files for further ones. */
  manyFiles: 10_000,
  /** A deletion for others that follow quickly. */
  deletion: 60_000,
} as const;

/** If at least this many files change, they are sent as one change. */
export const togetherMin = 8;

/** The result of a look at one changed name. */
export type Observation =
  & { readonly name: string }
  & (
    /** All is known that the planner needs. `before` are the facts in the state. */
    | { readonly type: "ready"; readonly entry: Entry; readonly before?: FileFacts | undefined }
    /** The file is missing in the folder since the time `at`. */
    | { readonly type: "gone"; readonly entry: Entry; readonly at: number }
    /** The name may be ready in `ms`. Its file has these facts, if it is being written or hashed. */
    | { readonly type: "unsettled"; readonly ms: number; readonly facts?: FileFacts; readonly mayBeMoved?: boolean }
    /** The new file of the folder is hashed in a later turn. */
    | { readonly type: "unread"; readonly facts: FileFacts }
    /** The new file of the ring is planned in a later turn. */
    | { readonly type: "queued" }
    /** A transfer has the name, and its file is unchanged; or it has the whole folder. */
    | { readonly type: "held" }
  );

type Observed<Type> = Extract<Observation, { type: Type }>;

/** All that one turn has seen. */
export interface Observations {
  readonly names: readonly Observation[];
  /** How many files the state has. */
  readonly fileCount: number;
  /** Whether events or a scan may be about to add names. */
  readonly mayFindMore: boolean;
  /** Whether enough files wait for their transfers: see `turn_budget.ts`. */
  readonly isCrowded: boolean;
  /** Whether some of the missing files were in a folder that has a new name. */
  readonly hasRenamedFolder: boolean;
}

/** The names that are due, and those that wait. */
export interface Choice {
  readonly entries: readonly Entry[];
  /** The unsettled names. Files that are due may have had these names. */
  readonly waiting: readonly string[];
  /** The time until more names may be due. */
  readonly nextMs: number;
}

/** Chooses the names that the planner gets at the time `now`. */
export function chooseDue(observations: Observations, now: number): Choice {
  const { names, fileCount, mayFindMore, isCrowded, hasRenamedFolder } = observations;
  const byType = Object.groupBy(names, ({ type }) => type) as { [Type in Observation["type"]]?: Observed<Type>[] };
  const { ready = [], gone: missing = [], unsettled = [], unread = [], queued = [] } = byType;
  const { due, gone } = withDatabaseLogs(
    { due: ready.map(({ entry }) => entry), gone: missing.map(({ entry }) => entry) },
    names.values().filter(({ type }) => type !== "ready" && type !== "gone").map(({ name }) => name),
  );
  const reused = findReused(ready, [...unsettled, ...unread]);
  const others = due.filter(({ name }) => !reused.has(name));
  const deleted = new Set(gone);
  const { ripe, leftMs } = findRipe(missing.filter(({ entry }) => deleted.has(entry)), { fileCount, now });
  const expectsMove = unread.length > 0 || unsettled.some(({ mayBeMoved }) => mayBeMoved);
  const isOver = leftMs <= 0 && !mayFindMore;
  const hasBacklog = isCrowded ? unread.length > 0 && missing.length > 0 : unread.length + queued.length > 0;
  const waitMs = unsettled.reduce((min, { ms }) => Math.min(min, ms), leftMs > 0 ? leftMs : untilEvent);
  const rest = { waiting: unsettled.map(({ name }) => name), nextMs: hasBacklog ? 0 : waitMs };

  if (gone.length === 0) return { ...rest, entries: others };
  const retaken = new Set(ready.flatMap(({ name, before }) => before?.changed === unknownChangeTime ? name : []));
  const renamed = hasRenamedFolder && { hasRenamedFolder, retaken };
  if (expectsMove) return { ...rest, entries: withoutDeletions(others, { gone, waits: "moves", ...renamed }) };
  if (isOver) return { ...rest, entries: [...others, ...gone] };
  if (ripe.length === 0) {
    return { ...rest, entries: withoutDeletions(others, { gone, waits: "many", ...renamed }) };
  }
  const unripe = [...deleted.difference(new Set(ripe))];
  return { ...rest, entries: [...withoutDeletions(others, { gone: unripe, waits: "none" }), ...ripe] };
}

/**
 * The time until a file that has changed at the time `at` may be read. A file in a new folder may have no events. Then
 * only the age of its date shows that it was just written.
 */
export function fileRestLeftMs(
  { at, ageMs, isNew }: { at: number; ageMs: number; isNew: boolean },
  now: number,
): number {
  if (now === endOfTime) return 0;
  return (isNew ? restMs.newFile : restMs.knownFile) - Math.min(now - at, ageMs);
}

/**
 * The time until any name is looked at, if many files have been changing `since` then, and the last one `at` that time.
 */
export function folderRestLeftMs({ since, at }: { since: number; at: number }, now: number): number {
  return since < now && now < since + waitMsMax.manyFiles ? at + restMs.manyFiles - now : 0;
}

/** After `mv log log.1`, a new `log` waits for `log.1`: only the state of `log` shows that `log.1` was renamed. */
function findReused(
  ready: readonly Observed<"ready">[],
  awaited: readonly Observed<"unsettled" | "unread">[],
): ReadonlySet<string> {
  const dates = new Set(ready.flatMap(({ before }) => before?.modified ?? []));
  if (dates.size === 0) return new Set();
  // Comparing numbers first saves a text for each file of a first upload.
  const found = new Set(awaited.flatMap(({ facts }) => facts && dates.has(facts.modified) ? sizeAndDate(facts) : []));
  return new Set(ready.filter(({ before }) => before && found.has(sizeAndDate(before))).map(({ name }) => name));
}

/**
 * All deletions wait for the last one, so that they are one change: that is due in `leftMs`. The `ripe` ones wait no
 * longer, as a program deletes a file now and then.
 */
function findRipe(
  gone: readonly Observed<"gone">[],
  { fileCount, now }: { fileCount: number; now: number },
): { ripe: readonly Entry[]; leftMs: number } {
  const ages = gone.map(({ at }) => now - at).sort((a, b) => a - b || 0);
  const isMost = gone.length > 1 && gone.length * 2 > fileCount;
  const waitMs = isMost ? restMs.mostDeleted : restMs.deletion;
  const isQuick = (ages[togetherMin] ?? restMs.deletion) < restMs.deletion;
  const isOverdue = (ages.at(-1) ?? 0) >= (isQuick ? waitMsMax.deletion : 2 * waitMs);
  const ripe = isOverdue ? gone.filter(({ at }) => now - at >= waitMs).map(({ entry }) => entry) : [];
  return { ripe, leftMs: waitMs - (ages[0] ?? waitMs) };
}

/**
 * The entries that need not wait for the deletions in `gone`. Moved files do not wait, unless more `moves` may follow:
 * a renamed folder has to be one change. With `many`, many changed files wait for the deletions.
 */
function withoutDeletions(
  entries: readonly Entry[],
  { gone, waits, hasRenamedFolder, retaken }: {
    gone: readonly Entry[];
    waits: "none" | "many" | "moves";
    hasRenamedFolder?: boolean;
    /** The names that a new folder may have taken from a renamed one. */
    retaken?: ReadonlySet<string>;
  },
): readonly Entry[] {
  const added = new Set(entries.flatMap(({ local, synced }) => local?.sha256 === synced?.sha256 ? [] : local?.sha256));
  const { moved = [], deleted = [] } = Object.groupBy(
    gone,
    ({ synced }) => added.has(synced?.sha256 ?? "") ? "moved" : "deleted",
  );
  // Programs such as `git checkout` delete and create files together.
  const saved = entries.filter(({ local, synced }) => local?.sha256 !== synced?.sha256);
  if (waits === "many" && deleted.length > 0 && saved.length >= togetherMin) return [];
  // The ring cannot have a file and a folder of the same name.
  const files = new Set(deleted.map(({ name }) => name));
  const folders = foldersOfAll(files);
  const names = new Set(entries.map(({ name }) => name));
  if (!names.isDisjointFrom(folders) || !files.isDisjointFrom(foldersOfAll(names))) return [];
  // A file that was changed in a renamed folder looks like a deleted one.
  const isSplit = waits === "many" && deleted.length > 0 &&
    (hasRenamedFolder || !folders.isDisjointFrom(foldersOfAll(moved.map(({ name }) => name))));
  if (waits !== "moves" && !isSplit) return [...entries, ...moved];
  // A new file in a renamed private folder must not be there before the others. Nor may one take an old name early.
  const contents = new Set(moved.map(({ synced }) => synced?.sha256));
  const isMoved = ({ name, local, synced }: Entry) =>
    local !== undefined && (synced?.sha256 === undefined || retaken?.has(name) || contents.has(local.sha256));
  return moved.length === 0 && !hasRenamedFolder ? entries : entries.filter((entry) => !isMoved(entry));
}
