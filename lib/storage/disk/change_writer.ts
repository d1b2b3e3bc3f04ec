/**
 * Writes a change of many files at one moment, without blocking the event loop for long:
 *
 * 1. One small transaction saves the record of the change. From then on, readers get its records from memory.
 * 2. Later transactions write these records to the table, some at a time.
 * 3. A last transaction removes the record of the change.
 */
import { type FileRecord, newerOf } from "../../ring/file_record.ts";
import type { WriteOutcome } from "../../ring/step.ts";
import type { PendingRecords } from "../pending_records.ts";
import { StoreDamagedError } from "../store.ts";
import { StepSize } from "../../runtime/turn.ts";
import { attempt, ifSpace } from "../system/disk_error.ts";
import type { StoreParts } from "./store_parts.ts";

/**
 * How many records of a change are written to the table in one step: at first, at least, and at most. A long step
 * writes each page of the indexes less often, but blocks the event loop.
 */
const appliedRecords = { first: 128, min: 32, max: 1024 };

/**
 * How long such a step should take without visitors, in milliseconds. While so many files arrive that the log is long
 * (`long_log.ts`), short steps would write a third more into it.
 */
const applyMs = { usual: 40, longLog: 200 };

/** Writes the changes of one store, one at a time. */
export class ChangeWriter {
  readonly #parts: StoreParts;
  /** The last change, until all its records are in the table. */
  #change: FileRecord | undefined;
  #pending: PendingRecords | undefined;
  #releaseList: (() => void) | undefined;
  readonly #stepSize = new StepSize(appliedRecords);

  /** `unfinished` is the change that the last run has left. */
  constructor(parts: StoreParts, unfinished: FileRecord | undefined) {
    this.#parts = parts;
    this.#change = unfinished;
  }

  /** See {@linkcode Store.unfinishedChange}. */
  get unfinished(): FileRecord | undefined {
    return this.#change;
  }

  /** The records of the last change that are not in the table yet. */
  get pending(): PendingRecords | undefined {
    return this.#pending;
  }

  /** The current record of a name, in the table or in the last change. */
  look(name: string): FileRecord | undefined {
    const record = attempt("read a record", () => this.#parts.records.look(name));
    return this.#pending === undefined ? record : newerOf(record, this.#pending.get(name));
  }

  /**
   * Commits a change: from now on its records can be read. They are written to the table later. After a crash the
   * caller writes the change again.
   */
  decide(record: FileRecord, pending: PendingRecords): WriteOutcome {
    const { batches, cleaner, server, space, transactions, versions } = this.#parts;
    this.applyAll();
    using held = new DisposableStack();
    held.defer(versions.held.hold(pending.bodies));
    if (!batches.findSpaceFor(pending.first(Infinity))) return { outcome: "full" };
    const text = JSON.stringify(record);
    const decided = ifSpace("write a change", () => {
      transactions.commit(() => server.saveChange(text));
      return true;
    });
    if (decided === undefined) return { outcome: "full" };
    cleaner.noteCommit();
    space.noteTransaction();
    batches.unsyncedWrites++;
    this.#change = record;
    this.#pending = pending;
    versions.held.ofChange = pending.bodies;
    // After a crash, the rest of the change is read from its list.
    this.#releaseList = versions.held.hold([record.sha256]);
    return { outcome: "stored" };
  }

  /** Writes all remaining records of the last change to the table. This may take seconds. */
  applyAll(): void {
    while (this.#pending !== undefined) this.applySome();
  }

  /** Writes the remaining records with these names to the table. */
  applyNames(names: readonly string[]): void {
    const records = names.flatMap((name) => this.#pending?.get(name) ?? []);
    if (records.length > 0) this.#apply(records);
  }

  /** Writes as many of the remaining records as fit into one step. */
  applySome(): void {
    if (this.#pending === undefined) return;
    const quietMs = this.#parts.log.extraBytes > 0 ? applyMs.longLog : applyMs.usual;
    const records = this.#pending.first(this.#stepSize.next(quietMs));
    this.#stepSize.measure(records.length, () => this.#apply(records));
  }

  /**
   * Writes some records of the last change to the table.
   * @throws {StoreFullError} If even the reserve is used up.
   */
  #apply(records: readonly FileRecord[]): void {
    const { batches, cleaner, eviction, server, space, transactions, trimming, versions } = this.#parts;
    const action = "write the records of a change";
    batches.writeDecided(records);
    this.#pending?.remove(records);
    if ((this.#pending?.size ?? 0) > 0) return;
    space.withReserve(action, () => transactions.commit(() => server.saveChange("")));
    cleaner.noteCommit();
    versions.held.ofChange = undefined;
    this.#releaseList?.();
    eviction.noteUnfinished();
    trimming.noteChangeWritten();
    this.#pending = undefined;
    this.#change = undefined;
  }
}

/** Reads what {@linkcode ServerTable.saveChange} has saved. */
export function parseChange(text: string): FileRecord | undefined {
  if (text === "") return undefined;
  try {
    return JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new StoreDamagedError("The database is damaged: its last change cannot be read", { cause: error });
  }
}
