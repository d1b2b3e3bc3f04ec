/**
 * The database of a store: its settings, its tables, and what a server saves about itself and its ring.
 *
 * The lock on the data directory keeps other processes out. So SQLite needs neither locks nor shared memory for
 * the index of its log (`locking_mode=EXCLUSIVE`). Shared memory would also crash the process on a full disk with
 * copy-on-write (btrfs). `write_ahead_log.ts` explains why `synchronous` is `NORMAL`.
 *
 * Source: SQLite, "Write-Ahead Logging" and "Pragma statements".
 */
import type { DatabaseSync } from "node:sqlite";
import { convertTables, oldFormats } from "./old_formats.ts";
import { ignoring } from "../../runtime/errors.ts";
import { openSqlite } from "../../runtime/system/sqlite.ts";
import { listOf, objectOf, readCount, readId, readStamp, readTrue } from "../../protocol/field.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { type Member, type MemberId, membersMax, memberStatuses } from "../../ring/membership/member.ts";
import { type Stamp, stampZero } from "../../ring/stamp.ts";
import type { SavedRing } from "../../ring/step.ts";
import { integerOf, type Row, textOf } from "./record_table.ts";
import { randomId, StoreDamagedError, StoreOpenError } from "../store.ts";
import { RecordTotals } from "../store_rules.ts";
import { Transactions } from "./write_ahead_log.ts";
import { hasTable, prepareAll, type Prepared } from "./statements.ts";

/** The version of `schema`. Every change of `schema` raises it. */
export const formatVersion = 7;

/** The format of a store while some of its bodies are deltas ({@linkcode FormatMark}). */
export const deltasFormat = 8;

/** The columns that format 7 added to the table `server`. */
const versionColumns = [
  "version_bytes INTEGER NOT NULL DEFAULT 0",
  "versions_from INTEGER NOT NULL DEFAULT 0",
  "changing TEXT NOT NULL DEFAULT ''",
];

/** Hashes of names, and stamps. A damaged row has no effect, so it needs no checksum. */
const dormantTable = `
  CREATE TABLE dormant (
    name BLOB PRIMARY KEY,
    stamp BLOB NOT NULL
  ) STRICT, WITHOUT ROWID`;

/** The records and versions of the time for which versions are kept, in the order of their stamps. */
const logTable = `
  CREATE TABLE log (
    stamp TEXT NOT NULL,
    name TEXT NOT NULL,
    PRIMARY KEY (stamp, name)
  ) STRICT, WITHOUT ROWID`;

/** Settings of a database. */
export interface DatabaseOptions {
  /** The most pages, of `pageBytes`, in the database file. Tests use it to simulate a full disk. */
  readonly pagesMax?: number | undefined;
  /**
   * Whether the database may be empty, because no server has used it yet; true if absent. Otherwise an empty database
   * counts as damaged.
   */
  readonly isNew?: boolean;
}

/**
 * The size of a page in a new database, in bytes. With pages of 8 KiB, a write of a small file would write twice as
 * many bytes to the disk, and a write of 10 KiB a third more.
 */
export const pageBytes = 4 * 1024;

/** The smallest database of SQLite, in bytes: one page. */
const databaseBytesMin = 512;

/** The most memory for cached pages, in KiB. */
const cacheKiBMax = 8 * 1024;

/** The most bytes of the log while the disk has space. SQLite truncates a longer log when it restarts it. */
export const logBytesMax = 8 * 1024 * 1024;

const synchronousNormal = 1;

/**
 * Every changed page is written twice, to the log and to the database file. To change few pages, the rows are in the
 * order in which they were written, each with its small body, and the indexes are small. `records_by_hash` has only the
 * first 6 bytes of each hash; of the records with the same body, the one that holds it comes first.
 *
 * - `name` is in the order of its bytes as UTF-8 (BINARY collation). The index is not UNIQUE: it could not be rebuilt
 *   after a name was damaged. `RecordTable` keeps names unique.
 * - `place` is the sort key: the order in which two stores are compared (`store_rules.ts`).
 * - `checksum` covers all other columns except `body` (`record_row.ts`).
 * - `deleted` is 1 in a tombstone. It is 2 in a version of a tombstone, which keeps the version out of the last two
 *   indexes.
 * - `more` has the text of that field as a BLOB.
 *
 * Versions (`version_rows.ts`) are rows of this table, too.
 */
