/**
 * Site changes: answers clients that change many files. A change is made at once, or kept as a preview.
 *
 * A preview is a list in the staging area (`besideFolder`), together with the bodies that it needs. Everybody who knows
 * the hash of the list can look at the preview, until it is published or expires.
 */
import { setTimeout as delay } from "node:timers/promises";
import { findUnmarked, type MarkingBackend, withGuestMarks } from "../../files/access/guest_marks.ts";
import type { KeptPermissions } from "../../files/access/kept_permissions.ts";
import { permittedFolder, withPrivate } from "../../files/access/private_folders.ts";
import { refuseHeaders } from "../../files/access/site_rules.ts";
import {
  besideRequest,
  bucketRefusal,
  changeFiles,
  type ChangeOptions,
  type ChangeResult,
  type ChangingBackend,
  type FileChange,
  findConflicts,
  findRefused,
  putBeside,
  putList,
  readList,
  type Refused,
  sendChange,
  type StoredNames,
} from "../../files/change.ts";
import { isFile, receiveFile, sourceOf } from "../../files/file_request.ts";
import type { ListedPreview, Preview } from "../../files/server_backend.ts";
import { isPurgedSince } from "../../files/version_requests.ts";
import { type ChangeCounter, currentRequester } from "../../load/client_changes.ts";
import { logger } from "../../log.ts";
import {
  hasChanged,
  listedFilesMax,
  type PreviewFacts,
  previewIn,
  recordOfListed,
} from "../../protocol/change_list.ts";
import { isClosing, markerNameOf } from "../../protocol/own_files/marker.ts";
import { ownNames } from "../../protocol/own_files/own_files.ts";
import { isPrivacyLine } from "../../protocol/own_files/privacy.ts";
import { storedContentType, withoutUtf8 } from "../../protocol/records/content_type.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersOf, isOwnFile, quoteText } from "../../protocol/records/name.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import type { Address } from "../../ring/address.ts";
import { besideFolder, changeName, type FileRecord, packType, purgedFolder } from "../../ring/file_record.ts";
import { encodePack, type PackedFile } from "../../ring/pack.ts";
import type {
  Deploy,
  FileAnswer,
  ListedFile,
  PackAnswer,
  PackedFacts,
  PackRequest,
  Readers,
  RefusedFile,
  Replaceable,
} from "../../ring/request.ts";
import { stampLast, stampMillis, stampZero } from "../../ring/stamp.ts";
import type { BodyName } from "../../ring/step.ts";
import { sha256Of } from "../../storage/body.ts";
import { type Answered, randomId } from "../../storage/store.ts";
import { besideMs } from "../../storage/version_rules.ts";
import { forEachInTurns, nextTurn, Turns } from "../../turn.ts";
import type { LinkEnds } from "../access/link_ends.ts";
import type { PrivacyKeeper } from "../access/privacy_keeper.ts";
import type { ObjectIndex } from "../buckets/object_index.ts";
import type { Driver } from "../driver.ts";
import type { Dialler } from "../peers/dialler.ts";
import type { RefusalToWrite } from "../port/client_access.ts";
import { type ChangeLists, readBody } from "./change_lists.ts";
import { addDeploy, decodeDeploys, deployAfter } from "./deploys.ts";
import { StagedFiles } from "./staged_files.ts";

/**
 * How many previews are searched on other servers at the same time. There is a limit because anybody can ask for one
 * that does not exist.
 */
const searchesMax = 4;

/** The wait for an answer before the next server is asked, in milliseconds. */
const answerMsMax = 3000;

/** The most bytes in the first line of the list of a preview. */
const factsBytesMax = 8 * 1024;

/** About how many bytes the refused files in an answer have at most. */
const refusedBytesMax = 512 * 1024;

/** How many files in the staging area are checked before other requests may run. */
const lookedAtOnce = 100;

/** How often a deploy is tried while others deploy other folders, and the pause before the next try, in milliseconds. */
const triesMax = 16;
const retryMs = 20;

/** Lists with more bytes are decoded one after the other, as each may take 100 MB until its files are in place. */
const shortListBytesMax = 1024 * 1024;

/** Lists are stored with this type. */
const listType = storedContentType("list", { isUtf8: true });

const changeAnswer = { type: "CHANGE", item: changeName } as const;

const onlyOwner = {
  status: 403,
  error: "Only the ring's secret makes the whole ring private, or opens a part of a private ring",
} as const;

