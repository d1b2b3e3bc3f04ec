/**
 * The marks of a ring whose site is `/`: the permission `private` of a file, or of a folder's marker.
 *
 * 1. A mark stays with its name, also in a tombstone and through an undo. Only a request to publish ends it.
 * 2. A write gets a mark if it asks for privacy, and its path has none. A copy of a private file asks for it.
 * 3. A new folder that gets the files of a private folder is marked itself, so that later files are private, too.
 * 4. `public-read` opens one content at one name. No copy gets it, and a request to close the folder ends it.
 */
import { explain } from "../../protocol/advice.ts";
import { lineOfRecord } from "../../protocol/change_list.ts";
import { isClosing, markerLine, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { isPublished, isPublishedAlone } from "../../protocol/internal_files/privacy.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { folderAbove, foldersAbove, isHeadersFile, quoteText, topOf } from "../../protocol/records/name.ts";
import type { ListedFile, Readers } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { Turns } from "../../runtime/turn.ts";
import type { Files, Refused, Source } from "../backend.ts";
import { currentRequester } from "../client_changes.ts";
import { isInRing } from "../client_file.ts";
import { walk } from "../walk.ts";
import { readersAt } from "./guards.ts";
import { type Permission, type Permissions, withPermission } from "./permission.ts";
import { aclOf, deletedFoldersOf, markerOf, stillHolding } from "./private_folders.ts";
import { isCovered, rulesAfter } from "./readers.ts";
import type { SiteRules } from "./site_rules.ts";
import type { Write, Writes } from "./write_intent.ts";

/** The writes of a change, and the state before it. */
interface MarkedChange {
  readonly writes: Writes;
  /** Looks up the records that the writes replace. */
  readonly newest: Files["look"];
  readonly rules: SiteRules;
  /** Whether it is one write, and no list. Such a write marks no other name. */
  readonly isSingle: boolean;
}

const marked: Permission = { acl: "private" };
const unmarked: Permission = {};

/** The permission of the next marker of a private folder. Only with `was` does a tombstone close (`isClosing`). */
const stillMarked: Permission = { acl: "private", was: { private: 0 } };

/** The readers of a file that no password opens. */
const nobody: Readers = { users: [], place: "", isPrivate: true };

/**
 * The permissions of a change, and the markers that it needs.
 *
 * @throws {UnlistedError}
 */
export async function planMarks(backend: Files, change: MarkedChange): Promise<Permissions | Refused> {
  const { writes, isSingle } = change;
  const folders = await planFolders(backend, change);
  const markers = [...folders].map(([folder, permission]) => withPermission(markerLine(folder, "private"), permission));
  const headers = writes().map(({ line }) => line).filter(({ name }) =>
    isHeadersFile(name) && hasRecords(backend, name)
  ).toArray();
  const after = markers.length + headers.length === 0
    ? change.rules
    : await rulesAfter(backend, [...markers, ...headers]);
  const [byIndex, added]: [(Permission | undefined)[], Map<string, ListedFile>] = [[], new Map()];
  const [madePrivate, closed]: [string[], string[]] = [[], []];
  const closedSince = new Set<string>();
  for (const marker of markers) added.set(marker.name, marker);
  const turns = new Turns();
  for (const write of writes()) {
    if (turns.isOver) await turns.share();
    const { line, line: { name }, here, intent, sources } = write;
    const place = placeOf(name);
    if (place?.endsWith("/")) {
      added.delete(name);
      byIndex.push(
        folders.get(place) ?? { acl: line.sha256 && aclOf(line) === "public-read" ? "public-read" : undefined },
      );
    } else if (place === undefined && !isSingle) byIndex.push(undefined);
    else {
      const permission = await permissionOfFile(backend, { write, before: change.rules, after });
      byIndex.push(permission);
      const folder = findClosedSince(backend, { write, rules: change.rules });
      if (folder !== undefined) closedSince.add(folder);
      const hasLostException = intent.type === "restore" && aclOf(line) === "public-read" &&
        permission.acl === undefined;
      if (hasLostException && change.rules.folders.findHere(folderAbove(name)) !== undefined) madePrivate.push(name);
      if (permission.acl !== "private" || intent.type === "delete" || place === undefined) continue;
      const isAsked = aclOf(line) === "private" && intent.type !== "copy";
      if (!isAsked && !hasRecords(backend, name)) return refuseInBucket(name);
      const isReplaced = here !== undefined && !here.deleted && intent.type === "upload" && sources.length === 0;
      if (!isAsked && !(isReplaced && isMarked(here))) madePrivate.push(name);
      if (intent.type === "setAccess" && intent.keepsContent && aclOf(here) !== "private") closed.push(name);
    }
  }
  const closing = writes().filter(({ line }) => placeOf(line.name)?.endsWith("/") && aclOf(line) === "private")
    .toArray();
  const requested = closing.filter(isRequest).map(({ line }) => line);
  const ended = isSingle ? [] : await endExceptions(backend, { markers: requested, writes });
  // The restore of a backup expects its private folders, too.
  const expected = closing.filter((write) => isRequest(write) || write.sources.length === 0).map(({ line }) =>
    line.name
  );
  const unasked = new Set(markers.map(({ name }) => name)).difference(new Set(expected));
  const newFolders = [...unasked].filter((name) => !isLiveMark(change.newest(name))).flatMap((name) =>
    placeOf(name) ?? []
  );
  return {
    byIndex,
    added: [...added.values(), ...ended],
    madePrivate: [...new Set([...newFolders, ...closedSince, ...madePrivate])],
    closed,
  };
}

/** The private folders whose markers the change writes, or has to add. */
async function planFolders(backend: Files, change: MarkedChange): Promise<ReadonlyMap<string, Permission>> {
  const { writes, newest, rules, isSingle } = change;
  const [folders, listed, parents] = [new Map<string, Permission>(), new Map<string, ListedFile>(), new Set<string>()];
  const turns = new Turns();
  for (const write of writes()) {
    if (turns.isOver) await turns.share();
    const { line } = write;
    const place = placeOf(line.name);
    if (place !== undefined && line.sha256 !== undefined) parents.add(folderAbove(place));
    if (!place?.endsWith("/")) continue;
    listed.set(place, line);
    if (!isRequest(write) && await staysPrivate(backend, write.here)) folders.set(place, stillMarked);
    else if (line.sha256 !== undefined && aclOf(line) === "private") folders.set(place, marked);
  }
  // A deleted private folder gets its marker again with its first file, as a backup has no tombstones.
  for (const folder of new Set([...parents].flatMap(foldersAbove))) {
    const marker = newest(markerNameOf(folder));
    if (!listed.has(folder) && marker?.deleted && await staysPrivate(backend, marker)) folders.set(folder, stillMarked);
  }
  const areNew = new Map<string, boolean>();
  for (const { line: { name }, sources: [source] } of isSingle ? [] : writes()) {
    if (source === undefined || placeOf(name) !== name || !hasRecords(backend, name)) continue;
    if (turns.isOver) await turns.share();
    const from = await rules.folders.find(folderAbove(source.name));
    if (typeof from !== "string" || await rules.folders.find(folderAbove(name)) !== undefined) continue;
    for (const folder of foldersAbove(name)) {
      if (folders.has(folder)) break;
      // The names below both folders have to be the same.
      if (!source.name.slice(from.length - 1).endsWith(name.slice(folder.length - 1))) continue;
      // WebDAV lists a plain marker for the destination.
      const line = listed.get(folder);
      const isPlain = line === undefined || (line.sha256 !== undefined && aclOf(line) === undefined);
      if (!areNew.has(folder)) areNew.set(folder, isPlain && await isNew(backend, folder));
      if (!areNew.get(folder)) continue;
      folders.set(folder, marked);
      break;
    }
  }
  return folders;
}

/** Whether a write is a request for the permission of a folder. Copies, backups and undos name what they replace. */
function isRequest({ line }: Write): boolean {
  return placeOf(line.name)?.endsWith("/") === true && line.sha256 !== undefined && line.replaces === undefined &&
    aclOf(line) !== undefined && factOf(line, "aclFrom") === undefined && factOf(line, "was") === undefined;
}

/** Whether the folder of a marker stays private. A deleted one may hold public files, unless its marker closes it. */
async function staysPrivate(backend: Files, marker: FileRecord | undefined): Promise<boolean> {
  if (marker === undefined || aclOf(marker) !== "private") return false;
  return isClosing(marker) || await isEmpty(backend, placeOf(marker.name) ?? "");
}

async function isNew(backend: Files, folder: string): Promise<boolean> {
  const marker = markerOf(backend, folder);
  return (marker === undefined || marker.deleted === true) && await isEmpty(backend, folder);
}

async function isEmpty(backend: Files, folder: string): Promise<boolean> {
  return (await backend.list({ prefix: folder, limit: 1 }))?.length === 0;
}

/** The permission of a file, or of a part of a multipart upload. */
async function permissionOfFile(
  backend: Files,
  { write, before, after }: { write: Write; before: SiteRules; after: SiteRules },
): Promise<Permission> {
  const { line, here, intent, sources } = write;
  if (intent.type === "setAccess") {
    if (intent.acl === "private") return marked;
    const staysPrivate = intent.keepsContent ? factOf(line, "staysPrivate") : isMarked(here) || undefined;
    return { acl: "public-read", staysPrivate };
  }
  if (keepsException(backend, write)) return { acl: "public-read", staysPrivate: factOf(line, "staysPrivate") };
  if (isMarked(here)) return marked;
  if (intent.type === "delete") return unmarked;
  if (intent.type !== "copy" && aclOf(line) === "private") return marked;
  const limits = [line.readers?.isPrivate ? stillHolding(backend, line.readers) : undefined];
  const { stamp } = sources.length === 0 ? factOf(line, "restores") ?? {} : {};
  if (stamp !== undefined && endedInPrivate(backend, { name: line.name, stamp })) limits.push(nobody);
  for (const source of sources) {
    // The mark of a file moves with it, also into a private folder, which may be published later.
    const record = source.more === undefined ? backend.look(source.name) : source;
    if (placeOf(source.name) !== undefined && aclOf(record) === "private") return marked;
    limits.push(await privateReadersOf(backend, { source, rules: before }));
    if (await isPublishing(backend, { source, name: line.name, rules: before })) limits.push(nobody);
  }
  const asked = limits.filter((readers) => readers?.isPrivate);
  if (asked.length === 0) return unmarked;
  const guard = placeOf(line.name) === undefined ? undefined : await after.guardOf(line.name);
  return asked.every((readers) => readers && isCovered(readers, guard)) ? unmarked : marked;
}

/** The folder of a restored version, if that has become private after the version was written. */
function findClosedSince(
  backend: Files,
  { write: { line }, rules }: { write: Write; rules: SiteRules },
): string | undefined {
  const { stamp } = factOf(line, "restores") ?? {};
  const folder = stamp === undefined ? undefined : rules.folders.findHere(folderAbove(line.name));
  const marker = folder === undefined ? undefined : markerOf(backend, folder);
  return stamp !== undefined && marker !== undefined && !marker.deleted && marker.stamp > stamp ? folder : undefined;
}

/** Whether the next content of a name is private. */
function isMarked(record: FileRecord | undefined): boolean {
  return aclOf(record) === "private" || factOf(record ?? {}, "staysPrivate") === true;
}

function isLiveMark(marker: FileRecord | undefined): boolean {
  return isClosing(marker) && !marker?.deleted;
}

/** The readers of a source that is marked, or is in a private folder. */
async function privateReadersOf(
  backend: Files,
  { source: { name, stamp }, rules }: { source: Source; rules: SiteRules },
): Promise<Readers | undefined> {
  const guard = await rules.guardOf(name);
  if (guard !== undefined && (guard.closed !== undefined || "detail" in guard.protection)) {
    return { ...readersAt(guard), isPrivate: true };
  }
  if (stamp === undefined || stamp === backend.look(name)?.stamp) return undefined;
  // An exception opens only the current content.
  const isInPrivate = await rules.folders.find(folderAbove(name)) !== undefined;
  return isInPrivate || endedInPrivate(backend, { name, stamp }) ? nobody : undefined;
}

/** Whether a version was in a private folder that was deleted with a marker that does not close it. */
function endedInPrivate(backend: Files, { name, stamp }: { name: string; stamp: Stamp }): boolean {
  const end = findEnd(backend, { name, stamp });
  if (end === undefined) return false;
  return factOf(end, "was")?.private !== undefined || deletedFoldersOf(backend, name).some((folder) => {
    const marker = markerOf(backend, folder);
    return marker !== undefined && !isClosing(marker) && end.stamp <= marker.stamp;
  });
}

/** The record that has replaced or deleted a version. */
function findEnd(backend: Files, { name, stamp }: { name: string; stamp: Stamp }): FileRecord | undefined {
  return backend.past.versions(name).findLast((record) => record.stamp > stamp);
}

/** Whether a copy leaves the unpublished part of a private ring. */
async function isPublishing(
  backend: Files,
  { source, name, rules }: { source: Source; name: string; rules: SiteRules },
): Promise<boolean> {
  const privacy = backend.privacy.now;
  // A part of a multipart upload is in no folder yet.
  const mayBeRead = placeOf(name) === undefined ? Boolean(privacy.published?.length) : isPublished(privacy, name);
  if (!mayBeRead || placeOf(source.name) !== source.name || isPublished(privacy, source.name)) return false;
  return !isPublishedAlone(privacy, source.name) || !await rules.folders.isException(source.name);
}

/** Whether an undo or a backup brings `public-read` back: nobody has closed the file, or a folder above it, since. */
function keepsException(backend: Files, { line, here, intent, sources }: Write): boolean {
  if (intent.type !== "restore" || aclOf(line) !== "public-read" || sources.length > 0) return false;
  if (line.sha256 === here?.sha256) return aclOf(here) === "public-read";
  // The line of a backup names no version: the last one with its content decides.
  const last = backend.past.versions(line.name).find(({ sha256 }) => sha256 === line.sha256);
  if (last !== undefined && aclOf(last) !== "public-read") return false;
  const end = last && findEnd(backend, last);
  // An exception that has lapsed leaves the mark that it was made over.
  const hasLapsed = factOf(line, "staysPrivate") && end !== undefined && end.stamp === here?.stamp;
  if (!backend.server.isCurrent || (isMarked(here) && !hasLapsed)) return false;
  const { command } = currentRequester() ?? {};
  return foldersAbove(line.name).flatMap((folder) => markerOf(backend, folder) ?? []).filter(isClosing).every((
    marker,
  ) =>
    end === undefined
      ? command !== undefined && factOf(marker, "command") === command && factOf(marker, "was") === undefined
      : marker.stamp < end.stamp || (marker.stamp === end.stamp && factOf(marker, "was") !== undefined)
  );
}

/** The lines that end `public-read` in the folders of these markers. */
async function endExceptions(
  backend: Files,
  { markers, writes }: { markers: readonly ListedFile[]; writes: Writes },
): Promise<readonly ListedFile[]> {
  if (markers.length === 0) return [];
  const [names, lines] = [new Set(writes().map(({ line }) => line.name)), new Map<string, ListedFile>()];
  for (const prefix of markers.flatMap(({ name }) => placeOf(name) ?? [])) {
    for await (const record of hasRecords(backend, prefix) ? walk(backend, { prefix }) : []) {
      if (!isInRing(record) || aclOf(record) !== "public-read" || names.has(record.name)) continue;
      const line = { ...lineOfRecord(record), replaces: record.stamp };
      lines.set(record.name, withPermission(line, isMarked(record) ? marked : unmarked));
    }
  }
  return [...lines.values()];
}

function hasRecords(backend: Files, name: string): boolean {
  return backend.folderOf(name).hasRecords;
}

/** A file in a bucket has no record, and so no mark. */
function refuseInBucket(name: string): Refused {
  const error = `More people could read ${quoteText(name)} than may read its original. ` +
    "A file in a bucket cannot be private by itself";
  return { status: 409, ...explain(error, { code: "publicBucket", args: { folder: topOf(name) } }) };
}
