/**
 * Finds out from records whether a file or a folder has been deleted or renamed, even if its name is in use again.
 *
 * A file ends with its tombstone. A folder has no record, so the deletions in it decide, by their fact `removes`:
 *
 * | the client has removed           | `removes`        | the folder ends                 |
 * | -------------------------------- | ---------------- | ------------------------------- |
 * | the folder, or a folder above it | up to its depth  | always                          |
 * | one file, or a folder in it      | 0, or more       | never: it stays, as on the page |
 * | files, without saying more       | absent           | if it has no file left          |
 *
 * The last row is for S3, syncs and mirrors, where a folder is only the beginning of names.
 */
import { markerNameOf } from "../../protocol/internal_files/marker.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { movedFrom, movedTo } from "../../protocol/records/move.ts";
import { depthOf } from "../../protocol/records/removal.ts";
import { type FileRecord, purgedFolder } from "../../ring/file_record.ts";
import { compareText } from "../../ring/membership/member.ts";
import { type Stamp, stampLast, stampMillis } from "../../ring/stamp.ts";
import type { Store } from "../../storage/store.ts";
import { nameForms, searchedForms } from "../file_request.ts";
import { readFiles } from "./versions.ts";

/** How many files of a folder are searched for one that proves that the folder is still the same. */
const provingFilesMax = 100;

/** The longest time between the two moves of one save, in milliseconds. */
const saveMsMax = 60_000;

/** A file, or a folder with a slash at its end, that has existed at the stamp `since`. */
export interface KnownPath {
  readonly place: string;
  readonly since: Stamp;
  /** Whether the folder collects files: it is emptied all the time, and so ends only when a client removes it. */
  readonly isInbox?: boolean;
}

/** The time in which a record of a file was current. */
interface Life {
  readonly from: Stamp;
  readonly until: Stamp;
}

/** Whether a deletion in a path ends it always, never, or if no file is left. */
export function effectOf(
  deletion: { readonly name: string; readonly more?: string | undefined },
  { place, isInbox = false }: Omit<KnownPath, "since">,
): "ends" | "none" | "endsIfLast" {
  if (!place.endsWith("/") || deletion.name === markerNameOf(place)) return "endsIfLast";
  const removes = factOf(deletion, "removes");
  if (removes === undefined) return isInbox ? "none" : "endsIfLast";
  return removes > 0 && removes <= depthOf(place) ? "ends" : "none";
}

/** Whether a folder has a file from before `since`, so that {@linkcode findEnd} need not read all its records. */
export function hasOldFile(store: Store, { place, since }: KnownPath): boolean {
  return place.endsWith("/") &&
    store.scan({ prefix: place, limit: provingFilesMax, tombstones: false }).some(({ stamp }) => stamp <= since);
}

/**
 * Finds the stamp of the first deletion that has ended a path. Without such an `end`, the path has lasted up to the
 * stamp `newest` at least.
 */
export function findEnd(store: Store, known: KnownPath): { readonly end: Stamp | undefined; readonly newest: Stamp } {
  const lives: Life[] = [];
  const deletions: FileRecord[] = [];
  for (const records of recordsAt(store, known.place)) {
    for (const [index, record] of records.entries()) {
      const until = records[index - 1]?.stamp ?? stampLast;
      if (!record.deleted) lives.push({ from: record.stamp, until });
      else if (record.stamp > known.since) deletions.push(record);
    }
    lives.push(...lostLifeOf(store, records.at(-1)));
  }
  const marker = known.place.endsWith("/") ? store.look(markerNameOf(known.place)) : undefined;
  if (marker?.deleted && marker.stamp > known.since) deletions.push(marker);
  const hasFiles = lives.some(({ until }) => until === stampLast);
  lives.sort((a, b) => compareText(a.from, b.from));
  /** The path has had files up to this stamp, as far as the lives before `next` show. */
  let [filledUntil, next] = ["", 0];
  const end = deletions.sort((a, b) => compareText(a.stamp, b.stamp)).find((deletion) => {
    for (let life; (life = lives[next]) !== undefined && life.from <= deletion.stamp; next++) {
      if (life.until > filledUntil) filledUntil = life.until;
    }
    // A file may have been there whose version is dropped.
    const isKnown = !hasFiles || stampMillis(deletion.stamp) >= store.versionsFrom;
    const effect = effectOf(deletion, known);
    return effect === "endsIfLast" ? isKnown && filledUntil <= deletion.stamp : effect === "ends";
  });
  return { end: end?.stamp, newest: lives.at(-1)?.from || known.since };
}

/**
 * Whether a file has ended only for a save: Word and Excel move it to a temporary name, and then the new one to its
 * name.
 *
 * @param versions of that name, the newest first
 */
export function isSaveByMoves([saved, tombstone]: readonly FileRecord[], end: Stamp | undefined): boolean {
  if (saved === undefined || tombstone === undefined || tombstone.stamp !== end) return false;
  return /\.tmp$/i.test(movedTo(tombstone) ?? "") && movedFrom(saved) !== undefined &&
    stampMillis(saved.stamp) - stampMillis(end) <= saveMsMax;
}

/**
 * The time in which a file may have existed before the oldest record of its name: its versions are dropped or purged.
 */
function lostLifeOf(store: Store, oldest: FileRecord | undefined): readonly Life[] {
  if (oldest === undefined) return [];
  const until = oldest.deleted ? oldest.stamp : store.look(purgedFolder + oldest.name)?.stamp;
  return until === undefined ? [] : [{ from: "", until }];
}

/** The record and the versions of each name at a path, the newest first. */
function* recordsAt(store: Store, place: string): Generator<readonly FileRecord[]> {
  if (!place.endsWith("/")) return yield* store.recordsOf(nameForms(place)).values();
  for (const prefix of searchedForms(place)) {
    for (let after: string | undefined = ""; after !== undefined;) {
      const { files, next } = readFiles(store, { prefix, after });
      yield* files.values();
      after = next;
    }
  }
}