const recordsTable = `
  CREATE TABLE records (
    id INTEGER PRIMARY KEY,
    name TEXT NOT NULL,
    place INTEGER NOT NULL,
    stamp TEXT NOT NULL,
    sha256 BLOB NOT NULL,
    size INTEGER NOT NULL,
    content_type TEXT NOT NULL,
    deleted INTEGER NOT NULL,
    modified INTEGER,
    checksum INTEGER NOT NULL,
    more BLOB,
    body BLOB
  ) STRICT;

  CREATE INDEX records_by_name ON records (name);
  CREATE INDEX records_by_place ON records (place);
  CREATE INDEX records_by_hash ON records (substr(sha256, 1, 6), body IS NULL) WHERE deleted = 0;
  CREATE INDEX deleted_by_stamp ON records (stamp) WHERE deleted = 1;
`;

/**
 * `server` has one row. It includes the totals of all records, as hashing 100,000 records at every start would take
 * about a second. With the digests of the buckets the row still fits into one page.
 */
const schema = `
  CREATE TABLE server (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    id TEXT NOT NULL,
    incarnation INTEGER NOT NULL,
    files INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    digest TEXT NOT NULL,
    buckets BLOB NOT NULL,
    highest_stamp TEXT NOT NULL,
    stamp_ceiling TEXT NOT NULL,
    ${versionColumns.join(",\n    ")}
  ) STRICT;

  CREATE TABLE members (
    place INTEGER PRIMARY KEY,
    id TEXT NOT NULL UNIQUE,
    incarnation INTEGER NOT NULL,
    status TEXT NOT NULL,
    address TEXT NOT NULL,
    position TEXT NOT NULL,
    web TEXT NOT NULL
  ) STRICT;

  ${recordsTable};
  ${dormantTable};
  ${logTable};
`;

/**
 * Opens the database at `path`, and creates it if necessary.
 * @throws {StoreOpenError} If it has an unknown format, belongs to another program, or cannot be made durable.
 * @throws {StoreDamagedError} If it is empty although a server has used it.
 */
export function openDatabase(path: string, { pagesMax, isNew = true }: DatabaseOptions = {}): DatabaseSync {
  using held = new DisposableStack();
  // Creates the files here, because SQLite would not report why it cannot create a file.
  for (const file of [path, `${path}-wal`]) {
    Deno.openSync(file, { create: true, append: true }).close();
  }
  const { size } = Deno.statSync(path);
  if (size < databaseBytesMin && Deno.statSync(`${path}-wal`).size > 0) {
    // SQLite would delete the log if it opened this database, and with it the newest files.
    throw new StoreDamagedError(`The database "${path}" is damaged: it ends after ${size} bytes`);
  }
  const database = openSqlite(path);
  held.defer(() => database.close());
  configure(database, path);
  if (pagesMax !== undefined) database.exec(`PRAGMA max_page_count = ${pagesMax}`);

  const version = pragmaInteger(database, "user_version");
  const isCurrent = version === formatVersion || version === deltasFormat;
  if (!isCurrent && hasTables(database)) {
    // The tables are those of the current format, so the wrong number means that the header is damaged.
    throw new StoreDamagedError(`The database "${path}" is damaged: its format cannot be ${version}`);
  }
  if (version === 0) create(database, path, isNew);
  else if (oldFormats.includes(version)) {
    convertTables(database, { format: version, dormantTable, recordsTable, logTable, versionColumns });
  } else if (!isCurrent) {
    throw new StoreOpenError(
      `Cannot open "${path}": another version of ring wrote it (format ${version}); ` +
        "use that version, or another data folder",
    );
  }
  held.move();
  return database;
}

const settings = [
  "journal_mode = WAL",
  "synchronous = NORMAL",
  // macOS: fsync alone does not reach the disk there.
  "fullfsync = ON",
  "checkpoint_fullfsync = ON",
  `journal_size_limit = ${logBytesMax}`,
  // SQLite would not report a failed checkpoint (`disk_space.ts`).
  "wal_autocheckpoint = 0",
  `cache_size = ${-cacheKiBMax}`,
  // Overwrites deleted rows in their pages. When a file is purged, `DiskStore` also erases unused pages and the log.
  "secure_delete = FAST",
  "temp_store = MEMORY",
];

