/**
 * Keys: each has a name and a password, and gives access to some folders over HTTP.
 *
 * A key is a small internal file, `_ring/keys/_ring/NAME`, so all servers know it, and a removal reaches them
 * like any deletion. The file has no password: servers derive it from the ring's secret, the name, and a random number
 * in the file. So a key that is made again has another password, and a new secret of the ring makes all keys invalid.
 */
import { randomBytes } from "node:crypto";
import { isStamp, type Stamp } from "../../ring/stamp.ts";
import type { GpsRemoval } from "../photo_replies.ts";
import { factOf } from "../records/facts.ts";
import { type Name, nameError, toName } from "../records/name.ts";
import { parseFields } from "../wire/frame.ts";
import { Secret } from "../wire/secret.ts";
import { internalNames } from "./names.ts";

/** A key, and the folders that it gives access to. */
export interface AccessKey<Path extends string = string> {
  readonly name: string;
  /** The folders that it may read and write: each with a slash at its end, or empty for all files. */
  readonly write: readonly Path[];
  /** The folders that it may only read. */
  readonly read: readonly Path[];
  /** The folders to which it may add files. It sees what is in them only if they are in `read`, too. */
  readonly add?: readonly Path[];
  /** The most bytes that the folder in `add` or `write` may have after a write; absent for the default. */
  readonly bytes?: number;
  /** Single files that it may read. */
  readonly files?: readonly Path[];
  /** When it stops working, in milliseconds since 1970; absent if it works until it is removed. */
  readonly until?: number;
  /**
   * Whether it is the key of a link, which guests have: their files are only data
   * (`lib/protocol/records/guest_files.ts`). Other keys are for the owner's own programs, such as a deploy.
   */
  readonly isLink?: true;
  /**
   * For a link: the stamp of a file that its folder had when it was made, or else a later one. Deletions after this
   * stamp, or after that of the key, can end the link (`lib/server/access/link_targets.ts`).
   */
  readonly met?: Stamp;
  /**
   * For a key that has replaced one of its name: the folders that both may write, each with the stamp of the first key
   * that could. In all other folders, a key sees the past from its own stamp on (`lib/files/access/key_past.ts`).
   */
  readonly pastFrom?: Readonly<Record<string, Stamp>>;
  /** For a link: the name as the owner has typed it, if a key cannot have that name. */
  readonly label?: string;
  /** For a link: the name of the person who has made it, for the guests. */
  readonly from?: string;
  /** Whether photos and videos are sent without the GPS position where they were taken (`lib/features/photos/formats/gps.ts`). */
  readonly hidesPlaces?: true;
  /** With `hidesPlaces`: whether documents are sent. Otherwise only files without a position for certain are sent. */
  readonly sendsOthers?: true;
  /** For a link: whether messengers get a photo for their preview (`lib/web/auth/link_page.ts`). */
  readonly cover?: true;
  /** Random digits, from which the password is derived. */
  readonly nonce: string;
}

/** The user's choice about GPS positions in a new link: `--hide-places`, `--keep-places`, or neither. */
export type GpsChoice = "hide" | "keep" | undefined;

/** The fields about GPS positions for a new link. A guest who edits a photo would store it without its position. */
export function gpsFieldsOfLink(
  { read = [], write = [], files = [] }: Partial<Pick<AccessKey, "read" | "write" | "files">>,
  choice: GpsChoice,
): Pick<AccessKey, "hidesPlaces" | "sendsOthers"> {
  if (choice === "hide") return { hidesPlaces: true };
  const onlyLooks = write.length === 0 && read.length + files.length > 0;
  return onlyLooks && choice !== "keep" ? { hidesPlaces: true, sendsOthers: true } : {};
}

/** How a link removes GPS positions; `undefined` if it sends the originals. */
export function gpsRemovalOf(
  { hidesPlaces, sendsOthers }: Pick<AccessKey, "hidesPlaces" | "sendsOthers">,
): GpsRemoval | undefined {
  return hidesPlaces && (sendsOthers ? "sendsDocuments" : "holdsDocuments");
}

/** The longest time for which a link is made or extended, in days. */
export const linkDaysMax = 3650;

