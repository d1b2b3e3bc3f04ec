/**
 * The folder of a mirror: notices which files may have changed. The system reports most changes. A scan compares all files
 * with the state: at the start, and whenever the watcher (`../folder/folder_watcher.ts`) asks for it.
 */
import { basename } from "node:path";
import { isForNewFiles } from "../../protocol/records/excluded_names.ts";
import { foldersOf, parentOf } from "../../protocol/records/name.ts";
import { system } from "../../system/system.ts";
import { Turns } from "../../turn.ts";
import type { Clock } from "../../clock.ts";
import type { FolderEvent, WatchFs } from "../folder/folder_events.ts";
import { FolderWatcher } from "../folder/folder_watcher.ts";
import type { Reason } from "../folder/selection.ts";
import type { Alarm } from "./alarm.ts";
import { type LocalTree, ownFolder } from "./local_tree.ts";
import type { MirroredNames } from "./mirrored_names.ts";
import type { Notes } from "./notes.ts";
import { Seal } from "./seal.ts";
import { isSameFile, type MirrorState, sizeAndDate } from "./state.ts";

/** A file that its program leaves open is complete after this pause, in milliseconds. */
const pauseMs = 10_000;

/**
 * A new folder is read again after these times, in milliseconds. Within a recursive watch, Deno reports a folder before it
 * watches it, so the first files in it may have no events.
 */
const againMs = [500, 5000];

/** The user is told about files that are left out for these reasons. Hidden files count only in a scan: many exist only for a moment. */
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

/** The events about one name: when the last one came, and whether a program has written the file. */
interface Touch {
  readonly at: number;
  readonly isWritten: boolean;
}

/** One search for changes. */
interface Search {
  readonly told: readonly Reason[];
  /** The files that were found, and the folders with a slash at their ends. */
  readonly seen: Set<string>;
  /** The names that the search has added to the changed ones. */
  readonly added: string[];
  readonly leftOut: string[];
  /** The outermost files and folders that are left out only because the ring does not have them. */
  readonly unknown: string[];
  readonly turns: Turns;
}

/** A folder that is equal with the ring. */
export class MirroredFolder implements Disposable {
  readonly #changed = new Map<string, number>();
  readonly #changedFolders = new Map<string, number>();
  readonly #rewritten = new Set<string>();
  readonly #passedOver = new Set<string>();
  /** The names that may differ from the state, and when that was noticed, by the monotonic clock. */
  readonly changed: ReadonlyMap<string, number> = this.#changed;
  /** The folders that may be empty, filled or gone, and when that was noticed: see `empty_folders.ts`. */
  readonly changedFolders: ReadonlyMap<string, number> = this.#changedFolders;
  /** Files that were saved, and may have their old facts: on FAT, dates are whole seconds. */
  readonly rewritten: ReadonlySet<string> = this.#rewritten;
  /** The names that were skipped, and may be stuck (`stuck_files.ts`). Those of folders end in a slash. */
  readonly passedOver: ReadonlySet<string> = this.#passedOver;
  readonly #options: MirroredFolderOptions;
  /** The names that the system has reported. */
  #touched = new Map<string, Touch>();
  /** The folders to read again, and when. */
  #again: { readonly name: string; readonly at: number }[] = [];
  #watcher: FolderWatcher | undefined;
  #seal: Seal | undefined;
  #touchedAt = -Infinity;
  #isScanned = false;

  /** The path of the state in a folder. */
  static statePath(folder: string): string {
    return `${folder}/${ownFolder}/mirror.db`;
  }

  constructor(options: MirroredFolderOptions) {
    this.#options = options;
  }

