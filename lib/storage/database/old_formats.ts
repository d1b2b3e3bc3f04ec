/**
 * Converts the database of a store to format 7 (`lib/storage/database/schema.ts`). Format 6 only lacks some columns and
 * the log. The records of format 4, which the first release (298c1a5) wrote, are moved while the server is running.
 *
 * Format 4 has a separate table for small bodies. Moving a million of them takes some minutes, which is too long for a
 * start. So the old tables are only renamed when the store is opened:
 *
 * 1. `ConvertedRecords` reads a record from the old tables if it is not in the new one yet.
 * 2. A record is moved when it is written to, and all others in the background.
 * 3. Each record is moved in one transaction. So a crash leaves it in exactly one table.
 */
import type { DatabaseSync } from "node:sqlite";
import type { FileRecord } from "../../ring/file_record.ts";
import { systemClock } from "../../runtime/clock.ts";
import { isSha256 } from "../body.ts";
import { ifSpace } from "../system/disk_error.ts";
import { decodeRecord, hashColumn, readSound, RecordQuery } from "./record_row.ts";
import { type FoundRow, RecordTable, storedIn } from "./record_table.ts";
import { type ScanOptions, StoreDamagedError } from "../store.ts";
import { type BucketRange, compareName, keptBody, sortKeyOf } from "../store_rules.ts";
import { Transactions } from "./write_ahead_log.ts";
import { hasTable, prepareAll, type Prepared } from "./statements.ts";

/** How many records are moved in one transaction, which takes some milliseconds. */
const stepRecords = 64;

/** The columns of a `RecordRow`. Records of format 4 had no ids, dates or `more`. */
const columns = `NULL, name, place, stamp, ${hashColumn}, size, content_type, deleted, NULL, checksum, NULL`;

/** The older formats that were released. */
export const oldFormats: readonly number[] = [4, 6];

/** The statements that create the parts of format 7. */
export interface NewParts {
  readonly dormantTable: string;
  readonly recordsTable: string;
  readonly logTable: string;
  /** Columns of the table `server`. */
  readonly versionColumns: readonly string[];
}

/** Changes one of the {@linkcode oldFormats} to 7, in one transaction. */
export function convertTables(database: DatabaseSync, { format, ...parts }: NewParts & { format: number }): void {
  // It becomes durable when the log is opened.
  new Transactions(database).run(() => {
    if (format === 4) {
      database.prepare(parts.dormantTable).run();
      renameOldTables(database);
      database.exec(parts.recordsTable);
    }
    for (const column of parts.versionColumns) database.prepare(`ALTER TABLE server ADD COLUMN ${column}`).run();
    database.prepare("UPDATE server SET versions_from = ?").run(Date.now());
    database.prepare(parts.logTable).run();
    database.prepare("PRAGMA user_version = 7").run();
  });
}

function renameOldTables(database: DatabaseSync): void {
  for (const table of ["records", "bodies"]) {
    database.prepare(`ALTER TABLE ${table} RENAME TO former_${table}`).run();
  }
  // The checksum of an old record includes its bucket, where that of a new one includes its sort key.
  database.prepare("ALTER TABLE former_records RENAME COLUMN bucket TO place").run();
}

/** Whether a database has records of format 4. */
export function hasOldTables(database: DatabaseSync): boolean {
  return hasTable(database, "former_records");
}

/** The store that is converted. */
export interface ConversionOptions {
  readonly transactions: Transactions;
  /** Whether the disk is full. */
  readonly isFull: () => boolean;
  /** Called after each transaction. */
  readonly onTransaction: () => void;
  /** Stops the conversion. The next start continues it. */
  readonly closed: AbortSignal;
}

/** The records of a store that is being converted, in the new table and in the old ones. */
export class ConvertedRecords extends RecordTable {
  /** Whether all records have been moved. */
  isDone = false;
  readonly #database: DatabaseSync;
  readonly #old: OldRecords;
  #running: Promise<void> | undefined;

  constructor(database: DatabaseSync) {
    super(database);
    this.#database = database;
    this.#old = new OldRecords(database);
  }

