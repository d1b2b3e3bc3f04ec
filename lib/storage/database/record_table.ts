/**
 * The records of a store on disk and their small bodies: the tables `records` and `dormant`.
 *
 * Each row has a checksum (`record_row.ts`). A damaged row is ignored. It is replaced when its name is written, and
 * removed by the next scrub.
 *
 * If several records have the same small body, only one row stores it. When that record is replaced, the body moves to
 * the row of another one.
 */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import type { DatabaseSync, SQLOutputValue, StatementSync } from "node:sqlite";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { assert } from "../../ring/assert.ts";
import { type FileRecord, inlineBytesMax, pageRecordsMax } from "../../ring/file_record.ts";
import { type Stamp, stampZero } from "../../ring/stamp.ts";
import { isSha256, sha256Of } from "../body.ts";
import {
  columnNames,
  columns,
  damagedOf,
  type DamagedRow,
  decodeRecord,
  readSound,
  RecordQuery,
  storedOf,
  type StoredRecord,
  valuesOf,
} from "./record_row.ts";
import { type BodyQuery, type ScanOptions, type SearchOptions, type SearchPage, StoreDamagedError } from "../store.ts";
import {
  type Amount,
  type BucketRange,
  bucketsBytes,
  dormantMax,
  firstSortKeyOf,
  higherStamp,
  keptBody,
  privateFact,
  RecordTotals,
  sortKeyOf,
} from "../store_rules.ts";
import { prepareAll, type Prepared } from "./statements.ts";

export { checksumOf, type StoredRecord } from "./record_row.ts";

/** A row as `node:sqlite` returns it; `undefined` if the query found none. */
export type Row = Record<string, SQLOutputValue> | undefined;

/** The row of a name, whose record may be damaged. */
export type FoundRow = StoredRecord | DamagedRow;

/**
 * Where a replaced record is kept as a version: in a new row, which takes over the body ("copy"), or in its old row
 * ("row").
 */
export type Kept = "copy" | "row";

/** Rows in the order of their names. */
export interface RecordPage {
  readonly records: readonly StoredRecord[];
  readonly damaged: readonly DamagedRow[];
  readonly isLast: boolean;
}

/** For how many bodies the row is remembered: those of two pages of records. */
const bodyRowsMax = 2 * pageRecordsMax;

/** How many names of damaged rows are remembered. */
const removedMax = 10_000;

/** The largest body that is read together with its record, in bytes. */
const aheadBytesMax = 16 * 1024;

/**
 * Selects the names after ?1 that are not before the prefix ?2, without the names of versions. `max` combines the lower
 * bounds, as SQLite would use only one of several bounds to search the index.
 */
const namesFrom = "name >= max(?1, ?2, char(2)) AND name <> ?1";

/** The end of the names with the prefix ?2: UTF-8 does not have the byte 0xFF. */
const prefixEnd = "?2 || CAST(x'FF' AS TEXT)";

/** How many names one step of a search reads, which takes some milliseconds, and how many files it returns at most. */
const searchedNames = 20_000;
const foundFiles = 1000;

/** How many names it reads if it needs their rows, too, and how many it passes to a filter at once. */
const searchedRows = 2000;

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Selects the records with the body ?1. */
export const withBody = "substr(sha256, 1, 6) = substr(?1, 1, 6) AND sha256 = ?1 AND deleted = 0";

/** Selects the row that holds the body ?1. */
const holder = `FROM records WHERE ${withBody} AND (body IS NULL) = 0`;

/** How many hashes one step of the search for missing bodies reads, which takes some milliseconds. */
const searchedHashes = 1000;

/** Finds the row ?1 only if every index has it under the right key. */
const indexedQuery = (byState: string) => `
  SELECT 1 FROM records INDEXED BY ${byState} AND id = ?1
    AND EXISTS (SELECT 1 FROM records INDEXED BY records_by_name WHERE name = ?2 AND id = ?1)
    AND EXISTS (SELECT 1 FROM records INDEXED BY records_by_place WHERE place = ?3 AND id = ?1)`;

