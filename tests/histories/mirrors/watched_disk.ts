/**
 * A real folder whose events are played. The events follow from comparing the folder before and after each change, and
 * are those of Linux. But the history decides when they arrive.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import type { FolderEvent, FolderEvents, WatchFs } from "../../../lib/sync/folder/watches.ts";

/**
 * The fate of the events of a change. Without one, they arrive at once. With `open`, the program does not close its
 * files.
 */
export type Fate = "late" | "twice" | "never" | "open" | undefined;

/** How long late events take, in milliseconds: longer than a mirror waits for a deletion, or for an event. */
const lateMs = 7000;

const delaysMs = { late: [lateMs], twice: [0, lateMs], never: [], open: [0] } as const;

/** A file or a folder. */
interface Entry {
  /** The parts of its path below the root. */
  readonly parts: readonly string[];
  /** The inodes of the root, of the folders on the way, and of the entry itself. */
  readonly inodes: readonly number[];
  /** The size and the date of a file; `undefined` for a folder. */
  readonly facts: string | undefined;
  readonly mode: number | null;
}

/** An event that is on its way. */
interface Sent {
  readonly at: number;
  readonly watch: Watch;
  readonly event: FolderEvent;
}

/** The folder of one machine. */
export class WatchedDisk {
  readonly #root: string;
  readonly #watches = new Set<Watch>();
  /** By the inode of their folder and their name there: so a renamed folder changes only one entry. */
  #entries = new Map<string, Entry>();
  #sent: Sent[] = [];
  /** The change times of files, by their inodes. The real ones do not follow the clock of the history. */
  readonly #changeTimes = new Map<number | null, Date>();

  constructor(root: string) {
    this.#root = root;
  }

