/**
 * Mirrors folders without files. In the ring, a folder exists while it has files or a marker
 * (`lib/protocol/internal_files/marker.ts`). The state has the stamp of each marker whose folder is here.
 *
 * | change                                          | result                                                       |
 * | ----------------------------------------------- | ------------------------------------------------------------ |
 * | a folder here is empty, or is about to be       | it gets a marker                                             |
 * | a folder here is deleted                        | its marker is deleted                                        |
 * | a folder that this mirror has marked gets files | its marker is deleted (`ring sync` never does that)          |
 * | the ring has a new marker                       | the folder is made                                           |
 * | a marker or a last file is deleted in the ring  | the folder is removed, unless only that file was deleted     |
 *
 * A folder that stays without a marker has an empty stamp in the state. So has one whose marker the ring refuses.
 */
import type { RingClient } from "../../../client/client.ts";
import { isUnanswered, RingError } from "../../../client/ring_error.ts";
import { markerNameOf } from "../../../protocol/internal_files/marker.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { foldersOf, isInternalFile, isWithin, nameError, parentOf } from "../../../protocol/records/name.ts";
import { originOf } from "../../../protocol/records/origin.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { Turns } from "../../../runtime/turn.ts";
import { LocalError } from "../../../sync/local_error.ts";
import type { Renaming } from "./folder_identity.ts";
import { findHeld, noteMarker } from "./private_folders.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { obstacles } from "../notice/local_tree.ts";
import type { RingStep } from "../plan.ts";
import { keepPrivate, publicText } from "../start/mirrored_path.ts";

/** How long a folder must be empty, or gone, before the ring is changed, in milliseconds. */
const restMs = { mark: 500, filled: 500, gone: 2000 };

/** The state of a folder that stays here, and has no marker. */
const onlyHere = { stamp: "", isOwn: false };

/** The change that a folder needs in the ring. */
type Need = keyof typeof restMs;

/** Makes and removes folders as their markers have changed. Call this before the files of the ring are planned. */
export async function receiveFolders(parts: MirrorParts): Promise<void> {
  const { ring, state, tree, writer, notes, report } = parts;
  if (ring.markers.size === 0) return;
  const awaited = awaitedFolders(parts);
  const entered = ring.changed.values().some(({ deleted }) => deleted) ? awaited : new Set();
  const turns = new Turns();
  // Inner folders come first.
  for (const [name, marker] of [...ring.markers].sort(([a], [b]) => b.length - a.length)) {
    await turns.share();
    try {
      if (!takesPart(name, parts)) state.forgetFolder(name);
      else if (marker.deleted) {
        noteMarker(name, marker, parts);
        state.forgetFolder(name);
        const isRemovable = !awaited.has(name) && tree.look(name).type === "folder";
        if (isRemovable && removeUpwards(name, parts)) report.printFile(`deleted ${name}/`);
      } else if (originOf(marker).command === ring.lastCarrier && tree.isFree(name)) {
        // The marker has followed a link to a name that the folder has left already. So it counts as deleted here.
        state.noteFolder(name, { stamp: marker.stamp, isOwn: false });
        parts.folder.noteChangedFolder(name);
      } else if (marker.stamp > (state.findFolder(name)?.stamp ?? "")) {
        const isNew = tree.look(name).type !== "folder";
        // A file in the way may be about to be deleted.
        if (isNew && foldersOf(`${name}/`).some((file) => ring.changed.has(file))) continue;
        // So may a folder be about to get this name, with its files.
        const outermost = foldersOf(`${name}/`).find((one) => tree.look(one).type !== "folder");
        if (outermost !== undefined && entered.has(outermost)) continue;
        const obstacle = writer.makeFolders(`${name}/`);
        if (obstacle === "reserved") {
          notes.warn(`The folder ${name}/ stays only in the ring: ${obstacles.reserved}`);
        } else if (obstacle === undefined) {
          if (isNew) await writer.syncFolder(parentOf(name));
          parts.folder.identify(foldersOf(`${name}/`));
          state.noteFolder(name, { stamp: marker.stamp, isOwn: false });
          noteMarker(name, marker, parts);
          if (isNew) report.printFile(`got ${name}/`);
        }
      }
    } catch (error) {
      notes.reportFailure(name, error);
    }
    ring.settleMarker(name, marker);
  }
}

