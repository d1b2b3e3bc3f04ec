/**
 * Abandoned files: staged files that nobody needs (`staging_needs.ts`), and whose bodies no file or version has. Refused
 * and cancelled commands leave them. They count as free space, and stay so that a repeated command can use them,
 * until a write needs that space (`eviction.ts`), or they exceed the quota (`shared_quota.ts`).
 */
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { bytesOfVersion } from "../versions/version_rules.ts";
import {
  commandsOf,
  mayBePreview,
  type StagedCursor,
  type StagedFile,
  type StagingArea,
  type StagingNeeds,
} from "./staging_needs.ts";

/** After a count of many files, the next one waits so many times as long as it took, unless the needs change. */
const countPause = 20;

/** How many files are dropped in one step, which takes some tens of milliseconds. */
const droppedFilesMax = 512;

/** How many commands are remembered that have lost files. */
const losersMax = 1000;

/** The parts of a store that {@linkcode AbandonedFiles} uses. */
export interface AbandonedFilesOptions {
  readonly staged: StagingArea;
  /** Whether a change or an undo is about to use a body. */
  readonly isHeld: (sha256: string) => boolean;
  /** Drops staged files durably. Returns whether that was possible. */
  readonly drop: (files: readonly StagedFile[]) => boolean;
  /** Changes with each transaction. */
  readonly commits: () => number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/** The bytes of the staged files whose bodies no file or version has, without those of running commands. */
export interface StagedAmounts {
  /** The abandoned files. */
  bytes: number;
  previewBytes: number;
  dueBytes: number;
}

/** A count, and the store that it describes. */
interface Count extends StagedAmounts {
  /** There is no abandoned file before this position. */
  from: StagedCursor | undefined;
  readonly version: number;
  readonly turnover: number;
  readonly commits: number;
  /** Until this time of the monotonic clock, it stands for a store that has changed. */
  readonly until: number;
}

/** The abandoned files of one store. */
export class AbandonedFiles {
  readonly needs: StagingNeeds;
  readonly #options: AbandonedFilesOptions;
  readonly #losers = new BoundedMap<string, true>(losersMax);
  /** The last count, as a cache: a count reads all staged files. */
  #count: Count = {
    bytes: 0,
    previewBytes: 0,
    dueBytes: 0,
    from: undefined,
    version: -1,
    turnover: 0,
    commits: 0,
    until: 0,
  };
  #counting: Generator<void> | undefined;

  constructor(options: AbandonedFilesOptions) {
    this.#options = options;
    this.needs = options.staged.needs;
  }

  /** The bytes of all staged files whose bodies no file or version has, needed or not. */
  get stagedBytes(): number {
    return this.#options.staged.bytes.total;
  }

  /** The last count. Unlike {@linkcode knownBytes}, it is not repeated for writes that leave it as it is. */
  get known(): Readonly<StagedAmounts> {
    const { version, turnover } = this.#count;
    const isOutdated = version !== this.needs.version || turnover !== this.#options.staged.bytes.turnover;
    if (isOutdated && this.#counting === undefined) this.countSome();
    return this.#count;
  }

  /** The space that they take. After a command has ended, this may read all staged files. */
  get bytes(): number {
    while (this.#count.version !== this.needs.version) this.countSome();
    return this.knownBytes;
  }

  /** The same without a wait. With thousands of staged files, it is the last result while {@linkcode isCounting}. */
  get knownBytes(): number {
    if (this.#counting === undefined) this.countSome();
    return this.#count.bytes;
  }

  /** Whether a count waits for calls of {@linkcode countSome}. */
  get isCounting(): boolean {
    return this.#counting !== undefined;
  }

  /** Counts for some milliseconds, unless the last count is still good. */
  countSome(): void {
    if (!this.#isCounted) this.#counting ??= this.#countAll();
    if (this.#counting?.next().done) this.#counting = undefined;
  }

  /** Drops files for up to so many bytes, durably, the oldest first. Returns whether there were any. */
  drop(bytes: number): boolean {
    if (this.needs.isInDoubt || this.bytes === 0) return false;
    const freed = this.dropFirst(this.#droppable(), bytes);
    this.#count.bytes = Math.max(0, this.#count.bytes - freed);
    return freed > 0;
  }

  /** The staged files with these bodies that nothing else has, and that at most one running command needs. */
  *filesOfOneCommand(bodies: readonly string[]): Generator<StagedFile> {
    for (const sha256 of bodies) {
      const file = this.#options.staged.findUnshared(sha256);
      if (file === undefined || mayBePreview(file)) continue;
      if (commandsOf(file).filter((command) => this.needs.users?.commands.isRunning(command)).length <= 1) yield file;
    }
  }

  /** Drops the next files, for up to so many bytes. Returns the bytes that they took. */
  dropFirst(files: Iterator<StagedFile>, bytes: number): number {
    const chosen: StagedFile[] = [];
    let freed = 0;
    while (chosen.length < droppedFilesMax && freed < bytes) {
      const { done, value: file } = files.next();
      if (done) break;
      chosen.push(file);
      freed += bytesOfVersion(file);
    }
    if (chosen.length === 0 || !this.#options.drop(chosen)) return 0;
    // A count that is under way may include these files.
    this.#counting = undefined;
    for (const command of chosen.flatMap(commandsOf)) this.#losers.set(command, true);
    return freed;
  }

  /** Whether files of a command were dropped. It may only have lost its connections for a while. */
  hasDroppedFrom(command: string): boolean {
    return this.#losers.has(command);
  }

  /** The hashes of all staged files that may be previews, in steps. */
  *listPreviews(): Generator<readonly string[]> {
    for (const { files } of this.#options.staged.pages()) {
      yield files.filter(mayBePreview).map(({ sha256 }) => sha256);
    }
  }

  *#droppable(): Generator<StagedFile> {
    const { staged, isHeld } = this.#options;
    let isFirst = true;
    for (const { files, from } of staged.pages(this.#count.from)) {
      if (isFirst) this.#count.from = from;
      for (const { sha256 } of files.filter((file) => !file.isShared && !this.needs.isWanted(file))) {
        isFirst = false;
        if (isHeld(sha256) || this.needs.isClaimed(sha256)) continue;
        // Reads the row with its checksum: a damaged one is left to the scrub.
        const file = staged.findUnshared(sha256);
        if (file !== undefined) yield file;
      }
    }
  }

  get #isCounted(): boolean {
    const { version, commits, until } = this.#count;
    return version === this.needs.version && (commits === this.#options.commits() || this.#options.now() < until);
  }

  *#countAll(): Generator<void> {
    const { staged, commits, now } = this.#options;
    const began = { version: this.needs.version, turnover: staged.bytes.turnover, commits: commits() };
    const amounts = { bytes: 0, previewBytes: 0, dueBytes: 0 };
    let [workMs, stepAt] = [0, now()];
    let first: StagedCursor | undefined;
    for (const { files, from, isLast } of staged.pages()) {
      for (const file of files.filter(({ isShared }) => !isShared)) {
        if (!this.needs.isWanted(file)) amounts.bytes += bytesOfVersion(file);
        else if (this.needs.isKept(file.sha256)) {
          amounts[this.needs.isDue(file.sha256) ? "dueBytes" : "previewBytes"] += file.size;
        }
      }
      if (amounts.bytes > 0) first ??= from;
      if (isLast) break;
      workMs += now() - stepAt;
      yield;
      stepAt = now();
    }
    this.#count = { ...began, ...amounts, from: first, until: now() + countPause * workMs };
  }
}
