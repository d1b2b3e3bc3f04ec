/**
 * Room: decides what a store gives up when its disk is too full for a write. There is one order for all writes:
 *
 * 1. A write that cannot fit is refused, and nothing is dropped for it.
 * 2. Leftovers go first: the parts of interrupted uploads, bodies whose records have not come, and small pictures.
 * 3. Older versions go last, and only if dropping them is known to make the write succeed. So an upload of unknown size
 *    drops none. They go in steps, while the upload needs them: it may still be cancelled.
 *
 * Only a write drops anything. A question whether there is room does not, and neither does a disk that others have filled.
 */
import { ownNames } from "../protocol/own_files/own_files.ts";
import type { BodyCleaner } from "./body.ts";
import type { BodyFiles } from "./differences/body_files.ts";
import type { DiskSpace } from "./disk_space.ts";
import type { FileWriter } from "./file_writer.ts";
import type { PictureFiles } from "./picture_files.ts";
import type { RecordTable } from "./record_table.ts";
import type { NewBody } from "./store.ts";
import type { RecordTotals } from "./store_rules.ts";
import { chooseVersions } from "./version_choice.ts";
import type { StoreRoom } from "./version_rules.ts";
import type { StoredVersion, VersionTable } from "./version_table.ts";

/** The least room that a write needs, in bytes: the pages of one transaction, in the log and in the database. */
const writeBytesMin = 32 * 1024;

/** One step drops this share of the versions that an upload needs, and at least so many bytes of them. */
const stepShare = 1 / 4;
const stepBytesMin = 1024 * 1024;

/** A body is a leftover if it has waited this long for its record, in milliseconds. A write takes less time. */
const leftoverMs = 60_000;

/** The parts of a store that {@linkcode Room} uses. */
export interface RoomOptions {
  readonly space: DiskSpace;
  readonly bodies: BodyFiles;
  readonly cleaner: BodyCleaner;
  readonly pictures: PictureFiles;
  readonly records: RecordTable;
  readonly versions: VersionTable;
  readonly totals: () => RecordTotals;
  /** The most bytes of files that are allowed. */
  readonly quotaBytes: number;
  /** Drops versions, and entries of the log that have no room, durably. Returns whether there was anything to drop. */
  readonly drop: (versions: readonly StoredVersion[]) => boolean;
}

/** The room on the disk of one store. */
export class Room {
  readonly #options: RoomOptions;
  /** The last answer of `#canDrop`, as a cache: a full store is asked every second. */
  #lastChoice = { key: "", isEnough: false };
  /** The bytes of the rows of unfinished uploads, as a cache; `undefined` if they may have changed. */
  #unfinished: { readonly staged: number; readonly parts: number } | undefined;

  constructor(options: RoomOptions) {
    this.#options = options;
  }

  /** Whether the disk refuses even a small file, whatever is dropped for it. */
  get isFull(): boolean {
    return this.#options.space.isFull && !this.canHold({ size: 0 });
  }

