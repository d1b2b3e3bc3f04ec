/** Finds the local files that `ring put` and `ring sync` upload, and gives them their names in the ring. */
import { hash } from "node:crypto";
import { basename, resolve, sep } from "node:path";
import { commandFilesMax, tooManyFilesText } from "../../client/files_limit.ts";
import { RingError } from "../../client/ring_error.ts";
import { redirectsName } from "../../files/site/redirects.ts";
import { type Audience, type PathAudience } from "../../protocol/audiences.ts";
import { audienceRule } from "../../file_kinds/secret_paths.ts";
import { confidentialIn, keyBytesMax } from "../../file_kinds/confidential.ts";
import { type ExclusionReason, exclusionReason, isForNewFiles } from "../../file_kinds/excluded_names.ts";
import {
  folderAbove,
  foldersAbove,
  headersName,
  isHeadersFile,
  isWithin,
  type Named,
  nameError,
  quotePath,
  quoteText,
  toName,
  withName,
} from "../../protocol/records/name.ts";
import { compareText } from "../../ring/membership/member.ts";
import { numberText } from "../../runtime/counts.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { ArgumentError, isMissing, LocalError, localFailure, notUtf8Reason } from "../local_error.ts";
import { type ExcludedFile, ignoreFileName, readConfidential, reasonText } from "./excluded_files.ts";
import { type FollowedLink, leadsToFolder, realNameOf, resolveLink } from "./folder_links.ts";
import type { KnownHashes } from "./known_hashes.ts";
import { isOwnerOnly, readerBits, readersOf } from "./owner_only.ts";
import { ListedPaths, privateListName } from "./private_list.ts";
import { keptBytesMax, keptOverheadBytes, type SmallContent, smallContentOf, textBytesMax } from "./read_file.ts";
import { hasRingSecret, type RingAccess, SecretFiles, Selection } from "./selection.ts";
import { readHeaders } from "./site_rule_files.ts";

/** How to upload a file that is refused. */
const allHint = "add --all if everybody may read it";

/** The most links to folders that a search follows. A few that lead to each other's folders make billions of paths. */
const followedLinksMax = 20_000;

/** A file to upload. */
export interface LocalFile extends Named {
  readonly path: string;
  /** Its size when it was found, in bytes. */
  readonly size: number;
  /** Its SHA-256 when it was found, if it is small and the search was to remember it. */
  readonly sha256?: string;
  /** Its content when it was found, if the search has read and kept it. */
  readonly content?: SmallContent;
  /** Whether only its owner may read it (`owner_only.ts`); `undefined` if that is not known. */
  readonly isOwnerOnly?: boolean | undefined;
}

/** The result of a search. */
export interface LocalFiles {
  readonly files: readonly LocalFile[];
  /** Paths from the command line that cannot be uploaded. */
  readonly wrong: readonly LocalFailure[];
  /** Files in folders that cannot be uploaded. */
  readonly failures: readonly LocalFailure[];
  /** The files and folders that belong to a site, but cannot be read. A deploy stops for them, and `put` for a `_headers`. */
  readonly unreadable: readonly NamedFailure[];
  /** The links, invalid names and twins that visitors would miss. They are in `failures` or `skipped`, too. */
  readonly unusable?: readonly NamedFailure[];
  /** The names of the files that were found through a link to a folder, each with the innermost link. */
  readonly linked?: ReadonlyMap<string, FollowedLink>;
  /** A sentence for each thing in a folder that is not a file, such as a broken link. */
  readonly skipped: readonly string[];
  /** Files in folders that do not belong on the web. */
  readonly excluded: readonly ExcludedFile[];
  /** The names in the ring of private files and folders (`private_list.ts`); empty if all files are private. */
  readonly places: readonly string[];
  /** Those of the `places` that were downloaded from another path of the ring. No password may open them. */
  readonly moved?: readonly string[];
  /** The `_headers` that `.ringignore` leaves out, in folders that take part. */
  readonly ignoredHeaders?: readonly Pick<LocalFile, "path" | "name">[];
  /** The audiences of the folders, as the ring has told them. */
  readonly audiences?: readonly PathAudience[];
}

