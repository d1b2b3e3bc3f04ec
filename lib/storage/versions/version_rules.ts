/**
 * The rules for versions that all stores share.
 *
 * A replaced record stays in the store as a version, and so does a record that arrives after a newer one. Versions are
 * local to each store: digests, quotas and the ring ignore them. The content of a file at some time is the record or
 * version with the greatest stamp up to that time.
 *
 * **A write that stores no new content drops no version.** `removals.ts` lists the reasons for which a version goes,
 * and `version_choice.ts` which ones make space: at the limits of `excessOf` (`version_trimmer.ts`), or on a full disk
 * (`eviction.ts`).
 *
 * Staged files (`stagingFolder`) are stored in the same way, for `stagedMs`.
 *
 * A wrong clock does not make versions older: see `expiry_clock.ts`.
 */
import { isMarker, setsPermission } from "../../protocol/internal_files/marker.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { type FileRecord, internalFolder, purgedFolder, stagingFolder } from "../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../ring/stamp.ts";
import type { RecordWrite, WriteOutcome } from "../../ring/step.ts";
import type { EndedVersion } from "../store.ts";
import type { LastCopies } from "./last_copies.ts";

const dayMs = 24 * 60 * 60 * 1000;

/** How long versions are kept after their end by default, in milliseconds. */
export const keepMsDefault = 30 * dayMs;

/** How long a staged file is kept, in milliseconds ({@linkcode stagingFolder}). */
export const stagedMs = 7 * dayMs;

/** The most versions of one name after a write of new content. Renames and undos may add as many again. */
export const versionsMax = 100;

/**
 * How many versions a name keeps after it had more than `versionsMax`. This is lower, so that versions are rarely
 * thinned out.
 */
export const thinnedTo = 90;

/** The part of the space that older versions may take even if files need all of it. The log may take as much. */
const spaceShare = 1 / 10;

/** All versions leave this part of the disk free, and at most so many bytes. */
const freeShare = 1 / 20;
const freeBytesMax = 5_000_000_000;

/** The bytes that a version takes in addition to its body: about the size of its row. */
const rowBytes = 256;

/** How many bytes of its name and its facts `rowBytes` is enough for. */
const usualTextBytes = 512;

/** SQLite stores the end of a longer key in a page of its own. Source: SQLite, "Database File Format", section 1.6. */
const keyBytesMax = 900;
const keyPageBytes = 4096;

/** The most entries in the log of a store on disk. */
export const logEntriesMax = 10_000_000;

/** The bytes that the log may take even if the disk is full: about 10,000 entries. */
const logBytesMin = 1024 * 1024;

/** How many versions are dropped in one step. */
export const dropStep = 64;

/**
 * The prefix of a version's name in the table of records. File names have no control characters, so versions are sorted
 * before all files.
 */
const versionPrefix = "\x01";

/** The name under which the versions of a file are stored beside the records. */
export function versionNameOf(name: string): string {
  return versionPrefix + name;
}

/** Returns the name of the file if `name` is the name of its versions, and otherwise `undefined`. */
export function fileNameOf(name: string): string | undefined {
  return name.startsWith(versionPrefix) ? name.slice(versionPrefix.length) : undefined;
}

/** Settings of the versions in a store. */
export interface VersionOptions {
  /** How long a version is kept after its end, in milliseconds: {@linkcode keepMsDefault} if absent, 0 for none. */
  readonly keepMs?: number | undefined;
  /** How long a last copy gives way to no write, in milliseconds (`protection.ts`); 0 if absent. */
  readonly keepAtLeastMs?: number | undefined;
  /** Gives last copies the default protection, in place of `keepAtLeastMs`. */
  readonly lastCopies?: LastCopies | undefined;
  /** Milliseconds since 1970. */
  readonly date?: () => number;
  /** A monotonic clock, in milliseconds: that of the store if absent. */
  readonly now?: () => number;
  /** Replaces {@linkcode logSpace}. Only tests set it. */
  readonly logSpace?: LogSize;
}

/** The size of a log, or its limit. */
export interface LogSize {
  readonly entries: number;
  readonly bytes: number;
}

/** The space of a store, in bytes. */
export interface StoreSpace {
  /** The most bytes of files that are allowed; infinite if there is no limit. */
  readonly quota: number;
  /** The size of the disk; infinite if that is unknown. */
  readonly diskBytes: number;
  /** The free part of it, with the space of uploads that may never be finished: they displace no versions. */
  readonly freeBytes: number;
  /** The bytes of all files, without the parts of uploads. */
  readonly fileBytes: number;
  /** The bytes of the staged files that take space from versions (`shared_quota.ts`); 0 if absent. */
  readonly keptBytes?: number;
}

/** The bytes of deleted files, and of all other versions. */
export interface VersionBytes {
  readonly olderBytes: number;
  readonly deletedBytes: number;
}

/** By how many bytes the versions of a store exceed each limit; negative if there is space. */
export interface Excess {
  /**
   * Older versions may take a tenth of the space, and also what is left of the quota, or half of what is left of the
   * disk. No last copy goes for this limit (`version_choice.ts`).
   */
  readonly older: number;
  /** All versions may take what files leave of the quota and a tenth, and may fill the disk except for a twentieth. */
  readonly all: number;
}

/** Compares versions with their limits. A deleted file keeps the space that it had, so a deletion exceeds none. */
export function excessOf(space: StoreSpace, { olderBytes, deletedBytes }: VersionBytes): Excess {
  const { quota, freeBytes, fileBytes } = space;
  const used = fileBytes + deletedBytes;
  // Leaves out what other programs have stored.
  const disk = freeBytes + used + olderBytes;
  const left = Math.max(0, Math.min(quota - used, (disk - used) / 2));
  return {
    older: olderBytes - spaceShare * Math.min(quota, disk) - left,
    all: Math.max(
      olderBytes + deletedBytes - quotaOfVersions(space),
      marginOf(space) - freeBytes,
    ),
  };
}

