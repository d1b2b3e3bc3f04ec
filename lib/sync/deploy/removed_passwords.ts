/** Removed passwords: forecasts which files become public because a deploy replaces or deletes a `_headers`. */
import type { RingClient } from "../../client/client.ts";
import { collectFiles } from "../../client/files_limit.ts";
import type { Remote } from "../../client/remote.ts";
import { guardAmong } from "../../files/access/guards.ts";
import { SiteHeaders } from "../../files/site/site_headers.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { headersName, isHeadersFile, isWithin, withName } from "../../protocol/records/name.ts";
import { decodeText } from "../../runtime/text.ts";
import { isUsedAsHeaders, type Pending } from "../access/password_rules.ts";
import { commonName } from "../ring_paths.ts";
import type { NamedRecord } from "../plan.ts";
import { findPublic } from "../public_paths.ts";
import { findRecord, readFile } from "../ring_files.ts";

/** Files `_headers`, by their names. */
type Headers = ReadonlyMap<string, SiteHeaders>;

/** The files that these changes would take a password from, and that are in no private path. */
export async function findLosingPassword(remote: Remote, { pending, listed }: {
  readonly pending: readonly Pending[];
  /** Stands for all files of the ring, if the others are private. */
  readonly listed: readonly NamedRecord[] | undefined;
}): Promise<readonly string[]> {
  const changed = pending.map(({ name }) => name).filter(isHeadersFile);
  if (changed.length === 0) return [];
  return await remote.ask(async (client) => {
    const found = await Promise.all(changed.map((name) => findRecord(client, name)));
    const read = await downloadHeaders(client, found.filter((record) => record !== undefined).map(withName));
    const old: Headers = new Map(read.entries().filter(([, one]) => one.hasPasswords));
    if (old.size === 0) return [];
    const folder = commonName([...old.keys()]).replace(/[^/]*$/, "");
    // Private paths, and the passwords of folders above this one. A key would get those of this folder, too.
    const places = new Set<string>();
    const records = folder === "" && listed !== undefined
      ? listed
      : (await collectFiles(client.list(folder, client.secret?.user === undefined ? { places } : {}))).map(withName);
    const acls = new Map(records.map((record) => [record.name, factOf(record, "acl")]));
    const names = new Set(records.map(({ name }) => name));
    const headers = await downloadHeaders(client, records);
    for (const { name, path } of pending) {
      headers.delete(name);
      if (path === undefined) names.delete(name);
      else names.add(name);
      if (path === undefined || !isHeadersFile(name)) continue;
      headers.set(name, new SiteHeaders(decodeText(await Deno.readFile(path))));
    }
    const opened = [...names].filter((name) =>
      !changed.includes(name) && hasPassword(name, old) && !hasPassword(name, headers)
    );
    const plain = opened.filter((name) => !acls.get(name) && !places.values().some((place) => isWithin(name, place)));
    // A file that was opened by its name is public in a private path, too.
    return [...await findPublic(client, plain), ...opened.filter((name) => acls.get(name) === "public-read")];
  });
}

function hasPassword(name: string, headers: Headers): boolean {
  const headersIn = (folder: string) => headers.get(folder + headersName);
  return guardAmong(name, { headersIn, closed: undefined }) !== undefined;
}

/** Downloads the files among these that the servers use as `_headers`. */
export async function downloadHeaders(
  client: RingClient,
  records: readonly NamedRecord[],
): Promise<Map<string, SiteHeaders>> {
  const headers = new Map<string, SiteHeaders>();
  for (const record of records.filter(isUsedAsHeaders)) {
    const bytes = await readFile(client, record.name);
    headers.set(record.name, new SiteHeaders(decodeText(bytes)));
  }
  return headers;
}