/**
 * Removes the folders of a file that was deleted in the ring, if they are empty and were deleted with it. `isAlone`
 * tells that no other file was deleted: `ring delete FILE` and S3 do not record whether they mean the folder, too.
 */
export function removeEmptied(
  { name, record, isAlone }: { name: string; record: FileRecord; isAlone: boolean },
  parts: MirrorParts,
): void {
  const removes = factOf(record, "removes");
  // A mirror marks the folders that stay.
  const isByMirror = factOf(record, "series") !== undefined;
  removeUpwards(parentOf(name), parts, (folder) => {
    if (isByMirror) return false;
    if (removes === undefined) return isAlone;
    return removes === 0 || removes > foldersOf(parts.ring.nameInRing(`${folder}/`)).length;
  });
}

/**
 * Removes a folder and those above it while they are empty, have no marker, and need not stay. Returns whether it is
 * gone.
 */
function removeUpwards(name: string, parts: MirrorParts, stays = (_folder: string) => false): boolean {
  const { state, tree, writer } = parts;
  for (let folder = name; folder !== ""; folder = parentOf(folder)) {
    if (tree.look(folder).type !== "folder") continue;
    if (state.findFolder(folder)?.stamp) return folder !== name;
    if (!stays(folder) && writer.removeFolder(folder)) state.forgetFolder(folder);
    else {
      if (isEmpty(folder, parts)) state.noteFolder(folder, onlyHere);
      return folder !== name;
    }
  }
  return true;
}

/**
 * Notes that the empty folders in a renamed one have moved with it. Their markers follow. An old name is a folder again
 * while the ring has its marker: a new empty folder may have taken the name.
 */
export function renameFolders({ from, to }: Renaming, parts: MirrorParts): void {
  for (const name of parts.state.folders(from)) {
    receiveAgain(name, parts);
    parts.state.noteFolder(to + name.slice(from.length), onlyHere);
  }
}

/** Forgets a folder that is missing here. If it has a marker, {@linkcode receiveFolders} makes it again. */
function receiveAgain(name: string, { state, ring }: MirrorParts): void {
  const { stamp = "" } = state.findFolder(name) ?? {};
  state.forgetFolder(name);
  if (stamp !== "") ring.repeatMarker(name, stamp);
}

/**
 * Gives a folder of a name the case that it has in the ring, on a disk that ignores case. A folder is renamed
 * only if it has no mirrored files any more: a `.DS_Store` may have kept it. Returns whether the name is worth
 * another look.
 */
export function respellFolder(name: string, parts: MirrorParts): boolean {
  const { tree, state, writer } = parts;
  const to = foldersOf(name).find((folder) => tree.look(folder).type === "spelling");
  if (to === undefined) return tree.look(name).type !== "spelling";
  const { name: from } =
    tree.list(parentOf(to)).find((entry) => entry.isDirectory && entry.name.toLowerCase() === to.toLowerCase()) ?? {};
  if (from === undefined || state.findFolder(from)?.stamp || !isEmpty(from, parts)) return false;
  writer.rename(from, to);
  state.forgetFolder(from);
  return tree.look(to).type === "folder";
}

/** Removes the empty local folders that block a file of the ring. Returns whether its name is free. */
export function removeBlocking(name: string, parts: MirrorParts): boolean {
  const { state, tree } = parts;
  for (const folder of state.folders(name).toReversed()) removeUpwards(folder, parts);
  return tree.look(name).type === "absent";
}

/** Brings back the marked folders that are missing here: perhaps nobody has deleted them. */
export function doubtFolders(parts: MirrorParts, isDoubted = (_place: string) => true): void {
  for (const name of parts.folder.changedFolders.keys()) {
    if (parts.state.findFolder(name)?.stamp && isDoubted(`${name}/`)) receiveAgain(name, parts);
  }
}

