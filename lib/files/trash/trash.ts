/**
 * The trash: the deleted files that can come back.
 *
 * Nothing is stored for it. It has each deleted file (`lib/storage/versions/named_files.ts`) whose last content this
 * server has. A restore brings back the last one of a free name; the **others** can be downloaded. A list reads only the
 * versions in its folder.
 */
import { factOf } from "../../protocol/records/facts.ts";
import { isRuleName } from "../../protocol/records/guest_files.ts";
import { folderAbove, foldersAbove, isFolderName, isInternalFile } from "../../protocol/records/name.ts";
import { isOneCommand } from "../../protocol/records/origin.ts";
import { depthOf } from "../../protocol/records/removal.ts";
import { databaseOf, isLog, logsOf } from "../../protocol/records/sqlite_files.ts";
import type { DeletedAnswer, DeletedFile, DeletedRequest, TrashQuery } from "../../protocol/requests.ts";
import { type FileRecord, internalFolder, pageOf, pageRecordsMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { Turns } from "../../runtime/turn.ts";
import { compareName } from "../../storage/store_rules.ts";
import { type NamedFile, splitIntoFiles } from "../../storage/versions/named_files.ts";
import { nameForms, searchedForms } from "../file_request.ts";
import { endOf } from "../folder.ts";
import { isDatabase } from "../versions/past_databases.ts";
import { hasReplaced } from "../versions/past_steps.ts";
import type { Versions } from "../versions/versions.ts";

/** The ending of a file that the web server sends in place of another one. */
const compressedEnding = /\.(?:br|gz)$/;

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
      const { file, others } = await this.findAll(name, since);
      const files = file === undefined ? [] : [this.#describe(file, query.prefix)];
      // The files of one name have to fit into one page.
      found.push({ name, files, others: others.length < 2 ? others : pageOf(others) });
      await turns.share();
    }
    const shown = pageOf(found);
    const [files, others] = [shown.flatMap(({ files }) => files), shown.flatMap(({ others }) => others)];
    const next = shown.length < found.length ? shown.at(-1)?.name : page.next;
    return {
      type: "DELETED",
      status: 200,
      files,
      ...(others.length > 0 && { others }),
      ...(next !== undefined && { next }),
    };
  }

  /** Adds the facts that depend on the files around a deleted one. */
  #describe(file: DeletedFile, prefix: string): DeletedFile {
    const [{ name }, depth] = [file.record, factOf(file.deletion, "removes")];
    const isGone = (folder: string) => depth ? depthOf(folder) >= depth : !this.#isUsed(folder);
    const folder = foldersAbove(name).slice(depthOf(prefix)).find(isGone);
    return { ...file, ...(folder && { folder }), ...(this.#affectsOthers(name) && { onlyByName: true }) };
  }

  #isUsed(folder: string): boolean {
    const isUsed = this.#usedFolders.get(folder) ?? this.#hasFiles(folder);
    this.#usedFolders.set(folder, isUsed);
    return isUsed;
  }

  /** The next names that may be in the trash, in their order. */
  async readNames(
    { prefix, after }: TrashQuery,
  ): Promise<{ readonly names: readonly string[]; readonly next?: string }> {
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

  /** The files of a name that were deleted since a time, the newest first. A log counts only with its database. */
  async findAll(name: string, since = 0): Promise<{ file: DeletedFile | undefined; others: readonly DeletedFile[] }> {
    const files = this.filesOf(name);
    const kept = files.map((file) => this.#keptCopyOf(file));
    const index = files.findIndex(({ end }) => end.type === "deleted" && !end.isReplacedAtOnce);
    const isLast = kept[index] && this.liveFile(name) === undefined && !this.#lacksLater(kept[index]);
    const last = isLast ? kept[index] : undefined;
    if (await this.isLog(name)) {
      const database = last && await this.find(databaseOf(name), since);
      return { file: last && database && belongsTo(last, database) ? last : undefined, others: [] };
    }
    const all = kept.filter((one) => one !== undefined).filter(({ record, deletion }) =>
      stampMillis(deletion.stamp) >= since &&
      // Each form of Unicode lists its own files.
      (record.name === name || this.#past.versions(name).every((other) => other.name !== name))
    );
    const file = last && all.includes(last) && !await this.#hasLaterLog(last) ? last : undefined;
    return { file, others: all.filter((one) => one !== file) };
  }

  /** All files that have had a name, the newest first. */
  filesOf(name: string): readonly NamedFile[] {
    return splitIntoFiles(this.#past.versions(name), (other) => this.#past.versions(other));
  }

  #keptCopyOf({ contents: [record], end }: NamedFile): DeletedFile | undefined {
    if (end.type !== "deleted") return undefined;
    return this.#past.read((store) => {
      const ended = store.endOf(record) ?? 0;
      const isKept = ended > store.versionsExpired && hasReplaced(store, end.tombstone, record);
      return isKept ? { record, deletion: end.tombstone, until: Math.floor(ended + store.keepMs) } : undefined;
    });
  }

  /** Whether a later file has had the name, and was deleted before this server stored it. */
  #lacksLater({ deletion }: DeletedFile): boolean {
    const later = this.#past.versions(deletion.name).filter(({ stamp }) => stamp >= deletion.stamp);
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
