/**
 * The list of mirrors: one of the internal files, so it has no versions, and only the secret opens it.
 *
 * 1. A mirror sends a report with its WATCH when its state has changed. It sends no heartbeats: its connection shows
 *    that it runs.
 * 2. Its server writes the report into the list (`lib/server/access/computers/mirror_keeper.ts`), and notes when the
 *    connection ends.
 * 3. `ring status` and the page show the list, and `--notify` sends its changes.
 *
 * Backups report in the same way, once at their end (`backup_states.ts`). Both stay listed until the owner dismisses
 * them (`withoutDismissed` in `lib/status/folder_problems.ts`).
 */
import { isLive, type Member } from "../../ring/membership/member.ts";
import { ignoring } from "../../runtime/errors.ts";
import {
  asName,
  listOf,
  objectOf,
  oneOf,
  readCount,
  readDate,
  readDigest,
  readId,
  readLabel,
  readTrue,
  textUpTo,
} from "../field.ts";
import { isLongerThan } from "../records/name.ts";
import { codeOfOldSentence, readCode } from "../wire/code_fields.ts";
import { ProtocolError } from "../wire/protocol_error.ts";
import { backupsMax, currentBackups, intervalsMax, isSameFolder } from "./backup_states.ts";

/** The most mirrors in the list. Those with a key are dropped first, and then those that were seen longest ago. */
export const mirrorsMax = 100;

/** The most events in the list, and in one report. */
export const mirrorEventsMax = 20;

/** The most stuck files that a report names. */
export const stuckNamedMax = 10;

/** The longest name, path or reason in a report, in bytes. */
const textBytesMax = 400;

const dayMs = 24 * 60 * 60 * 1000;

/** How long the list keeps an event, in milliseconds. */
const eventKeptMs = 7 * dayMs;

/** How long a list without `isLasting` keeps an absent mirror, and a backup after its last try, in milliseconds. */
const briefKeptMs = { mirror: 30 * dayMs, backup: 100 * dayMs };

/** The content of the file. The newest event is the first. */
export interface MirrorList {
  readonly mirrors: readonly ListedMirror[];
  readonly events: readonly ListedEvent[];
  readonly backups: readonly ListedBackup[];
  /** Whether entries stay until they are dismissed. A list without it may have expired ones that were no longer shown. */
  readonly isLasting?: true;
}

export const emptyMirrorList: MirrorList = { mirrors: [], events: [], backups: [] };

const readText = textUpTo(textBytesMax);
const states = ["current", "behind", "stuck"] as const;
const readStuckFields = objectOf({ name: readText, reason: readText }, { code: readCode });
const readStuck: typeof readStuckFields = (value, at) => {
  const stuck = readStuckFields(value, at);
  return stuck.code === undefined ? { ...stuck, ...codeOfOldSentence(stuck.reason) } : stuck;
};
const reported = {
  /** How many files wait for their transfer, without the stuck ones. */
  waiting: readCount,
  /** The first stuck files and folders, by their names in the folder. The name is empty for the whole folder. */
  stuck: listOf(readStuck, stuckNamedMax),
  stuckCount: readCount,
};
const reportedOptions = {
  /** When its folder vanished, by its own clock. The state is `stuck` then. */
  folderGoneAt: readDate,
  /** The ignored files that the ring lacks, with the first of their names in the folder. Absent if there are none. */
  unsent: objectOf({ count: readCount, names: listOf(readText, stuckNamedMax) }),
  /** How many files are stuck only because a program keeps writing them; absent for none. */
  busyCount: readCount,
};
const source = { machine: readText, path: readText };
const computerSource = {
  /** The ID of its computer, if that has joined with a key of its own. */
  computerId: readLabel,
  /** The name of that computer. Unlike its ID, it stays when the computer joins again. */
  computer: readText,
};
const mirrorSource = {
  /** The name of the mirror's key; absent if it has the ring's secret. */
  key: readText,
  ...computerSource,
};
const event = {
  id: readLabel,
  /** An `exposure` is a public file that may be a renamed private one. In a `revert`, files have got older contents. */
  type: oneOf(["conflict", "deletion", "exposure", "revert"]),
  /** How many files it concerns, and the name of the first one in the ring. */
  count: readCount,
  name: readText,
};

