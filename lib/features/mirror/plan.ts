/**
 * The plan of `ring mirror`: how a folder and the ring become equal.
 *
 * Three trees decide: the files in the folder, the files in the ring, and the files as both had them when they were
 * equal last. The third tree tells which side has changed a file:
 *
 * 1. If only one side has changed a file, the other side gets the change.
 * 2. A changed file wins over a deletion.
 * 3. Of two changed files the one with the newer date wins. The other one is kept (`conflict_copies.ts`). A file of the
 *    folder that is empty or cut off never wins: a power failure leaves such files.
 * 4. A server that was away knows only older records. They change nothing.
 * 5. The side that has changed the executable bit decides about it, also if the other side has changed the content.
 * 6. Servers that are apart each accept a change, and later keep the one with the greater stamp. If the ring's record
 *    was written without knowing this folder's last edit, that edit counts as a change again. The lineage of the record
 *    tells that (`ancestry.ts`), and between mirrors also the `Series` of their writes.
 * 7. The files of an open database get no steps if one of them would be replaced, deleted, or in a conflict.
 * 8. A doubted name deletes nothing in the ring. A content that the ring has had loses; any other is a conflict. If the
 *    ring has deleted that content, and not only moved it, the file stays in the folder, and is withheld.
 * 9. A `chmod` that closes or opens a file is a change (`owner_only.ts`). If the sides disagree, the file is closed.
 *
 * The planner is a pure function. Each step has a condition: if somebody has changed the file since, the step does
 * nothing, and the name is planned again. The three trees are from Dropbox's Nucleus, and so are the random histories
 * that test them.
 */
import { factOf } from "../../protocol/records/facts.ts";
import { isMirrorCommand, originOf } from "../../protocol/records/origin.ts";
import { databaseOf } from "../../file_kinds/sqlite_files.ts";
import type { Replaceable, Series } from "../../protocol/requests.ts";
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../ring/stamp.ts";
import { isConflict } from "./databases/database_logs.ts";

/** The evidence that a change in the folder may be nobody's work: see `evidence.ts`. */
export type Doubt = "copy" | "cut" | "noState" | "rules";

/** A change of the folder's file: other users of the computer may no longer read it, or may read it again. */
export type Chmod = "closes" | "opens";

/** One name in the three trees. All fields are observations. */
export interface Entry {
  readonly name: string;
  /** The file in the folder. `modified` is its date, in milliseconds since 1970. */
  readonly local?: {
    readonly sha256: string;
    readonly modified: number;
    readonly isExecutable?: boolean;
    readonly hasClosedMode?: boolean;
    readonly chmod?: Chmod | undefined;
  } | undefined;
  /** The file when both sides were equal last; without a hash, it was deleted then. */
  readonly synced?: {
    readonly sha256?: string;
    readonly stamp: Stamp;
    readonly isExecutable?: boolean;
    /** Present if this folder has written the record. */
    readonly series?: Series;
  } | undefined;
  /** The newest record of the ring, which may be a tombstone; absent if the ring has none. */
  readonly remote?: FileRecord | undefined;
  /** Whether the name belongs to a database that a program on this machine has open (`database_logs.ts`). */
  readonly isOpen?: boolean;
  /** Whether the file is a log that its database does not need. It gives way to any change of the ring. */
  readonly isSpent?: boolean;
  /** Whether the key of the mirror may only read the file. */
  readonly isReadOnly?: true;
  /**
   * The result of a look at the versions of `remote` (`ancestry.ts`): its history lacks `synced`; somebody has
   * deleted `synced` in between, knowing it; or its lineage has passed over `synced`.
   */
  readonly descent?: "unrelated" | "deleted" | "forked";
  readonly doubt?: Doubt | undefined;
  /**
   * With a doubt: the ring has had the content of the file under this name. Or it has purged or deleted the name after
   * the date of the file, and has no content to compare with. A file in a renamed folder may have the past of its old
   * name.
   */
  readonly past?: "had" | "purged" | "deleted" | "ignored";
}

