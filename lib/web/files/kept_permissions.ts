/**
 * Kept permissions: what is private stays private, whatever happens to its files, until somebody opens it on purpose.
 *
 * Every write of every client passes here once, whichever way it comes (`lib/server/backend.ts` for one file,
 * `lib/server/site_changes.ts` for many):
 *
 * 1. A private file or folder stays private when it is replaced, and its tombstone keeps the permission.
 * 2. If the first file comes to a folder that was private when it was deleted, it gets its marker again.
 * 3. A copy becomes private if somebody could read it who could not read its source. Files that are moved or restored
 *    count as copies. If a whole folder comes to a new place, its new marker gets the permission, otherwise each file.
 * 4. Such a copy loses this permission when it is moved or copied to a place where nobody can read it who could not read
 *    its first source. So people with a password can read the files that come back to their folder.
 *
 * A write that names a permission itself, such as a PUT over S3 with `x-amz-acl`, is left as it is. So to set a
 * permission, write the marker of the folder with {@linkcode moreOfFolder}, or the file with `acl` in its `more`.
 */
import type { NameOptions } from "../../files/backend.ts";
import type { FileChange, Refused } from "../../files/change.ts";
import { folderOf } from "../../files/folder.ts";
import { listedFilesMax, recordOfListed } from "../../protocol/change_list.ts";
import { foldersOf, markerFolder, quoteText } from "../../protocol/name.ts";
import { placeOf, subjectOf } from "../../protocol/own_files.ts";
import { changedNamesMax, emptySha256, type FileRecord } from "../../ring/file_record.ts";
import type { ListedFile } from "../../ring/request.ts";
import { stampLast } from "../../ring/stamp.ts";
import type { FileRequest } from "../../ring/step.ts";
import { PendingRecords } from "../../storage/pending_records.ts";
import { forEachInTurns, Turns } from "../../turn.ts";
import type { Backend } from "../backend.ts";
import { previewedFiles } from "./previewed_files.ts";
import {
  aclOf,
  aclSourceOf,
  deletedFoldersOf,
  isKnown,
  isUndo,
  keptAclOf,
  moreOfFolder,
  withAcl,
  withAclOf,
} from "./private_folders.ts";
import { type Guard, secretOnly, SiteRules } from "./site_rules.ts";

/** A folder with more files than this is not searched to find out whether a change replaces all of them. */
const searchedMax = 1000;

type Write = Extract<FileRequest, { type: "PUT" | "DELETE" }>;

/** A write with the permission that it needs, and the files and folders that this makes private. */
export interface KeptWrite {
  readonly ask: FileRequest;
  readonly madePrivate: readonly string[];
}

/** The same for a change of many files. */
export interface KeptChange {
  readonly files: readonly ListedFile[];
  readonly madePrivate: readonly string[];
}

/** A file in a list whose source not everybody may read. */
interface Copy {
  /** Its place in the list. */
  readonly index: number;
  readonly name: string;
  readonly source: Source;
  readonly guard: Guard;
}

