/**
 * The trash: the deleted files that can come back.
 *
 * Nothing is stored for it. It has each deleted file (`lib/storage/versions/named_files.ts`) whose last content this
 * server has. A restore brings back the last one of a free name; the **others** can be downloaded. A list reads only the
 * versions in its folder.
 *
 * It also has the markers of the folders that were empty when they were deleted. Other folders come back with their
 * content.
 */
import { isMarker, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../protocol/internal_files/names.ts";
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isRuleName } from "../../protocol/records/guest_files.ts";
import { movedTo } from "../../protocol/records/move.ts";
import {
  folderAbove,
  foldersAbove,
  foldersOf,
  isFolderName,
  isInternalFile,
  toName,
} from "../../protocol/records/name.ts";
import { isOneCommand, originOf } from "../../protocol/records/origin.ts";
import { depthOf } from "../../protocol/records/removal.ts";
import { databaseOf, isLog, logsOf } from "../../file_kinds/sqlite_files.ts";
import type { DeletedAnswer, DeletedFile, DeletedRequest, PlannedStep, TrashQuery } from "../../protocol/requests.ts";
import { exists, type FileRecord, internalFolder, pageOf, pageRecordsMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { Turns } from "../../runtime/turn.ts";
import { compareName } from "../../storage/store_rules.ts";
import { type NamedFile, splitIntoFiles } from "../../storage/versions/named_files.ts";
import { isFolder, nameForms, searchedForms } from "../file_request.ts";
import { positionOf } from "../trash_order.ts";
import { isDatabase } from "../versions/past_databases.ts";
import { hasFollowed, readInside } from "../versions/past_folders.ts";
import { hasReplaced, stepTo } from "../versions/past_steps.ts";
import type { Versions } from "../versions/versions.ts";
import { endOf } from "../walk.ts";

/** The ending of a file that the web server sends in place of another one. */
const compressedEnding = /\.(?:br|gz)$/;

/** Some names that may be in the trash, in their order. `next` is present if there are more. */
interface NamePage {
  readonly names: readonly string[];
  readonly next?: string;
}

/** The first items that fit into a page. It does not end between a folder and a file of one position. */
export function pageByPosition<Item extends { readonly name: string }>(items: readonly Item[]): readonly Item[] {
  const page = pageOf(items);
  const [last, next] = [page.at(-1), items[page.length]];
  const isSplit = last && next && positionOf(last.name) === positionOf(next.name);
  return isSplit && page.length > 1 ? page.slice(0, -1) : page;
}

/** Reads the trash of one store. */
export class Trash {
  readonly #past: Versions;
  /** Whether folders have files, as a cache for the pages of one list: each answer may skip many tombstones. */
  #usedFolders = new BoundedMap<string, boolean>(pageRecordsMax);

  constructor(past: Versions) {
    this.#past = past;
  }

  /** Answers a DELETED. */
  async list({ since = 0, ...query }: Omit<DeletedRequest, "type">): Promise<DeletedAnswer> {
    const page = await this.readNames(query);
    if (query.after === "") this.#usedFolders = new BoundedMap(pageRecordsMax);
    const found: { name: string; files: readonly DeletedFile[]; others: readonly DeletedFile[] }[] = [];
    const turns = new Turns();
    for (const name of page.names) {
      const { file, others } = isMarker(name)
        ? { file: this.findFolder(name, since), others: [] }
        : await this.findAll(name, since);
      const files = file === undefined ? [] : [this.#describe(file, query.prefix)];
      // The files of one name have to fit into one page.
      found.push({ name, files, others: others.length < 2 ? others : pageOf(others) });
      await turns.share();
    }
    const shown = pageByPosition(found);
    const { files = [], folders } = Object.groupBy(
      shown.flatMap(({ files }) => files),
      ({ record }) => isMarker(record.name) ? "folders" : "files",
    );
    const others = shown.flatMap(({ others }) => others);
    const next = shown.length < found.length ? positionOf(shown.at(-1)?.name ?? "") : page.next;
    return {
      type: "DELETED",
      status: 200,
      files,
      ...(others.length > 0 && { others }),
      ...(folders && { folders }),
      ...(next !== undefined && { next }),
    };
  }

  /** Adds the facts that depend on the files around a deleted one. */
  #describe(file: DeletedFile, prefix: string): DeletedFile {
    const [name, depth] = [placeOf(file.record.name) ?? "", factOf(file.deletion, "removes")];
    const isUsed = (folder: string) => isFolderName(name) ? this.#isFolder(folder) : this.#isUsed(folder);
    const isGone = (folder: string) => depth ? depthOf(folder) >= depth : !isUsed(folder);
    const folder = foldersAbove(name).slice(depthOf(prefix)).find(isGone);
    return { ...file, ...(folder && { folder }), ...(this.#affectsOthers(name) && { onlyByName: true }) };
  }

  #isUsed(folder: string): boolean {
    const isUsed = this.#usedFolders.get(folder) ?? this.#hasFiles(folder);
    this.#usedFolders.set(folder, isUsed);
    return isUsed;
  }

  /** The next names of files and markers that may be in the trash. */
  async readNames(query: TrashQuery): Promise<NamePage> {
    const [files, markers] = [await this.#readFileNames(query), this.#readMarkerNames(query)];
    const [next] = [files.next ?? [], markers.next ?? []].flat().sort(compareName);
    const names = [...markers.names, ...files.names]
      .filter((name) => next === undefined || compareName(positionOf(name), next) <= 0)
      .sort((a, b) => compareName(positionOf(a), positionOf(b)));
    return { names, ...(next !== undefined && { next }) };
  }

  #readMarkerNames({ prefix, after }: TrashQuery): NamePage {
    if (prefix !== "" && !isFolderName(prefix)) return { names: [] };
    const query = { prefix: internalNames.markers + prefix, after: internalNames.markers + after };
    const versions = this.#past.read((store) => store.versions({ ...query, limit: pageRecordsMax }));
    const own = prefix !== "" && compareName(prefix.slice(0, -1), after) > 0 ? [markerNameOf(prefix)] : [];
    const names = [...own, ...new Set(versions.map(({ name }) => name))];
    return { names, ...(versions.length === pageRecordsMax && { next: positionOf(names.at(-1) ?? "") }) };
  }

  async #readFileNames({ prefix, after }: TrashQuery): Promise<NamePage> {
    await this.#past.whenReady();
    if (prefix !== "" && !isFolderName(prefix)) {
      const database = await this.isLog(prefix) ? databaseOf(prefix) : prefix;
      const names = [database, ...await this.logsOf(database)].sort(compareName);
      return { names: names.filter((name) => compareName(name, after) > 0) };
    }
    const names: string[] = [];
    for (const form of searchedForms(prefix).toSorted(compareName)) {
      const versions = this.#past.read((store) => store.versions({ prefix: form, after, limit: pageRecordsMax }));
      names.push(...new Set(versions.map(({ name }) => name).filter((name) => !isInternalFile(name))));
      const last = versions.length < pageRecordsMax ? undefined : versions.at(-1)?.name;
      // Staged files and markers are among the versions, too.
      if (last !== undefined) return { names, next: isInternalFile(last) ? endOf(internalFolder) : last };
    }
    return { names };
  }

  /** The file of this name that a restore brings back. */
  async find(name: string, since = 0): Promise<DeletedFile | undefined> {
    return (await this.findAll(name, since)).file;
  }

  /** The deleted empty folder of a marker, if its name is free. */
  findFolder(marker: string, since = 0): DeletedFile | undefined {
    const [folder, records] = [placeOf(marker) ?? "", this.#past.versions(marker)];
    const index = records.findIndex(exists);
    const [record, deletion] = [records[index], records[index - 1]];
    if (record === undefined || deletion === undefined || stampMillis(deletion.stamp) < since) return undefined;
    if (movedTo(deletion) !== undefined || commandKindOf(originOf(deletion)).type === "purge") return undefined;
    if (this.#isFolder(folder) || foldersOf(folder).some((name) => this.liveFile(name))) return undefined;
    // A slow deletion takes the content first.
    const wasFilled = readInside(this.#past, folder).some((records) => {
      const last = records.find(({ stamp }) => stamp <= deletion.stamp);
      return last !== undefined && (exists(last) || last.stamp === deletion.stamp || isOneCommand(last, deletion));
    });
    return wasFilled || hasFollowed(this.#past, folder) ? undefined : this.#keptCopy(record, deletion);
  }

  #isFolder(folder: string): boolean {
    return this.#past.read((store) => isFolder({ store, underWay: [] }, folder.slice(0, -1)));
  }

  /** The files of a name that were deleted since a time, the newest first. A log counts only with its database. */
  async findAll(name: string, since = 0): Promise<{ file: DeletedFile | undefined; others: readonly DeletedFile[] }> {
    const records = this.#past.versions(name);
    const files = this.filesOf(name, records);
    const kept = files.map((file) => this.#keptCopyOf(file));
    const index = files.findIndex(({ end }) => end.type === "deleted" && !end.isReplacedAtOnce);
    const isLast = kept[index] && this.liveFile(name) === undefined && !this.#lacksLater(kept[index], records);
    const last = isLast ? kept[index] : undefined;
    if (await this.isLog(name)) {
      const database = last && await this.find(databaseOf(name), since);
      return { file: last && database && belongsTo(last, database) ? last : undefined, others: [] };
    }
    const all = kept.filter((one) => one !== undefined).filter(({ record, deletion }) =>
      stampMillis(deletion.stamp) >= since &&
      // Each form of Unicode lists its own files.
      (record.name === name || records.every((other) => other.name !== name))
    );
    const file = last && all.includes(last) && !await this.#hasLaterLog(last) ? last : undefined;
    return { file, others: all.filter((one) => one !== file) };
  }

  /** All files that have had a name, the newest first. */
  filesOf(name: string, records = this.#past.versions(name)): readonly NamedFile[] {
    return splitIntoFiles(records, (other) => this.#past.versions(other));
  }

  #keptCopyOf({ contents: [record], end }: NamedFile): DeletedFile | undefined {
    return end.type === "deleted" ? this.#keptCopy(record, end.tombstone) : undefined;
  }

  #keptCopy(record: FileRecord, deletion: FileRecord): DeletedFile | undefined {
    return this.#past.read((store) => {
      const ended = store.endOf(record) ?? 0;
      const isKept = ended > store.retention.oldest && hasReplaced(store, deletion, record);
      return isKept ? { record, deletion, until: Math.floor(store.retention.keptUntil(ended)) } : undefined;
    });
  }

  /** Whether a later file has had the name, and was deleted before this server stored it. */
  #lacksLater({ deletion }: DeletedFile, records: readonly FileRecord[]): boolean {
    const later = records.filter(({ stamp }) => stamp >= deletion.stamp);
    return this.#past.read((store) =>
      later.some((record, index) => {
        const next = later[index - 1];
        return next !== undefined && store.replacedAt(record) === undefined && !hasReplaced(store, next, record);
      })
    );
  }

  /** A later log would corrupt a database, and a restore from the trash deletes nothing. */
  async #hasLaterLog({ record, deletion }: DeletedFile): Promise<boolean> {
    for (const log of logsOf(record.name)) {
      if ((this.liveFile(log)?.stamp ?? "") > deletion.stamp && await this.isLog(log)) return true;
    }
    return false;
  }

  /** The file that has this name now. */
  liveFile(name: string): FileRecord | undefined {
    return this.#past.read((store) =>
      nameForms(name).map((form) => store.look(form)).find((one) => one && !one.deleted)
    );
  }

  /** Whether a name is that of the log of a database, which may be encrypted. `travel-journal` may be a diary. */
  async isLog(name: string): Promise<boolean> {
    const records = isLog(name) ? this.#past.versions(databaseOf(name)) : [];
    const content = records.find(({ deleted }) => !deleted);
    if (content === undefined) return records.length > 0;
    return !/(?:^|\/)[^./]*-journal$/.test(name) || await isDatabase(this.#past, content);
  }

  /** The logs that a database has, or has had. */
  async logsOf(database: string): Promise<readonly string[]> {
    const logs: string[] = [];
    for (const [name, { length }] of this.#past.read((store) => store.recordsOf(logsOf(database)))) {
      if (length > 0 && await this.isLog(name)) logs.push(name);
    }
    return logs;
  }

  /** Whether a file has rules, or is the compressed twin of another one, and its folder still has files. */
  #affectsOthers(name: string): boolean {
    const isTwin = compressedEnding.test(name) && this.#past.versions(name.replace(compressedEnding, "")).length > 0;
    return (isTwin || isRuleName(name)) && this.#hasFiles(folderAbove(name));
  }

  #hasFiles(folder: string): boolean {
    const query = { prefix: folder, limit: 1, tombstones: false };
    return this.#past.read((store) =>
      ["", endOf(internalFolder)].some((after) =>
        store.scan({ ...query, after }).some((file) => !isInternalFile(file.name))
      )
    );
  }
}

/** Whether a log is that of the last content of a database. A slow deletion may have taken the log first. */
function belongsTo(log: DeletedFile, database: DeletedFile): boolean {
  if (log.record.stamp > database.deletion.stamp || log.deletion.stamp <= database.record.stamp) return false;
  return log.deletion.stamp >= database.deletion.stamp || isOneCommand(log.deletion, database.deletion) ||
    log.record.stamp >= database.record.stamp;
}

/**
 * The steps that bring back the deleted files of a path, and the names of those that come back only by name. Each step
 * needs a free name, so it replaces nothing.
 */
export function planUndelete(
  files: readonly DeletedFile[],
  place: string,
): { readonly steps: readonly PlannedStep[]; readonly skipped: readonly string[] } {
  const { wanted = [], skipped = [] } = Object.groupBy(
    files,
    ({ record, onlyByName }) => onlyByName && toName(record.name) !== toName(place) ? "skipped" : "wanted",
  );
  return {
    steps: wanted.flatMap(({ record }) => stepTo(record, undefined) ?? []),
    skipped: skipped.map(({ record }) => record.name),
  };
}
