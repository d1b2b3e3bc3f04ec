/**
 * Keeps the folders of a tree watched, while folders come and go.
 *
 * On Linux, each folder that takes part has a watch of its own. So links, folders that are left out and folders that
 * may not be read do no harm. But Deno compares the event of a deleted file with all watched paths. So in a large tree,
 * a plain part (`folder_survey.ts`) has one recursive watch. Other systems watch a whole tree by themselves.
 *
 * A root with few subfolders has no recursive watch: that would report all that a mirror writes in `.ring`.
 */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { system } from "../../runtime/system/system.ts";
import { type Depth, type FolderEvent, Watches, type WatchFs } from "./watches.ts";
import { infoOf, isHarmless, listFolders, type SurveyedFolder, surveyFolder } from "./folder_survey.ts";

/** Up to this number of folders, each has a watch of its own. */
export const singleWatchesMax = 256;

/** Up to this number of subfolders of the root, each has a watch of its own in a large tree, too. */
const topWatchesMax = singleWatchesMax / 4;

const watchesTrees = system.watcher.coversTrees;

/** The settings of a {@linkcode WatchedTree}. */
export interface WatchedTreeOptions {
  readonly watchFs: WatchFs;
  /** Whether the folder at a path below the root takes part. */
  readonly takesPart: (path: string) => boolean;
  readonly onEvent: (event: FolderEvent) => void;
}

/** The watched folders below one root. */
export class WatchedTree implements Disposable {
  /** Whether {@linkcode watchAll} has to be called. */
  isStale = true;
  /** A folder that is not watched because it has a named pipe. */
  withPipe: string | undefined;
  readonly #root: string;
  readonly #options: WatchedTreeOptions;
  /** The outermost folders that are left out, or cannot be read. */
  readonly #leftOut = new Set<string>();
  /** The paths at which a folder has come or gone. */
  readonly #renewed = new Set<string>();
  /** The folders with a non-recursive watch that may have got subfolders without an event. */
  readonly #unlisted = new Set<string>();
  #watches: Watches | undefined;
  /** From this number of watches on, all are planned again: a tree may have grown large by one folder after another. */
  #watchesMax = 0;
  /** Whether the tree had too many folders for single watches when all were planned. */
  #isLarge = false;
  /** The last of the changes of the watches, which run one after another. */
  #updated: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** `root` is a path without links. */
  constructor(root: string, options: WatchedTreeOptions) {
    this.#root = root;
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#watches?.[Symbol.dispose]();
    this.#watches = undefined;
  }

  /** The error with which the system has refused a watch. */
  get failure(): unknown {
    return this.#watches?.failure;
  }

  /** Replaces all watches. Events may be lost meanwhile. */
  watchAll(): Promise<void> {
    this.isStale = false;
    return this.#enqueue(async () => {
      this.#leftOut.clear();
      this.withPipe = undefined;
      const top = watchesTrees ? undefined : await this.#survey(this.#root);
      this.#isLarge = (top?.count ?? 0) > singleWatchesMax;
      const isPlain = top?.isPlain === true && top.subfolders.length > topWatchesMax;
      const depths = planWatches(top && { ...top, isPlain }, { isLarge: this.#isLarge });
      this.#watches?.[Symbol.dispose]();
      this.#watches = undefined;
      // All events pass through the watch of the root.
      if (top?.hasPipe) return void (this.withPipe = this.#root);
      this.#watches = await Watches.open(this.#root, {
        watchFs: this.#options.watchFs,
        depth: watchesTrees ? "tree" : depths.get(this.#root) ?? "entries",
        onEvent: (event) => this.#handleEvent(event),
      });
      if (this.#isClosed) return this[Symbol.dispose]();
      this.#watchesMax = 2 * depths.size + singleWatchesMax;
      await this.#add(depths);
    });
  }

  /** Resolves when the folders that events have reported are watched. */
  async settle(): Promise<void> {
    await this.#updated;
  }

  /** Watches a folder that has begun to take part. Returns the outermost folder of its path that was left out. */
  include(path: string): string | undefined {
    const outermost = pathsUpTo(this.#root, path).find((path) => this.#leftOut.has(path));
    if (outermost !== undefined) this.#queue(this.#renewed, outermost);
    return outermost;
  }

  #handleEvent(event: FolderEvent): void {
    for (const path of watchesTrees || event.kind === "access" ? [] : event.paths) {
      const depth = this.#watches?.depths.get(path);
      // New permissions may have opened a folder.
      if (depth === "entries" && event.kind === "modify") this.#queue(this.#unlisted, path);
      else if (path !== this.#root && this.#isRenewed(path, event)) {
        this.#queue(this.#renewed, path);
      }
    }
    this.#options.onEvent(event);
  }

  #isRenewed(path: string, { kind }: FolderEvent): boolean {
    if (this.#leftOut.has(path)) return true;
    if (kind === "modify") return false;
    // Each rename reports a path that is gone, and an exception for each would take longer.
    return this.#watches?.depths.has(path) === true || (existsSync(path) && infoOf(path)?.isDirectory === true);
  }

  #queue(paths: Set<string>, path: string): void {
    const isQueued = this.#renewed.size + this.#unlisted.size > 0;
    paths.add(path);
    if (!isQueued) void this.#enqueue(() => {});
  }

