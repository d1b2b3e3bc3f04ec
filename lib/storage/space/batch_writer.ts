/**
 * Writes records to a disk that may be full, and chooses where their space comes from (`eviction.ts`): new content may
 * take that of versions, and all other writes only the reserve.
 */
import { factsOf } from "../../protocol/records/facts.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { stampOwner } from "../../ring/stamp.ts";
import type { RecordWrite, WriteOutcome } from "../../ring/step.ts";
import type { BodyCleaner } from "../body.ts";
import type { PendingRecords } from "../pending_records.ts";
import { fullError, ifSpace } from "../system/disk_error.ts";
import type { DiskSpace } from "./disk_space.ts";
import type { RecordWriter, WriteOptions, Written } from "../database/record_writer.ts";
import type { Eviction, Need } from "./eviction.ts";
import { isPart } from "../store_rules.ts";
import { lastGroupFor } from "../versions/version_choice.ts";
import { bytesOfName, isStaged } from "../versions/version_rules.ts";
import type { VersionTrimmer } from "../versions/version_trimmer.ts";
import type { SharedQuota } from "./shared_quota.ts";
import { needOf } from "./staged_need.ts";

/**
 * The most bytes that writing a record adds to the log, as an average over several records: its own body, the replaced
 * body if that moves to another record, both of up to 64 KiB, and some pages of the table and its indexes.
 */
export const loggedBytesMax = 256 * 1024;

/**
 * About how many bytes a record adds to the database without its body and its texts: its row, a version, and the log.
 */
export const rowsBytes = 512;

/** How many records of a change are written in one transaction on a full disk: it has to fit into the log. */
const fewRecords = 32;

/** The parts of a store that {@linkcode BatchWriter} uses. */
export interface BatchWriterParts {
  readonly id: MemberId;
  readonly writer: RecordWriter;
  readonly space: DiskSpace;
  readonly eviction: Eviction;
  readonly cleaner: BodyCleaner;
  readonly trimmer: VersionTrimmer;
  readonly shared: SharedQuota;
  readonly changes: { readonly pending: PendingRecords | undefined };
}

/** Writes the batches and the changes of one store. */
export class BatchWriter {
  /** How many records were written since the last sync began. */
  unsyncedWrites = 0;
  readonly #parts: BatchWriterParts;

  constructor(parts: BatchWriterParts) {
    this.#parts = parts;
  }

