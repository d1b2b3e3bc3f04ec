/** The bookkeeping of a mirror: which names are equal on both sides, and which wait after a failure. */
import type { Remote } from "../../client/remote.ts";
import { parentOf } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import type { Clock } from "../../clock.ts";
import type { WatchFs } from "../folder/folder_events.ts";
import { localFailure } from "../local_error.ts";
import type { Report } from "../report.ts";
import { FileChangedError } from "../send/put_file.ts";
import type { Alarm } from "./alarm.ts";
import { databaseOf, filesOfDatabase } from "./database_logs.ts";
import type { FolderWriter } from "./folder_writer.ts";
import { KeptContents } from "./kept_contents.ts";
import type { LocalBodies } from "./local_bodies.ts";
import { type LocalTree, type Obstacle, obstacles } from "./local_tree.ts";
import type { MirroredFolder } from "./mirrored_folder.ts";
import type { MirroredNames } from "./mirrored_names.ts";
import type { MirroredPlace } from "./mirrored_place.ts";
import type { MirroredRing } from "./mirrored_ring.ts";
import type { Notes } from "./notes.ts";
import type { MirrorState, SyncedFile } from "./state.ts";

/**
 * How long a file waits that could not be transferred, for example because a disk is full, in milliseconds: the first time,
 * and at most.
 */
const postponedMsMin = 5000;
const postponedMsMax = 80_000;

/** The parts of a mirror. `lib/cli/mirror/mirror_command.ts` creates them. */
export interface MirrorParts {
  readonly remote: Remote;
  readonly report: Report;
  /** The folder as the user has named it. */
  readonly path: string;
  readonly place: MirroredPlace;
  /** Whether files are deleted in the ring even if that cannot be undone. */
  readonly yes: boolean;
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
export type Content = Pick<SyncedFile, "sha256" | "facts" | "isExecutable">;

/** The contents of the files that change, by their names. */
export type Contents = ReadonlyMap<string, Content>;

/** Notes about the names of one mirror. */
export class Bookkeeping {
  /** The hashes of files that are not equal with the ring yet: while a file waits, it is not read again. */
  readonly hashes = new Map<string, Pick<Content, "sha256" | "facts">>();
  readonly contents = new KeptContents();
  /** The files of the ring that a rule leaves out although the user has not chosen that, and the reasons. */
  readonly leftInRing = new Map<string, string>();
  /** The files that wait for the user, as they may have been purged. */
  readonly undeleted = new Set<string>();
  /** The names that a transfer has, with their entries in the changes of both sides at its planning. */
  readonly #held = new Map<
    string,
    { readonly changedAt: number | undefined; readonly record: FileRecord | undefined }
  >();
  readonly #parts: MirrorParts;
  /** Files that could not be transferred: since when they wait, how long, and why. */
  readonly #postponed = new Map<string, { readonly at: number; readonly ms: number; readonly reason: string }>();
  /** The folders of the files that the state has not saved yet. */
  readonly #unsavedFolders = new Set<string>();
  /** The stamp of the last file that was noted as equal. */
  #sealedStamp: Stamp | undefined;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
  }

  /** Keeps a name from being planned until {@linkcode release}. */
  hold(name: string): void {
    const { folder, ring } = this.#parts;
    this.undeleted.delete(name);
    this.#held.set(name, { changedAt: folder.changed.get(name), record: ring.changed.get(name) });
  }

  release(name: string): void {
    this.#held.delete(name);
  }

  heldNames(): Iterable<string> {
    return this.#held.keys();
  }

  isHeld(name: string): boolean {
    return this.#held.has(name);
  }

  /** Whether a held name was changed or settled since its planning: in the folder, or on any side. */
  isTouched(name: string, where: "folder" | "anywhere"): boolean {
    const { folder, ring } = this.#parts;
    const held = this.#held.get(name);
    if (held === undefined) return false;
    return folder.changed.get(name) !== held.changedAt ||
      (where === "anywhere" && ring.changed.get(name) !== held.record);
  }

  /** Notes that a name needs no step. If the ring has reported a record newer than `stamp`, that one is still planned. */
  settle(name: string, stamp?: Stamp): void {
    const { folder, ring } = this.#parts;
    // Somebody may have saved the file during its transfer.
    if (!this.isTouched(name, "folder")) folder.changed.delete(name);
    this.hashes.delete(name);
    this.contents.drop(name);
    this.#postponed.delete(name);
    this.leftInRing.delete(name);
    this.undeleted.delete(name);
    const isNewer = stamp !== undefined && (ring.changed.get(name)?.stamp ?? "") > stamp;
    if (!isNewer) ring.changed.delete(name);
  }