const log = logger("fetch");

/** Dependencies of {@linkcode SiteChanges}. */
export interface SiteChangesOptions {
  readonly backend: ChangingBackend & MarkingBackend;
  readonly permissions: KeptPermissions;
  readonly driver: Driver;
  readonly lists: ChangeLists;
  readonly dialler: Dialler;
  readonly counter: ChangeCounter;
  readonly objects: ObjectIndex;
  readonly links: LinkEnds;
  readonly privacyKeeper: PrivacyKeeper;
  /** The address by which other servers know the machine of a client. */
  readonly machineOf: (client: string) => string;
}

/** How to make the change of a client. */
interface ListOptions {
  readonly isPreview?: boolean;
  readonly deploy?: Deploy | undefined;
  readonly refusalToWrite?: RefusalToWrite | undefined;
}

/** The list that a client has sent. */
interface ClientList {
  readonly files: readonly ListedFile[];
  readonly preview: PreviewFacts | undefined;
}

/** A preview whose list is on this server's disk. */
interface FoundPreview {
  readonly list: BodyName;
  readonly facts: PreviewFacts;
}

/** Changes many files for the clients of one server. */
export class SiteChanges {
  readonly staged: StagedFiles;
  readonly #options: SiteChangesOptions;
  readonly #names: StoredNames;
  #searches = 0;
  /** Settles when the last long list is answered. */
  #lastLong: Promise<unknown> | undefined;

  constructor(options: SiteChangesOptions) {
    const { driver } = options;
    this.#options = options;
    this.staged = new StagedFiles(driver);
    this.#names = { look: (name) => driver.look(name), scan: (query) => driver.read((store) => store.scan(query)) };
  }

