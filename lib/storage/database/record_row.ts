/**
 * A record as a row of the table `records`: its columns, its checksum, and the queries that read it.
 *
 * SQLite has no checksums of its own, and would return a row with a flipped bit as it is. If that bit is in the stamp,
 * the record could look newer than all others, and replace them on every server.
 */
import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import { assert } from "../../ring/assert.ts";
import type { FileRecord } from "../../ring/file_record.ts";

declare module "node:sqlite" {
  /** Deno has this method, but its types leave it out. */
  interface StatementSync {
    setReturnArrays(enabled: boolean): void;
  }
}

/** The values of {@linkcode columns}. In a damaged row, each may have any type. */
export type RecordRow = readonly SQLOutputValue[];

/**
 * A record and its row. Whether the row holds the body is left out on purpose: that changes when another row is
 * removed, so `RecordTable` looks it up each time.
 */
export interface StoredRecord {
  readonly record: FileRecord;
  readonly id: bigint;
  readonly sortKey: number;
}

/** A row whose checksum is wrong. */
export interface DamagedRow {
  readonly id: bigint;
  /** May be damaged too. */
  readonly name: string;
}

/** The columns of the table, in their order. */
export const columnNames: readonly string[] = [...[
  "id",
  "name",
  "place",
  "stamp",
  "sha256",
  "size",
  "content_type",
  "deleted",
  "modified",
], ...["checksum", "more", "body"]];

/**
 * Selects the hash in capital hexadecimal digits: a text is quicker to return than bytes. Only a blob is not less than
 * the empty one. With `typeof` and `lower`, a row would take a third longer to read.
 */
export const hashColumn = "iif(sha256 >= x'', hex(sha256), NULL)";

/** The columns of a record. */
export const columns = `
  id, name, place, stamp, ${hashColumn}, size, content_type, deleted, modified, checksum,
  CAST(more AS TEXT)`;

/** A query that selects {@linkcode columns}. Its rows are arrays, as objects take three times as long to read. */
export class RecordQuery {
  readonly #statement: StatementSync;

  constructor(database: DatabaseSync, query: string) {
    this.#statement = database.prepare(query);
    this.#statement.setReturnArrays(true);
    // A damaged integer may be too large for a JavaScript number.
    this.#statement.setReadBigInts(true);
  }

  /** Returns the first row, if there is one. */
  get(...values: SQLInputValue[]): RecordRow | undefined {
    const row: unknown = this.#statement.get(...values);
    assert(row === undefined || Array.isArray(row), "a row is an array");
    return row;
  }

  all(...values: SQLInputValue[]): RecordRow[] {
    const rows: unknown[] = this.#statement.all(...values);
    assert(rows.every(Array.isArray), "rows are arrays");
    return rows;
  }
}

/** Decodes the record in a row; `undefined` if there is no row, or its checksum is wrong. */
export function decodeRecord(row: RecordRow | undefined): FileRecord | undefined {
  if (row === undefined) return undefined;
  const [, name, sortKey, stamp, sha256, size, contentType, state, modified, checksum, more] = row;
  if (typeof name !== "string" || typeof stamp !== "string") return undefined;
  if (typeof sha256 !== "string" || typeof size !== "bigint") return undefined;
  if (typeof contentType !== "string") return undefined;
  if (modified !== null && typeof modified !== "bigint") return undefined;
  const record: Writable<FileRecord> = { name, stamp, sha256: sha256.toLowerCase(), size: Number(size), contentType };
  if (modified !== null) record.modified = Number(modified);
  if (state !== 0n) record.deleted = true;
  if (typeof more === "string") record.more = more;
  const isRight = state === BigInt(stateOf(record, Number(sortKey))) &&
    checksum === BigInt(checksumOf(record, Number(sortKey)));
  return isRight ? record : undefined;
}

type Writable<Value> = { -readonly [Key in keyof Value]: Value[Key] };

/** Decodes the record in a row, as {@linkcode decodeRecord} does, and returns it with its id and sort key. */
export function storedOf(row: RecordRow | undefined): StoredRecord | undefined {
  const [record, id] = [decodeRecord(row), row?.[0]];
  if (row === undefined || record === undefined || typeof id !== "bigint") return undefined;
  return { record, id, sortKey: Number(row[2]) };
}

/** The id and the name in a row whose checksum is wrong. */
export function damagedOf([id, name]: RecordRow): DamagedRow {
  assert(typeof id === "bigint", "a row has an id");
  return { id, name: String(name) };
}

/**
 * Reads the first `limit` undamaged records. `read` returns `limit` rows from an offset on. Further rows replace the
 * damaged ones, so a page is shorter than `limit` only if it is the last.
 */
export function readSound<Found = FileRecord>(
  limit: number,
  read: (offset: number) => RecordRow[],
  decode: (row: RecordRow) => Found | undefined,
): Found[] {
  const found: Found[] = [];
  for (let offset = 0;; offset += limit) {
    const rows = read(offset);
    for (const row of rows) {
      const record = decode(row);
      if (record !== undefined && found.push(record) === limit) return found;
    }
    if (rows.length < limit) return found;
  }
}

/** The CRC-32 of all fields of a record, and of its sort key. */
export function checksumOf(record: FileRecord, sortKey: number): number {
  const { name, stamp, sha256, size, contentType, modified, more } = record;
  // If these fields are absent, the checksum is the same as in earlier formats, which did not have them.
  const date = modified === undefined ? "" : `\0${modified}`;
  const rest = more === undefined ? "" : `\0${more}`;
  const state = stateOf(record, sortKey);
  return crc32(`${name}\0${stamp}\0${sha256}\0${size}\0${contentType}\0${state}\0${sortKey}${date}${rest}`);
}

/**
 * The column `deleted`: 1 for a tombstone, 2 for a version of a tombstone, and 0 for a file. Versions have negative
 * sort keys.
 */
function stateOf({ deleted }: FileRecord, sortKey: number): 0 | 1 | 2 {
  if (!deleted) return 0;
  return sortKey < 0 ? 2 : 1;
}

/** The columns of a record after its name and sort key, in the order of the statements. */
export function valuesOf(record: FileRecord, sortKey: number): SQLInputValue[] {
  const { stamp, sha256, size, contentType, modified, more } = record;
  const [hash, state, checksum] = [Uint8Array.fromHex(sha256), stateOf(record, sortKey), checksumOf(record, sortKey)];
  return [stamp, hash, size, contentType, state, modified ?? null, checksum, more ?? null];
}
