/**
 * Writes records, the versions that they replace, and the totals of a store, in one transaction.
 *
 * The store itself checks whether the disk has space, and makes the transactions durable.
 */
import { type FileRecord, hasLargeBody } from "../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../ring/stamp.ts";
import type { RecordWrite, WriteOutcome } from "../../ring/step.ts";
import { transactionBytesMax } from "../space/disk_space.ts";
import type { SharedQuota } from "../space/shared_quota.ts";
import { type DormantTable, type RecordTable, storedIn } from "./record_table.ts";
import { type Removal, Removals } from "../versions/removals.ts";
import type { EndedVersion } from "../store.ts";
import { decideWrite, isContent, keptBody, needsStoredBody, type RecordChange, RecordTotals } from "../store_rules.ts";
import {
  bytesOfVersion,
  dropStep,
  endedIn,
  fileNameOf,
  hasVersions,
  isStaged,
  purgedBy,
  versionsMaxAfter,
} from "../versions/version_rules.ts";
import type { Changes, VersionTable } from "./version_table.ts";
import type { Transactions } from "./write_ahead_log.ts";

/** The tables of a store. */
export interface RecordWriterOptions {
  readonly transactions: Transactions;
  readonly records: RecordTable;
  readonly versions: VersionTable;
  readonly dormant: DormantTable;
  readonly quota: () => SharedQuota;
  /** Whether the body of a record is in a file, with the size that the record states. */
  readonly hasFile: (record: FileRecord) => boolean;
  readonly onCommit: (changes: readonly RecordChange[]) => void;
}

/** How to write a batch. */
export interface WriteOptions {
  /** Whether the disk is full: writes that bring content are refused ({@linkcode RecordWriter.bringsContent}). */
  readonly isFull: boolean;
  /** Whether the records belong to a change that is already committed. Then bodies, space and quota are not checked. */
  readonly isDecided?: boolean;
}

/** The result of writing a batch. */
export interface Written {
  readonly outcomes: readonly WriteOutcome[];
  /** The large bodies of the records that were replaced, and of the versions that were dropped. */
  readonly replaced: ReadonlySet<string>;
  /** The bytes of the new contents of files. */
  readonly storedBytes: number;
}

/** A batch while it is written. */
interface Progress {
  readonly changes: Changes;
  storedBytes: number;
}

/** Writes the records of one store. */
export class RecordWriter {
  /** The totals after the last transaction. */
  totals: RecordTotals;
  readonly removals = new Removals();
  readonly #options: RecordWriterOptions;

  constructor(options: RecordWriterOptions) {
    this.#options = options;
    this.totals = options.records.totals();
  }