/** A step that changes the ring. */
export type RingStep =
  /** Puts the file of the folder, if it still has this content, and the ring still has the version `replaces`. */
  | {
    readonly type: "put";
    readonly name: string;
    readonly sha256: string;
    readonly replaces: Replaceable;
    readonly series: Series;
    readonly isExecutable: boolean;
    /** Present, and true, if a `chmod` has opened the file, whose version in the state is `replaces`. */
    readonly opens?: true;
    /** A file of the ring with this content, so that it is not sent: this one, or one that the same plan removes. */
    readonly from?: string;
    /**
     * Without `from`: another name that had this content when both sides were equal last, and has lost it in the
     * folder. The file was renamed, but the ring cannot move it, as one side has a newer file or a tombstone at that
     * name.
     */
    readonly oldName?: string;
    /**
     * Present if the folder does not have this content at `name`, and the step only carries it along with its renamed
     * folder (`whole_moves.ts`): the name that the file has here.
     */
    readonly successor?: string;
    /** The file of the ring that loses a conflict. */
    readonly loser?: FileRecord;
    /** Present, and true, if the file was changed here, and deleted in the ring. For a database, that is a conflict. */
    readonly undeletes?: true;
  }
  /** Deletes the file of the ring, if it still has the version `replaces`, with the content `sha256`. */
  | {
    readonly type: "remove";
    readonly name: string;
    readonly sha256: string;
    readonly replaces: Stamp;
    readonly series: Series;
  };

/**
 * A step that changes the folder, if the folder still has the content `sha256` at `name`; or no file, if that is
 * absent.
 */
export type FolderStep =
  & {
    /** Present if a doubt has decided the step. Without a conflict copy, the file of the folder is set aside. */
    readonly doubt?: Doubt;
    /** The name in the ring and in the state, if the folder of the file was renamed here (`renamed_here.ts`). */
    readonly follows?: string;
    /** With `follows`: the file of the ring loses a conflict, and becomes only a copy. */
    readonly loses?: true;
  }
  & ({
    readonly type: "get";
    readonly name: string;
    readonly sha256?: string | undefined;
    readonly record: FileRecord;
    /** Present, and true, if the file of the folder loses a conflict: it has to be kept first. */
    readonly keep?: true;
    /** Present if only the folder has changed the executable bit: the new content gets this bit. */
    readonly isExecutable?: boolean;
    /** A file with the wanted content that the same plan erases: it is moved, and nothing is downloaded. */
    readonly from?: string;
  } | { readonly type: "erase"; readonly name: string; readonly sha256: string; readonly record: FileRecord });

/** Both sides are equal already: only the third tree changes. */
export interface NoteStep {
  readonly type: "note";
  readonly name: string;
  /** The record may be a tombstone. */
  readonly record: FileRecord;
}

export type Put = Extract<RingStep, { type: "put" }>;
export type Remove = Extract<RingStep, { type: "remove" }>;
export type Get = Extract<FolderStep, { type: "get" }>;
export type Erase = Extract<FolderStep, { type: "erase" }>;
export type Step = RingStep | FolderStep | NoteStep;

/** The steps for some names. */
export interface Plan {
  readonly ring: readonly RingStep[];
  readonly folder: readonly FolderStep[];
  readonly notes: readonly NoteStep[];
  /** The files that wait for the user: each may be a purged or deleted one, or a save that the ring has never had. */
  readonly withheld: readonly string[];
  /** The databases whose files wait until they are closed. */
  readonly open: ReadonlySet<string>;
}

/** The facts for a plan beside its entries. */
export interface PlanOptions {
  /** The names that have changed, too, but get no steps yet. */
  readonly waiting?: readonly Entry[];
  /** If the folder is a copy, the original has made the writes up to this stamp. */
  readonly copied?: Stamp;
}

/** The steps of single names, before any of them are joined into moves. */
export interface Decisions extends Pick<Plan, "open"> {
  readonly entries: readonly Entry[];
  readonly steps: readonly Step[];
}

/** Plans the steps for some names. With very many, a caller may pause between the two halves. */
export function planMirror(entries: Iterable<Entry>, options: PlanOptions = {}): Plan {
  return completePlan(decideSteps(entries, options), options);
}