  /**
   * Moves all records, unless the store is closed or the disk is full. Pauses between the transactions leave at least
   * half of the time to other work.
   * @throws {StoreFailedError} If the disk fails.
   */
  convert(options: ConversionOptions): Promise<void> {
    return this.#running ??= this.#convert(options).finally(() => this.#running = undefined);
  }

  override look(name: string): FileRecord | undefined {
    const record = super.look(name);
    return record !== undefined || this.isDone ? record : this.#old.look(name);
  }

  /** Moves the record to the new table if necessary, as it is about to be replaced. */
  override find(name: string): FoundRow | undefined {
    const found = super.find(name);
    const isMoved = storedIn(found) !== undefined || this.isDone;
    if (isMoved || this.#old.look(name) === undefined) return found;
    this.#move(name);
    return super.find(name);
  }

  override scan(options: ScanOptions): FileRecord[] {
    const found = super.scan(options);
    if (this.isDone) return found;
    return [...found, ...this.#old.scan(options)].sort((a, b) => compareName(a.name, b.name)).slice(0, options.limit);
  }

  override readBucket(bucket: number, range: BucketRange): FileRecord[] {
    const found = super.readBucket(bucket, range);
    if (this.isDone) return found;
    return [...found, ...this.#old.readBucket(bucket, range)].map((record) => ({
      record,
      name: record.name,
      sortKey: sortKeyOf(record.name),
    })).sort(compareSorted).slice(0, range.limit).map(({ record }) => record);
  }

  override findByBody(sha256: string): string | undefined {
    const name = super.findByBody(sha256);
    return name !== undefined || this.isDone ? name : this.#old.findByBody(sha256);
  }

  override hasBody(sha256: string): boolean {
    return super.hasBody(sha256) || (!this.isDone && this.#old.readBody(sha256) !== undefined);
  }

  override bodySize(sha256: string): number | undefined {
    const size = super.bodySize(sha256);
    return size !== undefined || this.isDone ? size : this.#old.readBody(sha256)?.length;
  }

  override readBody(sha256: string): Uint8Array | undefined {
    const body = super.readBody(sha256);
    return body !== undefined || this.isDone ? body : this.#old.readBody(sha256);
  }

  async #convert(options: ConversionOptions): Promise<void> {
    while (!options.closed.aborted && !this.isDone) {
      const startedAt = performance.now();
      if (options.isFull() || !this.#moveSome(options.transactions)) return;
      options.onTransaction();
      await systemClock.sleep(performance.now() - startedAt, options.closed);
    }
  }

  /** Moves some records. Returns whether there was space on the disk. */
  #moveSome(transactions: Transactions): boolean {
    const moved = ifSpace("convert the records", () =>
      transactions.commit(() => {
        const names = this.#old.firstNames(stepRecords);
        for (const name of names) this.#move(name);
        if (names.length === 0) this.#dropOldTables();
        return names.length;
      }));
    if (moved === 0) this.isDone = true;
    return moved !== undefined;
  }

  #move(name: string): void {
    const taken = this.#old.take(name);
    if (taken === undefined) return;
    this.put(taken.record, { found: super.find(name), body: taken.body });
  }

  /** Drops the old tables. Some of their bodies belonged to damaged records: restores those that other records need. */
  #dropOldTables(): void {
    for (const { sha256, bytes } of this.#old.bodies()) this.restoreBody(sha256, bytes);
    for (const table of ["records", "bodies"]) {
      this.#database.prepare(`DROP TABLE former_${table}`).run();
    }
  }
}

const queries = {
  look: `SELECT ${columns} FROM former_records WHERE name = ?`,
  // Like `queries.scan` in `record_table.ts`.
  scan: `
    SELECT ${columns} FROM former_records
    WHERE name >= max(?1, ?2) AND name < ?2 || CAST(x'FF' AS TEXT) AND name <> ?1
      AND deleted <= ?3
    ORDER BY name LIMIT ?4 + 0 OFFSET ?5`,
};

const statements = {
  first: "SELECT name FROM former_records ORDER BY name LIMIT ?",
  bucket: "SELECT name FROM former_records INDEXED BY records_by_bucket WHERE place = ?",
  remove: "DELETE FROM former_records WHERE name = ?",
  findByBody: "SELECT name FROM former_records WHERE sha256 = ? AND deleted = 0 LIMIT 1",
  body: "SELECT bytes FROM former_bodies WHERE sha256 = ?",
  nextBody: "SELECT rowid AS id, sha256, bytes FROM former_bodies WHERE rowid > ? ORDER BY rowid LIMIT 1",
  removeBody: "DELETE FROM former_bodies WHERE sha256 = ?",
};

