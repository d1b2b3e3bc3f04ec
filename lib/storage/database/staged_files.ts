/**
 * Staged files (`stagingFolder`): contents that were uploaded for a change that is not committed yet.
 *
 * Each is stored like a version (`version_rows.ts`). Its sort key states until when it is kept.
 */
import type { DatabaseSync, SQLInputValue, StatementSync } from "node:sqlite";
import { type FileRecord, stagingFolder } from "../../ring/file_record.ts";
import { keptBody } from "../store_rules.ts";
import { stagedMs, versionNameOf } from "../versions/version_rules.ts";
import type { RecordTable } from "./record_table.ts";
import { firstSortKey, type StoredVersion, type VersionRows } from "./version_rows.ts";

/** The sort key of a staged file that expires at 0 ms. All staged files come before all versions. */
const firstStagedSortKey = 2 * firstSortKey;

/** How many staged files are counted in one step, which takes some milliseconds. */
const countedRows = 1000;

/** Reads and writes the staged files of one store. `VersionTable` drops them. */
export class StagedFiles {
  readonly #rows: VersionRows;
  readonly #records: RecordTable;
  readonly #count: StatementSync;

  constructor(
    database: DatabaseSync,
    { rows, records }: { readonly rows: VersionRows; readonly records: RecordTable },
  ) {
    this.#rows = rows;
    this.#records = records;
    this.#count = database.prepare(`
      SELECT place, id, iif(EXISTS (
        SELECT 1 FROM records WHERE substr(sha256, 1, 6) = substr(staged.sha256, 1, 6) AND deleted = 0
          AND id <> staged.id
      ), 0, size) AS bytes
      FROM records AS staged INDEXED BY records_by_place
      WHERE (place, id) > (?1, ?2) AND place < ${firstSortKey} ORDER BY place, id LIMIT ${countedRows}`);
    // A damaged integer may be too large for a JavaScript number.
    this.#count.setReadBigInts(true);
  }

  /** Keeps a staged file for `stagedMs` from `now` on, in milliseconds since 1970. */
  put({ record, body }: { record: FileRecord; body: Uint8Array | undefined }, now: number): void {
    const sortKey = firstStagedSortKey + now + stagedMs;
    const stored = { ...record, name: versionNameOf(record.name) };
    // If no row has this hash, one query replaces the searches for the staged file and for its body.
    const isUnknown = record.name === stagingFolder + record.sha256 &&
      this.#records.findByBody(record.sha256) === undefined;
    const [known] = isUnknown ? [] : this.#rows.of(record.name);
    const isNewBody = body !== undefined &&
      (isUnknown ? keptBody(record) !== undefined : this.#records.offerBody(record, body));
    if (known === undefined) return this.#rows.insert({ record: stored, sortKey }, isNewBody ? body : undefined);
    const { row } = known;
    this.#rows.rename(row.id, { record: row.record, sortKey });
    if (isNewBody) this.#records.restoreBody(record.sha256, body);
  }

  /**
   * The bytes of the staged files whose bodies no file or version has. Reads all their rows, and yields between its
   * steps.
   */
  *count(): Generator<void, number> {
    let bytes = 0;
    for (let after: SQLInputValue[] = [firstStagedSortKey, 0];; yield) {
      const rows = this.#count.all(...after);
      for (const row of rows) bytes += Number(row.bytes) || 0;
      if (rows.length < countedRows) return bytes;
      const { place: sortKey = null, id = null } = rows.at(-1) ?? {};
      after = [sortKey, id];
    }
  }

  /** Up to `limit` staged files that have expired before `time`, in milliseconds since 1970. */
  expired({ limit, time }: { readonly limit: number; readonly time: number }): StoredVersion[] {
    return this.#rows.between({ from: firstStagedSortKey, to: firstStagedSortKey + time, limit });
  }

  /** The staged files with a body. */
  withBody(sha256: string): StoredVersion[] {
    return this.#rows.of(stagingFolder + sha256);
  }
}

/** Whether the sort key `first` is that of a file that was staged after the end of the version with the key `last`. */
export function isStagedAfter(first: number, last: number): boolean {
  return first < firstSortKey && first - firstStagedSortKey - stagedMs > last - firstSortKey;
}
