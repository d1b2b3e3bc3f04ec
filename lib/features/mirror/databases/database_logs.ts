/**
 * Treats a database of SQLite and its logs as one thing: `a.db` with `a.db-wal`, `a.db-shm` and `a.db-journal`.
 *
 * SQLite applies any log that it finds beside a database. With an older log, or that of another machine, rows are lost.
 *
 * 1. While one of these files is not complete, the others wait for it. They travel in one batch (`transfers.ts`).
 * 2. A deleted log does not wait like other deletions if its database has changed. Mirrors delete files before they get
 *    others, so the log is gone when the database arrives.
 * 3. The ring accepts a log only together with its database, and only if nobody else has changed either.
 * 4. If both sides have changed some of these files, all files of the folder become one conflict copy. Dates do not
 *    decide: closing a database gives it a new one without any commit. For the same reason, a change does not win over
 *    a deletion.
 * 5. If `.ringignore` leaves out a database, its logs take no part either (`mirrored_names.ts`).
 * 6. The mirror changes no file of an open database (`plan.ts`): the program would write its later commits into files
 *    that have no name any more. SQLite's lock tells (`askLock`). Where that cannot be asked, a database is
 *    open while it has a log that a program on this machine has made.
 * 7. A database with such a log may be open although its lock is free. The mirror changes only a copy of its files
 *    (`aside_databases.ts`).
 * 8. An upload replaces only the database. The mirror deletes the logs that a mirror, a restore or an undo had
 *    written with the former one.
 */

import { bringsBack, commandKindOf } from "../../../protocol/records/command_kind.ts";
import { originOf } from "../../../protocol/records/origin.ts";
import {
  databaseOf,
  databaseStart,
  filesOfDatabase,
  isLog,
  logsOf,
  pageBytesMin,
} from "../../../file_kinds/sqlite_files.ts";
import { emptySha256, type FileRecord } from "../../../ring/file_record.ts";
import { openSqlite } from "../../../runtime/system/sqlite.ts";
import { isFault } from "../../../runtime/system_faults.ts";
import { removeIfExists } from "../../../sync/folder/write_file.ts";
import { isMissing } from "../../../sync/local_error.ts";
import { shellWord } from "../../../sync/words.ts";
import type { Contents, MirrorParts } from "../note/bookkeeping.ts";
import { type FileFacts, sizeAndDate, type SyncedFile } from "../note/state.ts";
import { findNewest } from "../observe/ring_versions.ts";
import type { Entry, FolderStep, Get, Plan, Put, RingStep, Step } from "../plan.ts";

/** The first bytes of a rollback journal. Source: SQLite, "Database File Format", section 3. */
const journalStarts = { duringCommit: "d9d505f920a163d7", otherwise: "0000000000000000" };

/** The first bytes of a write-ahead log, for both byte orders. Source: the same, section 4.1. */
const walStarts = ["377f0682002de218", "377f0683002de218"];

/** The entries that are due, and the deleted files that wait. */
interface Entries {
  readonly due: readonly Entry[];
  readonly gone: readonly Entry[];
}

/** Applies the first two rules. `waiting` are the changed names that are not due yet. */
export function withDatabaseLogs({ due, gone }: Entries, waiting: IteratorObject<string>): Entries {
  if (due.length + gone.length === 0) return { due, gone };
  const databases = new Set([...due, ...gone].map(({ name }) => databaseOf(name)));
  const incomplete = new Set(waiting.filter((name) => isLog(name) || databases.has(name)).map(databaseOf));
  const isComplete = ({ name }: Entry) => !incomplete.has(databaseOf(name));
  const changed = new Set(
    due.filter(({ local, synced, remote }) => local?.sha256 !== synced?.sha256 || remote?.stamp !== synced?.stamp).map((
      { name },
    ) => name),
  );
  const { logs = [], others = [] } = Object.groupBy(
    gone.filter(isComplete),
    ({ name }) => isLog(name) && changed.has(databaseOf(name)) ? "logs" : "others",
  );
  return { due: [...due.filter(isComplete), ...logs], gone: others };
}

/** Whether a file is a log that a program here has made or written, and not one that the mirror has downloaded. */
export function isOwnLog(
  name: string,
  { facts, synced }: { facts: FileFacts; synced: SyncedFile | undefined },
): boolean {
  return isLog(name) && (synced === undefined || synced.isOwn || sizeAndDate(facts) !== sizeAndDate(synced.facts));
}

/**
 * The evidence that a program has the database of a name open; `undefined` if there is none. Call this only before a
 * replacement: the question may disturb that program.
 */
