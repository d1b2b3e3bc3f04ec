/** The files of the ring itself, as a folder: each server has all of them on its disk, or asks the others. */
import { refuseHeaders } from "../../files/access/rule_files.ts";
import type { ListQuery, NameOptions, ReceivedBody, Refusal } from "../../files/backend.ts";
import { FileRefusedError, folderConflict, lookForms, type NewFile, requestForms } from "../../files/file_request.ts";
import { endOf } from "../../files/walk.ts";
import { isInternalFile, toName } from "../../protocol/records/name.ts";
import type { ClientAnswer, ClientRequest } from "../../protocol/requests.ts";
import type { Address } from "../../ring/address.ts";
import { exists, type FileRecord, inlineBytesMax, internalFolder } from "../../ring/file_record.ts";
import type { FileRequest } from "../../ring/step.ts";
import { logger } from "../../runtime/log.ts";
import { Turns } from "../../runtime/turn.ts";
import {
  type Answered,
  type SearchOptions,
  type SearchPage,
  type Store,
  StoreFailedError,
} from "../../storage/store.ts";
import type { ServedFolder } from "../../files/served_folder.ts";
import { describeProtection, refusalForLack } from "../driver/space_refusals.ts";
import { EqualBody } from "../peers/bodies/equal_body.ts";
import type { FolderParts } from "./folders.ts";

/** How many records are read at a time while a list skips tombstones, if the store cannot search. */
const scannedRecordsMax = 256;

/** How often a page of a list is read at most while many files change. */
const listTriesMax = 3;

/** How many members are asked for a list, one after the other. */
const sourcesMax = 4;

/** The wait for an answer before the next member is asked, in milliseconds. */
const answerMsMax = 3000;

const log = logger("fetch");

/** All files that are not in a mounted folder. */
export class RingFiles implements ServedFolder {
  readonly hasRecords = true;
  readonly #options: FolderParts;
  /** The PUTs that are not answered yet. */
  readonly #puts = new Set<FileRequest>();

  constructor(options: FolderParts) {
    this.#options = options;
  }

