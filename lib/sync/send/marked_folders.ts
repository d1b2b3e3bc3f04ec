/**
 * Deletes and moves the folders that exist without files: mirrors, WebDAV and the page make their markers. A marker
 * with a permission stays: a private folder stays private under its old name. All names of folders here have a slash at
 * the end.
 */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { markerNameOf } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf } from "../../protocol/records/facts.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { areInBucket } from "../places.ts";
import { findPrivateAbove } from "../public_places.ts";

/** A folder, and its marker. */
export interface MarkedFolder {
  readonly name: string;
  readonly marker: FileRecord;
}

/** Lists the marked folders in a folder, and the folder itself. `mounts` are those of the status. */
export async function listMarked(
  client: RingClient,
  { folder, mounts }: { readonly folder: string; readonly mounts: readonly string[] | undefined },
): Promise<readonly MarkedFolder[]> {
  const prefix = folder === "/" ? "" : folder.normalize();
  const markers = await Array.fromAsync(client.list(markerNameOf(prefix)));
  return markers.map((marker) => ({ name: placeOf(marker.name)?.normalize() ?? "", marker })).filter((
    { name, marker },
  ) => name.startsWith(prefix) && factOf(marker, "acl") === undefined && !areInBucket([{ name }], mounts));
}

/** Whether a folder has a marker, with or without a permission. */
export async function hasMarker(client: RingClient, folder: string): Promise<boolean> {
  const name = markerNameOf(folder.normalize());
  for await (const marker of client.list(name)) return marker.name === name;
  return false;
}

/** Deletes the markers of folders, unless somebody has changed them. Returns the names of those that it has deleted. */
export async function deleteMarked(client: RingClient, folders: readonly MarkedFolder[]): Promise<readonly string[]> {
  const deleted: string[] = [];
  for (const { name, marker } of folders) {
    if (await isDone(client.delete(marker.name, { replaces: marker.stamp }))) deleted.push(name);
  }
  return deleted;
}

/** Moves marked folders after their files. They stay if their names would become public. */
export async function moveMarked(
  client: RingClient,
  folders: readonly MarkedFolder[],
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  for (const folder of folders) {
    const name = to + folder.name.slice(from.normalize().length);
    const isShown = await findPrivateAbove(client, folder.name) !== undefined &&
      await findPrivateAbove(client, name) === undefined;
    if (!isShown && await claimFolder(client, name)) {
      await deleteMarked(client, [folder]);
    }
  }
}

/** Marks a folder, so that deploys delete only their own files in it. Returns `false` if the ring refuses that. */
export function claimFolder(client: RingClient, folder: string, { mirrored = false } = {}): Promise<boolean> {
  const empty = { size: 0, body: new Uint8Array(), replaces: "", mirrored };
  return isDone(client.put(markerNameOf(folder), empty));
}

/** Whether a write was made. Somebody else may have changed the marker, or an older server may refuse it to a key. */
async function isDone(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    const kinds: readonly string[] = ["conflict", "notFound", "forbidden"];
    if (error instanceof RingError && kinds.includes(error.kind)) return false;
    throw error;
  }
}