/**
 * Prepares the ring for some steps. Marks the folders that they empty, so that other mirrors keep these. Deletes the
 * markers of folders that a file replaces.
 */
export async function prepareFolders(steps: readonly RingStep[], parts: MirrorParts): Promise<void> {
  const { state, folder } = parts;
  const removed = steps.filter(({ type }) => type === "remove").map(({ name }) => name);
  const replaced = folder.changedFolders.size === 0
    ? []
    : steps.flatMap(({ type, name }) => type === "put" ? state.folders(name) : []);
  await mark(findEmptied(removed, parts), parts);
  await unmark(replaced, parts);
}

/**
 * Changes the markers of the folders that have changed here. Waits while files are being sent: a
 * renamed private folder becomes private only when its files move. Returns the milliseconds until more is due.
 */
export async function sendFolders(parts: MirrorParts, files: { readonly isBusy: boolean }): Promise<number> {
  const { folder, clock, report } = parts;
  if (folder.changedFolders.size === 0 || files.isBusy) return Infinity;
  const [now, awaited, turns] = [clock.now(), awaitedFolders(parts), new Turns()];
  const due: Record<Need, string[]> = { mark: [], filled: [], gone: [] };
  const handled: [string, number][] = [];
  let nextMs = Infinity;
  for (const [name, at] of folder.changedFolders) {
    await turns.share();
    const need = findNeed(name, parts);
    if (need !== undefined && now < at + restMs[need]) {
      nextMs = Math.min(nextMs, at + restMs[need] - now);
    } else {
      if (need !== undefined && (need !== "mark" || !awaited.has(name))) due[need].push(name);
      handled.push([name, at]);
    }
  }
  // The disk may have been taken away meanwhile.
  if (!folder.isThere) return 0;
  await mark([...new Set([...due.mark, ...findEmptied(due.gone, parts)])], parts);
  await unmark(due.filled, parts);
  for (const name of await unmark(due.gone, parts)) {
    report.printFile(`deleted ${name}/ in the ring`);
  }
  for (const [name, at] of handled) folder.settleFolder(name, at);
  return nextMs;
}

function findNeed(name: string, parts: MirrorParts): Need | undefined {
  const { tree, state, ring } = parts;
  if (!takesPart(name, parts) || ring.markers.has(name)) return undefined;
  const synced = state.findFolder(name);
  try {
    const { type } = tree.look(name);
    if (type === "absent" || type === "file" || type === "spelling") return synced && "gone";
    if (type !== "folder") return undefined;
    if (state.hasFolder(name)) return synced?.isOwn || synced?.stamp === "" ? "filled" : undefined;
    return synced === undefined && isEmpty(name, parts) ? "mark" : undefined;
  } catch (error) {
    // The search for files has reported it.
    if (error instanceof LocalError) return undefined;
    throw error;
  }
}

/** The nearest folders above some deleted names that are still here, if they are empty and have no marker. */
function findEmptied(names: readonly string[], parts: MirrorParts): readonly string[] {
  const { tree, state } = parts;
  const above = [...new Set(names.map(parentOf))].flatMap((parent) => {
    const folders = parent === "" ? [] : foldersOf(`${parent}/`);
    const gone = folders.findIndex((name) => tree.look(name).type !== "folder");
    return (gone === -1 ? folders : folders.slice(0, gone)).slice(-1);
  });
  return [...new Set(above)].filter((name) =>
    takesPart(name, parts) && !state.findFolder(name)?.stamp && isEmpty(name, parts)
  );
}

