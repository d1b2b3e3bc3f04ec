/**
 * Keeps the gaps of a store (`version_gaps.ts`) over a restart, in the transactions that drop the versions.
 *
 * The table is made when it is first needed. It is no part of the format, which has only the end of the latest gap
 * (`versionsFrom`). If the table does not agree with that time, all earlier versions may be missing.
 */
import type { DatabaseSync } from "node:sqlite";
import { Gaps, type MissingVersions } from "../versions/version_gaps.ts";
import { hasTable } from "./statements.ts";

/** The name in the row for the gap of all files. */
const allFiles = "";

/** Reads and writes the table `gaps`. Every write needs a transaction of the caller. */
export class GapTable {
  readonly #database: DatabaseSync;

  constructor(database: DatabaseSync) {
    this.#database = database;
  }

  /** Reads the gaps of a store that has every version since `versionsFrom`. */
  load(versionsFrom: number): Gaps {
    const rows = hasTable(this.#database, "gaps")
      ? this.#database.prepare("SELECT name, 0.0 + until AS until FROM gaps").all()
      : [];
    const files = rows.map(({ name, until }) => ({ name: String(name), until: Number(until) }));
    const gaps = new Gaps({ until: files.find(({ name }) => name === allFiles)?.until ?? versionsFrom, files });
    return gaps.completeFrom === versionsFrom ? gaps : new Gaps({ until: versionsFrom });
  }

  /** Saves the gap of all files, and those of these names. */
  save(missing: MissingVersions, names: ReadonlySet<string>): void {
    const database = this.#database;
    if (!hasTable(this.#database, "gaps")) {
      if (names.size === 0) return;
      database.prepare("CREATE TABLE gaps (name TEXT PRIMARY KEY, until REAL NOT NULL) STRICT, WITHOUT ROWID").run();
    }
    const put = database.prepare(`
      INSERT INTO gaps VALUES (?1, ?2) ON CONFLICT DO UPDATE SET until = ?2 WHERE until <> ?2`);
    for (const name of names) put.run(name, missing.until(name));
    if (put.run(allFiles, missing.until()).changes === 0) return;
    database.prepare("DELETE FROM gaps WHERE name <> ? AND until <= ?").run(allFiles, missing.until());
  }

  /** Saves all gaps, in the place of the saved ones. */
  replace(missing: MissingVersions): void {
    if (hasTable(this.#database, "gaps")) this.#database.prepare("DELETE FROM gaps").run();
    this.save(missing, new Set(missing.all.list().files.map(({ name }) => name)));
  }
}
