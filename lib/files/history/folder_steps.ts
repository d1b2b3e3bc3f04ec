/**
 * Empty folders in the log, in an undo and in a restore. Their markers have versions, as files do.
 *
 * A marker also has the permission of its folder, but an undo or a restore changes only whether the folder exists:
 *
 * 1. The log has no write that sets a permission (`isLogged`), and an undo leaves a marker that has had one since.
 * 2. The step of an undo is no request for a permission. So a private folder stays private, as after any deletion.
 */
import { markerNameOf, setsPermission } from "../../protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../protocol/internal_files/names.ts";
import { undoneBy } from "../../protocol/records/command_kind.ts";
import { withFacts } from "../../protocol/records/facts.ts";
import { foldersOf } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { PlannedStep } from "../../protocol/requests.ts";
import { emptySha256, exists, type FileRecord, pageRecordsMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { Turns } from "../../runtime/turn.ts";
import type { ScanOptions } from "../../storage/store.ts";
import { findFollower, folderMoveOf, readInside } from "../versions/past_folders.ts";
import { factsToRestore, fileAt, recordAt, stepTo } from "../versions/past_steps.ts";
import { readRecords } from "../versions/versions.ts";
import type { HistorySource } from "./history_source.ts";

/**
 * Whether the write of a marker has made an empty folder, or has removed a folder. Links and mirrors also mark folders
 * that have files, which no user sees.
 */
export function changesFolder(source: HistorySource, marker: FileRecord): boolean {
  const before = source.history.versions(marker.name).find(({ stamp }) => stamp < marker.stamp);
  if (!isUndoable(source, { marker, before })) return false;
  const { files } = source.history.filesAfter({ prefix: placeOf(marker.name) ?? "", after: "" });
  return !files.values().some((records) => exists(records.find(({ stamp }) => stamp <= marker.stamp)));
}

/**
 * The step that undoes what a command has done to a folder. `marker` is one of its writes. Returns `"filled"` if the
 * folder stays because others have put something into it.
 */
export async function undoFolderStep(
  source: HistorySource,
  marker: FileRecord,
): Promise<PlannedStep | "filled" | undefined> {
  const [{ name: item }, { command: undoes = "" }] = [marker, originOf(marker)];
  const isOwn = (record: FileRecord) => originOf(record).command === undoes;
  const records = source.history.versions(item);
  const [current = marker] = records;
  // The newest write of the command to this marker stands for all of them.
  if (records.find(isOwn)?.stamp !== marker.stamp) return undefined;
  const before = records.find((record) => record.stamp < marker.stamp && !isOwn(record));
  const isAsLeft = exists(current) === exists(marker) && (isOwn(current) || undoneBy(originOf(current)) !== undefined);
  const hasNewPermission = records.some((record) => record.stamp > marker.stamp && setsPermission(record));
  if (!isAsLeft || hasNewPermission || !isUndoable(source, { marker, before })) return undefined;
  const folder = placeOf(item) ?? "";
  const isOther = (file: FileRecord) => !isOwn(file) && !source.history.versions(file.name).some(isOwn);
  const ofUndo = withFacts(undefined, { restores: { undoes } });
  if (exists(marker)) {
    const step = { item, replaces: current.stamp, more: ofUndo };
    return await hasInside(source, { folder, test: isOther }) ? "filled" : step;
  }
  const files = foldersOf(folder).flatMap((name) => source.read((store) => store.look(name)) ?? []).filter(exists);
  if (files.some(isOther)) return undefined;
  const more = before ? factsToRestore(before, { stamp: before.stamp, undoes }) : ofUndo;
  const { stamp } = before ?? marker;
  return { item, replaces: "", to: { name: item, stamp, sha256: emptySha256, size: 0, contentType: "", more } };
}

/**
 * Yields the steps that take back the empty folders which have followed a mirror's move. `moved` is the tombstone of one
 * of its files.
 */
export async function* undoFollowers(source: HistorySource, moved: FileRecord): AsyncGenerator<PlannedStep> {
  const [{ history }, { command: undoes }, move] = [source, originOf(moved), folderMoveOf(moved)];
  if (move === undefined) return;
  for await (const [last, before] of readMarkers(source, { folder: move.from, after: "" })) {
    const follower = last && findFollower(history, { folder: placeOf(last.name) ?? "", moved });
    const since = follower ? history.versions(follower.name).filter(({ stamp }) => stamp >= follower.stamp) : [];
    const [current] = since;
    if (!exists(current) || since.some(setsPermission)) continue;
    yield* [stepTo(before, last, undoes) ?? [], stepTo(undefined, current, undoes) ?? []].flat();
  }
}

/**
 * The step that brings a folder back to a time: it makes a folder that was empty then, or removes one that did not exist.
 * `records` are those of its marker, the newest first.
 */
export function restoreFolderStep(
  source: HistorySource,
  { records, at }: { readonly records: readonly FileRecord[]; readonly at: number },
): PlannedStep | undefined {
  const [[now], then] = [records, source.read((store) => fileAt(store, records, at))];
  if (now === undefined || then === "forgotten") return undefined;
  const before = then === "missing" ? undefined : then;
  if (exists(before) === exists(now) || !isUndoable(source, { marker: now, before })) return undefined;
  if (records.some((record) => stampMillis(record.stamp) > at && setsPermission(record))) return undefined;
  const inside = readInside(source.history, placeOf(now.name) ?? "");
  return inside.some((records) => exists(recordAt(records, at))) ? undefined : stepTo(before, now);
}

/** Yields the records of the marker of a folder, and of each marker in it. `after` is empty, or the name of a marker. */
export async function* readMarkers(
  { history, read }: HistorySource,
  { folder, after }: { readonly folder: string; readonly after: string },
): AsyncGenerator<readonly FileRecord[]> {
  if (folder !== "" && after === "") yield history.versions(markerNameOf(folder));
  const [prefix, turns] = [internalNames.markers + folder, new Turns()];
  for (let start: string | undefined = after; start !== undefined;) {
    const query: { prefix: string; after: string } = { prefix, after: start };
    const { files, next } = read((store) => readRecords(store, query));
    for (const records of files.values()) {
      yield records;
      await turns.share();
    }
    start = next;
  }
}

/**
 * Whether a write has added or deleted a marker. The version `before` it may be missing. The files of a folder
 * in a bucket have no versions, so the folder must not come back without them.
 */
function isUndoable(
  { files }: HistorySource,
  { marker, before }: { readonly marker: FileRecord; readonly before: FileRecord | undefined },
): boolean {
  const isInBucket = files?.folderOf(placeOf(marker.name) ?? "").hasRecords === false;
  return !isInBucket && (before === undefined || exists(before) !== exists(marker));
}

/** Whether a folder has a file, or the marker of another folder, that passes a test. */
async function hasInside(
  { read }: HistorySource,
  { folder, test }: { readonly folder: string; readonly test: (record: FileRecord) => boolean },
): Promise<boolean> {
  const turns = new Turns();
  for (const prefix of [folder, internalNames.markers + folder]) {
    for (let after: string | undefined = ""; after !== undefined; await turns.share()) {
      const query: ScanOptions = { prefix, after, limit: pageRecordsMax, tombstones: false };
      const records = read((store) => store.scan(query));
      if (records.some(test)) return true;
      after = records.at(-1)?.name;
    }
  }
  return false;
}
