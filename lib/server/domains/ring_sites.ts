/**
 * The sites of the ring, as one server knows them (`lib/protocol/internal_files/sites.ts`). As a job, it carries the
 * server's flags into the ring (`site_flags.ts`).
 *
 * No record is written before every member runs this release: a server of 2.0.0 would show the wrong site.
 */
import type { Files } from "../../files/backend.ts";
import { InternalFiles } from "../../files/internal_files.ts";
import { endOf } from "../../files/walk.ts";
import { optional } from "../../protocol/field.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { privateRingName } from "../../protocol/internal_files/privacy.ts";
import {
  decodeSites,
  isRemoved,
  type SiteAuthority,
  siteFiles,
  type SiteRecords,
} from "../../protocol/internal_files/sites.ts";
import { hasGate } from "../../protocol/wire/last_release.ts";
import { parseAddress } from "../../ring/address.ts";
import { exists, internalFolder } from "../../ring/file_record.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { takeSmallText } from "../../storage/body.ts";
import { Sites, type SiteSource } from "../../web/sites.ts";
import type { Domain } from "../../web/web_options.ts";
import type { Driver } from "../driver/driver.ts";
import { RecordIndex } from "../driver/record_index.ts";
import type { Job } from "../jobs.ts";
import type { ServerOptions } from "../options.ts";
import type { ServerNames } from "../peers/server_names.ts";
import { RingDomains } from "./ring_domains.ts";
import { planCommands, planCopies, type SiteFlags, siteFlagsOf, type SiteWrite } from "./site_flags.ts";

interface RingSitesOptions {
  readonly self: MemberId;
  readonly options: ServerOptions;
  readonly driver: Driver;
  readonly names: Pick<ServerNames, "versionOf">;
  readonly hasSecret: boolean;
  /** Whether the server was in a ring before this start. */
  readonly hasRun: boolean;
  readonly front: Pick<SiteSource, "addedUrls"> & Readonly<Record<"securePagePort" | "sitePort", number>> | undefined;
}

export class RingSites implements Job, SiteSource {
  readonly purpose = "tell the other servers about its sites";
  readonly retryMs = 5000;
  readonly servers: RingDomains;
  readonly #backend: Files;
  readonly #options: RingSitesOptions;
  readonly #index: RecordIndex;
  /** The sites, and the hashes of the files that they were read from. */
  #known:
    | { version: number; readonly hashes: string; readonly records: SiteRecords; readonly sites: Sites }
    | undefined;
  /** The state of the ring when the job has last run. */
  #checked = "";
  #wasInUse = false;

  constructor(backend: Files, options: RingSitesOptions) {
    const { self, driver, options: { web: { domains = [], siteUrl } = {} } } = options;
    this.#backend = backend;
    this.#options = options;
    this.#index = new RecordIndex(driver, internalNames.sites);
    this.servers = new RingDomains(backend, {
      self,
      domains,
      hasSiteUrl: siteUrl !== undefined,
      members: driver.members,
    });
  }

  get now(): Sites {
    return this.#read().sites;
  }

  get records(): SiteRecords {
    return this.#read().records;
  }

  get addedUrls(): SiteSource["addedUrls"] {
    return this.#options.front?.addedUrls;
  }

  /** Whether the ring has a record or a mark that a server of 2.0.0 would ignore. */
  get hasRecords(): boolean {
    return this.records.names.size > 0 || this.#backend.privacy.now.apart !== undefined;
  }

  /** Whether this server has `--no-domain`. */
  get declines(): boolean {
    return this.#flags.declines === true;
  }

