/**
 * The folder of a mirror: notices which files may have changed. The system reports most changes. At the start, and from time
 * to time, all files are compared with the state.
 */
import { Turns } from "../../turn.ts";
import type { Clock } from "../clock.ts";
import type { FolderEvent, FolderEvents, WatchFs } from "../folder/folder_events.ts";
import type { Reason } from "../folder/selection.ts";
import { FolderActivity, isJustWritten } from "../folder/watched_folder.ts";
import { localFailure } from "../local_error.ts";
import type { Alarm } from "./alarm.ts";
import { type LocalTree, ownFolder, parentOf } from "./local_tree.ts";
import type { MirroredNames } from "./mirrored_names.ts";
import type { Notes } from "./notes.ts";
import { Seal } from "./seal.ts";
import { isSameFile, type MirrorState } from "./state.ts";

/** How often all files are looked at, in milliseconds: normally, and if the system cannot watch the folder. */
const scanMs = { watched: 3_600_000, unwatched: 30_000 };

/** A file that its program leaves open is complete after this pause, in milliseconds. */
const pauseMs = 10_000;

/**
 * A new folder is read again after these times, in milliseconds. Deno reports a folder before it watches it, so the first
 * files in it may have no events.
 */
const againMs = [500, 5000];

/** The user may miss files that are left out for these reasons. Programs make hidden files only for a moment, too. */
const toldReasons: Readonly<Record<"scan" | "event", readonly Reason[]>> = {
  scan: ["confidential", "versionControl", "packages", "hidden"],
  event: ["confidential", "versionControl", "packages"],
};

/** The parts that a folder uses. */
export interface MirroredFolderOptions {
  readonly tree: LocalTree;
  readonly selection: MirroredNames;
  readonly state: MirrorState;
  readonly notes: Notes;
  /** Rings when something has changed. */
  readonly alarm: Alarm;
  readonly clock: Clock;
  readonly watchFs: WatchFs;
}

/** The events about one name: when the last one came, and whether a program has closed the file after writing. */
interface Touch {
  readonly at: number;
  readonly isWritten: boolean;
}

/** One search for changes. */
interface Search {
  readonly told: readonly Reason[];
  /** The files that were found. */
  readonly seen: Set<string>;
  readonly leftOut: string[];
  readonly turns: Turns;
}

/** A folder that is equal with the ring. */
export class MirroredFolder implements Disposable {
  /** The names that may differ from the state, and when that was noticed, by the monotonic clock. */
  readonly changed = new Map<string, number>();
  /** Files that were saved, and may have their old facts: on FAT, dates are whole seconds. */
  readonly doubted = new Set<string>();
  readonly #options: MirroredFolderOptions;
  readonly #activity = new FolderActivity(isJustWritten, { pauseMs });
  /** The names that the system has reported. */
  #touched = new Map<string, Touch>();
  /** The folders to read again, and when. */
  #again: { readonly name: string; readonly at: number }[] = [];
  #watcher: FolderEvents | undefined;
  #stateInode: number | null | undefined;
  #seal: Seal | undefined;
  #touchedAt = -Infinity;
  #scannedAt = -Infinity;

  /** The path of the state in a folder. */
  static statePath(folder: string): string {
    return `${folder}/${ownFolder}/mirror.db`;
  }

  constructor(options: MirroredFolderOptions) {
    this.#options = options;
  }

  /** Begins to watch the folder, until it is disposed of. */
  watch(): void {
    const { root } = this.#options.tree;
    this.#stateInode = Deno.statSync(MirroredFolder.statePath(root)).ino;
    this.#seal = new Seal(root);
    void this.#listen(root);
  }

  /** Notes that the state changes: earlier backups of the folder have another one. */
  renewSeal(): void {
    this.#seal?.renew();
  }

  [Symbol.dispose](): void {
    this.#watcher?.close();
  }

  /** Whether the folder is still the one with the state: its disk may have been taken away, or a backup restored. */
  get isThere(): boolean {
    try {
      const { ino } = Deno.statSync(MirroredFolder.statePath(this.#options.tree.root));
      return ino === this.#stateInode && this.#seal?.isIntact === true;
    } catch {
      return false;
    }
  }

  /** The milliseconds until {@linkcode findChanges} has to be called, even without an event. */
  nextLookMs(now: number): number {
    return this.#again.reduce((first, { at }) => Math.min(first, at), Infinity) - now;
  }

  /** Whether the system has reported changes since {@linkcode findChanges}. */
  get hasEvents(): boolean {
    return this.#touched.size > 0;
  }

  /** For how many milliseconds nothing has changed. */
  restMs(now: number): number {
    return now - this.#touchedAt;
  }

  /** Whether a program is still writing a file. */
  isWriting(name: string): boolean {
    return this.#activity.isWriting(this.#options.tree.pathOf(name));
  }

  /** Lets the next {@linkcode findChanges} look at all files. */
  requireScan(): void {
    this.#scannedAt = -Infinity;
  }

  async #listen(root: string): Promise<void> {
    try {
      this.#watcher = this.#options.watchFs(root);
      while (!await this.#readEvents(this.#watcher));
    } catch (error) {
      this.#watcher = undefined;
      this.requireScan();
      const { notes } = this.#options;
      const isLimit = error instanceof Error && /watch|space|too many/i.test(error.message);
      if (!isLimit) notes.noteFailure(root, localFailure(error, `watch ${root}`));
      notes.note(
        `The system cannot watch all folders in ${root}, so changes are noticed after half a minute` +
          (isLimit ? "; to change this, raise fs.inotify.max_user_watches" : ""),
      );
    }
  }

  /** Handles events. Returns whether the watcher is closed; otherwise it has more. */
  async #readEvents(watcher: FolderEvents): Promise<boolean> {
    try {
      for await (const event of watcher) this.#handleEvent(event);
      return true;
    } catch (error) {
      // Deno cannot report a name that is not UTF-8. The scan finds it, and tells the user.
      if (!(error instanceof TypeError && error.message.includes("UTF-8"))) throw error;
      this.requireScan();
      this.#options.alarm.ring();
      return false;
    }
  }

  #handleEvent(event: FolderEvent): void {
    const { tree, alarm } = this.#options;
    const own = `${tree.root}/${ownFolder}/`;
    const paths = event.paths.filter((path) => !path.startsWith(own));
    if (event.flag === "rescan") this.requireScan();
    else if (paths.length === 0) return;
    const at = this.#touchedAt = this.#options.clock.now();
    this.#activity.handleEvent({ ...event, paths }, at);
    for (const name of paths.map((path) => tree.nameOf(path)).filter((name) => name !== "")) {
      const isWritten = event.kind === "access" || this.#touched.get(name)?.isWritten === true;
      this.#touched.set(name, { at, isWritten });
    }
    alarm.ring();
  }

