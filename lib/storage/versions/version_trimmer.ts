/**
 * Keeps the versions of a store within their limits (`excessOf` in `version_rules.ts`).
 *
 * Only new content pays for that: a write that stores some bytes may drop as many, in whole versions. If these free
 * more, the next writes drop nothing. So a deletion, an undo or a move drops nothing, however far the versions are over
 * a limit.
 */
import {
  bytesIn,
  bytesOf,
  chooseVersions,
  type Droppable,
  groups,
  type MeasuredVersions,
  takeCensus,
} from "./version_choice.ts";
import { excessOf, marginOf, type StoreSpace } from "./version_rules.ts";

/**
 * A census reads all versions. So the next one waits until writes have stored this many bytes for each version, or this
 * share of the bytes of all versions if that is less.
 */
const waitBytes = 1024;
const waitShare = 1 / 20;

/** How many versions are dropped in one step. */
const dropsAtOnce = 256;

/** The store of a {@linkcode VersionTrimmer}. */
export interface VersionTrimmerOptions extends MeasuredVersions {
  /** Measures it in steps, if `measure` may find less space than there is. */
  readonly measureExactly?: () => Generator<void, StoreSpace>;
  readonly drop: (chosen: readonly Droppable[]) => void;
  /** Drops some abandoned files. Returns whether there were any. */
  readonly dropAbandoned?: () => boolean;
  /** Gives some of the freed space back to the disk. Returns whether there is more. */
  readonly shrink?: () => boolean;
  /** The bodies of new versions that may become deltas in a moment. */
  readonly unsized?: ReadonlyMap<string, unknown>;
}

/** Trims the versions of one store. */
export class VersionTrimmer {
  readonly #options: VersionTrimmerOptions;
  /** The bytes that writes have stored beyond a limit, less those that were dropped for them. */
  #owedBytes = 0;
  /** The next census begins when more than this is owed. */
  #dueBytes = 0;
  #isDue = false;
  #steps: Generator<void> | undefined;

  constructor(options: VersionTrimmerOptions) {
    this.#options = options;
  }

  /** Whether {@linkcode step} has work to do. */
  get isBusy(): boolean {
    return this.#isDue || this.#steps !== undefined;
  }

  /**
   * Notes that a write has stored new content. With 0, goes on with earlier writes whose versions have their size now.
   */
  noteStored(bytes: number): void {
    this.#owedBytes = this.mayBeOver() ? this.#owedBytes + bytes : 0;
    this.#isDue = this.#owedBytes > this.#dueBytes;
  }

  /** Notes that a write has already dropped versions, as the disk was full. */
  noteDropped(bytes: number): void {
    this.#owedBytes -= bytes;
  }

  /** Works for some milliseconds, which is enough for some hundred versions. Returns whether there is more to do. */
  step(): boolean {
    if (this.#steps === undefined && this.#isDue) this.#steps = this.#trim();
    if (this.#steps?.next().done) this.#steps = undefined;
    return this.isBusy;
  }

  /**
   * Whether the versions may be over a limit, also with so many more bytes. It counts all as older versions, without a
   * census.
   */
  mayBeOver(moreBytes = 0): boolean {
    const bytes = this.#options.versionBytes() + moreBytes;
    if (bytes === 0) return false;
    const now = this.#options.measure();
    const space = { ...now, freeBytes: now.freeBytes - moreBytes };
    const { older, all } = excessOf(space, { olderBytes: bytes, deletedBytes: 0 });
    return Math.max(older, all) > 0;
  }

  *#trim(): Generator<void> {
    const { kept, measure, measureExactly, drop, dropAbandoned, shrink, unsized } = this.#options;
    const owed = this.#owedBytes;
    this.#isDue = false;
    const census = yield* takeCensus(kept, { wantedBytes: owed, unsized });
    const bodyBytes = bytesIn(census, "lastCopies") + census.protected.bytes;
    const deletedBytes = census.lastCopies.deletedBytes + census.protected.deletedBytes;
    const count = groups.reduce((sum, group) => sum + census[group].count, census.protected.count);
    this.#dueBytes = Math.min(waitBytes * count, waitShare * (bodyBytes + census.rows.bytes));
    const space = measureExactly === undefined ? measure() : yield* measureExactly();
    const excess = excessOf(space, { olderBytes: bodyBytes - deletedBytes, deletedBytes });
    const isUnsized = (unsized?.size ?? 0) > 0;
    const lacking = Math.min(owed, excess.all);
    const first = chooseVersions(Math.max(lacking, Math.min(owed, excess.older)), { census, kept, upTo: "older" });
    // Last copies wait while new versions may still shrink.
    const isEnough = bytesOf(first) >= lacking || isUnsized;
    const chosen = isEnough ? first : chooseVersions(lacking, { census, kept, upTo: "lastCopies" });
    // Bytes that have fitted are not owed any more. A write whose version has no size yet may still need space.
    this.#owedBytes -= isUnsized ? bytesOf(chosen) : Math.max(owed, bytesOf(chosen));
    this.#isDue &&= this.#owedBytes > this.#dueBytes;
    // Their space has counted as free, and the disk is short even so.
    while (chosen.length > 0 && space.freeBytes < marginOf(space) && dropAbandoned?.()) yield;
    for (let start = 0; start < chosen.length; start += dropsAtOnce) {
      if (start > 0) yield;
      drop(chosen.slice(start, start + dropsAtOnce));
    }
    while (shrink?.()) yield;
  }
}
