/**
 * The rules for versions that all stores share.
 *
 * A replaced record stays in the store as a version, and so does a record that arrives after a newer one. Versions are
 * local to each store: digests, quotas and the ring ignore them. The content of a file at some time is the record or
 * version with the greatest stamp up to that time.
 *
 * `removals.ts` lists the reasons for which a version is dropped. A write that leaves all versions together with more than
 * `versionRoom` drops those that ended first. But a command that takes more than a tenth of this room loses its own
 * versions first (`CommandShares`): it cannot end the history of all other files. A single version that takes more than
 * the whole room is not kept.
 *
 * Staged files (`besideFolder`) are stored in the same way, for `besideMs`.
 *
 * A clock that was set ahead does not make versions older: see `ExpiryClock`.
 */
import {
  besideFolder,
  type FileRecord,
  moreBytesMax,
  nameBytesMax,
  ownFolder,
  purgedFolder,
} from "../ring/file_record.ts";
import { stampMillis } from "../ring/stamp.ts";
import type { RecordWrite, WriteOutcome } from "../ring/step.ts";
import type { EndedVersion } from "./store.ts";

const dayMs = 24 * 60 * 60 * 1000;

/** How long versions are kept after their end by default, in milliseconds. */
export const keepMsDefault = 30 * dayMs;

/** How long a staged file is kept, in milliseconds ({@linkcode besideFolder}). */
export const besideMs = 7 * dayMs;

/** How long a clock must run evenly by default until versions expire by it, in milliseconds. */
export const evenMsDefault = 60 * 60 * 1000;

/** A clock was set if it differs by more than this from a monotonic one, in milliseconds. */
const setMsMin = 60 * 1000;

/** The most versions of one name. */
export const versionsMax = 100;

/**
 * How many versions a name keeps after it had more than `versionsMax`. This is lower, so that versions are rarely
 * thinned out.
 */
export const thinnedTo = 90;

/**
 * The part of the room that versions may take even if files need all of it, and the part of the versions' room that a
 * command may take before it loses its own versions first.
 */
const roomShare = 1 / 10;

/** How many commands are remembered with the room that their versions take. */
const commandsMax = 64;

/**
 * After versions have exceeded their room, they are dropped until they take only this part of it. So this happens
 * rarely.
 */
export const trimmedTo = 0.95;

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
  /** Milliseconds since 1970. */
  readonly date?: () => number;
  /** A monotonic clock, in milliseconds: that of the store if absent. */
  readonly now?: () => number;
  /** See {@linkcode ExpiryClock}: {@linkcode evenMsDefault} if absent. Tests set 0 to let versions expire at once. */
  readonly evenMs?: number;
  /** Replaces {@linkcode logRoom}. Only tests set it. */
  readonly logRoom?: LogSize;
}

/** The size of a log, or its limit. */
export interface LogSize {
  readonly entries: number;
  readonly bytes: number;
}

/**
 * The time by which versions and staged files expire.
 *
 * A machine may start with a wrong clock, or get a wrong time, until somebody or something corrects it. So this time
 * stands still after a start, and after the clock was set, until the clock has run evenly for `evenMs`. If the server was
 * really off for 40 days, old versions expire that much later.
 */
export class ExpiryClock {
  readonly #date: () => number;
  readonly #now: () => number;
  readonly #evenMs: number;
  readonly #keepMs: number;
  /** The difference between the two clocks. */
  #offset: number;
  /** When the clock began to run evenly, by the monotonic clock. */
  #evenSince: number;
  #time = 0;

