/**
 * The backups in the list of mirrors (`mirror_list.ts`). `ring backup` reports each result, so the ring notices a
 * backup that fails, and one that does not run any more.
 *
 * A failure is always a problem. Only an **expected** backup can be late: it has a timer, or has run on three days.
 */
import type { BackupReport, InstalledBackup, ListedBackup } from "./mirror_list.ts";

/** The most backups in the list. Those that were tried longest ago are dropped. */
export const backupsMax = 50;

const dayMs = 24 * 60 * 60 * 1000;

/** The list keeps so many backups that are not expected, for so many milliseconds: each may become a habit. */
const occasional = { countMax: 10, keptMs: 366 * dayMs };

/** A backup without a timer is expected when it has run on so many days. */
const habitDays = 3;

/** A backup is late after this many milliseconds, or after `lateIntervals` of its period if that is longer. */
const lateMsMin = 2.5 * dayMs;
const lateIntervals = 1.5;

/** The usual interval of a backup is the median of so many. */
export const intervalsMax = 5;

/** The reasons why a backup needs attention. */
export type BackupTrouble = "failed" | "late";

/** Why a backup needs attention at the time `now`; `undefined` if all is well. */
export function troubleOf(backup: ListedBackup, now: number): BackupTrouble | undefined {
  const { triedAt, doneAt = triedAt, watchedAt = 0, failure } = backup;
  const lateMs = Math.max(lateMsMin, lateIntervals * (periodOf(backup) ?? 0));
  if (isExpected(backup) && now - Math.max(doneAt, watchedAt) > lateMs) return "late";
  return failure === undefined ? undefined : "failed";
}

/** Whether the ring waits for the next run of a backup. */
export function isExpected(backup: ListedBackup): boolean {
  return backup.periodMs !== undefined || intervalsOf(backup).length + 1 >= habitDays;
}

/** The period of a backup's timer, or else its usual interval, which one long gap does not change. */
function periodOf(backup: ListedBackup): number | undefined {
  const intervals = intervalsOf(backup).toSorted((a, b) => a - b);
  return backup.periodMs ?? intervals[Math.floor((intervals.length - 1) / 2)];
}

/** A stored list may have only the last interval, so there may have been more. */
function intervalsOf({ intervalMs, intervalsMs }: ListedBackup): readonly number[] {
  return intervalsMs ?? (intervalMs === undefined ? [] : [intervalMs, intervalMs]);
}

/** The folder of a backup or a mirror. */
type Folder = Pick<ListedBackup, "machine" | "path" | "computer">;

/**
 * Whether two entries are about the same folder. The host name counts only without the key of a computer: it may change,
 * and two computers may have the same one, such as `raspberrypi`.
 */
export function isSameFolder(a: Folder, b: Folder): boolean {
  const haveKeys = a.computer !== undefined && b.computer !== undefined;
  return a.path === b.path && (haveKeys ? a.computer === b.computer : a.machine === b.machine);
}

/** The fields that a server adds to a message of a backup. */
export type Received = Pick<ListedBackup, "machine" | "triedAt" | "computerId" | "computer">;

/** Tells whether a dismissal has taken a backup off the list. */
interface Dismissals {
  readonly isDismissed?: (backup: ListedBackup) => boolean;
}

/** The backups after a report. The newest one is the first. */
export function withReport(
  backups: readonly ListedBackup[],
  report: BackupReport & Received,
  { isDismissed }: Dismissals = {},
): readonly ListedBackup[] {
  const before = backups.find((backup) => isSameFolder(backup, report));
  const others = backups.filter((backup) => backup !== before);
  if (report.failure === undefined || report.held !== undefined) return [asComplete(report, before), ...others];
  const { held: _held, code: _code, ...earlier } = before ?? report;
  // A run ends the lateness of a backup that was never complete. An earlier dismissal must not hide this failure.
  const isNews = before && (isDismissed?.(before) || (!before.doneAt && troubleOf(before, report.triedAt) === "late"));
  return [{ ...earlier, ...report, ...(isNews && { watchedAt: report.triedAt }) }, ...others];
}

function asComplete(report: BackupReport & Received, before: ListedBackup | undefined): ListedBackup {
  const { triedAt: doneAt } = report;
  let after: ListedBackup = { ...report, doneAt };
  if (before?.doneAt !== undefined) {
    const intervalMs = Math.max(0, doneAt - before.doneAt);
    const isSameDay = Math.floor(doneAt / dayMs) === Math.floor(before.doneAt / dayMs);
    const intervalsMs = [...isSameDay ? [] : [intervalMs], ...intervalsOf(before)].slice(0, intervalsMax);
    after = { ...after, intervalMs, intervalsMs };
  }
  // A run by hand does not end a timer. Once there is a usual interval, that counts: the timer may have been changed.
  return isExpected(after) || before?.periodMs === undefined ? after : { ...after, periodMs: before.periodMs };
}

/** The backups after the installation of a timer. That is no run: repeating it ends no problem, and delays none. */
export function withInstallation(
  backups: readonly ListedBackup[],
  { replaces, ...installed }: InstalledBackup & Received,
  { isDismissed }: Dismissals = {},
): readonly ListedBackup[] {
  const before = backups.find((backup) => isSameFolder(backup, installed));
  const replaced = backups.find((backup) => isSameFolder(backup, { ...installed, path: replaces ?? "" }));
  const isWatched = before?.periodMs !== undefined && !isDismissed?.(before);
  const after = { ...before, ...installed, triedAt: before?.triedAt ?? installed.triedAt };
  return [
    isWatched ? after : { ...after, watchedAt: installed.triedAt },
    ...backups.filter((backup) => backup !== before && backup !== replaced),
  ];
}

/** The backups that the list keeps at the time `now`. A stored one may have an entry for each host name of a computer. */
export function currentBackups(backups: readonly ListedBackup[], now: number): readonly ListedBackup[] {
  const distinct = backups.filter((backup) =>
    backup === backups.find((other) => other.computer === backup.computer && isSameFolder(other, backup))
  );
  const outdated = distinct.filter((backup) => !isExpected(backup) && backup.failure === undefined)
    .filter(({ triedAt }, index) => index >= occasional.countMax || now - triedAt > occasional.keptMs);
  return distinct.filter((backup) => !outdated.includes(backup)).slice(0, backupsMax);
}
