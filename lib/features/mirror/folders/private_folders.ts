/**
 * Remembers which folders of a mirror are private, and closes them again if the servers have lost that.
 *
 * Keeps private files private in a public mirror, where the site is `/`.
 *
 * The ring keeps a file private that is moved with its content. But a file that is renamed and changed looks like a
 * deleted one and a new one. So the mirror holds back the files and folders that appear at public paths while something
 * private is missing, or within an hour after. They wait for the user: time does not show that they are not private.
 */
import type { RingClient } from "../../../client/client.ts";
import { isClosing } from "../../../protocol/internal_files/marker.ts";
import { isConflictCopy, originalOf } from "../../../file_kinds/excluded_names.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { foldersOf, isWithin, toName } from "../../../protocol/records/name.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { planAccess } from "../../../sync/access/access_plan.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { findPublic } from "../../../sync/public_paths.ts";
import { sendAll } from "../../../sync/send/send.ts";
import { shellWord } from "../../../sync/words.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { Entry, RingStep } from "../plan.ts";
import { isAddition } from "../report/published_files.ts";

/** How long new files are held back after something private was missing, in milliseconds. */
const holdingMs = 3_600_000;

/** Notes the marker of a folder that is here. */
export function noteMarker(name: string, marker: Pick<FileRecord, "more" | "deleted">, parts: MirrorParts): void {
  if (parts.place.isPrivate) return;
  const others = readKnown(parts).filter((other) => other !== name);
  writeKnown(isClosing(marker) && !marker.deleted ? [...others, name] : others, parts);
}

/** Notes a conflict copy. The ring never has it, but it is as private as its file. */
export function noteCopy(name: string, parts: MirrorParts): void {
  if (!parts.place.isPrivate) writeKnown([...readKnown(parts), name], parts);
}

/** Notes whether the mirrored folder itself is private. Call this only while both sides are equal. */
export async function notePathPrivacy({ remote, place, state }: MirrorParts): Promise<void> {
  if (place.isPrivate) return;
  const open = await remote.ask((client) => findPublic(client, [place.prefix]));
  state.noteFact("closed", open.length === 0 ? "true" : "");
}

/** Closes the private folders again after the servers have lost files, before these are sent again. */
export async function closeLost(parts: MirrorParts): Promise<void> {
  const { remote, ring, place, state, tree, report } = parts;
  if (state.fact("ringRestored") === "") return;
  const inner = readKnown(parts).filter((name) => tree.look(name).type === "folder");
  const closed = [
    ...state.fact("closed") ? [place.prefix] : [],
    ...inner.map((name) => ring.nameInRing(`${name}/`)),
  ];
  for (const open of await remote.ask((client) => findPublic(client, closed))) {
    const name = open || "/";
    const command = remote.another(`private ${name}`, { type: "private", names: name });
    const { steps, change: { status } } = await command.ask((client) => planAccess(client, [name], "private"));
    ring.noteOwnChange();
    await sendAll(command, steps, { mode: "whole", report, status });
    report.warn(
      `${name} is private again: the servers had lost that setting; to make it public: ring public ${shellWord(name)}`,
    );
  }
  state.noteFact("ringRestored", "");
}

/** The private folders, conflict copies, and held names. */
function readKnown({ state }: MirrorParts): readonly string[] {
  return JSON.parse(state.fact("privateFolders") || "[]");
}

/** Replaces the list of {@linkcode readKnown}. */
function writeKnown(names: readonly string[], { state }: MirrorParts): void {
  state.noteFact("privateFolders", names.length === 0 ? "" : JSON.stringify(names));
}

/** Looks for private folders, conflict copies of private files, and held files that are missing. */
export async function noteMissingPaths(parts: MirrorParts): Promise<void> {
  const known = readKnown(parts);
  // The user has uploaded these held files.
  const released = new Set(known.filter((name) => parts.state.findFile(name)));
  const gone = known.filter((name) => !released.has(name) && isGone(name, parts));
  if (gone.length + released.size === 0) return;
  if (!gone.every(isConflictCopy) || await hasPrivate(gone.map(originalOf), parts)) noteMissing(parts);
  writeKnown([...new Set(readKnown(parts)).difference(released.union(new Set(gone)))], parts);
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
  const isCareful = state.fact("hasPrivate") + state.fact("privateFolders") !== "" && await hasMarks(parts);
  return [...isCareful ? state.names() : folder.changed.keys()];
}

