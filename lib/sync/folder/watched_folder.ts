/**
 * The folder of `ring sync --watch`: tells when it has changed, even if it is deleted and created again, or replaced by
 * another one. `folder_watcher.ts` has the events, and decides when all files are scanned.
 */
import { type PathAudience } from "../../protocol/audiences.ts";
import { audienceRule } from "../../file_kinds/secret_paths.ts";
import { isForNewFiles } from "../../file_kinds/excluded_names.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { realPath } from "../../runtime/system/files.ts";
import { type Clock, systemClock } from "../../runtime/clock.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { LocalError } from "../local_error.ts";
import { ignoreFileName } from "./excluded_files.ts";
import type { FolderEvent, WatchFs } from "./watches.ts";
import { infoOf } from "./folder_survey.ts";
import { watchInThread } from "./watcher_thread.ts";
import { FolderWatcher } from "./folder_watcher.ts";
import { Selection, type SelectionOptions } from "./selection.ts";
import { exists } from "./write_file.ts";

/** How often to check whether there is another folder at the path, in milliseconds. */
const lookMs = 250;

/** The settings of a {@linkcode WatchedFolder}. */
export interface WatchedFolderOptions extends Pick<SelectionOptions, "scope"> {
  /** Tells the user that changes are noticed late. */
  readonly warn: (text: string) => void;
  readonly clock?: Clock;
  readonly watchFs?: WatchFs;
}

/** The folder that the path leads to. */
interface Current {
  /** Its path without links. */
  readonly root: string;
  readonly watcher: FolderWatcher;
  /** The result of {@linkcode idOf}; `undefined` once the folder was deleted. */
  id: string | undefined;
  /** The facts of the `.ringignore` that `selection` has read, and its audiences. */
  rules?: string;
  selection?: Selection;
  /** The facts of all files at the last scan or sync, by their paths. */
  files: ReadonlyMap<string, string>;
}

/** A folder that is watched until it is disposed of. */
export class WatchedFolder implements Disposable {
  readonly #path: string;
  readonly #options: Required<WatchedFolderOptions>;
  readonly #end = new AbortController();
  #current: Current | undefined;
  #changedAt: number;
  #changed = Promise.withResolvers<void>();
  /** Whether {@linkcode assertKeepsRules} has seen a `.ringignore`. */
  #hadRules = false;
  /** The audiences at the last sync as JSON, and whether a path in the folder has none by them. */
  #audiences = { text: "[]", isClosed: (_path: string) => false };

  private constructor(path: string, options: WatchedFolderOptions) {
    this.#path = path;
    this.#options = { clock: systemClock, watchFs: watchInThread, ...options };
    this.#changedAt = this.#options.clock.now();
    this.#current = this.#open();
  }

  /** Begins to watch. Throws an error of the system if there is no such folder. */
  static async watch(path: string, options: WatchedFolderOptions): Promise<WatchedFolder> {
    const folder = new WatchedFolder(path, options);
    await folder.#look();
    void folder.#keepLooking();
    return folder;
  }

  [Symbol.dispose](): void {
    this.#end.abort();
    this.#current?.watcher[Symbol.dispose]();
  }

  /** The time of the last change, by the monotonic clock. */
  get changedAt(): number {
    return this.#changedAt;
  }

  /** Notes the audiences in the ring's folder `prefix`. Without visitors and guests, more folders are watched. */
  noteAudiences(audiences: readonly PathAudience[], prefix: string): void {
    const audienceOf = audienceRule(audiences);
    const text = JSON.stringify(audiences.some(({ audience }) => audience === "nobody") ? audiences : []);
    this.#audiences = { text, isClosed: (path) => audienceOf(prefix + path) === "nobody" };
  }

  /** Whether a program is still writing the file with this path within the folder. */
  isWriting(path: string): boolean {
    const { watcher, root } = this.#current ?? {};
    return watcher?.activity.isWriting(`${root}/${path}`) === true;
  }

