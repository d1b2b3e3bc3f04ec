/** Removed passwords: finds the files that become public because an upload replaces or deletes a `_headers`. */
import type { RingClient } from "../../client/client.ts";
import { collectFiles } from "../../client/files_limit.ts";
import type { Remote } from "../../client/remote.ts";
import { guardAmong } from "../../files/access/site_rules.ts";
import { decodeRules, ruleBytesMax } from "../../files/site/path_table.ts";
import { SiteHeaders } from "../../files/site/site_headers.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { headersName, isHeadersFile, isWithin } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { commonName } from "../places.ts";
import { findPublic } from "../public_places.ts";
import type { Report } from "../report.ts";
import { findRecord, readFile } from "../ring_files.ts";
import { countText, namesText } from "../words.ts";

/** Files `_headers`, by their names. */
type Headers = ReadonlyMap<string, SiteHeaders>;

/** A change that is not made yet: an upload from `path`, or without it a deletion. */
interface Pending {
  readonly name: string;
  readonly path?: string;
}

/** The passwords that a change may remove. */
export class OldPasswords {
  readonly #remote: Remote;
  readonly #headers: Headers;

  private constructor(remote: Remote, headers: Headers) {
    this.#remote = remote;
    this.#headers = headers;
  }

  /** Reads the passwords before a change of these files. Sends no request unless a `_headers` is among them. */
  static async read(
    remote: Remote,
    changed: readonly { readonly name: string }[],
  ): Promise<OldPasswords> {
    const names = changed.map(({ name }) => name.normalize()).filter(isHeadersFile);
    const headers = names.length === 0 ? [] : await remote.ask(async (client) => {
      const records = await Promise.all(names.map((name) => findRecord(client, name)));
      return await readHeaders(client, records.filter((record) => record !== undefined));
    });
    return new OldPasswords(remote, new Map([...headers].filter(([, one]) => one.hasPasswords)));
  }

  /** The files that these passwords would protect, and that everybody can read: now, or after the `pending` changes. */
  async findOpened(pending: readonly Pending[] = []): Promise<readonly string[]> {
    if (this.#headers.size === 0) return [];
    const folder = commonName([...this.#headers.keys()]).replace(/[^/]*$/, "");
    return await this.#remote.ask(async (client) => {
      // Private places, and the passwords of folders above this one.
      const places = new Set<string>();
      const records = await collectFiles(client.list(folder, { places }));
      const names = new Set(records.map(({ name }) => name.normalize()));
      const headers = await readHeaders(client, records);
      for (const { name: given, path } of pending) {
        const name = given.normalize();
        headers.delete(name);
        if (path === undefined) names.delete(name);
        else names.add(name);
        if (path === undefined || !isHeadersFile(name)) continue;
        headers.set(name, new SiteHeaders(decodeRules(await Deno.readFile(path))));
      }
      const opened = [...names].filter((name) =>
        !isHeadersFile(name) && hasPassword(name, this.#headers) && !hasPassword(name, headers) &&
        !places.values().some((place) => isWithin(name, place))
      );
      return await findPublic(client, opened);
    });
  }
}

/** Tells the user that files have lost their password, or would lose it. Returns that for `--json`. */
export function reportOpened(
  report: Report,
  opened: readonly string[],
  { isDone = true } = {},
): { readonly opened?: readonly string[] } {
  if (opened.length === 0) return {};
  const files = countText(opened.length, ["file", "files"]);
  const [removes, can] = isDone ? ["has removed", "can now"] : ["would remove", "could then"];
  report.note(
    `This ${removes} a password from _headers: everybody ${can} read ${files}${namesText(opened)}`,
  );
  return { opened };
}

function hasPassword(name: string, headers: Headers): boolean {
  const headersIn = (folder: string) => headers.get(folder + headersName);
  return guardAmong(name, { headersIn, closed: undefined }) !== undefined;
}

/** Downloads the files among these that the servers use as `_headers`. */
async function readHeaders(
  client: RingClient,
  records: readonly FileRecord[],
): Promise<Map<string, SiteHeaders>> {
  const headers = new Map<string, SiteHeaders>();
  for (const record of records) {
    if (!isHeadersFile(record.name) || isFromGuest(record) || record.size > ruleBytesMax) continue;
    if (factOf(record, "mounted")) continue;
    const bytes = await readFile(client, record.name);
    headers.set(record.name.normalize(), new SiteHeaders(decodeRules(bytes)));
  }
  return headers;
}
