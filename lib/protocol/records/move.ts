/**
 * The fact `moved`. The tombstone at the old name of a file and the record at its new name both have it, and one stamp.
 *
 * It has only the beginnings in which the two names differ. So all files of a folder share one short text.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import { factOf, type Move } from "./facts.ts";

type Named = Pick<FileRecord, "name" | "more" | "deleted">;

/** The fact for two names. `depth` is that of the folder that moves as a whole, if the client has said so. */
export function moveBetween({ from, to }: Move, depth = 0): Move {
  const [old, now] = [from.split("/"), to.split("/")];
  let shared = -1;
  while (old.length > depth && old.at(-1) === now.pop()) shared += (old.pop()?.length ?? 0) + 1;
  return shared === -1 ? { from, to } : { from: from.slice(0, -shared), to: to.slice(0, -shared) };
}

/** The new name of a file, if this is the tombstone of a move. */
export function movedTo(record: Named | undefined): string | undefined {
  const move = record?.deleted && factOf(record, "moved");
  return move && record.name.startsWith(move.from) ? move.to + record.name.slice(move.from.length) : undefined;
}

/** The old name of a file, if a move has written this record. Later stored writes may have a copy of the fact. */
export function movedFrom(record: Named): string | undefined {
  const move = record.deleted ? undefined : factOf(record, "moved");
  return move && record.name.startsWith(move.to) ? move.from + record.name.slice(move.to.length) : undefined;
}

/** The folder from which files were moved to `folder`, if one of these records in it shows that. */
export function earlierNameOfFolder(folder: string, records: readonly Named[]): string | undefined {
  for (const record of records) {
    const move = record.deleted ? undefined : factOf(record, "moved");
    if (move?.from.endsWith("/") && folder.startsWith(move.to)) return move.from + folder.slice(move.to.length);
  }
  return undefined;
}