/** A path that cannot be uploaded, and why. */
export interface LocalFailure {
  readonly path: string;
  readonly error: unknown;
}

/** A file or a folder that cannot be uploaded, with its name in the ring. */
export interface NamedFailure extends LocalFailure {
  readonly name: string;
}

/** The path of the ring that gets the files. */
export interface Destination {
  /** Asks the ring for the audiences at a file or a folder. */
  findAudiences(place: string): Promise<readonly PathAudience[]>;
  /** Whether the passwords of a `_headers` with this name would let visitors in. */
  obeysPasswords(name: string): Promise<boolean>;
  /** Whether a path has no password and no share link, so that a mark would close it to all. */
  isForEverybody(place: string): Promise<boolean>;
  /** Finds out which files the ring has already, in folders or under these names. */
  findPublished(files: readonly ExcludedFile[]): Promise<readonly string[]>;
}

const publicDestination: Destination = {
  findAudiences: () => Promise.resolve([]),
  obeysPasswords: () => Promise.resolve(true),
  isForEverybody: () => Promise.resolve(false),
  findPublished: () => Promise.resolve([]),
};

/** How to search. */
export interface FindOptions extends Partial<RingAccess> {
  /** The name for a single file; if absent, files are named after their paths. */
  readonly name?: string | undefined;
  /** The beginning of the names of all files. */
  readonly prefix?: string | undefined;
  /** Whether files in a folder are named with the name of the folder, unless its path ends in a slash. */
  readonly keepsFolderNames?: boolean | undefined;
  /** Whether the files of version control are included where no visitor or guest can read them. */
  readonly hasRepositories?: boolean;
  /** Whether to include files that do not belong on the web. */
  readonly all?: boolean | undefined;
  /** The files whose content is known: a sync need not read them again. The caller saves them. */
  readonly known?: KnownHashes;
  /** By default, the ring is empty, and visitors read everything. */
  readonly destination?: Partial<Destination>;
  /** Finds out whether the links to folders are followed (`folder_links.ts`). By default, they are skipped. */
  readonly followsLinks?: () => Promise<boolean>;
  /** The most files in the folders; {@linkcode commandFilesMax} by default. */
  readonly filesMax?: number;
}

interface Search {
  readonly access: RingAccess;
  readonly destination: Destination;
  readonly hasRepositories: boolean;
  /** The audiences of the folders so far, as the ring has told them. */
  readonly audiences: PathAudience[];
  /** The paths of the ring into which the passwords of a local `_headers` let visitors. */
  readonly opened: string[];
  audienceOf: (name: string) => Audience;
  readonly all: boolean;
  readonly known: KnownHashes | undefined;
  readonly filesMax: number;
  readonly files: LocalFile[];
  readonly wrong: LocalFailure[];
  readonly failures: LocalFailure[];
  readonly unreadable: NamedFailure[];
  readonly unusable: NamedFailure[];
  readonly linked: Map<string, FollowedLink>;
  readonly skipped: string[];
  readonly excluded: ExcludedFile[];
  readonly ignoredHeaders: Pick<LocalFile, "path" | "name">[];
  /** Files and folders that are left out unless the ring has them already. */
  readonly undecided: UndecidedEntry[];
  /** The links to folders. They wait until it is known which folders take part. */
  readonly links: FoundEntry[];
  /** The normalized names of those folders. */
  readonly folders: Set<string>;
  readonly listed: ListedPaths;
  /** The memory of all contents in `files`, in bytes. */
  keptBytes: number;
}

/** A folder that is searched, or something in it. */
interface FoundPath {
  readonly path: string;
  /** The name in the ring. The name of a folder, and of a link to one, is empty or ends in a slash. */
  readonly name: string;
  /** The folder that the user has named, and its rules. */
  readonly top: { readonly path: string; readonly name: string };
  readonly selection: Selection;
  /** Present in a folder that would be left out if it were new. */
  readonly published?: Published | undefined;
  /** The innermost link through which it was found. */
  readonly link?: FollowedLink | undefined;
  /** The readers whom the folders above it let in (`owner_only.ts`). Absent for a folder whose name the ring does not get. */
  readonly above?: number;
}