export const insertStatement = `
  INSERT INTO records
    (name, place, stamp, sha256, size, content_type, deleted, modified, checksum, more, body)
  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, CAST(? AS BLOB), ?)`;

const changes = `
  stamp = ?2, sha256 = ?3, size = ?4, content_type = ?5, deleted = ?6, modified = ?7, checksum = ?8,
  more = CAST(?9 AS BLOB)`;

const indexes = ["records_by_name", "records_by_place", "records_by_hash", "deleted_by_stamp"];

/** The statements that read whole records. */
export const queries = {
  find: `SELECT ${columns} FROM records WHERE name = ?`,
  findWithBody: `SELECT ${columns}, iif(size <= ${aheadBytesMax}, body, NULL) FROM records WHERE name = ?`,
  /**
   * The records with the prefix ?2 and after the name ?1. With a plain `LIMIT ?4` SQLite would plan the query again for
   * each limit, which takes ten times as long as the query.
   */
  scan: `
    SELECT ${columns} FROM records INDEXED BY records_by_name
    WHERE ${namesFrom} AND name < ${prefixEnd} AND deleted <= ?3
    ORDER BY name LIMIT ?4 + 0 OFFSET ?5`,
  /**
   * The files with the text ?3 in their names, up to the name ?4 if there is one. SQLite reads the other names from the
   * index, without their rows. If there are texts ?6 and ?7, the facts must have one of them.
   */
  search: `
    SELECT ${columns} FROM records INDEXED BY records_by_name
    WHERE ${namesFrom} AND name <= ifnull(?4, ${prefixEnd})
      AND instr(lower(name), ?3) AND deleted = 0 AND (?6 IS NULL OR instr(more, ?6) OR instr(more, ?7))
    ORDER BY name LIMIT ?5 + 0`,
  /** The first ?2 files whose names are in the JSON array ?1. */
  named: `
    SELECT ${columns} FROM records INDEXED BY records_by_name
    WHERE name IN (SELECT value FROM json_each(?1)) AND deleted = 0 ORDER BY name LIMIT ?2 + 0`,
  /** The records after a sort key and name, and before another sort key. */
  sortKeys: `
    SELECT ${columns} FROM records INDEXED BY records_by_place
    WHERE (place, name) > (?1, ?2) AND place < ?3 ORDER BY place, name LIMIT ?4 + 0 OFFSET ?5`,
  /** The oldest tombstones that may be dropped. */
  tombstones: `
    SELECT ${columns} FROM records
    WHERE deleted = 1 AND stamp <= ? AND instr(ifnull(more, ''), '${privateFact}') = 0
    ORDER BY stamp, name LIMIT ? + 0 OFFSET ?`,
  /**
   * A page of rows, with the names that are in the table. Without the join SQLite would return the names from the index,
   * which hides damage in the table. All versions of a file have the same name, so a page always has all rows of its last
   * name.
   */
  page: `
    SELECT ${columns} FROM (
      SELECT id AS row, name AS indexed FROM records WHERE name > ?1 AND name <= (
        SELECT max(name) FROM (SELECT name FROM records WHERE name > ?1 ORDER BY name LIMIT ?2 + 0)
      )
    ) CROSS JOIN records ON id = row ORDER BY indexed`,
  withBody: `SELECT ${columns} FROM records WHERE ${withBody} ORDER BY place < 0 LIMIT ${pageRecordsMax}`,
  /** The files with the body ?1 and the prefix ?2, without versions. */
  filesWithBody: `
    SELECT ${columns} FROM records INDEXED BY records_by_hash
    WHERE ${withBody} AND name >= max(?2, char(2)) AND name < ${prefixEnd} LIMIT ?3 + 0`,
  sizeByRecord: `SELECT ${columns} FROM records WHERE ${withBody} LIMIT 1`,
};

