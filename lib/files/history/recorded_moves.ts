/**
 * Records the moves of a change in its lines (`lib/protocol/records/move.ts`). Equal contents alone are never a move.
 * The markers of folders move as files do.
 */
import { isMarker } from "../../protocol/internal_files/marker.ts";
import { factOf, factsBytesMax, type Move, withFacts } from "../../protocol/records/facts.ts";
import { moveBetween, movedTo } from "../../protocol/records/move.ts";
import { isLongerThan, toName } from "../../protocol/records/name.ts";
import { isMirrorCommand } from "../../protocol/records/origin.ts";
import { depthOf } from "../../protocol/records/removal.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { forEachInTurns } from "../../runtime/turn.ts";
import { hasVersions } from "../../storage/versions/version_rules.ts";
import type { FileChange } from "../backend.ts";
import { currentRequester } from "../client_changes.ts";
import { sourcesOf } from "../path_move.ts";
import { followedMovesMax } from "../versions/earlier_names.ts";

/** Reads the newest record of a name. After `ring gc`, its tombstone is among the versions. */
type Look = (name: string) => FileRecord | undefined;

/** The facts of the moves in a change, by the old and by the new name of each file. */
export type FoundMoves = ReadonlyMap<string, Move>;

/** Finds the moves that a client has stated, and those that an undo or a restore takes back. */
export async function findMoves(lines: readonly FileChange[], look: Look): Promise<FoundMoves> {
  const moves = new Map<string, Move>();
  const deletions = new Map<string, ListedFile>();
  /** The old names by the new ones, where a deletion has the fact already. */
  const stated = new Map<string, string>();
  await forEachInTurns(lines, (line) => {
    if (line.sha256 !== undefined || !hasVersions(line.name)) return;
    deletions.set(line.name, line);
    const to = movedTo({ name: line.name, more: line.more ?? "", deleted: true });
    if (to !== undefined) stated.set(to, line.name);
  });
  if (deletions.size === 0) return moves;
  // A mirror finds moves by their contents, and all empty files have the same.
  const skipsEmpty = isMirrorCommand(currentRequester() ?? {});
  const depths = new Map<string | undefined, number | undefined>();
  let last: Move | undefined;
  await forEachInTurns(lines.entries(), ([index, line]) => {
    const { name: to, sha256, size } = line;
    if (sha256 === undefined || !hasVersions(to) || (size === 0 && skipsEmpty)) return;
    const isRestore = factOf(line, "restores") !== undefined;
    const from = isRestore ? lastNameOf(to, look) : stated.get(to) ?? sourcesOf(lines, index)[0]?.name ?? "";
    const deletion = deletions.get(from);
    if (deletion === undefined || !(deletion.moved || isRestore) || moves.has(from)) return;
    if (toName(from) === to || look(from)?.sha256 !== sha256) return;
    const depth = isRestore
      ? depthOfTarget(look(to))
      : depths.getOrInsertComputed(deletion.more, () => factOf(deletion, "removes"));
    const move = isMarker(to) ? { from, to } : moveBetween({ from, to }, depth);
    if (last?.from !== move.from || last.to !== move.to) last = move;
    moves.set(from, last).set(to, last);
  });
  return moves;
}

/** The depth of the folder to which the move of this tombstone has led. */
function depthOfTarget(tombstone: FileRecord | undefined): number {
  return depthOf(factOf(tombstone ?? {}, "moved")?.to ?? "");
}

/** The name at the end of the moves that lead away from this one. */
export function lastNameOf(name: string, look: Look): string {
  for (let count = 0; count < followedMovesMax; count++) {
    const next = movedTo(look(name));
    if (next === undefined) break;
    name = next;
  }
  return name;
}

/**
 * The new facts of each line; `undefined` where they stay. The lines of moves get the fact `moved`, and all others lose
 * it: a client may have copied it. `changes` are the lines as the client has sent them.
 */
export async function findMovedFacts(
  lines: readonly ListedFile[],
  { changes, look }: { readonly changes: readonly FileChange[]; readonly look: Look },
): Promise<(string | undefined)[]> {
  const moves = await findMoves(changes, look);
  const facts: (string | undefined)[] = [];
  /** The last result for the facts of a line. Most lines of a folder have the same. */
  const known = new Map<string | undefined, { readonly moved: Move | undefined; readonly more: string }>();
  await forEachInTurns(lines, (line) => {
    const moved = moves.get(line.name);
    if (moved === undefined && factOf(line, "moved") === undefined) return void facts.push(undefined);
    let result = known.get(line.more);
    if (result === undefined || result.moved !== moved) {
      const more = withFacts(line.more, { moved });
      result = { moved, more: isLongerThan(more, factsBytesMax) ? withFacts(more, { moved: undefined }) : more };
      known.set(line.more, result);
    }
    facts.push(result.more);
  });
  return facts;
}