  look(name: string): FileRecord | undefined {
    return lookForms(name, (form) => this.#options.driver.look(form));
  }

  async request(ask: FileRequest, options?: NameOptions): Promise<Answered> {
    const { type, item } = ask;
    if (type === "GET" || type === "DELETE") return await requestForms(this.#options.driver, ask);
    if (type === "CHANGE") return this.#explain(await requestForms(this.#options.driver, ask));
    const found = this.#conflict(item, options) ?? refuseHeaders(this.#options.driver, { name: item, ...ask });
    // Most writes do not wait here, and so keep their order.
    const refusal = found instanceof Promise ? await found : found;
    if (refusal !== undefined) return { answer: { type, item, ...refusal } };
    this.#puts.add(ask);
    try {
      return this.#explain(await requestForms(this.#options.driver, ask));
    } finally {
      this.#puts.delete(ask);
    }
  }

  /** The core knows only that no server had space. */
  #explain(answered: Answered): Answered {
    const reason = answered.answer.status === 507 ? describeProtection(this.#options.driver) : undefined;
    return reason === undefined ? answered : { answer: { ...answered.answer, ...reason } };
  }

  putRefusal(name: string, size = 0, options?: NameOptions): Refusal | undefined {
    const { activity, driver } = this.#options;
    // `request` refuses a small file early enough.
    const conflict = size > inlineBytesMax ? this.#conflict(name, options) : undefined;
    if (conflict !== undefined) return conflict;
    const lack = driver.read((store) => store.lacksSpaceFor(name, size, options));
    if (lack !== undefined) {
      activity.refusals.note("room");
      return refusalForLack(lack, driver);
    }
    const error = driver.admission.putRefusal;
    return error === undefined ? undefined : { status: 503, error };
  }

  async receive(chunks: AsyncIterable<Uint8Array>, file: NewFile): Promise<ReceivedBody> {
    try {
      const { candidates = [] } = file;
      return await (candidates.length === 0
        ? this.#options.transfers.receiveFile(chunks, file)
        : this.#receiveUnlessStored(chunks, file));
    } catch (error) {
      if (error instanceof StoreFailedError) this.#options.driver.fail(error);
      throw error;
    }
  }

  /**
   * Writes a body only if it differs from its candidates. Without a hash, an equal one is unlikely, and a difference near
   * the end would delay the upload. So such a body is compared only if space is short.
   */
  async #receiveUnlessStored(chunks: AsyncIterable<Uint8Array>, file: NewFile): Promise<ReceivedBody> {
    const { driver, transfers } = this.#options;
    const { name, size = 0, candidates = [], areKeys = false, freedBytes } = file;
    const replaces = [toName(name)];
    // The free space may include the deleted content itself.
    const bytes = exists(this.look(name)) ? size : 2 * size;
    const fits = (store: Store) =>
      bytes <= (store.bytesLeft ?? Infinity) + store.protection.supersededBytesOf(replaces) &&
      store.canHold({ size, replaces });
    const isCompared = file.sha256 !== undefined || !driver.read(fits);
    await using upload = new EqualBody(driver.known.store, chunks);
    const sha256 = await upload.find(isCompared ? candidates : []);
    if (sha256 !== undefined) return { sha256, size };
    const refusal = this.putRefusal(name, size, { areKeys, freedBytes });
    if (refusal !== undefined) throw new FileRefusedError(refusal);
    return await transfers.receiveFile(upload.chunks(), file);
  }

  countBytes(prefix: string): number | undefined {
    const { driver } = this.#options;
    return driver.freshness.isCurrent ? driver.read((store) => store.count(prefix))?.bytes : undefined;
  }

  search(options: SearchOptions): SearchPage | undefined {
    const { driver } = this.#options;
    const page = driver.freshness.isCurrent ? driver.read((store) => store.search(options)) : undefined;
    return page && { ...page, files: shownIn(page.files, options) };
  }

  async list(query: ListQuery): Promise<readonly FileRecord[] | undefined> {
    const here = await this.listHereInTurns(query);
    if (here !== undefined) return here;
    const files = await this.listElsewhere(query);
    // A server finds files under the other forms of a prefix, too.
    return files?.filter(({ name }) => name.startsWith(query.prefix ?? ""));
  }

  /** Files from this server's disk; `undefined` if that may lack some. */
  listHere(query: ListQuery): readonly FileRecord[] | undefined {
    if (!this.#canList(query)) return undefined;
    return this.#options.driver.read((store) => scanShown(store, query));
  }

  /** As `listHere`, but lets other requests run while it skips tombstones: there may be millions in a row. */
  async listHereInTurns(query: ListQuery): Promise<readonly FileRecord[] | undefined> {
    const { driver } = this.#options;
    if (query.tombstones === true || !this.#canList(query)) return this.listHere(query);
    for (let tries = 1;; tries++) {
      const { filesVersion } = driver;
      const files = await this.#skipTombstones(query);
      // A change of many files counts for every name. The page must not show one half of it.
      if (tries === listTriesMax || !driver.versions.hasChanged("", filesVersion)) return files;
    }
  }

  #canList({ prefix = "", isName }: ListQuery): boolean {
    return this.#options.driver.knowsNewest(isName ? prefix : prefix.slice(0, prefix.lastIndexOf("/") + 1));
  }

  async #skipTombstones(query: ListQuery): Promise<readonly FileRecord[]> {
    const { driver } = this.#options;
    const { prefix = "", limit } = query;
    const files: FileRecord[] = [];
    const turns = new Turns();
    let after: string | undefined = query.after ?? "";
    for (let step = 0; after !== undefined && files.length < limit; step++) {
      if (turns.isOver) await turns.share();
      const rest: SearchOptions = { text: "", prefix, after, limit: limit - files.length };
      const scanned = step === 0 ? limit : Math.min(4 ** step, scannedRecordsMax);
      // A search skips tombstones without decoding them, but takes longer if there are none.
      const page = driver.read((store) =>
        (step === 0 ? undefined : store.search(rest)) ?? scanStep(store, { ...rest, limit: scanned })
      );
      files.push(...shownIn(page.files, query));
      after = page.next;
    }
    return files.slice(0, limit);
  }

  /**
   * Lists files at another server; `undefined` if no server that has every file can be reached. If all live servers are
   * full, this one may still know all their names.
   */
  async listElsewhere(query: ListQuery): Promise<readonly FileRecord[] | undefined> {
    const { driver } = this.#options;
    const { others } = driver.members;
    const sources = others.filter(({ status }) => status === "alive").slice(0, sourcesMax);
    if (sources.length === 0 && driver.freshness.knowsAllNames && !isInternalFile(query.prefix ?? "")) {
      return driver.read((store) => scanShown(store, query));
    }
    for (const { address } of sources) {
      try {
        const files = await listAt(address, { ...query, connections: this.#options.connections });
        if (files !== undefined) return files;
      } catch (error) {
        log.debug(() => `cannot list the files of ${address}: ${String(error)}`);
      }
    }
    return undefined;
  }

  #conflict(name: string, { areKeys = false }: NameOptions = {}): Refusal | undefined {
    // A file may be replaced.
    if (areKeys || this.#options.driver.versions.isKnownFile(name)) return undefined;
    const underWay = [...this.#puts].map(({ item }) => item);
    const error = this.#options.driver.read((store) => folderConflict({ store, underWay }, name));
    return error === undefined ? undefined : { status: 409, error };
  }
}

/** The files that are not internal, unless the prefix asks for those. */
function shownIn(files: readonly FileRecord[], { prefix = "" }: Pick<ListQuery, "prefix">): readonly FileRecord[] {
  return files.filter(({ name }) => isInternalFile(name) === isInternalFile(prefix));
}

/** Lists files as {@linkcode shownIn}. */
function scanShown(store: Store, query: ListQuery): readonly FileRecord[] {
  const found = store.scan({ ...query, tombstones: query.tombstones === true });
  const shown = shownIn(found, query);
  const last = found.at(-1);
  if (shown.length === found.length || found.length < query.limit || last === undefined) {
    return shown;
  }
  const limit = query.limit - shown.length;
  // The internal files follow each other, and there can be very many.
  const after = shown.at(-1) === last ? last.name : endOf(internalFolder);
  return [...shown, ...scanShown(store, { ...query, after, limit })];
}

/** Reads `limit` records, and returns those that are files. */
function scanStep(store: Store, query: ListQuery): SearchPage {
  const records = scanShown(store, { ...query, tombstones: true });
  const next = records.length < query.limit ? undefined : records.at(-1)?.name;
  return { files: records.filter(({ deleted }) => !deleted), ...(next !== undefined && { next }) };
}

/** Asks another server for pages until there are as many files as were asked for. */
async function listAt(
  address: Address,
  { prefix = "", after = "", limit, tombstones, connections }: ListQuery & Pick<FolderParts, "connections">,
): Promise<readonly FileRecord[] | undefined> {
  const options = { prefix, own: true, ...(tombstones && { tombstones }) } as const;
  const files: FileRecord[] = [];
  let next: string | undefined = after;
  while (next !== undefined && files.length < limit) {
    const request: ClientRequest = { type: "LIST", after: next, limit: limit - files.length, ...options };
    const page: ClientAnswer | undefined = (await connections.ask(address, request, { stallMs: answerMsMax }))?.answer;
    if (page?.type !== "LIST" || page.next === next) return undefined;
    files.push(...page.files);
    next = page.next;
  }
  return files.slice(0, limit);
}
