/**
 * The privacy of a whole ring: in a private ring, visitors read only the folders and files that are published.
 *
 * Empty internal files store it, so every server has it, and no undo, move or restore of other files changes
 * it:
 *
 * - `all` exists while the ring is private.
 * - A publication, such as `folders/www`, exempts one path. It counts only if it is not older than `all`.
 * - `site/www` gives the ring a site folder. Such a ring is private, and publishes only whole top folders. It has the
 *   other two records as well, so a reader of only those finds it closed.
 * - `apart/shop` says that no password of the site folder counts for `shop/`, and `named-only/shop` that only its own
 *   domains show it. Without these **marks**, a published folder is a part of the first site.
 * - `root` says that the owner has chosen the site `/`, so that no server gives the empty ring a site folder.
 *
 * With a site folder, {@linkcode isPublished} and the passwords of `_headers` are all that decides about visitors.
 * Without one, this is a second lock, besides the marks on folders and files (`lib/files/access/marks.ts`). A
 * read then needs both, and neither replaces the other: so a folder that was made private stays private when the ring
 * becomes public.
 */
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import { stampLast } from "../../ring/stamp.ts";
import { type Acl, factOf, withFacts } from "../records/facts.ts";
import { isWithin, quoteText, toName, topOf } from "../records/name.ts";
import type { ListedFile, Privacy } from "../requests.ts";
import { internalNames } from "./names.ts";

/** The file that makes the ring private. */
export const privateRingName = `${internalNames.privacy}all`;

/** The file that `--site /` stores. It only ends the default: a private ring that joins later stays private. */
export const rootSiteName = `${internalNames.privacy}root`;

const publishedFolders = `${internalNames.privacy}folders/`;
const publishedFiles = `${internalNames.privacy}files/`;
const siteFolders = `${internalNames.privacy}site/`;

export const siteMarks = ["apart", "namedOnly"] as const;
export type SiteMark = typeof siteMarks[number];
const markFolders = { apart: `${internalNames.privacy}apart/`, namedOnly: `${internalNames.privacy}named-only/` };

/** How many folders and files can be published one by one. */
export const publishedMax = 200;

/** The name of the publication of a file, or of a folder, whose name ends with a slash. */
export function publicationOf(place: string): string {
  const name = toName(place);
  return name.endsWith("/") ? publishedFolders + name.slice(0, -1) : publishedFiles + name;
}

/** The folder or the file of a publication; `undefined` for other names. */
export function publishedPathOf(name: string): string | undefined {
  if (name.startsWith(publishedFiles)) return name.slice(publishedFiles.length);
  return name.startsWith(publishedFolders) ? `${name.slice(publishedFolders.length)}/` : undefined;
}

/** The name of the record that makes a folder the ring's site. */
export function siteNameOf(folder: string): string {
  return siteFolders + folder.slice(0, -1);
}

/** The folder that a record makes the ring's site; `undefined` for other names. */
export function siteFolderOf(name: string): string | undefined {
  return name.startsWith(siteFolders) ? `${name.slice(siteFolders.length)}/` : undefined;
}

/** The name of the record that gives a top folder a mark. */
export function markNameOf(mark: SiteMark, folder: string): string {
  return markFolders[mark] + folder.slice(0, -1);
}

/** The folder that a record gives a mark; `undefined` for other names. */
function markedFolderOf(mark: SiteMark, name: string): string | undefined {
  return name.startsWith(markFolders[mark]) ? `${name.slice(markFolders[mark].length)}/` : undefined;
}

/** The lines of the marks that the `chosen` folders have. */
export function linesOfMarks(privacy: Privacy, chosen = (_folder: string) => true): readonly ListedFile[] {
  return siteMarks.flatMap((mark) =>
    privacy[mark]?.filter(chosen).map((one) => emptyFile(markNameOf(mark, one))) ?? []
  );
}

/** Whether a path is a folder at the top of the ring. */
export function isTopFolder(place: string): boolean {
  return /^[^/]+\/$/.test(place);
}

/** The error for a request to open another path in a ring with a site folder. */
export function onlyTopFolders(place: string): string {
  return `${quoteText(place || "/")} stays private: in a ring with a site folder, only the owner can publish, and ` +
    "only whole top-level folders. To show a file, copy it into the site's folder, or share it with a link";
}

/** The record of a privacy. */
type PrivacyRecord = Pick<FileRecord, "name"> & Partial<Pick<FileRecord, "stamp" | "deleted" | "more">>;

/** The privacy that these records state. Lines of a backup have no stamps, and all of them count. */
export function privacyOf(records: readonly PrivacyRecord[]): Privacy {
  const files = records.filter(({ deleted }) => !deleted);
  const all = files.find(({ name }) => name === privateRingName);
  const site = files.flatMap(({ name }) => siteFolderOf(name) ?? []).sort()[0];
  if (all === undefined && site === undefined) return {};
  const counted = files.filter(({ stamp = "" }) => all !== undefined && stamp >= (all.stamp ?? ""));
  const pathsOf = (some: readonly PrivacyRecord[]) => some.flatMap(({ name }) => publishedPathOf(name) ?? []);
  const [published, carried] = [pathsOf(counted), pathsOf(counted.filter((one) => factOf(one, "turns")))];
  const common = { isPrivate: true, ...(carried.length > 0 && { carried }) } as const;
  if (site === undefined) return { ...common, published: published.slice(0, publishedMax) };
  const folders = new Set([site, ...published.filter(isTopFolder)]);
  const marks = siteMarks.flatMap((mark) => {
    const marked = files.flatMap(({ name }) => markedFolderOf(mark, name) ?? []);
    return marked.length === 0 ? [] : [[mark, marked] as const];
  });
  return { ...common, published: [...folders].slice(0, publishedMax), site, ...Object.fromEntries(marks) };
}

