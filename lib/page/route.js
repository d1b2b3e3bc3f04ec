/**
 * The route: the part after the `#` of the address. It contains the shown part of the page, and the chosen file or
 * server. So the browser's Back button works, and files and servers have links.
 */

import { encodeName } from "./names.js";

/** @typedef {"files" | "deploys" | "history" | "servers"} Part */

export const parts = /** @type {const} */ (["files", "deploys", "history", "servers"]);

/**
 * The current route, or that of a link. For files `rest` is the name of a file, or of a folder with a slash at its end.
 *
 * @param {string} [hash]
 * @returns {{ part: Part, rest: string }}
 */
export function readRoute(hash = location.hash) {
  const [, name = "", encoded = ""] = /^#\/([a-z]+)\/?(.*)$/.exec(hash) ?? [];
  const part = parts.find((part) => part === name) ?? "files";
  return { part, rest: decode(encoded) };
}

/** @param {string} name of a file or a folder; empty for all files */
export function fileRoute(name) {
  return `#/files/${encodeName(name)}`;
}

/** @param {string} address */
export function serverRoute(address) {
  return `#/servers/${encodeURIComponent(address)}`;
}

/** The route to the command that adds a server. */
export const addRoute = "#/servers/add";

/** @param {string} text */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    // The encoding in the address is invalid.
    if (error instanceof URIError) return "";
    throw error;
  }
}