  /** Whether a body can fit, if need be in the place of leftovers and versions. One of unknown size may, until the disk is full. */
  canHold({ size, following = 0 }: NewBody): boolean {
    const { space } = this.#options;
    const free = space.isFull ? -space.missingBytes : space.bytesLeft ?? Infinity;
    const lacking = Math.max(size ?? 0, writeBytesMin) - free;
    if (!space.isFull && lacking <= 0) return true;
    const beyondLeftovers = lacking - this.#leftoverBytes;
    return beyondLeftovers <= 0 || (size !== undefined && this.#canDrop(beyondLeftovers + following));
  }

  /**
   * Yields each time that a write should be tried: at once if the disk has room, and again after each thing that was
   * dropped for it. If the write succeeds, the caller ends the loop. `lacking` says how many bytes the write needs.
   */
  *attempts(lacking: () => number): Generator<void> {
    const { space } = this.#options;
    if (!space.isFull) yield;
    if (this.#dropLeftovers() && !space.isFull) yield;
    while (this.#dropVersions(Math.max(lacking(), writeBytesMin) + space.missingBytes)) {
      if (!space.isFull) yield;
    }
  }

  /** The attempts of a large body. Versions make room for it only if the other uploads fit, too: those might take the room. */
  attemptsOf(writer: FileWriter): Generator<void> {
    return this.attempts(() => {
      const others = [...this.#options.bodies.writers].filter((other) =>
        other !== writer && !other.isInterrupted && other.missingBytes < Infinity
      );
      const missing = [writer, ...others].map(({ missingBytes }) => missingBytes);
      return sumOf(missing) + writer.following + writeBytesMin;
    });
  }

  /**
   * Measures the room for files and versions together. Uploads that may never be finished, and small pictures, take none
   * of it. To count all of those takes longer, so that is only done `exactly`, before versions are dropped.
   */
  measure({ exactly = false } = {}): StoreRoom {
    const { space, bodies, cleaner, pictures, records, versions, quotaBytes } = this.#options;
    const totals = this.#options.totals();
    if (exactly) {
      this.#unfinished ??= { staged: versions.countStaged(), parts: records.count(ownNames.parts).bytes };
    }
    const { staged = 0, parts = 0 } = this.#unfinished ?? {};
    const arriving = sumOf([...bodies.writers].map(({ writtenBytes }) => writtenBytes));
    const others = exactly ? pictures.bytes + this.#bytesOf(cleaner.awaitedFor(0)) : 0;
    const used = totals.bytes + versions.bytesOf(totals) + staged + arriving + others;
    return { quota: quotaBytes, disk: (space.bytesLeft ?? Infinity) + used, parts };
  }

  /** Notes that staged files or parts of uploads may have been added, used or removed. */
  noteUnfinished(): void {
    this.#unfinished = undefined;
  }

  get #leftoverBytes(): number {
    const { space, bodies, cleaner, pictures, records } = this.#options;
    const parts = [...bodies.writers].filter(({ isInterrupted }) => isInterrupted);
    const unused = cleaner.awaitedFor(leftoverMs).filter((one) => !records.findByBody(one));
    return sumOf(parts.map(({ writtenBytes }) => writtenBytes)) + this.#bytesOf(unused) +
      pictures.bytes + space.unusedBytes;
  }

  /** Returns whether there were any. */
  #dropLeftovers(): boolean {
    const { space, bodies, cleaner, pictures } = this.#options;
    if (this.#leftoverBytes === 0) return false;
    for (const writer of [...bodies.writers]) if (writer.isInterrupted) writer.close();
    cleaner.expire(leftoverMs);
    pictures.clear();
    space.shrinkDatabase();
    return true;
  }

  #canDrop(bytes: number): boolean {
    const { versionBytes, bytes: fileBytes } = this.#options.totals();
    const key = `${bytes} ${versionBytes} ${fileBytes} ${this.#options.versions.areHeld}`;
    if (this.#lastChoice.key !== key) {
      this.#lastChoice = { key, isEnough: this.#choose(bytes).length > 0 };
    }
    return this.#lastChoice.isEnough;
  }

  /** Drops the first of the versions that together free so many bytes. Returns whether it has dropped anything. */
  #dropVersions(bytes: number): boolean {
    const step: StoredVersion[] = [];
    let left = Math.max(stepBytesMin, stepShare * bytes);
    for (const { versions, freedBytes } of this.#choose(bytes)) {
      for (const version of versions) step.push(version);
      if ((left -= freedBytes) <= 0) break;
    }
    return this.#options.drop(step);
  }

  #choose(bytes: number): ReturnType<typeof chooseVersions> {
    const { versions, records, bodies, totals } = this.#options;
    return bytes > versions.bytesOf(totals())
      ? []
      : chooseVersions(bytes, { oldestFirst: versions.droppable(), records, bodies });
  }

  #bytesOf(hashes: readonly string[]): number {
    return sumOf(hashes.map((sha256) => this.#options.bodies.sizeOf(sha256) ?? 0));
  }
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}
