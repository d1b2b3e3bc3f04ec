/**
 * Other sites: with `--domain a.org --domain b.org=b/`, the site of b.org is a folder in that of a.org. A sync of a.org
 * must not delete it, though its local folder has no `b/`.
 */
import type { Remote } from "../../client/remote.ts";
import { compareMembers } from "../../client/verification.ts";
import { foldersOf } from "../../protocol/records/name.ts";
import type { SiteAddress, StatusAnswer } from "../../protocol/requests.ts";
import { localAddressOf } from "../../ring/address.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { isLive } from "../../ring/membership/member.ts";
import type { LocalFile } from "../folder/local_files.ts";
import type { NamedRecord } from "../plan.ts";
import type { Report } from "../report.ts";

/** How long to wait for a connection to another server, in milliseconds. */
const connectMs = 3000;

/** A folder to sync, and the same folder of the ring. */
interface SyncedFolder {
  readonly files: readonly Pick<LocalFile, "name">[];
  /** The files of the ring. */
  readonly listed: readonly NamedRecord[];
  /** Whether a file stays in the ring although the folder does not have it. */
  readonly isKept: (name: string) => boolean;
  readonly prefix: string;
  readonly status: StatusAnswer;
}

/**
 * Leaves out the files of other domains' sites, unless the local folder has these sites, too. Tells the user how to
 * sync or delete them.
 */
export async function withoutOtherSites(
  context: Remote & Report,
  { files, listed, isKept, prefix, status }: SyncedFolder,
): Promise<readonly NamedRecord[]> {
  const folders = new Set(files.values().flatMap(({ name }) => foldersOf(name)));
  // In folders that the sync would delete.
  const missing = listed.filter(({ name }) => foldersOf(name).some((folder) => !folders.has(folder)) && !isKept(name));
  const find = (sites: readonly SiteAddress[] = []) =>
    otherSites({ folders, names: missing.map(({ name }) => name), prefix, sites });
  let others = find(status.sites);
  if (missing.some((file) => !isIn(others, file))) {
    // Each server knows only the sites of its own flags.
    others = find([...status.sites ?? [], ...await askOthers(context, status)]);
  }
  for (const [site, url] of others) {
    context.remark(
      `${site} stays, as it is the site ${url}: sync it with --to ${site}, or delete it with ring delete ${site}`,
    );
  }
  return others.size === 0 ? listed : listed.filter((file) => !isIn(others, file));
}

function isIn(sites: ReadonlyMap<string, string>, { name }: FileRecord): boolean {
  return sites.keys().some((site) => name.startsWith(site));
}

/** The folders of the sites that have some of these names, with their addresses, unless they are among `folders`. */
export function otherSites(
  { folders, names, prefix, sites }: {
    readonly folders: ReadonlySet<string>;
    readonly names: readonly string[];
    readonly prefix: string;
    readonly sites: readonly SiteAddress[];
  },
): ReadonlyMap<string, string> {
  const places = sites.map(({ folder, url }) => [folder, url] as const);
  return new Map(
    places.filter(([folder]) =>
      folder.length > prefix.length && !folders.has(folder.slice(0, -1)) &&
      names.some((name) => name.startsWith(folder))
    ),
  );
}

/** Asks the other servers for their sites. */
async function askOthers(context: Remote & Report, { id, members }: StatusAnswer): Promise<readonly SiteAddress[]> {
  const others = members.filter((member) => member.id !== id && member.web !== undefined && isLive(member));
  const options = { ...await context.connectOptions(), connectMs, settleMs: 0 };
  const answers = await Promise.allSettled(others.map((other) => compareMembers([other], options)));
  const standings = answers.flatMap((answer) => answer.status === "fulfilled" ? answer.value : []);
  const known = standings.flatMap((standing) => "status" in standing ? [standing.status] : []);
  if (known.length < others.length) {
    const addresses = others.filter((other) => !known.some(({ id }) => id === other.id)).map(({ address }) => address);
    context.remark(
      `Cannot get the list of sites from ${addresses.map(localAddressOf).join(", ")}. ` +
        "If other sites are served there, this sync may delete their files. See: ring status",
    );
  }
  return known.flatMap(({ sites = [] }) => sites);
}
