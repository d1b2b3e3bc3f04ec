/**
 * The route: the part after the `#` of the address. It contains the shown part of the page, and the chosen file or
 * server. So the browser's Back button works, and files and servers have links.
 */

import { encodeReference, isWithin } from "../protocol/records/name.ts";
import { ignoring } from "../runtime/errors.ts";

export const parts = ["files", "deploys", "history", "servers"] as const;
type Part = typeof parts[number];

/**
 * The current route, or that of a link. For files `rest` is the name of a file, or of a folder with a slash at its end.
 * `photo` is the name of the file in the viewer; empty if that is closed.
 */
export function readRoute(hash: string = location.hash): { part: Part; rest: string; photo: string } {
  const [, name = "", encoded = "", photo = ""] = /^#\/([a-z]+)\/?(.*?)(?:\?photo=(.*))?$/.exec(hash) ?? [];
  const part = parts.find((part) => part === name) ?? "files";
  return { part, rest: decode(encoded), photo: decode(photo) };
}

/** @param name of a file or a folder; empty for all files */
export function fileRoute(name: string): string {
  return `#/files/${encodeReference(name)}`;
}

/** The current route with a file in the viewer; without one if `name` is empty. */
export function photoRoute(name: string): string {
  return fileRoute(readRoute().rest) + (name === "" ? "" : `?photo=${encodeReference(name)}`);
}

/** Shows a file or a folder under its new name, unless the user has gone elsewhere. */
export function followRename({ from, to }: { from: string; to: string }): void {
  const { part, rest } = readRoute();
  if (part === "files" && isWithin(rest, from)) location.replace(fileRoute(to + rest.slice(from.length)));
}

export function serverRoute(address: string): string {
  return `#/servers/${encodeURIComponent(address)}`;
}

/** Empty if the encoding in the address is invalid. */
function decode(text: string): string {
  return ignoring([URIError], () => decodeURIComponent(text)) ?? "";
}
