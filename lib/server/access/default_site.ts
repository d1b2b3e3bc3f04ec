/**
 * The default site folder of a ring with a secret. It is stored with the ring's first file, folder or setting, and
 * never at the start: an empty server may be the replacement that the servers of an existing ring are about to join,
 * and the setting would take their site offline. Until then, a server that is up to date only reports and enforces it.
 */
import type { Files, Refused } from "../../files/backend.ts";
import { withoutRequester } from "../../files/client_changes.ts";
import { endOf } from "../../files/walk.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { rootSiteName, siteFolderOf } from "../../protocol/internal_files/privacy.ts";
import { isInternalFile } from "../../protocol/records/name.ts";
import { internalFolder } from "../../ring/file_record.ts";
import type { Driver } from "../driver/driver.ts";
import { linesOfSite } from "./site_setting.ts";

/** The internal files that show that a ring is in use. */
const usedFolders = [internalNames.privacy, internalNames.markers, internalNames.mounts];

/** The first record of these lists shows it, too. Tombstones count, as an undo brings their files back. */
const queries = [...usedFolders.map((prefix) => ({ prefix })), { after: "" }, { after: endOf(internalFolder) }]
  .map((query) => ({ ...query, limit: 1, tombstones: true }));

const unknown: Refused = { status: 503, error: "This server cannot find out yet whether the ring is new; try again" };

/** Applies and stores the default for one server. */
export class DefaultSite {
  readonly #backend: Pick<Files, "server" | "list" | "changeFiles">;
  readonly #driver: Driver;
  /** `undefined` if this server has no default, or has seen that the ring is in use. */
  #site: string | undefined;
  /** Settles when the default is stored. All writes wait for it, and so keep their order. */
  #storing: Promise<Refused | undefined> | undefined;

  constructor(
    backend: Pick<Files, "server" | "list" | "changeFiles">,
    { driver, site }: { readonly driver: Driver; readonly site: string | undefined },
  ) {
    this.#backend = backend;
    this.#driver = driver;
    this.#site = site;
  }

  /** The default, while it applies and is not stored. */
  find(): string | undefined {
    if (this.#site !== undefined && !this.isUnusedHere()) this.#site = undefined;
    return this.#site !== undefined && this.#backend.server.isCurrent ? this.#site : undefined;
  }

  /** Whether this server's disk has no record of a file, a folder or a setting. Versions outlast `ring gc`. */
  isUnusedHere(): boolean {
    return !this.#driver.read((store) =>
      queries.some((query) => [...store.scan(query), ...store.versions(query)].some(showsUse))
    );
  }

  /** Stores the default if these lines are the first use of the ring. Resolves to a refusal if that fails. */
  storeBefore(lines: readonly { readonly name: string }[]): Promise<Refused | undefined> | undefined {
    if (this.#site === undefined && this.#storing === undefined) return undefined;
    const choosesSite = lines.some(({ name }) => name === rootSiteName || siteFolderOf(name) !== undefined);
    if (choosesSite || !lines.some(showsUse)) return undefined;
    return this.#storing ??= this.#store().finally(() => this.#storing = undefined);
  }

  async #store(): Promise<Refused | undefined> {
    const [backend, site] = [this.#backend, this.#site];
    // A server that has just started or joined has to ask one that has every record.
    const lists = await Promise.all(queries.map((query) => backend.list(query)));
    if (site === undefined || !this.isUnusedHere() || lists.some((records) => records?.some(showsUse))) {
      this.#site = undefined;
      return undefined;
    }
    if (lists.includes(undefined)) return unknown;
    // The setting is no part of the client's command, so its undo leaves the setting.
    const changed = withoutRequester(() => backend.changeFiles(linesOfSite(site), { areKeys: true }));
    const [refusal] = (await changed).refused.values();
    return refusal;
  }
}

function showsUse({ name }: { readonly name: string }): boolean {
  return !isInternalFile(name) || usedFolders.some((folder) => name.startsWith(folder));
}
