/**
 * The bin: the deleted files that can come back.
 *
 * Nothing is stored for it. A name is in the bin if it has no file, and this server has the content that its last
 * deletion has ended. A move is no deletion. A list reads only the versions in its folder.
 */
import { isRuleName } from "../../protocol/records/guest_files.ts";
import { movedTo } from "../../protocol/records/move.ts";
import { folderAbove, isFolderName } from "../../protocol/records/name.ts";
import { databaseOf, isLog, logsOf } from "../../protocol/records/sqlite_files.ts";
import type { BinQuery, DeletedAnswer, DeletedFile, DeletedRequest } from "../../ring/bin_request.ts";
import { type FileRecord, ownFolder, pageOf, pageRecordsMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { Turns } from "../../runtime/turn.ts";
import { compareName } from "../../storage/store_rules.ts";
import { hasVersions } from "../../storage/versions/version_rules.ts";
import { nameForms, searchedForms } from "../file_request.ts";
import { endOf } from "../folder.ts";
import type { History, HistoryStore } from "../history/history.ts";
import { endsFile, isOneCommand } from "../moves/earlier_names.ts";
import { isDatabase } from "../history/past_databases.ts";
import { hasReplaced } from "../history/past_steps.ts";

/** The ending of a file that the web server sends in place of another one. */
const compressedEnding = /\.(?:br|gz)$/;

/** Reads the bin of one store. */
export class Bin {
  readonly #past: History;
  readonly #read: <Value>(read: (store: HistoryStore) => Value) => Value;

  constructor(past: History, read: <Value>(read: (store: HistoryStore) => Value) => Value) {
    this.#past = past;
    this.#read = read;
  }

  /** Answers a DELETED. */
  async list({ since = 0, ...query }: Omit<DeletedRequest, "type">): Promise<DeletedAnswer> {
    const page = await this.readNames(query);
    const found: DeletedFile[] = [];
    const turns = new Turns();
    for (const name of page.names) {
      const file = await this.find(name, since);
      if (file !== undefined) found.push(this.#affectsOthers(name) ? { ...file, onlyByName: true } : file);
      await turns.share();
    }
    const files = pageOf(found);
    const next = files.length < found.length ? files.at(-1)?.record.name : page.next;
    return { type: "DELETED", status: 200, files, ...(next !== undefined && { next }) };
  }

  /** The next names that may be in the bin, in their order. */
  async readNames({ prefix, after }: BinQuery): Promise<{ readonly names: readonly string[]; readonly next?: string }> {
    await this.#past.whenReady();
    if (prefix !== "" && !isFolderName(prefix)) {
      const database = await this.isLog(prefix) ? databaseOf(prefix) : prefix;
      const names = [database, ...await this.logsOf(database)].sort(compareName);
      return { names: names.filter((name) => compareName(name, after) > 0) };
    }
    const names: string[] = [];
    for (const form of searchedForms(prefix).toSorted(compareName)) {
      const versions = this.#read((store) => store.versions({ prefix: form, after, limit: pageRecordsMax }));
      names.push(...new Set(versions.map(({ name }) => name).filter(hasVersions)));
      const last = versions.length < pageRecordsMax ? undefined : versions.at(-1)?.name;
      // Staged files are stored as versions, too.
      if (last !== undefined) return { names, next: hasVersions(last) ? last : endOf(ownFolder) };
    }
    return { names };
  }

  /**
   * The file of this name, if it is in the bin, and was deleted since a time. For a log, that of its database counts.
   */
  async find(name: string, since = 0): Promise<DeletedFile | undefined> {
    const file = this.#findAlone(name);
    if (file === undefined) return undefined;
    if (await this.isLog(name)) {
      const database = await this.find(databaseOf(name), since);
      return database && belongsTo(file, database) ? file : undefined;
    }
    if (stampMillis(file.deletion.stamp) < since) return undefined;
    for (const log of logsOf(name)) {
      // A later log would corrupt the database, and a restore from the bin deletes nothing.
      if ((this.liveFile(log)?.stamp ?? "") > file.deletion.stamp && await this.isLog(log)) return undefined;
    }
    return file;
  }

  #findAlone(name: string): DeletedFile | undefined {
    if (this.liveFile(name) !== undefined) return undefined;
    const records = this.#past.versions(name);
    const index = findLastDeleted(records);
    const [record, deletion] = [records[index], records[index - 1]];
    if (record === undefined || deletion === undefined) return undefined;
    // Of several forms of Unicode, only the last one is listed.
    if (record.name !== name && records.some((other) => other.name === name)) return undefined;
    return this.#read((store) => {
      const end = store.endOf(record) ?? 0;
      const isKept = end > store.versionsExpired && hasReplaced(store, deletion, record);
      return isKept ? { record, deletion, until: Math.floor(end + store.keepMs) } : undefined;
    });
  }

  /** The file that has this name now. */
  liveFile(name: string): FileRecord | undefined {
    return this.#read((store) => nameForms(name).map((form) => store.look(form)).find((one) => one && !one.deleted));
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
    for (const [name, { length }] of this.#read((store) => store.recordsOf(logsOf(database)))) {
      if (length > 0 && await this.isLog(name)) logs.push(name);
    }
    return logs;
  }

  /** Whether a file has rules, or is the compressed twin of another one, and its folder still has files. */
  #affectsOthers(name: string): boolean {
    const isTwin = compressedEnding.test(name) && this.#past.versions(name.replace(compressedEnding, "")).length > 0;
    if (!isTwin && !isRuleName(name)) return false;
    const query = { prefix: folderAbove(name), limit: 1, tombstones: false };
    return this.#read((store) =>
      ["", endOf(ownFolder)].some((after) => store.scan({ ...query, after }).some((file) => hasVersions(file.name)))
    );
  }
}

/**
 * The index of the last content that was deleted, among a name's records, the newest first; -1 if there is none. Later
 * files may have been moved away: a scanner calls every new file `scan.pdf`.
 */
function findLastDeleted(records: readonly FileRecord[]): number {
  let start = 0;
  for (const [index, { deleted }] of records.entries()) {
    if (deleted) continue;
    if (!records.slice(start, index).some(movedTo) && endsFile(records, start)) return index;
    start = index + 1;
  }
  return -1;
}

/** Whether a log is that of the last content of a database. A slow deletion may have taken the log first. */
function belongsTo(log: DeletedFile, database: DeletedFile): boolean {
  if (log.record.stamp > database.deletion.stamp || log.deletion.stamp <= database.record.stamp) return false;
  return log.deletion.stamp >= database.deletion.stamp || isOneCommand(log.deletion, database.deletion) ||
    log.record.stamp >= database.record.stamp;
}
