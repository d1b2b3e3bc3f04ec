/**
 * Ends links when their file or folder is deleted or renamed, so that they never open a later one of that name.
 *
 * 1. Each server decides from its records (`lib/files/place_end.ts`). That also works for a deletion by a server that did
 *    not know the link: one of an older version, or one on the other side of a partition.
 * 2. Versions and tombstones are dropped some day, so the result is stored in a note. The server that makes the deletion
 *    writes it before it answers. Otherwise a server writes it that has found the same end for a minute: while it
 *    receives missed writes in any order, it may see an end that never was.
 * 3. An undo or a restore that brings the files back replaces the note, and the link works again. One that brings
 *    back a file from the time in between ends the link, before that file is written.
 *
 * A link does not follow a folder that is renamed: S3 and mirrors rename by copying and deleting, so the server would
 * have to guess the new name. The file of the key is never rewritten: after a partition, that could undo a click on End.
 */
import { markFolder } from "../../files/access/private_folders.ts";
import type { ClientFile } from "../../files/backend.ts";
import { receiveFile, sourceOf } from "../../files/file_request.ts";
import { folderOf } from "../../files/folder.ts";
import { effectOf, findEnd, hasOldFile, type KnownPlace } from "../../files/place_end.ts";
import type { Backend, LinkState } from "../../files/server_backend.ts";
import { sweepUploads } from "../../files/uploads/resumable.ts";
import { logger } from "../../log.ts";
import { decodeKey } from "../../protocol/own_files/access_key.ts";
import { decodeLinkNote, encodeLinkNote, type LinkNote, linkNoteOf } from "../../protocol/own_files/link_note.ts";
import { ownNames, placeOf } from "../../protocol/own_files/own_files.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { foldersAbove, foldersOf, isOwnFile } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { FileAnswer, ListedFile } from "../../ring/request.ts";
import { type Stamp, stampAt, stampMillis } from "../../ring/stamp.ts";
import { higherStamp } from "../../storage/store_rules.ts";
import { keepMsDefault } from "../../storage/version_rules.ts";
import { nextTurn } from "../../turn.ts";
import type { Driver } from "../driver.ts";
import type { Job } from "../jobs.ts";

/** How often all links are checked, in milliseconds. */
const sweepMs = 60_000;

/** How often a link can be brought back. */
const pausesMax = 100;

/** How many keys or files are read at a time. */
const pageRecords = 1000;

const log = logger("web");

/** A link to a file or a folder, and what this server has found out about it. */
interface Link extends KnownPlace {
  readonly name: string;
  /** The record of its key. */
  readonly record: FileRecord;
  /** Its note, and the stamp of that file. */
  noted?: { readonly stamp: Stamp; readonly note: LinkNote | undefined };
  /** The last result of `findEnd`, with the `filesVersion` and the number of repaired records at that time. */
  found?: ReturnType<typeof findEnd> & { readonly version: number; readonly repaired: number };
  /** The stamp of the deletion that has ended the link, as the last run of the job has found it. */
  swept?: Stamp | undefined;
}

/** The links of a ring, as one server knows them. */
export class LinkEnds implements Job {
  readonly purpose = "check the links";
  readonly pauseMs = sweepMs;
  readonly retryMs = sweepMs;
  readonly #backend: Backend;
  readonly #driver: Driver;
  /** By the names of their files. Other keys, and links to all files, have no `link`. */
  readonly #keys = new Map<string, { readonly stamp: Stamp; readonly link: Link | undefined }>();
  /** All links, as a cache: valid while `activity.ownFiles` is `version`. */
  #all: { readonly version: number; readonly links: readonly Link[] } = { version: -1, links: [] };
  /** Links of older releases do not say which folder they have met. Earlier deletions do not end them. */
  readonly #startedAt = stampAt(Date.now());

  constructor(backend: Backend, driver: Driver) {
    this.#backend = backend;
    this.#driver = driver;
  }

