/** Decides whether a folder is a site. A deploy of a site, and its undo, change all of its files or none. */
import type { FileRecord } from "../../ring/file_record.ts";
import { foldersAbove } from "../records/name.ts";
import type { StatusAnswer } from "../requests.ts";
import { isClosing, markerNameOf } from "./marker.ts";
import { isPublished } from "./privacy.ts";

/** The ring, as far as it decides who reads a folder. `look` finds the marker of this name, or its tombstone. */
interface VisitedRing {
  readonly status: StatusAnswer;
  readonly look: (name: string) => FileRecord | undefined;
}

/**
 * Whether visitors can read a folder, or a published folder in it, with or without a password. `folder` is composed.
 * It is empty for all files, or ends with a slash.
 */
export function isForVisitors(folder: string, { status, look }: VisitedRing): boolean {
  const isOpen = isPublished(status, folder) || status.published?.some((place) => place.startsWith(folder)) === true;
  return isOpen && hasWeb(status) && !foldersAbove(folder).some((above) => isClosing(look(markerNameOf(above))));
}

/** Whether any server of a ring answers HTTP. */
export function hasWeb({ sites, members }: StatusAnswer): boolean {
  return sites !== undefined || members.some(({ web }) => web !== undefined);
}