/** A file or a folder within a folder. */
interface FoundEntry extends FoundPath {
  readonly entry: Deno.DirEntry;
}

/** An entry that is left out unless the ring has it already. */
interface UndecidedEntry extends FoundEntry {
  readonly reason: ExclusionReason;
}

/** The files and folders that the ring has already, and the reason to leave out all others. */
interface Published {
  readonly names: ReadonlySet<string>;
  readonly reason: ExclusionReason;
}

/**
 * Finds the files at `paths`. A file is named after the last part of its path; files in a folder are named after their
 * paths within that folder, and come in alphabetical order, except those that are only uploaded because the ring has
 * them already, and those behind links.
 *
 * Where visitors or guests can read them, files in folders that do not belong on the web are left out. A file that is
 * itself among `paths` is included, unless it is confidential: there, that needs `all`. Guests cannot read a private key
 * that their link hides.
 *
 * @throws {ArgumentError} if two files would get the same name, if `name` is given for a folder, or if there are too
 * many.
 */
export async function findLocalFiles(paths: readonly string[], options: FindOptions = {}): Promise<LocalFiles> {
  const { name, prefix = "", keepsFolderNames = false, secrets = [], secret, fingerprints, all = false } = options;
  const { known, destination, hasRepositories = false, filesMax = commandFilesMax } = options;
  const search: Search = {
    access: { secrets, secret, fingerprints },
    destination: { ...publicDestination, ...destination },
    hasRepositories,
    audiences: [],
    opened: [],
    audienceOf: () => "visitors",
    all,
    known,
    filesMax,
    files: [],
    wrong: [],
    failures: [],
    unreadable: [],
    unusable: [],
    linked: new Map(),
    skipped: [],
    excluded: [],
    ignoredHeaders: [],
    undecided: [],
    links: [],
    folders: new Set(),
    listed: new ListedPaths(),
    keptBytes: 0,
  };
  for (const path of paths) {
    try {
      const folder = keepsFolderNames ? folderNameOf(path) : "";
      await addPath({ path, name, top: prefix, prefix: prefix + folder }, search);
    } catch (cause) {
      if (cause instanceof ArgumentError || cause instanceof RingError) throw cause;
      search.wrong.push({ path, error: localFailure(cause, `put ${quotePath(path)}`) });
    }
  }
  await addPublished(search);
  await addLinks(search, { follows: search.links.length > 0 && await options.followsLinks?.() === true });
  const { places, moved } = search.listed;
  return { ...search, files: withoutDoubles(search), places: [...places], moved: [...moved] };
}

/** Adds the files behind the links to folders, or skips the links. */
async function addLinks(search: Search, { follows }: { readonly follows: boolean }): Promise<void> {
  // The targets add more links meanwhile.
  for (const [index, found] of search.links.entries()) {
    const { path, name, top } = found;
    if (follows && index >= followedLinksMax) {
      const count = `more than ${numberText(followedLinksMax)} links to folders, with those behind other links`;
      throw new ArgumentError(`Nothing was changed, as ${quotePath(top.path)} has ${count}: delete some of them`);
    }
    if (follows && isVisited(name, search)) await followLink(found, search);
    else search.skipped.push(`Skipped ${quotePath(path)}: the link does not lead to a file`);
    // Each call asks the ring, so it waits for the last of the links that are known.
    if (index === search.links.length - 1) await addPublished(search);
  }
}

/** Adds the files behind one link to a folder, or notes why that is not possible. */
async function followLink(found: FoundEntry, search: Search): Promise<void> {
  const { path, name, top, selection } = found;
  try {
    const searched = { path: top.path, prefix: top.name, selection, folders: search.folders };
    const link = resolveLink({ path, name, outer: found.link }, searched);
    if (!("problem" in link)) await addFolder({ ...found, link }, search);
    else if (!isEmptied(found)) addUnusable({ path, name, error: cannotPut(path, link.problem) }, search);
  } catch (cause) {
    addFailure(found, { cause, search });
  }
}

