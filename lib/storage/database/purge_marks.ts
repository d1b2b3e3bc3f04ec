/** The marks of purged files (`purgedFolder`). A store keeps no version of a file that is older than its mark. */
import { type FileRecord, purgedFolder } from "../../ring/file_record.ts";
import { purgedBefore } from "../versions/version_rules.ts";
import type { RecordTable } from "./record_table.ts";

/** Reads the marks of one store. */
export class PurgeMarks {
  /** Whether versions were purged whose bytes may still be in the files of the database. */
  needsErasing: boolean;
  /** Whether there are marks of purged files. */
  #hasMarks: boolean;
  readonly #records: RecordTable;

  constructor(records: RecordTable) {
    this.#records = records;
    const marks = { prefix: purgedFolder, limit: 1, tombstones: false };
    this.#hasMarks = records.scan(marks).length > 0;
    // The last run may have ended before it had erased them.
    this.needsErasing = this.#hasMarks;
  }

  /** Notes that a mark was stored. */
  noteMark(): void {
    this.#hasMarks = true;
    this.needsErasing = true;
  }

  /** Whether a record is older than the mark of a purge. */
  isPurged({ name, stamp }: FileRecord): boolean {
    const mark = this.#hasMarks ? this.#records.look(purgedFolder + name) : undefined;
    return mark !== undefined && !mark.deleted && purgedBefore(mark) > stamp;
  }
}
