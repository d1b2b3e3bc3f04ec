/** Kinds of files and folders in the list. */
import { exclusionReason } from "../protocol/records/excluded_names.ts";
import { lastPart } from "./names.js";

/** @typedef {import("./folder.js").Entry} Entry */

/** @param {Entry} entry */
export function isFolder({ name }) {
  return name.endsWith("/");
}

/** @param {Entry} entry */
export function isPicture({ contentType = "" }) {
  return contentType.startsWith("image/");
}

/** @param {Entry} entry */
export function isFilm({ contentType = "" }) {
  return contentType.startsWith("video/");
}

/**
 * Whether an entry is one that Macs and other systems leave in folders, such as `.DS_Store`.
 *
 * @param {Entry} entry
 */
export function isOfSystem({ name }) {
  return exclusionReason(lastPart(name).replace(/\/$/, "")) === "system";
}