/** The first half of {@linkcode planMirror}: decides about each name. */
export function decideSteps(entries: Iterable<Entry>, { copied = "" }: PlanOptions): Decisions {
  const all = [...entries];
  const open = new Set<string>();
  const waits = ({ name }: Step) => open.size > 0 && open.has(databaseOf(name));
  const decided = all.filter((entry) => !isWithheld(entry)).map((entry) => ({
    entry,
    step: decideStep(entry, copied),
  }));
  const sent = new Set(
    (all.some(({ doubt }) => doubt) ? decided : []).flatMap(({ entry, step }) =>
      step?.type === "put" && entry.doubt !== "cut" && !entry.past ? step.sha256 : []
    ),
  );
  const steps = decided.flatMap(({ entry, step: usual }) => {
    // A renamed file is not gone, and only its move keeps it private.
    const step = sent.has(entry.synced?.sha256 ?? "") ? usual : withDoubt(usual, entry);
    if (entry.isOpen && step !== undefined && needsClosed(step)) open.add(databaseOf(entry.name));
    return step ?? [];
  }).filter((step) => !waits(step));
  return { entries: all, steps, open };
}

/** The second half of {@linkcode planMirror}: finds the moves, and sorts the steps by their sides. */
export function completePlan({ entries: all, steps, open }: Decisions, { waiting = [] }: PlanOptions): Plan {
  const { put = [], remove = [], get = [], erase = [], note = [] } = Object.groupBy(steps, ({ type }) => type) as {
    [Type in Step["type"]]?: Extract<Step, { type: Type }>[];
  };
  const gets = withMoves(get, erase);
  const kept = findKept(erase, gets);
  return {
    ring: [
      ...withOldNames(withMoves(put, remove), [...waiting, ...all]),
      ...remove,
    ],
    folder: [...gets, ...erase.filter(({ name }) => !kept.has(name))],
    notes: note,
    withheld: [...all.filter(isWithheld).map(({ name }) => name), ...kept],
    open,
  };
}

/** The doubted files that would leave the folder. A log stays only with its database: it would damage a newer one. */
function findKept(erasures: readonly Erase[], gets: readonly Get[]): ReadonlySet<string> {
  if (!erasures.some(({ doubt }) => doubt)) return new Set();
  const moved = new Set(gets.map(({ from }) => from));
  const names = new Set(erasures.filter(({ name, doubt }) => doubt && !moved.has(name)).map(({ name }) => name));
  return new Set(names.keys().filter((name) => names.has(databaseOf(name))));
}

function isWithheld({ past }: Entry): boolean {
  return past !== undefined && past !== "had";
}

/** Whether a step must wait for an open database. In a conflict, the folder's database would be renamed. */
export function needsClosed(step: Step): boolean {
  return step.type === "get" || step.type === "erase" || isConflict(step);
}

