/**
 * The folder of a mirror: notices which files may have changed. The system reports most changes. A scan compares all
 * files with the state: at the start, and whenever the watcher (`../../../sync/folder/folder_watcher.ts`) asks for it.
 *
 * A scan goes on in slices between the turns of the mirror, so that saves do not wait for it. Its results count only at
 * its end: half of them would show a renamed file as a new one. No turn begins before the first scan with new rules has
 * ended.
 */
import { basename } from "node:path";
import { isForNewFiles } from "../../../file_kinds/excluded_names.ts";
import { foldersOf, parentOf } from "../../../protocol/records/name.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { system } from "../../../runtime/system/system.ts";
import { forEachInTurns, Turns } from "../../../runtime/turn.ts";
import { FolderWatcher } from "../../../sync/folder/folder_watcher.ts";
import { isPartName } from "../../../sync/folder/part_files.ts";
import type { Reason } from "../../../sync/folder/selection.ts";
import type { FolderEvent } from "../../../sync/folder/watches.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { ReplacedFolders } from "../folders/replaced_folders.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { Seal } from "../note/seal.ts";
import { isSameFile, sizeAndDate, type SyncedFile } from "../note/state.ts";
import { withoutReported } from "../report/left_repositories.ts";
import { beforeStart } from "../wait/waiting.ts";
import { findChmod, type Found, nextClosedInode } from "./local_tree.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";

/** A file that its program leaves open is complete after this pause, in milliseconds. */
const pauseMs = 10_000;

/**
 * A new folder is read again after these times, in milliseconds. Within a recursive watch, Deno reports a folder before
 * it watches it, so the first files in it may have no events. A folder that has come from the ring with its files is
 * read again only once: no program is about to fill it.
 */
const againMs = { first: 500, last: 5000 };

/** How many files and folders a scan looks at between two turns. */
export const slicedNames = 1000;

/**
 * The user is told about files that are left out for these reasons. Dot files count only in a scan: many exist only for
 * a moment.
 */
const toldReasons: Readonly<Record<"scan" | "event", readonly Reason[]>> = {
  scan: ["confidential", "versionControl", "packages", "dotFile"],
  event: ["confidential", "versionControl", "packages"],
};

type FolderParts = Pick<MirrorParts, "tree" | "selection" | "state" | "notes" | "alarm" | "clock" | "watchFs">;

/** The events about one name: when the last one came, and whether a program has written the file. */
interface Touch {
  readonly at: number;
  readonly isWritten: boolean;
}

interface Search {
  readonly told: readonly Reason[];
  /** The files that were found, and the folders with a slash at their ends. */
  readonly seen: Set<string>;
  /** The names that differ from the state, and since when. */
  readonly added: Map<string, number>;
  readonly leftOut: string[];
  /** The outermost files and folders that are left out only because the ring does not have them. */
  readonly unknown: string[];
}

/** Some work that can be interrupted after each name. */
type Steps = Generator<void, void, void>;

interface Scan {
  readonly search: Search;
  readonly steps: Steps;
  /** The time of its slices so far, in milliseconds. */
  tookMs: number;
}

/** A folder that is equal with the ring. */
export class MirroredFolder implements Disposable {
  readonly #changed = new Map<string, number>();
  readonly #changedFolders = new Map<string, number>();
  readonly #rewritten = new Set<string>();
  readonly #passedOver = new Set<string>();
  readonly #ignoredFolders = new Set<string>();
  /** The names that may differ from the state, and when that was noticed, by the monotonic clock. */
  readonly changed: ReadonlyMap<string, number> = this.#changed;
  /** The folders that may be empty, filled or gone, and when that was noticed: see `empty_folders.ts`. */
  readonly changedFolders: ReadonlyMap<string, number> = this.#changedFolders;
  /** Files that were saved, and may have their old facts: on FAT, dates are whole seconds. */
  readonly rewritten: ReadonlySet<string> = this.#rewritten;
  /** The names that were skipped, and may be stuck (`stuck_files.ts`). Those of folders end in a slash. */
  readonly passedOver: ReadonlySet<string> = this.#passedOver;
  /** The outermost ignored folders that were seen since the start of the last scan. */
  readonly ignoredFolders: ReadonlySet<string> = this.#ignoredFolders;
  readonly replaced: ReplacedFolders;
  readonly #parts: FolderParts;
  /** The names that the system has reported. */
  #touched = new Map<string, Touch>();
  /** The folders to read again, and when. */
  #again: { readonly name: string; readonly at: number }[] = [];
  #watcher: FolderWatcher | undefined;
  #seal: Seal | undefined;
  #touchedAt = beforeStart;
  #scan: Scan | undefined;
  /** The last complete scan: there was none, or one with other rules, or one with the present rules. */
  #scanned: "never" | "outdated" | "current" = "never";

