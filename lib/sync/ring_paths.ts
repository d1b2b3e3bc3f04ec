/** Facts about paths in the ring: their folder, their address, and whether they are in a bucket. */
import type { Remote } from "../client/remote.ts";
import { encodeReference, foldersAbove, toName } from "../protocol/records/name.ts";
import { isBelowSite } from "../protocol/internal_files/privacy.ts";
import type { Privacy, SiteAddress, StatusAnswer } from "../protocol/requests.ts";
import type { FileRecord } from "../ring/file_record.ts";

/** Whether deleted files can come back. They cannot in a bucket, or if the server keeps no versions. */
export function canUndo(
  { undoBytes, mounts }: Pick<StatusAnswer, "undoBytes" | "mounts">,
  deleted: readonly Pick<FileRecord, "name">[],
): boolean {
  return undoBytes !== undefined && !areInBucket(deleted, mounts);
}

/** Whether one of these files is in a bucket. The ring keeps no older versions there. */
export function areInBucket(files: readonly Pick<FileRecord, "name">[], mounts: readonly string[] = []): boolean {
  return files.some(({ name }) => mounts.some((folder) => toName(name).startsWith(folder)));
}

/** The only name, or else the innermost folder that contains all names; empty for all files of the ring. */
export function commonName([first = "", ...others]: readonly string[]): string {
  return others.reduce((common, name) => {
    let length = 0;
    while (length < common.length && common[length] === name[length]) length++;
    return common.slice(0, common.lastIndexOf("/", length - 1) + 1);
  }, first);
}

/** The paths among these that are in no other one. A folder has a slash at its end, or is empty for all files. */
export function outermostOf(places: readonly string[]): readonly string[] {
  const all = new Set(places);
  if (all.has("")) return [""];
  return [...all].filter((place) => !foldersAbove(place).some((folder) => folder !== place && all.has(folder)));
}

/** The address of a file or a folder; `undefined` if the server does not show it. */
export function urlOf(
  name: string,
  status: Pick<StatusAnswer, "sites" | "outerSites"> & Privacy,
): string | undefined {
  const known = status.outerSites ?? status.sites ?? [];
  const [site] = known.filter(({ folder }) => name.startsWith(folder)).toSorted((a, b) =>
    b.folder.length - a.folder.length
  );
  if (site !== undefined) return site.url + (site.path ?? "") + encodeReference(name.slice(site.folder.length));
  // The address of a site folder also shows the other published folders.
  const main = isBelowSite(status, name) ? known.find(({ folder }) => folder === status.site) : undefined;
  return main && main.url + (main.path ?? "") + encodeReference(name);
}

/**
 * The sites of the servers that answer; the same one may come several times. A key gets only those of the connected
 * server, and of the server in front of it. Takes some seconds if a server is silent.
 */
export async function askSites(remote: Remote): Promise<readonly SiteAddress[]> {
  const { sites = [], outerSites = [], health } = await remote.ask((client) => client.status({ withHealth: true }));
  return [...sites, ...outerSites, ...health?.servers.flatMap(({ domains = [] }) => domains) ?? []];
}
