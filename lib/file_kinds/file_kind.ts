/** Kinds of files and folders in a list, and the look that suits them. The server and the page share this. */
import { exclusionReason } from "./excluded_names.ts";

/** A file, or a folder with a slash at the end of its name. */
export interface Named {
  readonly name: string;
  readonly contentType?: string | undefined;
}

/** An entry of a folder. */
export interface Listed extends Named {
  /** In milliseconds since 1970. */
  readonly modified: number;
  /** How many files of a folder were counted, and whether most of them are photos and videos. */
  readonly files?: number;
  readonly isAlbum?: boolean;
}

/** A table, the tiles of an album, or the covers of a folder of albums. */
export type Look = "rows" | "tiles" | "covers";

/** The fewest photos and videos that are shown as tiles, except to a guest. */
const tilesMin = 4;

/** The look for the entries of a folder. The top of the ring has no covers: its rows say which folders are public. */
export function lookOf(entries: readonly Listed[], { folder, isShared }: { folder: string; isShared: boolean }): Look {
  const known = entries.filter((entry) => isFolder(entry) ? entry.files : !isSideFile(entry));
  if (folder !== "" && 2 * known.filter(({ isAlbum }) => isAlbum).length > known.length) return "covers";
  const files = known.filter((entry) => !isFolder(entry));
  const shots = files.filter(isShot).length;
  return shots >= (isShared ? 1 : tilesMin) && 2 * shots > files.length ? "tiles" : "rows";
}

/** Whether a file is a photo or a video. */
export function isShot(file: Named): boolean {
  return isPicture(file) || isVideo(file);
}

/** Whether browsers hand a file of this type to their PDF viewer. A comma would begin a second type. */
export function isPdfType(contentType: string): boolean {
  return /^application\/pdf(?:;[^,]*)?$/i.test(contentType);
}

/** The part of a name that the files of one shot share. */
export function stemOf({ name }: Named): string {
  return withoutEnding(name).toLowerCase();
}

/** For example `trip/IMG_1` for `trip/IMG_1.jpg`. */
export function withoutEnding(name: string): string {
  return name.replace(/\.[^./]*$/, "");
}

export function isFolder({ name }: Named): boolean {
  return name.endsWith("/");
}

export function isPicture({ name, contentType = "" }: Named): boolean {
  return contentType.startsWith("image/") || isRawPhoto(name);
}

export function isVideo(file: Named): boolean {
  return file.contentType?.startsWith("video/") === true && !mayBeScript(file);
}

/** Whether a file has an ending of TypeScript, whose content type is that of a video. Cameras use numbers. */
export function mayBeScript({ name }: Named): boolean {
  return /\.m?ts$/.test(name) && !/(?:^|\/)\d+\.mts$/.test(name);
}

/** Whether an entry is one that Macs and other systems leave in folders, such as `.DS_Store`. */
export function isOfSystem({ name }: Named): boolean {
  return exclusionReason(name.split("/").findLast(Boolean) ?? "") === "system";
}

/** Whether a file is of a kind that cameras and photo services store beside a photo or a video. */
export function isSideFile({ name }: Named): boolean {
  return /\.(?:json|xmp|aae|srt|thm|lr[vf]|pp3|dop)$/i.test(name);
}

/** The kind of a file for people: `JPEG picture`, `MOV film`, or else its content type. */
export function describeKind({ name, contentType = "" }: Named): string {
  const [, type = "", kind = "", format = ""] = /^(([^/]*)\/(?:x-)?(\w*)[^;]*)/.exec(contentType) ?? [];
  if (isRawPhoto(name)) return "Raw photo";
  if (mayBeScript({ name })) return "TypeScript or MPEG stream";
  if (kind === "image") return `${format.toUpperCase()} picture`;
  return kind === "video" ? `${format.replace("quicktime", "mov").toUpperCase()} film` : type;
}

/** Whether a name is that of a camera's raw file. Such files have no content type. */
export function isRawPhoto(name: string): boolean {
  return /\.(?:arw|cr[23w]|dng|nef|nrw|orf|pef|raf|rw[2l]|srw)$/i.test(name);
}
