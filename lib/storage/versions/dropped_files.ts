/**
 * Counts the last copies that a store has dropped for space, and decides when that is news.
 *
 * A server whose nightly dumps rotate drops a last copy every night. Its owner dismisses the problem once, and must
 * still hear of the next disaster. So the problem returns only for another folder, or for far more files in a day than
 * are usual for that folder.
 */
import { droppedFoldersMax, lostNamesMax } from "../../protocol/health.ts";
import { foldersAbove } from "../../protocol/records/name.ts";
import type { DroppedFiles, DroppedInFolder } from "../../protocol/requests.ts";

const dayMs = 86_400_000;

/** "Far more" is so many times the usual number, and at least so many files. */
const farMore = { times: 3, files: 10 };

/** The number of one day is the usual one for so many milliseconds: dumps may be weekly. */
const usualMs = 8 * dayMs;

/** Deeper folders count with the one above them, and so do those with a date in their name: `dumps/2026-12-30/`. */
const depthMax = 3;
const datePattern = /\d{4}[-_.]?\d\d[-_.]?\d\d/;

/** The last copy of a file, and when it was dropped, in milliseconds since 1970. */
export interface DroppedCopy {
  readonly name: string;
  readonly loss: "deleted" | "overwritten";
  readonly at: number;
}

/** Adds a dropped copy. */
export function withDropped(dropped: DroppedFiles | undefined, { name, loss, at }: DroppedCopy): DroppedFiles {
  const { since = at, count = 0, overwritten = 0, names = [], folders = [], newsAt = 0 } = dropped ?? {};
  const place = folderOf(name);
  const known = folders.find((folder) => folder.name === place);
  const before = onDayOf(at, known ?? { name: place, count: 0, dayAt: at, inDay: 0, usual: 0 });
  // One file that is replaced every hour is not many files.
  const inDay = before.inDay + (names.includes(name) && before.inDay > 0 ? 0 : 1);
  const isNews = known === undefined || inDay >= Math.max(farMore.files, farMore.times * before.usual);
  const folder = { ...before, count: before.count + 1, inDay, usual: isNews ? inDay : before.usual };
  return {
    since,
    lastAt: at,
    count: count + 1,
    overwritten: overwritten + Number(loss === "overwritten"),
    names: [...new Set([name, ...names])].slice(0, lostNamesMax),
    folders: [folder, ...folders.filter((other) => other !== known)].slice(0, droppedFoldersMax),
    newsAt: isNews ? Math.max(at, newsAt + 1) : newsAt,
    ...(!isNews && dropped?.isAccepted && { isAccepted: true }),
  };
}

/** Notes a dismissal: the numbers that the owner has seen are the usual ones. */
export function acceptDropped(dropped: DroppedFiles): DroppedFiles {
  if (dropped.isAccepted || dropped.folders === undefined) return dropped;
  const folders = dropped.folders.map((folder) => ({ ...folder, usual: Math.max(folder.usual, folder.inDay) }));
  return { ...dropped, folders, isAccepted: true };
}

/** Forgets the folders whose copies would have expired by now, and at last the whole problem. */
export function expireDropped(dropped: DroppedFiles, expired: number): DroppedFiles | undefined {
  if (dropped.lastAt <= expired) return undefined;
  const folders = dropped.folders?.filter(({ dayAt }) => dayAt + dayMs > expired);
  return folders === undefined || folders.length === dropped.folders?.length ? dropped : { ...dropped, folders };
}

/** Begins a new day if the last one is over. */
function onDayOf(at: number, folder: DroppedInFolder): DroppedInFolder {
  const { dayAt, inDay, usual } = folder;
  if (at - dayAt < dayMs) return folder;
  // A nightly job may straddle the end of a day, so one quiet day only halves the usual number.
  return { ...folder, dayAt: at, inDay: 0, usual: at - dayAt < usualMs ? Math.max(inDay, usual >> 1) : 0 };
}

/** The folder that the dropped copies of a name count for. */
export function folderOf(name: string): string {
  return foldersAbove(name).slice(0, depthMax).findLast((folder) => !datePattern.test(folder)) ?? "/";
}
