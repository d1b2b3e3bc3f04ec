/**
 * The backups in the list of mirrors (`mirror_list.ts`). `ring backup` reports each result, so the ring notices a backup
 * that fails, and one that does not run any more.
 */
import type { BackupReport } from "../../ring/request.ts";

/** The most backups in the list. Those that were tried longest ago are dropped. */
export const backupsMax = 50;

const dayMs = 24 * 60 * 60 * 1000;

/** A backup is late after this many milliseconds, or after `lateIntervals` of its own interval if that is longer. */
const lateMsMin = 2.5 * dayMs;
const lateIntervals = 1.5;

/** How long the list keeps a backup after its last try, in milliseconds. */
const keptMs = 100 * dayMs;

/** The reasons why a backup needs attention. */
export const backupTroubles = ["failed", "late"] as const;

export type BackupTrouble = typeof backupTroubles[number];

/** A folder that gets backups. All times are in milliseconds since 1970, by the clock of a server. */
export interface ListedBackup extends BackupReport {
  readonly machine: string;
  readonly triedAt: number;
  /** The end of the last complete backup; absent if there was none. */
  readonly doneAt?: number;
  /** The time between the last two complete backups, in milliseconds. */
  readonly intervalMs?: number;
  /** The trouble that a server of an older release has sent to the webhook since the last complete backup. */
  readonly told?: BackupTrouble;
}

/** Why a backup needs attention at the time `now`; `undefined` if all is well. */
export function troubleOf(
  { triedAt, doneAt = triedAt, intervalMs = 0, failure }: ListedBackup,
  now: number,
): BackupTrouble | undefined {
  if (now - doneAt > Math.max(lateMsMin, lateIntervals * intervalMs)) return "late";
  return failure === undefined ? undefined : "failed";
}

/** Whether two entries are about the same folder. */
export function isSameBackup(a: BackupReport, b: BackupReport): boolean {
  return a.machine === b.machine && a.path === b.path;
}

/** The backups after a report. The newest one is the first. */
export function withReport(
  backups: readonly ListedBackup[],
  report: Pick<ListedBackup, keyof BackupReport | "triedAt">,
): readonly ListedBackup[] {
  const before = backups.find((backup) => isSameBackup(backup, report));
  const { triedAt: doneAt } = report;
  const interval = before?.doneAt === undefined ? {} : { intervalMs: Math.max(0, doneAt - before.doneAt) };
  const after = report.failure === undefined ? { ...report, doneAt, ...interval } : { ...before, ...report };
  return [after, ...backups.filter((backup) => backup !== before)];
}

/**
 * The backups that the list keeps at the time `now`. A folder that was not used twice is no habit: it is dropped when
 * it is late, if its machine goes on with another one.
 */
export function currentBackups(backups: readonly ListedBackup[], now: number): readonly ListedBackup[] {
  const active = backups.filter((backup) => troubleOf(backup, now) === undefined);
  const isReplaced = (backup: ListedBackup) =>
    backup.intervalMs === undefined && troubleOf(backup, now) === "late" &&
    active.some(({ machine }) => machine === backup.machine);
  return backups.filter((backup) => now - backup.triedAt <= keptMs && !isReplaced(backup)).slice(0, backupsMax);
}
