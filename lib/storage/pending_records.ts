/**
 * The records of a change that is committed, but whose rows are not in the database yet.
 *
 * Writing thousands of rows takes some tenths of a second, and the server must answer requests meanwhile. So a store
 * commits a change in one small transaction, keeps its records here, and writes the rows in small steps.
 */
import { type FileRecord, newerOf } from "../ring/file_record.ts";
import { forEachInTurns } from "../runtime/turn.ts";
import { SortedNames } from "./sorted_list.ts";
import type { ScanOptions } from "./store.ts";
import { compareName } from "./store_rules.ts";

/** The most records that are read at a time. */
const pageRecordsMax = 1000;

/** Records by name. To add 100,000 takes some tenths of a second, so a server adds them in several turns. */
export class PendingRecords {
  readonly #records = new Map<string, FileRecord>();
  readonly #names = new SortedNames();
  /** The hashes of the bodies of all records, also of those that were removed. */
  readonly bodies = new Set<string>();

  constructor(records: readonly FileRecord[] = []) {
    for (const record of records) this.add(record);
  }

  /** Collects many records, and lets other work run meanwhile. */
  static async from(records: Iterable<FileRecord>): Promise<PendingRecords> {
    const pending = new PendingRecords();
    await forEachInTurns(records, (record) => pending.add(record));
    return pending;
  }

  /** Adds a record before any are listed or removed. */
  add(record: FileRecord): void {
    if (!this.#records.has(record.name)) this.#names.add(record.name);
    this.#records.set(record.name, record);
    this.bodies.add(record.sha256);
  }

  get size(): number {
    return this.#records.size;
  }

  /** The bytes of all files. */
  get bytes(): number {
    return this.#records.values().reduce((sum, { size }) => sum + size, 0);
  }

  get(name: string): FileRecord | undefined {
    return this.#records.get(name);
  }

  /** The next records to write to the database. */
  first(limit: number): FileRecord[] {
    return [...this.#records.values().take(limit)];
  }

  /** Removes records that were written to the database. */
  remove(records: readonly FileRecord[]): void {
    for (const { name } of records) if (this.#records.delete(name)) this.#names.remove(name);
  }

  /** Lists records as {@linkcode Store.scan}; `read` lists the records in the database. */
  scan(options: ScanOptions, read: (options: ScanOptions) => FileRecord[]): FileRecord[] {
    const { limit, tombstones } = options;
    const found: FileRecord[] = [];
    const placed = readPages({ ...options, tombstones: true }, read);
    const pending = this.#names.within(options).map((name) => this.#records.get(name)).filter((one) =>
      one !== undefined
    );
    for (const record of mergeNewest(placed, pending)) {
      if (record.deleted && !tombstones) continue;
      if (found.push(record) === limit) break;
    }
    return found;
  }
}

/** Reads all pages of a list. */
export function* readPages(options: ScanOptions, read: (options: ScanOptions) => FileRecord[]): Generator<FileRecord> {
  for (let { after = "", limit } = options;;) {
    const page = read({ ...options, after, limit });
    yield* page;
    if (page.length < limit) return;
    after = page.at(-1)?.name ?? after;
    // Reads more at a time, as the change may delete thousands of successive files.
    limit = Math.max(limit, Math.min(4 * limit, pageRecordsMax));
  }
}

/** Merges two lists in the order of their names. If both have a record with the same name, keeps only the newer one. */
function* mergeNewest(a: Iterator<FileRecord, void>, b: Iterator<FileRecord, void>): Generator<FileRecord> {
  let [left, right] = [a.next(), b.next()];
  while (!left.done || !right.done) {
    const order = left.done ? 1 : right.done ? -1 : compareName(left.value.name, right.value.name);
    const [first, second] = [order <= 0 && left.value, order >= 0 && right.value];
    const newest = newerOf(first || undefined, second || undefined);
    if (newest !== undefined) yield newest;
    if (order <= 0) left = a.next();
    if (order >= 0) right = b.next();
  }
}
