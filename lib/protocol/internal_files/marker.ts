/**
 * Markers: the internal files that stand for folders. A marker lets a folder exist without files, and has its
 * permission. All names of folders here have a slash at the end.
 */
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import { commandKindOf } from "../records/command_kind.ts";
import { type Acl, factOf, factsOf, withFacts } from "../records/facts.ts";
import type { ListedFile } from "../requests.ts";
import { internalNames } from "./names.ts";

/** The name of the marker of a folder. */
export function markerNameOf(folder: string): string {
  return internalNames.markers + folder.slice(0, -1);
}

/** Whether a name is that of a marker. */
export function isMarker(name: string): boolean {
  return name.startsWith(internalNames.markers);
}

/**
 * Whether a client has asked for the permission in a marker, as `ring private` and `ring public` do. The ring also
 * passes permissions on, and so do a move and an undo.
 */
export function setsPermission(marker: Pick<FileRecord, "deleted" | "more">): boolean {
  if (marker.deleted || factOf(marker, "acl") === undefined) return false;
  const { aclFrom, was, ...origin } = factsOf(marker);
  return aclFrom === undefined && was === undefined && !["move", "undo"].includes(commandKindOf(origin).type);
}

/** The line of a change that asks to make a folder private, or public. */
export function markerLine(folder: string, acl: Acl): ListedFile {
  const more = withFacts(undefined, { acl });
  return { name: markerNameOf(folder), sha256: emptySha256, size: 0, contentType: "", more };
}

/**
 * Whether a marker makes the files in its folder private. Its tombstone does, too, unless it was stored
 * without the fact `was`: new files in such a deleted folder have always been public.
 */
export function isClosing(marker: Pick<FileRecord, "deleted" | "more"> | undefined): boolean {
  return marker !== undefined && factOf(marker, "acl") === "private" &&
    (marker.deleted !== true || factOf(marker, "was") !== undefined);
}

/** Whether a marker claims its folder against deploys: it is private, or a mirror, a link or a program has made it. */
export function isClaiming(marker: Pick<FileRecord, "deleted" | "more">): boolean {
  return isClosing(marker) || isMade(marker);
}

/** Whether a mirror, a link or a program has made the folder of a marker. Only they write one without a permission. */
export function isMade(marker: Pick<FileRecord, "deleted" | "more">): boolean {
  return marker.deleted !== true && (factOf(marker, "claimed") ?? factOf(marker, "acl") === undefined);
}
