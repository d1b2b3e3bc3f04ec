/** Prepares the statements of a table. That happens when the store is opened, and so finds a damaged schema then. */
import type { DatabaseSync, StatementSync } from "node:sqlite";

/** The statements for a table of SQL texts, under the same names. */
export type Prepared<Texts, Statement = StatementSync> = Readonly<Record<keyof Texts, Statement>>;

/** Calls `prepare` with each text, in their order. */
export function prepareAll<Texts extends Readonly<Record<string, string>>, Statement>(
  texts: Texts,
  prepare: (sql: string) => Statement,
): Prepared<Texts, Statement> {
  const statements = Object.entries(texts).map(([name, sql]) => [name, prepare(sql)]);
  return Object.fromEntries(statements);
}

/** Whether a database has a table. Do not remember the result: the transaction that has made it may be rolled back. */
export function hasTable(database: DatabaseSync, name: string): boolean {
  return database.prepare("SELECT 1 FROM sqlite_schema WHERE name = ?").get(name) !== undefined;
}
