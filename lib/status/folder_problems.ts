/** The part of the health (`health.ts`) that is about mirrors and backups. */
import { lostNamesMax } from "../protocol/health.ts";
import { isExpected, troubleOf } from "../protocol/internal_files/backup_states.ts";
import type { ListedBackup, ListedMirror, MirrorList } from "../protocol/internal_files/mirror_list.ts";
import type { AllClear } from "../protocol/requests.ts";
import { type Found, hashOf, type Identity, isAccepted, keyOf, keysOf } from "./found_problem.ts";
import { nameMirror } from "./mirrors.ts";
import * as words from "./problem_words.ts";

/** A mirror that has been away for so many milliseconds is a problem. */
const awayMsMax = 14 * 86_400_000;

type Folders = Pick<MirrorList, "mirrors" | "backups">;

/** All that the problems of a list depend on. */
export interface Circumstances {
  /** The marks of the ring's secret: a mirror with another one cannot connect. Empty or absent if any can. */
  readonly secretMarks?: readonly string[];
  /** Whether the owner has dismissed the problem with this ID. */
  readonly isDismissed?: (id: string) => boolean;
  /** In milliseconds since 1970. */
  readonly now: number;
}

/** The problems of a list, also the dismissed ones. */
export function findFolderProblems({ mirrors, backups }: Folders, facts: Circumstances): Found[] {
  const found = [
    ...backups.flatMap((backup) => findBackup(backup, facts.now)),
    ...mirrors.flatMap(findMirror),
    ...byComputer(mirrors.filter((mirror) => isAbsent(mirror, facts))).flatMap((group) =>
      findAbsence(group, { ...facts, all: mirrors })
    ),
  ];
  return found.map((one) => ({ formerKeys: keysOf(one), ...one }));
}

/** The problems that the last reports rule out. A mirror that still has work may get stuck again. */
export function findAllClears({ mirrors, backups }: Folders, facts: Circumstances): AllClear[] {
  const present = mirrors.filter((mirror) => mirror.folderGoneAt === undefined && !isAbsent(mirror, facts));
  const equal = mirrors.filter(({ state, waiting, stuckCount }) => state !== "behind" && waiting + stuckCount === 0);
  const complete = backups.filter(({ doneAt, triedAt, watchedAt }) => doneAt === triedAt && watchedAt === undefined)
    .filter((backup) => troubleOf(backup, facts.now) === undefined);
  return [
    ...complete.map((one) => ({ key: keyOf(backupIdentity(one)), title: words.backupWorks(one) })),
    ...present.map((one) => ({ key: keyOf(absenceIdentity(one)), title: words.mirrorIsBack(one) })),
    ...equal.map((one) => ({ key: keyOf(mirrorIdentity(one)), title: words.mirrorWorks(one) })),
  ];
}

/** A list without the mirrors and backups that do not run, and that the owner has dismissed. Each returns when it runs. */
export function withoutDismissed<List extends Folders>(list: List, facts: Circumstances): List {
  const away = list.mirrors.filter(({ state }) => state === "away");
  const ended = new Set(away.filter((mirror) => isAccepted(absenceIdentity(mirror), facts.isDismissed)));
  for (const group of byComputer(away.filter((mirror) => !ended.has(mirror) && mirror.folderGoneAt === undefined))) {
    // The dismissed absence was that of the mirrors which have left first.
    const last = group.findLastIndex((mirror) =>
      isAccepted(absenceIdentity(group[0] ?? mirror, mirror), facts.isDismissed)
    );
    for (const mirror of group.slice(0, last + 1)) ended.add(mirror);
  }
  return {
    ...list,
    mirrors: list.mirrors.filter((mirror) => !ended.has(mirror)),
    backups: list.backups.filter((backup) => !isBackupDismissed(backup, facts)),
  };
}

/** Whether a dismissal has taken a backup off the list. An expected one stays there until it is late. */
export function isBackupDismissed(backup: ListedBackup, { isDismissed, now }: Circumstances): boolean {
  if (isExpected(backup) && troubleOf(backup, now) !== "late") return false;
  return findBackup(backup, now).some((found) => isAccepted(found, isDismissed));
}

