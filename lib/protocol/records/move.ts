/**
 * The fact `moved`. The tombstone at the old name of a file and the record at its new name both have it, and one stamp.
 *
 * It has only the beginnings in which the two names differ. So all files of a folder share one short text.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import { factOf, type Move } from "./facts.ts";

type Named = Pick<FileRecord, "name" | "more" | "deleted">;

/** How many moves into a folder are checked for its rename. */
const checkedMovesMax = 20;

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

/**
 * The name of a folder before its rename, if one of these records in it shows that. The tombstone at the old name says
 * whether the whole folder has moved, or only some of its files.
 */
export async function earlierNameOfFolder(
  folder: string,
  { records, versionsOf }: {
    readonly records: readonly FileRecord[];
    readonly versionsOf: (name: string) => readonly FileRecord[] | Promise<readonly FileRecord[]>;
  },
): Promise<string | undefined> {
  const checked = new Set<string>();
  for (const record of records) {
    const [from, move] = [movedFrom(record), factOf(record, "moved")];
    if (from === undefined || !move?.from.endsWith("/") || !folder.startsWith(move.to)) continue;
    if (checked.has(move.from + record.stamp)) continue;
    if (checked.add(move.from + record.stamp).size > checkedMovesMax) break;
    const tombstone = (await versionsOf(from)).find(({ stamp }) => stamp === record.stamp);
    if (tombstone && factOf(tombstone, "removes")) return move.from + folder.slice(move.to.length);
  }
  return undefined;
}
