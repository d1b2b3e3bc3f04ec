/**
 * Drops the older versions of a store on disk, and entries of its log: runs the transactions, and frees the space.
 * `version_table.ts` and `version_choice.ts` decide which ones go.
 */
import { Turns } from "../../runtime/turn.ts";
import { pageRecordsMax } from "../../ring/file_record.ts";
import type { BodyCleaner } from "../body.ts";
import { attempt, ifSpace } from "../system/disk_error.ts";
import type { DiskSpace } from "../space/disk_space.ts";
import { sizeWith } from "./change_log.ts";
import type { RecordWriter } from "./record_writer.ts";
import type { Droppable } from "../versions/version_choice.ts";
import { dropStep, type LogSize } from "../versions/version_rules.ts";
import type { Changes, VersionTable } from "./version_table.ts";
import type { Transactions } from "./write_ahead_log.ts";

/** How many entries of the log are checked in one step, which takes some milliseconds. */
const checkedEntries = 100;

/** The parts of a store that {@linkcode VersionDropper} uses. */
export interface VersionDropperParts {
  readonly transactions: Transactions;
  readonly versions: VersionTable;
  readonly writer: RecordWriter;
  readonly cleaner: BodyCleaner;
  readonly space: DiskSpace;
  /** Makes all commits durable. */
  syncNow(): void;
}

/** Drops the versions of one store. */
export class VersionDropper {
  readonly #parts: VersionDropperParts;
  /** Whether the log was cleared of the entries of dropped versions, which a stored log may still have. */
  #isLogClean = false;

  constructor(parts: VersionDropperParts) {
    this.#parts = parts;
  }

  /** Drops versions that were chosen to make space. Their large bodies go with the next sync. */
  drop(chosen: readonly Droppable[]): void {
    // Small transactions fit into the reserve.
    for (let first = 0; first < chosen.length; first += dropStep) {
      const dropped = this.changeVersions(
        "drop versions",
        (changes) =>
          chosen.slice(first, first + dropStep).filter((one) => this.#parts.versions.dropChosen(one, changes)),
      );
      for (const one of dropped) this.#parts.writer.removals.noteDropped(one);
      this.#parts.space.noteTransaction();
    }
  }

  /**
   * Drops versions on a full disk, or else entries of the log that have no space. Returns whether it has: that needs a
   * transaction, and other programs may have taken the space of the reserve.
   */
  dropForSpace(chosen: readonly Droppable[]): boolean {
    if (chosen.length === 0) return ifSpace("cut the log", () => this.#cutLog()) ?? false;
    const hasDropped = ifSpace("drop versions", () => (this.drop(chosen), true)) ?? false;
    this.#freeDropped();
    return hasDropped;
  }

  /** Drops staged files, and gives their space back to the disk. */
  dropStaged(files: readonly { readonly sha256: string }[]): void {
    const { versions } = this.#parts;
    for (let first = 0; first < files.length; first += dropStep) {
      const rows = files.slice(first, first + dropStep).flatMap(({ sha256 }) => versions.staged.withBody(sha256));
      this.changeVersions("drop staged files", (changes) => {
        for (const row of rows) versions.lose(row, { reason: "room", changes });
      });
      this.#parts.space.noteTransaction();
    }
    this.#freeDropped();
  }

  /**
   * Drops some versions that are too old, and entries of the log. Returns whether the log still takes too much space.
   */
  expire(): boolean {
    const { versions } = this.#parts;
    const drop = (changes: Changes) => (versions.expire(pageRecordsMax, changes), changes.released);
    const released = ifSpace(
      "drop versions",
      () => versions.hasExpired || versions.log.isOver ? this.#parts.writer.update(drop) : undefined,
    );
    this.#parts.cleaner.release(released ?? []);
    return released !== undefined && versions.log.isOver;
  }

  /** Drops versions in one transaction, and then releases their bodies. If the disk is full, it uses the reserve. */
  changeVersions<Result>(action: string, change: (changes: Changes) => Result): Result {
    const [result, released] = this.#parts.space.withReserve(
      action,
      () => this.#parts.writer.update((changes) => [change(changes), changes.released] as const),
    );
    this.#parts.cleaner.release(released);
    return result;
  }

  /**
   * Removes purged bytes from unused pages and from the log. If there are many such pages, or the disk is full, the
   * next syncs and scrubs remove the rest. Pages in use have no such bytes: `secure_delete` overwrites them.
   */
  erasePurged(): void {
    this.#parts.space.shrinkSome();
    if (this.#parts.space.unusedBytes === 0 && this.#parts.space.emptyLog()) {
      this.#parts.versions.purges.needsErasing = false;
    }
  }

  /** Reads the whole log in small steps, to find damage and to measure it. The first time, also cleans it. */
  async checkLog(signal: AbortSignal): Promise<void> {
    const [versions, turns] = [this.#parts.versions, new Turns()];
    let size: LogSize = { entries: 0, bytes: 0 };
    for (let after: string | undefined = ""; after !== undefined; await turns.share()) {
      if (signal.aborted) return;
      const start: string = after;
      const { entries, next } = attempt(
        "check the log of changes",
        () => versions.log.after(start, checkedEntries),
      );
      const kept = this.#isLogClean ? entries : this.#parts.space.withReserve(
        "clean the log of changes",
        () => this.#parts.transactions.commit(() => versions.log.clean(entries)),
      );
      for (const entry of kept) size = sizeWith(size, entry);
      if (next === undefined) versions.log.size = size;
      after = next;
    }
    this.#isLogClean = true;
  }

  /** Drops some entries of the log if it has outgrown its share of the disk. Returns whether it has. */
  #cutLog(): boolean {
    const { entries } = this.#parts.versions.log.size;
    this.changeVersions("cut the log", () => this.#parts.versions.log.trim(pageRecordsMax));
    if (this.#parts.versions.log.size.entries === entries) return false;
    this.#freeDropped();
    return true;
  }

  /** Gives the space of dropped rows and bodies back to the disk. */
  #freeDropped(): void {
    this.#parts.syncNow();
    this.#parts.space.shrinkDatabase();
  }
}