  /**
   * Changes many files at one moment, or none; `bytes` is their list. With `isPreview`, only keeps the list for later.
   * With `refusalToWrite`, the client must be allowed to change each file.
   */
  change(bytes: Uint8Array, options: ListOptions = {}): Promise<FileAnswer> {
    // An async function would hold the bytes until the end of the change, and they may be 64 MiB.
    const answer = this.#decode(bytes, options).then((list) =>
      "status" in list ? { ...changeAnswer, ...list } : this.#changeListed(list, options)
    );
    if (bytes.length > shortListBytesMax) this.#lastLong = Promise.allSettled([answer]);
    return answer;
  }

  async #decode(bytes: Uint8Array, { isPreview }: ListOptions): Promise<ClientList | Refused> {
    if (bytes.length > shortListBytesMax) {
      await this.#lastLong;
      await this.#options.driver.whenPlaced();
    }
    const files = await readList(this.#names, bytes);
    if ("status" in files) return files;
    return { files, preview: isPreview ? previewIn(bytes) : undefined };
  }

  async #changeListed(
    { files, preview }: ClientList,
    { isPreview = false, deploy, refusalToWrite }: ListOptions,
  ): Promise<FileAnswer> {
    const refusal = await this.#refusalOf(files, refusalToWrite, { isUploaded: true });
    if (refusal !== undefined) return refusal;
    if (!isPreview) return await this.#changeTogether(files, deploy);
    const unsafe = await this.#refuseHeaders(files);
    if (unsafe !== undefined) return unsafe;
    const client = currentRequester()?.by;
    const facts = {
      ...preview,
      ...(client === undefined ? {} : { by: this.#options.machineOf(client) }),
      key: randomId(),
      until: Date.now() + besideMs,
    };
    const { backend, permissions } = this.#options;
    const lines = await permissions.readers.addToPreview(await withGuestMarks(backend, files));
    return { ...changeAnswer, status: 200, ...await putList(backend, lines, facts) };
  }

  /** Changes files for programs that use HTTP. The ring's own files are allowed, too. */
  async changeFiles(files: readonly FileChange[], options?: ChangeOptions): Promise<ChangeResult> {
    // Files in a bucket change one by one. A refusal in the middle would leave half of a folder there.
    const { backend, permissions } = this.#options;
    const refusal = await findUnmarked(backend, files) ?? await permissions.refusalInBucket(files);
    if (refusal !== undefined) {
      const refused = new Map(files.map(({ name }) => [name, refusal]));
      return { refused, stamps: new Map(), gone: new Set() };
    }
    const parts = {
      backend,
      store: this.#names,
      changeTogether: (files: readonly ListedFile[]) => this.#changeTogether(files),
    };
    return await changeFiles(parts, files, options);
  }

  /**
   * The answer to a change that has files which cannot change with the others; `undefined` if there are none. With
   * `isUploaded`, the contents must be in the staging area (`besideFolder`), unless the client has the ring's secret:
   * otherwise it could read any file whose hash it knows.
   */
  async #refusalOf(
    files: readonly ListedFile[],
    refusalToWrite: RefusalToWrite | undefined,
    { isUploaded = false } = {},
  ): Promise<FileAnswer | undefined> {
    const { backend } = this.#options;
    const findStaged = this.staged.finderFor(files, refusalToWrite);
    const refused = await findRefused(files, (file) => {
      const { name, sha256 } = file;
      if (isPrivacyLine(file)) return refusalToWrite && onlyOwner;
      const folder = permittedFolder(file);
      if (folder !== undefined) return refusalToWrite?.(folder);
      const refusal = refusalToWrite?.(name);
      if (refusal !== undefined) return refusal;
      const { stamp, undoes } = (refusalToWrite && factOf(file, "restores")) ?? {};
      // An undo may change who reads other folders.
      if (stamp ?? undoes) return { status: 403, error: "An undo needs the ring's secret" };
      if (refusalToWrite && isUploaded && sha256 !== undefined && findStaged(sha256) === undefined) {
        return { status: 409, error: `Upload the content of ${quoteText(name)} first` };
      }
      const error = `${quoteText(name)} belongs to the ring itself`;
      if (isOwnFile(name)) return { status: 409, error };
      return bucketRefusal(backend, name);
    });
    const shown = files.filter((file) => permittedFolder(file) === undefined);
    const conflicts = refused.size > 0 ? refused : await findConflicts(this.#names, shown);
    const [first] = conflicts.values();
    if (first === undefined) return undefined;
    const advice = refused.size > 0 ? "" : "; delete it, or give it another name";
    return { ...changeAnswer, ...first, refused: namedRefusals(conflicts, advice) };
  }

  /**
   * Changes files at one moment, or none. With a `deploy`, also replaces the record of the last ones, so that of two
   * deploys at the same moment one is refused.
   */
  #changeTogether(changes: readonly ListedFile[], deploy?: Deploy): Promise<FileAnswer> {
    // The links wait until the store has trimmed its versions, which it cannot while these are held.
    return this.#options.links.handleWrite(changes, (lines) => this.#holdAndChange(lines, deploy));
  }

  async #holdAndChange(changes: readonly ListedFile[], deploy?: Deploy): Promise<FileAnswer> {
    const bodies = new Set<string>();
    await forEachInTurns(changes, ({ sha256 }) => {
      if (sha256 !== undefined) bodies.add(sha256);
    });
    const release = this.#options.driver.read((store) => store.holdVersions(bodies));
    try {
      return await this.#changeHeld(changes, deploy);
    } finally {
      release();
    }
  }

  async #changeHeld(changes: readonly ListedFile[], deploy?: Deploy): Promise<FileAnswer> {
    const refusal = await this.#refuseHeaders(changes);
    if (refusal !== undefined) return refusal;
    const marked = await withGuestMarks(this.#options.backend, changes);
    const lines = await this.#options.privacyKeeper.complete(marked);
    const kept = "status" in lines ? lines : await this.#options.permissions.ofChange(lines);
    if ("status" in kept) return { ...changeAnswer, ...kept };
    const { files, madePrivate, closed } = kept;
    // The list had only markers of folders that are private already.
    if (files.length === 0 && changes.length > 0) {
      return withPrivate({ ...changeAnswer, status: 200 }, madePrivate);
    }
    const send = async (list: readonly ListedFile[]) => {
      const answer = await this.#count(files, () => sendChange(this.#options.backend, list));
      await this.#options.permissions.fetchRivals(closed);
      return withPrivate(answer, madePrivate);
    };
    if (deploy === undefined) return await send(files);
    for (let tries = 1; tries <= triesMax; tries++) {
      const line = await this.#noteDeploy(deploy);
      const isRefused = "status" in line;
      if (isRefused && line.status === 412) return { ...changeAnswer, ...line };
      const hasNote = !isRefused && files.length < listedFilesMax;
      const answer = await send(hasNote ? [...files, line] : files);
      // Without room for the record, the files may still fit.
      if (hasNote && answer.status === 507) return await send(files);
      if (answer.status !== 412) return answer;
      const changed = (answer.changed ?? []).filter((name) => name !== ownNames.deploys);
      if (changed.length > 0) return { ...answer, changed };
      // Another folder was deployed at this moment, or this server has not received the record of it yet.
      await delay(retryMs);
    }
    return { ...changeAnswer, status: 503, error: "Others deploy at the same time; try again" };
  }

  async #refuseHeaders(files: readonly ListedFile[]): Promise<FileAnswer | undefined> {
    const turns = new Turns();
    for (const file of files) {
      if (turns.isOver) await turns.share();
      const found = file.sha256 === undefined ? undefined : refuseHeaders(this.#options.backend, file);
      const refusal = found && await found;
      if (refusal === undefined) continue;
      const refused = namedRefusals(new Map([[file.name, refusal]]));
      return { ...changeAnswer, ...refusal, refused };
    }
    return undefined;
  }

  /** The line that replaces the record of the last deploys, or why this one is refused. */
  async #noteDeploy(deploy: Deploy): Promise<ListedFile | Refused> {
    const { backend } = this.#options;
    const replaces = this.deployed;
    const text = addDeploy(await this.#readDeploys(), deploy, replaces);
    if (typeof text !== "string") return text;
    const kept = await putBeside(backend, new TextEncoder().encode(text));
    return "status" in kept ? kept : { name: ownNames.deploys, replaces, ...kept, contentType: "" };
  }

  async #readDeploys(): Promise<readonly Required<Deploy>[]> {
    const { driver } = this.#options;
    const record = driver.look(ownNames.deploys);
    const bytes = record && await driver.read((store) => readBody(store, record.sha256));
    return decodeDeploys(new TextDecoder().decode(bytes));
  }

  /** The stamp of the record of the last deploys; empty if there is none. */
  get deployed(): Replaceable {
    const record = this.#options.driver.look(ownNames.deploys);
    return record === undefined || record.deleted ? "" : record.stamp;
  }

  /** Whether the ring has no file of this name yet. */
  isNew(name: string): boolean {
    return !isFile({ store: this.#names, underWay: [] }, name);
  }

  /** Uploads many small files to the staging area; `bytes` has their bodies, one after the other. */
  async keepPack(
    { files }: PackRequest,
    { bytes, refusalToWrite }: { bytes: Uint8Array; refusalToWrite: RefusalToWrite | undefined },
  ): Promise<PackAnswer> {
    const { backend, driver } = this.#options;
    const type = "PACK";
    if (!driver.node.acceptsPacks) {
      const error = "A server of an older version is in the ring: upload the files one by one";
      return { type, status: 409, error };
    }
    const packed: PackedFile[] = [];
    const facts: PackedFacts[] = [];
    let at = 0;
    for (const { item: name, size, modified = Date.now() } of files) {
      const refusal = bucketRefusal(backend, name) ?? backend.putRefusal(name, size);
      if (refusal !== undefined) return { type, ...refusal };
      const body = bytes.subarray(at, at += size);
      const file = { name, size, modified };
      const { sha256, contentType, ...put } = await receiveFile(backend, file, sourceOf(body));
      packed.push({ sha256, size, body });
      const isNew = this.isNew(name);
      facts.push({ sha256, contentType, modified: put.modified ?? modified, isNew });
    }
    const body = encodePack(packed);
    const [sha256, size] = [sha256Of(body), body.length];
    const put = { type: "PUT", item: "", sha256, size, contentType: packType, body } as const;
    const { answer: { status, error } } = await backend.request(besideRequest(put));
    if (status >= 300) return { type, status, ...(error !== undefined && { error }) };
    this.staged.noteUploads(packed, refusalToWrite);
    return { type, status: 200, files: facts };
  }

  /** Keeps a body in the staging area for longer. */
  async keep({ item, sha256 }: { item: string; sha256: string }, refusalToWrite?: RefusalToWrite): Promise<FileAnswer> {
    const record = this.staged.finderFor([{ name: item }], refusalToWrite)(sha256);
    if (record === undefined) {
      return { type: "KEEP", item, status: 404, error: "This server does not have this file" };
    }
    const { size } = record;
    // The body may have been uploaded for a file with another name, and so with another content type. A GET checks
    // whether text is UTF-8.
    const byName = storedContentType(item, { isUtf8: true });
    const withoutCharset = withoutUtf8(byName);
    const contentType = record.contentType === withoutCharset ? withoutCharset : byName;
    const put = { type: "PUT", item, sha256, size, contentType } as const;
    const { answer } = await this.#options.backend.request(besideRequest(put));
    return { ...answer, type: "KEEP", item, sha256, contentType, isNew: this.isNew(item) };
  }

  /**
   * Publishes a preview: makes its change. `start` is the hash of its list, or the beginning of that hash. With
   * `refusalToWrite`, the client must be allowed to change each file.
   */
  async publish(start: string, refusalToWrite?: RefusalToWrite): Promise<FileAnswer> {
    const { backend } = this.#options;
    const preview = await this.#read(start);
    if ("status" in preview) return { ...changeAnswer, ...preview };
    const { list, files, facts: { folder = "", since, until = 0 } } = preview;
    if (this.#isPublished(list)) {
      return { ...changeAnswer, status: 409, error: "This preview was published already" };
    }
    const purged = files.find((file) => this.#isPurged(file, until));
    if (purged !== undefined) {
      const error = `${quoteText(purged.name)} was purged since: make the preview again`;
      return { ...changeAnswer, status: 409, error };
    }
    const closed = this.#findClosedSince(files, { folder, since: until - besideMs });
    if (closed !== undefined) {
      const error = `It would delete files in ${
        quoteText(closed)
      }, which was made private since: make the preview again`;
      return { ...changeAnswer, status: 409, error };
    }
    const refusal = await this.#refusalOf(files, refusalToWrite);
    if (refusal !== undefined) return refusal;
    const deploy = { folder, ...(since !== undefined && { since }) };
    const answer = await this.#changeTogether(files, deploy);
    if (answer.status === 200) await putBeside(backend, markOf(list));
    return answer;
  }

  /**
   * Answers a GET of the list of a preview, `_ring/beside/HASH`, from this server's disk. The hash may be shortened.
   * With `refusalToWrite`, the client must be allowed to change all files of the preview.
   */
  async openList(item: string, refusalToWrite?: RefusalToWrite): Promise<Answered> {
    const type = "GET";
    const start = item.slice(besideFolder.length);
    if (refusalToWrite !== undefined) {
      const preview = await this.#read(start);
      const refusal = "status" in preview
        ? preview
        : (await findRefused(preview.files, ({ name }) => refusalToWrite(name))).values().next().value;
      if (refusal !== undefined) return { answer: { type, item, ...refusal } };
    }
    const found = await this.#findHere(start);
    if ("status" in found) return { answer: { type, item, ...found } };
    const { sha256, size } = found.list;
    const body = this.#options.driver.read((store) => store.openBody(sha256));
    if (body === undefined) return { answer: { type, item, ...missing(start) } };
    return { answer: { type, item, status: 200, sha256, size, stamp: stampZero }, body };
  }

  /** Opens a preview by the hash of its list. After that, all of its files are on this server's disk. */
  async openPreview(sha256: string): Promise<Preview | Refused> {
    const preview = await this.#read(sha256);
    if ("status" in preview) return preview;
    const { list, files, facts: { folder = "", since: made, until = 0 } } = preview;
    // The files of the preview are newer than all files of the site.
    const records: FileRecord[] = [];
    const readers = new Map<string, Readers>();
    await forEachInTurns(files, (file) => {
      records.push(recordOfListed(file, { stamp: stampLast }));
      if (file.readers !== undefined) readers.set(file.name, file.readers);
    });
    const findChange = this.#changeFinder(files);
    return {
      files: records,
      readers,
      until,
      isPublished: () => this.#isPublished(list),
      findLaterChange: async (seen = "") => {
        // Without the stamp, an older client has made the preview.
        if (made === undefined) return undefined;
        const [{ deployed }, changed] = [this, await findChange()];
        const since = seen > made ? seen : made;
        const isDeployed = deployed > since && deployAfter(await this.#readDeploys(), { folder, since }) !== undefined;
        if (!isDeployed && changed <= seen) return undefined;
        return deployed > changed ? deployed : changed;
      },
    };
  }

  /**
   * Returns a function that finds the last change of these files by others since the list was made: its stamp, or an
   * empty text. It compares them again only after one of them has changed.
   */
  #changeFinder(files: readonly ListedFile[]): () => Promise<Replaceable> {
    const { driver } = this.#options;
    const compare = async () => {
      let last: Replaceable = "";
      const turns = new Turns();
      for (const file of files) {
        const stored = driver.look(file.name);
        if (hasChanged(stored, { file }) && stored !== undefined && stored.stamp > last) {
          last = stored.stamp;
        }
        await turns.share();
      }
      return last;
    };
    let compared: { version: number; readonly last: Promise<Replaceable> } | undefined;
    return () => {
      const { filesVersion: version } = driver;
      const isSame = compared !== undefined &&
        (compared.version === version || !files.some(({ name }) => driver.hasChanged(name, compared?.version ?? 0)));
      compared = { version, last: isSame && compared ? compared.last : compare() };
      return compared.last;
    };
  }

  /** Lists the previews on this server's disk that are not published, the newest first. */
  async listPreviews(): Promise<readonly ListedPreview[]> {
    const found: ListedPreview[] = [];
    const { driver } = this.#options;
    let after = "";
    for (let isMore = true; isMore;) {
      const page = driver.read((store) => store.versions({ prefix: besideFolder, after, limit: lookedAtOnce }));
      for (const record of page) {
        const { name, sha256, size, contentType } = record;
        after = name;
        if (contentType !== listType) continue;
        const { folder = "", files, by, key, until = 0 } = await this.#factsIn(record) ?? {};
        if (key === undefined || until < Date.now() || this.#isPublished({ sha256, size })) {
          continue;
        }
        found.push({
          id: sha256,
          folder,
          made: until - besideMs,
          until,
          ...(files === undefined ? {} : { files }),
          ...(by === undefined ? {} : { by }),
        });
      }
      isMore = page.length >= lookedAtOnce;
      await nextTurn();
    }
    return found.sort((a, b) => b.made - a.made);
  }

  /** Reads a preview. Gets missing files from other servers. */
  async #read(start: string): Promise<FoundPreview & { readonly files: readonly ListedFile[] } | Refused> {
    const { driver, lists } = this.#options;
    let found = await this.#findHere(start);
    if ("status" in found && found.status === 404) {
      const elsewhere = await this.#findElsewhere(start);
      if (elsewhere === undefined) return found;
      if ("status" in elsewhere) return elsewhere;
      await lists.fetch(elsewhere, this.#others);
      found = await this.#findHere(start);
    }
    if ("status" in found) return found;
    const { list } = found;
    const { ok } = await lists.fetch(list, this.#others);
    const bytes = await driver.read((store) => readBody(store, list.sha256));
    const files = bytes && await readList(this.#names, bytes);
    if (files !== undefined && "status" in files) return files;
    // A purge has removed the contents of its files. The others are still there.
    const isWhole = ok || files?.every((file) => this.#isPurged(file, found.facts.until) || this.#hasBody(file));
    if (files === undefined || !isWhole) {
      return { status: 503, error: "Some files of this preview are on no server now; try again" };
    }
    return { ...found, files };
  }

  #hasBody({ sha256, size = 0 }: ListedFile): boolean {
    return sha256 === undefined || size === 0 || this.#options.driver.read((store) => store.hasBody(sha256));
  }

  /** A folder below that of a preview in which it deletes files, and which has become private since a time. */
  #findClosedSince(
    files: readonly ListedFile[],
    { folder, since }: { readonly folder: string; readonly since: number },
  ): string | undefined {
    const folders = files.filter(({ sha256 }) => sha256 === undefined).flatMap(({ name }) =>
      foldersOf(name).slice(foldersOf(folder).length)
    );
    return new Set(folders).values().map((path) => `${path}/`).find((place) => {
      const marker = this.#names.look(markerNameOf(place));
      return marker !== undefined && isClosing(marker) && stampMillis(marker.stamp) > since;
    });
  }

  /** Whether a file was purged since a preview with it was made. `until` is when the preview ends. */
  #isPurged({ name, sha256 }: ListedFile, until = 0): boolean {
    return sha256 !== undefined && isPurgedSince(until - besideMs, this.#names.look(purgedFolder + name));
  }

  async #findHere(start: string): Promise<FoundPreview | Refused> {
    const prefix = besideFolder + start;
    const [found, other] = this.#options.driver.read((store) => store.versions({ prefix, limit: 2 }));
    if (found === undefined) return missing(start);
    if (other !== undefined) return { status: 409, error: `Several previews begin with ${start}` };
    const { sha256, size } = found;
    const facts = await this.#factsIn(found);
    const { key, until = 0 } = facts ?? {};
    if (facts === undefined || key === undefined || until < Date.now()) return missing(start);
    return { list: { sha256, size }, facts };
  }

  /** The facts in the first line of a list; `undefined` for every other file, which may be large. */
  async #factsIn(record: FileRecord): Promise<PreviewFacts | undefined> {
    if (factOf(record, "isContent")) return undefined;
    const body = this.#options.driver.read((store) => store.openBody(record.sha256));
    if (body === undefined) return undefined;
    try {
      for await (const start of body.chunks({ start: 0, end: Math.min(body.size, factsBytesMax) })) {
        return previewIn(start);
      }
      return undefined;
    } catch (error) {
      if (error instanceof ProtocolError) return undefined;
      throw error;
    } finally {
      body.close();
    }
  }

  /** Asks other servers for a list that this one lacks, for example because it has joined later. */
  async #findElsewhere(start: string): Promise<BodyName | Refused | undefined> {
    if (this.#searches >= searchesMax) {
      return { status: 503, error: "This server is searching for other previews; try again" };
    }
    this.#searches++;
    try {
      for (const address of this.#others) {
        const found = await this.#askFor(start, address);
        if (found !== undefined) return found;
      }
      return undefined;
    } finally {
      this.#searches--;
    }
  }

  async #askFor(start: string, address: Address): Promise<BodyName | undefined> {
    const { dialler } = this.#options;
    const request = { type: "GET", item: besideFolder + start } as const;
    try {
      const answer = await dialler.ask(address, request, { stallMs: answerMsMax });
      if (answer?.type !== "GET" || answer.status !== 200) return undefined;
      const { sha256, size } = answer;
      return sha256 === undefined || size === undefined ? undefined : { sha256, size };
    } catch (error) {
      log.debug(() => `cannot ask ${address} for a preview: ${String(error)}`);
      return undefined;
    }
  }

  /** The addresses of the other servers that can be asked. */
  get #others(): readonly Address[] {
    return this.#options.driver.node.circle.slice(1).flatMap(({ status, address }) =>
      status === "alive" ? [address] : []
    );
  }

  #isPublished(list: BodyName): boolean {
    return this.#options.driver.read((store) => store.hasBody(sha256Of(markOf(list))));
  }

  /** Notes for the server's log how many files a change replaces and deletes. */
  async #count(files: readonly ListedFile[], change: () => Promise<FileAnswer>): Promise<FileAnswer> {
    const isThere = (name: string) => {
      const record = this.#names.look(name);
      return record !== undefined && record.deleted !== true;
    };
    const existing: ListedFile[] = [];
    const gone = await findRefused(files, (file) => {
      const { name, sha256, replaces } = file;
      if (sha256 === undefined && !isThere(name)) {
        return { status: 404, error: "It was deleted already" };
      }
      if (replaces === undefined ? isThere(name) : replaces !== "") existing.push(file);
      return undefined;
    });
    const answer = await this.#options.objects.update(files, change);
    if (answer.status !== 200) return answer;
    return {
      ...answer,
      replaced: this.#options.counter.add(existing),
      ...(gone.size > 0 && { refused: namedRefusals(gone) }),
    };
  }
}

/**
 * The content of a small file that marks a preview as published. It is stored in the staging area. From then on,
 * browsers that have opened the preview get the site itself again.
 */
function markOf({ sha256 }: BodyName): Uint8Array {
  return new TextEncoder().encode(`published ${sha256}\n`);
}

/** The files that an answer names as refused, with advice for the user: as many as fit in a frame. */
function namedRefusals(refused: ReadonlyMap<string, Refused>, advice = ""): readonly RefusedFile[] {
  const named: RefusedFile[] = [];
  let bytes = 0;
  for (const [item, { status, error = "" }] of refused) {
    const file = { item, status, error: error + advice };
    // UTF-8 has at most three bytes for a UTF-16 unit.
    bytes += 3 * JSON.stringify(file).length;
    if (bytes > refusedBytesMax) break;
    named.push(file);
  }
  return named;
}

function missing(start: string): Refused {
  const error = `There is no preview ${start}: previews are kept for a week`;
  return { status: 404, error };
}