/** Applies the settings, and checks those that durability needs: SQLite ignores a pragma that it cannot apply. */
function configure(database: DatabaseSync, path: string): void {
  // This setting comes first, as it has no effect after the log was opened.
  database.prepare("PRAGMA locking_mode = EXCLUSIVE").get();
  // These settings are only possible in an empty database. Incremental vacuuming gives the space of deleted files back
  // to the disk.
  if (pragmaInteger(database, "page_count") === 0) {
    database.prepare(`PRAGMA page_size = ${pageBytes}`).get();
    database.prepare("PRAGMA auto_vacuum = INCREMENTAL").get();
  }
  for (const setting of settings) database.prepare(`PRAGMA ${setting}`).get();
  const journal = textOf(database.prepare("PRAGMA journal_mode").get(), "journal_mode");
  if (journal !== "wal") {
    throw new StoreOpenError(`Cannot open "${path}": its journal is "${journal}", not "wal"`);
  }
  const synchronous = pragmaInteger(database, "synchronous");
  if (synchronous !== synchronousNormal) {
    throw new StoreOpenError(
      `Cannot open "${path}": its synchronous setting is ${synchronous}, not ${synchronousNormal}`,
    );
  }
}

/** The names of all tables and indexes, and of the columns of tables. Leaves out the tables that a store may lack. */
const namesQuery = `
  SELECT group_concat(item.name || '.' || ifnull(part.name, ''), ' ' ORDER BY item.name, cid) AS names
  FROM sqlite_schema AS item LEFT JOIN pragma_table_info(item.name) AS part
  WHERE item.name NOT IN ('has_differences', 'completeness', 'gaps')`;

/** Whether a database has exactly the tables, columns and indexes of `schema`. */
function hasTables(database: DatabaseSync): boolean {
  const own = database.prepare(namesQuery).get()?.names;
  if (own === null) return false;
  using model = openSqlite(":memory:");
  model.exec(schema);
  return own === model.prepare(namesQuery).get()?.names;
}

function create(database: DatabaseSync, path: string, isNew: boolean): void {
  const tables = integerOf(database.prepare("SELECT count(*) AS n FROM sqlite_schema").get(), "n");
  if (tables > 0) {
    throw new StoreOpenError(`Cannot open "${path}": it is a database of another program`);
  }
  if (!isNew) throw new StoreDamagedError(`"${path}" is empty, although a server has used it`);
  // It becomes durable when the log is opened.
  new Transactions(database).run(() => {
    database.exec(schema);
    const { buckets, summary: { digest } } = new RecordTotals();
    database.prepare("INSERT INTO server VALUES (1, ?, 0, 0, 0, ?, ?, ?, ?, 0, ?, '')").run(
      randomId(),
      digest,
      buckets,
      stampZero,
      stampZero,
      Date.now(),
    );
    database.exec(`PRAGMA user_version = ${formatVersion}`);
  });
}

function pragmaInteger(database: DatabaseSync, pragma: string): number {
  return integerOf(database.prepare(`PRAGMA ${pragma}`).get(), pragma);
}

/**
 * Marks a store whose bodies include deltas (`lib/storage/deltas/body_files.ts`). A program that knows none would
 * remove these versions as lost, so it has to refuse the data. The mark is the number of the format and an empty table:
 * with only another number, that program would take the database for damaged.
 */
export class FormatMark {
  readonly #database: DatabaseSync;
  readonly #transactions: Transactions;

  constructor(database: DatabaseSync, transactions: Transactions) {
    this.#database = database;
    this.#transactions = transactions;
  }

  /** Sets or removes the mark, durably. */
  set({ hasDeltas }: { readonly hasDeltas: boolean }): void {
    const database = this.#database;
    const version = hasDeltas ? deltasFormat : formatVersion;
    if (pragmaInteger(database, "user_version") === version) return;
    this.#transactions.run(() => {
      database.prepare("DROP TABLE IF EXISTS has_differences").run();
      if (hasDeltas) database.prepare("CREATE TABLE has_differences (none ANY) STRICT").run();
      database.prepare(`PRAGMA user_version = ${version}`).run();
    });
  }
}