/** Decides about one name; `undefined` if there is nothing to do. */
function decideStep(entry: Entry, copied: Stamp): Step | undefined {
  const { name, local, remote } = entry;
  const synced = entry.descent === "unrelated" ? undefined : entry.synced;
  const series = nextSeries(entry, copied);
  const here = local?.sha256;
  const there = remote === undefined || remote.deleted ? undefined : remote;
  const isExecutableHere = local?.isExecutable === true;
  const wasExecutable = synced?.isExecutable === true;
  const replaces = there?.stamp ?? "";
  const chmod = entry.isReadOnly ? undefined : local?.chmod;
  const opens = chmod === "opens" && replaces === synced?.stamp && { opens: true } as const;
  const put: Put = {
    type: "put",
    name,
    sha256: here ?? "",
    replaces,
    series,
    isExecutable: isExecutableHere,
    ...opens,
  };
  if (here === there?.sha256) {
    const isBehind = synced !== undefined && synced.stamp > (remote?.stamp ?? "");
    if (remote === undefined || isBehind) return undefined;
    if (there !== undefined && isExecutable(there) !== isExecutableHere) {
      return isExecutableHere === wasExecutable
        ? { type: "get", name, sha256: here, record: there }
        : { ...put, from: name };
    }
    if (opens || chmod === "closes") return { ...put, from: name };
    // A closed folder is not enough for a marked file: the `chmod` that opens the folder would open the file everywhere.
    if (synced?.sha256 !== undefined && findRingChmod(remote, synced) === (local?.hasClosedMode ? "opens" : "closes")) {
      return { type: "get", name, sha256: here, record: remote };
    }
    const isNoted = synced === undefined
      ? there === undefined
      : synced.stamp === remote.stamp && synced.sha256 === here && local?.chmod === undefined;
    return isNoted ? undefined : { type: "note", name, record: remote };
  }
  const hasChangedHere = here !== synced?.sha256 || isOverlooked(entry);
  const hasChangedThere = synced === undefined
    ? there !== undefined
    : remote !== undefined && (remote.stamp > synced.stamp || isForgotten(remote, synced));
  if ((!hasChangedHere || (entry.isSpent && hasChangedThere)) && remote !== undefined) {
    if (!hasChangedThere) return undefined;
    if (there !== undefined) {
      const keepsBit = here !== undefined && isExecutableHere !== wasExecutable;
      const bit = keepsBit && { isExecutable: isExecutableHere };
      return { type: "get", name, sha256: here, record: there, ...bit };
    }
    return here === undefined ? undefined : { type: "erase", name, sha256: here, record: remote };
  }
  if (here === undefined) {
    if (there === undefined) return undefined;
    return hasChangedThere
      ? { type: "get", name, record: there }
      : { type: "remove", name, sha256: there.sha256, replaces: there.stamp, series };
  }
  if (!hasChangedThere) return put;
  if (there === undefined) return synced?.sha256 === undefined ? put : { ...put, undeletes: true };
  const hasOnlyNewBit = there.sha256 === synced?.sha256 && isExecutable(there) !== wasExecutable;
  if (hasOnlyNewBit) return { ...put, isExecutable: isExecutable(there) };
  // The file was moved away and back, or its deletion was undone: the save here has started from this content.
  if (there.sha256 === synced?.sha256 && here !== emptySha256 && !entry.isReadOnly) return put;
  const mayWin = here !== emptySha256 && !entry.isReadOnly;
  const isNewer = mayWin && (local?.modified ?? 0) > (there.modified ?? stampMillis(there.stamp));
  return isNewer ? { ...put, loser: there } : { type: "get", name, sha256: here, record: there, keep: true };
}

/** The rule for doubts. `step` is the one that the name would get without a doubt. */
function withDoubt(step: Step | undefined, entry: Entry): Step | undefined {
  const { name, doubt, local, remote } = entry;
  if (doubt === undefined || step === undefined || remote === undefined || local?.sha256 === remote.sha256) return step;
  if (step.type === "remove") return { type: "get", name, record: remote, doubt };
  if (local !== undefined && entry.past === "had") {
    return { type: remote.deleted ? "erase" : "get", name, sha256: local.sha256, record: remote, doubt };
  }
  // Any other content has a conflict already, unless the ring's file is unchanged. Then a whole file is a plain save.
  if (step.type !== "put" || remote.deleted || doubt !== "cut") return step;
  return { type: "get", name, sha256: step.sha256, record: remote, keep: true, doubt };
}

/**
 * The series of the folder's next write. It goes on until somebody else writes the file. A copy of a folder begins new
 * series: otherwise the original would take the copy's writes for its own, and see no conflict.
 */
function nextSeries({ local, synced, remote }: Entry, copied: Stamp): Series {
  const isOwn = synced !== undefined && (remote?.stamp ?? "") <= synced.stamp && synced.stamp > copied;
  return isOwn && synced.series !== undefined ? synced.series : newSeries({ local, remote });
}

/** The series that begins with the write of `local`. */
export function newSeries({ local, remote }: Pick<Entry, "local" | "remote">): Series {
  const first = local === undefined ? "" : `${local.modified} ${local.sha256.slice(0, 8)}`;
  return { after: remote?.stamp ?? "", first };
}

