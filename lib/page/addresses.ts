/**
 * Addresses of files and of the servers' pages. All are relative to the URL of this script, because a proxy may serve
 * the ring below a path.
 */

import type { OwnStatus } from "../protocol/http_replies.ts";
import { encodeReference, toName, topOf } from "../protocol/records/name.ts";
import { isIp } from "../status/members.ts";
import { lastPart } from "./files/names.ts";
import { linkQuery, senderQuery } from "./login/link.ts";

/** The URL of the root folder at the server that the page came from, for example `http://127.0.1.1:8043/`. */
export const home = new URL("../", import.meta.url).href;

/**
 * The URL of a path below `/_ring/` at a server. Without a path, it is the URL of the server's page.
 *
 * @param web the `web` address of the server in the list of members; {@linkcode home} for the server that the page came
 *   from
 */
export function ringUrl(web: string, path: string = ""): string {
  const { href } = new URL(`_ring/${path}`, web);
  return web === home && path !== "" ? withQuery(href, senderQuery) : href;
}

function withQuery(url: string, query: string): string {
  return query === "" ? url : `${url}${url.includes("?") ? "&" : "?"}${query}`;
}

/**
 * The address of a file for visitors. If a domain of the server shows the folder of the file, the address is at this
 * domain, and otherwise at the host where the page was opened. The site's address shows a site folder at `/`, and the
 * other public folders under their names. The rest of such a ring has only the address of the page.
 */
export function publicUrl(name: string, status: OwnStatus = {}): string {
  const { sites = [], site: root = "" } = status;
  if (isOutsideSite(name, status)) return home + encodeReference(name);
  const path = name.replace(/(^|\/)index\.html$/, "$1");
  const pathIn = (folder: string) => encodeReference(path.startsWith(folder) ? path.slice(folder.length) : path);
  const domains = sites.filter(({ url }) => !isIp(new URL(url).hostname));
  const domain = domains.find(({ folder }) => name.startsWith(folder)) ??
    domains.find(({ folder }) => folder === root);
  const isShown = name.startsWith(domain?.folder ?? root) || !status.namedOnly?.includes(topOf(name));
  if (!isShown) return home + encodeReference(name);
  if (domain !== undefined) return domain.url + pathIn(domain.folder);
  const site = sites.find(({ folder }) => root === "" || folder === root);
  if (site === undefined || (status.page === undefined && !lacksFiles(status))) {
    return home + encodeReference(path);
  }
  const url = new URL(site.url);
  url.hostname = location.hostname;
  return url.href + pathIn(root);
}

/** Whether the ring has a site folder, and visitors cannot read this file or folder. */
export function isOutsideSite(name: string, { site, published = [] }: OwnStatus = {}): boolean {
  return site !== undefined && ![site, ...published].includes(toName(topOf(name)));
}

/**
 * Whether the page cannot read the files: it has a port of its own (`--ring-http-port`), which redirects to that of the
 * files, in a ring that shares its logins with the site.
 */
export function lacksFiles({ web, page, sites: [site] = [] }: OwnStatus = {}): boolean {
  return page === undefined && web !== undefined && site !== undefined &&
    isIp(new URL(site.url).hostname) &&
    new URL(web).port !== new URL(site.url).port;
}

/** The URL of a file at the server that the page came from. */
export function fileUrl(name: string, query: string = ""): string {
  return withQuery(withQuery(home + encodeReference(name), query), senderQuery);
}

/** The URL that opens a file in a tab of its own, from where people pass it on. */
export function tabUrl(name: string, { page }: OwnStatus = {}): string {
  // At its own origin the page sends files without their scripts, so it opens public ones on the site.
  return page === undefined ? withQuery(home + encodeReference(name), linkQuery) : fileUrl(name, "open");
}

/** Attributes of a link that saves a file instead of showing it. */
export function downloadAttributes(name: string): { href: string; download: string; target: string; rel: string } {
  return {
    href: fileUrl(name),
    download: lastPart(name),
    // If the files are at another port, the browser ignores `download` and opens the file: in a new tab, not in place
    // of the page.
    target: "_blank",
    rel: "noopener",
  };
}