/** The bytes of the disk that versions leave free. */
export function marginOf({ diskBytes }: Pick<StoreSpace, "diskBytes">): number {
  return Math.min(freeShare * diskBytes, freeBytesMax);
}

/** The most bytes that files, versions and staged files may take together. */
export function sharedLimitOf(quota: number): number {
  return quota + spaceShare * quota;
}

/** The bytes that the quota leaves to all versions. */
export function quotaOfVersions({ quota, fileBytes, keptBytes = 0 }: StoreSpace): number {
  return Math.max(0, spaceShare * quota + Math.max(0, quota - fileBytes) - keptBytes);
}

/** The most bytes that versions of both kinds may take together, while they take `versionBytes`. */
export function versionSpace(space: StoreSpace, versionBytes: number): number {
  return Math.min(quotaOfVersions(space), space.freeBytes + versionBytes);
}

/**
 * The limit of the log, while it and the versions take `pastBytes`: a tenth of the disk. The quota is only for files.
 */
export function logSpace({ freeBytes, fileBytes }: StoreSpace, pastBytes: number): LogSize {
  return { entries: logEntriesMax, bytes: Math.max(logBytesMin, spaceShare * (freeBytes + fileBytes + pastBytes)) };
}

/** The space that a whole version takes, in bytes. A body that several versions share counts once for each. */
export function bytesOfVersion(
  record: Pick<FileRecord, "size"> & Partial<Pick<FileRecord, "name" | "more">> | undefined,
): number {
  if (record === undefined) return 0;
  const { size, name = "", more = "" } = record;
  // The name is in the row, and in the index of names.
  const textBytes = 2 * bytesOfName(fileNameOf(name) ?? name) + more.length;
  return rowBytes + size + Math.max(0, textBytes - usualTextBytes);
}

/** About how many bytes a name takes in an index. */
export function bytesOfName(name: string): number {
  const bytes = /^[ -~]*$/.test(name) ? name.length : new TextEncoder().encode(name).length;
  return bytes > keyBytesMax ? bytes + keyPageBytes : bytes;
}

/**
 * Whether a file is staged ({@linkcode stagingFolder}). Such a file is stored like a version, but makes space only when
 * it is abandoned (`abandoned_files.ts`).
 */
export function isStaged(name: string): boolean {
  return name.startsWith(stagingFolder);
}

/** Whether files of this name have versions. Of the internal files, only the markers of folders do. */
export function hasVersions(name: string): boolean {
  return !name.startsWith(internalFolder) || isMarker(name);
}

/** Whether a write gets an entry in the log of changes. A folder's permission gets none, so no undo reverts it. */
export function isLogged(record: FileRecord): boolean {
  return isMarker(record.name) ? !setsPermission(record) : hasVersions(record.name);
}

/**
 * Returns the record that becomes a version through a write, if any: the replaced record, or the written one if the
 * store has a newer one. The version ends at the time of the newer record; see also `Retention.received`.
 */
export function endedIn({ record }: RecordWrite, outcome: WriteOutcome): EndedVersion | undefined {
  const previous = "previous" in outcome ? outcome.previous : undefined;
  if (previous === undefined || previous.stamp === record.stamp) return undefined;
  const [older, newer] = outcome.outcome === "stored" ? [previous, record] : [record, previous];
  return { record: older, ended: stampMillis(newer.stamp) };
}

/** The name whose versions a record purges, if it is a mark in `purgedFolder`. */
export function purgedBy({ name, deleted }: FileRecord): string | undefined {
  const isMark = !deleted && name.startsWith(purgedFolder);
  return isMark ? name.slice(purgedFolder.length) : undefined;
}

/** The stamp before which a mark purges the records of its name. */
export function purgedBefore(mark: Pick<FileRecord, "stamp" | "more">): Stamp {
  return factOf(mark, "purgesBefore") ?? mark.stamp;
}

/** Compares records by their stamps, the newest first. */
export function compareStamps(a: FileRecord, b: FileRecord): number {
  return a.stamp < b.stamp ? 1 : a.stamp > b.stamp ? -1 : 0;
}

/**
 * How many versions a name may have after a write. Only new content thins them out at `versionsMax`, and a deletion
 * never does.
 */
export function versionsMaxAfter({ deleted }: FileRecord, { isNewContent }: { isNewContent: boolean }): number {
  return deleted ? Infinity : isNewContent ? versionsMax : 2 * versionsMax;
}

/**
 * Formats a position in the log of a store: the stamp of a record and, as all records of one change have the same
 * stamp, its name.
 */
export function formatLogCursor({ stamp, name }: Pick<FileRecord, "stamp" | "name">): string {
  return `${stamp} ${name}`;
}

/** Reads the `before` of `Store.history`. */
export function readLogCursor(text: string): Pick<FileRecord, "stamp" | "name"> {
  const [stamp = "", ...rest] = text.split(" ");
  return { stamp, name: rest.join(" ") };
}

/** A position in the list of versions, which is sorted by their ends. */
export interface EndCursor {
  readonly ended: number;
  /** The number that the store has given to the version. */
  readonly id: number;
}

/** Reads the `after` of `Store.endedAfter`. */
export function readEndCursor(text: string): EndCursor {
  const [ended, id] = text.split("-").map(Number);
  return { ended: ended || 0, id: id || 0 };
}

/** Writes the `next` of `Store.endedAfter`. */
export function formatEndCursor({ ended, id }: EndCursor): string {
  return `${ended}-${id}`;
}
