/**
 * Handles folders that are renamed or deleted in the ring as a whole. The ring has only files, but a folder here has more:
 * its permissions, and files that take no part.
 */
import { effectOf } from "../../files/place_end.ts";
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersOf, isWithin, parentOf } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import { depthOf } from "../../protocol/records/removal.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { LocalError } from "../local_error.ts";
import { shellWord } from "../words.ts";
import type { Bookkeeping, Contents, MirrorParts } from "./bookkeeping.ts";
import { ownFolder } from "./local_tree.ts";
import { undoText } from "./notes.ts";
import type { FolderStep } from "./plan.ts";
import { emptiedMin } from "./waiting.ts";

/** The old and the new name of a folder. */
export interface Renaming {
  readonly from: string;
  readonly to: string;
}

/**
 * The folders that some steps would move file by file, and that can be renamed instead. Each is yielded when the ones
 * before it have been renamed.
 */
export function* findRenamedFolders(
  steps: readonly FolderStep[],
  { contents, parts, books }: { contents: Contents; parts: MirrorParts; books: Bookkeeping },
): Generator<Renaming, void, void> {
  const { tree, state, ring } = parts;
  const byName = new Map(steps.map((step) => [step.name, step]));
  const isMoved = (name: string, { from, to }: Renaming) => {
    const [old, next] = [byName.get(name), byName.get(to + name.slice(from.length))];
    return old?.type === "erase" && next?.type === "get" && next.sha256 === undefined &&
      next.record.sha256 === old.sha256 && tree.isUnchanged(name, contents.get(name)?.facts);
  };
  // A deleted folder and a new one may have an equal file, such as a licence.
  const erased = steps.filter(({ type }) => type === "erase").map(({ name }) => name);
  const areMostMoved = ({ from }: Renaming) =>
    2 * [...state.names(from)].length >= erased.filter((name) => name.startsWith(`${from}/`)).length;
  const tried = new Set<string>();
  for (const step of steps) {
    const source = step.type === "get" ? byName.get(step.from ?? "") : undefined;
    if (source === undefined) continue;
    const removes = factOf(source.record, "removes");
    for (const from of foldersOf(source.name)) {
      const rest = source.name.slice(from.length);
      if (!step.name.endsWith(rest)) continue;
      const renaming = { from, to: step.name.slice(0, -rest.length) };
      if (tried.has(JSON.stringify(renaming))) continue;
      tried.add(JSON.stringify(renaming));
      // Older mirrors and S3 do not say whether the folder is gone. Mirrors mark a folder that stays.
      const isGone = removes === undefined
        ? !state.findFolder(from)?.stamp && areMostMoved(renaming)
        : removes > 0 && removes <= depthOf(ring.nameInRing(`${from}/`));
      const isRenamed = isGone && isFree(renaming, parts) &&
        state.names(from).every((name) => isMoved(name, renaming)) &&
        // Under its new name, a purged file would be sent.
        !books.namesIn("withheld").some((name) => name.startsWith(`${from}/`)) &&
        staysLeftOut(renaming, parts);
      if (isRenamed) yield renaming;
    }
  }
}

function isFree({ from, to }: Renaming, { tree }: MirrorParts): boolean {
  if (isWithin(`${to}/`, `${from}/`) || tree.look(from).type !== "folder") return false;
  const { type } = tree.look(to);
  const isOtherCase = parentOf(to) === parentOf(from) && to.toLowerCase() === from.toLowerCase();
  return type === "absent" || (type === "spelling" && isOtherCase);
}

/** Whether no file would be sent under the new name that is left out under the old one, as by a line of `.ringignore`. */
function staysLeftOut({ from, to }: Renaming, parts: MirrorParts): boolean {
  const { tree, selection } = parts;
  return tree.list(from).every(({ name, isDirectory }) => {
    const inner = { from: name, to: to + name.slice(from.length) };
    const [before, after] = [inner.from, inner.to].map((name) =>
      isDirectory ? selection.reasonForFolder(name) : selection.reasonForFile(name)
    );
    if (before !== undefined) return after !== undefined;
    return !isDirectory || staysLeftOut(inner, parts);
  });
}

/**
 * Checks that the mirrored folder itself has not been renamed or deleted in the ring. That would empty the folder on
 * every machine.
 *
 * @throws {LocalError} while it is gone, and this folder still has its files.
 */
export function assertPlaceExists({ path, place, tree, ring, state, selection, hasKey }: MirrorParts): void {
  const { prefix, isPrivate } = place;
  if (prefix === "" || ring.changed.size === 0) return;
  const endsPlace = (record: FileRecord) => {
    if (!record.deleted) return false;
    const { type } = commandKindOf(originOf(record));
    if (!["move", "mirror", "other"].includes(type)) return false;
    const effect = effectOf(record, { place: prefix });
    return effect === "ends" || (effect === "endsIfLast" && type !== "mirror" && areAllGone());
  };
  let allGone: boolean | undefined;
  const areAllGone = () =>
    allGone ??= state.fileCount >= emptiedMin &&
      state.names().every((name) => ring.changed.get(name)?.deleted || selection.reasonForFile(name));
  const [, end] =
    ring.changed.entries().find(([name, record]) =>
      endsPlace(record) && state.findFile(name) !== undefined &&
      selection.reasonForFile(name) === undefined && tree.findFacts(name) !== undefined
    ) ?? [];
  if (end === undefined) return;
  if (ring.changed.values().some(({ deleted, stamp }) => !deleted && stamp >= end.stamp)) return;
  const { what = "another program", command } = originOf(end);
  const folder = shellWord(path);
  throw new LocalError(
    `Nothing is mirrored, as the folder ${prefix} is gone in the ring (${what}). ` +
      (command === undefined ? "" : `To bring it back: ${undoText(command, { hasKey })}. `) +
      `To follow it, delete ${path}/${ownFolder} and start again: ring mirror ${folder} --to NAME/` +
      `${isPrivate ? " --private" : ""}. If it is to be deleted, delete the files here, too`,
  );
}
