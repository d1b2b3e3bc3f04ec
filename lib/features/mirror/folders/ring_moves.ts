/**
 * Finds out which folders the ring may have renamed. The tombstone of a moved file has its new name
 * (`lib/protocol/records/move.ts`). Equal contents count only where no move is recorded: S3 records
 * none, and a key does not get those that lead out of the folders that it may write.
 */
import { basename } from "node:path";
import { effectOf } from "../../../files/versions/path_removal.ts";
import { commandKindOf } from "../../../protocol/records/command_kind.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { movedTo } from "../../../protocol/records/move.ts";
import { foldersOf, foldersOfAll, parentOf, toName } from "../../../protocol/records/name.ts";
import { originOf } from "../../../protocol/records/origin.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { listVersions } from "../observe/ring_versions.ts";
import { type Get, type Plan, withMoves } from "../plan.ts";
import type { Renaming } from "./folder_identity.ts";

/** How many renames of one folder are followed. */
const followedMax = 16;

/** A folder that files have left, with the move of one of them. */
export interface Candidate {
  readonly renaming: Renaming;
  readonly move: Renaming;
  /** Whether the ring has recorded that the folder has moved as a whole. */
  readonly isRecorded: boolean;
}

/** A move that stands for `count` files. */
interface Sample {
  readonly move: Renaming;
  readonly count: number;
  /** Its tombstone, if the move is recorded. */
  readonly deletion?: FileRecord;
}

/** The new name of each folder whose files the ring has moved, whatever has happened here. */
export async function findCandidates(plan: Plan, parts: MirrorParts): Promise<readonly Candidate[]> {
  const { ring, state } = parts;
  const gets = plan.folder.flatMap(({ type, name, sha256, record }): Get | [] =>
    type === "get" && sha256 === undefined ? { type, name, record } : []
  );
  if (gets.length === 0) return [];
  const deleted: { name: string; sha256: string; deletion: FileRecord }[] = [];
  await forEachInTurns(ring.changed.entries().filter(([, { deleted }]) => deleted).toArray(), ([name, deletion]) => {
    const synced = state.findFile(name);
    if (synced) deleted.push({ name, sha256: synced.sha256, deletion });
  });
  if (deleted.length === 0) return [];
  const filled = foldersOfAll(ring.changed.keys().filter((name) => ring.hasNew(name)).toArray());
  const [samples, unrecorded]: [Sample[], (typeof deleted)[]] = [[], []];
  const keyOf = ({ name, deletion }: (typeof deleted)[number]) => `${parentOf(name)}\n${factOf(deletion, "moved")?.to}`;
  for (const group of Map.groupBy(deleted, keyOf).values()) {
    for (const { name: from, deletion } of group.slice(0, 1)) {
      const to = await findLastName(deletion, parts);
      if (to === undefined || !filled.has(parentOf(to))) unrecorded.push(group);
      else samples.push({ move: { from, to }, count: group.length, deletion });
    }
  }
  return inOrder(chooseRenamings([...samples, ...guessMoves(gets, unrecorded.flat())], parts));
}

/** The new names of the folders whose moves are recorded. */
export function recordedNames(candidates: readonly Candidate[]): ReadonlySet<string> {
  return new Set(candidates.flatMap(({ renaming, isRecorded }) => isRecorded ? renaming.to : []));
}

/** Sorts the renames: a subfolder moves out before its parent is renamed, and moves in afterwards. */
function inOrder(candidates: readonly Candidate[]): readonly Candidate[] {
  const entered = recordedNames(candidates);
  const rankOf = ({ renaming: { from, to }, isRecorded }: Candidate) =>
    isRecorded && !foldersOf(to).some((folder) => entered.has(folder)) ? -from.length : from.length;
  return candidates.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/** The name in the mirrored folder to which a tombstone says that its file has moved. */
export function findNewName(deletion: FileRecord, { ring }: Pick<MirrorParts, "ring">): string | undefined {
  const name = movedTo(deletion);
  return name !== undefined && toName(name).startsWith(ring.nameInRing("")) ? ring.localName({ name }) : undefined;
}

/** As {@linkcode findNewName}, but also follows the later renames of that folder. */
async function findLastName(first: FileRecord, parts: MirrorParts): Promise<string | undefined> {
  const { ring, remote } = parts;
  let deletion = first;
  for (let count = 0; count < followedMax; count++) {
    const [name, { stamp }] = [movedTo(deletion), deletion];
    if (name === undefined || !factOf(deletion, "removes")) break;
    if (ring.changed.get(findNewName(deletion, parts) ?? "")?.stamp === stamp) break;
    const versions = await remote.ask((client) => listVersions(client, name));
    const next = versions?.findLast((one) => one.deleted && one.stamp > stamp);
    if (next === undefined || effectOf(next, { place: factOf(deletion, "moved")?.to ?? "" }) !== "ends") break;
    deletion = next;
  }
  return findNewName(deletion, parts);
}

function guessMoves(gets: readonly Get[], deleted: readonly { name: string; sha256: string }[]): readonly Sample[] {
  const moves = withMoves(gets, deleted).flatMap(({ from, name: to }) =>
    from !== undefined && basename(from) === basename(to) ? { from, to } : []
  );
  const groups = Map.groupBy(moves, ({ from, to }) => `${parentOf(from)}\n${parentOf(to)}`).values();
  return groups.flatMap((group) => group.slice(0, 1).map((move) => ({ move, count: group.length }))).toArray();
}

/** For each folder: its recorded name, or else the one that most of its files get. */
function chooseRenamings(samples: readonly Sample[], { ring }: MirrorParts): readonly Candidate[] {
  const all = samples.flatMap(({ move, count, deletion }) =>
    foldersOf(move.from).flatMap((from) => {
      const rest = move.from.slice(from.length);
      if (!move.to.endsWith(rest)) return [];
      const isRecorded = deletion !== undefined &&
        movesFolder(deletion, ring.nameInRing(`${from}/`));
      return { renaming: { from, to: move.to.slice(0, -rest.length) }, move, count, isRecorded };
    })
  );
  const countOf = (group: typeof all) => group.reduce((sum, { count }) => sum + count, 0);
  return [...Map.groupBy(all, ({ renaming }) => renaming.from).values()].flatMap((ofFolder) => {
    const recorded = ofFolder.filter(({ isRecorded }) => isRecorded);
    const groups = Map.groupBy(recorded.length > 0 ? recorded : ofFolder, ({ renaming }) => renaming.to).values();
    return groups.reduce((most, group) => countOf(group) > countOf(most) ? group : most).slice(0, 1);
  });
}

/** Whether the move of this tombstone is that of a whole folder. An undo does not say whether it removes one. */
function movesFolder(deletion: FileRecord, place: string): boolean {
  const effect = effectOf(deletion, { place });
  return effect === "ends" || (effect === "endsIfLast" && commandKindOf(originOf(deletion)).type === "undo");
}
