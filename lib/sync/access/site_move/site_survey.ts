/** Asks a ring for all that `site_plan.ts` needs to know. */
import type { RingClient } from "../../../client/client.ts";
import { collectFiles } from "../../../client/files_limit.ts";
import { ReaderMap } from "../../../client/reader_map.ts";
import type { Remote } from "../../../client/remote.ts";
import { ChangedError, RingError } from "../../../client/ring_error.ts";
import { compareMembers } from "../../../client/verification.ts";
import { SiteHeaders } from "../../../files/site/site_headers.ts";
import { internalNames } from "../../../protocol/internal_files/names.ts";
import { siteFolderOf } from "../../../protocol/internal_files/privacy.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { isFromGuest } from "../../../protocol/records/guest_files.ts";
import { folderAbove, isHeadersFile, toName } from "../../../protocol/records/name.ts";
import type { SiteAddress, StatusAnswer } from "../../../protocol/requests.ts";
import { localAddressOf } from "../../../ring/address.ts";
import { isLive } from "../../../ring/membership/member.ts";
import { decodeText } from "../../../runtime/text.ts";
import { listMarkers } from "../../deploy/spared_files.ts";
import { LocalError } from "../../local_error.ts";
import { readMirrorList } from "../../listed_mirrors.ts";
import { readFile, unlessMissing } from "../../ring_files.ts";
import type { RingSurvey } from "./site_plan.ts";

/** How long to wait for a connection to another server, in milliseconds. */
const connectMs = 10_000;

/**
 * Finds out which folders the domains of all running servers show: each knows only its own flags. The connected server
 * asks the others, as this machine may not reach them. Those of which it has no answer are asked directly.
 *
 * @throws {LocalError} If one of them does not answer.
 */
export async function askDomains(remote: Remote, status: StatusAnswer): Promise<readonly SiteAddress[]> {
  const { health } = await remote.ask((client) => client.status({ withHealth: true }));
  const known = health?.servers.filter(({ id, domains }) => id !== status.id && domains !== undefined) ?? [];
  const others = status.members.filter((member) =>
    isLive(member) && [status, ...known].every(({ id }) => id !== member.id)
  );
  const standings = await compareMembers(others, { ...await remote.connectOptions(), connectMs, settleMs: 0 });
  const answers = standings.map((standing) => {
    if ("status" in standing) return standing.status;
    throw new LocalError(
      `Cannot ask ${localAddressOf(standing.member.address)} for its domains, so run this where all servers ` +
        `can be reached: ${standing.reason}`,
    );
  });
  const asked = [status, ...answers].flatMap(({ sites = [] }) => sites.filter(({ folder }) => folder !== ""));
  return [...asked, ...known.flatMap(({ domains = [] }) => domains)].map(({ url, folder }) => ({ url, folder }));
}

/**
 * Lists all files with their readers.
 *
 * @throws {ChangedError} If somebody deletes a `_headers` meanwhile.
 */
export async function surveyRing(
  client: RingClient,
  { status, domains }: { readonly status: StatusAnswer; readonly domains: readonly SiteAddress[] },
): Promise<RingSurvey> {
  const { mounts = [] } = status;
  const readers = new ReaderMap();
  const listed = [await collectFiles(client.list("", { readers }))];
  // The list of a mount names its keys again.
  const { keys = [] } = readers;
  for (const prefix of mounts) listed.push(await collectFiles(client.list(prefix, { readers })));
  if (!readers.isKnown) {
    throw new RingError("unavailable", "The server cannot say who can read the files now; try again");
  }
  if (readers.hasMoreKeys) {
    throw new LocalError("There are too many keys and share links to check: remove some that `ring key list` shows");
  }
  const files = listed.flat().map((record) => {
    const name = toName(record.name);
    return { name, record, visitors: readers.files.get(name) ?? "nobody" };
  });
  const headers = new Map<string, SiteHeaders>();
  for (const { name, record } of files) {
    if (!isHeadersFile(name) || isFromGuest(record) || factOf(record, "mounted")) continue;
    const bytes = await unlessMissing(readFile(client, record.name));
    if (bytes === undefined) throw new ChangedError([name]);
    headers.set(folderAbove(name), new SiteHeaders(decodeText(bytes)));
  }
  const { mirrors } = await readMirrorList(client, status);
  const markers = await listMarkers(client);
  const settings = await Array.fromAsync(client.list(internalNames.privacy, { tombstones: true }));
  const formerSites = settings.flatMap(({ name }) => siteFolderOf(name) ?? []);
  return { privacy: status, formerSites, files, markers, headers, mounts, domains, mirrors, keys };
}
