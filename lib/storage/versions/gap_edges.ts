/**
 * Notes on the records beside a dropped version. They keep two facts that only the dropped version has shown.
 *
 * 1. **Whether the next content is the first one of its file.** Otherwise `--keep-at-least` would protect the oldest
 *    copy of a nightly dump, week after week, or no photo that began as an empty file.
 * 2. **The time at which the previous version was replaced.** That is usually its end. But a server that was away ends a
 *    version when it catches up (`Retention.received`), and a restore would fill the gap with that version. If the store
 *    has skipped the next version, that time is unknown: it may have missed further ones.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import type { EndedVersion, SkippedVersion } from "../store.ts";
import { firstContentOf, isStepOfSave, type NamedFile, type ReadRecords, splitIntoFiles } from "./named_files.ts";
import type { RemovalReason } from "./removals.ts";
import type { MissingVersions } from "./version_gaps.ts";
import { formatLogCursor } from "./version_rules.ts";

/** The value of `replacedAt` if that is unknown. */
const unknownTime = 0;

/** The note on one record. */
export interface EdgeNote {
  /** Whether the first content of its file was dropped. Absent if that is unknown. */
  readonly lacksFirst?: boolean;
  /** When a dropped version has replaced it, in milliseconds since 1970, if that was before its end. */
  readonly replacedAt?: number;
}

/** The notes of a store, by the log cursors of their records. A `Map` will do. */
export interface EdgeNotes {
  get(cursor: string): EdgeNote | undefined;
  set(cursor: string, note: EdgeNote): void;
  delete(cursor: string): void;
}

/** The versions of one store. */
interface Versions<Version = EndedVersion> {
  readonly keepAtLeastMs: number;
  readonly recordsOf: ReadRecords;
  /** The newest version of a record's name that is older than the record. */
  versionBefore(record: FileRecord): Version | undefined;
}

/**
 * The tombstone of the save that has written a content, if it has to go with that content, as in `thinning.ts`. Alone,
 * it would split the document into two files, and the older content would look deleted.
 */
export function findHalfSave<Version extends EndedVersion>(
  content: FileRecord,
  versions: Versions<Version>,
): Version | undefined {
  const tombstone = content.deleted ? undefined : versions.versionBefore(content);
  if (!tombstone?.record.deleted || !isStepOfSave(tombstone.record, content)) return undefined;
  const older = versions.versionBefore(tombstone.record);
  return older === undefined || older.record.deleted ? undefined : tombstone;
}

/** Writes and reads the notes of one store. */
export class GapEdges {
  readonly #versions: Versions;
  readonly #notes: EdgeNotes;
  readonly #missing: MissingVersions;

  constructor(versions: Versions, { notes, missing }: { notes: EdgeNotes; missing: MissingVersions }) {
    this.#versions = versions;
    this.#notes = notes;
    this.#missing = missing;
  }

  /** Call this before a version is dropped. */
  noteDropping(version: FileRecord, reason: RemovalReason): void {
    const note = this.#noteOf(version);
    const leavesGap = reason !== "number" && reason !== "purge";
    if (leavesGap) this.#noteOnPrevious(version);
    if (this.#versions.keepAtLeastMs > 0 && (leavesGap || note?.lacksFirst)) this.#noteOnNext(version);
    if (note !== undefined) this.#notes.delete(formatLogCursor(version));
  }

  /** See `Store.noteSkipped`. */
  noteSkipped({ record, ended, stored }: SkippedVersion): void {
    this.#missing.unreceived.add(ended, record.name);
    if (stored !== undefined) this.#add(stored, { replacedAt: unknownTime });
  }

  /** Call this when a version is added. It may be a skipped one, which shows when the version before it has ended. */
  noteAdded(version: FileRecord): void {
    const previous = this.#versions.versionBefore(version);
    if (previous === undefined || this.replacedAt(previous) !== undefined) return;
    this.#add(previous.record, { replacedAt: stampMillis(version.stamp) });
  }

  /** See `Store.replacedAt`. */
  replacedAt({ record, ended }: EndedVersion): number | undefined {
    const time = this.#noteOf(record)?.replacedAt ?? ended;
    return time === unknownTime ? undefined : time;
  }

  /** Whether the oldest kept content of a file is the first one that it has had. */
  hasFirstContent(file: NamedFile): boolean {
    const first = firstContentOf(file);
    if (first === undefined || file.contents.some((content) => this.#noteOf(content)?.lacksFirst)) return false;
    // Versions that went before the server had the flag, or that it has never fetched, have left only their gap.
    return this.#noteOf(first)?.lacksFirst === false || !this.#missing.endsAt(stampMillis(first.stamp), first.name);
  }

  #noteOnPrevious(version: FileRecord): void {
    const [previous, replacedAt] = [this.#versions.versionBefore(version), stampMillis(version.stamp)];
    const isEarlier = previous !== undefined && replacedAt < (this.replacedAt(previous) ?? unknownTime);
    if (isEarlier) this.#add(previous.record, { replacedAt });
  }

  #noteOnNext(version: FileRecord): void {
    const { name, stamp, sha256 } = version;
    const records = this.#versions.recordsOf(name);
    const successor = records.findLast((record) => record.stamp > stamp);
    for (const file of splitIntoFiles(records)) {
      const first = firstContentOf(file);
      if (first !== undefined && first === successor && this.hasFirstContent(file)) {
        this.#add(first, { lacksFirst: false });
      }
      const next = file.contents[file.contents.findIndex((content) => content.stamp === stamp) - 1];
      if (next === undefined) continue;
      const isFirst = first?.stamp === stamp && next.sha256 !== sha256;
      if (isFirst || this.#noteOf(version)?.lacksFirst) this.#add(next, { lacksFirst: true });
    }
  }

  #noteOf(record: FileRecord): EdgeNote | undefined {
    return this.#notes.get(formatLogCursor(record));
  }

  #add(record: FileRecord, note: EdgeNote): void {
    this.#notes.set(formatLogCursor(record), { ...this.#noteOf(record), ...note });
  }
}