/** An event that the owner should know about, with the ID of the `command` that has deleted or replaced the files. */
export type MirrorEvent = ReturnType<typeof readReportedEvent>;
const readReportedEvent = objectOf(event, { command: readLabel });

/** The state of a mirror, in a WATCH. */
export type MirrorReport = ReturnType<typeof readMirrorReport>;
export const readMirrorReport = objectOf({
  /** The folder on its machine. */
  path: readText,
  state: oneOf(states),
  ...reported,
  /** The events that no server has confirmed yet, the oldest first. */
  events: listOf(readReportedEvent, mirrorEventsMax),
}, {
  /** Absent if the machine has no name. */
  machine: readText,
  /** More events: a mirror may send its `revert` events here. A stored list may have this field, too. */
  laterEvents: listOf(readReportedEvent, mirrorEventsMax),
  ...reportedOptions,
});

const backupResult = {
  /** Why it has failed; absent if it is complete. */
  failure: readText,
  /** The code of `failure`, if it has one. */
  code: readCode,
  /** How often a timer runs it, in milliseconds; absent if that is unknown. */
  periodMs: readCount,
  /** The dated folder that stays after a large cleanup. The backup is complete then, and `failure` only explains this. */
  held: readText,
};

/** The result of one `ring backup`, in a WATCH. */
export type BackupReport = ReturnType<typeof readBackupReport>;
export const readBackupReport = objectOf({ path: readText }, { machine: readText, ...backupResult });

/** The timer of a backup was installed. It `replaces` one for another folder. */
export type InstalledBackup = ReturnType<typeof readInstalledBackup>;
export const readInstalledBackup = objectOf({ path: readText, periodMs: readCount }, {
  machine: readText,
  replaces: readText,
});

/** A mirror cannot start, as its folder is missing. Only a ring that lists this mirror takes note. */
export type MissingFolder = ReturnType<typeof readMissingFolder>;
export const readMissingFolder = objectOf({
  /** The SHA-256 of its `path`. Without its state, the mirror has to tell all rings that the user has joined. */
  pathSha256: readDigest,
}, { machine: readText });

/** A folder that gets backups. All times are in milliseconds since 1970, by the clock of a server. */
export type ListedBackup = ReturnType<typeof readBackup>;
const readBackup = objectOf({
  ...source,
  /** Its last run, or its installation if there was none. */
  triedAt: readDate,
}, {
  ...backupResult,
  /** The end of the last complete backup; absent if there was none. */
  doneAt: readDate,
  /** When it was installed, or has failed after a dismissal, if it was not complete since. Its lateness counts from then. */
  watchedAt: readDate,
  /** The time between the last two complete backups, in milliseconds. */
  intervalMs: readCount,
  /** The last few of these times, the newest first, without those within one day. */
  intervalsMs: listOf(readCount, intervalsMax),
  ...computerSource,
});

/** A mirror with its last report. */
export type ListedMirror = ReturnType<typeof readMirror>;
const readMirror = objectOf({
  ...source,
  /** The folder of the ring: empty for all files, or with a slash at its end. */
  folder: asName(readText),
  state: oneOf([...states, "away"]),
  ...reported,
  /** When a server has last noted that it runs, in milliseconds since 1970. */
  seenAt: readDate,
}, {
  ...mirrorSource,
  /** The server that it is connected to; absent if it is away. */
  server: readId,
  ...reportedOptions,
  /** An earlier report that had all its stuck files, and perhaps more. Its dismissal still counts. */
  worst: objectOf({ stuck: reported.stuck, stuckCount: readCount }),
  /** Stands for the secret that the ring had then (`MirrorKeeper.secretMarks`). */
  secretMark: readText,
});

/** An event of a mirror. `at` is in milliseconds since 1970. It `isTold` if it was sent to the webhook. */
export type ListedEvent = ReturnType<typeof readEvent>;
const readEvent = objectOf(
  { ...source, ...event, at: readDate },
  { ...mirrorSource, command: readLabel, isTold: readTrue },
);