/** Adds the undecided files that the ring has already, and leaves out the others. */
async function addPublished(search: Search): Promise<void> {
  const { undecided, destination } = search;
  if (undecided.length === 0) return;
  const files = (await destination.findPublished(undecided)).map(toName);
  const folders = files.flatMap(foldersAbove);
  const names = new Set([...files, ...folders]);
  // Folders with packages add more entries meanwhile.
  for (const { reason, ...found } of undecided) {
    await addEntry({ ...found, published: { names, reason } }, search);
  }
  undecided.length = 0;
}

/** A file or a folder that the user has named. */
interface NamedFile {
  readonly path: string;
  /** Its name in the ring, and the parts of its names that may tell that it has passwords. */
  readonly name: string;
  readonly parts: readonly string[];
  /** The result of `readConfidential`. */
  readonly confidential?: string | undefined;
  readonly bytes?: Uint8Array | undefined;
}

/**
 * Checks a file or a folder that the user has named. One that may have passwords or a key is uploaded only where no
 * visitor or guest can read it.
 *
 * @throws {LocalError} if it is refused.
 */
export async function assertNoSecret(
  { path, name, parts, confidential, bytes = new Uint8Array() }: NamedFile,
  { access, destination }: Pick<Search, "access" | "destination">,
): Promise<void> {
  const hasName = parts.some((part) => exclusionReason(part) === "confidential");
  if (!hasName && confidential === undefined) return;
  const audience = audienceRule(await destination.findAudiences(name))(name);
  // Only the audiences of the folder show whether the link is one to this file.
  const isClosed = audience === "nobody" ||
    (audience === "guests" && linksHide({ name, bytes }, await destination.findAudiences(folderAbove(name))));
  if (isClosed && !hasRingSecret(bytes, access)) return;
  const danger = hasName ? "files with this name often contain passwords" : `it contains ${confidential}`;
  throw cannotPut(path, isClosed ? reasonText("ringSecret") : `${danger}; ${allHint}`);
}

/** Whether the links to a file with guests hide its content: those to a folder hide a small file with a private key. */
function linksHide({ name, bytes }: { name: string; bytes: Uint8Array }, audiences: readonly PathAudience[]): boolean {
  const isInFolder = audienceRule(audiences)(name) === "guests" &&
    audiences.every(({ place }) => place !== toName(name));
  return isInFolder && bytes.length <= keyBytesMax && confidentialIn(bytes, name) !== undefined;
}

/** The name that `cp -r` and rsync keep of a folder: `photos/` for `photos`, none for `photos/` and `.`. */
export function folderNameOf(path: string): string {
  return /(^|\/)\.{0,2}$/.test(path) ? "" : `${basename(path)}/`;
}

/**
 * Adds a path from the command line. The name of a file begins with `top`, those of the files in a folder with
 * `prefix`.
 */
async function addPath(
  { path, name: given, top, prefix }: { path: string; name: string | undefined; top: string; prefix: string },
  search: Search,
): Promise<void> {
  const info = Deno.statSync(path);
  const folders = resolve(path).split(sep).slice(info.isDirectory ? -1 : -2);
  const parts = [...folders, basename(given ?? "")];
  if (info.isDirectory) {
    if (given !== undefined) {
      const text = `--as works only with a file, and ${quotePath(path)} is a folder: use ` +
        "ring put FOLDER/ --to NAME/";
      throw new ArgumentError(text);
    }
    if (!search.all) await assertNoSecret({ path, name: prefix, parts }, search);
    const folder = path.replace(/(.)\/+$/, "$1");
    const selection = await Selection.read(folder, {
      ...search.access,
      prefix,
      scope: search.all ? "all" : "site",
      isClosed: (name) => search.audienceOf(name) === "nobody",
      linksHide: (name, bytes) => search.audienceOf(name) === "guests" && linksHide({ name, bytes }, search.audiences),
      hasRepositories: search.hasRepositories,
    });
    if (!search.all) search.audiences.push(...await search.destination.findAudiences(prefix));
    search.audienceOf = audienceRuleOf(search);
    await addListed({ folder, prefix }, search);
    const named = { path: folder, name: prefix };
    return await addFolder(
      { ...named, top: named, selection, ...(prefix !== top && { above: readerBits.all }) },
      search,
    );
  }
  if (!info.isFile) throw cannotPut(path, "it is neither a file nor a folder");
  if (new SecretFiles(search.access.secrets).has(info)) {
    throw cannotPut(path, "it contains credentials that give access to the ring");
  }
  const name = given ?? top + basename(path);
  const invalid = nameError(name);
  if (invalid !== undefined) {
    // The user may have typed `*`, which the shell expands to all names. So such a file is left out without an error.
    const reason = exclusionReason(name);
    if (reason === undefined) throw new LocalError(invalid);
    return void search.excluded.push({ name, reason });
  }
  const content = readConfidential(path, info.size);
  if (!search.all) await assertNoSecret({ path, name, parts, ...content }, search);
  await search.listed.add(path, name);
  search.files.push(withName({ path, name, size: info.size, isOwnerOnly: isOwnerOnly(info) }));
}

