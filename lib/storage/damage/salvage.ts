/**
 * Recovers a store whose database is damaged: copies everything readable into a new database.
 *
 * Each record is verified by its checksum and each body by its hash, wherever they are in the file
 * (`database_pages.ts`). The server gets lost files from other servers: after every start it is `joining` until it has
 * compared its files with theirs.
 *
 * The damaged database is never deleted, only renamed:
 *
 * 1. The new database is written as `ring.db-salvage` and synced.
 * 2. It is renamed to `ring.db-salvaged`: it is complete now.
 * 3. The damaged `ring.db` is renamed to `ring.db.damaged-<time>`.
 * 4. The new database is renamed to `ring.db`.
 *
 * After a crash the next start continues with step 3 or 4, so there is always a database.
 */
import type { DatabaseSync } from "node:sqlite";
import { parseAddress } from "../../ring/address.ts";
import { type Member, type MemberId, memberStatuses } from "../../ring/membership/member.ts";
import type { Lack } from "../../ring/repair/missing_names.ts";
import { isStamp, type Stamp, StampClock, stampMillis, stampZero } from "../../ring/stamp.ts";
import { sha256Of } from "../body.ts";
import { columnNames as recordColumns } from "../database/record_row.ts";
import { DormantTable, recordOf, RecordTable, storedIn, type StoredRecord } from "../database/record_table.ts";
import { decodeCompleteness, openDatabase, ServerTable } from "../database/schema.ts";
import { versionOf } from "../database/version_rows.ts";
import { type Changes, VersionTable } from "../database/version_table.ts";
import { Transactions } from "../database/write_ahead_log.ts";
import { BodyFiles } from "../deltas/body_files.ts";
import { ifFound, makeDirectory, syncDirectory } from "../system/data_directory.ts";
import { higherStamp, RecordTotals } from "../store_rules.ts";
import { DatabasePages, type Value } from "./database_pages.ts";

/** The result of recovering a damaged database. */
export interface Salvage {
  /** The new name of the damaged database, in the data directory. */
  readonly keptAs: string;
  /** How many files were recovered. */
  readonly files: number;
  /**
   * How many bodies were found whose names are lost. They are in the directory `<keptAs>-bodies`, each named by its
   * hash.
   */
  readonly nameless: number;
}

/** How many rows are copied in one transaction. */
const batchRows = 256;

/**
 * How far a stored ceiling of stamps may be ahead of the clock, in milliseconds. A higher one is ignored as damaged.
 */
const aheadMsMax = 24 * 60 * 60 * 1000;

/** The names of the new database, while it is written and when it is complete. */
const madeName = "ring.db-salvage";
const readyName = "ring.db-salvaged";

/** The columns of the table `server` that are recovered. */
interface ServerRow {
  readonly id: MemberId;
  readonly incarnation: number;
  readonly stampCeiling: Stamp;
}

/**
 * Recovers the database in a data directory that this process has locked. `id` is the id of the server, if the lock
 * file has it. Returns `undefined`, and changes nothing, if the file has no data of a store.
 */
export function salvage(directory: string, id: MemberId | undefined): Salvage | undefined {
  const keptAs = nameNow();
  const made = `${directory}/${madeName}`;
  removeDatabase(made);
  let saved: { files: number; nameless: number } | undefined;
  try {
    using pages = new DatabasePages(`${directory}/ring.db`);
    const database = openDatabase(made);
    try {
      const salvager = new Salvager(database, pages);
      if (!salvager.copyRecords(id)) return undefined;
      const nameless = salvager.copyBodies(directory, `${directory}/${keptAs}-bodies`);
      saved = { files: salvager.files, nameless };
    } finally {
      database.close();
    }
    using file = Deno.openSync(made, { write: true });
    file.syncSync();
    Deno.renameSync(made, `${directory}/${readyName}`);
  } finally {
    removeDatabase(made);
  }
  replaceDatabase(directory, keptAs);
  return { keptAs, ...saved };
}

/** Replaces the damaged database if a new one is complete: steps 3 and 4. */
export function replaceDatabase(directory: string, keptAs = nameNow()): void {
  const ready = `${directory}/${readyName}`;
  if (ifFound(() => Deno.statSync(ready)) === undefined) return;
  syncDirectory(directory);
  for (const part of ["", "-wal"]) {
    ifFound(() => Deno.renameSync(`${directory}/ring.db${part}`, `${directory}/${keptAs}${part}`));
  }
  // Makes the renames durable before the next one. Otherwise, after a crash, SQLite could apply the old log to the new
  // database.
  syncDirectory(directory);
  Deno.renameSync(ready, `${directory}/ring.db`);
  syncDirectory(directory);
}

