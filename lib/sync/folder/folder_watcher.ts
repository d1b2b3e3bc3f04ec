/**
 * The watcher of `ring mirror` and `ring sync --watch`. Events are hints; only a scan knows.
 *
 * The system loses events silently: when its queue overflows, while a folder is closed, and for all that other
 * machines save on a network share. So:
 *
 * 1. `watched_tree.ts` watches the folders that take part, and `folder_activity.ts` finds the files that are being
 *    written.
 * 2. The command scans all files as often as that is cheap, and more often where events are known to be missing.
 * 3. If a scan finds a change that no event has reported, all folders are watched again.
 * 4. On Windows a burst of changes ends the watch silently, after its first events. So a new watch and a scan follow
 *    all events there.
 *
 * The watcher has no timer: the loop of the command asks it when the next scan is due.
 */
import { countText } from "../../runtime/counts.ts";
import { messageOf } from "../../runtime/errors.ts";
import { refuseWithoutPrompt } from "../../runtime/permissions.ts";
import { system } from "../../runtime/system/system.ts";
import type { Clock } from "../../runtime/clock.ts";
import { isFault } from "../../runtime/system_faults.ts";
import { FolderActivity, isJustWritten } from "./folder_activity.ts";
import type { FolderEvent } from "./watches.ts";
import { infoOf } from "./folder_survey.ts";
import { pathsUpTo, WatchedTree, type WatchedTreeOptions } from "./watched_tree.ts";

/** The pause after a scan: at least `msMin` milliseconds, and `factor` times as long as the scan took. */
const paces = {
  usual: { msMin: 15_000, factor: 700 },
  /** Events may be missing. */
  often: { msMin: 3000, factor: 20 },
  /** Events were lost, and the folders have to be watched again. */
  soon: { msMin: 0, factor: 3 },
} as const;

/** The longest pause between two scans, in milliseconds. */
const scanPauseMsMax = 3_600_000;

/** How long scans stay frequent after one has found a change without an event, in milliseconds. */
const distrustMs = 600_000;

/** From this number of events between two scans on, their paths are not remembered, and scans are frequent. */
const burstEvents = 1000;

/** How many paths of a scan are compared with the events, and remembered. */
const foundPathsMax = 1000;

/** A scan waits until a burst has paused for this long, or for the usual pause if that is shorter, in milliseconds. */
const calmMsMax = 10_000;

/** With this number, the queue of Linux may have overflowed: it has 16,384 events, and Deno leaves out some kinds. */
const overflowEvents = 8000;

/** The user is told if changes on a share can stay unnoticed for longer than this, in milliseconds. */
const quietMsMax = 60_000;

/** The numbers by which Linux names NFS, SMB (three), FUSE, 9P, Ceph, AFS and VirtualBox's shares: see statfs(2). */
// deno-fmt-ignore
const shareTypes: readonly number[] = [
  0x6969, 0x517b, 0xff534d42, 0xfe534d42, 0x65735546, 0x01021997, 0x00c36400, 0x5346414f, 0x786f4256,
];

/** The settings of a {@linkcode FolderWatcher}. */
export interface FolderWatcherOptions extends Omit<WatchedTreeOptions, "onEvent"> {
  readonly clock: Pick<Clock, "now">;
  /** Receives each event. `isComplete` is false if it only says that a file is being written. */
  readonly onEvent: (event: FolderEvent, facts: { readonly isComplete: boolean }) => void;
  /** Tells the user that changes are noticed late. */
  readonly warn: (text: string) => void;
  /** Shortens the pause after which an open file is complete, in milliseconds. */
  readonly pauseMs?: number;
}

/** The events since a scan began. */
class Reported {
  readonly paths = new Set<string>();
  count = 0;
  firstAt = Infinity;
  /** When the count has last reached a multiple of `burstEvents`. */
  burstAt = -Infinity;
}