/** The audiences after the upload: the passwords of its `_headers` may open a private folder. */
function audienceRuleOf({ audiences, opened }: Search): Search["audienceOf"] {
  const inRing = audienceRule(audiences);
  return (name) => opened.some((place) => isWithin(toName(name), place)) ? "visitors" : inRing(name);
}

/** Notes it if the `_headers` of a local folder opens a private folder of the ring. */
async function noteHeaders({ folder, prefix }: { folder: string; prefix: string }, search: Search): Promise<void> {
  const [path, name] = [`${folder}/${headersName}`, prefix + headersName];
  const places = readHeaders({ path, size: ifFound(() => Deno.lstatSync(path))?.size ?? 0 })?.passwordPaths ??
    [];
  if (places.length === 0 || !await search.destination.obeysPasswords(name)) return;
  search.opened.push(...places.map((place) => toName(prefix) + place));
}

/** Adds the private lists of a folder. Their paths have no visitors, even if the ring does not know that yet. */
async function addListed({ folder, prefix }: { folder: string; prefix: string }, search: Search): Promise<void> {
  const known = new Set(search.listed.places);
  await search.listed.add(folder, prefix);
  for (const place of search.all ? [] : search.listed.places.difference(known)) {
    if (search.audienceOf(place) !== "visitors" || !await search.destination.isForEverybody(place)) continue;
    search.audiences.push({ place, audience: "nobody" });
    search.audienceOf = audienceRuleOf(search);
  }
}

/** Leaves out a file or a folder. */
function exclude(
  { name, selection, reason }: Pick<UndecidedEntry, "name" | "selection" | "reason">,
  search: Search,
): void {
  const audience = search.audienceOf(name);
  if (audience === "visitors") return void search.excluded.push({ name, reason });
  const isOwn = reason !== "ring" && selection.isForPrivate(name);
  search.excluded.push({ name, reason, audience: isOwn ? audience : "nobody" });
}

/** Adds the files in a folder and its subfolders. */
async function addFolder(
  { path: folder, name: prefix, top, selection, published, link, above }: FoundPath,
  search: Search,
): Promise<void> {
  const entries = [...Deno.readDirSync(folder)];
  const names = entries.map(({ name }) => name);
  const reason = selection.reasonForFolder(prefix, names);
  if (reason !== undefined) return exclude({ name: prefix || `${basename(folder)}/`, selection, reason }, search);
  if (published === undefined && link === undefined) search.folders.add(toName(prefix));
  if (names.includes(headersName)) await noteHeaders({ folder, prefix }, search);
  if (names.includes(privateListName)) await addListed({ folder, prefix }, search);
  const readers = above === undefined ? readerBits.all : above & readersOf(Deno.statSync(folder));
  entries.sort((a, b) => compareText(a.name, b.name));
  for (const entry of entries) {
    const path = folder === "/" ? `/${entry.name}` : `${folder}/${entry.name}`;
    // A file with rules that is a link to a folder is a broken one.
    const isFolder = entry.isDirectory || (leadsToFolder(path, entry) && !hasRules(entry.name));
    const name = `${prefix}${entry.name}${isFolder ? "/" : ""}`;
    await addEntry({ path, name, entry, top, selection, published, link, above: readers }, search);
    const { files, filesMax } = search;
    if (files.length > filesMax) throw new ArgumentError(tooManyFilesText(filesMax));
  }
}

