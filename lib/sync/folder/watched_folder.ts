/** Watches the folder at a path, even if the folder is deleted and created again, or replaced by another one. */

/** How often to check whether there is another folder at the path, in milliseconds. */
const lookMs = 250;

/**
 * How long a program may pause while it writes a file, in milliseconds. Only Linux reports that a file was closed. On
 * other systems, a file is complete after such a pause.
 */
const pauseMsMax = Deno.build.os === "linux" ? 60_000 : 1000;

/** How long after it was closed a file may get its date and its permissions, in milliseconds. */
const attributesMs = 1000;

/** An event of the system, about files or folders. */
export type FolderEvent = Pick<Deno.FsEvent, "kind" | "paths" | "flag">;

/**
 * Finds out from the events of a folder when it has changed, and which of its files are still being written. A file that is
 * being written changes the folder only when it is complete.
 */
export class FolderActivity {
  readonly #isWritten: (path: string) => boolean;
  readonly #pauseMs: number;
  /** When the files that are being written got their last bytes; the latest is the last. */
  readonly #writing = new Map<string, number>();
  /** When files were closed; the latest is the last. */
  readonly #closed = new Map<string, number>();

  /**
   * `isWritten` tells whether the last change of a path was that a program wrote into a file. `pauseMs` shortens the pause
   * after which an open file is complete.
   */
  constructor(isWritten: (path: string) => boolean, { pauseMs = pauseMsMax } = {}) {
    this.#isWritten = isWritten;
    this.#pauseMs = Math.min(pauseMs, pauseMsMax);
  }

  /** Whether a program is still writing this file. */
  isWriting(path: string): boolean {
    return this.#writing.has(path);
  }

  /** Handles an event. Returns whether the folder has changed. */
  handleEvent({ kind, paths, flag }: FolderEvent, now: number): boolean {
    if (flag === "rescan") {
      // There were too many events, and some were lost.
      this.#writing.clear();
      return true;
    }
    return paths.map((path) => this.#handlePath(path, { kind, now })).includes(true);
  }

  /** Handles that time has passed. Returns whether the folder has changed: a file is taken for complete. */
  handleTime(now: number): boolean {
    removeOlder(this.#closed, now - attributesMs);
    return removeOlder(this.#writing, now - this.#pauseMs);
  }

  #handlePath(path: string, { kind, now }: { kind: Deno.FsEvent["kind"]; now: number }): boolean {
    // Sent for new permissions, too, which programs set after they have closed the file.
    const isWrite = kind === "create" ||
      (kind === "modify" && (this.#closed.get(path) ?? -Infinity) < now - attributesMs);
    const isWriting = isWrite && this.#isWritten(path);
    this.#writing.delete(path);
    if (isWriting) this.#writing.set(path, now);
    if (kind === "access") {
      this.#closed.delete(path);
      this.#closed.set(path, now);
    }
    return !isWriting;
  }
}

/** Removes the entries with older times, which are the first. Returns whether there were any. */
function removeOlder(times: Map<string, number>, before: number): boolean {
  const { size } = times;
  for (const [path, time] of times) {
    if (time >= before) break;
    times.delete(path);
  }
  return times.size < size;
}

/**
 * Whether the last change of a path was that a program wrote into a file. That sets the date and the change time to the same
 * time. A new name, permissions or a date set only the change time, which Deno returns in whole seconds.
 */
export function isJustWritten(path: string): boolean {
  try {
    const { isFile, nlink, mtime, ctime } = Deno.lstatSync(path);
    // A second name for a complete file (a hard link) is created without writing.
    return isFile && nlink === 1 && secondOf(mtime) === secondOf(ctime);
  } catch {
    // It is gone, which another event reports.
    return false;
  }
}

function secondOf(date: Date | null): number | undefined {
  return date === null ? undefined : Math.floor(date.getTime() / 1000);
}

/** A folder that is watched until it is disposed of. */
export class WatchedFolder implements Disposable {
  readonly #path: string;
  readonly #timer: ReturnType<typeof setInterval>;
  #watcher: Deno.FsWatcher | undefined;
  /** The identity of the folder that is watched; `undefined` while there is none. */
  #folder: string | undefined;
  #root = "";
  #activity = new FolderActivity(isJustWritten);
  #changedAt = performance.now();
  #changed = Promise.withResolvers<void>();

  /** Begins to watch. Throws an error of the system if that is not possible. */
  constructor(path: string) {
    this.#path = path;
    this.#watch();
    this.#timer = setInterval(() => this.#look(), lookMs);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#watcher?.close();
  }

  /** The time of the last change, by the monotonic clock. */
  get changedAt(): number {
    return this.#changedAt;
  }

  /** Whether a program is still writing the file with this path within the folder. */
  isWriting(path: string): boolean {
    return this.#activity.isWriting(`${this.#root}/${path}`);
  }

  /** Resolves when something has changed after `changedAt`, or after `withinMs`. */
  async changeAfter(changedAt: number, withinMs?: number): Promise<void> {
    if (this.#changedAt > changedAt) return;
    const limits = withinMs === undefined ? [] : [after(withinMs)];
    await Promise.race([this.#changed.promise, ...limits]);
  }

  /** Resolves when there is a folder, and nothing has changed in it for `ms` milliseconds. */
  async rest(ms: number): Promise<void> {
    for (;;) {
      const leftMs = this.#changedAt + ms - performance.now();
      if (leftMs <= 0 && this.#folder !== undefined) return;
      await after(leftMs > 0 ? leftMs : lookMs);
    }
  }

  /** Watches the folder that the path leads to now. */
  #watch(): void {
    const root = Deno.realPathSync(this.#path);
    this.#watcher = Deno.watchFs(root);
    this.#folder = idOf(root);
    this.#root = root.replace(/\/$/, "");
    this.#activity = new FolderActivity(isJustWritten);
    void this.#listen(this.#watcher, root);
  }

  async #listen(watcher: Deno.FsWatcher, root: string): Promise<void> {
    for await (const event of watcher) {
      // A new folder may get the inode of the deleted one, and would look like the same folder.
      if (event.kind === "remove" && event.paths.includes(root)) this.#folder = undefined;
      if (this.#activity.handleEvent(event, performance.now())) this.#noteChange();
    }
  }

  #noteChange(): void {
    this.#changedAt = performance.now();
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  /** Finds out whether files are complete now, and whether the path leads to another folder. */
  #look(): void {
    if (this.#activity.handleTime(performance.now())) this.#noteChange();
    const folder = idOf(this.#path);
    if (folder === this.#folder) return;
    this.#folder = undefined;
    if (this.#watcher !== undefined) {
      // Deno watches the same path again only after the old watcher has ended: at the next look.
      this.#watcher.close();
      this.#watcher = undefined;
      return;
    }
    try {
      this.#watch();
    } catch (error) {
      // The folder has gone again. The next look finds out.
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
    this.#noteChange();
  }
}

/** The identity of the folder at a path; `undefined` if there is none. */
function idOf(path: string): string | undefined {
  try {
    const { dev, ino } = Deno.statSync(path);
    return `${dev}:${ino}`;
  } catch {
    // The next sync reports the error.
    return undefined;
  }
}

function after(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