/**
 * Finds the new files and folders that have to wait, each with its reason. The name of a folder ends in a slash. A file
 * in a new folder holds that folder back, as it may be a renamed one. The ring decides about the folders that get
 * `moved` files.
 */
export async function findHeld(
  { names, moved = [] }: { readonly names: readonly string[]; readonly moved?: readonly string[] },
  parts: MirrorParts,
): Promise<ReadonlyMap<string, LocalError>> {
  const { remote, ring, state, clock, selection } = parts;
  const isRecent = clock.date() < Number(state.fact("missing") || -Infinity) + holdingMs;
  const known = new Set(readKnown(parts));
  if (names.length === 0 || (!isRecent && known.size === 0) || !await hasMarks(parts)) return new Map();
  const filled = new Set(moved.flatMap(foldersOf));
  const isNew = (folder: string) => !filled.has(folder) && !state.hasFolder(folder) && !state.findFolder(folder)?.stamp;
  const placeOf = (name: string) => {
    const folder = foldersOf(name).find((folder) => known.has(folder) || (isRecent && isNew(folder)));
    if (folder !== undefined) return `${folder}/`;
    return !name.endsWith("/") && (isRecent || known.has(name)) ? name : "";
  };
  const { places: listed } = await selection.findListed(names);
  const unlisted = names.filter((name) => !listed.some((place) => isWithin(ring.nameInRing(name), place)));
  const groups = Map.groupBy(unlisted, placeOf);
  groups.delete("");
  const places = [...groups.keys()];
  const open = new Set(await remote.ask((client) => findPublic(client, places.map((name) => ring.nameInRing(name)))));
  const held = places.filter((place) => open.has(ring.nameInRing(place)));
  const added = held.map((place) => place.replace(/\/$/, "")).filter((name) => !known.has(name));
  if (added.length > 0) writeKnown([...readKnown(parts), ...added], parts);
  return new Map(held.flatMap((place) => {
    const reason = new LocalError(heldText(place, parts), { code: "wouldPublish" });
    return (groups.get(place) ?? []).map((name) => [name, reason] as const);
  }));
}

function heldText(place: string, { ring, tree }: MirrorParts): string {
  const inRing = shellWord(ring.nameInRing(place));
  const remedy = place.endsWith("/")
    ? `To upload it, run \`ring private ${inRing}\` or \`ring public ${inRing}\``
    : `Move it into a private folder; or to publish it: ring put ${shellWord(tree.pathOf(place))} --as ${inRing}`;
  return `${place} is not uploaded, as it may be the new name of something private that is missing. ${remedy}`;
}

async function hasMarks({ place, remote }: MirrorParts): Promise<boolean> {
  if (place.isPrivate) return false;
  return (await remote.status()).site === undefined;
}

/** Whether one of these files is private by a mark or a password, or was when it was deleted. */
async function hasPrivate(names: readonly string[], parts: MirrorParts): Promise<boolean> {
  const { remote, ring } = parts;
  if (names.length === 0 || !await hasMarks(parts)) return false;
  const act = async (client: RingClient, name: string) => {
    const [inRing, places] = [ring.nameInRing(name), new Set<string>()];
    const { value: record } = await client.list(inRing, { places, tombstones: true }).next();
    return (record !== undefined && toName(record.name) === inRing && factOf(record, "acl") === "private") ||
      places.values().some((place) => isWithin(inRing, toName(place)));
  };
  return (await Array.fromAsync(remote.each(names, { act }))).includes(true);
}

function isGone(name: string, { tree }: MirrorParts): boolean {
  // The search for files reports a name that cannot be read.
  return ignoring([LocalError], () => tree.look(name))?.type === "absent";
}

function noteMissing({ state, clock }: MirrorParts): void {
  state.noteFact("missing", String(clock.date()));
}