/** Adds something in a folder, unless its name is a reason to leave it out. */
async function addEntry(found: FoundEntry, search: Search): Promise<void> {
  const { path, name, entry, selection, published, link } = found;
  // A link must not publish what `.ringignore` lists under its real name.
  const isIgnored = link !== undefined && selection.isIgnored(realNameOf(name, link));
  const reason = (isIgnored ? "ignored" : selection.reasonForName(name)) ??
    (published && !selection.isWanted(name) ? published.reason : undefined);
  if (reason === "ignored") {
    if (isHeadersFile(name)) search.ignoredHeaders.push(withName({ path, name }));
    return;
  }
  const isForNew = reason !== undefined && isForNewFiles(reason);
  if (isForNew && published === undefined) {
    search.undecided.push({ ...found, reason });
    return;
  }
  if (reason !== undefined && !(isForNew && published?.names.has(toName(name)))) {
    return exclude({ name, selection, reason }, search);
  }
  try {
    if (!name.endsWith("/")) return addFile(found, search);
    // A site that has packages needs all of their files, also after an update.
    const folder = { ...found, published: reason === "packages" ? undefined : published };
    if (entry.isSymlink) search.links.push(folder);
    else await addFolder(folder, search);
  } catch (cause) {
    addFailure(found, { cause, search });
  }
}

/** Notes why an entry has failed. Rethrows the errors that end the search. */
function addFailure(found: FoundEntry, { cause, search }: { cause: unknown; search: Search }): void {
  const { path, name, entry } = found;
  if (cause instanceof ArgumentError || cause instanceof RingError) throw cause;
  if (isEmptied(found)) return;
  const hasVanished = cause instanceof Deno.errors.NotFound && !entry.isSymlink && !name.includes("\ufffd");
  if (hasVanished) return void search.skipped.push(`Skipped ${quotePath(path)}: it was removed`);
  const error = localFailure(cause, `put ${quotePath(path)}`);
  search.failures.push({ path, error });
  // Only root may read this folder, and `--all` includes it.
  if (entry.name === "lost+found") return;
  if (isUnreadable(found, cause)) search.unreadable.push({ path, name, error });
  else if (isVisited(name, search)) search.unusable.push({ path, name, error });
}

/** Whether an entry may be a folder of which `.ringignore` lists everything. A broken link may stand for a folder. */
function isEmptied({ name, entry, selection, link }: FoundEntry): boolean {
  const folder = name.replace(/\/?$/, "/");
  const mayBeFolder = name === folder || (entry.isSymlink && !hasRules(name) && !selection.isWanted(name));
  return mayBeFolder && [folder, realNameOf(folder, link)].some((one) => selection.ignoresAllIn(one));
}

/** Notes a twin, or a link that cannot be followed. */
function addUnusable({ path, name, error }: NamedFailure, search: Search): void {
  search.failures.push({ path, error });
  if (isVisited(name, search)) search.unusable.push({ path, name, error });
}

/** Whether visitors would read a name, as far as the search knows. */
function isVisited(name: string, { audienceOf, listed }: Search): boolean {
  return audienceOf(name) === "visitors" && !listed.places.values().some((place) => isWithin(toName(name), place));
}

/** Whether an entry that has failed exists, and has a valid name. */
function isUnreadable({ name, entry }: FoundEntry, cause: unknown): boolean {
  if (nameError(name.replace(/\/$/, "")) !== undefined || name.includes("\ufffd")) return false;
  const isGone = isMissing(cause) || cause instanceof Deno.errors.FilesystemLoop;
  return !isGone || (entry.isSymlink && hasRules(name));
}

/** Whether a file says how a site is served, or which files belong to it. A site is not whole without it. */
export function hasRules(name: string): boolean {
  return [headersName, redirectsName, ignoreFileName].includes(basename(name));
}

