/**
 * Eviction: decides what a store gives up when its disk is too full for a write. There is one order for all writes:
 *
 * 1. A write that cannot fit is refused, and nothing is dropped for it.
 * 2. Leftovers go first: the parts of interrupted uploads, bodies whose records have not come, and thumbnails.
 *    Then abandoned files go (`abandoned_files.ts`), as many as the write needs.
 * 3. Versions go last, in the order of `version_choice.ts`. They go only for new content, and only if that is known to
 *    fit then. They go in steps, while the upload needs them: it may still be cancelled. An upload of unknown size
 *    takes no last copy, and no upload a protected one. A preview evicts older previews before it takes one.
 * 4. A write without new content uses the reserve instead (`disk_space.ts`).
 *
 * A question whether there is space drops nothing, and neither does a disk that others have filled.
 */
import { internalNames } from "../../protocol/internal_files/names.ts";
import type { BodyCleaner } from "../body.ts";
import type { BodyFiles } from "../deltas/body_files.ts";
import type { AbandonedFiles } from "./abandoned_files.ts";
import type { DiskSpace } from "./disk_space.ts";
import type { FileWriter } from "../bodies/file_writer.ts";
import type { ThumbnailFiles } from "../bodies/thumbnail_files.ts";
import type { RecordTable } from "../database/record_table.ts";
import type { NewBody } from "../store.ts";
import type { RecordTotals } from "../store_rules.ts";
import {
  bytesIn,
  type Census,
  chooseForFullDisk,
  chooseForReplacing,
  type Droppable,
  type Group,
  groups,
  groupsBefore,
  hasProtectionEnded,
  lastGroupFor,
  takeCensusNow,
} from "../versions/version_choice.ts";
import { marginOf, type StoreSpace } from "../versions/version_rules.ts";
import type { VersionTable } from "../database/version_table.ts";

/** The least space that a write needs, in bytes: the pages of one transaction, in the log and in the database. */
const writeBytesMin = 32 * 1024;

/** One step drops versions for this share of a write, and for at least so many bytes of it. */
const stepShare = 1 / 16;
const stepBytesMin = 1024 * 1024;

/** The most space that a folder leaves free if it cannot fit, in bytes: enough for all writes that are under way. */
const slackBytesMax = 32 * 1024 * 1024;

/** A body is a leftover if it has waited this long for its record, in milliseconds. A write takes less time. */
const leftoverMs = 60_000;

/** A census is used again until the bytes of the versions have changed by this share, as it reads all of them. */
const staleShare = 1 / 64;

/** If it finds too little, the next one waits so many times as long as it took. */
const censusPause = 20;

/** How long a measure of the disk is used again, in milliseconds, unless the files change by so many bytes. */
const measuredMs = 1000;
const measuredBytes = 64 * 1024;

/** The parts of a store that {@linkcode Eviction} uses. */
export interface EvictionOptions {
  readonly space: DiskSpace;
  readonly bodies: BodyFiles;
  readonly cleaner: BodyCleaner;
  readonly thumbnails: ThumbnailFiles;
  readonly abandoned: AbandonedFiles;
  readonly records: RecordTable;
  readonly versions: VersionTable;
  readonly totals: () => RecordTotals;
  /** The most bytes of files that are allowed. */
  readonly quotaBytes: number;
  /** See `StoreSpace.keptBytes`. */
  readonly keptBytes: () => number;
  /** Drops versions, and entries of the log that have no space, durably. Returns whether it has dropped them all. */
  readonly drop: (chosen: readonly Droppable[]) => boolean;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/** The space that a write needs, in bytes. */
export interface Need {
  readonly bytes: number;
  /** Versions make space only if they have so many more: for the rest of a deploy. */
  readonly besides?: number;
  /** The last group of versions that may go; all if absent. */
  readonly upTo?: Group;
  readonly forPreview?: true | undefined;
  readonly replaces?: NewBody["replaces"];
}

/** A census, and the store that it describes. */
interface KnownCensus extends Census {
  readonly fileBytes: number;
  /** The version of the needs: a version cannot go while its body is staged for a command. */
  readonly needs: number;
  versionBytes: number;
  /** Until this time of the monotonic clock, it stands for a store that has changed a little. */
  readonly until: number;
  /** It has had too few candidates for this need, as others were about to be restored. */
  refused?: { readonly bytes: number; readonly upTo: Group };
}

/** The space on the disk of one store. */
export class Eviction {
  readonly #options: EvictionOptions;
  /** The last census, as a cache: a full store is asked every second. */
  #census: KnownCensus | undefined;
  /** The last measure of the disk, as a cache: each write needs one. */
  #disk = { at: -Infinity, usedBytes: 0, free: 0, inAll: 0 };
  /** How often abandoned files or versions were dropped. */
  #drops = 0;
  /** The bytes of the rows of unfinished uploads, as a cache; absent if they may have changed. */
  #unfinished: { staged?: number; parts?: number } = {};

