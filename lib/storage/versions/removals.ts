/** The reasons for which a store gives up the content of an older version. Each removal names one, and is counted. */
import { isInternalFile } from "../../protocol/records/name.ts";
import type { DroppedFiles } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { withDropped } from "./dropped_files.ts";
import type { Droppable } from "./version_choice.ts";

/**
 * - `time`: it ended longer ago than versions are kept.
 * - `number`: its file has more than `versionsMax`.
 * - `room`: new content needs its space, on a full disk (`eviction.ts`) or at a limit (`version_trimmer.ts`).
 * - `purge`: a user has purged its file.
 * - `lost`: its body is damaged here, and every other server has answered that it has none.
 */
const removalReasons = ["time", "number", "room", "purge", "lost"] as const;
export type RemovalReason = typeof removalReasons[number];

/** A version that was dropped, or was not kept in the first place. */
export interface Removal {
  readonly record: FileRecord;
  readonly reason: RemovalReason;
}

/** The versions that were removed for one reason. */
export interface RemovalCount {
  readonly versions: number;
  readonly bytes: number;
  /** When the last one was removed, in milliseconds since 1970. */
  readonly lastAt: number;
}

/** Counts the removals of a store since it was opened. */
export class Removals {
  /** The last copies of deleted and recently overwritten files that were dropped for space. */
  lastCopies: DroppedFiles | undefined;
  readonly #counts = new Map<RemovalReason, RemovalCount>();
  readonly #date: () => number;

  /** `date` returns milliseconds since 1970. */
  constructor(date: () => number = Date.now) {
    this.#date = date;
  }

  /** Leaves out tombstones, staged files and markers: they have no content that a user could bring back. */
  note({ record: { name, size, deleted }, reason }: Removal): void {
    if (deleted || isInternalFile(name)) return;
    const { versions, bytes } = this.countOf(reason);
    this.#counts.set(reason, { versions: versions + 1, bytes: bytes + size, lastAt: this.#date() });
  }

  /** Notes that a body was dropped for space. */
  noteDropped({ name, loss }: Droppable): void {
    if (loss !== undefined) this.lastCopies = withDropped(this.lastCopies, { name, loss, at: this.#date() });
  }

  countOf(reason: RemovalReason): RemovalCount {
    return this.#counts.get(reason) ?? { versions: 0, bytes: 0, lastAt: 0 };
  }
}