/** Watches one folder, and decides when it is scanned. */
export class FolderWatcher implements Disposable {
  /** Knows which files are being written. */
  readonly activity: FolderActivity;
  readonly #root: string;
  readonly #options: FolderWatcherOptions;
  readonly #tree: WatchedTree;
  readonly #isShare: boolean;
  #reported = new Reported();
  /**
   * The paths that the last scan found changed. Some are in every scan, such as a file that is left out for its
   * content.
   */
  #found: ReadonlySet<string> | "many" = new Set();
  #scan = { endedAt: -Infinity, tookMs: 0 };
  /** The scan that is under way: the events before it, and whether the watches were new. */
  #running: { readonly before: Reported; readonly wasRenewed: boolean } | undefined;
  /** Whether the watches were replaced since the last scan began. */
  #isRenewed = false;
  /** How long the last replacement of the watches took. */
  #renewalMs = 0;
  /** When a scan last found a change without an event. */
  #missedAt = -Infinity;
  #isDelayTold = false;

  /** `root` is a path without links. Nothing is watched before {@linkcode watch}. */
  constructor(root: string, options: FolderWatcherOptions) {
    this.#root = root;
    this.#options = options;
    this.#isShare = isShare(root);
    this.#tree = new WatchedTree(root, { ...options, onEvent: (event) => this.#handle(event) });
    this.activity = new FolderActivity(isJustWritten, options);
  }

  [Symbol.dispose](): void {
    this.#tree[Symbol.dispose]();
  }

  /** Resolves when the folders are watched that take part. Call this before their files are read. */
  async watch(): Promise<void> {
    await this.#tree.settle();
    if (this.#tree.isStale && this.nextScanMs <= 0) await this.#renew();
  }

  async #renew(): Promise<void> {
    const { clock } = this.#options;
    const begunAt = clock.now();
    this.#isRenewed = true;
    await this.#tree.watchAll();
    this.#renewalMs = clock.now() - begunAt;
  }

  /** Notes that other folders may take part now. They are watched and scanned at once. */
  noteNewRules(): void {
    this.#tree.isStale = true;
    this.#scan.endedAt = -Infinity;
    this.#running = undefined;
  }

  /** Watches a folder that has begun to take part, and reports it. */
  include(path: string): void {
    const added = this.#tree.include(path);
    if (added !== undefined) this.#handle({ kind: "other", paths: [added] });
  }