  constructor(options: VersionOptions) {
    const { date = Date.now, now = () => performance.now() } = options;
    [this.#date, this.#now] = [date, now];
    this.#evenMs = options.evenMs ?? evenMsDefault;
    this.#keepMs = options.keepMs ?? keepMsDefault;
    this.#evenSince = now();
    this.#offset = date() - this.#evenSince;
  }

  /** Milliseconds since 1970; 0 until the clock has run evenly for the first time. */
  get time(): number {
    const [date, now] = [this.#date(), this.#now()];
    if (Math.abs(date - now - this.#offset) > setMsMin) {
      [this.#offset, this.#evenSince] = [date - now, now];
    }
    if (now - this.#evenSince >= this.#evenMs) this.#time = date;
    return Math.min(this.#time, date);
  }

  /** Versions that ended up to this time are too old, in milliseconds since 1970. */
  get oldest(): number {
    // If none are kept, this does not depend on the clock.
    return this.#keepMs === 0 ? this.#date() : this.time - this.#keepMs;
  }
}

/** The room of a store, in bytes. */
export interface StoreRoom {
  /** The most bytes of files that are allowed; infinite if there is no limit. */
  readonly quota: number;
  /** The size of the disk without what other programs have stored there; infinite if that is unknown. */
  readonly disk: number;
  /** The bytes of those files that are only parts of uploads. They may never be finished, so they displace no versions. */
  readonly parts?: number;
}

/**
 * The most bytes that all versions may take while the files take `fileBytes`: a tenth of the room, and also what files
 * leave free of the quota, or half of what they leave free of the disk. So a deleted file usually needs no room that it
 * did not have before.
 */
export function versionRoom({ quota, disk, parts = 0 }: StoreRoom, fileBytes: number): number {
  const used = Math.max(0, fileBytes - parts);
  const free = Math.min(quota - used, (disk - used) / 2);
  return roomShare * Math.min(quota, disk) + Math.max(0, free);
}

/** The limit of the log, while it takes `logBytes`: a tenth of the disk. The quota is only for files. */
export function logRoom({ disk }: StoreRoom, logBytes: number): LogSize {
  return { entries: logEntriesMax, bytes: Math.max(logBytesMin, roomShare * (disk + logBytes)) };
}

/**
 * How many bytes of files can be deleted at once so that all of them can come back. A command that takes only a small
 * part of the versions' room gets it from those that ended first.
 */
export function undoRoom(
  room: StoreRoom,
  { bytes, versionBytes }: { readonly bytes: number; readonly versionBytes: number },
): number {
  const now = versionRoom(room, bytes);
  // Each deleted byte takes room as a version, and leaves room as a file: all of the quota, or half of the disk.
  const onDisk = versionRoom({ ...room, quota: Infinity }, bytes);
  return Math.max(roomShare * now, 2 * (onDisk - Math.min(versionBytes, now)));
}

/** The versions of one command: of the files that it has replaced or deleted. */
export interface CommandShare {
  /** When the first one ended that may still be here, in milliseconds since 1970. */
  from: number;
  /** When the last one ended. */
  until: number;
  bytes: number;
}

/**
 * How much room the versions of the latest commands take.
 *
 * All deletions of one command have the same field `more`, and so have its other writes, unless they store facts about
 * single files.
 */
export class CommandShares {
  readonly #shares = new Map<string, CommandShare>();

  /** Counts a version that was kept because `next` has replaced it. */
  note({ record, ended }: EndedVersion, next: FileRecord): void {
    if (next.more === undefined) return;
    const { from = ended, until = ended, bytes = 0 } = this.#shares.get(next.more) ?? {};
    this.#shares.set(next.more, {
      from: Math.min(from, ended),
      until: Math.max(until, ended),
      bytes: bytes + bytesOfVersion(record),
    });
    if (this.#shares.size <= commandsMax) return;
    let [smallest, leastBytes] = [next.more, Infinity];
    for (const [more, share] of this.#shares) {
      if (share.bytes < leastBytes) [smallest, leastBytes] = [more, share.bytes];
    }
    this.#shares.delete(smallest);
  }

  /** Notes that a version which ended at this time takes fewer bytes now. */
  noteSaved(ended: number, bytes: number): void {
    const share = this.#shares.values().find((one) => ended >= one.from && ended <= one.until && one.bytes >= bytes);
    if (share !== undefined) share.bytes -= bytes;
  }

  /** The command that loses its versions first; `undefined` if none takes more than a tenth of the room. */
  largestIn(room: number): CommandShare | undefined {
    const [largest] = [...this.#shares.values()].sort((a, b) => b.bytes - a.bytes);
    return largest !== undefined && largest.bytes > roomShare * room ? largest : undefined;
  }

  /** Forgets a command that has no versions any more. */
  forget(share: CommandShare): void {
    for (const [more, other] of this.#shares) if (other === share) this.#shares.delete(more);
  }
}

/** Two losses belong together if their versions ended within this time, in milliseconds. */
const lossPauseMs = 1000;

/** How many separate losses are remembered exactly. */
const lossesMax = 64;

/** How many names of files with dropped versions are remembered. */
const lostNamesMax = 10_000;

/**
 * The versions that a store has dropped, or never had. All times are in milliseconds since 1970.
 *
 * If the versions of one command were dropped, those that ended earlier are still complete. This is known until the
 * store is opened again: from then on, all earlier versions count as incomplete.
 */
export class MissingVersions {
  /** Any version that ended up to this time may be missing. */
  #until: number;
  /** The latest end of the versions that were dropped because they were the oldest. */
  #oldest = 0;
  /** When the versions of single commands or files ended that were dropped. */
  #losses: { readonly from: number; readonly until: number }[] = [];
  /** The latest end of the versions that were dropped, by the names of their files. */
  readonly #names = new Map<string, number>();
  /** The names of files whose versions ended up to this time may be missing in `#names`. */
  #namesFrom = 0;

  /** Any version that ended up to the time `until` may be missing. */
  constructor(until: number) {
    this.#until = until;
  }

  /** The time from which no version is missing. */
  get completeFrom(): number {
    return Math.max(this.#until, this.#oldest, ...this.#losses.map(({ until }) => until));
  }

  /** Notes that the store has every version since this time, except for those that it had no room for. */
  noteComplete(from: number): void {
    this.#until = from;
  }

  /** Notes that a version was dropped. `isOldest` if all older ones were dropped before. */
  noteLoss({ record: { name }, ended }: EndedVersion, { isOldest }: { isOldest: boolean }): void {
    this.#names.set(name, Math.max(ended, this.#names.get(name) ?? 0));
    if (this.#names.size > lostNamesMax) {
      this.#namesFrom = [...this.#names.values()].reduce((a, b) => Math.max(a, b), this.#namesFrom);
      this.#names.clear();
    }
    if (isOldest) {
      this.#oldest = Math.max(this.#oldest, ended);
      return;
    }
    const near = this.#losses.find(({ from, until }) => ended >= from - lossPauseMs && ended <= until + lossPauseMs);
    const { from, until } = near ?? { from: ended, until: ended };
    const loss = { from: Math.min(from, ended), until: Math.max(until, ended) };
    this.#losses = [...this.#losses.filter((other) => other !== near), loss];
    const [first] = this.#losses.length > lossesMax ? this.#losses : [];
    if (first === undefined) return;
    this.#losses.shift();
    this.#oldest = Math.max(this.#oldest, first.until);
  }

  /** Whether a version that ended at this time may be missing: of any file, or of the one with this name. */
  mayLack(ended: number, name?: string): boolean {
    if (name !== undefined && ended > Math.max(this.#until, this.#namesFrom)) {
      return ended <= (this.#names.get(name) ?? 0);
    }
    return ended <= Math.max(this.#until, this.#oldest) ||
      this.#losses.some(({ from, until }) => ended >= from && ended <= until);
  }
}

/** The room that a whole version takes, in bytes. A body that several versions share counts once for each. */
export function bytesOfVersion(
  record: Pick<FileRecord, "size"> & Partial<Pick<FileRecord, "name" | "more">> | undefined,
): number {
  if (record === undefined) return 0;
  const { size, name = "", more = "" } = record;
  // The name is in the row, and in the index of names.
  const textBytes = 2 * bytesOfName(fileNameOf(name) ?? name) + more.length;
  return rowBytes + size + Math.max(0, textBytes - usualTextBytes);
}

/** The most room that a version takes without its body, in bytes. */
export const versionRowBytesMax: number = bytesOfVersion({
  size: 0,
  name: "n".repeat(nameBytesMax),
  more: "m".repeat(moreBytesMax),
});

/** About how many bytes a name takes in an index. */
export function bytesOfName(name: string): number {
  const bytes = /^[ -~]*$/.test(name) ? name.length : new TextEncoder().encode(name).length;
  return bytes > keyBytesMax ? bytes + keyPageBytes : bytes;
}

/**
 * Whether a file is staged ({@linkcode besideFolder}). Such a file is stored like a version, but not dropped to make
 * room.
 */
export function isBeside(name: string): boolean {
  return name.startsWith(besideFolder);
}

/** Whether files of this name have versions. */
export function hasVersions(name: string): boolean {
  return !name.startsWith(ownFolder);
}

/**
 * Returns the record that becomes a version through a write, if any: the replaced record, or the written one if the
 * store has a newer one. The version ends at the time of the newer record.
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

/** Compares records by their stamps, the newest first. */
export function compareStamps(a: FileRecord, b: FileRecord): number {
  return a.stamp < b.stamp ? 1 : a.stamp > b.stamp ? -1 : 0;
}

/**
 * Selects the versions to drop if a name has more than `versionsMax`: those that were valid for the shortest time, in
 * relation to how long ago that was. So all recent versions stay, and fewer and fewer of the older ones.
 *
 * @param versions All versions of a name, the newest first.
 */
export function surplusOf<Version extends EndedVersion>(versions: readonly Version[]): Version[] {
  if (versions.length <= versionsMax) return [];
  const kept = versions.map((version) => ({ version, start: stampMillis(version.record.stamp) }));
  const now = versions[0]?.ended ?? 0;
  const dropped: Version[] = [];
  while (kept.length > thinnedTo) {
    // The first and the last one stay.
    const weights = kept.slice(1, -1).map(({ start }, i) => {
      const end = kept[i]?.start ?? 0;
      return (end - start) / (now - end + 1);
    });
    const [least] = kept.splice(1 + weights.indexOf(Math.min(...weights)), 1);
    if (least !== undefined) dropped.push(least.version);
  }
  return dropped;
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