async function mark(names: readonly string[], parts: MirrorParts): Promise<void> {
  const { remote, selection, ring, state, report, place } = parts;
  if (names.length === 0) return;
  // Even the name of a folder may be private. A folder in `.ringprivate` becomes private only with its first file.
  if (place.isPrivate && !await remote.ask((client) => keepPrivate(client, place.prefix))) {
    return parts.notes.warn(publicText(place.prefix));
  }
  const { places } = place.isPrivate ? { places: [] } : await selection.findListed(names.map((name) => `${name}/`));
  const isListed = (name: string) => places.some((place) => isWithin(ring.nameInRing(`${name}/`), place));
  const added = names.filter((name) => !state.hasFolder(name)).map((name) => `${name}/`);
  const held = await findHeld({ names: added }, parts);
  await changeEach(names.filter((name) => !isListed(name) && !held.has(`${name}/`)), parts, async (client, name) => {
    try {
      const empty = { size: 0, body: new Uint8Array(), replaces: "" };
      const { stamp = "", status } = await client.put(markerOf(name, parts), empty);
      state.noteFolder(name, { stamp, isOwn: status !== 412 });
      report.printFile(`put ${name}/`);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      state.noteFolder(name, onlyHere);
      // A file of this name waits for its place. A change after its last try ends that wait.
      if (ring.changed.has(name)) parts.folder.noteChanged(name, parts.clock.now() + 1);
      parts.notes.warn(`The empty folder ${name}/ is not uploaded: ${refusalTexts[error.kind] ?? error.message}`);
    }
  });
}

const refusalTexts: Partial<Record<RingError["kind"], string>> = {
  forbidden: "the key may not write it",
  conflict: "the ring has a file at that path",
};

/** Deletes the markers of some folders. Returns the names whose markers were deleted. */
async function unmark(names: readonly string[], parts: MirrorParts): Promise<readonly string[]> {
  const { state } = parts;
  const deleted: string[] = [];
  for (const name of names) if (state.findFolder(name)?.stamp === "") state.forgetFolder(name);
  const marked = names.filter((name) => state.findFolder(name) !== undefined);
  if (marked.length === 0) return deleted;
  await changeEach(marked, parts, async (client, name) => {
    const { stamp = "" } = state.findFolder(name) ?? {};
    try {
      await client.delete(markerOf(name, parts), { replaces: stamp });
      deleted.push(name);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      // Otherwise somebody has changed the marker, which the ring reports.
      if (error.kind !== "conflict" && error.kind !== "notFound") {
        return parts.notes.warn(
          `The folder ${name}/ is not deleted in the ring: ${refusalTexts[error.kind] ?? error.message}`,
        );
      }
    }
    state.forgetFolder(name);
  });
  return deleted;
}

async function changeEach(
  names: readonly string[],
  { remote, ring, path }: MirrorParts,
  act: (client: RingClient, name: string) => Promise<void>,
): Promise<void> {
  ring.noteOwnChange();
  await Array.fromAsync(remote.another(`mirror ${path}`, { type: "mirror" }).each(names, { act }));
}

/** Whether a request has failed for another reason than a server that is away. */
function isRefusal(error: unknown): error is RingError {
  return error instanceof RingError && !isUnanswered(error);
}

/** The folders into which files of the ring are about to come. */
function awaitedFolders({ ring }: MirrorParts): ReadonlySet<string> {
  const folders = new Set<string>();
  for (const [name, { deleted }] of ring.changed) {
    for (let folder = parentOf(name); !deleted && folder !== "" && !folders.has(folder); folder = parentOf(folder)) {
      folders.add(folder);
    }
  }
  return folders;
}

function takesPart(name: string, parts: MirrorParts): boolean {
  const { selection, ring } = parts;
  return selection.reasonForFolder(name) === undefined && !ring.isInBucket(`${name}/`) &&
    !isInternalFile(ring.nameInRing(`${name}/`)) && nameError(markerOf(name, parts)) === undefined;
}

function isEmpty(name: string, { tree, selection }: MirrorParts): boolean {
  // The search for files has reported a folder that cannot be read.
  return ignoring([LocalError], () => !tree.hasEntry(name, (entry) => !selection.isLitter(entry))) ?? false;
}

function markerOf(name: string, { ring }: MirrorParts): string {
  return markerNameOf(ring.nameInRing(`${name}/`));
}
