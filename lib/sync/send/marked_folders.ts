/**
 * Deletes and moves the folders that exist without files: mirrors, WebDAV and the page make their markers. A marker
 * with a permission stays: a private folder stays private under its old name. That of a published folder goes along, and
 * so tells the server about an empty one. All names of folders here have a slash at the end.
 */
import type { RingClient } from "../../client/client.ts";
import { unlessKind } from "../../client/ring_error.ts";
import { isClosing, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove, pathBelow, toName } from "../../protocol/records/name.ts";
import { removalFacts } from "../../protocol/records/removal.ts";
import type { StatusAnswer } from "../../protocol/requests.ts";
import type { FileAnswer } from "../../ring/answer.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { areInBucket } from "../ring_paths.ts";
import { findPrivateAbove, listPrivateFolders } from "../public_paths.ts";
import { findRecord } from "../ring_files.ts";
import { deletionOf, type Step } from "./step.ts";

/** A folder, and its marker. */
export interface MarkedFolder {
  readonly name: string;
  readonly marker: FileRecord;
}

/** Lists the marked folders in a folder, and the folder itself. */
export async function listMarked(
  client: RingClient,
  { folder, mounts, published = [], site }: { readonly folder: string } & Partial<StatusAnswer>,
): Promise<readonly MarkedFolder[]> {
  const prefix = folder === "/" ? "" : toName(folder);
  const markers = await Array.fromAsync(client.list(markerNameOf(prefix)));
  const goesAlong = ({ name, marker }: MarkedFolder) =>
    factOf(marker, "acl") === undefined || (published.includes(name) && name !== site && !isClosing(marker));
  return markers.map((marker) => ({ name: placeOf(marker.name) ?? "", marker }))
    .filter((one) => one.name.startsWith(prefix) && goesAlong(one) && !areInBucket([one], mounts));
}

/** Whether a folder has a marker, with or without a permission. */
export async function hasMarker(client: RingClient, folder: string): Promise<boolean> {
  return await findRecord(client, markerNameOf(folder)) !== undefined;
}

/** Deletes the markers of folders, unless somebody has changed them. Returns the names of those that it has deleted. */
export async function deleteMarked(client: RingClient, folders: readonly MarkedFolder[]): Promise<readonly string[]> {
  const deleted: string[] = [];
  for (const { name, marker } of folders) {
    if (await isDone(client.delete(marker.name, { replaces: marker.stamp }))) deleted.push(name);
  }
  return deleted;
}

/** The old and the new name of the folder that moves. */
interface Route {
  readonly from: string;
  readonly to: string;
}

/**
 * The steps that move marked folders in one change with their files, so that their links follow. The folders whose
 * names would become public are `left` for {@linkcode moveMarked}: the change may make their destination private.
 */
export async function planMarked(
  client: RingClient,
  folders: readonly MarkedFolder[],
  route: Route,
): Promise<{ readonly steps: readonly Step[]; readonly left: readonly MarkedFolder[] }> {
  const [steps, left]: [Step[], MarkedFolder[]] = [[], []];
  const more = removalFacts(route.from);
  const newNameOf = await readNewNames(client, route);
  const taken = new Set(await Array.fromAsync(client.list(markerNameOf(toName(route.to))), ({ name }) => name));
  for (const folder of folders) {
    const name = newNameOf(folder);
    // A key's own folder is listed with such a marker if it has none.
    if (name === undefined || factOf(folder.marker, "claimed") === false) left.push(folder);
    else if (taken.has(markerNameOf(toName(name)))) steps.push({ ...deletionOf(folder.marker), more });
    else steps.push({ type: "move", name: markerNameOf(name), from: folder.marker, more });
  }
  return { steps, left };
}

/** Moves marked folders one by one, after their files. They stay if their names would become public. */
export async function moveMarked(client: RingClient, folders: readonly MarkedFolder[], route: Route): Promise<void> {
  const newNameOf = await readNewNames(client, route);
  for (const folder of folders) {
    const name = newNameOf(folder);
    if (name !== undefined && await claimFolder(client, name)) await deleteMarked(client, [folder]);
  }
}

/** Returns a function for the name of a folder after a move: `undefined` if it is private, and would become public. */
async function readNewNames(client: RingClient, { from, to }: Route) {
  const closed = new Set<string | undefined>();
  for (const top of [from, to]) {
    closed.add(await findPrivateAbove(client, top));
    for (const folder of await listPrivateFolders(client, top)) closed.add(folder);
  }
  const isPrivate = (name: string) => foldersAbove(toName(name)).some((folder) => closed.has(folder));
  return (folder: MarkedFolder): string | undefined => {
    const name = to + pathBelow(folder.name, from);
    return isPrivate(folder.name) && !isPrivate(name) ? undefined : name;
  };
}

/** Marks a folder, so that deploys delete only their own files in it. Returns `false` if the ring refuses that. */
export function claimFolder(client: RingClient, folder: string, { mirrored = false } = {}): Promise<boolean> {
  const empty = { size: 0, body: new Uint8Array(), replaces: "", mirrored };
  return isDone(client.put(markerNameOf(folder), empty));
}

/** Whether a write was made. Somebody else may have changed the marker, or a key may lack the permission. */
async function isDone(write: Promise<FileAnswer>): Promise<boolean> {
  return await unlessKind(["conflict", "notFound", "forbidden"], write) !== undefined;
}
