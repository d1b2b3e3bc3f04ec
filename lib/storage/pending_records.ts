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
    const choose: Choice = (name, own) => newerOf(own, this.#records.get(name));
    return scanOverlaid(options, { read, names: this.#names.within(options), choose });
  }
}

/** Returns the record of a name that counts; `own` is that of the disk. */
export type Choice = (name: string, own: FileRecord | undefined) => FileRecord | undefined;

/** Lists records as {@linkcode Store.scan}: those that `read` lists, and those of further `names`. */
export function scanOverlaid(
  options: ScanOptions,
  { read, names, choose }: { read: (options: ScanOptions) => FileRecord[]; names: Iterator<string>; choose: Choice },
): FileRecord[] {
  const found: FileRecord[] = [];
  const stored = readPages({ ...options, tombstones: true }, read);
  for (const [name, own] of mergeNames(stored, { names, nameOf: ({ name }) => name })) {
    const record = choose(name, own);
    if (record === undefined || (record.deleted && !options.tombstones)) continue;
    if (found.push(record) === options.limit) break;
  }
  return found;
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

/** Merges items with further names, both in the order of names. Yields each name once, with its item if it has one. */
export function* mergeNames<Item>(
  items: Iterable<Item>,
  { names, nameOf }: { readonly names: Iterator<string>; readonly nameOf: (item: Item) => string },
): Generator<[string, Item | undefined]> {
  let next = names.next();
  for (const item of items) {
    const name = nameOf(item);
    for (; !next.done && compareName(next.value, name) <= 0; next = names.next()) {
      if (next.value !== name) yield [next.value, undefined];
    }
    yield [name, item];
  }
  for (; !next.done; next = names.next()) yield [next.value, undefined];
}