/** Whether somebody has replaced or deleted this folder's last edit without having received it. */
export function isOverlooked({ synced, remote, descent }: Entry): boolean {
  if (descent === "forked") return true;
  if (synced?.series === undefined || remote === undefined || descent === "deleted") return false;
  const series = seriesOf(remote);
  if (series === undefined || remote.stamp <= synced.stamp) return false;
  // A folder that is restored from a backup, or copied, finds later writes of its own series.
  const isSame = series.after === synced.series.after && series.first === synced.series.first;
  return !isSame && series.after < synced.stamp;
}

/** The series of a mirror's write. Stored writes of other commands may have a copy of that fact. */
export function seriesOf(record: FileRecord): Series | undefined {
  return isMirrorCommand(originOf(record)) ? factOf(record, "series") : undefined;
}

/** Whether a file was deleted, and the ring has dropped the tombstone: only the version that was deleted is known. */
function isForgotten(remote: FileRecord, { sha256, stamp }: NonNullable<Entry["synced"]>): boolean {
  return remote.deleted === true && remote.stamp === stamp && sha256 !== undefined;
}

/** Whether a file of the ring has the executable bit. */
export function isExecutable(record: Pick<FileRecord, "more">): boolean {
  return factOf(record, "executable") === true;
}

/** Whether a record closes or opens the file of a folder that has had the version with this stamp. */
export function findRingChmod(record: FileRecord, { stamp }: { readonly stamp: Stamp }): Chmod | undefined {
  if (record.deleted || record.stamp <= stamp) return undefined;
  if (factOf(record, "ownerOnly")) return "closes";
  return (factOf(record, "opened") ?? "") >= stamp ? "opens" : undefined;
}

/** Moves files whose content the plan would delete at one path, and transfer to another. */
export function withMoves<Transfer extends Put | Get>(
  transfers: readonly Transfer[],
  deletions: readonly { readonly name: string; readonly sha256: string }[],
): readonly Transfer[] {
  if (deletions.length === 0) return transfers;
  const sources = Map.groupBy(deletions, ({ sha256 }) => sha256);
  const moves = new Map<Transfer, string>();
  for (const [sha256, steps] of Map.groupBy(transfers.filter(({ from }) => from === undefined), contentOf)) {
    const names = sources.get(sha256)?.map(({ name }) => name) ?? [];
    for (const [step, from] of pairByNames(steps, names)) moves.set(step, from);
  }
  return transfers.map((step) => moves.has(step) ? { ...step, from: moves.get(step) } : step);
}

function contentOf(step: Put | Get): string {
  return step.type === "put" ? step.sha256 : step.record.sha256;
}

/**
 * Chooses the old names of equal files. In a renamed folder they keep the ends of their paths, and so their
 * permissions.
 */
function pairByNames<Transfer extends Put | Get>(
  steps: readonly Transfer[],
  names: readonly string[],
): Iterable<readonly [step: Transfer, from: string]> {
  const [[first], [only]] = [steps, names];
  if (first === undefined || only === undefined) return [];
  if (steps.length === 1 && names.length === 1) return [[first, only]];
  const [pairs, left] = [new Map<Transfer, string>(), new Set(names.toReversed())];
  for (let depth = names.reduce((max, name) => Math.max(max, name.split("/").length), 0); depth >= 0; depth--) {
    const endOf = (name: string) => depth === 0 ? "" : name.split("/").slice(-depth).join("/");
    const byEnd = Map.groupBy(left, endOf);
    for (const step of steps) {
      const from = pairs.has(step) ? undefined : byEnd.get(endOf(step.name))?.pop();
      if (from === undefined) continue;
      pairs.set(step, from);
      left.delete(from);
    }
  }
  return pairs;
}

/** Adds the old name to each renamed file that the ring cannot move. Empty files are all equal, and get none. */
function withOldNames(puts: readonly Put[], entries: readonly Entry[]): readonly Put[] {
  if (puts.every(({ from }) => from !== undefined)) return puts;
  const oldNames = new Map<string, string>();
  for (const { name, local, synced: { sha256 = emptySha256 } = {} } of entries) {
    if (sha256 !== emptySha256 && sha256 !== local?.sha256) oldNames.set(sha256, name);
  }
  return puts.map((step) => {
    const oldName = step.from === undefined ? oldNames.get(step.sha256) : undefined;
    return oldName === undefined ? step : { ...step, oldName };
  });
}
