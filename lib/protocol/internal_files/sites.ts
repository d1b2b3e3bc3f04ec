/**
 * The sites of a ring. Each host name and each setting has a file of its own, so that commands on two sides of a
 * partition do not replace each other.
 *
 *     names/shop.example        its folder, or the name that it redirects to
 *     folders/%2Fshop%2F/spa    one setting of that site
 *     authority                 the certificate authority, to whose terms the owner has agreed
 *     page-port                 the port of the web UI over HTTPS, which share links have
 *
 * A removed name keeps its file: `ring gc` would drop a tombstone, and an old flag would then bring the name back.
 * `privacy.ts` has the marks that keep the sites apart.
 */
import { membersMax } from "../../ring/membership/member.ts";
import { ignoring } from "../../runtime/errors.ts";
import { asName, listOf, objectOf, readBoolean, readCount, type Reader, readId, textUpTo } from "../field.ts";
import { ProtocolError } from "../wire/protocol_error.ts";
import { internalNames } from "./names.ts";

/** The most names of a ring: a certificate of Let's Encrypt can have no more. */
export const namesMax = 100;

/** The longest CA certificate of an authority, in characters. */
export const authorityLengthMax = 32 * 1024;

const readText = textUpTo(8 * 1024);

/** A host name. Without `folder` and `redirect`, it was removed. */
export type NameRecord = ReturnType<typeof readName>;
const readName = objectOf({}, {
  /** Empty for the site folder. */
  folder: asName(readText),
  redirect: readText,
  /** The servers that had no `--domain` when this name was copied from flags. They do not serve it. */
  notAt: listOf(readId, membersMax),
});

/** Where a field is absent, the flag of each server counts. An empty text is the default. */
export type SiteSettings = ReturnType<typeof readSettings>;
export const readSettings = objectOf({}, {
  spa: readBoolean,
  cleanUrls: readBoolean,
  cacheControl: readText,
  /** These two give visitors more than the flags of a server, and take nothing away. */
  listing: readBoolean,
  cors: readText,
});

export type SiteAuthority = ReturnType<typeof readAuthority>;
export const readAuthority = objectOf({ directory: readText }, {
  contact: readText,
  authority: textUpTo(authorityLengthMax),
});

export const siteFiles = {
  names: `${internalNames.sites}names/`,
  folders: `${internalNames.sites}folders/`,
  authority: `${internalNames.sites}authority`,
  pagePort: `${internalNames.sites}page-port`,
} as const;

/** The files that store these settings of a folder, with their contents. An empty folder means the site folder. */
export function filesOfSettings(folder: string, settings: SiteSettings): { file: string; fields: SiteSettings }[] {
  return Object.entries(settings).map(([key, value]) => (
    { file: `${siteFiles.folders}${encodeURIComponent(`/${folder}`)}/${key}`, fields: { [key]: value } }
  ));
}

/** All of these files. */
export interface SiteRecords {
  /** `undefined` for a name whose file cannot be read. */
  readonly names: ReadonlyMap<string, NameRecord | undefined>;
  /** By folder; empty for the site folder. */
  readonly settings: ReadonlyMap<string, SiteSettings>;
  readonly authority: SiteAuthority | undefined;
  readonly pagePort: number | undefined;
}

/** Decodes the texts of the files, by their names. Ignores those that are damaged. */
export function decodeSites(texts: ReadonlyMap<string, string>): SiteRecords {
  const decode = <Value>(file: string, read: Reader<Value>) =>
    ignoring([SyntaxError, ProtocolError], () => read(JSON.parse(texts.get(file) ?? ""), file));
  const filesIn = (folder: string) => [...texts.keys()].filter((file) => file.startsWith(folder));
  const settings = new Map<string, SiteSettings>();
  for (const file of filesIn(siteFiles.folders)) {
    const encoded = file.slice(siteFiles.folders.length, file.lastIndexOf("/"));
    const folder = ignoring([URIError], () => decodeURIComponent(encoded).slice(1));
    if (folder !== undefined) settings.set(folder, { ...settings.get(folder), ...decode(file, readSettings) });
  }
  return {
    names: new Map(
      filesIn(siteFiles.names).map((file) => [file.slice(siteFiles.names.length), decode(file, readName)]),
    ),
    settings,
    authority: decode(siteFiles.authority, readAuthority),
    pagePort: decode(siteFiles.pagePort, objectOf({ port: readCount }))?.port,
  };
}

export function isRemoved({ folder, redirect }: NameRecord): boolean {
  return folder === undefined && redirect === undefined;
}
