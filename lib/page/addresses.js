/**
 * Addresses of files and of the servers' pages. All are relative to the URL of this script, because a proxy may serve
 * the ring below a path.
 */

import { isIp } from "./members.js";
import { encodeName, lastPart } from "./names.js";

/** The URL of the root folder at the server that the page came from, for example `http://127.0.1.1:8043/`. */
export const home = new URL("../", import.meta.url).href;

/**
 * The URL of a path below `/_ring/` at a server. Without a path, it is the URL of the server's page.
 *
 * @param {string} web the `web` address of the server in the list of members; {@linkcode home} for the server that the
 *   page came from
 * @param {string} [path]
 */
export function ringUrl(web, path = "") {
  const url = new URL(`_ring/${path}`, web);
  const link = web === home && path !== "" ? linkOfPage() : null;
  if (link !== null) url.searchParams.set("link", link);
  return url.href;
}

/** The name of the link that this page uses. The browser may have the cookies of several. */
function linkOfPage() {
  return new URLSearchParams(globalThis.location?.search).get("link");
}

/**
 * Writes the name of the link into the address of the page, so that the page keeps it when another link is opened.
 *
 * @param {import("./ring.js").OwnStatus} [status]
 */
export function keepLink({ isLink, user } = {}) {
  if (!isLink || linkOfPage() !== null) return;
  history.replaceState(history.state, "", `?link=${user}${location.hash}`);
}

/**
 * The address of a file for visitors. If a domain of the server shows the folder of the file, the address is at this
 * domain, and otherwise at the host where the page was opened.
 *
 * @param {string} name
 * @param {import("./ring.js").OwnStatus} [status]
 */
export function publicUrl(name, status = {}) {
  const { sites = [] } = status;
  const path = name.replace(/(^|\/)index\.html$/, "$1");
  const domain = sites.find(({ url, folder }) => !isIp(new URL(url).hostname) && name.startsWith(folder));
  if (domain !== undefined) {
    return domain.url + (domain.path ?? "") + encodeName(path.slice(domain.folder.length));
  }
  const [site] = sites;
  if (site === undefined || (status.page === undefined && !lacksFiles(status))) {
    return fileUrl(path);
  }
  const url = new URL(site.url);
  url.hostname = location.hostname;
  return url.href + (site.path ?? "") + encodeName(path);
}

/**
 * Whether the page cannot read the files: it has a port of its own (`--ring-http-port`), which redirects to that of the
 * files, in a ring that shares its logins with the site.
 *
 * @param {import("./ring.js").OwnStatus} [status]
 */
export function lacksFiles({ web, page, sites: [site] = [] } = {}) {
  return page === undefined && web !== undefined && site !== undefined &&
    isIp(new URL(site.url).hostname) &&
    new URL(web).port !== new URL(site.url).port;
}

/**
 * The URL of a file at the server that the page came from.
 *
 * @param {string} name
 */
export function fileUrl(name) {
  return home + encodeName(name);
}

/**
 * Attributes of a link that saves a file instead of showing it.
 *
 * @param {string} name
 */
export function downloadAttributes(name) {
  return {
    href: fileUrl(name),
    download: lastPart(name),
    // If the files are at another port, the browser ignores `download` and opens the file: in a new tab, not in place
    // of the page.
    target: "_blank",
    rel: "noopener",
  };
}