export const statements = {
  isInRow: "SELECT 1 FROM records WHERE id = ? AND name = ? AND stamp = ?",
  count: `
    SELECT count(*) AS files, coalesce(sum(size), 0) AS bytes FROM records INDEXED BY records_by_name
    WHERE ${namesFrom} AND name < ${prefixEnd} AND deleted = 0`,
  /** The last name that one step of a search reads. */
  lastName: `
    SELECT name FROM records INDEXED BY records_by_name
    WHERE ${namesFrom} AND name < ${prefixEnd}
    ORDER BY name LIMIT 1 OFFSET ?3 - 1`,
  /** The next ?3 names, from the index alone. One text with a line for each is much faster to read than many rows. */
  lines: `
    SELECT CAST(group_concat(name, char(10)) AS BLOB) AS bytes, count(*) AS count FROM (
      SELECT name FROM records INDEXED BY records_by_name
      WHERE ${namesFrom} AND name < ${prefixEnd} ORDER BY name LIMIT ?3 + 0
    )`,
  insert: insertStatement,
  update: `UPDATE records SET ${changes} WHERE id = ?1`,
  updateWithBody: `UPDATE records SET ${changes}, body = ?10 WHERE id = ?1`,
  remove: "DELETE FROM records WHERE name = ?",
  removeRow: "DELETE FROM records WHERE id = ?",
  indexedFile: indexedQuery(
    "records_by_hash WHERE substr(sha256, 1, 6) = ?4 AND (body IS NULL) IN (0, 1) AND deleted = 0",
  ),
  indexedTombstone: indexedQuery("deleted_by_stamp WHERE stamp = ?4 AND deleted = 1"),
  /** A version of a tombstone is in neither of those two indexes (`schema.ts`). */
  indexedTombstoneVersion: indexedQuery("records_by_name WHERE name = ?2"),
  /** The records with the body ?1, the one that holds it first. */
  findByBody: `
    SELECT id, name FROM records WHERE ${withBody} ORDER BY (body IS NULL), id LIMIT 1`,
  /**
   * Reads the beginnings of the next hashes after ?1 from the index. Returns the last one, and those of small bodies that
   * no row holds. It reads a row only if the index has no holder for its hash.
   */
  unheld: `
    WITH hashes AS MATERIALIZED (
      SELECT substr(sha256, 1, 6) AS start, min(body IS NULL) AS unheld, id
      FROM records INDEXED BY records_by_hash WHERE deleted = 0 AND substr(sha256, 1, 6) > ?1
      GROUP BY substr(sha256, 1, 6) ORDER BY substr(sha256, 1, 6) LIMIT ${searchedHashes}
    )
    SELECT (SELECT max(start) FROM hashes) AS last, (
      SELECT group_concat(hex(sha256)) FROM hashes CROSS JOIN records USING (id)
      WHERE unheld AND size BETWEEN 1 AND ${inlineBytesMax}
    ) AS unheld`,
  hasBody: `SELECT 1 ${holder}`,
  bodySize: `SELECT length(body) AS size ${holder}`,
  body: `SELECT body ${holder}`,
  heldBody: `SELECT id = ?2 AS isOwn, iif(id = ?2, body, NULL) AS body ${holder}`,
  bodyOfRow: "SELECT body FROM records WHERE id = ?1",
  bodyIfInRow: "SELECT body FROM records WHERE id = ?1 AND sha256 = ?2",
  holdsBody: "SELECT 1 FROM records WHERE id = ? AND body IS NOT NULL",
  isOnlyHolder: `SELECT min(id = ?2) AS isOnly ${holder}`,
  /**
   * The newest other record with the same body. So if the copies are deleted one after the other, the body moves only
   * once.
   */
  heir: `
    SELECT id FROM records WHERE ${withBody} AND id <> ?2
    ORDER BY (body IS NULL) DESC, id DESC LIMIT 1`,
  moveBody: `
    UPDATE records SET body = (SELECT body FROM records WHERE id = ?1)
    WHERE id = ?2 AND body IS NULL`,
  restoreBody: `
    UPDATE records SET body = ?2 WHERE body IS NULL AND id = (
      SELECT id FROM records WHERE ${withBody} ORDER BY (body IS NULL), id LIMIT 1
    )`,
  mendBody: `UPDATE records SET body = ?2 WHERE id IN (SELECT id ${holder})`,
  removeBody: `UPDATE records SET body = NULL WHERE id IN (SELECT id ${holder})`,
  totals: "SELECT * FROM server",
  saveTotals: `
    UPDATE server SET files = ?, bytes = ?, digest = ?, buckets = ?, highest_stamp = ?,
      version_bytes = ?, versions_from = ?`,
};