  constructor(options: EvictionOptions) {
    this.#options = options;
  }

  /** Whether the disk refuses even a small file, whatever is dropped for it. */
  get isFull(): boolean {
    const { space } = this.#options;
    return space.isFull && (space.isExhausted || !this.canHold({ size: 0 }));
  }

  /** A census that is about current. This may read all versions. */
  get census(): Census {
    const known = this.#recentCensus;
    return known !== undefined && this.#isCurrent(known) ? known : this.#takeCensus(0);
  }

  /**
   * Whether a body can fit, if need be in the place of leftovers and versions. One of unknown size may, until the disk
   * is full.
   */
  canHold(body: NewBody): boolean {
    const { space } = this.#options;
    if (body.isList) return true;
    const free = space.isFull ? -space.missingBytes : space.bytesLeft ?? Infinity;
    const ahead = this.#bytesAhead(body);
    const lacking = Math.max((body.size ?? 0) + ahead, writeBytesMin) - free;
    if (!space.isFull && lacking <= 0) return true;
    const bytes = lacking - this.#leftoverBytes - this.#options.abandoned.bytes;
    const { besides = 0, ...need } = this.#needOf(body);
    return bytes <= 0 || this.#choose({ ...need, bytes, besides: Math.max(0, besides - ahead) }).length > 0 ||
      (need.forPreview === true && this.#protectedBytes >= bytes);
  }

  /**
   * The part of the following files that needs space now. So a folder that cannot fit is refused before the disk is
   * full. There, its last records would take the space of versions, and so would its copies at other servers.
   */
  #bytesAhead({ following = 0 }: NewBody): number {
    if (following === 0 || following === Infinity) return 0;
    const margin = marginOf({ diskBytes: this.#options.space.bytesInAll ?? Infinity });
    return Math.min(following, this.#arrivingBytes() + Math.min(slackBytesMax, margin));
  }

  /** The bytes that the uploads of known size will still write. */
  #arrivingBytes(except?: FileWriter): number {
    const writers = [...this.#options.bodies.writers].filter((one) => one !== except && !one.isInterrupted);
    return sumOf(writers.map(({ missingBytes }) => missingBytes).filter(Number.isFinite));
  }

  /**
   * Yields each time that a write should be tried: at once if the disk has space, and again after each thing that was
   * dropped for it. If the write succeeds, the caller ends the loop.
   */
  *attempts(needOf: () => Need): Generator<void> {
    const { space } = this.#options;
    let drops = this.#drops;
    yield* this.#attemptsWithLeftovers();
    // The log may have taken the space, or an earlier write the reserve.
    if (space.shrinkLog() && !space.isFull) yield;
    // Another upload may have made space since the last attempt began.
    while (drops !== this.#drops || this.#dropAbandoned(needOf().bytes) || this.#dropVersions(needOf())) {
      drops = this.#drops;
      if (!space.isFull) yield;
    }
  }

  /** The attempts of a write that brings no content, and needs so many bytes. It drops no versions. */
  *attemptsInReserve(bytes: () => number): Generator<void> {
    yield* this.#attemptsWithLeftovers();
    if (this.#options.space.borrow(bytes())) yield;
    while (this.#dropAbandoned(bytes())) if (!this.#options.space.isFull) yield;
  }

  /** Releases the reserve for a write of so many bytes. Returns whether it fits, if need be without abandoned files. */
  borrow(bytes: number): boolean {
    const { space } = this.#options;
    if (space.borrow(bytes)) return true;
    this.regainReserve();
    return !space.isFull && space.borrow(bytes);
  }

  /** Drops abandoned files while the disk is full. */
  regainReserve(): void {
    while (this.#options.space.isFull && this.#dropAbandoned(0));
  }

  *#attemptsWithLeftovers(): Generator<void> {
    const { space } = this.#options;
    if (!space.isFull) yield;
    if (this.#dropLeftovers() && !space.isFull) yield;
  }

  /** The attempts of a large body; with a `writer`, of its next bytes. */
  attemptsOf(body: NewBody, writer?: FileWriter): Generator<void> {
    if (body.isList) return this.attemptsInReserve(() => writer?.missingBytes ?? body.size ?? 0);
    return this.attempts(() => this.#needOf(body, writer));
  }

  #needOf(body: NewBody, writer?: FileWriter): Need {
    const [{ size, following = 0, forPreview, replaces }, upTo] = [body, lastGroupFor(body)];
    if (size === undefined) return { bytes: writeBytesMin, upTo };
    if (writer === undefined) return { bytes: size, besides: following, upTo, forPreview, replaces };
    // The other uploads have to fit, too: they might take the space.
    const rest = Math.max(following, this.#arrivingBytes(writer));
    // Its record needs space, too.
    return { bytes: writer.missingBytes + writeBytesMin, besides: rest, upTo, forPreview, replaces };
  }

  /** Measures the space for files and versions together. This is quick, and may find less space than there is. */
  measure(): StoreSpace {
    const { space, quotaBytes, keptBytes, now } = this.#options;
    const { bytes, versionBytes } = this.#options.totals();
    const usedBytes = bytes + versionBytes;
    const isKnown = now() - this.#disk.at < measuredMs && Math.abs(usedBytes - this.#disk.usedBytes) < measuredBytes;
    if (!isKnown) {
      this.#disk = { at: now(), usedBytes, free: space.bytesLeft ?? Infinity, inAll: space.bytesInAll ?? Infinity };
    }
    return {
      quota: quotaBytes,
      diskBytes: this.#disk.inAll,
      freeBytes: this.#disk.free,
      fileBytes: bytes,
      keptBytes: keptBytes(),
    };
  }

  /**
   * Measures the space before versions are dropped. Uploads that may never be finished, and thumbnails, take none of
   * it. Yields between its steps; the store may change meanwhile.
   */
  *measureExactly(): Generator<void, StoreSpace> {
    const { space, bodies, cleaner, thumbnails, records, versions } = this.#options;
    // If `noteUnfinished` is called between two steps, the next measure counts again.
    const unfinished = this.#unfinished;
    const staged = unfinished.staged ??= yield* versions.staged.count();
    const parts = this.#unfinished.parts ??= records.count(internalNames.parts).bytes;
    this.#disk.at = -Infinity;
    const measured = this.measure();
    const arriving = sumOf([...bodies.writers].map(({ writtenBytes }) => writtenBytes));
    const leftovers = thumbnails.bytes + this.#bytesOf(cleaner.awaitedFor(0)) + space.unusedBytes;
    const freeBytes = measured.freeBytes + staged + parts + arriving + leftovers;
    return { ...measured, freeBytes, fileBytes: measured.fileBytes - parts };
  }

  /** Notes that staged files or parts of uploads may have been added, used or removed. */
  noteUnfinished(): void {
    this.#unfinished = {};
  }

  get #leftoverBytes(): number {
    const { space, bodies, cleaner, thumbnails, records } = this.#options;
    const parts = [...bodies.writers].filter(({ isInterrupted }) => isInterrupted);
    const unused = cleaner.awaitedFor(leftoverMs).filter((one) => !records.findByBody(one));
    return sumOf(parts.map(({ writtenBytes }) => writtenBytes)) + this.#bytesOf(unused) +
      thumbnails.bytes + space.unusedBytes;
  }

  /** Returns whether there were any. */
  #dropLeftovers(): boolean {
    const { space, bodies, cleaner, thumbnails } = this.#options;
    if (this.#leftoverBytes === 0) return false;
    for (const writer of [...bodies.writers]) if (writer.isInterrupted) writer.close();
    cleaner.expire(leftoverMs);
    thumbnails.clear();
    space.shrinkDatabase();
    return true;
  }

  /** Drops the abandoned files for the next part of a write. Returns whether there were any. */
  #dropAbandoned(bytes: number): boolean {
    const { abandoned, space } = this.#options;
    const hasDropped = abandoned.drop(stepOf(Math.max(bytes, writeBytesMin) + space.missingBytes));
    if (hasDropped) {
      this.#drops++;
      this.noteUnfinished();
    }
    return hasDropped;
  }

  /** Drops the versions for the next part of a write. Returns whether it has dropped anything. */
  #dropVersions({ bytes: own, besides = 0, upTo = "rows", forPreview, replaces }: Need): boolean {
    const { abandoned, drop, totals, space } = this.#options;
    // Refuses the write: in a moment, it is known which staged files can go instead.
    if (abandoned.needs.isInDoubt && abandoned.bytes > 0) return false;
    const all = Math.max(own, writeBytesMin) + space.missingBytes;
    const bytes = stepOf(all);
    const chosen = this.#choose({ bytes, besides: all - bytes + besides, upTo, replaces });
    // The files of that preview are abandoned then, and go in the next step.
    const needsLastCopies = chosen.length === 0
      ? this.#protectedBytes > 0
      : chosen.some(({ group }) => group !== "older");
    if (forPreview && needsLastCopies && abandoned.needs.evictPreview()) return true;
    const before = totals().versionBytes;
    const hasDropped = drop(chosen);
    // Some of them may be gone even so.
    if (!hasDropped && before !== totals().versionBytes) this.#census = undefined;
    const census = this.#census;
    if (census === undefined || chosen.length === 0 || !hasDropped) return hasDropped;
    this.#drops++;
    for (const group of groups) census[group].remove(new Set(chosen));
    census.versionBytes -= before - totals().versionBytes;
    return hasDropped;
  }

  /** The bytes of protected copies in the last census. A new preview takes the space of older previews instead. */
  get #protectedBytes(): number {
    return this.#census?.protected.bytes ?? 0;
  }

  /** Returns versions that free the bytes of a need; none if all together are too few. */
  #choose({ bytes, besides = 0, upTo = "rows", replaces }: Need): readonly Droppable[] {
    const { versions: kept, totals } = this.#options;
    const wantedBytes = bytes + besides;
    if (wantedBytes > kept.bytesOf(totals())) return [];
    const chosen = this.#chooseUnprotected(bytes, { wantedBytes, upTo });
    const census = this.#census;
    if (chosen.length > 0 || census === undefined) return chosen;
    return chooseForReplacing(bytes, { census, kept, upTo, wantedBytes, replaces });
  }

  #chooseUnprotected(bytes: number, { wantedBytes, upTo }: { wantedBytes: number; upTo: Group }): readonly Droppable[] {
    const { versions: kept } = this.#options;
    const isEnough = (census: Census) => bytesIn(census, upTo) >= wantedBytes;
    const chooseFrom = (census: Census) => isEnough(census) ? chooseForFullDisk(bytes, { census, kept, upTo }) : [];
    const known = this.#recentCensus;
    if (known !== undefined) {
      const [chosen, isCurrent] = [chooseFrom(known), this.#isCurrent(known)];
      // A census remembers only the first versions of a group. The others have to go before the next group, too.
      const isUsedUp = (group: Group) => isCurrent && known[group].first.length === known[group].count;
      if (chosen.length > 0 && groupsBefore(chosen).every(isUsedUp)) return chosen;
      if (isCurrent && (!isEnough(known) || (known.refused?.upTo === upTo && bytes >= known.refused.bytes))) return [];
    }
    const census = this.#takeCensus(wantedBytes);
    const chosen = chooseFrom(census);
    if (isEnough(census) && chosen.length === 0) census.refused = { bytes, upTo };
    return chosen;
  }

  /** The last census, unless the versions have changed much. */
  get #recentCensus(): KnownCensus | undefined {
    const [known, { versionBytes }] = [this.#census, this.#options.totals()];
    return known && Math.abs(versionBytes - known.versionBytes) <= staleShare * versionBytes ? known : undefined;
  }

  /** Whether nothing has changed since a census, or it is too early for the next one. */
  #isCurrent(known: KnownCensus): boolean {
    const { bytes, versionBytes } = this.#options.totals();
    const isSame = known.versionBytes === versionBytes && known.fileBytes === bytes &&
      known.needs === this.#options.abandoned.needs.version;
    return (isSame && !hasProtectionEnded(known.protected, this.#options.versions)) ||
      this.#options.now() < known.until;
  }

  #takeCensus(wantedBytes: number): KnownCensus {
    const { versions, totals, now } = this.#options;
    const [{ bytes: fileBytes, versionBytes }, beganAt] = [totals(), now()];
    const census = takeCensusNow(versions, { wantedBytes });
    const until = now() + censusPause * (now() - beganAt);
    return this.#census = { ...census, fileBytes, versionBytes, needs: this.#options.abandoned.needs.version, until };
  }

  #bytesOf(hashes: readonly string[]): number {
    return sumOf(hashes.map((sha256) => this.#options.bodies.sizeOf(sha256) ?? 0));
  }
}

/** How many of the bytes that a write needs are freed in one step. */
function stepOf(bytes: number): number {
  return Math.min(bytes, Math.max(stepBytesMin, stepShare * bytes));
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}