  /** The replacement for `Deno.watchFs`. As there, a path that is watched already stays with its first folder. */
  readonly watchFs: WatchFs = (paths, { recursive, ignore = [] } = { recursive: true }) => {
    const inodeAt = (path: string) =>
      this.#watches.values().find(({ inodes }) => inodes.has(path))?.inodes.get(path) ?? Deno.statSync(path).ino;
    const inodes = new Map([paths].flat().map((path) => [path, inodeAt(path)]));
    const watch = new Watch(inodes, { recursive, ignore, end: () => this.#watches.delete(watch) });
    this.#watches.add(watch);
    return watch;
  };

  /** The time at which the next event arrives. */
  get nextAt(): number {
    return Math.min(...this.#sent.map(({ at }) => at));
  }

  /** The change time of the file with this inode. */
  changeTimeOf(inode: number | null): Date {
    return this.#changeTimes.getOrInsertComputed(inode, () => new Date(Date.now()));
  }

  /**
   * Sends the events for all changes since the last call. `saved` are the paths that a person has given other contents,
   * perhaps with the same size and date. Only a person's changes set change times: a mirror reads those of its own.
   * Returns whether all changes were watched.
   */
  report({ now, fate, saved }: { now: number; fate: Fate; saved?: readonly string[] }): boolean {
    const before = this.#entries;
    for (const [key, entry] of saved ? before : []) {
      const isSaved = entry.facts && saved?.includes(entry.parts.join("/"));
      if (isSaved) before.set(key, { ...entry, facts: "other" });
    }
    this.#entries = this.#list();
    const delays = fate === undefined ? [0] : delaysMs[fate];
    let isWatched = true;
    for (const { kind, entry } of changesBetween(before, this.#entries)) {
      if (kind === "access" && fate === "open") continue;
      if (saved) this.#changeTimes.set(inodeOf(entry), new Date(Date.now()));
      const watches = [...this.#watches];
      const paths = new Set(watches.flatMap((watch) => watch.pathsOf(entry)));
      isWatched &&= paths.size > 0;
      for (const path of paths) {
        const event = { kind, paths: [path] };
        for (const watch of watches.filter((watch) => watch.gets(path))) {
          this.#sent.push(...delays.map((ms) => ({ at: now + ms, watch, event })));
        }
      }
    }
    return isWatched;
  }

  /** Lets the events arrive that are due, and waits until they are handled. */
  async deliver(now: number): Promise<void> {
    const { due = [], later = [] } = Object.groupBy(this.#sent, ({ at }) => at <= now ? "due" : "later");
    this.#sent = later;
    for (const { watch, event } of due) watch.push(event);
    if (due.length > 0) await nextTurn();
  }

  #list(): Map<string, Entry> {
    const entries = new Map<string, Entry>();
    const visit = (parts: readonly string[], above: readonly number[]) => {
      const path = [this.#root, ...parts].join("/");
      const info = ifFound(() => Deno.lstatSync(path));
      if (info === undefined) return;
      const inodes = [...above, info.ino ?? 0];
      const facts = info.isFile ? `${info.size} ${info.mtime?.getTime()}` : undefined;
      entries.set(`${above.at(-1)}/${parts.at(-1)}`, { parts, inodes, facts, mode: info.mode });
      if (info.isFile || parts[0] === ".ring") return;
      for (const { name } of Deno.readDirSync(path)) visit([...parts, name], inodes);
    };
    visit([], []);
    return entries;
  }
}

function inodeOf({ inodes }: Entry): number {
  return inodes.at(-1) ?? 0;
}

/** The events that lead from one state of a folder to another. */
function* changesBetween(
  before: ReadonlyMap<string, Entry>,
  after: ReadonlyMap<string, Entry>,
): Generator<{ kind: FolderEvent["kind"]; entry: Entry }> {
  const isIn = (entries: ReadonlyMap<string, Entry>, entry: Entry) =>
    entries.values().some((other) => inodeOf(other) === inodeOf(entry));
  for (const [key, entry] of before) {
    const now = after.get(key);
    if (now !== undefined && inodeOf(now) === inodeOf(entry)) continue;
    if (isIn(after, entry)) yield { kind: "rename", entry };
    else if (now?.facts === undefined) yield { kind: "remove", entry };
  }
  for (const [key, entry] of after) {
    const old = before.get(key);
    if (old === undefined && !isIn(before, entry)) yield { kind: "create", entry };
    else if (old === undefined || inodeOf(old) !== inodeOf(entry)) {
      yield { kind: "rename", entry };
      continue;
    }
    if (old !== undefined && entry.mode !== old.mode) yield { kind: "modify", entry };
    if (entry.facts === old?.facts) continue;
    yield { kind: "modify", entry };
    // The program has closed the file.
    yield { kind: "access", entry };
  }
}

/** The options of a {@linkcode Watch}. */
interface WatchOptions {
  readonly recursive: boolean;
  readonly ignore: readonly string[];
  readonly end: () => void;
}

/** One call of `watchFs`. It stays with the inodes of its folders, and keeps their first paths. */
class Watch implements FolderEvents {
  readonly #options: WatchOptions;
  readonly #events: FolderEvent[] = [];
  #isClosed = false;
  #wake = () => {};

  constructor(readonly inodes: ReadonlyMap<string, number | null>, options: WatchOptions) {
    this.#options = options;
  }

  /** The paths under which it notices a change of an entry. */
  pathsOf({ parts, inodes }: Entry): string[] {
    return [...this.inodes].flatMap(([path, inode]) => {
      const depth = inodes.indexOf(inode ?? -1);
      const isWatched = depth >= 0 && (this.#options.recursive || parts.length - depth <= 1);
      return isWatched ? [[path, ...parts.slice(depth)].join("/")] : [];
    });
  }

  /** Whether it gets the events for a path, whichever watch has noticed them. */
  gets(path: string): boolean {
    const isAbove = (folder: string) => `${path}/`.startsWith(`${folder}/`);
    return this.inodes.keys().some(isAbove) && !this.#options.ignore.some(isAbove);
  }

  push(event: FolderEvent): void {
    this.#events.push(event);
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<FolderEvent, void, void> {
    while (!this.#isClosed) {
      const event = this.#events.shift();
      if (event !== undefined) yield event;
      else await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#options.end();
    this.#wake();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
