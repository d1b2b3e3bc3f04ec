/**
 * The log of a store on disk: the table `log`, which has the name of each record and version by its stamp.
 *
 * An entry ends
 *
 * - with its record or version, so a file that is written every few seconds has no more than `versionsMax`,
 * - when it is older than versions are kept, and
 * - when the log is over its limit in entries or bytes. Then the log is cut: it loses its oldest entries, and begins
 *   with a mark, an entry without a name. The files and their versions stay.
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { type Row, textOf } from "./record_table.ts";
import { bytesOfName, formatLogCursor, type LogSize, readLogCursor } from "../versions/version_rules.ts";

/** The bytes of an entry besides its name. */
const entryBytes = 64;

/** A log that has exceeded its space is cut to this part of it. So this happens rarely. */
const trimmedTo = 0.95;

/** An entry of the log: a write. */
export type LogEntry = Pick<FileRecord, "stamp" | "name">;

/** A part of the log. */
export interface LogPart {
  readonly entries: readonly LogEntry[];
  /** Where the next part begins, if there is one. */
  readonly next?: string;
}

/** Reads and writes the log. Every write needs a transaction of the caller. */
export class LogTable {
  readonly #before: StatementSync;
  readonly #after: StatementSync;
  readonly #add: StatementSync;
  readonly #remove: StatementSync;
  /** Counts only new entries until the whole log was read: see {@linkcode setSize}. */
  #size: LogSize = { entries: 0, bytes: 0 };
  /** The stamp of the mark: entries up to this stamp are gone, or ignored. Empty if the log was never cut. */
  #cut: string;

  constructor(database: DatabaseSync) {
    this.#before = database.prepare(`
      SELECT stamp, name FROM log WHERE (stamp, name) < (?, ?) AND stamp > ?
      ORDER BY stamp DESC, name DESC LIMIT ? + 0`);
    this.#after = database.prepare(`
      SELECT stamp, name FROM log WHERE (stamp, name) > (?, ?) AND name <> ''
      ORDER BY stamp, name LIMIT ? + 0`);
    this.#add = database.prepare("INSERT OR IGNORE INTO log VALUES (?, ?)");
    this.#remove = database.prepare("DELETE FROM log WHERE stamp = ? AND name = ?");
    const first = database.prepare("SELECT stamp, name FROM log ORDER BY stamp, name LIMIT 1").get();
    this.#cut = first?.name === "" ? textOf(first, "stamp") : "";
  }

  get size(): LogSize {
    return this.#size;
  }

  /** Sets the size, after all entries were read in small steps. To count millions at the start would take seconds. */
  setSize(size: LogSize): void {
    this.#size = size;
  }

  /** The time up to which the log was cut, in milliseconds since 1970; `undefined` if it never was. */
  get cutAt(): number | undefined {
    return this.#cut === "" ? undefined : stampMillis(this.#cut);
  }

  /** Calls `transaction`. If it is rolled back, so is what this object knows of the table. */
  during<Result>(transaction: () => Result): Result {
    const [size, cut] = [this.#size, this.#cut];
    try {
      return transaction();
    } catch (error) {
      [this.#size, this.#cut] = [size, cut];
      throw error;
    }
  }

  add(entry: LogEntry): void {
    if (entry.stamp <= this.#cut || this.#add.run(entry.stamp, entry.name).changes === 0) return;
    this.#size = sizeWith(this.#size, entry);
  }

  remove(entry: LogEntry): void {
    if (this.#remove.run(entry.stamp, entry.name).changes === 0) return;
    this.#size = sizeWith(this.#size, entry, -1);
  }

  /** Reads the entries before a cursor, the newest first. */
  before(cursor: string, limit: number): LogPart {
    const { stamp, name } = readLogCursor(cursor);
    return partOf(this.#before.all(stamp, name, this.#cut, limit), limit);
  }

  /** Reads the entries after a cursor, the oldest first. */
  after(cursor: string, limit: number): LogPart {
    const { stamp, name } = readLogCursor(cursor);
    return partOf(this.#after.all(stamp, name, limit), limit);
  }

  /** Whether the log is larger than a limit, or than a share of it. */
  isOver({ entries, bytes }: LogSize, share = 1): boolean {
    return this.#size.entries > share * entries || this.#size.bytes > share * bytes;
  }

  /**
   * Removes up to `limit` of the oldest entries: those before the time `oldest`, and those without `room`. Returns
   * whether there may be more to remove.
   */
  trim({ limit, oldest, space }: { limit: number; oldest: number; space: LogSize }): boolean {
    const share = this.isOver(space) ? trimmedTo : 1;
    const isGone = ({ stamp }: LogEntry) => stampMillis(stamp) < oldest || stamp <= this.#cut;
    const [first] = this.after("", 1).entries;
    // The size may have counted entries that were removed while the log was read.
    if (first === undefined) this.#size = { entries: 0, bytes: 0 };
    if (first === undefined || (!isGone(first) && !this.isOver(space))) return false;
    let count = 0;
    for (const entry of this.after("", limit).entries) {
      if (!isGone(entry)) {
        if (!this.isOver(space, share)) break;
        // All entries of a change have one stamp, so they end together.
        this.#remove.run(this.#cut, "");
        this.#add.run(entry.stamp, "");
        this.#cut = entry.stamp;
      }
      this.remove(entry);
      count++;
    }
    return count === limit;
  }
}

/** The size of a log with one more entry, or one less. */
export function sizeWith(size: LogSize, { name }: LogEntry, count: 1 | -1 = 1): LogSize {
  return {
    entries: Math.max(0, size.entries + count),
    bytes: Math.max(0, size.bytes + count * (entryBytes + bytesOfName(name))),
  };
}

function partOf(rows: readonly Row[], limit: number): LogPart {
  const entries = rows.map((row) => ({ stamp: textOf(row, "stamp"), name: textOf(row, "name") }));
  const last = entries.length < limit ? undefined : entries.at(-1);
  return { entries, ...(last && { next: formatLogCursor(last) }) };
}
