/** Turns the URL of a file or a folder into its name in the ring: the inverse of `urlOf` (`lib/sync/ring_paths.ts`). */
import type { RingClient } from "../client/client.ts";
import { RingError } from "../client/ring_error.ts";
import { unescape } from "node:querystring";
import { isPublished } from "../protocol/internal_files/privacy.ts";
import { quoteText } from "../protocol/records/name.ts";
import type { StatusAnswer } from "../protocol/requests.ts";
import { internalFolder } from "../ring/file_record.ts";
import { findRecord } from "../sync/ring_files.ts";

/**
 * The names for these URLs, by URL.
 *
 * @throws {RingError} `notFound` if a URL belongs to another site, or to the web UI.
 */
export async function findNames(client: RingClient, urls: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const status = await client.status();
  const names = new Map<string, string>();
  for (const url of urls) names.set(url, await findName(client, { url, status }));
  return names;
}

async function findName(client: RingClient, { url, status }: { url: string; status: StatusAnswer }): Promise<string> {
  const { origin, pathname } = new URL(url);
  const roots = rootsOf(status);
  const root = roots.find(({ href }) => (origin + pathname).startsWith(href));
  const path = unescape((origin + pathname).slice(root?.href.length));
  if (root === undefined || path.startsWith(internalFolder)) {
    const where = roots[0] === undefined ? "" : `, such as those below ${roots[0].href}`;
    throw new RingError("notFound", `Cannot use ${quoteText(url)}: it is not the URL of a file of this ring${where}`);
  }
  const name = root.folder + path;
  // The site also shows the other published folders, but its own files come first (`lib/web/site.ts`).
  const isOther = root.folder === status.site && isPublished(status, path) && !path.startsWith(root.folder);
  if (isOther && !await findRecord(client, name.replace(/\/$/, "/index.html"))) return path;
  return name || "/";
}

/** The URLs at which the ring shows a folder, each with a slash at its end. */
function rootsOf({ sites = [], outerSites = [], page, members, site = "" }: StatusAnswer) {
  return [
    ...[...outerSites, ...sites].map(({ url, path = "", folder }) => ({ url: url + path, folder })),
    ...page === undefined ? [] : [{ url: page, folder: "" }],
    ...members.flatMap(({ web }) => web === undefined ? [] : [{ url: web, folder: site }]),
  ].map(({ url, folder }) => ({ href: new URL(url).href, folder }));
}
