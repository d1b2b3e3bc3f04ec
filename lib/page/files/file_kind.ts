/** Kinds of files and folders in the list. */
import { exclusionReason } from "../../protocol/records/excluded_names.ts";
import type { Entry } from "./folder.ts";
import { lastPart } from "./names.ts";

export function isFolder({ name }: Entry): boolean {
  return name.endsWith("/");
}

export function isPicture({ contentType = "" }: Entry): boolean {
  return contentType.startsWith("image/");
}

export function isFilm({ contentType = "" }: Entry): boolean {
  return contentType.startsWith("video/");
}

/** Whether an entry is one that Macs and other systems leave in folders, such as `.DS_Store`. */
export function isOfSystem({ name }: Entry): boolean {
  return exclusionReason(lastPart(name).replace(/\/$/, "")) === "system";
}