/** Adds something in a folder that is not a folder itself. */
function addFile(found: FoundEntry, search: Search): void {
  const { path, name, entry: { isSymlink }, selection, link, above } = found;
  // For thousands of files the synchronous call takes half the time.
  const info = ifFound(() => Deno.statSync(path));
  if (info?.isFile) {
    const { reason, sha256, bytes } = examine({ path, name, selection }, { info, search });
    if (reason !== undefined) return exclude({ name, selection, reason }, search);
    const invalid = nameError(name);
    if (invalid !== undefined) throw new LocalError(invalid);
    const content = bytes && search.keptBytes < keptBytesMax ? smallContentOf(bytes, info) : undefined;
    const { size } = info;
    // Literals with all fields are the smallest objects, and there may be millions.
    const file = sha256 === undefined
      ? { path, name, size, isOwnerOnly: isOwnerOnly(info, above) }
      : { path, name, size, isOwnerOnly: isOwnerOnly(info, above), sha256 };
    search.files.push(withName(content === undefined ? file : { ...file, content }));
    if (link !== undefined) search.linked.set(name, link);
    if (content !== undefined) search.keptBytes += content.body.length + keptOverheadBytes;
    return;
  }
  if (info === undefined && !isSymlink && name.includes("\ufffd")) {
    throw cannotPut(path, notUtf8Reason);
  }
  const isBroken = isSymlink && info === undefined;
  if (isBroken && isEmptied(found)) return;
  const what = isSymlink
    ? (info === undefined ? "the link is broken" : "the link does not lead to a file")
    : (info === undefined ? "it was removed" : "it is not a file");
  search.skipped.push(`Skipped ${quotePath(path)}: ${what}`);
  if (isSymlink && hasRules(name)) search.unreadable.push({ path, name, error: cannotPut(path, what) });
  else if (isBroken && isVisited(name, search)) {
    search.unusable.push({ path, name, error: cannotPut(path, `${what}; create its target, or delete the link`) });
  }
}

/**
 * The reason to leave out a file because of its content, or else the hash of a small file, and the bytes that were
 * read.
 */
function examine(
  { path, name, selection }: Pick<FoundEntry, "path" | "name" | "selection">,
  { info, search: { known } }: { info: Deno.FileInfo; search: Search },
): { readonly reason?: ExclusionReason; readonly sha256?: string; readonly bytes?: Uint8Array | undefined } {
  const ofFile = selection.reasonForFile(info);
  if (ofFile !== undefined) return { reason: ofFile };
  const isSmall = known !== undefined && info.size <= textBytesMax;
  const remembered = isSmall ? known.hashOf(info) : undefined;
  if (remembered !== undefined) return { sha256: remembered };
  const content = readConfidential(path, info.size);
  const reason = selection.reasonForContent(name, content);
  if (reason !== undefined) return { reason };
  const { confidential, bytes } = content;
  if (!isSmall || bytes === undefined) return { bytes };
  const sha256 = hash("sha256", bytes, "hex");
  if (confidential === undefined && bytes.length === info.size) known.noteHash(info, sha256);
  return { sha256, bytes };
}

function cannotPut(path: string, reason: string): LocalError {
  return new LocalError(`Cannot put ${quotePath(path)}: ${reason}`);
}

/**
 * Removes all files that have the same name as another one: nobody knows which of them is meant. To the ring, two names
 * are the same if they differ only in how their accents are encoded (Unicode normalization).
 *
 * @throws {ArgumentError} if two files would get exactly the same name.
 */
function withoutDoubles(search: Search): readonly LocalFile[] {
  const { files } = search;
  const firsts = new Map<string, LocalFile>();
  const twins = new Set<LocalFile>();
  for (const file of files) {
    const { name } = file;
    const first = firsts.getOrInsert(name, file);
    if (first === file) continue;
    if (first.spelled === file.spelled) {
      const both = `${quotePath(first.path)} and ${quotePath(file.path)}`;
      throw new ArgumentError(`${both} would both be stored as ${quoteText(name)}`);
    }
    twins.add(first).add(file);
  }
  const reason = "the name of another file differs only in how the accents are encoded; delete or rename one of them";
  for (const { path, name } of twins) addUnusable({ path, name, error: cannotPut(path, reason) }, search);
  return files.filter((file) => !twins.has(file));
}
