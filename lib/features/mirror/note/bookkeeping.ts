/** The bookkeeping of a mirror: one record for each name that is not equal on both sides yet. */
import type { Remote } from "../../../client/remote.ts";
import { RingError } from "../../../client/ring_error.ts";
import { foldersOf, parentOf } from "../../../protocol/records/name.ts";
import { databaseOf, filesOfDatabase, isLog } from "../../../file_kinds/sqlite_files.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import type { Stamp } from "../../../ring/stamp.ts";
import type { Clock } from "../../../runtime/clock.ts";
import { nextTurn } from "../../../runtime/turn.ts";
import { ignoreFileName } from "../../../sync/folder/excluded_files.ts";
import type { WatchFs } from "../../../sync/folder/watches.ts";
import { localFailure } from "../../../sync/local_error.ts";
import type { Report } from "../../../sync/report.ts";
import { FileChangedError } from "../../../sync/send/put_file.ts";
import { DownloadSpace, NoSpaceError } from "../act/download_space.ts";
import type { FolderWriter } from "../act/folder_writer.ts";
import { KeptContents } from "../act/kept_contents.ts";
import type { LocalBodies } from "../act/local_bodies.ts";
import { type LocalTree, type Obstacle, obstacles } from "../notice/local_tree.ts";
import type { MirroredFolder } from "../notice/mirrored_folder.ts";
import type { MirroredNames } from "../notice/mirrored_names.ts";
import type { MirroredRing } from "../notice/mirrored_ring.ts";
import type { Doubt, FolderStep } from "../plan.ts";
import type { Notes, StuckReason } from "../report/notes.ts";
import type { MirroredPath } from "../start/mirrored_path.ts";
import type { Alarm } from "../wait/alarm.ts";
import { beforeStart } from "../wait/waiting.ts";
import type { FileFacts, MirrorState, SyncedFile } from "./state.ts";

/**
 * How long a file waits that could not be transferred, for example because a disk is full, in milliseconds: the first
 * time, and at most.
 */
const postponedMsMin = 5000;
const postponedMsMax = 80_000;

/** How long a missing file waits, in milliseconds. The wait ends when a live server has it. */
const missingMs = 3_600_000;

/** The errors of a step that needs such a content, or that expects a record which the server lacks. */
const missingKinds: readonly RingError["kind"][] = ["unavailable", "conflict", "notFound"];

/** How many names are saved without a pause. */
const savedNamesMax = 2500;

/** The parts of a mirror. `lib/features/mirror/cli/mirror.ts` creates them. */
export interface MirrorParts {
  readonly remote: Remote;
  readonly report: Report;
  /** The folder as the user has named it. */
  readonly path: string;
  readonly place: MirroredPath;
  /** Whether the mirror has a key, and not the secret of the ring. */
  readonly hasKey: boolean;
  /** The name of this machine in conflict copies: that of `ring join`, or else its host name. */
  readonly machine: string;
  readonly tree: LocalTree;
  readonly selection: MirroredNames;
  readonly folder: MirroredFolder;
  readonly writer: FolderWriter;
  readonly bodies: LocalBodies;
  readonly ring: MirroredRing;
  readonly state: MirrorState;
  readonly notes: Notes;
  /** Rings when the folder or the ring has changed. */
  readonly alarm: Alarm;
  readonly clock: Clock;
  readonly watchFs: WatchFs;
}

/** The content of a file in the folder. */
export type Content = Pick<SyncedFile, "sha256" | "facts" | "isExecutable" | "closedInode">;

/** The contents of the files that change, by their names. */
export type Contents = ReadonlyMap<string, Content>;

/** The state of a name that is not equal on both sides. */
export type Progress =
  /** It is planned when it has come to rest. */
  | { readonly type: "changed" }
  /** The new file is hashed in a later turn. `at` is its time in the changes of the folder. */
  | { readonly type: "unread"; readonly name: string; readonly at: number; readonly facts: FileFacts }
  /** The new file of the ring is planned in a later turn. */
  | { readonly type: "queued" }
  /** The large file is being hashed beside the loop. */
  | { readonly type: "hashing" }
  /** A transfer has the name. The fields are its entries in the changes of both sides at its planning. */
  | { readonly type: "held"; readonly changedAt: number | undefined; readonly record: FileRecord | undefined }
  /** The file waits for the user, as it may have been purged or deleted. */
  | { readonly type: "withheld" }
  /** A rule leaves out the file of the ring, although the user has not chosen that. */
  | { readonly type: "leftInRing"; readonly reason: StuckReason };

