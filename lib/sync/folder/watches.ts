/**
 * The watches of the system for one tree of folders, with one stream of events.
 *
 * Deno compares each event with each watched path, until one of them is a folder above the event. With a watcher for
 * each folder, an event would take 30 ms in a tree of 2,000 folders. So there are two kinds of watchers:
 *
 * - The listener watches the root. Deno also passes it the events of all other watches below the root.
 * - Holders keep the other watches alive. They ignore the root, which ends the comparison at once.
 *
 * Deno counts the watchers of each path. So a new holder can replace an old one without a gap. But a new folder at the
 * path of an old one is watched only after that path was released.
 *
 * Deno 2.9 needs this. To try a newer one, call `Deno.watchFs` once for each of 2,000 folders, and save 1,000 files in
 * one of them. If their events arrive as quickly as with a single watcher, a watcher for each folder can replace this
 * file.
 *
 * The events of the system are a parameter, so that tests can send them late, twice or never.
 */
import { system } from "../../runtime/system/system.ts";
import { isFault } from "../../runtime/system_faults.ts";
import { isMissing } from "../local_error.ts";

/** An event of the system, about files or folders. */
export type FolderEvent = Pick<Deno.FsEvent, "kind" | "paths" | "flag">;

/** The events of some folders, until it is closed. */
export interface FolderEvents extends AsyncIterable<FolderEvent>, Disposable {
  /** Resolves when the folders are watched, or rejects with the error of `Deno.watchFs`. Absent if they are at once. */
  readonly opened?: Promise<void>;
  close(): void;
}

/** Begins to watch folders, as `Deno.watchFs` does. */
export type WatchFs = (paths: string | string[], options?: { recursive: boolean; ignore?: string[] }) => FolderEvents;

/** The reach of a watch: only the entries of its folder, or all folders below, too. */
export type Depth = "entries" | "tree";

/** The settings of {@linkcode Watches}. */
export interface WatchesOptions {
  readonly watchFs: WatchFs;
  /** The depth of the watch of the root. */
  readonly depth: Depth;
  readonly onEvent: (event: FolderEvent) => void;
}

/** Resolves when all closed listeners have ended. Until then, Deno counts them as watchers of their paths. */
let closed: Promise<unknown> = Promise.resolve();

/** The watches below one root. */
export class Watches implements Disposable {
  /** The error with which the system has refused a watch, for example at its limit. */
  failure: unknown;
  readonly #root: string;
  readonly #watchFs: WatchFs;
  readonly #depths = new Map<string, Depth>();
  #listener: FolderEvents | undefined;
  #listening: Promise<void> | undefined;
  #holders: readonly FolderEvents[] = [];
  #hasReleased = false;
  #isClosed = false;

  private constructor(root: string, watchFs: WatchFs) {
    this.#root = root;
    this.#watchFs = watchFs;
  }

  /** Begins to watch a root. */
  static async open(root: string, { watchFs, depth, onEvent }: WatchesOptions): Promise<Watches> {
    await closed;
    const watches = new Watches(root, watchFs);
    for (const tried of new Set([depth, "entries"] as const)) {
      try {
        const listener = watchFs(root, { recursive: tried === "tree" });
        await listener.opened;
        watches.#listener = listener;
        watches.#depths.set(root, tried);
        watches.#listening = watches.#listen(listener, onEvent);
        break;
      } catch (error) {
        watches.#noteFailure(error);
      }
    }
    return watches;
  }

  /** The watched paths, with the root. */
  get depths(): ReadonlyMap<string, Depth> {
    return this.#depths;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const watcher of this.#holders) watcher.close();
    this.#holders = [];
    this.#depths.clear();
    this.#listener?.close();
    closed = closed.then(() => this.#listening);
  }

  /** Watches more folders. Those that cannot be watched are missing in {@linkcode depths}. */
  async add(folders: ReadonlyMap<string, Depth>): Promise<void> {
    if (folders.size === 0 || this.failure !== undefined) return;
    if (this.#hasReleased) await this.#hold();
    if (this.#isClosed) return;
    for (const [path, depth] of folders) this.#depths.set(path, depth);
    await this.#hold();
  }

  /**
   * Ends the watches of some folders below the root, at the latest before others are added. A call of Deno would block
   * until it has handled all events, and a deleted folder has many.
   */
  release(paths: readonly string[]): void {
    for (const path of paths) this.#depths.delete(path);
    this.#hasReleased ||= paths.length > 0;
  }

  async #hold(): Promise<void> {
    this.#hasReleased = false;
    const paths = this.#depths.keys().filter((path) => path !== this.#root);
    const holders: FolderEvents[] = [];
    for (const [depth, group] of Map.groupBy(paths, (path) => this.#depths.get(path))) {
      holders.push(...await this.#open(group, depth === "tree"));
    }
    for (const watcher of this.#isClosed ? holders : this.#holders) watcher.close();
    if (!this.#isClosed) this.#holders = holders;
  }

  /** Opens holders for as many of these paths as possible. Deno watches all paths of a call, or none. */
  async #open(paths: readonly string[], recursive: boolean): Promise<readonly FolderEvents[]> {
    try {
      const holder = this.#watchFs([...paths], { recursive, ignore: [this.#root] });
      await holder.opened;
      return [holder];
    } catch (error) {
      if (paths.length > 1) {
        const half = paths.length >> 1;
        return [
          ...await this.#open(paths.slice(0, half), recursive),
          ...await this.#open(paths.slice(half), recursive),
        ];
      }
      for (const path of paths) this.#depths.delete(path);
      this.#noteFailure(error);
      return [];
    }
  }

  #noteFailure(error: unknown): void {
    // The folder was removed or closed since the survey, which an event reports.
    if (isMissing(error) || error instanceof Deno.errors.PermissionDenied) return;
    this.failure ??= error;
  }

  async #listen(listener: FolderEvents, onEvent: WatchesOptions["onEvent"]): Promise<void> {
    for (;;) {
      try {
        for await (const event of listener) {
          onEvent({ ...event, paths: event.paths.map((path) => system.eventPath(this.#root, path)) });
        }
        return;
      } catch (error) {
        // Deno cannot report a name that is not UTF-8, and goes on with the next event.
        const isName = error instanceof TypeError && isFault(error, "notUtf8");
        if (!isName) this.failure ??= error;
        onEvent({ kind: "other", paths: [], flag: "rescan" });
        if (!isName) return;
      }
    }
  }
}