  /** Changes the watches after all earlier changes, and then watches the new folders. */
  #enqueue(change: () => void | Promise<void>): Promise<void> {
    return this.#updated = this.#updated.then(async () => {
      await change();
      while (this.#renewed.size + this.#unlisted.size > 0) {
        this.#findUnwatched();
        await this.#renew();
      }
    });
  }

  /** Finds the subfolders that were made before their parents were watched. */
  #findUnwatched(): void {
    for (const folder of this.failure === undefined ? this.#unlisted : []) {
      const listed = listFolders(folder);
      for (const path of typeof listed === "string" ? [] : listed.paths) {
        if (!this.#watches?.depths.has(path) && !this.#leftOut.has(path)) this.#renewed.add(path);
      }
    }
    this.#unlisted.clear();
  }

  /** Releases the watches at the renewed paths, and watches the folders that are there now. */
  async #renew(): Promise<void> {
    const renewed = new Set(this.#renewed);
    this.#renewed.clear();
    const watches = this.#watches;
    if (watches === undefined || renewed.size === 0) return;
    // Each change takes as long as there are watches, and `watchAll` is due anyway.
    if (watches.depths.size > this.#watchesMax) return;
    const isRenewed = (path: string) => pathsUpTo(this.#root, path).some((path) => renewed.has(path));
    watches.release(watches.depths.keys().filter(isRenewed).toArray());
    for (const path of this.#leftOut) if (isRenewed(path)) this.#leftOut.delete(path);
    const depths = new Map<string, Depth>();
    for (const path of renewed) {
      if (isRenewed(dirname(path)) || infoOf(path)?.isDirectory !== true) continue;
      const above = [...pathsUpTo(this.#root, dirname(path)), this.#root];
      if (above.some((path) => this.#leftOut.has(path))) continue;
      const folder = await this.#survey(path);
      if (above.some((path) => watches.depths.get(path) === "tree")) {
        // Deno has extended its recursive watch to this folder.
        this.isStale ||= !(folder?.isPlain ?? isHarmless(path));
        continue;
      }
      const isLarge = this.#isLarge || watches.depths.size + depths.size + (folder?.count ?? 0) > singleWatchesMax;
      planWatches(folder, { isLarge, depths });
    }
    await this.#add(depths);
  }

  async #add(depths: ReadonlyMap<string, Depth>): Promise<void> {
    const watches = this.#watches;
    if (watches === undefined) return;
    await watches.add(new Map([...depths].filter(([path]) => path !== this.#root)));
    for (const [path, depth] of depths) {
      if (!watches.depths.has(path)) this.#leftOut.add(path);
      else if (depth === "entries") this.#unlisted.add(path);
    }
    this.isStale ||= watches.depths.size > this.#watchesMax;
  }

  async #survey(path: string): Promise<SurveyedFolder | undefined> {
    const takesPart = (path: string) => !this.#isClosed && (path === this.#root || this.#options.takesPart(path));
    const top = await surveyFolder(path, { takesPart, leftOut: this.#leftOut });
    const folders = top === undefined ? [] : [top];
    for (const { path, hasPipe, isPlain, subfolders } of folders) {
      if (hasPipe) this.#leftOut.add(this.withPipe = path);
      for (const inner of isPlain ? [] : subfolders) folders.push(inner);
    }
    return top;
  }
}

/** A path below a root, and the folders between them. */
export function pathsUpTo(root: string, path: string): readonly string[] {
  const paths: string[] = [];
  for (let end = path.length; end > root.length; end = path.lastIndexOf("/", end - 1)) {
    paths.push(path.slice(0, end));
  }
  return paths;
}

/** Adds the watches that cover a folder to `depths`, and returns that map. */
function planWatches(
  folder: SurveyedFolder | undefined,
  { isLarge, depths = new Map() }: { isLarge: boolean; depths?: Map<string, Depth> },
): ReadonlyMap<string, Depth> {
  if (folder === undefined) return depths;
  const isTree = isLarge && folder.isPlain;
  if (!folder.hasPipe) depths.set(folder.path, isTree ? "tree" : "entries");
  for (const inner of isTree ? [] : folder.subfolders) planWatches(inner, { isLarge, depths });
  return depths;
}