  /**
   * Stops a sync while `.ringignore` is gone: `git stash -u` and some builds remove it, and leave the files that it
   * lists.
   *
   * @throws {LocalError} if an earlier call has seen the file, and the folder lacks it now.
   */
  assertKeepsRules(): void {
    if (this.#options.scope === "all") return;
    const path = `${this.#path.replace(/\/+$/, "")}/${ignoreFileName}`;
    if (exists(path)) this.#hadRules = true;
    else if (this.#hadRules) {
      throw new LocalError(
        `Nothing was synced, as ${quotePath(path)} is gone: put it back, or create an empty file in its place`,
      );
    }
  }

  /** Resolves when something has changed after `changedAt`, or after `withinMs`. */
  async changeAfter(changedAt: number, withinMs?: number): Promise<void> {
    if (this.#changedAt > changedAt) return;
    const limits = withinMs === undefined ? [] : [this.#options.clock.sleep(withinMs, this.#end.signal)];
    await Promise.race([this.#changed.promise, ...limits]);
  }

  /** Resolves when there is a folder, and nothing has changed in it for `ms` milliseconds. A sync has to follow. */
  async rest(ms: number): Promise<void> {
    const { clock } = this.#options;
    while (!this.#end.signal.aborted) {
      await this.#current?.watcher.watch();
      const leftMs = this.#changedAt + ms - clock.now();
      if (leftMs <= 0 && this.#current?.id !== undefined) {
        this.#current.files = readFacts(this.#current);
        return;
      }
      await clock.sleep(leftMs > 0 ? leftMs : lookMs, this.#end.signal);
    }
  }

  #open(): Current {
    const root = realPath(this.#path);
    const onEvent = ({ kind, paths }: FolderEvent, { isComplete }: { isComplete: boolean }) => {
      // A new folder may get the inode of the deleted one, and would look like the same folder.
      if (kind === "remove" && paths.includes(root)) current.id = undefined;
      if (isComplete) this.#noteChange();
    };
    const watcher = new FolderWatcher(root, {
      ...this.#options,
      onEvent,
      takesPart: (path) => takesPart(current, path),
    });
    const current: Current = { root, watcher, id: idOf(root), files: new Map() };
    return current;
  }

  #noteChange(): void {
    this.#changedAt = this.#options.clock.now();
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  async #keepLooking(): Promise<void> {
    const { signal } = this.#end;
    for (;;) {
      await this.#options.clock.sleep(lookMs, signal);
      if (signal.aborted) return;
      await this.#look();
    }
  }

  /** Finds out whether the path leads to another folder, whether files are complete now, and what a scan finds. */
  async #look(): Promise<void> {
    const id = idOf(this.#path);
    if (this.#current !== undefined && (id === undefined || id !== this.#current.id)) {
      this.#current.watcher[Symbol.dispose]();
      this.#current = undefined;
      this.#noteChange();
    }
    if (id === undefined) return;
    if (this.#current === undefined) {
      const current = ifFound(() => this.#open());
      // The folder has gone again.
      if (current === undefined) return;
      this.#current = current;
      this.#noteChange();
    }
    await this.#scan(this.#current);
  }

  async #scan(current: Current): Promise<void> {
    const { watcher } = current;
    const { clock, scope } = this.#options;
    if (watcher.activity.handleTime(clock.now())) this.#noteChange();
    const { text, isClosed } = this.#audiences;
    const rules = `${factsOf(`${current.root}/${ignoreFileName}`)} ${text}`;
    if (rules !== current.rules) {
      current.rules = rules;
      try {
        current.selection = await Selection.read(current.root, { prefix: "", scope, isClosed, secrets: [] });
      } catch (error) {
        // The sync reports it.
        if (!(error instanceof LocalError || error instanceof Deno.errors.PermissionDenied)) {
          throw error;
        }
      }
      watcher.noteNewRules();
    }
    await watcher.scanIfDue(() => {
      const [before, files] = [current.files, readFacts(current)];
      current.files = files;
      const changed = [...new Set([...before.keys(), ...files.keys()])].filter((path) =>
        before.get(path) !== files.get(path) && !watcher.activity.isWriting(path)
      );
      if (changed.length > 0) this.#noteChange();
      return changed;
    });
  }
}

/** Whether a folder may have files to upload. Hidden ones have, if the ring has them already. */
function takesPart({ root, selection }: Current, path: string): boolean {
  const reason = selection?.reasonForName(`${path.slice(root.length + 1)}/`);
  return reason === undefined || (reason !== "ignored" && isForNewFiles(reason));
}

/** The facts of all files in the folders that take part, by their paths. */
function readFacts(current: Current): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  const folders = [current.root];
  for (const folder of folders) {
    try {
      for (const { name, isDirectory } of Deno.readDirSync(folder)) {
        const path = `${folder}/${name}`;
        if (!isDirectory) files.set(path, factsOf(path));
        else if (takesPart(current, path)) folders.push(path);
      }
    } catch (error) {
      // The sync reports it. A scan only has to notice when the folder can be read again.
      files.set(folder, String(error));
    }
  }
  return files;
}

/** A text that changes whenever the file changes, or a link to a folder gets another target. Follows a link. */
function factsOf(path: string): string {
  const info = infoOf(path, Deno.statSync);
  if (info?.isDirectory) return `${info.ino}`;
  return info?.isFile ? `${info.size} ${info.mtime?.getTime()} ${info.ctime?.getTime()}` : "";
}

/** The identity of the folder at a path; `undefined` if there is none. */
function idOf(path: string): string | undefined {
  const info = infoOf(path, Deno.statSync);
  return info && `${info.dev}:${info.ino}`;
}
