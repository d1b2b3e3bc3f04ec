/**
 * The backups in the list of mirrors (`mirror_list.ts`). `ring backup` reports each result, so the ring notices a
 * backup that fails, and one that does not run any more.
 */
import type { BackupReport } from "../../ring/request.ts";

/** The most backups in the list. Those that were tried longest ago are dropped. */
export const backupsMax = 50;

const dayMs = 24 * 60 * 60 * 1000;

/** A backup is late after this many milliseconds, or after `lateIntervals` of its period if that is longer. */
const lateMsMin = 2.5 * dayMs;
const lateIntervals = 1.5;

/** The usual interval of a backup is the median of so many. */
export const intervalsMax = 5;

/** The reasons why a backup needs attention. */
export const backupTroubles = ["failed", "late"] as const;

export type BackupTrouble = typeof backupTroubles[number];

/** A folder that gets backups. All times are in milliseconds since 1970, by the clock of a server. */
export interface ListedBackup extends BackupReport {
  readonly machine: string;
  /** The ID and the name of its computer, if that has a key of its own. */
  readonly computerId?: string;
  readonly computer?: string;
  readonly triedAt: number;
  /** The end of the last complete backup; absent if there was none. */
  readonly doneAt?: number;
  /** The time between the last two complete backups, in milliseconds. */
  readonly intervalMs?: number;
  /** The last few of these times, the newest first. */
  readonly intervalsMs?: readonly number[];
  /** The trouble that a server of an older release has sent to the webhook since the last complete backup. */
  readonly told?: BackupTrouble;
}

/** Why a backup needs attention at the time `now`; `undefined` if all is well. */
export function troubleOf(backup: ListedBackup, now: number): BackupTrouble | undefined {
  const { triedAt, doneAt = triedAt, failure } = backup;
  if (now - doneAt > Math.max(lateMsMin, lateIntervals * (periodOf(backup) ?? 0))) return "late";
  return failure === undefined ? undefined : "failed";
}

/** The period of a backup's timer, or else its usual interval, which one long gap does not change. */
function periodOf(backup: ListedBackup): number | undefined {
  const intervals = intervalsOf(backup).toSorted((a, b) => a - b);
  return backup.periodMs ?? intervals[Math.floor((intervals.length - 1) / 2)];
}

/** An older release keeps only the last interval. */
function intervalsOf({ intervalMs, intervalsMs }: ListedBackup): readonly number[] {
  return intervalsMs ?? (intervalMs === undefined ? [] : [intervalMs]);
}

/** The folder of a backup or a mirror. */
type Folder = Pick<ListedBackup, "machine" | "path" | "computer">;

/** Whether two entries are about the same folder. Two computers may have one host name, such as `raspberrypi`. */
export function isSameFolder(a: Folder, b: Folder): boolean {
  return a.machine === b.machine && a.path === b.path && (a.computer ?? b.computer) === (b.computer ?? a.computer);
}

/** The backups after a report. The newest one is the first. */
export function withReport(
  backups: readonly ListedBackup[],
  report: Pick<ListedBackup, keyof BackupReport | "triedAt" | "computerId" | "computer">,
): readonly ListedBackup[] {
  const before = backups.find((backup) => isSameFolder(backup, report));
  const { triedAt: doneAt } = report;
  const intervalMs = Math.max(0, doneAt - (before?.doneAt ?? doneAt));
  const interval = before?.doneAt !== undefined &&
    { intervalMs, intervalsMs: [intervalMs, ...intervalsOf(before)].slice(0, intervalsMax) };
  const isComplete = report.failure === undefined || report.held !== undefined;
  const { held: _, ...earlier } = before ?? report;
  const after = isComplete ? { ...report, doneAt, ...interval } : { ...earlier, ...report };
  return [after, ...backups.filter((backup) => backup !== before)];
}

/**
 * The backups that the list keeps at the time `now`. A folder without a timer that was not used twice is no habit: it
 * is dropped when it is late, if its machine goes on with another one.
 */
export function currentBackups(backups: readonly ListedBackup[], now: number): readonly ListedBackup[] {
  const active = backups.filter((backup) => troubleOf(backup, now) === undefined);
  const isReplaced = (backup: ListedBackup) =>
    periodOf(backup) === undefined && troubleOf(backup, now) === "late" &&
    active.some(({ machine }) => machine === backup.machine);
  return backups.filter((backup) => !isReplaced(backup)).slice(0, backupsMax);
}
