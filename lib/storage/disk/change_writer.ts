/**
 * Writes a change of many files at one moment, without blocking the event loop for long:
 *
 * 1. One small transaction saves the record of the change. From then on, readers get its records from memory.
 * 2. Later transactions write these records to the table, some at a time.
 * 3. A last transaction removes the record of the change.
 *
 * Another program may take all space after the first step. The change is acknowledged by then, so it stalls: its records
 * stay in memory, and in its list on the disk, until their rows fit.
 */
import { type FileRecord, newerOf } from "../../ring/file_record.ts";
import type { WriteOutcome } from "../../ring/step.ts";
import type { PendingRecords } from "../pending_records.ts";
import { StoreDamagedError, StoreFullError, type StoreWrite, type VersionsOptions } from "../store.ts";
import type { BucketRange, RecordTotals } from "../store_rules.ts";
import { compareStamps, isStaged, purgedBy } from "../versions/version_rules.ts";
import { StepSize } from "../../runtime/turn.ts";
import { attempt, ifSpace } from "../system/disk_error.ts";
import { ChangeOverlay } from "./change_overlay.ts";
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

const action = "write the records of a change";

/** Writes the changes of one store, one at a time. */
export class ChangeWriter {
  /** Whether the disk had no space for the last step. */
  isStalled = false;
  readonly #parts: StoreParts;
  /** The last change, until all its records are in the table. */
  #change: FileRecord | undefined;
  #pending: PendingRecords | undefined;
  #releaseList: (() => void) | undefined;
  /** A cache, which is valid while the rows have this digest. */
  #overlay: { readonly of: bigint; readonly overlay: ChangeOverlay } | undefined;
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

  /** The totals of the rows, and of the records of a stalled change. */
  get totals(): RecordTotals {
    return this.#overlaid?.totals ?? this.#parts.writer.totals;
  }

  /** Reads a bucket of the same records. */
  readBucket(bucket: number, range: BucketRange): readonly FileRecord[] {
    return (this.#overlaid ?? this.#parts.records).readBucket(bucket, range);
  }

  get #overlaid(): ChangeOverlay | undefined {
    const { records: rows, writer: { totals } } = this.#parts;
    if (!this.isStalled) return undefined;
    if (this.#overlay?.of !== totals.digest) {
      const records = this.#pending?.first(Infinity) ?? [];
      const overlay = attempt("read the records", () => new ChangeOverlay(records, { rows, totals }));
      this.#overlay = { of: totals.digest, overlay };
    }
    return this.#overlay.overlay;
  }

  /** See {@linkcode Store.recordsOf}. */
  recordsOf(names: readonly string[]): ReadonlyMap<string, readonly FileRecord[]> {
    if (!this.isStalled) ifSpace(action, () => this.#applyNames(names));
    const read = (name: string) => {
      const [stored, pending] = [this.#parts.versions.recordsOf(name), this.#pending?.get(name)];
      const isNew = pending !== undefined && stored.every(({ stamp }) => stamp !== pending.stamp);
      return isNew ? [pending, ...stored].sort(compareStamps) : stored;
    };
    return attempt("read the versions", () => new Map(names.map((name) => [name, read(name)])));
  }

  /**
   * See {@linkcode Store.versions}.
   * @throws {StoreFullError} If the change is stalled, unless `options` has a name, or selects staged files.
   */
  versions(options: VersionsOptions): FileRecord[] {
    const { name, prefix = "" } = options;
    if (name !== undefined && this.#pending?.get(name) !== undefined) {
      return this.recordsOf([name]).get(name)?.slice(1) ?? [];
    }
    // A change has no staged files.
    if (name === undefined && !isStaged(prefix)) this.applyAll();
    return attempt("read the versions", () => this.#parts.versions.rows.list(options));
  }

  /**
   * Commits a change: from now on its records can be read. They are written to the table later. After a crash the
   * caller writes the change again, which needs no space.
   */
  decide(record: FileRecord, pending: PendingRecords): WriteOutcome {
    const { versions } = this.#parts;
    const isCommitted = this.#change?.stamp === record.stamp && this.#change.sha256 === record.sha256;
    if (isCommitted && this.#pending !== undefined) return { outcome: "stored" };
    if (!isCommitted && !ifSpace("write a change", () => this.#commit(record, pending))) return { outcome: "full" };
    this.#change = record;
    this.#pending = pending;
    versions.held.ofChange = pending.bodies;
    // After a crash, the rest of the change is read from its list.
    this.#releaseList = versions.held.hold([record.sha256]);
    return { outcome: "stored" };
  }

  /** Returns whether there was space. */
  #commit(record: FileRecord, pending: PendingRecords): boolean {
    const { batches, cleaner, server, space, transactions, versions } = this.#parts;
    this.applyAll();
    using held = new DisposableStack();
    held.defer(versions.held.hold(pending.bodies));
    if (!batches.findSpaceFor(pending.first(Infinity))) return false;
    transactions.commit(() => server.saveChange(JSON.stringify(record)));
    cleaner.noteCommit();
    space.noteTransaction();
    batches.unsyncedWrites++;
    return true;
  }

  /**
   * Writes all remaining records of the last change to the table. This may take seconds.
   * @throws {StoreFullError} If the change stalls.
   */
  applyAll(): void {
    while (this.#pending !== undefined) this.#applySome();
  }

  /** The same, unless the change stalls, or has stalled. */
  applyAllThatFit(): void {
    while (!this.isStalled && this.step());
  }

  /**
   * Writes the remaining records that have to be in the table before a batch. Returns `undefined` if it has, and
   * otherwise the outcomes of the batch, which is refused.
   */
  applyBefore(batch: readonly StoreWrite[]): WriteOutcome[] | undefined {
    const isApplied = ifSpace(action, () => {
      // A purge drops versions whose bodies the remaining records may need.
      if (batch.some(({ record }) => purgedBy(record) !== undefined)) this.applyAll();
      this.#applyNames(batch.map(({ record }) => record.name));
      return true;
    });
    return isApplied ? undefined : batch.map(({ record }) => this.#parts.batches.refuse(record));
  }

  /**
   * Writes as many of the remaining records as fit into one step. Returns whether another step can follow at once. A
   * stalled change waits for space: an attempt after each write would block the server.
   */
  step(): boolean {
    ifSpace(action, () => {
      if (!this.isStalled || !this.#parts.space.isFull) this.#applySome();
    });
    return this.#pending !== undefined && !this.isStalled;
  }

  #applyNames(names: readonly string[]): void {
    const records = names.flatMap((name) => this.#pending?.get(name) ?? []);
    if (records.length > 0) this.#apply(records);
  }

  #applySome(): void {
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
    try {
      batches.writeDecided(records);
      this.#pending?.remove(records);
      if (this.#pending?.size === 0) space.withReserve(action, () => transactions.commit(() => server.saveChange("")));
    } catch (error) {
      this.isStalled = error instanceof StoreFullError;
      throw error;
    }
    [this.isStalled, this.#overlay] = [false, undefined];
    if (this.#pending?.size !== 0) return;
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