  /** Notes that both sides have the same `file`. Without `file`, the name is deleted on both sides. */
  noteEqual(
    name: string,
    { stamp }: Pick<FileRecord, "stamp">,
    file?: Content & Pick<SyncedFile, "isOwn" | "series">,
  ): void {
    const { state, ring } = this.#parts;
    if (file === undefined) state.noteDeleted(name, stamp);
    else state.noteFile(name, { ...file, stamp });
    // The state may be saved much later, as without a network. A backup from before must be recognized meanwhile.
    // One renewal covers all uploads of a change: they have one stamp, and are noted without a pause.
    if (!file?.isOwn || stamp !== this.#sealedStamp) this.#parts.folder.renewSeal();
    this.#sealedStamp = stamp;
    this.#unsavedFolders.add(parentOf(name));
    if (file !== undefined) this.#parts.folder.noteFilled(parentOf(name));
    this.settle(name, stamp);
    if (!ring.changed.has(name)) ring.noteShown(name);
  }

  /** Lets a server on the same disk share the blocks of a file that the ring has got. Does not wait for that. */
  shareBlocks(name: string, { sha256, facts: { size } }: Content): void {
    const { bodies, tree, notes } = this.#parts;
    if (!bodies.sharesBlocks) return;
    bodies.shareFile(tree.pathOf(name), { sha256, size }).catch((error) => {
      notes.noteFailure(name, localFailure(error, `share the blocks of ${name} with the server`));
    });
  }

  /**
   * Flushes the changed folders to the disk, then saves the state. Otherwise the state could list a file that a power failure has lost,
   * and the mirror would delete that file everywhere.
   */
  async save(): Promise<void> {
    const { writer, state } = this.#parts;
    for (const folder of [...this.#unsavedFolders]) {
      this.#unsavedFolders.delete(folder);
      await writer.syncFolder(folder);
    }
    // Transfers have ended meanwhile. No further one may end before the state is saved.
    for (const folder of this.#unsavedFolders) writer.syncFolderNow(folder);
    this.#unsavedFolders.clear();
    if (state.hasUnsaved) this.#parts.folder.renewSeal();
    state.save();
  }

  /** Plans a name again, as its file has changed. */
  planAgain(name: string): void {
    this.hashes.delete(name);
    this.contents.drop(name);
    this.#parts.folder.changed.set(name, this.#parts.clock.now());
  }

  /** Forgets that both sides have had a file, and plans its name again: the ring's file counts as a new one. */
  forget(name: string): void {
    const { ring, state } = this.#parts;
    const record = ring.find(name);
    if (record !== undefined) ring.changed.set(name, record);
    state.forget(name);
    this.planAgain(name);
  }

  /** Lets a file wait that could not be transferred, so that others go on. One that has changed is only planned again. */
  postpone(name: string, error: unknown): void {
    if (error instanceof FileChangedError) this.planAgain(name);
    else this.#wait(name, this.#parts.notes.explain(name, error));
  }

  /** Lets a file wait for the user, as it may have been purged. */
  withhold(name: string): void {
    this.undeleted.add(name);
    this.#wait(name, `${name} is not sent, as it was purged in the ring: delete it, or save it again to send it`);
  }

  /** Lets a file wait that cannot be saved or deleted in the folder. */
  noteObstacle(name: string, obstacle: Obstacle): void {
    const verb = this.#parts.ring.find(name)?.deleted ? "is deleted" : "stays";
    this.#wait(name, `${name} ${verb} only in the ring: ${obstacles[obstacle]}`);
  }

  #wait(name: string, reason: string): void {
    const before = this.#postponed.get(name)?.ms;
    const ms = before === undefined ? postponedMsMin : Math.min(2 * before, postponedMsMax);
    this.#postponed.set(name, { at: this.#parts.clock.now(), ms, reason });
    this.#parts.notes.note(reason);
  }

  /** Whether the last try for a name has failed. */
  hasFailed(name: string): boolean {
    return this.#postponed.has(name);
  }

  /** The files that wait after a failure, and the reasons. */
  failures(): IteratorObject<[string, string]> {
    return this.#postponed.entries().map(([name, { reason }]) => [name, reason]);
  }

  /** Ends all waits: the ring answers again. */
  endWaits(): void {
    for (const [name, wait] of this.#postponed) {
      this.#postponed.set(name, { ...wait, at: -Infinity });
    }
  }

  /** Plans the files again whose wait is over, and that no side lists as changed: their obstacle may have gone. */
  retryFailures(now: number): void {
    const { folder, ring } = this.#parts;
    for (const name of this.#postponed.keys()) {
      const isListed = folder.changed.has(name) || ring.changed.has(name);
      if (!isListed && !this.isPostponed(name, now)) this.planAgain(name);
    }
  }

  /** Whether a file has to wait at this time. Logs wait with their database. A change of one of them in the folder ends the wait. */
  isPostponed(name: string, now: number): boolean {
    if (this.#postponed.size === 0) return false;
    return [name, databaseOf(name)].some((waiting) => {
      const wait = this.#postponed.get(waiting);
      return wait !== undefined && now < wait.at + wait.ms &&
        filesOfDatabase(name).every((file) => (this.#parts.folder.changed.get(file) ?? -Infinity) <= wait.at);
    });
  }
}
