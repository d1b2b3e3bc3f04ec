/**
 * The versions of a store on disk, by the rules in `version_rules.ts`.
 *
 * A version is a row of the table `records`. So it shares small bodies with all other rows, and a large body is kept
 * for it as for any record.
 *
 * - Its name has a prefix that sorts it before all files (`versionNameOf`). So no list of files reads it.
 * - Its sort key is its end, as a negative number. So the index of sort keys has versions in the order of their ends, before
 *   all records.
 *
 * A new record usually takes the row of the record that it replaces, and the version gets a new row: so the indexes of
 * names and sort keys need no change for the new record. If the old row has a body above `copiedBytesMax`, the version
 * keeps the row instead, which saves copying the body.
 *
 * A staged file (`stagingFolder`) is stored as a version, too. Its sort key states until when it is kept.
 *
 * The log (`log_table.ts`) has an entry for each record and version.
 */
import type { DatabaseSync, SQLInputValue, StatementSync } from "node:sqlite";
import { piecedBytesMin } from "../../protocol/pieces.ts";
import { type FileRecord, purgedFolder, stagingFolder } from "../../ring/file_record.ts";
import { stampLast } from "../../ring/stamp.ts";
import type { BodyFiles } from "../differences/body_files.ts";
import { ExpiryClock, type JumpFile } from "../versions/expiry_clock.ts";
import { GapTable } from "./gap_table.ts";
import { type LogEntry, LogTable } from "./log_table.ts";
import {
  checksumOf,
  columns,
  readSound,
  RecordQuery,
  type RecordRow,
  storedOf,
  type StoredRecord,
  valuesOf,
} from "./record_row.ts";
import { insertStatement, type Kept, type RecordTable, withBody } from "./record_table.ts";
import type { Removal, RemovalReason } from "../versions/removals.ts";
import type { EndedVersion, HistoryOptions, LogPage, VersionsOptions } from "../store.ts";
import { compareName, keptBody, type RecordChange, type RecordTotals } from "../store_rules.ts";
import type { BodyUse, Droppable, KeptVersions } from "../versions/version_choice.ts";
import { Gaps, MissingVersions } from "../versions/version_gaps.ts";
import {
  compareStamps,
  fileNameOf,
  formatEndCursor,
  formatLogCursor,
  hasVersions,
  isStaged,
  keepMsDefault,
  type LogSize,
  purgedBefore,
  readEndCursor,
  receivedAt,
  stagedMs,
  surplusOf,
  versionNameOf,
  type VersionOptions,
  versionsMax,
} from "../versions/version_rules.ts";

/** The sort key of a version that ended at 0 ms. All later ends, of 48 bits as in stamps, are negative sort keys, too. */
const firstSortKey = -(2 ** 48);

/** The sort key of a staged file that expires at 0 ms. All staged files come before all versions. */
const firstStagedSortKey = 2 * firstSortKey;

/**
 * The largest body that is copied to the row of a version, in bytes. Larger ones stay in their rows, which saves
 * writing them again.
 */
const copiedBytesMax = 2 * 1024;

/** How often to look for versions that are too old, in milliseconds. */
const trimIntervalMs = 1000;

/** How many staged files are counted in one step, which takes some milliseconds. */
const countedRows = 1000;

/** After the names of all staged files. */
const stagingEnd = `${stagingFolder}\u{10ffff}`;

/** The changes of one transaction. */
export interface Changes {
  /** The totals after the changes so far. */
  readonly totals: RecordTotals;
  readonly add: (change: RecordChange) => void;
  /** Large bodies that may not be needed any more. */
  readonly released: Set<string>;
  readonly removals: Removal[];
}

/** The table, and the room that versions share with the files. */
interface VersionTableOptions extends VersionOptions {
  readonly records: RecordTable;
  /** The limit of the log, while it takes so many bytes. */
  readonly roomOfLog?: (logBytes: number) => LogSize;
  readonly jumpFile?: JumpFile;
  /** The files of large bodies. Without them, all versions count as whole. */
  readonly bodies?: BodyFiles;
}

