/** Tells the owner who can read a file or a folder, and what a link to it would open. */
import { isPrivatePath } from "../../files/access/private_folders.ts";
import type { SiteRules } from "../../files/access/site_rules.ts";
import type { Files } from "../../files/backend.ts";
import { unlessUnlisted, walk } from "../../files/walk.ts";
import type { SharedPath } from "../../protocol/http_replies.ts";
import { isClosing } from "../../protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../protocol/internal_files/names.ts";
import { foldersAbove } from "../../protocol/records/name.ts";

/** How many private folders are named. */
const namedMax = 100;

/** Finds the facts about a path; `undefined` if the server cannot list all files now. */
export async function describePath(backend: Files, place: string): Promise<SharedPath | undefined> {
  const hasMarks = backend.privacy.now.site === undefined;
  const privateInside = hasMarks && isFolder(place) ? await unlessUnlisted(findPrivateInside(backend, place)) : [];
  if (privateInside === undefined) return undefined;
  if (isPrivatePath(backend, place)) return { isPrivate: true, privateInside };
  const site = findSite(backend, place);
  return { isPrivate: false, privateInside, ...(site && { site }) };
}

/** Whether visitors need a password for a path. Reads no `_headers` in the folder `outside`. */
export async function hasPassword(
  place: string,
  { rules, ...options }: { readonly rules: SiteRules; readonly outside?: string },
): Promise<boolean> {
  // Asks for a file in the folder: a rule for `/members/` alone protects only its start page.
  const guard = await rules.passwordOf(isFolder(place) ? `${place}*` : place, options);
  return guard !== undefined && "users" in guard.protection;
}

/** Whether a path is a folder, or all files. */
export function isFolder(place: string): boolean {
  return place === "" || place.endsWith("/");
}

async function findPrivateInside(backend: Files, folder: string): Promise<readonly string[]> {
  const found: string[] = [];
  for await (const marker of walk(backend, { prefix: internalNames.markers + folder, tombstones: true })) {
    const place = placeOf(marker.name);
    if (place === undefined || !isClosing(marker)) continue;
    // A deleted folder stays private, and may have files again.
    if (!marker.deleted || (await backend.list({ prefix: place, limit: 1 }))?.length !== 0) found.push(place);
    if (found.length === namedMax) break;
  }
  return found;
}

/** A site is the folder of a host name, or a folder with a start page that everybody can read. */
function findSite(backend: Files, place: string): SharedPath["site"] {
  const hasStartPage = (folder: string) => {
    const record = backend.look(`${folder}index.html`);
    return record !== undefined && !record.deleted && !isPrivatePath(backend, record.name);
  };
  const served = (backend.status().sites ?? []).map(({ folder }) => folder).filter((folder) => folder !== "");
  const isWhole = isFolder(place)
    ? hasStartPage(place) || served.some((folder) => folder.startsWith(place))
    : /(?:^|\/)index\.html$/.test(place);
  if (isWhole) return "whole";
  const above = ["", ...foldersAbove(place)];
  return above.some((folder) => served.includes(folder) || hasStartPage(folder)) ? "part" : undefined;
}