/** Adds to writes what keeps private things private. */
export class KeptPermissions {
  readonly #backend: Backend;
  readonly #rules: SiteRules;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#rules = new SiteRules(backend);
  }

  /**
   * The write of one file, with the permission that it needs; or why it is refused. `sources` are the versions whose
   * content it copies.
   */
  async ofWrite(ask: FileRequest, sources: readonly Source[] = []): Promise<KeptWrite | Refused> {
    const { item, type } = ask;
    const place = placeOf(item);
    const isPart = subjectOf(item).type === "upload";
    const hasPermission = place !== undefined || isPart;
    if (!hasPermission || type === "GET" || type === "CHANGE") return { ask, madePrivate: [] };
    const deleted = type === "PUT" && !isPart ? await this.#emptiedOf(place ?? "") : [];
    for (const folder of deleted) {
      const refusal = await this.#mark(folder);
      if (refusal !== undefined) return refusal;
    }
    const madePrivate = deleted.map((folder) => `${folder}/`);
    const isFile = place === item;
    const isRestored = isFile &&
      (isUndo() || sources.some((source) => this.#isPast(source, item)));
    if (isRestored && type === "DELETE") return { ask, madePrivate };
    const restored = isRestored && ask.type === "PUT"
      ? this.#findVersion(item, ask.sha256)
      : undefined;
    const isCopy = !isRestored && isFile && sources.length > 0 &&
      sources.every((source) => this.#isNewest(source));
    const permitted = isRestored
      ? restored?.version
      : isGiven(ask, isCopy)
      ? ask
      : await this.#keptOf(ask);
    if (aclOf(permitted) !== undefined || !(isFile || isPart)) {
      return { ask: withAclOf(ask, permitted), madePrivate };
    }
    const copies = isRestored
      ? [restored?.version].filter((version) => version !== undefined)
      : sources;
    for (const copied of copies) {
      const { source, guard } = await this.#protectedSource(copied, restored);
      if (guard === undefined || (!isPart && await isCovered(guard, item, this.#rules))) continue;
      if (folderOf(this.#backend, item).hasRecords) {
        const hidden = withAcl(ask, "private", isPart ? undefined : source.name);
        return { ask: hidden, madePrivate: [...madePrivate, item] };
      }
      const error = `Everybody could read ${quoteText(item)}, but not ${quoteText(source.name)}: ` +
        "first make the folder private, with the URL of this server: " +
        `aws --endpoint-url URL s3api put-bucket-acl --bucket ${
          item.slice(0, item.indexOf("/"))
        } --acl private`;
      return { status: 409, error };
    }
    return { ask: withAcl(ask, undefined), madePrivate };
  }

  /** The private folders that a new file or folder is in, and that were deleted and are still empty. */
  async #emptiedOf(place: string): Promise<readonly string[]> {
    const emptied: string[] = [];
    for (const folder of deletedFoldersOf(this.#backend, place)) {
      if (await this.#isEmpty(`${folder}/`)) emptied.push(folder);
    }
    return emptied;
  }

  async #isEmpty(folder: string): Promise<boolean> {
    return (await this.#backend.list({ prefix: folder, limit: 1 }))?.length === 0;
  }

  /** The record here, if its permission is kept. A deleted folder keeps it while it is empty. */
  async #keptHere(name: string): Promise<Permitted | undefined> {
    const record = this.#backend.look(name);
    if (keptAclOf(record) === undefined) return undefined;
    const place = placeOf(name);
    if (record?.deleted !== true || !place?.endsWith("/")) return record;
    return await this.#isEmpty(place) ? record : undefined;
  }

  /** The folder that a private folder was copied from, if the ring has made it private itself. It may be deleted. */
  #sourceOfFolder(folder: string): string | undefined {
    return aclSourceOf(this.#backend.look(markerFolder + folder));
  }

  /** Makes a folder private. Returns why that is not possible, if it is not. */
  async #mark(folder: string): Promise<Refused | undefined> {
    const { name: item, ...marker } = markerOf(folder, this.#sourceOfFolder(folder));
    const ask = { type: "PUT", item, ...marker, body: new Uint8Array(0) } as const;
    const { answer: { status, error } } = await this.#backend.request(ask);
    return status < 300 ? undefined : { status, ...(error && { error }) };
  }

  /** The list of a change, with the permissions that its files need, and with the markers of new private folders. */
  async ofChange(files: readonly FileChange[]): Promise<KeptChange | Refused> {
    const lines: ListedFile[] = [];
    const copies: Copy[] = [];
    const deleted = new Set<string>();
    /** The markers of copied folders that may lose the permission which the ring has given them, by their places. */
    const opened = new Map<number, FileChange>();
    /** The folders that were searched for deleted ones above them. */
    const parents = new Set<string>();
    const turns = new Turns();
    for (const [index, file] of files.entries()) {
      await turns.share();
      const { name, sha256 } = file;
      const place = placeOf(name);
      if (place === undefined) {
        lines.push(file);
        continue;
      }
      const isMarker = place !== name;
      const isVersion = !isMarker && isUndo();
      const restored = isVersion ? this.#findVersion(name, sha256) : undefined;
      const copied = isVersion
        ? restored?.version
        : file.source ?? this.#movedTo(file, files[index + 1]);
      const isCopy = sha256 !== undefined && copied !== undefined && this.#isNewest(copied);
      const permitted = isVersion
        ? copied
        : isGiven(file, isCopy)
        ? file
        : await this.#keptHere(name);
      lines.push(withAclOf(file, permitted));
      if (sha256 === undefined) continue;
      if (isMarker && permitted !== file && aclOf(file) !== undefined) opened.set(index, file);
      const parent = name.slice(0, name.lastIndexOf("/") + 1);
      if (!parents.has(parent)) {
        for (const folder of await this.#emptiedOf(place)) deleted.add(folder);
        parents.add(parent);
      }
      if (isMarker || aclOf(permitted) !== undefined || copied === undefined) continue;
      const { source, guard } = await this.#protectedSource(copied, restored);
      if (guard !== undefined) copies.push({ index, name, source, guard });
    }
    await this.#closeAgain(opened, { copies, lines });
    const places = new Map<string, number>();
    if (deleted.size + copies.length > 0) {
      await forEachInTurns(lines.entries(), ([index, { name }]) => places.set(name, index));
    }
    const list: MarkedList = { lines, places, madePrivate: [] };
    for (const folder of deleted) markPrivate(folder, list, this.#sourceOfFolder(folder));
    if (copies.length > 0) await this.#hideCopies(copies, list);
    if (lines.length > listedFilesMax) {
      // There is no room for the new markers in the list, so they come first.
      for (const folder of list.madePrivate.filter((name) => name.endsWith("/"))) {
        const refusal = await this.#mark(folder.slice(0, -1));
        if (refusal !== undefined) return refusal;
      }
      lines.length = files.length;
    }
    return { files: lines, madePrivate: list.madePrivate.slice(0, changedNamesMax) };
  }

  /** The places that make these files private, as the answer to a LIST has them. */
  async placesOf(files: readonly FileRecord[], prefix: string): Promise<ReadonlySet<string>> {
    const outside = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    const places = new Set<string>();
    const turns = new Turns();
    for (const { name } of files) {
      await turns.share();
      const guard = await this.#rules.guardOf(name, { outside });
      if (guard === undefined) continue;
      places.add(guard.place.length < outside.length ? outside : guard.place);
    }
    return places;
  }

  /** Gives copied folders their permission back, unless all their files are protected without it. */
  async #closeAgain(
    opened: ReadonlyMap<number, FileChange>,
    { copies, lines }: { readonly copies: readonly Copy[]; readonly lines: ListedFile[] },
  ): Promise<void> {
    if (opened.size === 0) return;
    const foldersIn = (some: readonly Copy[]) =>
      new Set(some.flatMap(({ name }) => foldersOf(name)));
    const [all, open] = [foldersIn(copies), foldersIn(await this.#findOpen(copies, lines))];
    for (const [index, marker] of opened) {
      const folder = marker.name.slice(markerFolder.length);
      if (!all.has(folder) || open.has(folder)) lines[index] = marker;
    }
  }

  /** Makes those copies private that somebody could read who could not read their sources. */
  async #hideCopies(copies: readonly Copy[], list: MarkedList): Promise<void> {
    const { lines } = list;
    const open = await this.#findOpen(copies, lines);
    const areNew = new Map<string, boolean>();
    const names = new Set(open.length === 0 ? [] : lines.map(({ name }) => name));
    for (const copy of open) {
      for (const folder of newFoldersOf(copy)) {
        const isNew = areNew.get(folder) ?? await this.#isNew(folder, names);
        if (isNew && !areNew.has(folder)) {
          markPrivate(folder.slice(0, -1), list, sourceOfFolder(folder, copy));
        }
        areNew.set(folder, isNew);
        if (isNew) break;
      }
    }
    for (const { index, source } of await this.#findOpen(open, lines)) {
      const line = lines[index];
      if (line === undefined) continue;
      lines[index] = withAcl(line, "private", source.name);
      list.madePrivate.push(line.name);
    }
  }

  /** The copies that will be less protected than their sources after a change. */
  async #findOpen(
    copies: readonly Copy[],
    lines: readonly ListedFile[],
  ): Promise<readonly Copy[]> {
    if (copies.length === 0) return [];
    const records = await PendingRecords.from(
      lines.values().map((file) => recordOfListed(file, { stamp: stampLast })),
    );
    const rules = new SiteRules(previewedFiles(this.#backend, records));
    const open: Copy[] = [];
    const turns = new Turns();
    for (const copy of copies) {
      await turns.share();
      if (!await isCovered(copy.guard, copy.name, rules)) open.push(copy);
    }
    return open;
  }

  /** Whether a folder will have only files of a change with these names, and no marker from before. */
  async #isNew(folder: string, names: ReadonlySet<string>): Promise<boolean> {
    const marker = markerFolder + folder.slice(0, -1);
    const existing = this.#backend.look(marker);
    if (existing !== undefined && existing.deleted !== true && !names.has(marker)) return false;
    const files = await this.#backend.list({ prefix: folder, limit: searchedMax });
    return files !== undefined && files.length < searchedMax &&
      files.every(({ name }) => names.has(name));
  }

  /** The file that a client moves: the next line of its list deletes it. */
  #movedTo({ sha256 }: ListedFile, next: ListedFile | undefined): FileRecord | undefined {
    const record = next?.moved === true ? this.#backend.look(next.name) : undefined;
    return record?.sha256 === sha256 ? record : undefined;
  }

  /** The record whose permission a file or a marker keeps when it is replaced or deleted. */
  async #keptOf({ item, type }: Write): Promise<Permitted | undefined> {
    if (isKnown(this.#backend, item, this.#backend.look(item))) return await this.#keptHere(item);
    const listed = await this.#backend.list({ prefix: item, limit: 1 });
    if (listed !== undefined) {
      const record = listed.find(({ name }) => name === item);
      return keptAclOf(record) && record;
    }
    // Nobody can tell.
    const isFolder = type === "DELETE" && placeOf(item)?.endsWith("/");
    return isFolder ? { more: moreOfFolder({ isPrivate: true }) } : undefined;
  }

  /** Whether this server knows that a source is the newest version of its file. */
  #isNewest({ name, stamp }: Source): boolean {
    return this.#backend.isCurrent &&
      (stamp === undefined || this.#backend.look(name)?.stamp === stamp);
  }

  /** Whether a source is an older version of the file itself. */
  #isPast({ name, stamp }: Source, item: string): boolean {
    return name === item && stamp !== undefined && this.#backend.look(name)?.stamp !== stamp;
  }

  /**
   * Finds the last version that a file had with this content. If it is restored, its permission counts, as it may have
   * been closed after it was written. `end` is the record that has replaced or deleted it.
   */
  #findVersion(name: string, sha256: string | undefined): FoundVersion {
    const versions = sha256 === undefined ? [] : this.#backend.past.versions(name);
    const index = versions.findIndex((version) => version.sha256 === sha256);
    return { version: versions[index], end: versions[index - 1] };
  }

  /**
   * Finds the source whose protection a copy needs. If the ring has made the source private itself, that is the file
   * which it was copied from, as it was protected then; or the source, if no older version shows that. A `restored`
   * version needs the protection that it had.
   */
  async #protectedSource(source: Source, restored?: FoundVersion): Promise<Protected> {
    if (restored) {
      return { source, guard: await this.#guardUntil(source.name.normalize(), restored.end) };
    }
    const guard = await this.#guardOf(source);
    const record = this.#backend.look(source.name);
    const isPrivate = guard?.protection === secretOnly;
    if (!isPrivate || record === undefined || !this.#isNewest(source)) return { source, guard };
    const { place } = guard;
    const from = place.endsWith("/")
      ? this.#sourceOfFolder(place.slice(0, -1))
      : aclSourceOf(this.#backend.look(place));
    if (from === undefined) return { source, guard };
    const name = from + source.name.slice(place.length);
    const { version: first, end } = this.#findVersion(name, record.sha256);
    if (first === undefined || aclOf(first) !== undefined) return { source, guard };
    // Passwords count that were there when the file was moved, also if the same command has set them.
    const firstGuard = await this.#guardUntil(name, end && { ...end, more: "{}" });
    return firstGuard === undefined ? { source, guard } : { source: first, guard: firstGuard };
  }

  /** Finds the protection of a version of a file. An older version had it until it was replaced or deleted. */
  #guardOf({ name, stamp }: Source): Guard | undefined | Promise<Guard | undefined> {
    const isNewest = stamp === undefined || this.#backend.look(name)?.stamp === stamp;
    const versions = isNewest ? [] : this.#backend.past.versions(name);
    const index = versions.findIndex((version) => version.stamp === stamp);
    return this.#guardUntil(name, versions[index - 1]);
  }

  /** The protection of a file until the record `end` has replaced or deleted it; now, if that is absent. */
  #guardUntil(
    name: string,
    end: FileRecord | undefined,
  ): Guard | undefined | Promise<Guard | undefined> {
    return end === undefined || !this.#backend.isCurrent
      ? this.#rules.guardOf(name)
      : this.#rules.guardBefore(name, end);
  }
}

/** A file that is copied, or one of its versions. */
type Source = NonNullable<NameOptions["sources"]>[number];

/** A version of a file, if this server has it. */
interface FoundVersion {
  readonly version: FileRecord | undefined;
  readonly end: FileRecord | undefined;
}

/** A source, and what protects it. */
interface Protected {
  readonly source: Source;
  readonly guard: Guard | undefined;
}

/** A record or a write that has a permission. */
type Permitted = Pick<FileRecord, "more">;

/** The list of a change, and the place of each file in it. */
interface MarkedList {
  readonly lines: ListedFile[];
  readonly places: Map<string, number>;
  /** The files, and the folders with a slash at their ends, that were made private. */
  readonly madePrivate: string[];
}

/** Whether a write has a permission that counts. A copy may have one that the ring has given to its source. */
function isGiven(write: Permitted, isCopy: boolean): boolean {
  return aclOf(write) !== undefined && !(isCopy && aclSourceOf(write) !== undefined);
}

/** Whether nobody can read a copy who could not read its source. */
async function isCovered({ protection }: Guard, copy: string, rules: SiteRules): Promise<boolean> {
  const found = await rules.protectionOf(copy);
  if (found === undefined || "detail" in found) return false;
  return found.users.every((user) => !("detail" in protection) && protection.users.includes(user));
}

/**
 * The folders that correspond to a protected folder, or one in it, after a copy: `archive/` and `archive/2026/`, if
 * `payroll/2026/a.txt` becomes `archive/2026/a.txt`, and `payroll/` is protected.
 */
function newFoldersOf({ source, name, guard: { place } }: Copy): readonly string[] {
  const [from, to] = [source.name.split("/"), name.split("/")];
  const folders: string[] = [];
  for (let end = 1; end < to.length && from.at(-end) === to.at(-end); end++) {
    const folder = `${from.slice(0, -end).join("/")}/`;
    if (folder === "/" || !folder.startsWith(place)) break;
    folders.unshift(`${to.slice(0, -end).join("/")}/`);
  }
  return folders;
}

/** The folder that corresponds to a folder with a copy; `undefined` if the names in them differ. */
function sourceOfFolder(folder: string, { source, name }: Copy): string | undefined {
  const path = name.slice(folder.length);
  return source.name.endsWith(`/${path}`) ? source.name.slice(0, -path.length) : undefined;
}

function markPrivate(
  folder: string,
  { lines, places, madePrivate }: MarkedList,
  from: string | undefined,
): void {
  madePrivate.push(`${folder}/`);
  const marker = markerOf(folder, from);
  const index = places.get(marker.name) ?? lines.length;
  const line = lines[index];
  // A file in the folder is put, so its marker is not deleted.
  lines[index] = line?.sha256 === undefined ? marker : withAcl(line, "private", from);
  places.set(marker.name, index);
}

/** The marker of a private folder. `from` is the folder that it is a copy of, if the ring makes it private itself. */
function markerOf(folder: string, from: string | undefined) {
  const marker = { sha256: emptySha256, size: 0, contentType: "" };
  return withAcl({ name: markerFolder + folder, ...marker, more: "{}" }, "private", from);
}