  /** Begins to follow the folder, until it is disposed of. */
  open(): void {
    const { tree: { root }, notes, clock, watchFs } = this.#options;
    this.#seal = new Seal(root, MirroredFolder.statePath(root));
    this.#watcher = new FolderWatcher(root, {
      clock,
      watchFs,
      pauseMs,
      takesPart: (path) => this.#isWatched(path),
      onEvent: (event) => this.#handleEvent(event),
      note: (text) => notes.note(text),
    });
  }

  /** Resolves when the folders are watched that take part. */
  async watch(): Promise<void> {
    await this.#watcher?.watch();
  }

  /** Notes that a file may differ from the state since the time `at`. */
  noteChanged(name: string, at: number): void {
    this.#changed.set(name, at);
  }

  /** Notes that the change of a file was dealt with. */
  settle(name: string): void {
    this.#changed.delete(name);
  }

  /** Notes that the change of a folder at the time `at` was dealt with. A later one stays. */
  settleFolder(name: string, at: number): void {
    if (this.#changedFolders.get(name) === at) this.#changedFolders.delete(name);
  }

  /** Notes that the present content of a file is being read. */
  noteRead(name: string): void {
    this.#rewritten.delete(name);
  }

  /** Skips the change of a file that cannot be sent. */
  passOver(name: string): void {
    this.settle(name);
    this.#passedOver.add(name);
  }

  /** Notes that a skipped name is not stuck. */
  noteFree(name: string): void {
    this.#passedOver.delete(name);
  }

  /** Notes that a folder has a file of the ring. A hidden folder takes part from then on. */
  noteFilled(folder: string): void {
    const { tree, state, clock } = this.#options;
    this.#watcher?.include(tree.pathOf(folder));
    for (const name of folder === "" ? [] : foldersOf(`${folder}/`)) {
      const synced = state.findFolder(name);
      if (synced?.isOwn || synced?.stamp === "") this.#changedFolders.set(name, clock.now());
    }
  }

  /** Notes that the state changes, so that a restored backup of it is recognized: see `seal.ts`. */
  renewSeal(): void {
    this.#seal?.renew();
  }

  [Symbol.dispose](): void {
    this.#watcher?.[Symbol.dispose]();
    // Transfers that are still running must not change the folder any more.
    this.#seal = undefined;
  }

  /** Whether the folder is still the one with the state: its disk may have been taken away, or a backup restored. */
  get isThere(): boolean {
    return this.#seal?.isIntact === true;
  }

  /** The milliseconds until {@linkcode findChanges} has to be called, even without an event. */
  nextLookMs(now: number): number {
    const scanMs = this.#watcher?.nextScanMs ?? Infinity;
    return this.#again.reduce((first, { at }) => Math.min(first, at - now), scanMs);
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
    return this.#watcher?.activity.isWriting(this.#options.tree.pathOf(name)) === true;
  }

  /** Notes that other files may take part now: the next {@linkcode findChanges} scans all. */
  noteNewRules(): void {
    this.#watcher?.noteNewRules();
  }

  #isWatched(path: string): boolean {
    const { tree, selection } = this.#options;
    const name = tree.nameOf(path);
    return selection.reasonForFolder(name) === undefined && tree.look(name).type !== "otherDisk";
  }

  #handleEvent(event: FolderEvent): void {
    const { tree, alarm } = this.#options;
    const own = `${tree.root}/${ownFolder}/`;
    const paths = event.paths.filter((path) => !path.startsWith(own));
    if (paths.length === 0 && event.flag !== "rescan") return;
    const at = this.#touchedAt = this.#options.clock.now();
    const endsWrite = event.kind === (system.watcher.reportsClose ? "access" : "modify");
    for (const name of paths.map((path) => tree.nameOf(path)).filter((name) => name !== "")) {
      const isWritten = endsWrite || this.#touched.get(name)?.isWritten === true;
      this.#touched.set(name, { at, isWritten });
    }
    alarm.ring();
  }

  /** Adds to `changed` what the system has reported, and what a scan finds if one is due. */
  async findChanges(): Promise<void> {
    await this.watch();
    await this.#followEvents();
    if (this.#watcher === undefined) await this.#scan();
    else await this.#watcher.scanIfDue(() => this.#scan());
  }

  async #followEvents(): Promise<void> {
    const { clock, notes } = this.#options;
    const now = clock.now();
    this.#watcher?.activity.handleTime(now);
    const touched = this.#touched;
    this.#touched = new Map();
    const search = newSearch("event");
    for (const [name, touch] of touched) await this.#visit(name, { ...touch, search });
    const again = this.#again.filter(({ at }) => at <= now);
    this.#again = this.#again.filter(({ at }) => at > now);
    for (const { name } of again) await this.#walk(name, { at: now, search });
    // A folder that is moved away has one event for all its files.
    for (const folder of touched.keys()) this.#addMissing(folder, { at: now, search });
    this.#admitRenamed(search);
    notes.noteLeftOut(search.leftOut);
  }

  /** Compares all files with the state. Returns the paths of those that were not known to differ. */
  async #scan(): Promise<Iterable<string>> {
    const { clock, tree, notes } = this.#options;
    const [now, search] = [clock.now(), newSearch("scan")];
    // The first scan finds the changes from before the start.
    await this.#walk("", { at: this.#isScanned ? now : -Infinity, search });
    this.#isScanned = true;
    this.#addMissing("", { at: now, search });
    this.#admitRenamed(search);
    notes.noteLeftOut(search.leftOut);
    return search.added.map((name) => tree.pathOf(name));
  }

  /** Adds the files and folders of the state below a folder that a search has not found. */
  #addMissing(folder: string, { at, search }: { at: number; search: Search }): void {
    const { state, selection } = this.#options;
    for (const name of state.names(folder)) {
      if (search.seen.has(name) || this.#changed.has(name)) continue;
      if (selection.reasonForFile(name) !== undefined) continue;
      this.#changed.set(name, at);
      search.added.push(name);
    }
    for (const name of state.folders(folder)) {
      const isKnown = search.seen.has(`${name}/`) || this.#changedFolders.has(name);
      if (!isKnown && selection.reasonForFolder(name) === undefined) {
        this.#changedFolders.set(name, at);
      }
    }
  }

  /** Lets the hidden files of a renamed folder go on taking part. They have the names, sizes and dates of missing files. */
  #admitRenamed({ unknown, leftOut }: Search): void {
    if (unknown.length === 0) return;
    const { tree, selection, state } = this.#options;
    const byLastPart = Map.groupBy(unknown, (name) => basename(name));
    for (const [name, at] of [...this.#changed]) {
      const parts = name.split("/");
      for (const [index, part] of parts.entries()) {
        for (const place of byLastPart.get(part) ?? []) {
          const moved = place + parts.slice(index + 1).join("/");
          const [before, facts] = [state.findFile(name)?.facts, tree.findFacts(moved)];
          if (!before || !facts || sizeAndDate(before) !== sizeAndDate(facts)) continue;
          if (tree.findFacts(name) !== undefined) continue;
          selection.admit(moved);
          this.#changed.set(moved, at);
          if (leftOut.includes(place)) leftOut.splice(leftOut.indexOf(place), 1);
        }
      }
    }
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
        this.#rewritten.add(name);
      }
      // Each download causes events.
      const isChanged = isKnown
        ? this.#rewritten.has(name) || !this.#isSynced(name)
        : type === "file" && this.#takesPart(name, search);
      // A new file may be renamed while it is sent. The state does not have it yet.
      if (isChanged || this.#changed.has(name)) this.#changed.set(name, at);
      if (type === "file") search.seen.add(name);
      if (type === "reserved") this.#passedOver.add(name);
      if (type === "folder" && this.#takesPart(`${name}/`, search)) {
        for (const ms of againMs) this.#again.push({ name, at: at + ms });
        // The folder may have been closed: its files need not wait for their next try.
        for (const file of state.names(name)) {
          if (this.#changed.has(file)) this.#changed.set(file, at);
        }
        await this.#walk(name, { at, search });
      }
    } catch (error) {
      if (selection.reasonForFile(name) !== undefined) return;
      notes.noteFailure(name, error);
      this.#passedOver.add(name);
    }
  }

  /** Adds the files below a folder that differ from the state. One search reads each folder once. */
  async #walk(folder: string, { at, search }: { at: number; search: Search }): Promise<void> {
    if (search.seen.has(`${folder}/`)) return;
    await search.turns.share();
    const { tree, selection, state, notes } = this.#options;
    try {
      const found = folder === "" ? undefined : tree.look(folder);
      if (found?.type === "otherDisk") notes.note(`Left out ${folder}/: it is on another disk`);
      if (found !== undefined && found.type !== "folder") return;
      const entries = tree.list(folder);
      for (const { name } of entries) selection.noteName(name);
      if (folder !== "" && !this.#takesPart(`${folder}/`, search)) return;
      search.seen.add(`${folder}/`);
      if (found !== undefined) state.noteInode(folder, found.inode);
      const isEmpty = folder !== "" && entries.every(({ name }) => selection.isLitter(name));
      if (isEmpty && !this.#changedFolders.has(folder) && state.findFolder(folder) === undefined) {
        this.#changedFolders.set(folder, at);
      }
      for (const { name, isDirectory } of entries) {
        if (search.seen.has(name) || !this.#takesPart(isDirectory ? `${name}/` : name, search)) {
          continue;
        }
        if (isDirectory) await this.#walk(name, { at, search });
        else {
          search.seen.add(name);
          if (this.#changed.has(name) || this.#isSynced(name)) continue;
          this.#changed.set(name, at);
          search.added.push(name);
        }
      }
    } catch (error) {
      // Other folders go on.
      notes.noteFailure(folder, error);
      this.#passedOver.add(`${folder}/`);
    }
  }

  /** Whether a file takes part; or a folder, whose name ends in a slash. */
  #takesPart(name: string, { told, leftOut, unknown }: Search): boolean {
    const { selection } = this.#options;
    const reason = name.endsWith("/") ? selection.reasonForFolder(name.slice(0, -1)) : selection.reasonForFile(name);
    if (reason === undefined && system.allowsName(name)) return true;
    if (reason === undefined) {
      this.#passedOver.add(name);
      return false;
    }
    const parent = parentOf(name.replace(/\/$/, ""));
    const isOutermost = parent === "" || selection.reasonForFolder(parent) === undefined;
    if (isOutermost && (reason === "unfinished" || reason === "mirror")) this.#passedOver.add(name);
    if (isOutermost && told.includes(reason)) leftOut.push(name);
    if (isOutermost && reason !== "ignored" && isForNewFiles(reason)) unknown.push(name);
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

function newSearch(kind: keyof typeof toldReasons): Search {
  const [told, turns] = [toldReasons[kind], new Turns()];
  return { told, seen: new Set(), added: [], leftOut: [], unknown: [], turns };
}