function findBackup(backup: ListedBackup, now: number): Found[] {
  const trouble = troubleOf(backup, now);
  if (trouble === undefined) return [];
  const { path, doneAt, triedAt, watchedAt, failure, held } = backup;
  return [{
    ...backupIdentity(backup),
    since: trouble === "late" ? doneAt ?? triedAt : triedAt,
    names: [failure === undefined ? path : `${path}: ${failure}`],
    mark: `${trouble} ${held ?? watchedAt ?? doneAt}`,
    ...words.backup(backup, { trouble, now }),
  }];
}

/** The problem that a mirror has reported. It lasts while the mirror is away, unless a program was only writing. */
function findMirror(mirror: ListedMirror): Found[] {
  const { state, path, folder, stuck, stuckCount, busyCount = 0, seenAt, folderGoneAt, worst = mirror } = mirror;
  if (folderGoneAt !== undefined) {
    return [{
      ...absenceIdentity(mirror),
      since: folderGoneAt,
      names: [path],
      size: 1,
      ...words.mirrorWithoutFolder(mirror),
    }];
  }
  if (state !== "stuck" && stuckCount <= busyCount) return [];
  return [{
    ...mirrorIdentity(mirror),
    noticedAt: seenAt,
    names: stuck.map(({ name }) => folder + name),
    // Without the codes: a dismissal outlasts the upgrade of a mirror.
    mark: hashOf([worst.stuckCount, worst.stuck.map(({ name, reason }) => ({ name, reason }))]),
    size: stuckCount,
    ...words.stuckMirror(mirror),
  }];
}

/** The one problem of the absent mirrors of a computer. */
function findAbsence(
  mirrors: readonly ListedMirror[],
  facts: Circumstances & { all: readonly ListedMirror[] },
): Found[] {
  const [first, last] = [mirrors.at(0), mirrors.at(-1)];
  if (first === undefined || last === undefined) return [];
  return [{
    ...absenceIdentity(first, last),
    formerKeys: facts.all.flatMap((one) => nameMirror(one) === nameMirror(first) ? keysOf(absenceIdentity(one)) : []),
    since: last.seenAt,
    size: mirrors.length,
    names: mirrors.slice(0, lostNamesMax).map(({ path }) => path),
    ...lacksSecret(last, facts) ? words.mirrorWithoutSecret(last) : words.silentMirror(last, facts.now),
  }];
}

function isAbsent(mirror: ListedMirror, facts: Circumstances): boolean {
  return mirror.state === "away" && mirror.folderGoneAt === undefined &&
    (lacksSecret(mirror, facts) || facts.now - mirror.seenAt > awayMsMax);
}

function lacksSecret({ secretMark }: ListedMirror, { secretMarks = [] }: Circumstances): boolean {
  return secretMark !== undefined && secretMarks.length > 0 && !secretMarks.includes(secretMark);
}

/** The mirrors of each computer, in the order in which they were last seen. */
function byComputer(mirrors: readonly ListedMirror[]): ListedMirror[][] {
  const sorted = mirrors.toSorted((a, b) => a.seenAt - b.seenAt || (a.path < b.path ? -1 : 1));
  return [...Map.groupBy(sorted, nameMirror).values()];
}

function backupIdentity({ machine, computer = machine, path }: ListedBackup): Identity {
  return { kind: "backup", about: hashOf([computer, path]), formerly: hashOf([machine, path]) };
}

function mirrorIdentity({ machine, computer = machine, path, key }: ListedMirror): Identity {
  return { kind: "mirror", about: hashOf([computer, path, key]), formerly: hashOf([machine, path, key]) };
}

/** Identifies the problem that the mirrors from `first` to `last` transfer nothing, whatever the reason is. */
function absenceIdentity(first: ListedMirror, last = first): Identity {
  const mark = last === first ? first.folderGoneAt ?? first.seenAt : `${last.seenAt} ${last.path}`;
  return { ...mirrorIdentity(first), part: "absent", mark };
}