/** Names that mean something else: the access key of the ring itself in S3, and this machine. */
const reservedNames: ReadonlySet<string> = new Set(["ring", "localhost"]);

/** Explains in one sentence why a name is not valid for a key; `undefined` if it is valid. */
export function keyNameError(name: string): string | undefined {
  if (!/^[A-Za-z][\w-]{0,31}$/.test(name)) {
    return "The name of a key must begin with a letter, and may have up to 32 letters, digits, - and _";
  }
  return reservedNames.has(name.toLowerCase()) ? `No key can have the name ${name}` : undefined;
}

/** Makes a key, and the content of its file. */
export function createKey<Path extends string>(
  rights: Omit<AccessKey<Path>, "nonce">,
): { readonly key: AccessKey<Path>; readonly body: Uint8Array<ArrayBuffer> } {
  const key = { ...rights, nonce: randomBytes(32).toString("hex") };
  return { key, body: new TextEncoder().encode(encodeKey(key)) };
}

/** The stamp from which a key sees the past of a file, or of a whole folder. `made` is the stamp of the key's file. */
export function pastFromOf(
  { pastFrom = {} }: Pick<AccessKey, "pastFrom">,
  { name, made }: { readonly name: Name; readonly made: Stamp },
): Stamp {
  return Object.entries(pastFrom)
    .reduce((first, [folder, stamp]) => stamp < first && name.startsWith(folder) ? stamp : first, made);
}

/** The `pastFrom` of a key that may `write` these folders, and replaces a `former` one with the stamp `made`. */
export function keptPastOf(
  write: readonly Name[],
  { former, made }: { readonly former: AccessKey<Name>; readonly made: Stamp },
): Readonly<Record<string, Stamp>> {
  const isIn = (folders: readonly string[], name: string) => folders.some((one) => name.startsWith(one));
  const kept = [...write, ...former.write, ...Object.keys(former.pastFrom ?? {}).map(toName)]
    .filter((folder) => isIn(write, folder) && isIn(former.write, folder));
  return Object.fromEntries(kept.map((name) => [name, pastFromOf(former, { name, made })]));
}

/** The file or the folder of a link, as its key has it. */
export function pathOfLink({ read, write, add = [], files = [] }: Omit<AccessKey, "name" | "nonce">): string {
  return [...read, ...write, ...add, ...files][0] ?? "";
}

/** The key of a link with the path that the link opens now, if that is known. */
export function atPath(key: AccessKey<Name>, place: string | undefined): AccessKey<Name> {
  if (place === undefined || place === pathOfLink(key)) return key;
  const { read, write, add, files } = key;
  const moved = (places: readonly string[]) => places.slice(0, 1).map(() => toName(place));
  return {
    ...key,
    read: moved(read),
    write: moved(write),
    ...(add && { add: moved(add) }),
    ...(files && { files: moved(files) }),
  };
}

/** The file of a key. */
export function keyFileOf(name: string): string {
  return internalNames.keys + name;
}

/**
 * The content of the file. Its version does not depend on `isLink`, `met`, `pastFrom`, `label`, `from`, `cover` and
 * `sendsOthers`.
 */
export function encodeKey(key: Omit<AccessKey, "name">): string {
  const { write, read, nonce, add, until, bytes, files, isLink = false, met, pastFrom, label, from, cover } = key;
  const fields = { write, read, nonce, add, until, bytes, files, isLink, met, pastFrom, label, from, cover };
  const { hidesPlaces, sendsOthers } = key;
  return `${JSON.stringify({ version: versionOf(key), ...fields, hidesPlaces, sendsOthers })}\n`;
}

/** The lowest version that knows all rights and limits of a key. Servers refuse keys of later releases. */
function versionOf(key: Omit<AccessKey, "name">): number {
  const { write, read, add, until, bytes, files } = key;
  if (key.hidesPlaces) return 5;
  if ((add !== undefined && read.length > 0) || (bytes !== undefined && write.length > 0)) return 4;
  if ((bytes ?? files) !== undefined) return 3;
  return (add ?? until) !== undefined ? 2 : 1;
}

/**
 * Reads the file of a key; `undefined` if it is damaged, or from a later release, whose fields may mean other rights.
 * `record` is the record of the file.
 */
