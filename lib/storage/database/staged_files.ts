/**
 * Staged files (`stagingFolder`): contents that were uploaded for a change that is not committed yet.
 *
 * Each is stored like a version (`version_rows.ts`). Its sort key states until when it is kept.
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { type FileRecord, stagingFolder } from "../../ring/file_record.ts";
import { keptBody, type RecordChange } from "../store_rules.ts";
import { stagedMs, versionNameOf } from "../versions/version_rules.ts";
import type { RecordTable } from "./record_table.ts";
import { firstSortKey, type StoredVersion, type VersionRows } from "./version_rows.ts";
import { StagedBytes } from "../space/staged_bytes.ts";
import {
  type StagedCursor,
  type StagedPage,
  type StagingArea,
  type StagingNeeds,
  withCommandOf,
} from "../space/staging_needs.ts";

/** The sort key of a staged file that expires at 0 ms. All staged files come before all versions. */
const firstStagedSortKey = 2 * firstSortKey;

/** How many staged files are counted in one step, which takes some milliseconds. */
const countedRows = 1000;

/** Reads and writes the staged files of one store. `VersionTable` drops them. */
export class StagedFiles implements StagingArea {
  readonly needs: StagingNeeds;
  readonly bytes: StagedBytes = new StagedBytes(this);
  readonly #rows: VersionRows;
  readonly #records: RecordTable;
  readonly #page: StatementSync;

  constructor(
    database: DatabaseSync,
    { rows, records, needs }: { rows: VersionRows; records: RecordTable; needs: StagingNeeds },
  ) {
    this.needs = needs;
    this.#rows = rows;
    this.#records = records;
    this.#page = database.prepare(`
      SELECT place, id, lower(hex(sha256)) AS hash, size, content_type, CAST(more AS TEXT) AS more, EXISTS (
        SELECT 1 FROM records WHERE substr(sha256, 1, 6) = substr(staged.sha256, 1, 6) AND deleted = 0
          AND id <> staged.id
      ) AS is_shared
      FROM records AS staged INDEXED BY records_by_place
      WHERE (place, id) > (?1, ?2) AND place < ${firstSortKey} ORDER BY place, id LIMIT ${countedRows}`);
    // A damaged integer may be too large for a JavaScript number.
    this.#page.setReadBigInts(true);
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
    this.#rows.renew(row.id, { record: withCommandOf(record, row.record), sortKey });
    if (isNewBody) this.#records.restoreBody(record.sha256, body);
  }

  /**
   * The bytes of the staged files whose bodies no file or version has. Reads all their rows, and yields between its
   * steps.
   */
  *count(): Generator<void, number> {
    let bytes = 0;
    for (const { files, isLast } of this.pages()) {
      for (const { size, isShared } of files) if (!isShared) bytes += size;
      if (!isLast) yield;
    }
    return bytes;
  }

  *pages(from: StagedCursor = [firstStagedSortKey, 0]): Generator<StagedPage> {
    for (let isLast = false; !isLast;) {
      const rows = this.#page.all(...from);
      const files = rows.map((row) => ({
        name: stagingFolder + row.hash,
        sha256: String(row.hash),
        size: Number(row.size) || 0,
        contentType: String(row.content_type),
        more: String(row.more ?? "{}"),
        isShared: Boolean(row.is_shared),
      }));
      isLast = rows.length < countedRows;
      yield { files, from, isLast };
      const { place: sortKey = null, id = null } = rows.at(-1) ?? {};
      from = [sortKey, id];
    }
  }

  findUnshared(sha256: string): FileRecord | undefined {
    const [staged] = this.withBody(sha256);
    return staged === undefined || this.#rows.isUsed(sha256) ? undefined : staged.record;
  }

  /** Updates the running total after a transaction, which has also `staged` these bodies. */
  noteChanges(changes: readonly RecordChange[], staged: readonly string[]): void {
    for (const body of staged) this.bytes.noteStaged(body);
    for (const body of changes.map(({ record }) => keptBody(record))) if (body) this.bytes.noteUsed(body);
    for (const body of changes.map(({ previous }) => keptBody(previous))) if (body) this.bytes.noteReleased(body);
  }

  /** Keeps a staged file for `stagedMs` from `now` on. */
  renew({ row: { id, record } }: StoredVersion, now: number): void {
    this.#rows.renew(id, { record, sortKey: firstStagedSortKey + now + stagedMs });
  }

  /** Whether a body is staged for a command, a preview or a change that may still use it. */
  isNeeded(sha256: string): boolean {
    const { needs } = this;
    return this.withBody(sha256).some(({ record }) =>
      needs.isInDoubt || needs.isWanted(record) || needs.isClaimed(sha256)
    );
  }

  /** Up to `limit` staged files that were staged before a date, in milliseconds since 1970. */
  expired({ limit, before }: { readonly limit: number; readonly before: number }): StoredVersion[] {
    return this.#rows.between({ from: firstStagedSortKey, to: firstStagedSortKey + before + stagedMs, limit });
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
