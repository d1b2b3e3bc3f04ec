/** The sites of a ring. Each server knows only those of its own flags. */
import type { Remote } from "../client/remote.ts";
import type { SiteAddress } from "../protocol/requests.ts";

/**
 * The sites of the servers that answer; the same one may come several times. A key gets only those of the connected
 * server, and of the server in front of it. Takes some seconds if a server is silent.
 */
export async function askSites(remote: Remote): Promise<readonly SiteAddress[]> {
  const { sites = [], outerSites = [], health } = await remote.ask((client) => client.status({ withHealth: true }));
  const all = [...sites, ...outerSites, ...health?.servers.flatMap(({ domains = [] }) => domains) ?? []];
  return all.map(({ url, folder }) => ({ url, folder: folder.normalize() }));
}
