/**
 * Properties of files and folders (RFC 4918, section 15). Most are computed from the file itself. Programs can set
 * others, which the ring stores as JSON in an internal file.
 */
import { STATUS_CODES } from "node:http";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { isLongerThan } from "../../protocol/records/name.ts";
import { escapeXml, type XmlName } from "../../runtime/xml.ts";
import { formatHttpDate, parseHttpDate } from "../../web/files/conditional.ts";
import type { Entry } from "../../web/files/listing.ts";
import { supportedLocks } from "./locks.ts";
import type { Resources } from "./resources.ts";
import { dav, writeElement } from "./xml.ts";

/** The most bytes of properties that programs can set for one file. */
const notedBytesMax = 64 * 1024;

/** A property, with its content as XML. */
export interface Property {
  readonly key: XmlName;
  readonly content: string;
}

/** Properties by their names. */
export type Properties = ReadonlyMap<string, Property>;

/** A name as a key of {@linkcode Properties}. */
export function keyOf({ namespace, name }: XmlName): string {
  return `${namespace} ${name}`;
}

/** The properties that clients cannot change. `locks` are the current ones, as XML; `etag` is that of a GET. */
export function liveProperties(
  entry: Entry,
  { locks, etag }: { readonly locks: string; readonly etag: string },
): Properties {
  const values: Record<string, string> = entry.type === "folder" ? { resourcetype: "<D:collection/>" } : {
    resourcetype: "",
    getcontentlength: String(entry.size),
    getcontenttype: escapeXml(entry.contentType),
    getetag: escapeXml(etag),
  };
  return propertiesOf(
    Object.entries({
      ...values,
      getlastmodified: formatHttpDate(entry.modified),
      creationdate: new Date(entry.modified).toISOString().replace(/\.\d+Z$/, "Z"),
      supportedlock: supportedLocks,
      lockdiscovery: locks,
      displayname: escapeXml(entry.name.replace(/\/$/, "")),
    }).map(([name, content]) => ({ key: { namespace: dav, name }, content })),
  );
}

/**
 * The used and the available space (RFC 4331), in bytes. Clients get them only on request, because the server has to
 * compute them.
 */
export function quotaProperties(
  { bytes, bytesLeft }: { readonly bytes: number; readonly bytesLeft: number | undefined },
): Properties {
  const values = { "quota-used-bytes": bytes, "quota-available-bytes": bytesLeft };
  return propertiesOf(
    Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : [{ key: { namespace: dav, name }, content: String(value) }]
    ),
  );
}

/** Whether a client asks for {@linkcode quotaProperties}. */
export function wantsQuota(wanted: readonly XmlName[]): boolean {
  return wanted.some(({ namespace, name }) => namespace === dav && name.startsWith("quota-"));
}

/** Collects properties. The last one of a name wins. */
function propertiesOf(list: readonly { key: XmlName; content: string }[]): Properties {
  return new Map(list.map((property) => [keyOf(property.key), property]));
}

/** The properties in the text of their internal file. */
export function parseProperties(text: string | undefined): Properties {
  if (text === undefined) return new Map();
  const list: unknown = JSON.parse(text);
  if (!Array.isArray(list)) return new Map();
  return propertiesOf(
    list.map(([namespace, name, content]) => ({ key: { namespace, name }, content: String(content) })),
  );
}

/**
 * Changes the properties that programs have set: those in `changes` are set, or removed if they are `undefined`.
 * Returns whether the result is small enough.
 */
export async function noteProperties(
  resources: Resources,
  path: string,
  changes: ReadonlyMap<string, Property | undefined>,
): Promise<boolean> {
  let isSmall = true;
  await resources.internal.change(internalNames.properties + path, (text) => {
    const properties = new Map([...parseProperties(text), ...changes]);
    const list = [...properties.values()].flatMap((property) =>
      property === undefined ? [] : [[property.key.namespace, property.key.name, property.content]]
    );
    const changed = JSON.stringify(list);
    isSmall = !isLongerThan(changed, notedBytesMax);
    if (!isSmall) return text;
    return list.length === 0 ? undefined : changed;
  });
  return isSmall;
}

/** Describes the wanted properties: those that exist, then those that do not. */
export function writePropstat(wanted: "all" | "names" | readonly XmlName[], found: Properties): string {
  if (wanted === "names") {
    return propstat(200, [...found.values()].map(({ key }) => writeElement(key, "")));
  }
  if (wanted === "all") {
    return propstat(200, [...found.values()].map(({ key, content }) => writeElement(key, content)));
  }
  const known = wanted.flatMap((name) => found.get(keyOf(name)) ?? []);
  const unknown = wanted.filter((name) => !found.has(keyOf(name)));
  return propstat(200, known.map(({ key, content }) => writeElement(key, content))) +
    propstat(404, unknown.map((key) => writeElement(key, "")));
}

/** The property in which Windows sends the date of a file, after it has put it. */
const windowsDate = keyOf({ namespace: "urn:schemas-microsoft-com:", name: "Win32LastModifiedTime" });

/** The modification date that Windows has sent for a file, in milliseconds since 1970. */
export function notedDate(properties: ReadonlyMap<string, Property | undefined>): number | undefined {
  const date = properties.get(windowsDate);
  const millis = date === undefined ? undefined : parseHttpDate(date.content);
  // Windows sends a date in 1601 if it does not know the date.
  return millis === undefined || millis < 0 ? undefined : Math.min(millis, Date.now());
}

/** A group of properties with the same status; empty without properties. */
export function propstat(status: number, properties: readonly string[]): string {
  if (properties.length === 0) return "";
  return `<D:propstat><D:prop>${properties.join("")}</D:prop>` +
    `<D:status>HTTP/1.1 ${status} ${STATUS_CODES[status]}</D:status></D:propstat>`;
}
