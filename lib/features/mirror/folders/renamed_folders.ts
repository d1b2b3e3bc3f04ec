/**
 * Handles folders that are renamed or deleted in the ring as a whole. The ring has only files, but a folder here has
 * more: its permissions, and files that take no part.
 *
 * A renamed folder is one step, which comes before all others. The state moves with it, so the next plan finds the
 * changes of both sides under their new names:
 *
 * | the file here | the new folder of the ring has | result                                                   |
 * | ------------- | ------------------------------ | -------------------------------------------------------- |
 * | any, or none  | the last common content        | it moves with its state; a save or a deletion follows    |
 * | unchanged     | a later change                 | it moves with its state; that change follows             |
 * | unchanged     | no record of it                | it is deleted, or moved elsewhere, before the rename     |
 * | changed       | another content, or none       | it moves without a state: it is a conflict or a new file |
 */
import { effectOf } from "../../../files/versions/path_removal.ts";
import { commandKindOf } from "../../../protocol/records/command_kind.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { foldersOf, parentOf } from "../../../protocol/records/name.ts";
import { originOf } from "../../../protocol/records/origin.ts";
import { depthOf } from "../../../protocol/records/removal.ts";
import { filesOfDatabase, isLog } from "../../../file_kinds/sqlite_files.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { forEachInTurns, Turns } from "../../../runtime/turn.ts";
import { ignoreFileName } from "../../../sync/folder/excluded_files.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { shellWord } from "../../../sync/words.ts";
import type { Planned } from "../mirror.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import { emptiedMin } from "../note/evidence.ts";
import { closedOnlyHere, unknownChangeTime } from "../note/state.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";
import { type Entry, findRingChmod, type FolderStep, isExecutable, type RingStep } from "../plan.ts";
import { findRepository } from "../report/left_repositories.ts";
import { undoText } from "../report/notes.ts";
import { mayGainReaders } from "../report/published_files.ts";
import { removeEmptied, renameFolders } from "./empty_folders.ts";
import { newName, type Renaming } from "./folder_identity.ts";
import { type Candidate, findCandidates, recordedNames } from "./ring_moves.ts";

/** The renamed folders in one plan. */
export class RenamedFolders {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #planned: Planned;
  readonly #entries: ReadonlyMap<string, Entry>;
  readonly #steps: ReadonlyMap<string, FolderStep | RingStep>;
  /** The files of the folder that the plan moves. */
  readonly #sources: ReadonlySet<string>;
  readonly #turns = new Turns();

  constructor(planned: Planned, { parts, books }: { parts: MirrorParts; books: Bookkeeping }) {
    this.#parts = parts;
    this.#books = books;
    const { plan, entries } = this.#planned = planned;
    this.#entries = new Map(entries.map((entry) => [entry.name, entry]));
    this.#steps = new Map([...plan.ring, ...plan.folder].map((step) => [step.name, step]));
    this.#sources = new Set(plan.folder.flatMap((step) => step.type === "get" ? step.from ?? [] : []));
  }

