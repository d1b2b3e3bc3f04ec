/**
 * The past of folders. A folder exists while it has a file, a marker, or another folder
 * (`lib/protocol/internal_files/marker.ts`). All names of folders here have a slash at the end.
 */
import { markerNameOf } from "../../protocol/internal_files/marker.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { factOf, type Move } from "../../protocol/records/facts.ts";
import { foldersAbove } from "../../protocol/records/name.ts";
import { exists, type FileRecord } from "../../ring/file_record.ts";
import { readRecords, type Versions } from "./versions.ts";

/** The records of each of the first files in a folder, and of its first inner markers, the newest first. */
export function readInside(past: Versions, folder: string): readonly (readonly FileRecord[])[] {
  return [folder, internalNames.markers + folder].flatMap((prefix) => [
    ...past.read((store) => readRecords(store, { prefix, after: "" })).files.values(),
  ]);
}

/**
 * The new marker of an empty folder that has followed a move of the files around it. A mirror moves the files first,
 * and then makes and deletes the markers in commands of their own. `moved` is the tombstone of one of these files.
 */
export function findFollower(
  past: Versions,
  { folder, moved }: { readonly folder: string; readonly moved: FileRecord },
): FileRecord | undefined {
  const move = folderMoveOf(moved);
  if (move === undefined || !folder.startsWith(move.from)) return undefined;
  const [last, before] = past.versions(markerNameOf(folder));
  if (before === undefined || exists(last) || !exists(before) || before.stamp > moved.stamp) return undefined;
  const arrivals = past.versions(markerNameOf(move.to + folder.slice(move.from.length)));
  return arrivals.findLast((marker) => marker.stamp >= moved.stamp && exists(marker));
}

/** Whether the deleted marker of an empty folder has followed a move, as in {@linkcode findFollower}. */
export function hasFollowed(past: Versions, folder: string): boolean {
  return foldersAbove(folder).slice(0, -1).some((prefix) => {
    const tombstones = [...past.filesAfter({ prefix, after: "" }).files.values()].flat().filter(folderMoveOf);
    const moves = new Map(tombstones.map((moved) => [moved.stamp, moved]));
    return moves.values().some((moved) => findFollower(past, { folder, moved }) !== undefined);
  });
}

/** The two folders between which the file of a tombstone has moved, if it has kept the rest of its name. */
export function folderMoveOf(record: FileRecord): Move | undefined {
  const move = record.deleted ? factOf(record, "moved") : undefined;
  return move?.from.endsWith("/") && move.to.endsWith("/") ? move : undefined;
}
