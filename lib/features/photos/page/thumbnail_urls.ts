/** The addresses of the thumbnails that the server makes of photos (`lib/features/photos/thumbnails/thumbnails.ts`). */
import { home, ringUrl } from "../../../page/addresses.ts";
import type { Entry } from "../../../page/files/folder.ts";

/** A file, and where it is. */
export interface Source {
  name: string;
  url: string;
  contentType?: string | undefined;
  /** In bytes. */
  size?: number | undefined;
  sha256?: string | undefined;
  etag?: string | undefined;
  /** A time at which it was current, if it is an older version. */
  written?: string;
  isUnavailable?: true | undefined;
  /** Whether the guest's link does not send it. */
  isHeldBack?: boolean | undefined;
}

/** Shown in place of a file that `isUnavailable`. */
export const unavailableText = "This file is missing: only a server that is off has it.";

export type Photo = Source & Entry;

/** The most bytes of a thumbnail. A photo that has no more is shown as it is. */
const bytesMax = { tile: 29_000, screen: 490_000 };

/** The types that all browsers show, and those that only Safari does. */
const commonType = /^image\/(?:jpeg|a?png|gif|webp|avif|svg|bmp|.*icon)/;
const appleType = /^image\/(?:hei[cf]|tiff|jxl)/;

export function canShow({ contentType = "" }: Source): boolean {
  return commonType.test(contentType) || (appleType.test(contentType) && navigator.vendor.startsWith("Apple"));
}

/** The URL of a thumbnail; `undefined` if the file itself is better: it is small, or it moves. */
export function thumbnailUrl(file: Source, size: "tile" | "screen"): string | undefined {
  const { name, contentType = "", size: bytes = Infinity, written } = file;
  const isSmall = bytes <= (contentType.includes("svg") ? bytesMax.screen : bytesMax[size]);
  const moves = contentType.startsWith("video/") || (size === "screen" && /gif/.test(contentType));
  if (moves || (isSmall && commonType.test(contentType))) return undefined;
  const query = new URLSearchParams({ name, size, ...(written && { at: written }) });
  return ringUrl(home, `picture?${query}&${contentQuery(file)}`);
}

/**
 * A parameter that names the content of a file. A browser keeps showing the thumbnail that it has loaded for an
 * address.
 */
export function contentQuery({ sha256, etag = "" }: Pick<Source, "sha256" | "etag">): string {
  return `content=${encodeURIComponent(sha256?.slice(0, 16) ?? etag)}`;
}
