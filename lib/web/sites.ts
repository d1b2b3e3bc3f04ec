/** The sites that one server shows: the records of the ring, and the server's flags where there is no record. */
import { isRemoved, type SiteRecords, type SiteSettings } from "../protocol/internal_files/sites.ts";
import type { Domain, WebOptions } from "./web_options.ts";

/** The settings that a visitor of one site gets. */
export interface Settings {
  readonly spa: boolean;
  readonly cleanUrls: boolean;
  readonly cacheControl: string | undefined;
  readonly listing: boolean;
  /** The origin whose pages may read the site, besides that of `--cors`. */
  readonly cors: string | undefined;
}

/** The records of a ring, as they concern one server. */
interface Followed {
  readonly records: SiteRecords;
  readonly self: string;
  /** Whether the server has `--no-domain`. */
  readonly declines: boolean;
}

/** The sites at one moment. A change makes a new object. */
export class Sites {
  /** The names that this server answers to. The web UI is at the first: one of its flags, or else of the site folder. */
  readonly domains: readonly Domain[];
  readonly #flags: WebOptions;
  readonly #stored: ReadonlyMap<string, SiteSettings> | undefined;
  readonly #byName = new Map<string, Domain | "refused">();
  readonly #folders: ReadonlySet<string>;
  readonly #settings = new Map<string, Settings>();

  constructor(flags: WebOptions, followed?: Followed) {
    this.#flags = flags;
    this.#stored = followed?.records.settings;
    for (const domain of flags.domains ?? []) this.#byName.set(domain.name, domain);
    const records = [...followed?.records.names ?? []].sort(([, a], [, b]) =>
      Number(!!a?.folder) - Number(!!b?.folder)
    );
    for (const [name, record] of records) {
      if (record === undefined) this.#byName.getOrInsert(name, "refused");
      else if (isRemoved(record)) this.#byName.set(name, "refused");
      else if (record.notAt?.includes(followed?.self ?? "") && !flags.domains?.length) continue;
      else {
        const { folder = "", redirect } = record;
        this.#byName.set(name, followed?.declines ? "refused" : { name, folder, ...redirect && { redirect } });
      }
    }
    this.domains = [...this.#byName.values()].filter((domain) => domain !== "refused");
    this.#folders = new Set(this.domains.map(({ folder }) => folder));
  }

  /** The domain of a host name; `undefined` for one that the ring has never had. */
  at(host: string): Domain | "refused" | undefined {
    return this.#byName.get(host);
  }

  get hasNames(): boolean {
    return this.#byName.size > 0;
  }

  /** The innermost folder of a domain that has this file; empty if there is none. */
  folderOf(name: string): string {
    if (this.#folders.size === 0) return "";
    for (let end = name.lastIndexOf("/"); end > 0; end = name.lastIndexOf("/", end - 1)) {
      if (this.#folders.has(name.slice(0, end + 1))) return name.slice(0, end + 1);
    }
    return "";
  }

  /** The settings of the site in a folder. `site` is the ring's site folder. */
  settingsOf(folder: string, site: string | undefined): Settings {
    return this.#settings.getOrInsertComputed(folder === site ? "" : folder, (folder) => {
      const [flags, stored] = [this.#flags, this.#stored?.get(folder) ?? {}];
      return {
        spa: stored.spa ?? flags.spa ?? false,
        cleanUrls: stored.cleanUrls ?? flags.cleanUrls ?? true,
        cacheControl: (stored.cacheControl ?? flags.cacheControl) || undefined,
        listing: stored.listing === true || flags.listing === true,
        cors: stored.cors || undefined,
      };
    });
  }
}

/** The options of a web front, with its sites. */
export type SiteOptions = WebOptions & { readonly sites: SiteSource };

/** The sites of a running server. */
export interface SiteSource {
  readonly now: Sites;
  /** The addresses of the ports for HTTPS that the ring's domains have added to a server with plain HTTP. */
  readonly addedUrls?: { readonly site: string; readonly page: string | undefined } | undefined;
}