  /** Writes a batch in one transaction. */
  write(batch: readonly RecordWrite[], options: WriteOptions): Written {
    return this.update((changes) => {
      // The bodies of this batch. A later write of the batch may need one after an earlier write has replaced its
      // record.
      const bodies = new Map<string, Uint8Array>();
      const progress = { changes, storedBytes: 0 };
      const outcomes = this.#withStoredBodies(batch, options).map((write) => {
        const { record: { sha256 }, body } = write;
        const written = withBody(write, bodies.get(sha256));
        const outcome = this.#writeOne(written, progress, options);
        if (outcome.outcome === "stored" && body !== undefined) bodies.set(sha256, body);
        return outcome;
      });
      this.#options.versions.expire(dropStep + batch.length, changes);
      return { outcomes, replaced: changes.released, storedBytes: progress.storedBytes };
    });
  }

  /**
   * Whether a record brings a user's content that no file or version has, or is a new empty file. Only such a write may
   * drop versions. Deletions, moves, undos and small internal files bring none.
   */
  bringsContent(record: FileRecord): boolean {
    const { records, versions } = this.#options;
    if (record.deleted || !isContent(record)) return false;
    return record.size === 0 ? records.find(record.name) === undefined : !versions.rows.isUsed(record.sha256);
  }

  /** Whether exactly this record is stored, with its body. */
  isStored(record: FileRecord): boolean {
    const stored = storedIn(this.#options.records.find(record.name))?.record;
    return stored?.stamp === record.stamp && (keptBody(record) === undefined || this.#hasBody(record));
  }

  /** Whether a record gives space back: it is part of a purge, or deletes a file that does not become a version. */
  freesSpace(record: FileRecord): boolean {
    const { records, versions } = this.#options;
    if (!record.deleted) return purgedBy(record) !== undefined;
    const previous = storedIn(records.find(record.name))?.record;
    return !versions.areKept || !hasVersions(record.name) || versions.purges.isPurged(previous ?? record);
  }

  /**
   * Drops up to `limit` tombstones, and returns their number. On a full disk they are dropped completely: versions and
   * dormant tombstones would take space.
   */
  collect(options: { readonly upTo: Stamp; readonly limit: number }, { isFull }: WriteOptions): number {
    const { records, versions, dormant } = this.#options;
    return this.update((changes) => {
      const tombstones = records.tombstones(options);
      for (const stored of tombstones) {
        const { record: previous } = stored;
        const ended = stampMillis(previous.stamp);
        const isKept = !isFull && versions.keepRow(stored, { ended, changes });
        if (!isKept) {
          records.remove(previous);
          versions.log.removeRecord(previous);
        }
        if (!isFull) dormant.add(previous);
        changes.add({ name: previous.name, previous, record: undefined });
      }
      return tombstones.length;
    });
  }

  /** Runs `body` in one transaction, which also saves the new totals. */
  update<Result>(body: (changes: Changes) => Result): Result {
    const { transactions, records, versions, onCommit } = this.#options;
    const totals = new RecordTotals(this.totals);
    const changes: RecordChange[] = [];
    const removals: Removal[] = [];
    const staged: string[] = [];
    const add = (change: RecordChange) => {
      totals.add(change);
      changes.push(change);
    };
    const commit = () =>
      transactions.commit(() => {
        const result = body({ totals, add, released: new Set(), removals, staged });
        // Saved because the next start may set a longer time for keeping versions: those dropped by now will be
        // missing.
        if (changes.length > 0) {
          totals.versionsFrom = Math.max(totals.versionsFrom, versions.oldest);
        }
        const isChanged = changes.length > 0 || totals.versionsFrom !== this.totals.versionsFrom;
        if (isChanged) records.saveTotals(totals);
        versions.saveGaps(removals);
        return result;
      });
    const result = versions.during(commit);
    this.totals = totals;
    for (const removal of removals) this.removals.note(removal);
    versions.staged.noteChanges(changes, staged);
    onCommit(changes);
    return result;
  }

  /**
   * Adds a version that was never a record in this store, if its body is stored or comes with it. Returns the bytes of
   * its content if that is new.
   */
  addVersion(version: EndedVersion & { body?: Uint8Array | undefined }, changes: Changes): number {
    const { record, body } = version;
    const isWhole = keptBody(record) === undefined || body !== undefined || this.#hasBody(record);
    if (!isWhole) return 0;
    const isNew = keptBody(record) !== undefined && this.bringsContent(record);
    this.#options.versions.add(version, changes);
    return isNew && !this.bringsContent(record) ? bytesOfVersion(record) : 0;
  }

  #writeOne(write: RecordWrite, progress: Progress, { isFull, isDecided = false }: WriteOptions): WriteOutcome {
    const { changes } = progress;
    const { records, versions, dormant, quota } = this.#options;
    const { name } = write.record;
    const found = isStaged(name) ? undefined : records.find(name);
    const stored = storedIn(found);
    const previous = stored?.record;
    // A staged body may be the only copy, and its record needs only a row.
    const isRefused = isFull && this.bringsContent(write.record) &&
      (isStaged(name) || records.findByBody(write.record.sha256) === undefined);
    const { outcome, record } = decideWrite(write, {
      previous,
      findDropped: (record) => dormant.find(record),
      hasBody: (record) => isDecided || this.#hasBody(record),
      hasSpaceFor: (growth) =>
        isDecided || (!isRefused && quota().acceptsRecord(write.record, { held: changes.totals, growth })),
    });
    if (isStaged(name)) {
      if (record !== undefined) versions.add({ record, ended: 0, body: write.body }, changes);
      return outcome;
    }
    const ended = endedIn(write, outcome);
    const version = ended && versions.received(ended);
    if (record !== undefined) {
      const isNewContent = hasVersions(name) && keptBody(record) !== undefined && !versions.rows.isUsed(record.sha256);
      if (isNewContent) progress.storedBytes += bytesOfVersion(record);
      const isVersion = version !== undefined && version.record === previous;
      const kept = isVersion && stored !== undefined
        ? versions.keep(stored, { ended: version.ended, next: record, changes })
        : undefined;
      const body = keptBody(previous);
      const isReleased = body !== undefined && body !== record.sha256 && kept === undefined;
      if (isReleased && stored !== undefined && !records.holdsBody(stored)) {
        changes.released.add(body);
      }
      const sortKey = records.put(record, { found, body: write.body, kept });
      if (previous !== undefined && kept === undefined) versions.log.removeRecord(previous);
      versions.log.add(record);
      changes.add({ name: record.name, previous, record, sortKey });
      if (kept !== undefined) versions.thin(name, { max: versionsMaxAfter(record, { isNewContent }), changes });
      const purged = purgedBy(record);
      if (purged !== undefined) versions.purge(purged, record, changes);
    }
    if (version?.record !== write.record) return outcome;
    if (isRefused) versions.noteUnkept(version, changes);
    else progress.storedBytes += this.addVersion({ ...version, body: write.body }, changes);
    return outcome;
  }

  /**
   * Adds the small bodies that are already stored to the writes that need them. Otherwise an earlier write of the same
   * batch could remove them first. While a change is written, the versions keep the bodies that it needs.
   */
  #withStoredBodies(batch: readonly RecordWrite[], { isDecided = false }: WriteOptions): readonly RecordWrite[] {
    return batch.map((write) => {
      const { record } = write;
      if (!needsStoredBody(write) || hasLargeBody(record)) return write;
      const holder = isDecided ? this.#options.records.findByBody(record.sha256) : undefined;
      if (holder !== undefined && fileNameOf(holder) !== undefined) return write;
      return withBody(write, this.#options.records.readBody(record.sha256));
    });
  }

  /** Whether the body of a record is stored, with the size that the record states. */
  #hasBody(record: FileRecord): boolean {
    const stored = this.#options.records.bodySize(record.sha256);
    return stored === undefined ? this.#options.hasFile(record) : stored === record.size;
  }
}

/** Adds the body that a write needs, if it has the right size. */
function withBody(write: RecordWrite, body: Uint8Array | undefined): RecordWrite {
  const { record } = write;
  return needsStoredBody(write) && body?.length === record.size ? { record, body } : write;
}

/**
 * The most bytes that a character of a name, or of the field `more`, adds to the database. It has up to 3 bytes as
 * UTF-8, and is stored up to three times: in the record, in its version, and in the index of names or the log.
 */
const textBytesMax = 9;

/** Splits a batch into transactions of at most `transactionBytesMax`. In most cases there is only one. */
export function transactionsOf(batch: readonly RecordWrite[]): RecordWrite[][] {
  const parts: RecordWrite[][] = [];
  let bytes = Infinity;
  for (const write of batch) {
    const { record: { name, more = "" }, body } = write;
    const size = (body?.length ?? 0) + textBytesMax * (name.length + more.length);
    bytes += size;
    if (bytes <= transactionBytesMax) {
      parts.at(-1)?.push(write);
    } else {
      parts.push([write]);
      bytes = size;
    }
  }
  return parts;
}