/** Copies the readable rows of a damaged database into a new one. */
class Salvager {
  readonly #pages: DatabasePages;
  readonly #database: DatabaseSync;
  readonly #transactions: Transactions;
  readonly #records: RecordTable;
  readonly #versions: VersionTable;
  readonly #server: ServerTable;
  readonly #totals = new RecordTotals();
  readonly #changes: Changes = {
    totals: this.#totals,
    add: (change) => this.#totals.add(change),
    removals: [],
    staged: [],
    released: new Set(),
  };

  constructor(database: DatabaseSync, pages: DatabasePages) {
    this.#pages = pages;
    this.#database = database;
    this.#transactions = new Transactions(database);
    this.#records = new RecordTable(database);
    this.#versions = new VersionTable(database, { records: this.#records });
    this.#server = new ServerTable(database);
  }

  get files(): number {
    return this.#totals.files;
  }

  /** Copies the records, the list of members and the state of the server. Returns whether there were any. */
  copyRecords(id: MemberId | undefined): boolean {
    const members = new Map<MemberId, Member>();
    let server: ServerRow | undefined;
    let lacks: readonly Lack[] | undefined;
    const dormant = new DormantTable(this.#database);
    this.#copyRows((row) => {
      if (dormant.addRow(row)) return;
      const stored = recordIn(row);
      if (stored !== undefined) return this.#copyRecord(stored);
      const member = memberIn(row);
      if (member !== undefined) members.set(member.id, member);
      server ??= serverIn(row);
      lacks ??= lacksIn(row);
    });
    id ??= server?.id;
    const hasRecords = this.#totals.highestStamp !== stampZero;
    if (id === undefined && members.size === 0 && !hasRecords) return false;
    if (id !== undefined) this.#server.saveId(id);
    this.#server.save({
      incarnation: Math.max(server?.incarnation ?? 0, members.get(id ?? "")?.incarnation ?? 0),
      members: [...members.values()],
      stampCeiling: this.#ceiling(server),
      completeness: lacks === undefined ? {} : { lacks: lacks.filter(({ id }) => members.has(id)) },
    });
    // Versions may have been on the damaged pages, so earlier times cannot be restored.
    this.#totals.versionsFrom = Date.now();
    this.#records.saveTotals(this.#totals);
    return true;
  }

  /**
   * Copies the bodies that records refer to. Writes all others, large ones too, to the directory `nameless`, and
   * returns how many.
   */
  copyBodies(directory: string, nameless: string): number {
    const isNeeded = (sha256: string) => this.#records.findByBody(sha256) !== undefined;
    let count = 0;
    this.#copyRows((row) => {
      const body = bodyIn(row);
      if (body === undefined) return;
      const { sha256, bytes } = body;
      if (isNeeded(sha256)) return this.#records.restoreBody(sha256, bytes);
      makeDirectory(nameless);
      Deno.writeFileSync(`${nameless}/${sha256}`, bytes);
      count++;
    });
    return count + new BodyFiles(directory).moveOut(isNeeded, nameless);
  }

  /** Keeps the newest record of each name, as damaged pages may still have older ones, and all versions. */
  #copyRecord(row: Pick<StoredRecord, "record" | "sortKey">): void {
    const version = versionOf(row);
    if (version !== undefined) return this.#versions.add(version, this.#changes);
    const { record } = row;
    const { name } = record;
    const found = this.#records.find(name);
    const previous = storedIn(found)?.record;
    if (previous !== undefined && previous.stamp >= record.stamp) return;
    this.#records.put(record, { found });
    this.#versions.log.add(record);
    this.#totals.add({ name, previous, record });
  }

  /**
   * Returns a stamp above all that this server has made: the stored ceiling, or one computed from the clock if that is
   * higher or the stored one is lost.
   */
  #ceiling(server: ServerRow | undefined): Stamp {
    const clock = new StampClock(this.#server.id(), this.#totals.highestStamp);
    clock.next(Date.now());
    return higherStamp(clock.ceiling, server?.stampCeiling ?? clock.ceiling);
  }

  /** Calls `copy` with each readable row, in transactions of limited size. */
  #copyRows(copy: (row: readonly Value[]) => void): void {
    const rows = this.#pages.rows();
    const checkpoint = this.#database.prepare("PRAGMA wal_checkpoint(PASSIVE)");
    for (let isDone = false; !isDone;) {
      this.#transactions.run(() => {
        for (let count = 0; count < batchRows && !isDone; count++) {
          const next = rows.next();
          if (next.done) isDone = true;
          else copy(next.value);
        }
      });
      checkpoint.get();
    }
  }
}