  /** The milliseconds until the next scan is due. */
  get nextScanMs(): number {
    if (this.#running !== undefined) return Infinity;
    if (this.#isRenewed) return 0;
    const [{ endedAt }, pauseMs] = [this.#scan, this.#pauseMs(this.#pace)];
    // A long burst, such as a first download, would otherwise cause one scan after another.
    const calmAt = Math.min(this.#reported.burstAt + Math.min(pauseMs, calmMsMax), endedAt + scanPauseMsMax);
    const dueAt = Math.min(Math.max(endedAt + pauseMs, calmAt), this.#renewalAt);
    return dueAt - this.#options.clock.now();
  }

  /** When to replace a watch that may have stopped. The change of its first event is sent before that. */
  get #renewalAt(): number {
    if (!system.watcher.mayStop) return Infinity;
    const restedAt = this.#scan.endedAt + this.#pauseMs("often");
    return Math.max(restedAt, this.#reported.firstAt + paces.often.msMin);
  }

  /** Scans the folder, if that is due. `compare` reads all files, and returns the paths of those that have changed. */
  async scanIfDue(compare: () => Promise<Iterable<string>> | Iterable<string>): Promise<void> {
    if (!await this.beginScanIfDue()) return;
    const { clock } = this.#options;
    const begunAt = clock.now();
    try {
      this.endScan({ found: await compare(), tookMs: clock.now() - begunAt });
    } finally {
      this.#running = undefined;
    }
  }

  /** Returns whether a scan is due. If so, the caller reads all files, and then calls {@linkcode endScan}. */
  async beginScanIfDue(): Promise<boolean> {
    if (this.nextScanMs > 0) return false;
    if (system.watcher.mayStop && this.#reported.count > 0 && !this.#isRenewed) await this.#renew();
    else await this.watch();
    this.#running = { before: this.#reported, wasRenewed: this.#isRenewed };
    this.#reported = new Reported();
    this.#isRenewed = false;
    return true;
  }

  /** Ends a scan, which has `found` the paths of changed files. */
  endScan(result: { readonly found: Iterable<string>; readonly tookMs: number }): void {
    if (this.#running === undefined) return;
    const [{ before, wasRenewed }, earlier] = [this.#running, this.#found];
    const endedAt = this.#options.clock.now();
    this.#running = undefined;
    this.#scan = { endedAt, tookMs: result.tookMs };
    const reports = [before, this.#reported];
    const isKnown = (path: string) =>
      earlier === "many" || earlier.has(path) ||
      pathsUpTo(this.#root, path).some((path) => reports.some(({ paths }) => paths.has(path)));
    const found = new Set(Iterator.from(result.found).take(foundPathsMax));
    const isExplained = wasRenewed || this.#tree.isStale ||
      reports.some(({ count }) => count >= burstEvents) || found.values().every(isKnown);
    this.#found = found.size < foundPathsMax ? found : "many";
    if (!isExplained) {
      this.#missedAt = endedAt;
      this.#tree.isStale = true;
    }
    this.#tellDelay();
  }

  get #pace(): keyof typeof paces {
    if (this.#tree.isStale) return "soon";
    const isDoubted = this.#isShare || this.#tree.failure !== undefined ||
      this.#tree.withPipe !== undefined ||
      this.#reported.count >= burstEvents || this.#scan.endedAt < this.#missedAt + distrustMs;
    return isDoubted ? "often" : "usual";
  }

  #pauseMs(pace: keyof typeof paces): number {
    const { msMin, factor } = paces[pace];
    const costMs = this.#scan.tookMs + (pace === "soon" ? this.#renewalMs : 0);
    return Math.min(Math.max(msMin, factor * costMs), scanPauseMsMax);
  }

  #handle(reported: FolderEvent): void {
    const { clock, onEvent } = this.#options;
    const event = this.activity.withNamedClose(reported);
    // Events about new folders may be among the lost ones.
    this.#tree.isStale ||= event.flag === "rescan" || this.#reported.count === overflowEvents;
    if (this.#reported.count === 0) this.#reported.firstAt = clock.now();
    if (++this.#reported.count < burstEvents) {
      for (const path of event.paths) this.#reported.paths.add(path);
    } else if (this.#reported.count % burstEvents === 0) this.#reported.burstAt = clock.now();
    onEvent(event, { isComplete: this.activity.handleEvent(event, clock.now()) });
  }

  #tellDelay(): void {
    const { failure, withPipe } = this.#tree;
    const pauseMs = this.#pauseMs("often");
    const isSlowShare = this.#isShare && pauseMs > quietMsMax;
    if (this.#isDelayTold || ((failure ?? withPipe) === undefined && !isSlowShare)) return;
    this.#isDelayTold = true;
    const delay = pauseMs > quietMsMax
      ? countText(Math.ceil(pauseMs / 60_000), "minute")
      : countText(Math.ceil(pauseMs / 1000), "second");
    this.#options.warn(
      failure === undefined && withPipe !== undefined
        ? `${withPipe} has a named pipe, and cannot be watched: changes there are noticed after about ${delay}`
        : failure === undefined
        ? `${this.#root} may be on a network share: changes by other machines are noticed after about ${delay}`
        : `The system cannot watch all folders in ${this.#root}, so changes are noticed after about ${delay}` +
          adviceFor(failure),
    );
  }
}

/** The end of the sentence about a watch that the system has refused. */
function adviceFor(failure: unknown): string {
  if (isFault(failure, "tooManyOpen")) return "; to change this, raise fs.inotify.max_user_instances";
  const isLimit = isFault(failure, "watchLimit");
  return isLimit ? "; to change this, raise fs.inotify.max_user_watches" : `: ${messageOf(failure)}`;
}

/** Whether other machines may change the files of a folder. On other systems than Linux, only a scan finds out. */
export function isShare(path: string): boolean {
  if (system.name !== "Linux" || infoOf(path) === undefined) return false;
  refuseWithoutPrompt({ name: "sys", kind: "statfs" });
  // An import of `node:fs` would make every client start 20 ms later.
  return shareTypes.includes(process.getBuiltinModule("node:fs").statfsSync(path).type >>> 0);
}
