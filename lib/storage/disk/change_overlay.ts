/**
 * Compares a store as if all records of its last change had their rows. That is needed only while a full disk has no
 * space for these rows: the other servers have to get the whole change from this one even so.
 */
import { type FileRecord, newerOf } from "../../ring/file_record.ts";
import { bucketOf, type BucketRange, compareName, RecordTotals, sortKeyOf } from "../store_rules.ts";

/** The rows of a store. */
export interface Rows {
  look(name: string): FileRecord | undefined;
  readBucket(bucket: number, range: BucketRange): readonly FileRecord[];
}

/** A record, and its position in its bucket. */
interface Placed {
  readonly record: FileRecord;
  readonly sortKey: number;
}

/** The rows of a store at one moment, and the records that are newer. */
export class ChangeOverlay {
  readonly totals: RecordTotals;
  readonly #rows: Rows;
  readonly #buckets = new Map<number, Placed[]>();

  constructor(
    records: readonly FileRecord[],
    { rows, totals }: { readonly rows: Rows; readonly totals: RecordTotals },
  ) {
    this.#rows = rows;
    this.totals = new RecordTotals(totals);
    for (const record of records) {
      const { name } = record;
      const previous = rows.look(name);
      if (previous !== undefined && newerOf(previous, record) === previous) continue;
      const sortKey = sortKeyOf(name);
      this.totals.add({ name, previous, record, sortKey });
      this.#buckets.getOrInsert(bucketOf(name), []).push({ record, sortKey });
    }
  }

  /** As `RecordTable.readBucket`. */
  readBucket(bucket: number, range: BucketRange): readonly FileRecord[] {
    const start = { record: { name: range.after }, sortKey: range.after === "" ? 0 : sortKeyOf(range.after) };
    const newer = (this.#buckets.get(bucket) ?? []).filter((one) => comparePlaces(one, start) > 0);
    const stored = this.#rows.readBucket(bucket, range).map((record) => ({ record, sortKey: sortKeyOf(record.name) }));
    const byName = new Map([...stored, ...newer].map((one) => [one.record.name, one]));
    return [...byName.values()].sort(comparePlaces).slice(0, range.limit).map(({ record }) => record);
  }
}

function comparePlaces(a: Placed, b: { readonly record: { readonly name: string }; readonly sortKey: number }): number {
  return a.sortKey - b.sortKey || compareName(a.record.name, b.record.name);
}