/** The columns of the table `records` in format 4 (`lib/storage/database/old_formats.ts`). */
const oldRecordColumns = [...["name", "stamp", "sha256", "size", "content_type", "deleted", "place", "checksum"]];

/** Decodes a row of the table `records`, of format 4 too. */
function recordIn(row: readonly Value[]): Pick<StoredRecord, "record" | "sortKey"> | undefined {
  if (row.length < oldRecordColumns.length || row.length > recordColumns.length) return undefined;
  const columns = row.length === oldRecordColumns.length ? oldRecordColumns : recordColumns;
  const values = Object.fromEntries(columns.map((name, i) => [name, row[i] ?? null]));
  const more = values.more instanceof Uint8Array ? new TextDecoder().decode(values.more) : null;
  const record = recordOf({ ...values, more });
  return record === undefined ? undefined : { record, sortKey: Number(values.place) };
}

/**
 * Returns the small body in a row of the table `records`, or of the table `bodies` of format 4, if its hash is right.
 */
function bodyIn(row: readonly Value[]): { sha256: string; bytes: Uint8Array } | undefined {
  const isOld = row.length === 2;
  const hash = row[isOld ? 0 : recordColumns.indexOf("sha256")];
  const bytes = row[isOld ? 1 : recordColumns.indexOf("body")];
  if (!(hash instanceof Uint8Array && bytes instanceof Uint8Array)) return undefined;
  const sha256 = hash.toHex();
  return sha256Of(bytes) === sha256 ? { sha256, bytes } : undefined;
}

/** Decodes a row of the table `members`. */
function memberIn(row: readonly Value[]): Member | undefined {
  const [rowId, id, count, state, address, position, web] = row;
  if (row.length !== 7 || rowId !== null || !isId(id) || typeof count !== "bigint") {
    return undefined;
  }
  const incarnation = Number(count);
  const status = memberStatuses.find((status) => status === state);
  if (typeof address !== "string" || parseAddress(address) === undefined) return undefined;
  if (typeof position !== "string" || !/^([0-9a-f]{2})+$/.test(position)) return undefined;
  if (status === undefined || !Number.isSafeInteger(incarnation) || incarnation < 1) {
    return undefined;
  }
  const member = { id, incarnation, status, address, position };
  return typeof web === "string" && URL.canParse(web) ? { ...member, web } : member;
}

/** Decodes the row of the table `server`. */
function serverIn(row: readonly Value[]): ServerRow | undefined {
  const [one, id, incarnation, , , , , , stampCeiling] = row;
  // Format 7 has more columns.
  if (row.length < 9 || row.length > 12 || one !== null || !isId(id) || typeof incarnation !== "bigint") {
    return undefined;
  }
  if (typeof stampCeiling !== "string" || !isStamp(stampCeiling)) return undefined;
  if (stampMillis(stampCeiling) > Date.now() + aheadMsMax) return undefined;
  return { id, incarnation: Number(incarnation), stampCeiling };
}

/** Decodes the files that the server is known to lack, from the row of the table `completeness`. */
function lacksIn(row: readonly Value[]): readonly Lack[] | undefined {
  return row.length === 1 && typeof row[0] === "string" ? decodeCompleteness(row[0]).lacks : undefined;
}

function isId(value: Value | undefined): value is MemberId {
  return typeof value === "string" && /^[0-9a-f]{32}$/.test(value);
}

/** A new name for a damaged database. */
function nameNow(): string {
  return `ring.db.damaged-${new Date().toISOString().replace(/[:.]/g, "-")}`;
}

function removeDatabase(path: string): void {
  for (const part of ["", "-wal"]) ifFound(() => Deno.removeSync(path + part));
}