/** Reads and writes records. Every write needs a transaction of the caller. */
export class RecordTable {
  readonly #queries: Prepared<typeof queries, RecordQuery>;
  readonly #sql: Prepared<typeof statements>;
  readonly #reindex: readonly StatementSync[];
  /** The rows of records that were read last: their bodies are often read next. */
  readonly #bodyRows = new BoundedMap<string, bigint>(bodyRowsMax);
  /** The names of the last damaged rows that were removed. */
  readonly #removed = new BoundedMap<string, true>(removedMax);
  /** The small file that `look` has found last, until its body is read; with the body if that was read ahead. */
  #looked: { readonly sha256: string; readonly body: unknown } | undefined;
  /** Whether the body of the file before was read, too. Then `look` reads both with one query. */
  #readsAhead = false;

  constructor(database: DatabaseSync) {
    this.#queries = prepareAll(queries, (sql) => new RecordQuery(database, sql));
    this.#sql = prepareAll(statements, (sql) => database.prepare(sql));
    this.#reindex = indexes.map((index) => database.prepare(`REINDEX ${index}`));
    // A damaged integer may be too large for a JavaScript number.
    this.#sql.heir.setReadBigInts(true);
  }

  /** Reads a record. */
  look(name: string): FileRecord | undefined {
    if (this.#looked !== undefined) this.#readsAhead = false;
    const row = (this.#readsAhead ? this.#queries.findWithBody : this.#queries.find).get(name);
    const stored = storedOf(row);
    if (stored === undefined || keptBody(stored.record) === undefined) return stored?.record;
    const body = this.#readsAhead ? row?.at(-1) : undefined;
    this.#looked = { sha256: stored.record.sha256, body };
    if (!(body instanceof Uint8Array)) this.#rememberBodyRow(stored);
    return stored.record;
  }

  /** Finds the row of a name in order to replace its record, which may be damaged. */
  find(name: string): FoundRow | undefined {
    const row = this.#queries.find.get(name);
    return row === undefined ? undefined : storedOf(row) ?? damagedOf(row);
  }

  /** See {@linkcode Store.isDamaged}. */
  isDamaged(name: string): boolean {
    const found = this.find(name);
    return found === undefined ? this.#removed.has(name) : storedIn(found) === undefined;
  }

  /** Whether a record or version is still in its row. */
  has({ id, record }: StoredRecord): boolean {
    return this.#sql.isInRow.get(id, record.name, record.stamp) !== undefined;
  }

  /** See {@linkcode Store.scan}. */
  scan({ prefix = "", after = "", limit, tombstones }: ScanOptions): FileRecord[] {
    assert(Number.isInteger(limit) && limit > 0, `a scan is limited to ${limit} records`);
    const read = (offset: number) => this.#queries.scan.all(after, prefix, tombstones ? 1 : 0, limit, offset);
    return readSound(limit, read, decodeRecord);
  }

  /** See {@linkcode Store.count}. */
  count(prefix: string): Amount {
    const row = this.#sql.count.get("", prefix);
    return { files: integerOf(row, "files"), bytes: integerOf(row, "bytes") };
  }

  /** See {@linkcode Store.filesWithBody}. */
  filesWithBody({ sha256, prefix, limit }: BodyQuery): FileRecord[] {
    const rows = this.#queries.filesWithBody.all(Uint8Array.fromHex(sha256), prefix, limit === Infinity ? -1 : limit);
    return rows.flatMap((row) => storedOf(row)?.record ?? []);
  }

  /** See {@linkcode Store.search}. */
  search(options: SearchOptions): SearchPage {
    const count = Math.min(options.limit ?? foundFiles, foundFiles);
    const { rows, end } = this.#searchRows(options, count);
    const [, lastName] = rows.at(-1) ?? [];
    const last = rows.length === count ? lastName : end;
    return { files: rows.flatMap((row) => decodeRecord(row) ?? []), ...(typeof last === "string" && { next: last }) };
  }

  /** Finds up to `count` rows among the next names. `end` is the last of these names, if more may follow. */
  #searchRows({ text, filter, prefix, after, moreWith }: SearchOptions, count: number) {
    if (filter === undefined) {
      const end = this.#sql.lastName.get(after, prefix, moreWith ? searchedRows : searchedNames)?.name ?? null;
      return { rows: this.#queries.search.all(after, prefix, text, end, count, ...moreWith ?? [null, null]), end };
    }
    const names: string[] = [];
    let end: string | null = after;
    for (let read = 0; end !== null && read < searchedNames / 2 && names.length < count; read += searchedRows) {
      const row: Row = this.#sql.lines.get(end, prefix, searchedRows);
      // Decodes text other than ASCII faster than `node:sqlite` does.
      const lines: string = row?.bytes instanceof Uint8Array ? utf8.decode(row.bytes) : "";
      names.push(...filter(lines));
      end = row?.count === searchedRows ? lines.slice(lines.lastIndexOf("\n") + 1) : null;
    }
    return { rows: this.#queries.named.all(JSON.stringify(names), count), end };
  }

  /** Reads records of a bucket in the order of their sort keys. */
  readBucket(bucket: number, { after, limit }: BucketRange): FileRecord[] {
    // No name is empty, so an empty name comes before all names at the first sort key.
    const from = after === "" ? firstSortKeyOf(bucket) : sortKeyOf(after);
    const end = firstSortKeyOf(bucket + 1);
    const read = (offset: number) => this.#queries.sortKeys.all(from, after, end, limit, offset);
    return readSound(limit, read, (row) => {
      const stored = storedOf(row);
      if (stored !== undefined) this.#rememberBodyRow(stored);
      return stored?.record;
    });
  }

  /** Reads the oldest tombstones whose stamps are not above `upTo`. */
  tombstones({ upTo, limit }: { upTo: Stamp; limit: number }): StoredRecord[] {
    return readSound(limit, (offset) => this.#queries.tombstones.all(upTo, limit, offset), storedOf);
  }

  /** Reads the `limit` rows after a name, damaged rows too. */
  page(after: string, limit: number): RecordPage {
    const records: StoredRecord[] = [];
    const damaged: DamagedRow[] = [];
    const rows = this.#queries.page.all(after, limit);
    for (const row of rows) {
      const stored = storedOf(row);
      if (stored !== undefined) records.push(stored);
      else damaged.push(damagedOf(row));
    }
    return { records, damaged, isLast: rows.length < limit };
  }

  /**
   * Stores a record instead of the one that {@linkcode find} has found. Its small body is stored too, unless
   * another record holds the same. Returns the sort key of the record.
   */
  put(record: FileRecord, { found, body, kept }: {
    readonly found: FoundRow | undefined;
    readonly body?: Uint8Array | undefined;
    /** How the previous record became a version, if it did. */
    readonly kept?: Kept | undefined;
  }): number {
    const { name, sha256 } = record;
    this.forgetLooked();
    const previous = storedIn(found);
    const sortKey = previous?.sortKey ?? sortKeyOf(name);
    const isSameBody = previous?.record.sha256 === sha256;
    if (previous !== undefined && !isSameBody && kept === undefined) this.passBodyOn(previous);
    const isNewBody = body !== undefined && this.offerBody(record, body);
    const stored = isNewBody ? body : null;
    if (previous === undefined) {
      this.#sql.insert.run(name, sortKey, ...valuesOf(record, sortKey), stored);
      // The damaged row is removed only now, as it may hold the body of this record.
      if (found !== undefined) this.removeDamaged([{ id: found.id, name }]);
    } else if (kept === "row") {
      this.#sql.insert.run(name, sortKey, ...valuesOf(record, sortKey), stored);
    } else if (isSameBody && !isNewBody) {
      this.#sql.update.run(previous.id, ...valuesOf(record, sortKey));
    } else {
      this.#sql.updateWithBody.run(previous.id, ...valuesOf(record, sortKey), stored);
    }
    return sortKey;
  }

  /** Removes a tombstone. */
  remove({ name }: FileRecord): void {
    this.#sql.remove.run(name);
  }

  /**
   * Removes damaged rows, but keeps their bodies if other records need them. The indexes are rebuilt first: they
   * may have the values that a row had before the damage, and SQLite reports such a database as corrupt.
   */
  removeDamaged(damaged: readonly DamagedRow[]): void {
    if (damaged.length === 0) return;
    this.reindex();
    for (const { id, name } of damaged) {
      this.#removed.set(name, true);
      const body = this.#sql.bodyOfRow.get(id)?.body;
      this.#sql.removeRow.run(id);
      if (body instanceof Uint8Array) this.restoreBody(sha256Of(body), body);
    }
  }

  /** Rebuilds the indexes from the table. */
  reindex(): void {
    for (const index of this.#reindex) index.run();
  }

  /** Whether all indexes have a record. */
  isIndexed({ id, sortKey, record: { name, stamp, sha256, deleted } }: StoredRecord): boolean {
    if (deleted && sortKey < 0) return this.#sql.indexedTombstoneVersion.get(id, name, sortKey) !== undefined;
    const found = deleted
      ? this.#sql.indexedTombstone.get(id, name, sortKey, stamp)
      : this.#sql.indexedFile.get(id, name, sortKey, Uint8Array.fromHex(sha256.slice(0, 12)));
    return found !== undefined;
  }

  /**
   * Returns the name of a record with this body, large or small. If a row holds the body, returns the name of that
   * record.
   */
  findByBody(sha256: string): string | undefined {
    const name = this.#sql.findByBody.get(Uint8Array.fromHex(sha256))?.name;
    return typeof name === "string" ? name : undefined;
  }

  /** Returns up to a page of the rows that refer to a body: files first, then versions. */
  withBody(sha256: string): StoredRecord[] {
    return this.#queries.withBody.all(Uint8Array.fromHex(sha256)).flatMap((row) => storedOf(row) ?? []);
  }

  /** The size that the records with a body state; `undefined` if there is none, or it is damaged. */
  statedSizeOf(sha256: string): number | undefined {
    return storedOf(this.#queries.sizeByRecord.get(Uint8Array.fromHex(sha256)))?.record.size;
  }

  /** One step of a search for the hashes of small bodies that rows refer to, and that no row holds. */
  findUnheld(after: string): { readonly hashes: readonly string[]; readonly next?: string } {
    const { last, unheld } = this.#sql.unheld.get(Uint8Array.fromHex(after)) ?? {};
    const hashes = typeof unheld === "string" ? unheld.toLowerCase().split(",") : [];
    return { hashes: hashes.filter(isSha256), ...(last instanceof Uint8Array && { next: last.toHex() }) };
  }

  /** Whether the table has a small body. */
  hasBody(sha256: string): boolean {
    return isSha256(sha256) && this.#sql.hasBody.get(Uint8Array.fromHex(sha256)) !== undefined;
  }

  /**
   * Returns whether the small body that comes with a record is new, so that its row has to hold it. If another row
   * holds it, and that copy is damaged, replaces the copy: the record is about to be acknowledged.
   */
  offerBody(record: FileRecord, body: Uint8Array): boolean {
    const { sha256 } = record;
    if (keptBody(record) === undefined) return false;
    if (!this.hasBody(sha256)) return true;
    const stored = this.readBody(sha256);
    if (stored !== undefined && Buffer.compare(stored, body) !== 0 && sha256Of(body) === sha256) {
      this.#sql.mendBody.run(Uint8Array.fromHex(sha256), body);
    }
    return false;
  }

  /** Whether this row holds its small body undamaged, or another row holds it: the scrub checks it with that row. */
  isBodyHeld({ id, record: { sha256 } }: StoredRecord): boolean {
    const { isOwn, body } = this.#sql.heldBody.get(Uint8Array.fromHex(sha256), id) ?? {};
    return isOwn === 0 || (body instanceof Uint8Array && sha256Of(body) === sha256);
  }

  /** Returns the size of a small body in bytes. */
  bodySize(sha256: string): number | undefined {
    const size = this.#sql.bodySize.get(Uint8Array.fromHex(sha256))?.size;
    return typeof size === "number" ? size : undefined;
  }

  /** Reads a small body. */
  readBody(sha256: string): Uint8Array | undefined {
    const looked = this.#looked;
    if (looked?.sha256 === sha256) {
      this.#looked = undefined;
      this.#readsAhead = true;
      if (looked.body instanceof Uint8Array) return looked.body;
    }
    if (!isSha256(sha256)) return undefined;
    const hash = Uint8Array.fromHex(sha256);
    const row = this.#bodyRows.get(sha256);
    const remembered = row === undefined ? undefined : this.#sql.bodyIfInRow.get(row, hash)?.body;
    if (remembered instanceof Uint8Array) return remembered;
    const body = this.#sql.body.get(hash)?.body;
    return body instanceof Uint8Array ? body : undefined;
  }

  /** Stores a small body that a record refers to and that no record holds. */
  restoreBody(sha256: string, bytes: Uint8Array): void {
    this.#sql.restoreBody.run(Uint8Array.fromHex(sha256), bytes);
  }

  /** Removes a small body, but not the records that refer to it. */
  removeBody(sha256: string): void {
    this.forgetLooked();
    this.#sql.removeBody.run(Uint8Array.fromHex(sha256));
  }

  /** Reads the totals of all records from the table `server`. A damaged digest is 0 until the next scrub. */
  totals(): RecordTotals {
    const row = this.#sql.totals.get();
    const digest = textOf(row, "digest");
    const buckets = row?.buckets;
    const hasBuckets = buckets instanceof Uint8Array && buckets.length === bucketsBytes;
    return new RecordTotals({
      files: integerOf(row, "files"),
      bytes: integerOf(row, "bytes"),
      digest: /^[0-9a-f]{64}$/.test(digest) ? BigInt(`0x${digest}`) : 0n,
      ...(hasBuckets ? { buckets } : {}),
      highestStamp: textOf(row, "highest_stamp"),
      versionBytes: integerOf(row, "version_bytes"),
      versionsFrom: integerOf(row, "versions_from"),
    });
  }

  /** Stores the totals of all records. */
  saveTotals(totals: RecordTotals): void {
    const { files, bytes, buckets, highestStamp, summary, versionBytes, versionsFrom } = totals;
    this.#sql.saveTotals.run(...[files, bytes, summary.digest, buckets, highestStamp, versionBytes, versionsFrom]);
  }

  /** Whether a row holds its body now. */
  holdsBody({ id }: StoredRecord): boolean {
    return this.#sql.holdsBody.get(id) !== undefined;
  }

  /**
   * Prepares a row for being removed or overwritten. If no other row holds its body, copies the body to the row of
   * another record with the same hash, if there is one.
   */
  passBodyOn({ id, record }: StoredRecord): void {
    const hash = Uint8Array.fromHex(record.sha256);
    if (this.#sql.isOnlyHolder.get(hash, id)?.isOnly !== 1) return;
    const heir = this.#sql.heir.get(hash, id)?.id;
    if (heir !== undefined) this.#sql.moveBody.run(id, heir);
  }

  /** Drops the body that was read ahead: a write may remove it, and a check has to read the disk. */
  forgetLooked(): void {
    this.#looked = undefined;
    this.#readsAhead = false;
  }

  #rememberBodyRow({ id, record }: StoredRecord): void {
    if (keptBody(record) === undefined) return;
    this.#bodyRows.set(record.sha256, id);
  }
}

/** A name in the table `dormant` is the beginning of its SHA-256. */
const dormantNameBytes = 8;

/** 6 bytes of milliseconds, 2 of the counter, 16 of the server's id. */
const stampBytes = 24;

/** The stamps of dropped tombstones ({@linkcode dormantMax}). Every write needs a transaction of the caller. */
export class DormantTable {
  readonly #get: StatementSync;
  readonly #put: StatementSync;
  readonly #evict: StatementSync;
  readonly #max: number;
  #count: number;
  /** The highest stamp in the table. A record with a higher one needs no lookup, so new files cost nothing. */
  #highest: Stamp;

  /** `max` is how many tombstones are remembered; only tests set it. */
  constructor(database: DatabaseSync, max = dormantMax) {
    this.#max = max;
    this.#get = database.prepare("SELECT stamp FROM dormant WHERE name = ?");
    this.#put = database.prepare("INSERT OR REPLACE INTO dormant VALUES (?, ?)");
    // Evicts a neighbour of the new row, which is mostly on the same page.
    this.#evict = database.prepare(`
      DELETE FROM dormant WHERE name = coalesce(
        (SELECT min(name) FROM dormant WHERE name > ?),
        (SELECT max(name) FROM dormant WHERE name < ?)
      )`);
    const row = database.prepare("SELECT count(*) AS count, max(stamp) AS highest FROM dormant").get();
    this.#count = Number(row?.count);
    this.#highest = stampOf(row?.highest) ?? stampZero;
  }

  /** Finds the stamp of a dropped tombstone, if it may be higher than that of the record. */
  find({ name, stamp }: Pick<FileRecord, "name" | "stamp">): Stamp | undefined {
    return stamp > this.#highest ? undefined : stampOf(this.#get.get(dormantKeyOf(name))?.stamp);
  }

  /** Remembers a tombstone that is dropped. */
  add({ name, stamp }: FileRecord): void {
    this.#add(dormantKeyOf(name), Uint8Array.fromHex(stamp.replaceAll("-", "")));
  }

  /** Adds a row that was read from a damaged database. Returns whether it is a row of this table. */
  addRow([key, stamp, ...rest]: readonly unknown[]): boolean {
    if (!(key instanceof Uint8Array) || !(stamp instanceof Uint8Array)) return false;
    if (key.length !== dormantNameBytes || stamp.length !== stampBytes) return false;
    if (rest.length > 0) return false;
    this.#add(key, stamp);
    return true;
  }

  #add(key: Uint8Array, stamp: Uint8Array): void {
    const isNew = this.#get.get(key) === undefined;
    if (isNew && this.#count >= this.#max) this.#count -= Number(this.#evict.run(key, key).changes);
    if (isNew) this.#count++;
    this.#put.run(key, stamp);
    this.#highest = higherStamp(this.#highest, stampOf(stamp) ?? stampZero);
  }
}

function dormantKeyOf(name: string): Uint8Array {
  return Uint8Array.fromHex(hash("sha256", name, "hex").slice(0, 2 * dormantNameBytes));
}

function stampOf(bytes: unknown): Stamp | undefined {
  if (!(bytes instanceof Uint8Array)) return undefined;
  return bytes.toHex().replace(/^(.{12})(.{4})/, "$1-$2-");
}

/** Decodes the record in a row with named columns; `undefined` if there is no row, or its checksum is wrong. */
export function recordOf(row: Row): FileRecord | undefined {
  const sha256 = row?.sha256 instanceof Uint8Array ? row.sha256.toHex() : null;
  return decodeRecord(columnNames.map((name) => name === "sha256" ? sha256 : row?.[name] ?? null));
}

/** Returns the record in a row, or `undefined` if it is damaged. */
export function storedIn(found: FoundRow | undefined): StoredRecord | undefined {
  return found !== undefined && "record" in found ? found : undefined;
}

/** @throws {StoreDamagedError} If there is no text in the column. */
export function textOf(row: Row, column: string): string {
  const value = row?.[column];
  if (typeof value === "string") return value;
  throw new StoreDamagedError(`The database is damaged: it has no text in the column "${column}"`);
}

/** @throws {StoreDamagedError} If there is no integer in the column. */
export function integerOf(row: Row, column: string): number {
  const value = row?.[column];
  if (typeof value === "number") return value;
  throw new StoreDamagedError(`The database is damaged: it has no number in the column "${column}"`);
}