  /** The state of the key with this record. */
  stateOf(record: FileRecord): LinkState {
    const link = this.#linkOf(record);
    if (link === undefined) return { hasEnded: false };
    return { hasEnded: this.#endOf(link) !== undefined, resumed: this.#noteOf(link)?.resumed };
  }

  /** Makes a write with `send`, and then ends or resumes the links whose files it has deleted or brought back. */
  async handleWrite<Line extends ListedFile>(
    lines: readonly Line[],
    send: (lines: readonly Line[]) => Promise<FileAnswer>,
  ): Promise<FileAnswer> {
    if (this.#links.length === 0) return await send(lines);
    const { touched, removed, undoes } = summarize(lines);
    const isRemoved = ({ place }: Link) => foldersOf(place).some((folder) => removed.has(`${folder}/`));
    const isUndone = (link: Link) => undoes !== undefined && this.#noteOf(link)?.command === undoes;
    const links = this.#links.filter((link) => touched.has(link.place) || isRemoved(link) || isUndone(link));
    if (links.length === 0) return await send(lines);
    const resumed = links.filter((link) => touched.has(link.place) ? this.#isBroughtBack(link, lines) : isUndone(link));
    const sent = undoes === undefined ? lines : lines.map((line) => this.#keepFolder(line, links));
    const misled = links.filter((link) => this.#bringsOtherFile(link, lines));
    const ended = stampAt(Date.now());
    for (const link of misled) if (this.#endOf(link) === undefined) await this.#note(link, { ended });
    const answer = await send(sent);
    const { status, stamp = stampAt(Date.now()) } = answer;
    if (status >= 300) return answer;
    await this.#backend.past.whenReady();
    for (const link of links) {
      if (resumed.includes(link) && !misled.includes(link)) await this.#resume(link, { lines, stamp });
      else if (this.#noteOf(link)?.ended !== undefined) continue;
      else if (isRemoved(link) || await this.#hasLostLastFile(link, sent)) {
        const deletion = lines.find(({ sha256 }) => sha256 === undefined);
        const { command } = originOf(this.#backend.look(deletion?.name ?? "") ?? {});
        await this.#note(link, { ended: this.#endOf(link) ?? stamp, command });
      }
    }
    return answer;
  }

  /**
   * Stores the ends that it has found twice in a row. Removes the links that no undo can bring back, and the unfinished
   * uploads that have ended.
   */
  async run(): Promise<void> {
    const backend = this.#backend;
    for (const link of backend.isCurrent && !backend.isStopping ? this.#links : []) {
      const ended = this.#endOf(link);
      if (ended !== undefined && this.#noteOf(link)?.ended === undefined) {
        if (link.swept === ended) await this.#note(link, { ended });
      } else if (ended !== undefined && Date.now() - stampMillis(ended) > keepMsDefault) {
        const { name: item, stamp: replaces } = link.record;
        const { answer } = await backend.request({ type: "DELETE", item, replaces });
        if (answer.status < 300) {
          await backend.request({ type: "DELETE", item: linkNoteOf(link.name) });
        }
      }
      link.swept = ended;
      await nextTurn();
      if (backend.isStopping) return;
    }
    await sweepUploads(backend);
  }

  /** The stamp of the deletion that has ended a link. */
  #endOf(link: Link): Stamp | undefined {
    const { ended, resumed } = this.#noteOf(link) ?? {};
    if (ended !== undefined) return ended;
    const [version, { repaired }] = [this.#driver.filesVersion, this.#backend.activity];
    if (link.found?.version === version) return link.found.end;
    const { place, found } = link;
    const since = resumed ?? link.since;
    // Writes that this server has missed may show an earlier end.
    const isSettled = found?.repaired === repaired && found.end === undefined;
    const newest = isSettled ? higherStamp(since, found.newest) : since;
    const result = this.#driver.read((store) =>
      hasOldFile(store, { place, since: newest }) ? { end: undefined, newest } : findEnd(store, { ...link, since })
    );
    link.found = { ...result, version, repaired };
    return result.end;
  }

  /** Whether the deletions in a write have ended a link by leaving its place without files. */
  async #hasLostLastFile(link: Link, lines: readonly ListedFile[]): Promise<boolean> {
    const backend = this.#backend;
    const deletions = lines.filter((line) => line.sha256 === undefined && isAt(link, line.name));
    if (deletions.length === 0) return false;
    // The records also have the folder markers that the server has deleted with these files.
    if (backend.isCurrent && folderOf(backend, link.place).hasRecords) {
      return this.#endOf(link) !== undefined;
    }
    if (deletions.every((line) => effectOf(line, link) === "none")) return false;
    // A bucket or another server has to be asked.
    const files = await backend.list({ prefix: link.place, limit: 1 });
    return files !== undefined && !files.some(({ name }) => isAt(link, name));
  }

  /** Whether a link has ended, and a write puts only files into its place that were there before the end. */
  #isBroughtBack(link: Link, lines: readonly ListedFile[]): boolean {
    const ended = this.#endOf(link);
    if (ended === undefined) return false;
    const since = this.#noteOf(link)?.resumed ?? link.since;
    const versions = lines.filter(({ name, sha256 }) => sha256 !== undefined && !isOwnFile(name) && isAt(link, name))
      .map((line) => ({ name: line.name, stamp: factOf(line, "restores")?.stamp ?? ended }));
    // Still older versions belong to an earlier folder of this name.
    const isOfLink = ({ name, stamp }: { name: string; stamp: Stamp }) =>
      (this.#backend.past.versions(name).findLast((next) => next.stamp > stamp)?.stamp ?? "") > since;
    return versions.every(({ stamp }) => stamp < ended) && versions.some(isOfLink);
  }

  /** Whether a write restores a version at the place of a link that was written while the link had ended. */
  #bringsOtherFile(link: Link, lines: readonly ListedFile[]): boolean {
    const { pauses = [] } = this.#noteOf(link) ?? {};
    return pauses.length > 0 && lines.some((line) => {
      const { stamp = "" } = line.sha256 !== undefined && !isOwnFile(line.name) && factOf(line, "restores") || {};
      return isAt(link, line.name) && pauses.some(([ended, resumed]) => ended < stamp && stamp < resumed);
    });
  }

  /** Lets a link work again, unless its place has other files than those that a write has brought back. */
  async #resume(
    link: Link,
    { lines, stamp }: { readonly lines: readonly ListedFile[]; readonly stamp: Stamp },
  ): Promise<void> {
    const restored = new Set(lines.map(({ name }) => name.normalize()));
    const ended = this.#endOf(link) ?? "";
    // An undo leaves a file alone that has the same content as before.
    const isAsBefore = ({ name, sha256 }: ClientFile) =>
      sha256 !== undefined && this.#backend.past.versions(name).find(({ stamp }) => stamp < ended)?.sha256 === sha256;
    const isOther = (file: ClientFile) =>
      isAt(link, file.name) && !restored.has(file.name.normalize()) && !isAsBefore(file);
    for (let after: string | undefined = ""; after !== undefined;) {
      const files = await this.#backend.list({ prefix: link.place, after, limit: pageRecords });
      if (files === undefined || files.some(isOther)) return;
      after = files.length < pageRecords ? undefined : files.at(-1)?.name;
    }
    if (link.place.endsWith("/")) await markFolder(this.#backend, link.place);
    const pauses = [...this.#noteOf(link)?.pauses ?? [], [ended || stamp, stamp] as const];
    // Beyond the limit the link stays ended: the note has to be a small file.
    if (pauses.length <= pausesMax) await this.#note(link, { resumed: stamp, pauses });
  }

  /** Keeps the folders of links if an undo deletes a file that has come after them, even if it is their only one. */
  #keepFolder<Line extends ListedFile>(line: Line, links: readonly Link[]): Line {
    if (line.sha256 !== undefined || factOf(line, "restores") === undefined) return line;
    const around = links.filter((link) => isAt(link, line.name));
    if (around.length === 0) return line;
    const records = this.#backend.past.versions(line.name);
    const first = records[records.findIndex(({ deleted }) => deleted) - 1] ?? records.at(-1);
    const isLater = around.every(({ record }) => (first?.stamp ?? "") > record.stamp);
    return isLater ? { ...line, more: withFacts(line.more, { removes: 0 }) } : line;
  }

  async #note(link: Link, state: Omit<LinkNote, "key">): Promise<void> {
    const body = encodeLinkNote({
      ...this.#noteOf(link),
      ended: undefined,
      command: undefined,
      ...state,
      key: link.record.stamp,
    });
    const file = { name: linkNoteOf(link.name), size: body.length };
    const backend = this.#backend;
    const { answer } = await backend.request(await receiveFile(backend, file, sourceOf(body)));
    if (answer.status < 300) return;
    log.warn(() => `Cannot store the state of the link ${link.name}: ${answer.error}`);
  }

  #noteOf(link: Link): LinkNote | undefined {
    const record = this.#driver.look(linkNoteOf(link.name));
    if (record === undefined || record.deleted) return undefined;
    if (link.noted?.stamp !== record.stamp) {
      const note = decodeLinkNote(this.#textOf(record), link.record.stamp);
      link.noted = { stamp: record.stamp, note };
    }
    return link.noted.note;
  }

  get #links(): readonly Link[] {
    const version = this.#backend.activity.ownFiles;
    if (this.#all.version === version) return this.#all.links;
    const records: FileRecord[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const query = { prefix: ownNames.keys, after, limit: pageRecords, tombstones: false };
      const page: readonly FileRecord[] = this.#driver.read((store) => store.scan(query));
      records.push(...page);
      after = page.length < pageRecords ? undefined : page.at(-1)?.name;
    }
    const names = new Set(records.map(({ name }) => name));
    for (const name of this.#keys.keys()) if (!names.has(name)) this.#keys.delete(name);
    this.#all = { version, links: records.flatMap((record) => this.#linkOf(record) ?? []) };
    return this.#all.links;
  }

  #linkOf(record: FileRecord): Link | undefined {
    const known = this.#keys.get(record.name);
    if (known?.stamp === record.stamp) return known.link;
    const name = record.name.slice(ownNames.keys.length);
    const key = decodeKey(name, this.#textOf(record), record);
    if (key === undefined) return undefined;
    const { read, write, add = [], files = [], isLink, met } = key;
    const [place = ""] = [...read, ...write, ...add, ...files];
    const since = met === undefined
      ? higherStamp(this.#startedAt, record.stamp)
      : met < record.stamp
      ? met
      : record.stamp;
    const link = isLink && place !== ""
      ? { name, record, place: place.normalize(), since, isInbox: add.length > 0 && read.length === 0 }
      : undefined;
    this.#keys.set(record.name, { stamp: record.stamp, link });
    return link;
  }

  #textOf({ sha256 }: FileRecord): string {
    const body = this.#backend.openBody(sha256);
    try {
      return new TextDecoder().decode(body?.bytes);
    } finally {
      body?.close();
    }
  }
}

/** Whether a write deletes a file or a folder, or brings one back. */
export function concernsLinks(line: ListedFile): boolean {
  return (line.sha256 === undefined || factOf(line, "restores") !== undefined) && placeOf(line.name) !== undefined;
}

/**
 * The files and folders in which a write deletes or restores something, the folders that it removes, and the command that
 * it undoes.
 */
function summarize(lines: readonly ListedFile[]) {
  const [touched, removed] = [new Set<string>(), new Set<string>()];
  let undoes: string | undefined;
  for (const line of lines.filter(concernsLinks)) {
    const place = placeOf(line.name.normalize()) ?? "";
    const folders = foldersAbove(place);
    for (const name of [place, ...folders]) touched.add(name);
    const folder = folders[(factOf(line, "removes") ?? 0) - 1];
    if (folder !== undefined && line.sha256 === undefined) removed.add(folder);
    undoes ??= factOf(line, "restores")?.undoes;
  }
  return { touched, removed, undoes };
}

/** Whether a name is that of the file of a link, of a file in its folder, or of the marker of that folder. */
function isAt({ place }: Link, name: string): boolean {
  const normal = name.normalize();
  if (isOwnFile(name) || !place.endsWith("/")) return placeOf(normal) === place;
  return normal.startsWith(place);
}