const readList = objectOf(
  { version: oneOf([1]), mirrors: listOf(readMirror, mirrorsMax), events: listOf(readEvent, mirrorEventsMax) },
  { backups: listOf(readBackup, backupsMax), laterEvents: listOf(readEvent, mirrorEventsMax), isLasting: readTrue },
);

/** Shortens a text so that a report can have it. Keeps its start, which has the folders of a name, and its end. */
export function fitText(text: string): string {
  const whole = text.toWellFormed();
  if (!isLongerThan(whole, textBytesMax)) return whole;
  for (let half = textBytesMax / 2;; half--) {
    const short = `${whole.slice(0, half)}…${whole.slice(-half)}`.toWellFormed();
    if (!isLongerThan(short, textBytesMax)) return short;
  }
}

/** Decodes the file. A missing or damaged one, or one of a later release, is empty. */
export function decodeMirrorList(text: string | undefined): MirrorList {
  const list = ignoring([SyntaxError, ProtocolError], () => readList(JSON.parse(text ?? ""), "the list of mirrors"));
  if (list === undefined) return emptyMirrorList;
  const { mirrors, events, backups = [], laterEvents = [], isLasting } = list;
  return {
    mirrors,
    events: [...laterEvents, ...events].sort((a, b) => b.at - a.at),
    backups,
    ...(isLasting && { isLasting }),
  };
}

export function encodeMirrorList(list: MirrorList): string {
  return `${JSON.stringify({ version: 1, ...list })}\n`;
}

/** The state of a mirror whose folder is gone. The stuck entry is for readers that ignore `folderGoneAt`. */
export function folderGoneFields(since: number) {
  const stuck = [{ name: "", reason: "The folder is gone, perhaps with its disk" }];
  return { state: "stuck", folderGoneAt: Math.round(since), waiting: 0, stuck, stuckCount: 1 } as const;
}

/** A new report with its `worst`, unless another file is stuck now, or the mirror is up to date. */
export function withWorst(mirror: ListedMirror, listed: readonly ListedMirror[]): ListedMirror {
  const before = listed.find((other) => other.key === mirror.key && isSameFolder(other, mirror));
  const { stuck = [], stuckCount = 0 } = before?.worst ?? before ?? {};
  const isNew = ({ name }: { name: string }) => stuck.length === stuckCount && stuck.every((one) => one.name !== name);
  const isWorse = mirror.stuckCount > stuckCount || mirror.stuck.some(isNew);
  return isWorse || stuckCount === 0 || mirror.state === "current"
    ? mirror
    : { ...mirror, worst: { stuck, stuckCount } };
}

/** A mirror whose connection has ended. */
export function asAway({ server: _, ...mirror }: ListedMirror): ListedMirror {
  return { ...mirror, state: "away" };
}

/**
 * The list as it is at the time `now`, within its limits. The mirrors of dead servers are away. A mirror that is away
 * is dropped when a later one has its computer and its path.
 */
export function currentList(
  list: MirrorList,
  { members, now }: { readonly members: readonly Member[]; readonly now: number },
): MirrorList {
  const live = new Set(members.filter(isLive).map(({ id }) => id));
  const isAway = ({ state }: ListedMirror) => state === "away";
  const mirrors = list.mirrors.map((mirror) => live.has(mirror.server ?? "") ? mirror : asAway(mirror)).sort((a, b) =>
    Number(a.key !== undefined) - Number(b.key !== undefined) ||
    Number(isAway(a)) - Number(isAway(b)) || b.seenAt - a.seenAt
  ).filter((mirror, index, all) => {
    if (!isAway(mirror)) return true;
    const first = all.findIndex((other) => other.key === mirror.key && isSameFolder(other, mirror));
    return first === index && (list.isLasting || now - mirror.seenAt <= briefKeptMs.mirror);
  });
  const events = list.events.filter(({ at }) => now - at <= eventKeptMs);
  const backups = list.backups.filter(({ triedAt }) => list.isLasting || now - triedAt <= briefKeptMs.backup);
  return {
    mirrors: mirrors.slice(0, mirrorsMax),
    events: events.slice(0, mirrorEventsMax),
    backups: currentBackups(backups, now),
  };
}