  /** The ring's authority. While the servers disagree on it, each has its own, or borrows one. */
  get authority(): SiteAuthority | undefined {
    const [own, { authority: stored }] = [this.#options.options.authority, this.records];
    const isSame = own !== undefined &&
      (["directory", "contact", "authority"] as const).every((key) => own[key] === stored?.[key]);
    return (isSame ? own : stored ?? own) ??
      this.servers.servers.map(({ file }) => file?.flags?.authority).find(Boolean);
  }

  /** The names of the ring, and those that only the flags of some servers have. */
  get allDomains(): readonly Domain[] {
    const flagged = this.servers.servers.flatMap(({ file }) => file?.flags?.domains ?? file?.domains ?? []);
    const all = new Map([...flagged, ...this.#options.options.web?.domains ?? []].map((one) => [one.name, one]));
    for (const [name, record] of this.records.names) {
      if (record === undefined) continue;
      if (isRemoved(record)) all.delete(name);
      else all.set(name, { name, folder: record.folder ?? "", ...optional("redirect", record.redirect) });
    }
    return [...all.values()];
  }

  /** The members that may still run 2.0.0. One that is off has told its release in its file. */
  get notUpgraded(): readonly MemberId[] {
    const { self, names } = this.#options;
    return this.servers.servers.filter(({ id, file }) => {
      const version = names.versionOf(id);
      return id !== self && (version === undefined ? file?.flags === undefined : !hasGate({ version }));
    }).map(({ id }) => id);
  }

  /** The ports of the other servers with `--domain` at this server's IP address. They cannot start without them. */
  get portsOfNeighbours(): ReadonlySet<number> {
    const { servers } = this.servers;
    const hostsOf = ({ address = "", web = "" }) => `${parseAddress(address)?.host} ${URL.parse(web)?.hostname}`;
    const own = hostsOf(servers.find(({ id }) => id === this.#options.self) ?? {});
    const neighbours = servers.filter((server) => server.id !== this.#options.self && hostsOf(server) === own);
    const ports = neighbours.flatMap(({ file }) => [file?.flags?.sitePort, file?.flags?.pagePort]);
    return new Set(ports.flatMap((port) => port || []));
  }

  /** Whether a domain of any server shows this folder, or one in it. */
  showsFilesOf(folder: string): boolean {
    return this.allDomains.some((domain) => domain.folder.startsWith(folder));
  }

  /**
   * See {@linkcode RingDomains.otherAuthoritiesOf}. With a record, all have the same one. This server may still use that
   * of its flags for a moment, and must not replace a certificate then.
   */
  otherAuthoritiesOf(name: string): readonly (string | undefined)[] {
    const { authority } = this.records;
    return authority === undefined ? this.servers.otherAuthoritiesOf(name) : [authority.directory];
  }

  /** Whether this server refuses a name that is not among its sites, as it would show the wrong one. */
  refuses(name: string): boolean {
    // The record may be on its way to this server.
    const isDue = !this.#backend.server.isCurrent && !this.records.names.has(name) &&
      exists(this.#backend.look(siteFiles.names + name));
    return isDue || this.servers.refuses(name);
  }

  #read() {
    const { self, options } = this.#options;
    const version = this.#backend.server.activity.internalFiles;
    if (this.#known?.version === version) return this.#known;
    const [files, declines] = [this.#index.records.toSorted((a, b) => a.stamp < b.stamp ? -1 : 1), this.declines];
    const hashes = JSON.stringify([declines, files.map(({ name, sha256 }) => [name, sha256])]);
    if (this.#known?.hashes === hashes) return Object.assign(this.#known, { version });
    const bodies = files.map(({ name, sha256 }) => [name, this.#backend.openBody(sha256)] as const);
    const records = decodeSites(new Map(bodies.map(([name, body]) => [name, body ? takeSmallText(body) : ""])));
    const sites = new Sites(options.web ?? {}, { records, self, declines });
    // A body that is repaired or fetched later is read then.
    return this.#known = { version, hashes: bodies.every(([, body]) => body) ? hashes : "", records, sites };
  }

  get #flags(): SiteFlags {
    const { self, options, hasRun, front } = this.#options;
    const ports = { pagePort: front?.securePagePort, sitePort: front?.sitePort };
    return siteFlagsOf(options, { last: this.servers.fileOf(self)?.flags, hasRun, ...ports });
  }

  /** An empty server may be the replacement that the servers of a ring are about to join. It stores no record. */
  get #isInUse(): boolean {
    if (exists(this.#backend.look(privateRingName)) || this.records.names.size > 0) return true;
    // The number of files in the status includes an internal one while that is being written.
    const queries = ["", endOf(internalFolder)].map((after) => ({ after, limit: 1, tombstones: false }));
    const first = this.#options.driver.read((store) => queries.flatMap((query) => store.scan(query)));
    return first.some(({ name }) => !name.startsWith(internalFolder));
  }

  get #state(): string {
    const { activity, listVersion, filesVersion } = this.#backend.server;
    const versions = this.#options.driver.members.all.map(({ id }) => this.#options.names.versionOf(id));
    return `${activity.internalFiles} ${listVersion} ${versions.join()} ${this.#wasInUse || filesVersion}`;
  }

  isDue(): boolean {
    const [backend, { driver, hasSecret }] = [this.#backend, this.#options];
    const knowsAll = [internalNames.domains, internalNames.sites].every((folder) => backend.knowsNewest(folder));
    return hasSecret && this.#checked !== this.#state && !backend.server.isStopping &&
      (knowsAll || driver.freshness.isCurrentOrFull);
  }

  async run(): Promise<void> {
    const { self, options } = this.#options;
    this.#wasInUse ||= this.#isInUse;
    const [state, own, { site }] = [this.#state, this.#flags, this.#backend.privacy.now];
    const last = this.servers.fileOf(self)?.flags;
    const mayWrite = this.#wasInUse && this.notUpgraded.length === 0;
    // The file with the flags comes second: after a crash, the next start repeats the commands.
    if (mayWrite && last !== undefined) await this.#write(planCommands(own, { last, site }));
    const domains = options.web?.domains ? this.now.domains.filter(({ redirect }) => !redirect) : [];
    const file = { domains, ...optional("authority", options.authority && this.authority?.directory), flags: own };
    await this.servers.store(options.lastingFlags === undefined && domains.length === 0 ? undefined : file);
    if (mayWrite) await this.#write([...this.#planCopies(own), ...this.#planPagePort()]);
    this.#checked = state;
  }

  /** Copies wait until all members are alive, and have told their flags. */
  #planCopies(own: SiteFlags): readonly SiteWrite[] {
    const all = this.servers.servers;
    const servers = new Map(
      all.flatMap(({ id, status, file }) => status === "alive" && file?.flags ? [[id, file.flags]] : []),
    );
    if (servers.size < all.length) return [];
    return planCopies(own, { servers, records: this.records, site: this.#backend.privacy.now.site });
  }

  /** The web UI keeps the port that it has at a server with `--domain`: share links have it. */
  #planPagePort(): readonly SiteWrite[] {
    const { names, pagePort } = this.records;
    if (names.size === 0 || pagePort !== undefined) return [];
    const port = this.servers.servers.map(({ file }) => file?.flags?.pagePort).find(Boolean) ??
      this.#options.front?.securePagePort;
    return port === undefined ? [] : [{ file: siteFiles.pagePort, fields: { port }, isCopy: true }];
  }

  async #write(writes: readonly SiteWrite[]): Promise<void> {
    const files = new InternalFiles(this.#backend);
    for (const { file, fields, isCopy } of writes) {
      await files.change(file, (text) => (isCopy && text) || JSON.stringify(fields));
    }
  }
}