export function findOpenSign(name: string, parts: MirrorParts): "lock" | "logs" | undefined {
  const { tree, writer } = parts;
  const database = databaseOf(name);
  if (tree.findFacts(database) === undefined) return undefined;
  const answer = canAskLock(database, parts)
    ? tree.probe(database, (path) => askLock(path, writer.newTemporaryPath()))
    : "unknown";
  if (answer === "unknown") return findOwnLogs(name, parts).length > 0 ? "logs" : undefined;
  return answer === "locked" ? "lock" : undefined;
}

function canAskLock(database: string, parts: MirrorParts): boolean {
  const facts = parts.tree.traits.isLocal ? parts.tree.findFacts(database) : undefined;
  return facts !== undefined && facts.size % pageBytesMin === 0 && isSqlite(database, parts);
}

/** Whether a program may have the database of a name open, even if its lock is free. */
export function mayHaveLostLock(name: string, parts: MirrorParts): boolean {
  return canAskLock(databaseOf(name), parts) && findOwnLogs(name, parts).some((log) => !parts.writer.isDetached(log));
}

/** The logs of the folder that the ring has left unchanged, and that SQLite would apply to the file of this step. */
export function findStayingLogs({ name, sha256, record }: Get, { tree, state, ring }: MirrorParts): readonly string[] {
  if (sha256 === record.sha256 || isOfWholeDatabase(record)) return [];
  return logsOf(name).filter((log) =>
    state.findFile(log) !== undefined && !ring.changed.has(log) &&
    mayStartWith(tree.pathOf(log), [...walStarts, journalStarts.duringCommit])
  );
}

/** Whether the command of a record changes a database together with its logs. */
function isOfWholeDatabase(record: FileRecord): boolean {
  const origin = originOf(record);
  return commandKindOf(origin).type === "mirror" || bringsBack(origin);
}

/** Whether the ring's log belongs to the former database. Programs may upload a log first, and then its database. */
export async function isSentWithDatabase(log: string, { remote, ring }: MirrorParts): Promise<boolean> {
  const record = await remote.ask((client) => findNewest(client, ring.nameInRing(log)));
  return record !== undefined && isOfWholeDatabase(record);
}

/** Whether a file of the folder begins like a database. */
export function isSqlite(name: string, { tree }: MirrorParts): boolean {
  return tree.findFacts(name) !== undefined && mayStartWith(tree.pathOf(name), [databaseStart]);
}

/** Whether a file is a log that its database does not need, such as those that a query leaves. */
export function isSpentLog(name: string, parts: MirrorParts): boolean {
  return isLog(name) && !hasRows(name, parts) && isSqlite(databaseOf(name), parts);
}

/** Whether SQLite would apply this log. */
function hasRows(log: string, { tree }: MirrorParts): boolean {
  if (log.endsWith("-shm") || !tree.findFacts(log)?.size) return false;
  return log.endsWith("-wal") || mayStartWith(tree.pathOf(log), [journalStarts.duringCommit]);
}

/**
 * Whether a database has rows in a log that the plan of these `contents` has not seen: an ignored one, or a new one.
 */
export function hasUnplannedLog(
  database: string,
  { contents, parts }: { contents: Contents; parts: MirrorParts },
): boolean {
  const { tree, state, selection } = parts;
  return [`${database}-wal`, `${database}-journal`].some((log) => {
    if (contents.has(log) || !hasRows(log, parts)) return false;
    const [facts, synced] = [tree.findFacts(log), state.findFile(log)];
    const isSynced = facts && synced && sizeAndDate(facts) === sizeAndDate(synced.facts);
    return !isSynced || selection.reasonForFile(log) !== undefined;
  });
}

function findOwnLogs(name: string, { tree, state }: MirrorParts): readonly string[] {
  return filesOfDatabase(name).filter(isLog).filter((log) => {
    const facts = tree.findFacts(log);
    // Some programs leave an empty journal, and people have files such as `travel-journal`.
    return facts !== undefined && isOwnLog(log, { facts, synced: state.findFile(log) }) &&
      (!log.endsWith("-journal") || mayStartWith(tree.pathOf(log), Object.values(journalStarts)));
  });
}

/**
 * Whether the first eight bytes of a file are among `starts`, in hex. True for a file that exists, and cannot be read.
 */
function mayStartWith(path: string, starts: readonly string[]): boolean {
  try {
    using file = Deno.openSync(path);
    const start = new Uint8Array(8);
    return file.readSync(start) === start.length && starts.includes(start.toHex());
  } catch (error) {
    return !isMissing(error);
  }
}

