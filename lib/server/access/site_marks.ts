/**
 * Sets and ends the marks that keep the sites of a ring apart (`lib/protocol/internal_files/privacy.ts`).
 *
 * | the folder                                | its marks                                                      |
 * | ----------------------------------------- | -------------------------------------------------------------- |
 * | has a domain, and is published only now   | `namedOnly`, in the same change                                |
 * | has a domain, and is published            | `apart`, as soon as no password of the site folder reaches it  |
 * | has no domain, and stops being published  | end, in the same change; all end with the ring's site folder   |
 *
 * So `staging/` keeps the password of `www/` until it has its own, and no mark gives a file a reader.
 */
import { type Guard, usersOf } from "../../files/access/guards.ts";
import { SiteRules } from "../../files/access/site_rules.ts";
import type { Files } from "../../files/backend.ts";
import { withoutRequester } from "../../files/client_changes.ts";
import { withPrivacy } from "../../files/view.ts";
import { walk } from "../../files/walk.ts";
import {
  emptyFile,
  isTopFolder,
  linesOfMarks,
  markNameOf,
  privacyAfter,
} from "../../protocol/internal_files/privacy.ts";
import { isHeadersFile } from "../../protocol/records/name.ts";
import type { ListedFile, Privacy } from "../../protocol/requests.ts";
import { pageRecordsMax } from "../../ring/file_record.ts";
import { logger } from "../../runtime/log.ts";
import type { Domain } from "../../web/web_options.ts";
import type { Job } from "../jobs.ts";

/** Stands for a wildcard in a sample path. No rule names it. */
const anyName = "k3x9q7";

const log = logger("server");

interface NamedSites {
  readonly allDomains: readonly Domain[];
  /** The members that may still run 2.0.0, which knows no marks. */
  readonly notUpgraded: readonly unknown[];
}

export class SiteMarks implements Job {
  readonly purpose = "keep the sites apart";
  readonly retryMs = 5000;
  readonly #backend: Files;
  readonly #sites: NamedSites;
  #checked = "";

  constructor(backend: Files, sites: NamedSites) {
    this.#backend = backend;
    this.#sites = sites;
  }

  /** The lines that a change of the ring's privacy needs besides its own. */
  async linesFor(lines: readonly ListedFile[]): Promise<readonly ListedFile[]> {
    const before = this.#backend.privacy.now;
    const after = privacyAfter(before, lines);
    if (before.site === undefined || after === before) return [];
    const named = new Set(this.#sites.allDomains.map(({ folder }) => folder));
    const ends = (folder: string) =>
      after.site === undefined ||
      (!named.has(folder) && before.published?.includes(folder) === true && !after.published?.includes(folder));
    const added: ListedFile[] = [...linesOfMarks(before, ends).map(({ name }) => ({ name }))];
    const mayMark = this.#sites.notUpgraded.length === 0 && !lines.some(({ name }) => isHeadersFile(name));
    for (const folder of mayMark ? this.#findUnmarked(after) : []) {
      if (!before.published?.includes(folder)) added.push(emptyFile(markNameOf("namedOnly", folder)));
      if (!await this.#inheritsPassword(folder, after)) added.push(emptyFile(markNameOf("apart", folder)));
    }
    return added.filter(({ name }) => !lines.some((line) => line.name === name));
  }

  /** The published folders with a domain for which the passwords of the site folder count. */
  #findUnmarked({ site, published = [], apart = [] }: Privacy): readonly string[] {
    if (site === undefined || published.length === 1) return [];
    const named = new Set(this.#sites.allDomains.map(({ folder }) => folder));
    return published.filter((one) => isTopFolder(one) && one !== site && named.has(one) && !apart.includes(one));
  }

  get #state(): string {
    const { filesVersion, listVersion } = this.#backend.server;
    return `${filesVersion} ${listVersion}`;
  }

  isDue(): boolean {
    const { server, privacy } = this.#backend;
    return this.#checked !== this.#state && server.isCurrent && !server.isStopping &&
      this.#findUnmarked(privacy.now).length > 0 && this.#sites.notUpgraded.length === 0;
  }

  async run(): Promise<void> {
    const [backend, state] = [this.#backend, this.#state];
    for (const folder of this.#findUnmarked(backend.privacy.now)) {
      if (await this.#inheritsPassword(folder, backend.privacy.now)) continue;
      const mark = emptyFile(markNameOf("apart", folder));
      const [refusal] = (await withoutRequester(() => backend.changeFiles([mark], { areKeys: true }))).refused.values();
      if (refusal !== undefined) throw new Error(refusal.error);
      log.info(`${folder} is a site of its own now: no password of ${backend.privacy.now.site} counts for it`);
    }
    this.#checked = state;
  }

  /** Whether the mark `apart` would take a password from a file of a folder, or from a later one. */
  async #inheritsPassword(folder: string, privacy: Privacy): Promise<boolean> {
    const [backend, { site = "", apart = [] }] = [this.#backend, privacy];
    const joined = new SiteRules(withPrivacy(backend, privacy));
    const parted = new SiteRules(withPrivacy(backend, { ...privacy, apart: [...apart, folder] }));
    const differs = async (name: string) =>
      textOf(await joined.passwordOf(name)) !== textOf(await parted.passwordOf(name));
    const { closed } = await joined.pathsIn(site);
    for (const name of samplesIn(folder, closed)) if (await differs(name)) return true;
    if (closed.size === 0 || !backend.folderOf(folder).hasRecords) return false;
    for await (const { name } of walk(backend, { prefix: folder, limit: pageRecordsMax })) {
      if (await differs(name)) return true;
    }
    return false;
  }
}

/** Names in a folder that the rules with these paths would match, if they match any there. */
function samplesIn(folder: string, paths: ReadonlySet<string>): readonly string[] {
  const samples = ["/*", ...paths].flatMap((path) =>
    [anyName, `${anyName}/${anyName}`].map((rest) =>
      decodeURI(path).slice(1).replace(/:\w+/g, anyName).replaceAll("*", rest)
    )
  );
  // A wildcard may stand for the folder, or for its beginning.
  return samples.flatMap((sample) => [folder + sample, folder + sample.slice(sample.indexOf("/") + 1)]);
}

function textOf(guard: Guard | undefined): string {
  return JSON.stringify(guard && [guard.place, usersOf(guard)]) ?? "";
}