  /** Writes a batch in one transaction. On a full disk, only the writes that bring content may drop versions. */
  write(batch: readonly RecordWrite[]): readonly WriteOutcome[] {
    const { eviction, shared, space, writer } = this.#parts;
    const write = (isFull: boolean) => ifSpace("write records", () => this.#commit(batch, { isFull }))?.outcomes;
    if (!shared.admitsBatch(batch)) {
      return (batch.length === 1 ? write(true) : undefined) ?? this.#writeHalves(batch);
    }
    const quickly = space.isFull ? undefined : write(false);
    if (quickly !== undefined) return quickly;
    // Smaller transactions would fail, too, and thousands of them would block the server.
    if (space.isExhausted) return write(true) ?? batch.map(({ record }) => this.refuse(record));
    const { contents = [], rest = [] } = Object.groupBy(
      batch,
      ({ record }) => writer.bringsContent(record) ? "contents" : "rest",
    );
    const bytes = contents.reduce((sum, { body }) => sum + (body?.length ?? 0), 0);
    const upTo = lastGroupFor({ size: bytes, isInParts: contents.every(({ record }) => isPart(record)) });
    const attempts = () => eviction.attempts(() => ({ bytes, upTo, ...this.#needOf(contents) }));
    for (const _ of contents.length === 0 ? [] : attempts()) {
      const outcomes = write(false);
      if (outcomes !== undefined) return outcomes;
    }
    const others = rest.map(({ record }) => record);
    if (contents.length > 0) space.noteRefusal();
    const fits = others.length === 0 || eviction.borrow(bytesOfRows(others)) ||
      others.every((record) => writer.freesSpace(record));
    if (fits) return write(true) ?? this.#writeHalves(batch);
    if (eviction.borrow(0)) return this.#writeHalves(batch);
    return this.#writeExcept(batch, new Set(rest.filter(({ record }) => !writer.freesSpace(record))));
  }

  /** Refuses some writes of a batch at once, and writes the others. */
  #writeExcept(batch: readonly RecordWrite[], refused: ReadonlySet<RecordWrite>): readonly WriteOutcome[] {
    const others = batch.filter((write) => !refused.has(write));
    const outcomes = (others.length === 0 ? [] : this.write(others)).values();
    return batch.map((write) => (refused.has(write) ? undefined : outcomes.next().value) ?? this.refuse(write.record));
  }

  /** The need of staged files. This server has checked the files of its own clients before it received them. */
  #needOf(writes: readonly RecordWrite[]): Pick<Need, "besides" | "forPreview" | "replaces"> {
    const needs = writes.map(({ record }) => {
      const { following = 0, forPreview, replaces = [record.name] } = isStaged(record.name)
        ? needOf(factsOf(record))
        : {};
      return { following: stampOwner(record.stamp) === this.#parts.id ? 0 : following, forPreview, replaces };
    });
    const besides = needs.reduce((least, { following }) => Math.min(least, following), Infinity);
    const replaces = [...new Set(needs.flatMap(({ replaces }) => replaces))];
    return { besides, replaces, forPreview: needs.every(({ forPreview }) => forPreview) || undefined };
  }

  #writeHalves(batch: readonly RecordWrite[]): readonly WriteOutcome[] {
    if (batch.length === 1) return batch.map(({ record }) => this.refuse(record));
    const middle = batch.length >> 1;
    return [...this.write(batch.slice(0, middle)), ...this.write(batch.slice(middle))];
  }

  /**
   * Refuses a write, unless its record is stored already. A catch-up writes such records again, and counts each refusal
   * as a missing file.
   */
  refuse(record: FileRecord): WriteOutcome {
    const { changes, writer } = this.#parts;
    const isStored = changes.pending?.get(record.name)?.stamp === record.stamp || writer.isStored(record);
    return isStored ? { outcome: "superseded", previous: record } : { outcome: "full" };
  }

  /** Whether the disk has space for the rows of a change. Only a change that brings content drops versions for them. */
  findSpaceFor(records: readonly FileRecord[]): boolean {
    const { eviction, shared, space, writer } = this.#parts;
    if (!shared.admitsChange(records)) return false;
    const bytes = bytesOfRows(records);
    const lacking = () => bytes - (space.bytesLeft ?? Infinity);
    if (!space.isFull && lacking() < 0) return true;
    const bringsContent = records.some((record) => record.size > 0 && writer.bringsContent(record));
    const attempts = bringsContent
      ? eviction.attempts(() => ({ bytes: lacking() }))
      : eviction.attemptsInReserve(() => bytes);
    return attempts.some(() => lacking() < 0);
  }

  /**
   * Writes records of a change that is committed.
   * @throws {StoreFullError} If even the reserve is used up.
   */
  writeDecided(records: readonly FileRecord[]): void {
    const { eviction, space } = this.#parts;
    const action = "write the records of a change";
    const write = () => this.#commit(records.map((record) => ({ record })), { isFull: false, isDecided: true });
    if (space.isFull && space.isExhausted) throw fullError(action);
    if (ifSpace(action, write) !== undefined) return;
    space.releaseReserve();
    if (records.length > fewRecords) {
      for (let at = 0; at < records.length; at += fewRecords) this.writeDecided(records.slice(at, at + fewRecords));
      return;
    }
    // The change is acknowledged. If uploads or other programs have taken its space since, versions have to give way.
    const isWritten = ifSpace(action, write) ??
      eviction.attempts(() => ({ bytes: bytesOfRows(records) })).some(() => ifSpace(action, write));
    if (!isWritten) space.withReserve(action, write);
  }

  /** Writes a batch in one transaction, and notes what that has done. */
  #commit(batch: readonly RecordWrite[], options: WriteOptions): Written {
    const { cleaner, space, trimmer, writer } = this.#parts;
    const written = writer.write(batch, options);
    cleaner.noteWritten(batch, written);
    space.noteTransaction(batch.length * loggedBytesMax);
    this.unsyncedWrites += batch.length;
    if (written.storedBytes > 0) trimmer.noteStored(written.storedBytes);
    return written;
  }
}

/** About how many bytes these records add to the database, without their bodies. */
function bytesOfRows(records: readonly FileRecord[]): number {
  return records.reduce((sum, { name, more = "" }) => sum + rowsBytes + 4 * bytesOfName(name) + 2 * more.length, 0);
}
