/**
 * Abandoned files: staged files that nobody needs (`staging_needs.ts`), and whose bodies no file or version has. Refused
 * and cancelled commands leave them. They count as free space, and stay until a write needs that space (`eviction.ts`),
 * so that a repeated command can use them.
 */
import { BoundedMap } from "../../runtime/bounded_map.ts";
import type { StagedCursor } from "../database/staged_files.ts";
import type { VersionDropper } from "../database/version_dropper.ts";
import type { VersionTable } from "../database/version_table.ts";
import { ifSpace } from "../system/disk_error.ts";
import { bytesOfVersion } from "../versions/version_rules.ts";
import { commandsOf, mayBePreview, type StagedFile, type StagingNeeds } from "./staging_needs.ts";

/** After a count of many files, the next one waits so many times as long as it took, unless the needs change. */
const countPause = 20;

/** How many files are dropped in one step, which takes some tens of milliseconds. */
const droppedFilesMax = 512;

/** How many commands are remembered that have lost files. */
const losersMax = 1000;

/** The parts of a store that {@linkcode AbandonedFiles} uses. */
export interface AbandonedFilesOptions {
  readonly versions: VersionTable;
  readonly dropper: VersionDropper;
  /** Changes with each transaction. */
  readonly commits: () => number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/** A count, and the store that it describes. */
interface Count {
  bytes: number;
  /** There is no abandoned file before this position. */
  from: StagedCursor | undefined;
  readonly version: number;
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
  #count: Count = { bytes: 0, from: undefined, version: -1, commits: 0, until: 0 };
  #counting: Generator<void> | undefined;

  constructor(options: AbandonedFilesOptions) {
    this.#options = options;
    this.needs = options.versions.staged.needs;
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
    const chosen: StagedFile[] = [];
    let freed = 0;
    for (const file of this.#droppable()) {
      freed += bytesOfVersion(file);
      if (chosen.push(file) === droppedFilesMax || freed >= bytes) break;
    }
    if (chosen.length === 0) return false;
    if (!ifSpace("drop staged files", () => (this.#options.dropper.dropStaged(chosen), true))) return false;
    this.#count.bytes = Math.max(0, this.#count.bytes - freed);
    // A count that is under way may include these files.
    this.#counting = undefined;
    for (const command of chosen.flatMap(commandsOf)) this.#losers.set(command, true);
    return true;
  }

  /** Whether files of a command were dropped. It may only have lost its connections for a while. */
  hasDroppedFrom(command: string): boolean {
    return this.#losers.has(command);
  }

  /** The hashes of all staged files that may be previews, in steps. */
  *listPreviews(): Generator<readonly string[]> {
    for (const { files } of this.#options.versions.staged.pages()) {
      yield files.filter(mayBePreview).map(({ sha256 }) => sha256);
    }
  }

  *#droppable(): Generator<StagedFile> {
    const { versions } = this.#options;
    let isFirst = true;
    for (const { files, from } of versions.staged.pages(this.#count.from)) {
      if (isFirst) this.#count.from = from;
      for (const { sha256 } of files.filter((file) => !file.isShared && !this.needs.isWanted(file))) {
        isFirst = false;
        if (versions.isHeld(sha256) || this.needs.isClaimed(sha256)) continue;
        // Reads the row with its checksum: a damaged one is left to the scrub.
        yield* versions.staged.withBody(sha256).map(({ record }) => record);
      }
    }
  }

  get #isCounted(): boolean {
    const { version, commits, until } = this.#count;
    return version === this.needs.version && (commits === this.#options.commits() || this.#options.now() < until);
  }

  *#countAll(): Generator<void> {
    const { versions, commits, now } = this.#options;
    const began = { version: this.needs.version, commits: commits() };
    let [bytes, workMs, stepAt] = [0, 0, now()];
    let first: StagedCursor | undefined;
    for (const { files, from, isLast } of versions.staged.pages()) {
      for (const file of files) if (!file.isShared && !this.needs.isWanted(file)) bytes += bytesOfVersion(file);
      if (bytes > 0) first ??= from;
      if (isLast) break;
      workMs += now() - stepAt;
      yield;
      stepAt = now();
    }
    this.#count = { ...began, bytes, from: first, until: now() + countPause * workMs };
  }
}