/** Why a file waits: a sentence, or the space that it needs. */
export type WaitReason = StuckReason | NoSpaceError;

/** The record of such a name. The optional fields outlast its states, until the name is settled. */
export interface Pending {
  readonly progress: Progress;
  /** The last hash: a file is not read again while it waits. */
  readonly hashed?: Pick<Content, "sha256" | "facts"> | undefined;
  /** The last failure: its time, how long the name waits after it, and why. Without a reason, it is `missing`. */
  readonly failure?: { readonly at: number; readonly ms: number; readonly reason?: WaitReason };
  readonly doubt?: Doubt | undefined;
  /** The old name in a move that the ring has not made yet. Another mirror may have moved that name first. */
  readonly movedFrom?: string | undefined;
  /** The command that has carried the file with its folder. Its edit belongs to that, so one undo takes back both. */
  readonly carriedBy?: Remote;
}

const changed = { type: "changed" } as const;

/** The record of a name about which nothing more is known. */
const plain: Pending = { progress: changed };

/** The record that most names of a first download share. */
const queued: Pending = { progress: { type: "queued" } };

/** The names of one mirror that are not equal on both sides. */
export class Bookkeeping {
  readonly contents = new KeptContents();
  readonly space: DownloadSpace;
  /** The names that have become equal since the start, and the bytes of their files. */
  readonly done = { files: 0, bytes: 0 };
  readonly #parts: MirrorParts;
  readonly #pending = new Map<string, Pending>();
  /** The folders of the files that the state has not saved yet. */
  readonly #unsavedFolders = new Set<string>();
  /** The folders whose identities were noted since the last save, and that have lost no file since. */
  readonly #identified = new Set<string>();
  /** The stamp of the last file that was noted as equal. */
  #sealedStamp: Stamp | undefined;
  #flushing: Promise<void> | undefined;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
    this.space = new DownloadSpace(parts, this);
  }

  /** The names that have a record. Those that have only changed are in the changes of the folder or of the ring. */
  get pending(): ReadonlyMap<string, Pending> {
    return this.#pending;
  }

  /**
   * Present while {@linkcode save} flushes folders. Downloads wait for it: their folders would block the loop at its
   * end.
   */
  get flushing(): Promise<void> | undefined {
    return this.#flushing;
  }

  of(name: string): Pending {
    return this.#pending.get(name) ?? plain;
  }

  /** Changes some fields of a record. */
  note(name: string, fields: Partial<Pending>): void {
    const next = { ...this.of(name), ...fields };
    const { progress, hashed, failure, doubt, movedFrom, carriedBy } = next;
    const isBare = !(hashed ?? failure ?? doubt ?? movedFrom ?? carriedBy);
    if (progress.type === "changed" && isBare) this.#pending.delete(name);
    else this.#pending.set(name, progress.type === "queued" && isBare ? queued : next);
  }

  /** Ends a state of a name, unless another one has followed. */
  end(name: string, type: Progress["type"]): void {
    if (this.is(name, type)) this.note(name, { progress: changed });
  }

  is(name: string, type: Progress["type"]): boolean {
    return this.of(name).progress.type === type;
  }

  /** The names that are in a state. */
  namesIn(type: Progress["type"]): readonly string[] {
    const names: string[] = [];
    for (const [name, { progress }] of this.#pending) if (progress.type === type) names.push(name);
    return names;
  }

  /** Keeps a name from being planned until its transfer ends. */
  hold(name: string): void {
    const { folder, ring } = this.#parts;
    this.#pending.set(name, {
      ...this.of(name),
      progress: { type: "held", changedAt: folder.changed.get(name), record: ring.changed.get(name) },
    });
  }

  /** Whether a held name was changed or settled since its planning: in the folder, or on any side. */
  isTouched(name: string, where: "folder" | "anywhere"): boolean {
    const { folder, ring } = this.#parts;
    const { progress: held } = this.of(name);
    if (held.type !== "held") return false;
    return folder.changed.get(name) !== held.changedAt ||
      (where === "anywhere" && ring.changed.get(name) !== held.record);
  }

  /**
   * Notes that a name needs no step. If the ring has reported a record newer than `stamp`, that one is still planned.
   */
  settle(name: string, stamp?: Stamp): void {
    const { folder, ring } = this.#parts;
    // Somebody may have saved the file during its transfer.
    if (!this.isTouched(name, "folder")) folder.settle(name);
    const { progress, doubt } = this.of(name);
    this.#pending.delete(name);
    this.contents.drop(name);
    // A transfer or a hash that is under way ends its state by itself.
    if (progress.type === "held" || progress.type === "hashing") {
      this.note(name, { progress, doubt: folder.changed.has(name) ? doubt : undefined });
    }
    ring.settle(name, stamp);
  }

  /**
   * Notes that both sides have the same `file`. Without `file`, the name is deleted on both sides. `isSent` marks the
   * mirror's own write.
   */
  noteEqual(
    name: string,
    { stamp, isSent = false }: Pick<FileRecord, "stamp"> & { readonly isSent?: boolean },
    file?: Content & Pick<SyncedFile, "isOwn" | "series">,
  ): void {
    this.#noteSynced(name, stamp, file);
    // The state may be saved much later, as without a network. A backup from before must be recognized meanwhile.
    // One renewal covers all writes of a change: they have one stamp, and the folder had them all before.
    if (!isSent || stamp !== this.#sealedStamp) this.#parts.folder.renewSeal();
    this.#sealedStamp = stamp;
    this.#unsavedFolders.add(parentOf(name));
    if (file !== undefined) this.#parts.folder.noteFilled(parentOf(name));
  }

  /** As {@linkcode noteEqual}, after a step of the folder. The rename that a step has followed is planned again. */
  noteReceived({ name, follows, record }: FolderStep, file?: Content & Pick<SyncedFile, "isOwn">): void {
    this.noteEqual(follows ?? name, record, file);
    if (follows === undefined) return;
    for (const folder of foldersOf(name)) this.#unsavedFolders.add(folder);
    for (const one of [follows, name]) this.planAgain(one);
  }

  /** As {@linkcode noteEqual}, for the files of a folder that has just been renamed into place. */
  noteNewFolder(folder: string, files: ReadonlyMap<string, SyncedFile>): void {
    for (const [name, file] of files) this.#noteSynced(name, file.stamp, file);
    this.#parts.folder.renewSeal();
    // The folders above it may be new, too.
    for (const name of ["", ...foldersOf(folder), folder]) this.#unsavedFolders.add(name);
    this.#parts.folder.noteFilled(folder);
  }

  #noteSynced(name: string, stamp: Stamp, file: Omit<SyncedFile, "stamp"> | undefined): void {
    const { state, ring, folder } = this.#parts;
    if (file === undefined) {
      for (const one of foldersOf(name)) this.#identified.delete(one);
      state.noteDeleted(name, stamp);
    } else {
      // The mirror may just have made the folder. With this file in the state, it would seem to replace an earlier one.
      const unknown = foldersOf(name).filter((one) => !this.#identified.has(one));
      folder.identify(unknown);
      for (const one of unknown) this.#identified.add(one);
      state.noteFile(name, { ...file, stamp });
    }
    this.done.files++;
    this.done.bytes += file?.facts.size ?? 0;
    this.settle(name, stamp);
    if (!ring.changed.has(name)) ring.noteShown(name);
  }

  /** Lets a server on the same disk share the blocks of a file that the ring has got. Does not wait for that. */
  shareBlocks(name: string, { sha256, facts: { size } }: Content): void {
    const { bodies, tree, notes } = this.#parts;
    if (!bodies.sharesBlocks) return;
    bodies.shareFile(tree.pathOf(name), { sha256, size }).catch((error) => {
      notes.reportFailure(name, localFailure(error, `share the blocks of ${name} with the server`));
    });
  }

  /**
   * Flushes the changed folders to the disk, then saves the state. Otherwise the state could list a file that a power
   * failure has lost, and the mirror would delete that file everywhere.
   */
  async save(): Promise<void> {
    const { folder } = this.#parts;
    while (!await this.#saveSome()) {
      await nextTurn();
      if (!folder.isThere) return;
    }
  }

  /** Returns whether all is saved. */
  async #saveSome(): Promise<boolean> {
    const { writer, state } = this.#parts;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#flushing = promise;
    try {
      for (const folder of [...this.#unsavedFolders]) {
        this.#unsavedFolders.delete(folder);
        await writer.syncFolder(folder);
      }
    } finally {
      this.#flushing = undefined;
      resolve();
    }
    // Transfers have ended meanwhile. No further one may end before the state is saved.
    for (const folder of this.#unsavedFolders) writer.syncFolderNow(folder);
    this.#unsavedFolders.clear();
    if (state.hasUnsaved) this.#parts.folder.renewSeal();
    this.#identified.clear();
    this.#parts.folder.replaced.save();
    state.save({ namesMax: savedNamesMax });
    return !state.hasUnsaved;
  }

  /** Plans a name again, as its file has changed. */
  planAgain(name: string): void {
    this.note(name, { hashed: undefined });
    this.contents.drop(name);
    this.#parts.folder.noteChanged(name, this.#parts.clock.now());
  }

  /** Forgets that both sides have had a file, and plans its name again: the ring's file counts as a new one. */
  forget(name: string): void {
    const { ring, state } = this.#parts;
    ring.repeat(name);
    state.forget(name);
    this.planAgain(name);
  }

  /**
   * Lets a file wait that could not be transferred, so that others go on. One that has changed is only planned again.
   */
  postpone(name: string, error: unknown): void {
    if (error instanceof FileChangedError) this.planAgain(name);
    else if (error instanceof NoSpaceError) this.#wait(name, error);
    else if (this.#parts.ring.missing.has(name) && error instanceof RingError && missingKinds.includes(error.kind)) {
      // `stuck_files.ts` reports all these files in one line.
      this.note(name, { failure: { at: this.#parts.clock.now(), ms: missingMs } });
    } else this.#wait(name, this.#parts.notes.explain(name, error), { error });
  }

  /** Whether a name waits for the user, or for a server that is off. All other files may be equal meanwhile. */
  waitsForOthers(name: string): boolean {
    const { progress, failure } = this.of(name);
    if (progress.type === "withheld") return true;
    return failure !== undefined && failure.reason === undefined && this.isPostponed(name, this.#parts.clock.now());
  }

  /** Lets a file wait for the user, as it may have been purged or deleted, or was ignored under its former name. */
  withhold(name: string, past: "purged" | "deleted" | "ignored"): void {
    this.note(name, { progress: { type: "withheld" } });
    const reason = past === "ignored"
      ? `Files in ${foldersOf(name)[0]}/ are not uploaded, as ${ignoreFileName} left them out before their ` +
        "folder was renamed: write the new name into that line, or remove the line to upload them"
      : `${name} is not uploaded, as it was ${past} in the ring: delete it here, or save it again to upload it`;
    this.#wait(name, { reason });
  }

  /** Lets a file wait that cannot be saved or deleted in the folder. */
  noteObstacle(name: string, obstacle: Obstacle): void {
    const verb = this.#parts.ring.find(name)?.deleted ? "is deleted" : "stays";
    const code = ["spelling", "reserved", "twin"].includes(obstacle) ? "badName" : "inTheWay";
    this.#wait(name, { reason: `${name} ${verb} only in the ring: ${obstacles[obstacle]}`, code });
  }

  #wait(name: string, reason: WaitReason, { error }: { readonly error?: unknown } = {}): void {
    const before = this.of(name).failure;
    const ms = before?.reason === undefined ? postponedMsMin : Math.min(2 * before.ms, postponedMsMax);
    this.note(name, { failure: { at: this.#parts.clock.now(), ms, reason } });
    if ("reason" in reason) this.#parts.notes.reportWaiting(name, { text: reason.reason, error });
  }

  /** The files that wait after a failure or are left in the ring, and the reasons. */
  *reasons(): Generator<[string, WaitReason], void, void> {
    for (const [name, { progress, failure }] of this.#pending) {
      const reason = progress.type === "leftInRing" ? progress.reason : failure?.reason;
      if (reason !== undefined) yield [name, reason];
    }
  }

  /** Whether a step of a name has failed since the ring answers. */
  hasFailed(name: string): boolean {
    return (this.of(name).failure?.at ?? beforeStart) !== beforeStart;
  }

  /** Ends all waits: the ring answers again. */
  endWaits(): void {
    for (const [name, { failure }] of this.#pending) {
      if (failure !== undefined) this.note(name, { failure: { ...failure, at: beforeStart } });
    }
  }

  /** Plans the files again whose wait is over, and that no side lists as changed: their obstacle may have gone. */
  retryFailures(now: number): void {
    const { folder, ring } = this.#parts;
    for (const [name, { failure }] of this.#pending) {
      if (failure === undefined) continue;
      const isListed = folder.changed.has(name) || ring.changed.has(name);
      if (!isListed && !this.isPostponed(name, now)) this.planAgain(name);
    }
  }

  /**
   * Whether a file has to wait at this time. Logs wait with their database. A change of one of them in the folder ends
   * the wait.
   */
  isPostponed(name: string, now: number): boolean {
    if (this.of(name).failure === undefined && !isLog(name)) return false;
    return [name, databaseOf(name)].some((waiting) => {
      const wait = this.of(waiting).failure;
      return wait !== undefined && now < wait.at + wait.ms &&
        (wait.reason !== undefined || this.#parts.ring.missing.has(waiting)) &&
        filesOfDatabase(name).every((file) => this.#parts.folder.changedAt(file) <= wait.at);
    });
  }
}
