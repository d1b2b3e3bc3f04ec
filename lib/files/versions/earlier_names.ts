/**
 * Follows a file through its recorded moves (`lib/protocol/records/move.ts`).
 *
 * Versions stay under the name that they had. The past of a file is that of its name, and its stays under earlier
 * names. Other files that had those names before or afterwards are no part of it.
 */
import { movedFrom, movedTo } from "../../protocol/records/move.ts";
import { toName } from "../../protocol/records/name.ts";
import { isOneCommand } from "../../protocol/records/origin.ts";
import { exists, type FileRecord } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { type NamedFile, splitIntoFiles } from "../../storage/versions/named_files.ts";
import { compareStamps } from "../../storage/versions/version_rules.ts";
import type { Past, PastFile } from "../past.ts";

/** How many moves of one file are followed. An editor may add one with each of its 100 versions. */
export const followedMovesMax = 256;

/** The time that a file has spent under an earlier name. */
export interface Stay {
  readonly name: string;
  /** The record with which the file has arrived at its next name. */
  readonly arrival: FileRecord;
  /** Its contents, the newest first; none if they were purged or dropped. */
  readonly versions: readonly FileRecord[];
}

/**
 * The stays of a file under earlier names, the nearest first. The search begins at the records `starts` of its name.
 */
export function findStays(
  past: Pick<Past, "versions">,
  name: string,
  { starts = past.versions(name) } = {},
): readonly Stay[] {
  const stays: Stay[] = [];
  const read = (name: string) => past.versions(name);
  const keyOf = ({ stamp, name }: FileRecord) => stamp + name;
  const records = new Map(starts.map((record) => [keyOf(record), record]));
  // The loop also visits the records that it adds.
  for (const arrival of records.values()) {
    const from = movedFrom(arrival);
    if (from === undefined) continue;
    const all = past.versions(from);
    const files = splitIntoFiles(all.filter(({ stamp }) => stamp <= arrival.stamp), read);
    const versions = files[0]?.end.tombstone?.stamp === arrival.stamp ? pastOf(files) : [];
    const isCopiedFact = !all.some(({ stamp }) => stamp === arrival.stamp) &&
      all.some(({ stamp }) => stamp < arrival.stamp);
    if (isCopiedFact) continue;
    if (stays.push({ name: from, arrival, versions }) === followedMovesMax) break;
    for (const version of versions) records.set(keyOf(version), version);
  }
  return stays;
}

/** The contents of the first of these files. A deletion that may have been part of a save does not end its past. */
function pastOf(files: readonly NamedFile[]): readonly FileRecord[] {
  const other = files.findIndex(({ end }, index) => index > 0 && !(end.type === "deleted" && end.isReplacedAtOnce));
  return files.slice(0, other === -1 ? undefined : other).flatMap(({ contents }) => contents);
}

/** The versions that a file has under other names, the newest first. */
export function earlierVersions(past: Pick<Past, "versions">, name: string): readonly FileRecord[] {
  const versions = findStays(past, name).flatMap((stay) => stay.name === toName(name) ? [] : stay.versions);
  return [...new Map(versions.map((record) => [record.stamp + record.name, record])).values()].sort(compareStamps);
}

/** The state of a file at a time. A kept file of its own name comes before earlier names: editors save by a rename. */
export function followedFileAt(
  past: Pick<Past, "versions" | "fileAt">,
  { name, at }: { readonly name: string; readonly at: number },
): PastFile {
  const own = past.fileAt(name, at);
  if (typeof own === "object" && !own.deleted) return own;
  let isForgotten = false;
  for (const { name: earlier, arrival, versions } of findStays(past, name)) {
    if (stampMillis(arrival.stamp) <= at) continue;
    const then = versions.length === 0 ? "forgotten" : past.fileAt(earlier, at);
    if (typeof then === "object" && versions.some(({ stamp }) => stamp === then.stamp)) return then;
    isForgotten ||= then === "forgotten";
  }
  return isForgotten ? "forgotten" : own;
}

/**
 * Whether the file of a tombstone was moved, and later commands have moved it to a third name, where it still is. To bring
 * it back would make a second copy.
 */
export function hasMovedOn(past: Pick<Past, "versions">, tombstone: FileRecord): boolean {
  let first = movedTo(tombstone);
  let [name, since] = [first, tombstone.stamp];
  for (let count = 0; name !== undefined && count < followedMovesMax; count++) {
    const later = past.versions(name).filter(({ stamp }) => stamp >= since).toReversed();
    // A deletion that was taken back does not end the file.
    const end = later.find((record, index) =>
      record.deleted && (movedTo(record) !== undefined || later[index + 1]?.sha256 !== later[index - 1]?.sha256)
    );
    if (end === undefined) return exists(later.at(-1)) && name !== first && name !== tombstone.name;
    [name, since] = [movedTo(end), end.stamp];
    // A mirror may move a file twice in one command, and the undo takes back both moves.
    if (isOneCommand(end, tombstone)) first = name;
  }
  return false;
}

/** Whether a name has versions of a file that exists under another name. */
export function holdsLivePast(past: Pick<Past, "versions">, name: string): boolean {
  const names = new Set([name]);
  for (const later of names) {
    const records = past.versions(later);
    const isLive = later !== name && records[0] !== undefined && !records[0].deleted;
    if (isLive && findStays(past, later).some((stay) => stay.name === name && stay.versions.length > 0)) return true;
    for (const record of records) names.add(movedTo(record) ?? name);
    if (names.size > followedMovesMax) return true;
  }
  return false;
}