/** The privacy after a change with these lines. */
export function privacyAfter(privacy: Privacy, lines: readonly ListedFile[]): Privacy {
  const changed = lines.filter(isPrivacyLine);
  if (changed.length === 0) return privacy;
  const records = new Map<string, PrivacyRecord>(linesOfPrivacy(privacy).map(({ name }) => [name, { name }]));
  for (const name of privacy.carried?.map(publicationOf) ?? []) {
    records.set(name, { name, more: withFacts(undefined, { turns: [] }) });
  }
  for (const { name, sha256, more = "" } of changed) {
    if (sha256 === undefined) records.delete(name);
    else records.set(name, { name, stamp: stampLast, more });
  }
  return privacyOf([...records.values()]);
}

/**
 * Whether the ring's privacy lets visitors read a file or a folder: the ring is public, or the name is in a published
 * folder. A private folder or a password can still protect it.
 */
export function isPublished({ isPrivate, published = [], site }: Privacy, name: string): boolean {
  if (!isPrivate) return true;
  if (site !== undefined) return hasTopOf(published, name);
  const normal = toName(name);
  return published.some((place) => place.endsWith("/") && normal.startsWith(place));
}

/** Whether a name is in another published folder, for which the passwords of the site folder count, too. */
export function inheritsPasswords(privacy: Privacy, name: string): boolean {
  const { site, apart } = privacy;
  return site !== undefined && !name.startsWith(site) && isPublished(privacy, name) &&
    !(apart && hasTopOf(apart, name));
}

/** The other published folders for which they count. */
export function inheritingFolders(privacy: Privacy): readonly string[] {
  return privacy.published?.filter((folder) => inheritsPasswords(privacy, folder)) ?? [];
}

/** Whether a name is in another published folder, which the address of the site folder shows under its name. */
export function isBelowSite(privacy: Privacy, name: string): boolean {
  const { site, namedOnly } = privacy;
  return site !== undefined && !name.startsWith(site) && isPublished(privacy, name) &&
    !(namedOnly && hasTopOf(namedOnly, name));
}

/** The sets of lists of top folders, so that a request costs no more in a ring with many sites. */
const folderSets = new WeakMap<readonly string[], ReadonlySet<string>>();

function hasTopOf(folders: readonly string[], name: string): boolean {
  return folderSets.getOrInsertComputed(folders, () => new Set(folders)).has(toName(topOf(name)));
}

/** Whether a name is in a folder that a rename or an undo has published (`lib/server/access/publications.ts`). */
export function isCarried({ carried }: Privacy, name: string): boolean {
  return carried !== undefined && carried.some((folder) => toName(name).startsWith(folder));
}

/**
 * Whether a file in such a folder is private all the same: the server that has stored it took the folder for private,
 * as behind a partition. Every other file there has the fact `shown`.
 */
export function isUnshown(privacy: Privacy, record: Pick<FileRecord, "name" | "deleted" | "more">): boolean {
  return isCarried(privacy, record.name) && !record.deleted && factOf(record, "shown") === undefined;
}

/**
 * Whether a file is published by itself. That counts only while the file has the permission `public-read`, so it ends
 * like an exception in a private folder.
 */
export function isPublishedAlone({ published = [] }: Privacy, name: string): boolean {
  return published.includes(toName(name));
}

/**
 * The lines of a change that the ring's privacy needs when a path gets a permission. The empty path is the whole
 * ring. The server itself ends the publications in a path that is closed.
 */
export function privacyLines(privacy: Privacy, place: string, acl: Acl): readonly ListedFile[] {
  if (place === "") {
    if (acl === "private") return [emptyFile(privateRingName)];
    return privacy.isPrivate ? [{ name: privateRingName }] : [];
  }
  return acl === "private" || isPublished(privacy, place) ? [] : [emptyFile(publicationOf(place))];
}

/** The lines that end the publications of these paths, and of all that is in them. */
export function endingLines({ published = [] }: Privacy, closed: readonly string[]): readonly ListedFile[] {
  const places = closed.map(toName);
  return published.filter((name) => places.some((place) => isWithin(name, place))).map((name) => ({
    name: publicationOf(name),
  }));
}

/** The lines that give a public ring this privacy. */
export function linesOfPrivacy(privacy: Privacy): readonly ListedFile[] {
  const { isPrivate, published = [], site } = privacy;
  if (!isPrivate) return [];
  const ofSite = site === undefined ? [] : [publicationOf(site), siteNameOf(site)];
  const names = new Set([privateRingName, ...published.map(publicationOf), ...ofSite]);
  return [...[...names].map(emptyFile), ...linesOfMarks(privacy)];
}

/** Whether a line of a change sets the ring's privacy. */
export function isPrivacyLine({ name, sha256 = emptySha256 }: ListedFile): boolean {
  return name.startsWith(internalNames.privacy) && sha256 === emptySha256 &&
    (name === privateRingName || (publishedPathOf(name) ?? siteFolderOf(name)) !== undefined || isSiteMark(name));
}

export function isSiteMark(name: string): boolean {
  return siteMarks.some((mark) => name.startsWith(markFolders[mark]));
}

/** The line of an empty internal file. */
export function emptyFile(name: string): ListedFile {
  return { name, sha256: emptySha256, size: 0, contentType: "" };
}