export function decodeKey(
  name: string,
  text: string,
  record: { readonly more?: string | undefined } = {},
): AccessKey<Name> | undefined {
  if (keyNameError(name) !== undefined) return undefined;
  const fields = parseFields(text);
  const { version, write, read, nonce, add, until, bytes, files, met, pastFrom, label, from } = fields;
  if (typeof nonce !== "string" || nonce.length < 32) return undefined;
  if (!areFolders(write) || !areFolders(read)) return undefined;
  // A stored link may lack `isLink`. Such links were made over HTTP, where each write names its program, and
  // `ring key add` named none. Only links had the fields of the versions 2 and 3.
  const isLink = fields.isLink ?? (version !== 1 || factOf(record, "what") !== undefined);
  const key = {
    name,
    write: write.map(toName),
    read: read.map(toName),
    nonce,
    ...(isLink !== false && { isLink: true as const }),
    ...(typeof met === "string" && isStamp(met) && { met }),
    ...(areStamps(pastFrom) && { pastFrom }),
    ...(typeof label === "string" && { label }),
    ...(typeof from === "string" && { from }),
    ...(fields.cover === true && { cover: true as const }),
  };
  if (version === 1) return key;
  const isValid = [2, 3, 4, 5].some((known) => known === version) &&
    (add === undefined || areFolders(add)) &&
    (files === undefined || areFiles(files)) &&
    [until, bytes].every((number) => number === undefined || Number.isSafeInteger(number));
  return isValid
    ? {
      ...key,
      ...(add !== undefined && { add: add.map(toName) }),
      ...(typeof until === "number" && { until }),
      ...(typeof bytes === "number" && { bytes }),
      ...(files !== undefined && { files: files.map(toName) }),
      ...(fields.hidesPlaces === true && { hidesPlaces: true }),
      ...(fields.sendsOthers === true && { sendsOthers: true }),
    }
    : undefined;
}

function areStamps(value: unknown): value is Readonly<Record<string, Stamp>> {
  return typeof value === "object" && value !== null && areFolders(Object.keys(value)) &&
    Object.values(value).every((stamp) => typeof stamp === "string" && isStamp(stamp));
}

function areFiles(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((name) => typeof name === "string" && nameError(name) === undefined);
}

function areFolders(value: unknown): value is readonly string[] {
  return Array.isArray(value) &&
    value.every((folder) =>
      typeof folder === "string" &&
      (folder === "" || (folder.endsWith("/") && nameError(folder.slice(0, -1)) === undefined))
    );
}

/** The password of a key. It contains the name, for login forms that have only one field. */
export function passwordOf(secret: Secret, { name, nonce }: AccessKey): string {
  const bytes = secret.derive("ring key", [name, nonce]);
  return `key.${name}.${bytes.toBase64({ alphabet: "base64url", omitPadding: true })}`;
}

/**
 * Parses the text with which a client proves its access: the secret of a ring, or the password of a key.
 *
 * @param others Other secrets that are accepted as well.
 * @throws {SecretError} if the text is not valid as either of them.
 */
export function clientSecretIn(text: string, others: readonly Secret[] = []): Secret {
  return new Secret(text, others, keyNameIn(text));
}

/** The name in the password of a key; `undefined` if the text does not look like one. */
export function keyNameIn(text: string): string | undefined {
  return /^key\.([A-Za-z][\w-]{0,31})\.[\w-]{43}$/.exec(text)?.[1];
}

/**
 * The time of a link that was extended. It has a file of its own, as the file of a key is never rewritten: after a
 * partition, that could undo a click on End.
 */
export function linkTimeOf(name: string): string {
  return internalNames.linkTimes + name;
}

/** `key` is the stamp of the link's key, and `until` in milliseconds since 1970; `Infinity` for no end. */
export function encodeLinkTime(key: Stamp, until: number): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`1 ${key} ${until}\n`);
}

/**
 * Reads the time for the key with this stamp; `undefined` if the file is damaged, or for an earlier key of that name.
 */
export function decodeLinkTime(text: string, key: Stamp): number | undefined {
  const [, stamp, until] = /^1 (\S+) (\d+|Infinity)\n$/.exec(text) ?? [];
  return stamp === key ? Number(until) : undefined;
}