/** A version and its row. */
export interface StoredVersion extends EndedVersion {
  readonly row: StoredRecord;
}

/** Why a version is dropped, and in which transaction. */
interface Loss {
  readonly reason: RemovalReason;
  readonly changes: Changes;
}

/** Reads and writes versions. Every write needs a transaction of the caller. */
export class VersionTable implements KeptVersions {
  readonly #records: RecordTable;
  readonly #bodies: BodyFiles | undefined;
  readonly #roomOfLog: (logBytes: number) => LogSize;
  readonly keepMs: number;
  readonly #date: () => number;
  readonly #expiry: ExpiryClock;
  readonly #copy: StatementSync;
  readonly #insert: StatementSync;
  readonly #rename: StatementSync;
  readonly #remove: StatementSync;
  readonly #count: StatementSync;
  readonly #countStaged: StatementSync;
  readonly #users: StatementSync;
  readonly #isUsed: StatementSync;
  readonly #ofName: RecordQuery;
  readonly #withNames: RecordQuery;
  readonly #withPrefix: RecordQuery;
  readonly #ended: RecordQuery;
  readonly #atStamp: RecordQuery;
  readonly log: LogTable;
  /** When `expire` last looked for versions that are too old, in milliseconds since 1970. */
  #trimmedAt = 0;
  readonly #missing: MissingVersions;
  readonly #gapTable: GapTable;
  /** The bodies of versions that are about to be restored. */
  readonly #held = new Set<ReadonlySet<string>>();
  /** Whether there are marks of purged files. */
  #hasMarks: boolean;
  /** Whether versions were purged whose bytes may still be in the files of the database. */
  hasPurged = false;
  /** The hashes of the bodies of a change, while its records are written. */
  bodiesOfChange: ReadonlySet<string> | undefined;

