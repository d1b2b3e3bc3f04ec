/** Public paths: finds out what everybody can read, and which folders are private. */
import type { RingClient } from "../client/client.ts";
import { isClosing } from "../protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../protocol/internal_files/names.ts";
import { isPublished } from "../protocol/internal_files/privacy.ts";
import { hasWeb } from "../protocol/internal_files/visited_folder.ts";
import { foldersOf, isWithin, toName } from "../protocol/records/name.ts";
import type { FileRecord } from "../ring/file_record.ts";

/**
 * The names among these that are neither in a private folder nor in the private part of a private ring. The name of a
 * folder has a slash at its end, or is empty for all files. Does not look at passwords, nor at the permission of a
 * single file.
 */
export async function findPublic(client: RingClient, names: readonly string[]): Promise<readonly string[]> {
  const status = await client.status();
  if (!hasWeb(status)) return [];
  const found: string[] = [];
  const known = new Map<string, Promise<string | undefined>>();
  for (const name of names.filter((name) => isPublished(status, name))) {
    const folder = name.replace(/[^/]*$/, "");
    const above = known.getOrInsertComputed(folder, () => findPrivateAbove(client, folder));
    if (await above === undefined) found.push(name);
  }
  return found;
}

/**
 * The private folder that contains a name, with a slash at its end. A name with a slash at its end contains itself.
 */
export async function findPrivateAbove(client: RingClient, name: string): Promise<string | undefined> {
  for (const above of foldersOf(toName(name))) {
    const name = internalNames.markers + above;
    const { value: marker } = await client.list(name, { tombstones: true, limit: 1 }).next();
    if (marker?.name === name && isClosing(marker)) return `${above}/`;
  }
  return undefined;
}

/** The folders below `prefix` that are private by themselves, each with a slash at its end. */
export async function listPrivateFolders(client: RingClient, prefix = ""): Promise<ReadonlySet<string>> {
  const markers = client.list(internalNames.markers + prefix, { tombstones: true });
  return privateFoldersOf(await Array.fromAsync(markers));
}

/** The folders that these markers make private, each with a slash at its end. */
export function privateFoldersOf(markers: readonly FileRecord[]): ReadonlySet<string> {
  return new Set(markers.filter(isClosing).map(({ name }) => placeOf(name) ?? ""));
}

/** Whether a file of the ring needs the secret, a key or a password. */
export async function isProtected(client: RingClient, name: string): Promise<boolean> {
  const places = new Set<string>();
  for await (const _ of client.list(name, { places })) break;
  return places.values().some((place) => isWithin(toName(name), toName(place)));
}
