/**
 * The setting of a ring with a site folder: its first lines, and the changes of the privacy that such a ring refuses.
 */
import { refusePrivacy } from "../../files/access/site_folder.ts";
import type { Refused } from "../../files/backend.ts";
import { markerLine } from "../../protocol/internal_files/marker.ts";
import {
  emptyFile,
  isTopFolder,
  linesOfPrivacy,
  onlyTopFolders,
  privacyAfter,
  privateRingName,
  publishedPathOf,
  rootSiteName,
  siteFolderOf,
} from "../../protocol/internal_files/privacy.ts";
import { quoteText } from "../../protocol/records/name.ts";
import type { ListedFile, Privacy } from "../../protocol/requests.ts";

/** The lines that give an empty ring its site, which is empty for `/`. The marker lets programs find the folder. */
export function linesOfSite(site: string): readonly ListedFile[] {
  if (site === "") return [emptyFile(rootSiteName)];
  return [...linesOfPrivacy({ isPrivate: true, site }), markerLine(site, "public-read")];
}

/** Why a ring with this site folder, or with none, cannot have a server with `--site`. */
export function findFlagObstacle(
  flag: string,
  { site, files, mounts = [] }: { site?: string | undefined; files: number; mounts?: readonly string[] },
): string | undefined {
  if ((site ?? "") === flag) return undefined;
  if (site !== undefined) {
    return `The site of this ring is ${site}, and not ${flag || "/"}: correct --site, or leave it out`;
  }
  if (files + mounts.length === 0) return undefined;
  return `--site is for new rings, and this one has files. Start without it, and run \`ring site ${flag}\`, which ` +
    "lists what would change";
}

/** Why these lines of the privacy are refused in a ring that has a site folder, or gets one by them. */
export function findSiteRefusal(before: Privacy, lines: readonly ListedFile[]): Refused | undefined {
  const { site } = privacyAfter(before, lines);
  if (site === undefined) return undefined;
  const isNew = site !== before.site;
  for (const { name, sha256 } of lines) {
    const [named, published] = [siteFolderOf(name), publishedPathOf(name)];
    if (named !== undefined && before.site !== undefined && named !== before.site) {
      return refuse(`The site of this ring is ${before.site} already: to change that, first run \`ring site --off\``);
    }
    if (named !== undefined && !isTopFolder(named)) {
      return refuse(`${quoteText(named)} is not a top-level folder of the ring`);
    }
    if (name === privateRingName && sha256 === undefined) {
      return refuse(`That would show all files to everybody. Visitors read the site's folder, ${site}`);
    }
    if (name === privateRingName && !isNew) {
      return refuse(`This ring is private already, except for its site. Keep private files outside ${site}`);
    }
    if (published === site && sha256 === undefined) return refusePrivacy(site);
    if (published !== undefined && sha256 !== undefined && !isTopFolder(published)) {
      return refuse(onlyTopFolders(published));
    }
  }
  return undefined;
}

function refuse(error: string): Refused {
  return { status: 409, error };
}
