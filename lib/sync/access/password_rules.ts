/**
 * The `_headers` of a ring, read by a command for its warnings. The server says who reads a file, but not which rule
 * decides that, and advice has to name the rule.
 */
import type { Remote } from "../../client/remote.ts";
import { RingError } from "../../client/ring_error.ts";
import { folderBeside, type Guard, guardAmong } from "../../files/access/guards.ts";
import { ruleBytesMax } from "../../files/site/path_table.ts";
import { SiteHeaders } from "../../files/site/site_headers.ts";
import { inheritsPasswords } from "../../protocol/internal_files/privacy.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { folderAbove, foldersAbove, headersName, isHeadersFile, type Named } from "../../protocol/records/name.ts";
import type { Privacy } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { decodeText } from "../../runtime/text.ts";
import { readFile as readLocalFile } from "../folder/site_rule_files.ts";
import { findRecord, readFile } from "../ring_files.ts";

/** A change that is not made yet: an upload from `path`, or without it a deletion. */
export interface Pending extends Named {
  readonly path?: string;
}

/** Whether the servers use a file as a `_headers`. */
export function isUsedAsHeaders(record: FileRecord): boolean {
  return isHeadersFile(record.name) && !isFromGuest(record) && record.size <= ruleBytesMax &&
    !factOf(record, "mounted");
}

/** Some `_headers`, by their folders. All names are normalised. */
export class PasswordRules {
  readonly #privacy: Privacy;
  readonly #texts: ReadonlyMap<string, string>;
  readonly #parsed = new Map<string, SiteHeaders>();

  private constructor(privacy: Privacy, texts: ReadonlyMap<string, string>) {
    this.#privacy = privacy;
    this.#texts = texts;
  }

  /** Downloads the `_headers` that count for these files or folders. A key gets only those that it may read. */
  static download(remote: Remote, names: readonly string[]): Promise<PasswordRules> {
    return remote.ask(async (client) => {
      const status = await client.status();
      const texts = new Map<string, string>();
      for (
        const folder of new Set([
          "",
          status.site ?? "",
          ...names.flatMap(foldersAbove),
          ...names.flatMap((name) => folderBeside(name) ?? []),
        ])
      ) {
        try {
          const record = await findRecord(client, folder + headersName);
          if (record && isUsedAsHeaders(record)) texts.set(folder, decodeText(await readFile(client, record.name)));
        } catch (error) {
          // A `_headers` that cannot be read must not stop the deploy that replaces it.
          if (!(error instanceof RingError)) throw error;
        }
      }
      return new PasswordRules(status, texts);
    });
  }

  /** The rules after these changes. */
  after(pending: readonly Pending[]): PasswordRules {
    const texts = new Map(this.#texts);
    for (const { name, path } of pending.filter(({ name }) => isHeadersFile(name))) {
      const bytes = path === undefined ? undefined : readLocalFile(path);
      texts.set(folderAbove(name), bytes === undefined ? "" : decodeText(bytes));
    }
    return new PasswordRules(this.#privacy, texts);
  }

  /** The `_headers` of a folder. */
  headersIn(folder: string): SiteHeaders | undefined {
    const text = this.#texts.get(folder);
    return text ? this.#parsed.getOrInsertComputed(folder, () => new SiteHeaders(text)) : undefined;
  }

  /** The passwords of a file or a folder, as in `SiteRules.passwordOf`. Its `site` is the folder of their `_headers`. */
  passwordOf(name: string): Guard | undefined {
    const site = inheritsPasswords(this.#privacy, name) ? this.#privacy.site : undefined;
    return guardAmong(name, { headersIn: (folder) => this.headersIn(folder), closed: undefined, site });
  }
}
