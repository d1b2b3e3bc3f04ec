/**
 * Decides how the flags of servers reach the ring's records (`lib/protocol/internal_files/sites.ts`). Flags write a
 * record, and never override one:
 *
 * 1. A flag that is new or changed since its server's last start is a **command**. An unchanged or missing flag writes
 *    nothing, so an old unit undoes no `ring domain`.
 * 2. A flag without a record is **copied**, if that changes no answer of a server that was there before its upgrade.
 *
 * `--listing` and `--cors` give readers, so they stay with their server. So does an IP address in `--domain`.
 */
import { isIP } from "node:net";
import { asName, listOf, objectOf, optional, readCount, readTrue, textUpTo } from "../../protocol/field.ts";
import { domainsMax } from "../../protocol/health.ts";
import {
  filesOfSettings,
  isRemoved,
  readAuthority,
  readSettings,
  siteFiles,
  type SiteRecords,
} from "../../protocol/internal_files/sites.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import type { ServerOptions } from "../options.ts";

const readText = textUpTo(8 * 1024);
export const readDomains = listOf(objectOf({ name: readText, folder: asName(readText) }), domainsMax);

/** The flags about sites with which a server has last started. */
export type SiteFlags = ReturnType<typeof readSiteFlags>;
export const readSiteFlags = objectOf({ domains: readDomains, settings: readSettings }, {
  authority: readAuthority,
  /** The port of its web UI, if it has `--domain`; and the same if `--ring-http-port` has chosen that. */
  pagePort: readCount,
  ringHttpPort: readCount,
  /** The port of its sites, if it has `--domain`. */
  sitePort: readCount,
  /** It has had `--no-domain`, and no `--domain` since. */
  declines: readTrue,
  /** It was in the ring before its upgrade, so visitors may depend on its answers. */
  isOlder: readTrue,
});

/** A write of one record. With `isCopy`, a record that exists stays. */
export interface SiteWrite {
  readonly file: string;
  readonly fields: object;
  readonly isCopy?: true;
}

/** The flags in the options of a server. `last` are those of its last start with this release. */
export function siteFlagsOf(
  { web = {}, authority, endedFlags = [], hasAllFlags }: Partial<ServerOptions>,
  { last, hasRun, pagePort, sitePort }: {
    last: SiteFlags | undefined;
    hasRun: boolean;
    pagePort: number | undefined;
    sitePort?: number | undefined;
  },
): SiteFlags {
  const { domains = [], ringHttpPort } = web;
  const ended = <Value>(flag: string, value: Value) => endedFlags.includes(flag) ? value : undefined;
  const { directory = "", contact, authority: certificate } = authority ?? {};
  return {
    domains: domains.filter(({ name }) => isIP(name) === 0),
    settings: {
      ...optional("spa", web.spa ?? ended("spa", false)),
      ...optional("cleanUrls", web.cleanUrls ?? ended("no-clean-urls", true)),
      ...optional("cacheControl", web.cacheControl ?? ended("cache-control", "")),
    },
    ...authority &&
      { authority: { directory, ...optional("contact", contact), ...optional("authority", certificate) } },
    ...domains.length > 0 &&
      {
        ...optional("pagePort", pagePort),
        ...optional("ringHttpPort", ringHttpPort),
        ...optional("sitePort", sitePort),
      },
    ...domains.length === 0 && (endedFlags.includes("domain") || (!hasAllFlags && last?.declines)) &&
      { declines: true },
    ...(last === undefined ? hasRun : last.isOlder) && { isOlder: true },
  };
}

/** The commands in the flags of a start. `site` is the ring's site folder. */
export function planCommands(
  own: SiteFlags,
  { last, site }: { last: SiteFlags; site?: string | undefined },
): SiteWrite[] {
  const named = own.domains.filter(({ name, folder }) =>
    !last.domains.some((one) => one.name === name && one.folder === folder)
  );
  const settings = Object.entries(own.settings).filter(([key, value]) => Reflect.get(last.settings, key) !== value);
  const hasChanged = (key: "authority" | "ringHttpPort") =>
    own.domains.length > 0 && own[key] !== undefined && JSON.stringify(own[key]) !== JSON.stringify(last[key]);
  return [
    // The first `--domain` of a server names Let's Encrypt by default, which must not replace the ring's authority.
    ...last.authority && hasChanged("authority") ? [{ file: siteFiles.authority, fields: own.authority ?? {} }] : [],
    ...hasChanged("ringHttpPort") ? [{ file: siteFiles.pagePort, fields: { port: own.ringHttpPort } }] : [],
    ...foldersOf(own, site).flatMap((folder) => filesOfSettings(folder, Object.fromEntries(settings))),
    ...named.map(({ name, folder }) => ({ file: siteFiles.names + name, fields: { folder } })),
  ];
}

/** The flags that are unchanged, and so write nothing, although a record says otherwise. */
export function findOverruled(
  own: SiteFlags,
  { last, records }: { last: SiteFlags; records: SiteRecords },
): readonly string[] {
  const removed = own.domains.filter(({ name }) => {
    const record = records.names.get(name);
    return record !== undefined && isRemoved(record) && last.domains.some((one) => one.name === name);
  });
  const stored = records.settings.get("") ?? {};
  const settings = (["spa", "cleanUrls", "cacheControl"] as const).filter((key) => {
    const value = own.settings[key];
    return value !== undefined && value === last.settings[key] && value !== (stored[key] ?? value);
  });
  const flags = { spa: "--spa", cleanUrls: "--no-clean-urls", cacheControl: "--cache-control" };
  return [...removed.map(({ name }) => `--domain ${name}`), ...settings.map((key) => flags[key])];
}

/** The copies of one server's flags. `servers` are the flags of all members. */
export function planCopies(
  own: SiteFlags,
  { servers, records, site }: {
    readonly servers: ReadonlyMap<MemberId, SiteFlags>;
    readonly records: SiteRecords;
    readonly site?: string | undefined;
  },
): SiteWrite[] {
  const older = [...servers.values()].filter(({ isOlder }) => isOlder);
  const notAt = [...servers].filter(([, { isOlder, authority }]) => isOlder && !authority).map(([id]) => id);
  const named = own.domains.filter(({ name, folder }) =>
    !records.names.has(name) &&
    older.every((one) => one.domains.every((it) => it.name !== name || it.folder === folder))
  );
  const agreed = Object.entries(own.settings).filter(([key, value]) =>
    older.every(({ settings }) => Reflect.get(settings, key) === value)
  );
  const settings = foldersOf(own, site).flatMap((folder) => {
    const lacking = agreed.filter(([key]) => !Object.hasOwn(records.settings.get(folder) ?? {}, key));
    return filesOfSettings(folder, Object.fromEntries(lacking));
  });
  const hasOneAuthority = older.every(({ authority }) =>
    !authority || authority.directory === own.authority?.directory
  );
  const authority = own.domains.length > 0 && hasOneAuthority && records.authority === undefined && own.authority;
  return [
    ...authority ? [{ file: siteFiles.authority, fields: authority }] : [],
    ...settings,
    ...named.map(({ name, folder }) => ({
      file: siteFiles.names + name,
      fields: { folder, ...notAt.length > 0 && { notAt } },
    })),
  ].map((write) => ({ ...write, isCopy: true }));
}

/** The flags of a server count for the site folder, and for the folders of its own `--domain`. */
function foldersOf({ domains }: SiteFlags, site: string | undefined): readonly string[] {
  return [...new Set(["", ...domains.map(({ folder }) => folder === site ? "" : folder)])];
}