/** Reads the saved facts about the files that a server lacks. */
export const readCompleteness = objectOf({}, {
  lacks: listOf(objectOf({ id: readId, files: readCount }, { known: readCount, isReported: readTrue }), membersMax),
  collectedUpTo: readStamp,
  firstFilesAt: listOf(readId, membersMax),
  awaited: listOf(readId, membersMax),
});

/** Decodes the row of the table `completeness`. A damaged one has no facts. */
export function decodeCompleteness(text: string): NonNullable<SavedRing["completeness"]> {
  return ignoring([SyntaxError, ProtocolError], () => readCompleteness(JSON.parse(text), "completeness")) ?? {};
}

const statements = {
  read: "SELECT * FROM server",
  readMembers: "SELECT * FROM members ORDER BY place",
  saveId: "UPDATE server SET id = ?",
  saveServer: "UPDATE server SET incarnation = ?, stamp_ceiling = ?",
  saveChange: "UPDATE server SET changing = ?",
  clearMembers: "DELETE FROM members",
  addMember: "INSERT INTO members VALUES (NULL, ?, ?, ?, ?, ?, ?)",
};

/** The state of a server and its list of members. Every write needs a transaction of the caller. */
export class ServerTable {
  readonly #sql: Prepared<typeof statements>;
  readonly #database: DatabaseSync;

  constructor(database: DatabaseSync) {
    this.#sql = prepareAll(statements, (sql) => database.prepare(sql));
    this.#database = database;
  }

  id(): MemberId {
    return textOf(this.#sql.read.get(), "id");
  }

  saveId(id: MemberId): void {
    this.#sql.saveId.run(id);
  }

  incarnation(): number {
    return integerOf(this.#sql.read.get(), "incarnation");
  }

  stampCeiling(): Stamp {
    return textOf(this.#sql.read.get(), "stamp_ceiling");
  }

  /** The list of members, in the order in which it was saved. */
  members(): Member[] {
    return this.#sql.readMembers.all().map(memberOf);
  }

  /** The saved facts about the files that the server lacks. */
  completeness(): Pick<SavedRing, "completeness"> {
    const facts = decodeCompleteness(this.#completenessText());
    return Object.keys(facts).length === 0 ? {} : { completeness: facts };
  }

  #completenessText(): string {
    if (!hasTable(this.#database, "completeness")) return "{}";
    return String(this.#database.prepare("SELECT facts FROM completeness").get()?.facts ?? "{}");
  }

  /** The table is made when it is first needed. It is no part of the format. */
  #saveCompleteness(text: string): void {
    if (text === this.#completenessText()) return;
    this.#database.prepare("CREATE TABLE IF NOT EXISTS completeness (facts TEXT NOT NULL) STRICT").run();
    this.#database.prepare("REPLACE INTO completeness (rowid, facts) VALUES (1, ?)").run(text);
  }

  /** The last text that {@linkcode saveChange} has saved. */
  change(): string {
    return textOf(this.#sql.read.get(), "changing");
  }

  saveChange(text: string): void {
    this.#sql.saveChange.run(text);
  }

  save({ incarnation, members, stampCeiling, completeness = {} }: SavedRing): void {
    this.#saveCompleteness(JSON.stringify(completeness));
    this.#sql.saveServer.run(incarnation, stampCeiling);
    this.#sql.clearMembers.run();
    for (const member of members) {
      const { id, status, address, position, web = "" } = member;
      this.#sql.addMember.run(id, member.incarnation, status, address, position, web);
    }
  }
}

/** Reads a row of the table `members`, which is the same in all formats. */
export function memberOf(row: Row): Member {
  const text = textOf(row, "status");
  const status = memberStatuses.find((status) => status === text);
  if (status === undefined) {
    throw new StoreDamagedError(`The database is damaged: a member has the status "${text}"`);
  }
  const web = textOf(row, "web");
  return {
    id: textOf(row, "id"),
    incarnation: integerOf(row, "incarnation"),
    status,
    address: textOf(row, "address"),
    position: textOf(row, "position"),
    ...(web === "" ? {} : { web }),
  };
}