  /** The path of the state in a folder. */
  static statePath(folder: string): string {
    return `${folder}/${mirrorFolder}/mirror.db`;
  }

  constructor(parts: FolderParts) {
    this.#parts = parts;
    this.replaced = new ReplacedFolders(parts);
  }

  /** Begins to follow the folder, until it is disposed of. */
  open(): void {
    const { tree: { root }, notes, clock, watchFs } = this.#parts;
    this.#seal = new Seal(root, MirroredFolder.statePath(root));
    this.#watcher = new FolderWatcher(root, {
      clock,
      watchFs,
      pauseMs,
      takesPart: (path) => this.#isWatched(path),
      onEvent: (event) => this.#handleEvent(event),
      warn: (text) => notes.warn(text),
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

  /** Notes that a folder may be empty, filled or gone. */
  noteChangedFolder(name: string): void {
    this.#changedFolders.set(name, this.#parts.clock.now());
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

  /** Notes that a folder has a file of the ring. A dot folder takes part from then on. */
  noteFilled(folder: string): void {
    const { tree, state } = this.#parts;
    this.#watcher?.include(tree.pathOf(folder));
    for (const name of folder === "" ? [] : foldersOf(`${folder}/`)) {
      const synced = state.findFolder(name);
      if (synced?.isOwn || synced?.stamp === "") this.noteChangedFolder(name);
    }
  }

  /** Notes the identities of some folders without waiting for their events. One that has another is read again. */
  identify(folders: Iterable<string>): void {
    const { tree, clock, alarm } = this.#parts;
    for (const name of folders) {
      // The search for files reports a folder that cannot be read.
      const found = ignoring([LocalError], () => tree.look(name));
      if (found?.type !== "folder" || !this.replaced.noteIdentity(name, found.inode)) continue;
      this.#touched.getOrInsert(name, { at: clock.now(), isWritten: false });
      alarm.ring();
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
    const scanMs = this.#scan !== undefined ? 0 : this.#watcher?.nextScanMs ?? Infinity;
    return this.#again.reduce((first, { at }) => Math.min(first, at - now), scanMs);
  }

  /** Whether `changed` may be about to get more names: the system has reported some, or a scan is under way. */
  get mayFindMore(): boolean {
    return this.#touched.size > 0 || this.#scan !== undefined;
  }

  /** The time of the last event. */
  get touchedAt(): number {
    return this.#touchedAt;
  }

  /** The time of the last change of a file that is not dealt with yet, or else {@linkcode beforeStart}. */
  changedAt(name: string): number {
    return this.#changed.get(name) ?? beforeStart;
  }

  /** Whether a program is still writing a file. */
  isWriting(name: string): boolean {
    return this.#watcher?.activity.isWriting(this.#parts.tree.pathOf(name)) === true;
  }

  /** Notes that other files may take part now: the next {@linkcode findChanges} scans all. */
  noteNewRules(): void {
    this.#watcher?.noteNewRules();
    this.#scan = undefined;
    if (this.#scanned === "current") this.#scanned = "outdated";
  }

  #isWatched(path: string): boolean {
    const { tree, selection } = this.#parts;
    const name = tree.nameOf(path);
    return selection.reasonForFolder(name) === undefined && tree.look(name).type !== "otherDisk";
  }

  #handleEvent(event: FolderEvent): void {
    const { tree, alarm } = this.#parts;
    const own = `${tree.root}/${mirrorFolder}/`;
    const paths = event.paths.filter((path) => !path.startsWith(own) && !isPartName(basename(path)));
    if (paths.length === 0 && event.flag !== "rescan") return;
    const at = this.#touchedAt = this.#parts.clock.now();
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
    if (this.#scan === undefined && await this.#watcher?.beginScanIfDue() !== false) {
      const search = newSearch("scan");
      this.#scan = { search, steps: this.#scanSteps(search), tookMs: 0 };
    }
    if (this.#scan !== undefined) await this.#continueScan(this.#scan);
  }

  async #followEvents(): Promise<void> {
    const now = this.#parts.clock.now();
    this.#watcher?.activity.handleTime(now);
    const touched = this.#touched;
    this.#touched = new Map();
    const again = this.#again.filter(({ at }) => at <= now);
    this.#again = this.#again.filter(({ at }) => at > now);
    const search = newSearch("event");
    await forEachInTurns(this.#eventSteps(touched, { again: again.map(({ name }) => name), now, search }), () => {});
    await this.#finish(search);
  }

  *#eventSteps(
    touched: ReadonlyMap<string, Touch>,
    { again, now, search }: { again: readonly string[]; now: number; search: Search },
  ): Steps {
    const folders: string[] = [];
    for (const [name, touch] of touched) {
      if ((yield* this.#visit(name, { ...touch, search })) !== "synced") folders.push(name);
    }
    for (const name of again) yield* this.#walk(name, { at: now, search });
    // A folder that is moved away has one event for all its files.
    for (const folder of folders) yield* this.#findMissing(folder, { at: now, search });
  }

  *#scanSteps(search: Search): Steps {
    const now = this.#parts.clock.now();
    this.#ignoredFolders.clear();
    // The first scan finds the changes from before the start.
    yield* this.#walk("", { at: this.#scanned === "never" ? beforeStart : now, search });
    yield* this.#findMissing("", { at: now, search });
  }

  /** Does the next slice of a scan, or all of it if the rules are new. */
  async #continueScan(scan: Scan): Promise<void> {
    const { clock, tree } = this.#parts;
    const [begunAt, turns] = [clock.now(), new Turns()];
    let isDone = false;
    for (let left = this.#scanned === "current" ? slicedNames : Infinity; left > 0 && !isDone; left--) {
      try {
        isDone = scan.steps.next().done === true;
      } catch (error) {
        // The steps cannot go on, and would seem complete.
        this.noteNewRules();
        throw error;
      }
      if (turns.isOver) await turns.share();
    }
    scan.tookMs += clock.now() - begunAt;
    if (!isDone) return;
    await this.#finish(scan.search);
    this.#watcher?.endScan({ found: scan.search.added.keys().map((name) => tree.pathOf(name)), tookMs: scan.tookMs });
    this.#scan = undefined;
    this.#scanned = "current";
  }

  /** Adds the results of a search to `changed`. */
  async #finish(search: Search): Promise<void> {
    await forEachInTurns(search.added, ([name, at]) => this.#changed.getOrInsert(name, at));
    this.#admitRenamed(search);
    const { notes, selection } = this.#parts;
    const groups = Map.groupBy(withoutReported(search.leftOut, this.#parts), (name) => selection.isClosed(name));
    for (const [areClosed, names] of groups) notes.reportLeftOut(names, { areClosed });
  }

  /** Finds the files and folders of the state below a folder that a search has not seen. */
  *#findMissing(folder: string, { at, search }: { at: number; search: Search }): Steps {
    const { tree, state, selection } = this.#parts;
    yield;
    for (const name of state.names(folder)) {
      yield;
      if (search.seen.has(name) || this.#changed.has(name) || selection.reasonForFile(name) !== undefined) continue;
      // The file may have arrived since its folder was read.
      if (tree.findFacts(name) === undefined || !this.#isSynced(name)) search.added.set(name, at);
    }
    for (const name of state.folders(folder)) {
      const isKnown = search.seen.has(`${name}/`) || this.#changedFolders.has(name);
      if (!isKnown && selection.reasonForFolder(name) === undefined) {
        this.#changedFolders.set(name, at);
      }
    }
  }

  /**
   * Lets the hidden files of a renamed folder go on taking part. They have the names, sizes and dates of missing files.
   */
  #admitRenamed({ unknown, leftOut }: Search): void {
    if (unknown.length === 0) return;
    const { tree, selection, state } = this.#parts;
    const byLastPart = Map.groupBy(unknown, (name) => basename(name));
    for (const [name, at] of [...this.#changed]) {
      const parts = name.split("/");
      for (const [index, part] of parts.entries()) {
        for (const place of byLastPart.get(part) ?? []) {
          const moved = place + parts.slice(index + 1).join("/");
          const [before, facts] = [state.findFile(name)?.facts, tree.findFacts(moved)];
          if (!before || !facts || sizeAndDate(before) !== sizeAndDate(facts)) continue;
          if (tree.findFacts(name) !== undefined || !selection.admit(moved, { from: name })) continue;
          this.#changed.set(moved, at);
          if (leftOut.includes(place)) leftOut.splice(leftOut.indexOf(place), 1);
        }
      }
    }
  }

  /** Adds a name that the system has reported, unless it is a file that is as in the state. */
  *#visit(name: string, { at, isWritten, search }: Touch & { search: Search }): Generator<void, "synced" | void, void> {
    yield;
    const { tree, selection, state, notes } = this.#parts;
    selection.noteName(name);
    try {
      const found = tree.look(name);
      const { type } = found;
      const synced = state.findFile(name);
      const isKnown = synced !== undefined;
      if (isKnown && isWritten && type === "file" && found.facts.modified % 1000 === 0) {
        this.#rewritten.add(name);
      }
      // Each download causes events.
      const isChanged = isKnown
        ? this.#rewritten.has(name) || !isAsSynced(found, synced)
        : type === "file" && this.#takesPart(name, search);
      // A new file may be renamed while it is sent. The state does not have it yet.
      if (isChanged || this.#changed.has(name)) this.#changed.set(name, at);
      if (type === "file") search.seen.add(name);
      if (isKnown && !isChanged) return "synced";
      if (type === "reserved") this.#passedOver.add(name);
      if (type === "folder" && this.#takesPart(`${name}/`, search)) {
        const known = state.names(name).toArray();
        const changed = known.filter((file) => this.#changed.has(file));
        // The folder may have been closed: its files need not wait for their next try.
        for (const file of changed) this.#changed.set(file, at);
        const isDownloaded = known.length > 0 && changed.length === 0;
        this.#again.push({ name, at: at + againMs.last });
        if (!isDownloaded) this.#again.push({ name, at: at + againMs.first });
        yield* this.#walk(name, { at, search });
      }
    } catch (error) {
      if (selection.reasonForFile(name) !== undefined) return;
      notes.reportFailure(name, error);
      this.#passedOver.add(name);
    }
  }

  /** Finds the files below a folder that differ from the state. One search reads each folder once. */
  *#walk(folder: string, { at, search }: { at: number; search: Search }): Steps {
    if (search.seen.has(`${folder}/`)) return;
    const { tree, selection, state, notes } = this.#parts;
    try {
      const found = folder === "" ? undefined : tree.look(folder);
      if (found?.type === "otherDisk") {
        notes.warn(`Left out ${folder}/: it is on another disk, and a mirror stays on the disk of its folder`);
      }
      if (found !== undefined && found.type !== "folder") return;
      const entries = tree.list(folder);
      for (const { name } of entries) selection.noteName(name);
      if (folder !== "" && !this.#takesPart(`${folder}/`, search)) return;
      search.seen.add(`${folder}/`);
      if (found !== undefined) this.replaced.noteIdentity(folder, found.inode);
      const isEmpty = folder !== "" && entries.every(({ name }) => selection.isLitter(name));
      if (isEmpty && !this.#changedFolders.has(folder) && state.findFolder(folder) === undefined) {
        this.#changedFolders.set(folder, at);
      }
      for (const { name, isDirectory } of entries) {
        yield;
        if (search.seen.has(name) || !this.#takesPart(isDirectory ? `${name}/` : name, search)) {
          continue;
        }
        if (isDirectory) yield* this.#walk(name, { at, search });
        else {
          search.seen.add(name);
          if (!this.#changed.has(name) && !this.#isSynced(name)) search.added.set(name, at);
        }
      }
    } catch (error) {
      // One unreadable folder does not stop the scan of the others.
      if (!this.#parts.selection.ignoresAllIn(folder)) notes.reportFailure(folder, error);
      this.#passedOver.add(`${folder}/`);
    }
  }

  /** Whether a file takes part; or a folder, whose name ends in a slash. */
  #takesPart(name: string, { told, leftOut, unknown }: Search): boolean {
    const { selection } = this.#parts;
    const reason = name.endsWith("/") ? selection.reasonForFolder(name.slice(0, -1)) : selection.reasonForFile(name);
    if (reason === undefined && system.allowsName(name)) return true;
    if (reason === undefined) {
      this.#passedOver.add(name);
      return false;
    }
    const parent = parentOf(name.replace(/\/$/, ""));
    const isOutermost = parent === "" || selection.reasonForFolder(parent) === undefined;
    if (isOutermost && (reason === "unfinished" || reason === "mirror")) this.#passedOver.add(name);
    if (isOutermost && reason === "ignored" && name.endsWith("/")) this.#ignoredFolders.add(name.slice(0, -1));
    if (isOutermost && told.includes(reason)) leftOut.push(name);
    const mayBeKnown = reason !== "ignored" && (isForNewFiles(reason) || selection.isForClosed(name));
    if (isOutermost && mayBeKnown) unknown.push(name);
    return false;
  }

  #isSynced(name: string): boolean {
    const { state, tree } = this.#parts;
    const synced = state.findFile(name);
    if (synced === undefined) return false;
    const found = tree.look(name);
    if (found.type !== "file" || !isAsSynced(found, synced)) return false;
    // The state did not know the mode, or has that of the file which this one was copied from.
    const closedInode = nextClosedInode(found, synced);
    if (closedInode !== synced.closedInode) state.noteFile(name, { ...synced, closedInode });
    return true;
  }
}

function isAsSynced(found: Found, synced: SyncedFile): boolean {
  return found.type === "file" && isSameFile(found.facts, synced.facts) &&
    (found.isExecutable ?? synced.isExecutable) === synced.isExecutable && findChmod(found, synced) === undefined;
}

function newSearch(kind: keyof typeof toldReasons): Search {
  return { told: toldReasons[kind], seen: new Set(), added: new Map(), leftOut: [], unknown: [] };
}
