/**
 * Decides when a store on disk trims its versions and its log: after a write, a change, or a compaction.
 * `../versions/version_trimmer.ts` decides how much has to go.
 */
import { nextTurn } from "../../runtime/turn.ts";
import { rowsBytes } from "../space/batch_writer.ts";
import { attempt } from "../system/disk_error.ts";
import type { StoreParts } from "./store_parts.ts";

/** Runs the trimming of one store. */
export class Trimming {
  readonly #parts: StoreParts;
  /** Whether the last change has left the log with too many entries. */
  #isLogLong = false;

  constructor(parts: StoreParts) {
    this.#parts = parts;
  }

  /** Whether {@linkcode step} has more to do. */
  get isBusy(): boolean {
    return this.#isLogLong || this.#parts.trimmer.isBusy;
  }

  /** See {@linkcode Store.keepsAllReplaced}. */
  get keepsAllReplaced(): boolean {
    const { changes, trimmer, writer } = this.#parts;
    if (changes.pending === undefined) return !trimmer.isBusy;
    // At worst, the change replaces all files.
    const { bytes, size } = changes.pending;
    return !trimmer.mayBeOver(writer.totals.bytes + bytes + size * rowsBytes);
  }

  /** Notes that all records of a change are in the table. */
  noteChangeWritten(): void {
    this.#isLogLong = this.#parts.versions.log.isOver;
    this.#parts.shared.evictAbandoned();
  }

  /** Drops some entries of the log if it is too long, or else some versions. */
  step(): void {
    if (this.#isLogLong) this.#isLogLong = this.#parts.dropper.expire();
    else this.dropSome();
  }

  /** Drops some versions for the last writes. Waits while a change is written: its later records may need them. */
  dropSome(): void {
    if (this.#parts.changes.pending === undefined) attempt("drop versions", () => this.#parts.trimmer.step());
  }

  /**
   * Evicts as many versions as a write of `bytes` new bytes would. With 0, finishes the eviction for earlier writes.
   * Call that after a compaction, because the size of a large version is known only then.
   */
  async trimFor(bytes: number): Promise<void> {
    const { changes, trimmer } = this.#parts;
    trimmer.noteStored(bytes);
    if (!trimmer.isBusy) return;
    // Otherwise the next write would do the rest, also a deletion, and on a disk that may be fuller by then.
    for (this.dropSome(); trimmer.isBusy && changes.pending === undefined; this.dropSome()) {
      await nextTurn();
      if (this.#parts.closed.aborted) return;
    }
    this.#parts.syncNow();
  }
}
