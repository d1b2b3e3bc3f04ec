/**
 * Keeps the notes of `gap_edges.ts`, in the transactions that drop the versions.
 *
 * The table is made when it is first needed. It is no part of the format.
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import type { EdgeNote, EdgeNotes } from "../versions/gap_edges.ts";

/** Reads and writes the table `gap_edges`. Every write needs a transaction of the caller. */
export class EdgeTable implements EdgeNotes {
  readonly #database: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();

  constructor(database: DatabaseSync) {
    this.#database = database;
  }

  get(cursor: string): EdgeNote | undefined {
    if (!this.#exists) return undefined;
    const row = this.#prepare("SELECT lacks_first, 0.0 + replaced_at AS at FROM gap_edges WHERE cursor = ?").get(
      cursor,
    );
    return row && {
      ...(row.lacks_first !== null && { lacksFirst: row.lacks_first === 1 }),
      ...(typeof row.at === "number" && { replacedAt: row.at }),
    };
  }

  set(cursor: string, { lacksFirst, replacedAt }: EdgeNote): void {
    if (!this.#exists) {
      this.#database.prepare(`
        CREATE TABLE gap_edges (cursor TEXT PRIMARY KEY, lacks_first INTEGER, replaced_at REAL)
        STRICT, WITHOUT ROWID`).run();
    }
    const lacks = lacksFirst === undefined ? null : Number(lacksFirst);
    this.#prepare("REPLACE INTO gap_edges VALUES (?, ?, ?)").run(cursor, lacks, replacedAt ?? null);
  }

  delete(cursor: string): void {
    if (this.#exists) this.#prepare("DELETE FROM gap_edges WHERE cursor = ?").run(cursor);
  }

  /** Not remembered, as the transaction that makes the table may be rolled back. */
  get #exists(): boolean {
    return this.#prepare("SELECT 1 FROM sqlite_schema WHERE name = 'gap_edges'").get() !== undefined;
  }

  #prepare(sql: string): StatementSync {
    return this.#statements.getOrInsertComputed(sql, () => this.#database.prepare(sql));
  }
}