/** The records and small bodies that have not been moved yet. */
class OldRecords {
  readonly #queries: Prepared<typeof queries, RecordQuery>;
  readonly #sql: Prepared<typeof statements>;
  /** The names in the bucket that was read last, sorted. Some may have been moved since. */
  #sorted: { readonly bucket: number; readonly names: readonly SortedName[] } | undefined;

  constructor(database: DatabaseSync) {
    this.#queries = prepareAll(queries, (sql) => new RecordQuery(database, sql));
    this.#sql = prepareAll(statements, (sql) => database.prepare(sql));
  }

  look(name: string): FileRecord | undefined {
    return decodeRecord(this.#queries.look.get(name));
  }

  scan({ prefix = "", after = "", limit, tombstones }: ScanOptions): FileRecord[] {
    const read = (offset: number) => this.#queries.scan.all(after, prefix, tombstones ? 1 : 0, limit, offset);
    return readSound(limit, read, decodeRecord);
  }

  /** Reads records of a bucket in the order of their sort keys. */
  readBucket(bucket: number, { after, limit }: BucketRange): FileRecord[] {
    if (this.#sorted?.bucket !== bucket) {
      const names = this.#sql.bucket.all(bucket).map(({ name }) => ({
        name: String(name),
        sortKey: sortKeyOf(String(name)),
      }))
        .sort(compareSorted);
      this.#sorted = { bucket, names };
    }
    const start = { name: after, sortKey: after === "" ? -1 : sortKeyOf(after) };
    const found: FileRecord[] = [];
    for (const entry of this.#sorted.names) {
      const record = compareSorted(entry, start) > 0 ? this.look(entry.name) : undefined;
      if (record !== undefined && found.push(record) === limit) break;
    }
    return found;
  }

  findByBody(sha256: string): string | undefined {
    const name = this.#sql.findByBody.get(Uint8Array.fromHex(sha256))?.name;
    return typeof name === "string" ? name : undefined;
  }

  readBody(sha256: string): Uint8Array | undefined {
    if (!isSha256(sha256)) return undefined;
    const bytes = this.#sql.body.get(Uint8Array.fromHex(sha256))?.bytes;
    return bytes instanceof Uint8Array ? bytes : undefined;
  }

  firstNames(limit: number): string[] {
    return this.#sql.first.all(limit).map(({ name }) => String(name));
  }

  /**
   * Removes a record and returns it, with its small body if no other old record needs it. A damaged record is
   * only removed.
   * @throws {StoreDamagedError} If its row cannot be found by its name.
   */
  take(name: string): { readonly record: FileRecord; readonly body?: Uint8Array } | undefined {
    const record = this.look(name);
    if (Number(this.#sql.remove.run(name).changes) === 0) {
      throw new StoreDamagedError(
        `The database is damaged: the record ${JSON.stringify(name)} cannot be found by its name`,
      );
    }
    const sha256 = keptBody(record);
    if (record === undefined) return undefined;
    if (sha256 === undefined || this.findByBody(sha256) !== undefined) return { record };
    const body = this.readBody(sha256);
    if (body === undefined) return { record };
    this.#sql.removeBody.run(Uint8Array.fromHex(sha256));
    return { record, body };
  }

  /** Lists the remaining bodies. */
  *bodies(): Generator<{ readonly sha256: string; readonly bytes: Uint8Array }> {
    for (let last = 0;;) {
      const { id, sha256, bytes } = this.#sql.nextBody.get(last) ?? {};
      if (typeof id !== "number") return;
      last = id;
      const isBody = sha256 instanceof Uint8Array && bytes instanceof Uint8Array;
      if (isBody) yield { sha256: sha256.toHex(), bytes };
    }
  }
}

/** A name, and its sort key among all names when two stores are compared. */
interface SortedName {
  readonly name: string;
  readonly sortKey: number;
}

function compareSorted(a: SortedName, b: SortedName): number {
  return a.sortKey - b.sortKey || compareName(a.name, b.name);
}