/** Why a database waits, and what to do about it; `undefined` if it is not open. */
export function findOpenText(database: string, parts: MirrorParts): string | undefined {
  const sign = findOpenSign(database, parts);
  if (sign === undefined) return undefined;
  const what = parts.ring.find(database)?.deleted ? "was deleted or renamed" : "has changed";
  const text = `${database} ${what} in the ring, and waits until the program that has it open here closes it`;
  if (sign === "lock") return text;
  // With a relative name, sqlite3 would succeed in any folder, and leave the rows in the log.
  return `${text}. If none has, as after a crash, open it once: sqlite3 ${
    shellWord(parts.tree.pathOf(database))
  } .tables; ` +
    `then delete what is left of ${findOwnLogs(database, parts).join(" and ")}`;
}

/** Whether a step changes rows. Opening and closing a database makes and removes an index and empty logs. */
function changesRows(step: RingStep | FolderStep): boolean {
  if (step.name.endsWith("-shm")) return false;
  if (step.type === "remove" || step.type === "erase") return !isLog(step.name);
  const sha256 = step.type === "put" ? step.sha256 : step.record.sha256;
  return !isLog(step.name) || sha256 !== emptySha256;
}

/** Whether both sides have changed the file of a step. A log that the ring has deleted does not count. */
export function isConflict(step: Step): boolean {
  return "keep" in step || "loser" in step || ("undeletes" in step && !isLog(step.name));
}

/** The databases that both sides have changed. A database is known by its first bytes, or by a present or last log. */
export function findDatabaseConflicts(
  plan: Plan,
  { contents, parts }: { contents: Contents; parts: MirrorParts },
): readonly string[] {
  const { tree, ring, state } = parts;
  const isThere = (name: string) => {
    const record = ring.find(name);
    return tree.findFacts(name) !== undefined || (record !== undefined && !record.deleted);
  };
  const isDatabase = (name: string) =>
    [`${name}-wal`, `${name}-journal`].some((log) => isThere(log) || state.findFile(log) !== undefined) ||
    isSqlite(name, parts);
  const all = [...plan.ring, ...plan.folder].filter(changesRows);
  return [...Map.groupBy(all, ({ name }) => databaseOf(name))].filter(([database, steps]) => {
    const [sent, received] = [["put", "remove"], ["get", "erase"]].map((types) =>
      steps.some(({ type }) => types.includes(type))
    );
    const hasChangedHere = () => sent || (contents.has(database) && hasUnplannedLog(database, { contents, parts }));
    return (steps.some(isConflict) || (received && hasChangedHere())) && isThere(database) && isDatabase(database);
  }).map(([database]) => database);
}

/**
 * The steps that write unchanged databases again, because they get new logs. Otherwise the ring would accept the log of
 * one machine and the database of another.
 */
export function rewritesOfDatabases(
  steps: readonly RingStep[],
  { state, selection, tree }: Pick<MirrorParts, "state" | "selection" | "tree">,
): readonly Put[] {
  const logs = steps.filter((step) =>
    step.type === "put" && step.replaces === "" && isLog(step.name) && changesRows(step)
  );
  if (logs.length === 0) return [];
  const planned = new Set(steps.map(({ name }) => name));
  return [...Map.groupBy(logs, ({ name }) => databaseOf(name))].flatMap(([name, [log]]) => {
    const synced = state.findFile(name);
    if (synced === undefined || planned.has(name) || selection.reasonForFile(name)) return [];
    // The deletion of this database still waits: a write would record the file as equal.
    if (tree.findFacts(name) === undefined) return [];
    const { sha256, stamp, isExecutable } = synced;
    const series = { after: stamp, first: log?.series.first ?? "" };
    return { type: "put", name, sha256, replaces: stamp, series, isExecutable, from: name };
  });
}

/**
 * Asks SQLite whether a program has a database open. A program holds a lock all the time with WAL or exclusive locking,
 * and otherwise during a transaction.
 *
 * The question goes to a hard link at `link`, a free path in another folder of the disk. There SQLite finds no log to
 * apply, and so changes no byte. The database gets a new change time. A program that opens it in these milliseconds is
 * told that it is busy.
 */
function askLock(path: string, link: string): "locked" | "free" | "unknown" {
  try {
    Deno.linkSync(path, link);
    // SQLite would open a protected file only for reading, and then take no lock.
    Deno.openSync(link, { write: true }).close();
    using database = openSqlite(link);
    database.exec("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; ROLLBACK");
    return "free";
  } catch (error) {
    // The disk may have no hard links, and the database may be another user's, or damaged without its log.
    return isFault(error, "sqliteLocked") ? "locked" : "unknown";
  } finally {
    for (const ending of ["", "-wal", "-shm", "-journal"]) removeIfExists(link + ending);
  }
}