  /** Yields the folders that can be renamed after the `first` steps; each when those before it have been renamed. */
  async *find(): AsyncGenerator<{ renaming: Renaming; first: readonly FolderStep[] }, void, void> {
    const candidates = await findCandidates(this.#planned.plan, this.#parts);
    const entered = recordedNames(candidates);
    for (const candidate of candidates) {
      const { renaming } = candidate;
      await this.#turns.share();
      if (!isFree(renaming, this.#parts) || !this.#isRenamedInRing(candidate)) continue;
      await this.#turns.share();
      const first = await this.#findFirstSteps(renaming, entered);
      if (first !== undefined && await this.#sendsNothingNew(renaming)) yield { renaming, first };
    }
  }

  /** Renames a folder, unless one of its `first` steps has failed. Returns whether it has. */
  async rename(renaming: Renaming, first: readonly FolderStep[]): Promise<boolean> {
    const { writer, folder, state, ring, report } = this.#parts;
    const { from, to } = renaming;
    if (first.some(({ type, name }) => type === "erase" && state.findFile(name))) return false;
    if (!folder.isThere || !isFree(renaming, this.#parts)) return false;
    const names = this.#namesIn(from);
    const added = [...folder.changed.keys()].filter((name) => name.startsWith(`${from}/`) && !state.findFile(name));
    const record = ring.find(names[0] ?? "");
    if (!writer.renameFolder(from, to)) return false;
    folder.replaced.rename(renaming);
    renameFolders(renaming, this.#parts);
    await forEachInTurns(names, (name) => this.#moveState(name, renaming));
    for (const name of added) this.#books.planAgain(newName(name, renaming));
    if (record !== undefined) removeEmptied({ name: from, record, isAlone: false }, this.#parts);
    for (const name of [parentOf(from), parentOf(to), to]) await writer.syncFolder(name);
    report.print(`renamed ${from}/ to ${to}/`);
    return true;
  }

  #isRenamedInRing({ renaming, move, isRecorded }: Candidate): boolean {
    const { ring, state } = this.#parts;
    const deletion = ring.changed.get(move.from);
    if (deletion === undefined) return false;
    const removes = factOf(deletion, "removes");
    // Without `removes`, as from S3, a deletion does not say whether the folder is gone. Mirrors mark a folder that stays.
    const isGone = removes === undefined
      ? !state.findFolder(renaming.from)?.stamp
      : removes > 0 && removes <= depthOf(ring.nameInRing(`${renaming.from}/`));
    if (!isGone) return false;
    const names = this.#namesIn(renaming.from);
    const isReused = (name: string) =>
      isRecorded && (ring.changed.get(name)?.stamp ?? "") > deletion.stamp && this.#findBase(name, renaming);
    if (!names.every((name) => ring.changed.get(name)?.deleted || isReused(name))) return false;
    if (isRecorded) return true;
    // A deleted folder and a new one may have an equal file, such as a licence. A move is one change.
    const isMove = removes !== undefined && deletion.stamp === ring.changed.get(move.to)?.stamp;
    return isMove || 2 * names.filter((name) => this.#findMoved(name, renaming)).length >= names.length;
  }

  /** The steps that take the files out of a folder which do not move with it; `undefined` if one can do neither. */
  async #findFirstSteps(renaming: Renaming, entered: ReadonlySet<string>): Promise<readonly FolderStep[] | undefined> {
    const { tree, folder, ring, place } = this.#parts;
    const names = this.#namesIn(renaming.from);
    if (names.some((name) => [name, newName(name, renaming)].some((one) => this.#books.is(one, "held")))) {
      return undefined;
    }
    // A file that was renamed in the new folder has a tombstone there, which `due_names.ts` has dropped.
    const renamed = names.filter((name) => this.#sources.has(name)).map((name) => newName(name, renaming))
      .filter((name) => !ring.changed.has(name));
    if (renamed.length > 0) await ring.refresh(renamed);
    const others: string[] = [];
    await forEachInTurns(names, (name) => {
      if (!this.#findBase(name, renaming) && tree.findFacts(name)) others.push(name);
    });
    const typeOf = (name: string) => this.#steps.get(name)?.type;
    const canLeave = (name: string) =>
      filesOfDatabase(name).every((file) => typeOf(file) === "erase" || !tree.findFacts(file));
    // In a public mirror, the old name of a deleted file may be all that keeps it private.
    const canFollow = (name: string) =>
      ring.hasNew(newName(name, renaming)) ? folder.changed.has(name) : place.isPrivate && typeOf(name) === "put";
    if (!others.every((name) => canLeave(name) || canFollow(name))) return undefined;
    const leaving = new Set(others.filter(canLeave));
    // A move must not create the new name of another renamed folder, nor meet a file that has come with one.
    // A new file under the old name would move along.
    const entersRenamed = ({ type, name }: FolderStep) =>
      type === "get" &&
      foldersOf(name).some((to) =>
        to === renaming.to || to === renaming.from || (entered.has(to) && (tree.isFree(to) || tree.findFacts(name)))
      );
    const { first = [], within = [] } = Object.groupBy(
      this.#planned.plan.folder.filter((step) => leaving.has(step.type === "get" ? step.from ?? "" : step.name)),
      (step) => entersRenamed(step) ? "within" : "first",
    );
    // Files that have moved within the folder would be downloaded again. A move onto another file may be a conflict.
    const isCostly = 2 * within.length > names.length && findRepository(renaming.from, this.#parts) === undefined;
    return isCostly || first.some(({ type, sha256 }) => type === "get" && sha256) ? undefined : first;
  }

  /**
   * Whether a folder has nothing that only its old name holds back: a doubted, a withheld or an ignored file, or an
   * unsent change that the new name would publish. The person who has moved the folder has not seen that change.
   */
  async #sendsNothingNew(renaming: Renaming): Promise<boolean> {
    const { from, to } = renaming;
    const isHeldBack = (name: string) =>
      name.startsWith(`${from}/`) &&
      ((this.#entries.get(name) ?? this.#books.of(name)).doubt !== undefined || this.#books.is(name, "withheld"));
    if (this.#entries.keys().some(isHeldBack) || this.#books.pending.keys().some(isHeldBack)) return false;
    const hasChanges = this.#parts.folder.changed.keys().some((name) => name.startsWith(`${from}/`));
    if (hasChanges && await mayGainReaders(renaming, this.#parts)) {
      this.#parts.notes.warn(
        `${from}/ was moved to ${to}/, which more people may read. Your changes stay in ${from}/: ` +
          "move them yourself if those people may see them",
      );
      return false;
    }
    if (await staysLeftOut(renaming, this.#parts)) return true;
    this.#parts.notes.warn(
      `${from}/ was renamed to ${to}/. Its files that are not mirrored stay in ${from}/, ` +
        `as ${ignoreFileName} would not leave out all of them under the new name. ` +
        "Add the new name to that file, and move them yourself",
    );
    return false;
  }

  #moveState(name: string, renaming: Renaming): void {
    const { state, ring, folder, tree } = this.#parts;
    const [to, synced, deletion] = [newName(name, renaming), state.findFile(name), ring.find(name)];
    const [record, changedAt] = [this.#findBase(name, renaming), folder.changed.get(name)];
    if (synced === undefined || deletion === undefined) return;
    // On FAT, a saved file may have its old facts.
    const isSaved = folder.rewritten.has(name) || this.#steps.get(name)?.type === "put";
    const facts = isSaved ? { ...synced.facts, changed: unknownChangeTime } : synced.facts;
    const { sha256, isExecutable, isOwn } = synced;
    // A change of the mode by the ring follows as a step. So does a `chmod` here that has closed the file.
    const found = tree.findFile(to);
    const isUnsent = changedAt !== undefined && synced.closedInode === "";
    const isOnlyHere = synced.closedInode === closedOnlyHere && found?.closedInode;
    const closedInode = isUnsent ? "" : isOnlyHere ? closedOnlyHere : found?.closedInode;
    const newest = ring.changed.get(to);
    const changesMode = newest && closedInode !== undefined &&
      findRingChmod(newest, synced) === (closedInode ? "opens" : "closes");
    const file = { sha256, facts, isExecutable, closedInode, isOwn: isOwn && isLog(name) };
    if (record) this.#books.noteEqual(to, changesMode ? synced : record, file);
    if (changedAt !== undefined) folder.noteChanged(to, changedAt);
    else if (!record || !tree.isUnchanged(to, facts)) this.#books.planAgain(to);
    // The old name may have got a new file meanwhile.
    if (deletion.deleted) this.#books.noteEqual(name, deletion);
    else this.#books.forget(name);
  }

  /** The version that the state notes under the new name of a file; `undefined` if the file gets no state. */
  #findBase(name: string, renaming: Renaming): Pick<FileRecord, "stamp"> | undefined {
    const { state, ring } = this.#parts;
    const [synced, record] = [state.findFile(name), ring.changed.get(newName(name, renaming))];
    const step = this.#steps.get(name);
    // The plan replaces the file, instead of deleting it, if a new file has taken its name.
    const isUnchanged = step?.type === "erase" || (step?.type === "get" && step.sha256 === synced?.sha256);
    const isOutdated = isUnchanged && synced && record && record.stamp > synced.stamp;
    return this.#findMoved(name, renaming) ?? (isOutdated ? synced : undefined);
  }

  /** The ring's record under the new name of a file, if that is the file of the state. */
  #findMoved(name: string, renaming: Renaming): FileRecord | undefined {
    const { state, ring } = this.#parts;
    const [synced, record] = [state.findFile(name), ring.changed.get(newName(name, renaming))];
    if (synced === undefined || record === undefined || record.deleted) return undefined;
    return record.sha256 === synced.sha256 && isExecutable(record) === synced.isExecutable ? record : undefined;
  }

  /** The files of the state below a folder that take part. */
  #namesIn(folder: string): readonly string[] {
    const { state, selection } = this.#parts;
    return state.names(folder).filter((name) => selection.reasonForFile(name) === undefined).toArray();
  }
}

function isFree({ from, to }: Renaming, { tree }: MirrorParts): boolean {
  if (tree.look(from).type !== "folder") return false;
  // `a/` may become `a/2026/`, if it has no `2026` yet.
  const { type } = tree.look(foldersOf(to).find((folder) => parentOf(folder) === from) ?? to);
  const isOtherCase = parentOf(to) === parentOf(from) && to.toLowerCase() === from.toLowerCase();
  return type === "absent" || (type === "spelling" && isOtherCase);
}

/**
 * Whether no file would be sent under the new name that is left out under the old one, as by a line of `.ringignore`.
 */
async function staysLeftOut(renaming: Renaming, { tree, selection }: MirrorParts): Promise<boolean> {
  const [folders, turns] = [[renaming.from], new Turns()];
  for (const folder of folders) {
    for (const { name, isDirectory } of tree.list(folder)) {
      if (turns.isOver) await turns.share();
      const reasonFor = (name: string) => isDirectory ? selection.reasonForFolder(name) : selection.reasonForFile(name);
      const isLeftOut = reasonFor(name) !== undefined;
      if (isLeftOut && reasonFor(newName(name, renaming)) === undefined) return false;
      if (!isLeftOut && isDirectory) folders.push(name);
    }
  }
  return true;
}

/**
 * Checks that the mirrored folder itself has not been renamed or deleted in the ring. That would empty the folder on
 * every machine.
 *
 * @throws {LocalError} while it is gone, and this folder still has its files.
 */
export function assertPathExists({ path, place, tree, ring, state, selection, hasKey }: MirrorParts): void {
  const { prefix, isPrivate } = place;
  if (prefix === "" || ring.changed.size === 0) return;
  const newest = ring.changed.values().reduce((max, { deleted, stamp }) => !deleted && stamp > max ? stamp : max, "");
  if (!ring.changed.values().some(({ stamp }) => stamp > newest)) return;
  const removesPath = (record: FileRecord) => {
    if (!record.deleted) return false;
    const { type } = commandKindOf(originOf(record));
    if (!["move", "mirror", "site", "siteOff", "program", "other"].includes(type)) return false;
    const effect = effectOf(record, { place: prefix });
    return effect === "ends" || (effect === "endsIfLast" && type !== "mirror" && areAllGone());
  };
  let allGone: boolean | undefined;
  const areAllGone = () =>
    allGone ??= state.fileCount >= emptiedMin &&
      state.names().every((name) => ring.changed.get(name)?.deleted || selection.reasonForFile(name));
  const [, end] =
    ring.changed.entries().find(([name, record]) =>
      removesPath(record) && state.findFile(name) !== undefined &&
      selection.reasonForFile(name) === undefined && tree.findFacts(name) !== undefined
    ) ?? [];
  if (end === undefined || end.stamp <= newest) return;
  const { what = "another program", command } = originOf(end);
  const folder = shellWord(path);
  throw new LocalError(
    `Nothing is mirrored, as the folder ${prefix} was moved or deleted in the ring (${what}). ` +
      (command === undefined ? "" : `To bring it back: ${undoText(command, { hasKey })}. `) +
      `To mirror it at its new path, delete ${path}/${mirrorFolder} and start again: ` +
      `ring mirror ${folder} --to NAME/${isPrivate ? " --private" : ""}. ` +
      "If the deletion was intended, delete the files here, too",
  );
}