  constructor(database: DatabaseSync, { records, roomOfLog, jumpFile, ...options }: VersionTableOptions) {
    this.#roomOfLog = (bytes) => options.logRoom ?? roomOfLog?.(bytes) ?? { entries: Infinity, bytes: Infinity };
    this.#records = records;
    this.#bodies = options.bodies;
    this.keepMs = options.keepMs ?? keepMsDefault;
    this.#date = options.date ?? Date.now;
    this.#expiry = new ExpiryClock(options, jumpFile);
    // This is not INSERT with SELECT, because that would copy the row twice.
    this.#copy = database.prepare(`
      INSERT INTO records
        (name, place, stamp, sha256, size, content_type, deleted, modified, checksum, more, body)
      VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, CAST(? AS BLOB), (SELECT body FROM records WHERE id = ?))`);
    this.#insert = database.prepare(insertStatement);
    this.#rename = database.prepare(
      "UPDATE records SET name = ?2, place = ?3, deleted = 2 * deleted, checksum = ?4 WHERE id = ?1",
    );
    this.#remove = database.prepare("DELETE FROM records WHERE id = ?");
    this.#count = database.prepare("SELECT count(*) AS count FROM records WHERE name = ?");
    this.#countStaged = database.prepare(`
      SELECT place, id, iif(EXISTS (
        SELECT 1 FROM records WHERE substr(sha256, 1, 6) = substr(staged.sha256, 1, 6) AND deleted = 0
          AND id <> staged.id
      ), 0, size) AS bytes
      FROM records AS staged INDEXED BY records_by_place
      WHERE (place, id) > (?1, ?2) AND place < ${firstSortKey} ORDER BY place, id LIMIT ${countedRows}`);
    // A damaged integer may be too large for a JavaScript number.
    this.#countStaged.setReadBigInts(true);
    this.#users = database.prepare(`
      SELECT total(place BETWEEN ${firstSortKey} AND -1) AS versions, 0.0 + min(place) AS first, 0.0 + max(place) AS last
      FROM records WHERE ${withBody}`);
    this.#isUsed = database.prepare(`SELECT 1 FROM records WHERE ${withBody} AND place >= ${firstSortKey} LIMIT 1`);
    this.#ofName = new RecordQuery(database, `SELECT ${columns} FROM records WHERE name = ?`);
    this.#withNames = new RecordQuery(
      database,
      `
      WITH files AS MATERIALIZED (
        SELECT value ->> 0 AS file, value ->> 1 AS stamps FROM json_each(?1)
      )
      SELECT ${columns} FROM files CROSS JOIN records
      WHERE name IN (file, char(1) || file) AND ifnull(instr(stamps, stamp), 1)
        AND (?2 = '' OR instr(records.more, ?2))`,
    );
    this.#withPrefix = new RecordQuery(
      database,
      `
      SELECT ${columns} FROM records INDEXED BY records_by_name
      WHERE name >= max(?1, ?2) AND name < ?2 || CAST(x'FF' AS TEXT) AND name <> ?1
      ORDER BY name LIMIT ?3 + 0 OFFSET ?4`,
    );
    this.#ended = new RecordQuery(
      database,
      `
      SELECT ${columns} FROM records INDEXED BY records_by_place
      WHERE (place, id) > (?1, ?2) AND place < ?3 ORDER BY place, id LIMIT ?4 + 0 OFFSET ?5`,
    );
    this.#atStamp = new RecordQuery(
      database,
      `
      SELECT ${columns} FROM records WHERE name IN (?1, ?2) AND stamp = ?3 LIMIT 1`,
    );
    this.log = new LogTable(database);
    this.#gapTable = new GapTable(database);
    this.#missing = new MissingVersions(this.#gapTable.load(records.totals().versionsFrom));
    const marks = { prefix: purgedFolder, limit: 1, tombstones: false };
    this.#hasMarks = records.scan(marks).length > 0;
    // The last run may have ended before it had erased them.
    this.hasPurged = this.#hasMarks;
  }

  /** Whether versions are kept at all. */
  get areKept(): boolean {
    return this.keepMs > 0;
  }

  /** Whether every replaced record is kept: later records of a change may need its body. */
  get #keepsAll(): boolean {
    return this.bodiesOfChange !== undefined;
  }

  /** The end of the oldest versions that are kept, in milliseconds since 1970. */
  get oldest(): number {
    return this.#expiry.oldest;
  }

  /** Adds a stored record to the log of changes. */
  addToLog(record: FileRecord): void {
    if (this.keepMs > 0 && hasVersions(record.name)) this.log.add(record);
  }

  /** Removes a record from the log that ends without becoming a version. */
  removeFromLog(record: FileRecord): void {
    if (this.keepMs > 0 && hasVersions(record.name)) this.log.remove(record);
  }

  /** Keeps a record as a version before `next` replaces it. Returns in which row, or `undefined` if it is not kept. */
  keep(
    stored: StoredRecord,
    { ended, next, changes }: { readonly ended: number; readonly next: FileRecord; readonly changes: Changes },
  ): Kept | undefined {
    const { id, record } = stored;
    if (record.size > copiedBytesMax && this.#records.holdsBody(stored)) {
      return this.keepRow(stored, { ended, next, changes }) ? "row" : undefined;
    }
    if (!this.#isKept({ record, ended }, { next, changes })) return undefined;
    const [version, sortKey] = storedForm({ record, ended });
    const values = [version.name, sortKey, ...valuesOf(version, sortKey)];
    if (record.sha256 !== next.sha256) this.#copy.run(...values, id);
    else this.#insert.run(...values, null);
    noteKept(version, changes);
    return "copy";
  }

  /** Turns the row of a record into a version. Returns `false` if versions of this record are not kept. */
  keepRow(
    { id, record }: StoredRecord,
    { ended, next, changes }: { readonly ended: number; readonly next?: FileRecord; readonly changes: Changes },
  ): boolean {
    if (!this.#isKept({ record, ended }, { next, changes })) return false;
    const [version, sortKey] = storedForm({ record, ended });
    this.#rename.run(id, version.name, sortKey, checksumOf(version, sortKey));
    noteKept(version, changes);
    return true;
  }

  /**
   * Adds a version that was never a record in this store, or only its body if that was lost. Also adds staged files. The
   * caller checks that the body is stored or given.
   */
  add({ record, ended, body }: EndedVersion & { readonly body?: Uint8Array | undefined }, changes: Changes): void {
    if (isStaged(record.name)) return this.#putStaged({ record, body });
    if (!this.#isKept({ record, ended }, { changes })) return;
    const isNewBody = body !== undefined && this.#records.offerBody(record, body);
    if (this.#atStamp.get(record.name, versionNameOf(record.name), record.stamp)) {
      if (isNewBody) this.#records.restoreBody(record.sha256, body);
      return;
    }
    const [version, sortKey] = storedForm({ record, ended });
    this.#insert.run(version.name, sortKey, ...valuesOf(version, sortKey), isNewBody ? body : null);
    this.addToLog(record);
    noteKept(version, changes);
    this.thin(record.name, { max: versionsMax, changes });
  }

  /** A version that a write has just made. See {@linkcode receivedAt}. */
  received(version: EndedVersion): EndedVersion {
    return receivedAt(version, this.#date());
  }

  /** Keeps a staged file for `stagedMs` from now on. */
  #putStaged({ record, body }: { record: FileRecord; body: Uint8Array | undefined }): void {
    const sortKey = firstStagedSortKey + this.#date() + stagedMs;
    const stored = { ...record, name: versionNameOf(record.name) };
    // If no row has this hash, one query replaces the searches for the staged file and for its body.
    const isUnknown = record.name === stagingFolder + record.sha256 &&
      this.#records.findByBody(record.sha256) === undefined;
    const [known] = isUnknown ? [] : this.#of(stored.name);
    const isNewBody = body !== undefined &&
      (isUnknown ? keptBody(record) !== undefined : this.#records.offerBody(record, body));
    if (known === undefined) {
      const kept = isNewBody ? body : null;
      return void this.#insert.run(stored.name, sortKey, ...valuesOf(stored, sortKey), kept);
    }
    const { row } = known;
    this.#rename.run(row.id, stored.name, sortKey, checksumOf(row.record, sortKey));
    if (isNewBody) this.#records.restoreBody(record.sha256, body);
  }

  /** Drops up to `limit` versions that are too old. Looks for them once a second. */
  expire(limit: number, changes: Changes): void {
    const isDue = Math.abs(this.#date() - this.#trimmedAt) >= trimIntervalMs;
    if (this.#keepsAll || (!isDue && !this.isLogOver)) return;
    this.#trimmedAt = this.#date();
    const isLogLong = this.trimLog(limit);
    for (const version of this.#withoutHeld(this.#expired(limit))) {
      this.#drop(version, { reason: "time", changes });
    }
    const old = this.#withoutHeld(this.#first({ limit, before: this.oldest + 1 }));
    for (const version of old) this.lose(version, { reason: "time", changes });
    // There may be more to drop, so the next write continues at once.
    if (old.length === limit || isLogLong) this.#trimmedAt = 0;
  }

  /** Removes up to `limit` entries of the log that are too old, or have no room. Returns whether there may be more. */
  trimLog(limit: number): boolean {
    return this.log.trim({ limit, oldest: this.oldest, room: this.#roomOfLog(this.log.size.bytes) });
  }

  /** Whether the log takes too much room. */
  get isLogOver(): boolean {
    return this.log.isOver(this.#roomOfLog(this.log.size.bytes));
  }

  /** The bytes that all versions take. A difference counts with the size of its file. */
  bytesOf({ versionBytes }: RecordTotals): number {
    return Math.max(0, versionBytes - (this.#bodies?.savedBytes ?? 0));
  }

  /** The bytes of the staged files whose bodies no file or version has. Reads all their rows, and yields between its steps. */
  *countStaged(): Generator<void, number> {
    let bytes = 0;
    for (let after: SQLInputValue[] = [firstStagedSortKey, 0];; yield) {
      const rows = this.#countStaged.all(...after);
      for (const row of rows) bytes += Number(row.bytes) || 0;
      if (rows.length < countedRows) return bytes;
      const { place: sortKey = null, id = null } = rows.at(-1) ?? {};
      after = [sortKey, id];
    }
  }

  /** Whether there are versions that are too old. */
  get hasExpired(): boolean {
    return this.#first({ limit: 1, before: this.oldest + 1 }).length > 0 || this.#expired(1).length > 0;
  }

  /** Staged files that have expired. */
  #expired(limit: number): StoredVersion[] {
    const end = firstStagedSortKey + this.#expiry.time;
    const read = (offset: number) => this.#ended.all(firstStagedSortKey, 0, end, limit, offset);
    return readSound(limit, read, storedVersionOf);
  }

  /** See {@linkcode Store.holdVersions}. */
  hold(bodies: Iterable<string>): () => void {
    const held = bodies instanceof Set ? bodies : new Set(bodies);
    this.#held.add(held);
    return () => this.#held.delete(held);
  }

  isHeld(sha256: string): boolean {
    return this.bodiesOfChange?.has(sha256) || this.#held.values().some((bodies) => bodies.has(sha256));
  }

  #withoutHeld(versions: readonly StoredVersion[]): readonly StoredVersion[] {
    return versions.filter(({ record }) => !this.isHeld(record.sha256));
  }

  page({ after, limit }: { readonly after: string; readonly limit: number }): readonly StoredVersion[] {
    const all = this.#list({ after, limit });
    const page = all.filter(({ record }) => !isStaged(record.name));
    const last = all.at(-1)?.record.name ?? "";
    if (all.length < limit || page.length >= limit) return page;
    return [...page, ...this.page({ after: isStaged(last) ? stagingEnd : last, limit: limit - page.length })];
  }

  has(version: FileRecord): boolean {
    return this.#find(version) !== undefined;
  }

  look(name: string): FileRecord | undefined {
    return this.#records.look(name);
  }

  useOf(version: FileRecord): BodyUse {
    const { sha256, size } = version;
    const row = this.#users.get(Uint8Array.fromHex(sha256));
    const [versions, first, last] = [Number(row?.versions), Number(row?.first), Number(row?.last)];
    if (last >= 0) return { user: "file", versions, bytes: size };
    const isStagedAgain = first < firstSortKey && first - firstStagedSortKey - stagedMs > last - firstSortKey;
    const bytes = size - (this.#bodies?.savedBy(sha256) ?? 0);
    return { user: isStagedAgain ? "upload" : "versions", versions, bytes };
  }

  dependentsOf(sha256: string): readonly string[] {
    return this.#bodies?.dependentsOf(sha256) ?? [];
  }

  /** Whether a file or a version has this body. A staged file does not count. */
  isUsed(sha256: string): boolean {
    return this.#isUsed.get(Uint8Array.fromHex(sha256)) !== undefined;
  }

  /** Drops versions that `chooseVersions` has chosen. A body leaves the staging area, too. Returns whether a body went. */
  dropChosen({ record, hasBody }: Droppable, changes: Changes): boolean {
    const how = { reason: "room", changes } as const;
    if (!hasBody) {
      const version = this.#find(record);
      if (version !== undefined) this.lose(version, how);
      return false;
    }
    // An undo may have begun since it was chosen.
    if (this.isHeld(record.sha256) || this.useOf(record).user !== "versions") return false;
    return this.loseAll(record.sha256, how).length > 0;
  }

  /** Drops all versions and staged files that have a body, a page at a time. Returns them. */
  loseAll(sha256: string, how: Loss): readonly StoredVersion[] {
    const lost: StoredVersion[] = [];
    for (;;) {
      const page = this.#records.withBody(sha256).flatMap((row) => withVersion(row) ?? []);
      if (page.length === 0) return lost;
      for (const version of page) this.lose(version, how);
      lost.push(...page);
    }
  }

  /** The versions that have a body, without staged files. */
  withBody(sha256: string): readonly StoredVersion[] {
    return this.#records.withBody(sha256).flatMap((row) => withVersion(row) ?? []).filter(({ record }) =>
      !isStaged(record.name)
    );
  }

  /** Drops a version or a staged file. Notes the loss, so that an undo does not take an older version for this one. */
  lose(version: StoredVersion, how: Loss): void {
    if (!isStaged(version.record.name)) this.#noteMissing(version, how);
    this.#drop(version, how);
  }

  /** Notes that a late write, or a version of another server, is not kept, as the disk is full. */
  noteUnkept(version: EndedVersion, changes: Changes): void {
    if (!this.areKept || !hasVersions(version.record.name) || this.isPurged(version.record)) return;
    this.#noteMissing(version, { reason: "room", changes });
    changes.removals.push({ record: version.record, reason: "room" });
  }

  /** Notes that times before the end of a version cannot be restored. */
  #noteMissing(version: EndedVersion, { reason, changes: { totals } }: Loss): void {
    this.#missing.dropped.add(version.ended, reason === "time" ? undefined : version.record.name);
    totals.versionsFrom = Math.max(totals.versionsFrom, version.ended);
  }

  /** See {@linkcode Store.versionGaps}. */
  get gaps(): Gaps {
    return this.#missing.all.plus(new Gaps({ until: this.oldest }));
  }

  /** Sets the gaps that are left after a fetch from other servers. */
  setUnreceived(gaps: Gaps, { totals }: Changes): void {
    this.#missing.unreceived = gaps;
    this.#gapTable.replace(this.#missing);
    totals.versionsFrom = this.#missing.completeFrom;
  }

  /** Saves the gaps that the removals of a transaction leave. */
  saveGaps(removals: readonly Removal[]): void {
    const gone = removals.filter(({ reason, record }) => reason !== "number" && !isStaged(record.name));
    if (gone.length === 0) return;
    const missing = this.#missing;
    const names = gone.map(({ record }) => record.name).filter((name) => missing.until(name) > missing.until());
    this.#gapTable.save(missing, new Set(names));
  }

  /**
   * Drops the versions of a name that are older than a mark, and their content in the staging area. From now on such
   * versions are not kept.
   */
  purge(name: string, mark: FileRecord, changes: Changes): void {
    const stamp = purgedBefore(mark);
    this.#hasMarks = true;
    this.hasPurged = true;
    for (const version of this.#of(versionNameOf(name))) {
      if (version.record.stamp >= stamp) continue;
      this.#drop(version, { reason: "purge", changes });
      this.#dropStaged(version.record, changes);
    }
    const current = this.#records.look(name);
    if (current !== undefined && current.stamp < stamp) this.#dropStaged(current, changes);
  }

  /** Drops the content of a file from the staging area. */
  #dropStaged({ sha256 }: FileRecord, changes: Changes): void {
    for (const staged of this.#of(versionNameOf(stagingFolder + sha256))) {
      this.#drop(staged, { reason: "purge", changes });
    }
  }

  /** See {@linkcode Store.versions}. */
  list({ name, ...options }: VersionsOptions): FileRecord[] {
    return (name === undefined ? this.#list(options) : this.#of(versionNameOf(name))).map(({ record }) => record);
  }

  #list({ prefix = "", after = "", limit }: Omit<VersionsOptions, "name">): StoredVersion[] {
    const [start, first] = [versionNameOf(after), versionNameOf(prefix)];
    const read = (offset: number) => this.#withPrefix.all(start, first, limit, offset);
    const found = readSound(limit, read, storedVersionOf);
    const last = found.at(-1)?.record.name;
    if (last === undefined) return [];
    return [
      ...found.filter(({ record }) => record.name !== last).sort(({ record: a }, { record: b }) =>
        compareName(a.name, b.name) || compareStamps(a, b)
      ),
      ...this.#of(versionNameOf(last)),
    ];
  }

  /** See {@linkcode Store.recordsOf}. */
  recordsOf(names: readonly string[]): ReadonlyMap<string, readonly FileRecord[]> {
    const found = new Map(names.map((name) => [name, [] as FileRecord[]]));
    const current = new Set<string>();
    for (const { record, isVersion } of this.#ofFiles(names.map((name) => [name]))) {
      if (!isVersion) current.add(record.name);
      found.get(record.name)?.push(record);
    }
    for (const [name, records] of found) {
      // While records are converted from an old format, some are in another table.
      const record = current.has(name) ? undefined : this.#records.look(name);
      if (record !== undefined) records.push(record);
      records.sort(compareStamps);
    }
    return found;
  }

  /** See {@linkcode Store.history}. */
  history({ before = stampLast, limit, moreWith }: HistoryOptions): LogPage {
    const { entries, next } = this.log.before(before, limit);
    const found = this.#findLogged(entries, moreWith);
    const [last, { cutAt }] = [entries.at(-1), this.log];
    // All records of a change have one stamp and one origin, so the rest of another change is skipped.
    const isOther = moreWith !== undefined && last !== undefined &&
      this.#findLogged([last]).get(formatLogCursor(last))?.more?.includes(moreWith) === false;
    return {
      records: entries.flatMap((entry) => found.get(formatLogCursor(entry)) ?? []),
      ...(next !== undefined && { next: isOther ? last.stamp : next }),
      ...(cutAt !== undefined && { cutAt }),
    };
  }

  /**
   * The records and versions of entries of the log, by their cursors. Those that were dropped are missing. Older releases
   * of the server left such entries in the log: a file that changes often can have 100,000 of them. So the rows of each
   * name are read only once.
   */
  #findLogged(entries: readonly LogEntry[], moreWith?: string): ReadonlyMap<string, FileRecord> {
    const stamps = new Map<string, string>();
    for (const { stamp, name } of entries) stamps.set(name, `${stamps.get(name) ?? ""}${stamp} `);
    return new Map(this.#ofFiles([...stamps], moreWith).map(({ record }) => [formatLogCursor(record), record]));
  }

  /** The records and versions of files: all of them, or those with the given stamps. */
  #ofFiles(
    files: readonly (readonly [name: string, stamps?: string])[],
    moreWith = "",
  ): readonly { readonly record: FileRecord; readonly isVersion: boolean }[] {
    return this.#withNames.all(JSON.stringify(files), moreWith).map(storedOf).filter((stored) => stored !== undefined)
      .map((stored) => {
        const version = versionOf(stored);
        return { record: version?.record ?? stored.record, isVersion: version !== undefined };
      });
  }

  /** Removes those of these entries from the log whose records and versions are gone. Returns the others. */
  cleanLog(entries: readonly LogEntry[]): readonly LogEntry[] {
    const found = this.#findLogged(entries);
    const { kept = [], gone = [] } = Object.groupBy(
      entries,
      (entry) => found.has(formatLogCursor(entry)) ? "kept" : "gone",
    );
    for (const entry of gone) this.log.remove(entry);
    return kept;
  }

  /** See {@linkcode Store.endedAfter}. */
  endedAfter({ after, limit }: { after: string; limit: number }) {
    const { ended, id } = readEndCursor(after);
    const read = (offset: number) => this.#ended.all(sortKeyOfEnd(ended), id, 0, limit, offset);
    const found = readSound(limit, read, storedVersionOf);
    const last = found.length < limit ? undefined : found.at(-1);
    return {
      versions: found.map(({ record, ended }) => ({ record, ended })),
      ...(last !== undefined && { next: formatEndCursor({ ended: last.ended, id: Number(last.row.id) }) }),
    };
  }

  /** See {@linkcode Store.mayLack}. */
  mayLack(ended: number, name: string): boolean {
    return ended <= this.oldest || ended <= this.#missing.until(name);
  }

  /** See {@linkcode Store.endOf}. */
  endOf(version: Pick<FileRecord, "name" | "stamp">): number | undefined {
    return this.#find(version)?.ended;
  }

  #find({ name, stamp }: Pick<FileRecord, "name" | "stamp">): StoredVersion | undefined {
    const versionName = versionNameOf(name);
    return storedVersionOf(this.#atStamp.get(versionName, versionName, stamp));
  }

  /** The versions that ended first, before the moment `before`. */
  #first({ limit, before }: { readonly limit: number; readonly before: number }): StoredVersion[] {
    const end = Math.min(0, sortKeyOfEnd(before));
    const read = (offset: number) => this.#ended.all(firstSortKey, 0, end, limit, offset);
    return readSound(limit, read, storedVersionOf);
  }

  /** The versions that are stored under a name, the newest first. */
  #of(name: string): StoredVersion[] {
    return this.#ofName.all(name).flatMap((row) => storedVersionOf(row) ?? []).sort((a, b) =>
      compareStamps(a.record, b.record)
    );
  }

  /** Whether a version is kept. `next` is the record that replaces it, if it was a record until now. */
  #isKept(
    { record, ended }: EndedVersion,
    { next, changes }: { readonly next?: FileRecord | undefined; readonly changes: Changes },
  ): boolean {
    if (!hasVersions(record.name)) return false;
    if (!this.#keepsAll && (this.keepMs === 0 || ended <= this.oldest)) return false;
    if (this.isPurged(record)) {
      this.hasPurged = true;
      this.#dropStaged(record, changes);
      return false;
    }
    if (this.#mayBecomeDifference(record, next)) this.#bodies?.uncompacted.set(record.sha256, record.size);
    return true;
  }

  /** Whether a record is older than the mark of a purge. */
  isPurged({ name, stamp }: FileRecord): boolean {
    const mark = this.#hasMarks ? this.#records.look(purgedFolder + name) : undefined;
    return mark !== undefined && !mark.deleted && purgedBefore(mark) > stamp;
  }

  /** Whether a new version is large and whole, and may have a newer one that compaction can use as its base. */
  #mayBecomeDifference({ size, sha256 }: FileRecord, next: FileRecord | undefined): boolean {
    if (this.#bodies === undefined || this.#bodies.baseOf(sha256) !== undefined) return false;
    return Math.min(size, next?.size ?? size) >= piecedBytesMin && next?.sha256 !== sha256;
  }

  /** Drops some versions of a file if it has more than `max`. */
  thin(file: string, { max, changes }: { readonly max: number; readonly changes: Changes }): void {
    const name = versionNameOf(file);
    if (Number(this.#count.get(name)?.count) <= max) return;
    for (const surplus of surplusOf(this.#of(name))) {
      const { sha256 } = surplus.record;
      // Keeps the version if the current change restores it, and no other row has its body yet.
      const isNeeded = this.bodiesOfChange?.has(sha256) && this.#records.withBody(sha256).length === 1;
      if (!isNeeded) this.#drop(surplus, { reason: "number", changes });
    }
  }

  /** Removes the row of a version. No other code does. */
  #drop(version: StoredVersion, { reason, changes: { add, released, removals } }: Loss): void {
    const { row, row: { id, record } } = version;
    removals.push({ record: version.record, reason });
    const body = keptBody(record);
    if (this.#records.holdsBody(row)) this.#records.passBodyOn(row);
    else if (body !== undefined) released.add(body);
    this.#remove.run(id);
    this.log.remove({ stamp: record.stamp, name: fileNameOf(record.name) ?? record.name });
    add({ name: record.name, previous: record, record: undefined });
  }
}

/** Counts a new version, given as it is stored. */
function noteKept(version: FileRecord, { add }: Changes): void {
  add({ name: version.name, previous: undefined, record: version });
}

/** A version as it is stored: its record under the name of versions, and its sort key. */
function storedForm({ record, ended }: EndedVersion): [FileRecord, number] {
  return [{ ...record, name: versionNameOf(record.name) }, sortKeyOfEnd(ended)];
}

function sortKeyOfEnd(ended: number): number {
  return firstSortKey + ended;
}

/** Returns the version that is stored in a row, if it is one. */
export function versionOf({ record, sortKey }: Pick<StoredRecord, "record" | "sortKey">): EndedVersion | undefined {
  const name = fileNameOf(record.name);
  return name === undefined ? undefined : { record: { ...record, name }, ended: sortKey - firstSortKey };
}

/** Decodes the version in a row; `undefined` if there is none, or it is damaged. */
function storedVersionOf(values: RecordRow | undefined): StoredVersion | undefined {
  const row = storedOf(values);
  return row && withVersion(row);
}

/** Returns a row together with its version; `undefined` if it has a file. */
export function withVersion(row: StoredRecord): StoredVersion | undefined {
  const version = versionOf(row);
  return version && { ...version, row };
}
