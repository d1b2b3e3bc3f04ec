/**
 * Keeps private files private in a public mirror. Only rings without a site folder need this: in the others, the place
 * of a file decides who can read it.
 *
 * The ring keeps a file private that is moved with its content. But a file that is renamed and changed looks like a
 * deleted one and a new one. So while something private is missing, and for an hour after, new files and folders are
 * stored as private.
 */
import type { RingClient } from "../../../client/client.ts";
import { isConflictCopy, originalOf } from "../../../protocol/records/excluded_names.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { foldersOf, isWithin } from "../../../protocol/records/name.ts";
import { LocalError } from "../../local_error.ts";
import { findPublic } from "../../public_places.ts";
import { namesText, shellWord } from "../../words.ts";
import { readKnown, writeKnown } from "../folders/private_folders.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { Entry, RingStep } from "../plan.ts";
import { isAddition } from "../report/published_files.ts";

/** How long new files are stored as private after something private was missing, in milliseconds. */
const closingMs = 3_600_000;

/** Looks for private folders, and conflict copies of private files, that are missing. */
export async function noteMissingPlaces(parts: MirrorParts): Promise<void> {
  const gone = readKnown(parts).filter((name) => isGone(name, parts));
  if (gone.length === 0) return;
  if (!gone.every(isConflictCopy) || await hasPrivate(gone.map(originalOf), parts)) noteMissing(parts);
  writeKnown(readKnown(parts).filter((name) => !gone.includes(name)), parts);
}

/** Looks for private files that are missing. Call this before the `steps` for the `entries` are carried out. */
export async function noteMissingFiles(
  { steps, entries }: { readonly steps: readonly RingStep[]; readonly entries: readonly Entry[] },
  parts: MirrorParts,
): Promise<void> {
  const { tree, selection, state, place } = parts;
  if (place.isPrivate) return;
  if (entries.some(({ remote }) => remote && factOf(remote, "acl") === "private")) state.noteFact("hasPrivate", "true");
  const moved = new Set(steps.map((step) => step.type === "put" ? step.from ?? step.oldName : undefined));
  const names = steps.some(isAddition) ? await findSuspects(parts) : entries.map(({ name }) => name);
  const gone = names.filter((name) =>
    !moved.has(name) && !tree.findFacts(name) && state.findFile(name) && selection.reasonForFile(name) === undefined
  );
  if (await hasPrivate(gone, parts)) noteMissing(parts);
}

/**
 * The files that a new one may have been. The event of a deletion can be lost, so with private files here, these are
 * all.
 */
async function findSuspects(parts: MirrorParts): Promise<readonly string[]> {
  const { folder, state } = parts;
  const isCareful = state.fact("hasPrivate") + state.fact("privateFolders") !== "" && await needsClosing(parts);
  return [...isCareful ? state.names() : folder.changed.keys()];
}

/**
 * The places of the ring that have to be private for some new files or folders, and tells the user. The name of a
 * folder ends in a slash. A file in a new folder makes that folder private, as it may be a renamed one. The ring
 * decides about the folders that get `moved` files.
 */
export async function placesToClose(
  { names, moved = [] }: { readonly names: readonly string[]; readonly moved?: readonly string[] },
  parts: MirrorParts,
): Promise<readonly string[]> {
  const { remote, ring, state, clock, notes } = parts;
  const isRecent = clock.date() < Number(state.fact("missing") || -Infinity) + closingMs;
  if (names.length === 0 || !isRecent || !await needsClosing(parts)) return [];
  const filled = new Set(moved.flatMap(foldersOf));
  const isNew = (folder: string) => !filled.has(folder) && !state.hasFolder(folder) && !state.findFolder(folder)?.stamp;
  const groups = Map.groupBy(names, (name) => foldersOf(name).find(isNew));
  await ring.refresh(groups.keys().filter((folder) => folder !== undefined));
  // With a marker, the ring would accept the folder beside a file of its name.
  const wanted = [...groups].flatMap(([folder, inside]) => {
    const isFree = folder !== undefined && (ring.find(folder) ?? { deleted: true }).deleted;
    return isFree ? [`${folder}/`] : inside.filter((name) => !name.endsWith("/"));
  });
  const places = await remote.ask((client) => findPublic(client, wanted.map((name) => ring.nameInRing(name))));
  const [first] = places;
  if (first === undefined) return [];
  notes.warn(
    "A private file or folder is missing, and may have been renamed. " +
      `So for an hour, new files are stored as private${namesText(places)}; to make them public: ` +
      `ring public ${shellWord(first)}`,
  );
  return places;
}

async function needsClosing({ place, remote }: MirrorParts): Promise<boolean> {
  if (place.isPrivate) return false;
  const { site, changes, keepsPrivate } = await remote.status();
  return site === undefined && changes !== undefined && keepsPrivate === true;
}

/** Whether one of these files is private by a mark or a password, or was when it was deleted. */
async function hasPrivate(names: readonly string[], parts: MirrorParts): Promise<boolean> {
  const { remote, ring } = parts;
  if (names.length === 0 || !await needsClosing(parts)) return false;
  const act = async (client: RingClient, name: string) => {
    const [inRing, places] = [ring.nameInRing(name), new Set<string>()];
    const { value: record } = await client.list(inRing, { places, tombstones: true }).next();
    return (record?.name.normalize() === inRing && factOf(record, "acl") === "private") ||
      places.values().some((place) => isWithin(inRing, place.normalize()));
  };
  return (await Array.fromAsync(remote.each(names, { act }))).includes(true);
}

function isGone(name: string, { tree }: MirrorParts): boolean {
  try {
    return tree.look(name).type === "absent";
  } catch (error) {
    // The search for files reports it.
    if (error instanceof LocalError) return false;
    throw error;
  }
}

function noteMissing({ state, clock }: MirrorParts): void {
  state.noteFact("missing", String(clock.date()));
}