  /** Adds to `changed` what the system has reported, and from time to time all files that differ from the state. */
  async findChanges(): Promise<void> {
    const now = this.#options.clock.now();
    this.#activity.handleTime(now);
    const isScan = now - this.#scannedAt > (this.#watcher ? scanMs.watched : scanMs.unwatched);
    if (isScan) this.#scannedAt = now;
    const touched = this.#touched;
    this.#touched = new Map();
    const told = toldReasons[isScan ? "scan" : "event"];
    const search: Search = { told, seen: new Set(), leftOut: [], turns: new Turns() };
    for (const [name, touch] of touched) await this.#visit(name, { ...touch, search });
    const again = this.#again.filter(({ at }) => at <= now);
    this.#again = this.#again.filter(({ at }) => at > now);
    for (const { name } of again) await this.#walk(name, { at: now, search });
    if (isScan) await this.#walk("", { at: -Infinity, search });
    // A folder that is moved away has one event for all its files.
    for (const folder of isScan ? [""] : touched.keys()) {
      for (const name of this.#options.state.names(folder)) {
        if (!search.seen.has(name) && !this.changed.has(name)) this.changed.set(name, now);
      }
    }
    this.#options.notes.noteLeftOut(search.leftOut);
  }

  /** Adds a name that the system has reported. */
  async #visit(name: string, { at, isWritten, search }: Touch & { search: Search }): Promise<void> {
    await search.turns.share();
    const { tree, selection, state, notes } = this.#options;
    selection.noteName(name);
    try {
      const found = tree.look(name);
      const { type } = found;
      const isKnown = state.findFile(name) !== undefined;
      if (isKnown && isWritten && type === "file" && found.facts.modified % 1000 === 0) {
        this.doubted.add(name);
      }
      if (isKnown || (type === "file" && this.#takesPart(name, search))) this.changed.set(name, at);
      if (type === "file") search.seen.add(name);
      if (type === "folder" && this.#takesPart(`${name}/`, search)) {
        for (const ms of againMs) this.#again.push({ name, at: at + ms });
        await this.#walk(name, { at, search });
      }
    } catch (error) {
      if (selection.reasonForFile(name) === undefined) notes.noteFailure(name, error);
    }
  }

  /** Adds the files below a folder that differ from the state. */
  async #walk(folder: string, { at, search }: { at: number; search: Search }): Promise<void> {
    await search.turns.share();
    const { tree, selection, notes } = this.#options;
    try {
      const type = folder === "" ? "folder" : tree.look(folder).type;
      if (type === "otherDisk") notes.note(`Left out ${folder}/: it is on another disk`);
      if (type !== "folder") return;
      const entries = tree.list(folder);
      for (const { name } of entries) selection.noteName(name);
      if (folder !== "" && !this.#takesPart(`${folder}/`, search)) return;
      for (const { name, isDirectory } of entries) {
        if (search.seen.has(name) || !this.#takesPart(isDirectory ? `${name}/` : name, search)) {
          continue;
        }
        if (isDirectory) await this.#walk(name, { at, search });
        else {
          search.seen.add(name);
          if (!this.changed.has(name) && !this.#isSynced(name)) this.changed.set(name, at);
        }
      }
    } catch (error) {
      // Other folders go on.
      notes.noteFailure(folder, error);
    }
  }

  /** Whether a file takes part; or a folder, whose name ends in a slash. */
  #takesPart(name: string, { told, leftOut }: Search): boolean {
    const { selection } = this.#options;
    const reason = name.endsWith("/")
      ? selection.reasonForFolder(name.slice(0, -1))
      : selection.reasonForFile(name);
    if (reason === undefined) return true;
    const parent = parentOf(name.replace(/\/$/, ""));
    const isOutermost = parent === "" || selection.reasonForFolder(parent) === undefined;
    if (isOutermost && told.includes(reason)) leftOut.push(name);
    return false;
  }

  #isSynced(name: string): boolean {
    const synced = this.#options.state.findFile(name);
    if (synced === undefined) return false;
    const found = this.#options.tree.look(name);
    return found.type === "file" && isSameFile(found.facts, synced.facts) &&
      (found.isExecutable ?? synced.isExecutable) === synced.isExecutable;
  }
}
