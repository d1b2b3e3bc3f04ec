/**
 * Keeps a database of SQLite together with its logs: `a.db` with `a.db-wal`, `a.db-shm` and `a.db-journal`.
 *
 * SQLite applies any log that it finds beside a database. If that log is older than the database, the newer rows are lost.
 *
 * 1. While one of these files is not complete, the others wait for it.
 * 2. A deleted log does not wait like other deletions if its database has changed. Mirrors delete files before they get
 *    others, so the log is gone when the database arrives.
 */
import type { Entry } from "./plan.ts";

const logEnding = /-(wal|shm|journal)$/;

/** The entries that are due, and the deleted files that wait. */
interface Entries {
  readonly due: readonly Entry[];
  readonly gone: readonly Entry[];
}

/** Applies both rules. `waiting` are the changed names that are not due yet. */
export function withDatabaseLogs({ due, gone }: Entries, waiting: readonly string[]): Entries {
  const incomplete = new Set(waiting.map(databaseOf));
  const saved = due.filter(({ local, synced }) => local && local.sha256 !== synced?.sha256);
  const changed = new Set([...waiting, ...saved.map(({ name }) => name)]);
  const { logs = [], others = [] } = Object.groupBy(
    gone,
    ({ name }) => logEnding.test(name) && changed.has(databaseOf(name)) ? "logs" : "others",
  );
  const complete = due.filter(({ name }) => !incomplete.has(databaseOf(name)));
  return { due: [...complete, ...logs], gone: others };
}

/** The name of the database that a log belongs to; any other name as it is. */
function databaseOf(name: string): string {
  return name.replace(logEnding, "");
}
