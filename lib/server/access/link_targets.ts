/**
 * Decides which file or folder a link opens: it follows its folder, or ends with it, and never opens a later one of
 * that name.
 *
 * 1. Each server finds the end from its records (`lib/files/versions/path_removal.ts`). That also works for a deletion by
 *    a server that did not know the link, as on the other side of a partition.
 * 2. Versions and tombstones are dropped some day, so the result is stored in a note. The server that makes the
 *    deletion writes it before it answers. Otherwise a server writes it that has found the same end for a minute: while
 *    it receives missed writes in any order, it may see an end that never was.
 * 3. A move ends the link at its old path in the same way. If one change moves the whole folder
 *    (`lib/files/path_move.ts`) to a name that is unused and not public, its server then writes a note for that path.
 *    So whatever fails, the link opens no more than before. A published folder may keep its readers (`publications.ts`).
 * 4. An undo or a restore that brings the files back to one of its paths replaces that note, and the link works there
 *    again. One that brings back a file from a time in which the link was not there ends the link, before that file is
 *    written.
 * 5. The owner can give another path to a link that has lost its own. That is a note, too.
 * 6. A save by two moves only replaces a file (`isSaveByMoves`), so its link works again after the second.
 * 7. A mirror says when another folder has replaced one on its disk. No record shows that, so the end is only a note.
 *
 * The file of the key is never rewritten: after a partition, that could undo a click on End. Notes count only for the
 * key that they name.
 */
import { untilOf } from "../../files/access/key.ts";
import { listKeys } from "../../files/access/links.ts";
import { isPrivatePath, markerOf, markFolder } from "../../files/access/private_folders.ts";
import type { FileChange, Files, LinkState, NamedChange } from "../../files/backend.ts";
import { currentRequester } from "../../files/client_changes.ts";
import type { ClientFile } from "../../files/client_file.ts";
import { searchedForms } from "../../files/file_request.ts";
import { type Contents, Moves } from "../../files/path_move.ts";
import { StatusError } from "../../files/problem.ts";
import { sweepUploads } from "../../files/uploads/resumable.ts";
import { findStays } from "../../files/versions/earlier_names.ts";
import { effectOf, findEnd, hasOldFile, isSaveByMoves } from "../../files/versions/path_removal.ts";
import { unlessUnlisted, walk } from "../../files/walk.ts";
import { linkNoteOf, moveNotesOf } from "../../protocol/internal_files/link_note.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { publicationOf } from "../../protocol/internal_files/privacy.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import {
  foldersAbove,
  foldersOf,
  isHeadersFile,
  isInternalFile,
  isWithin,
  toName,
  topOf,
  withName,
} from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { FileAnswer, ListedFile } from "../../protocol/requests.ts";
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import { type Stamp, stampAt, stampLast, stampMillis } from "../../ring/stamp.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { forEachInTurns, nextTurn } from "../../runtime/turn.ts";
import { describeLeftKeys, describeLinkChanges, type LinkChange } from "../../status/link_changes.ts";
import { higherStamp } from "../../storage/store_rules.ts";
import { keepMsDefault } from "../../storage/versions/version_rules.ts";
import type { Driver } from "../driver/driver.ts";
import type { Job } from "../jobs.ts";
import { KnownLinks, type Link, linkAt } from "./known_links.ts";
import { isLateUpload, moveLateUploads } from "./late_uploads.ts";

/** How often all links are checked, in milliseconds. */
const sweepMs = 60_000;

/** How many links follow a change at the same time. Their notes share the syncs of the disk. */
const linksAtOnce = 64;

/** How often a link can be brought back. */
const pausesMax = 100;

/** A write whose links are known. */
export interface LinkedWrite<Line> {
  /** The lines to send. */
  readonly lines: readonly Line[];
  /** Ends, moves or resumes the links. The answer then says what has become of links and keys. */
  finish(answer: FileAnswer): Promise<FileAnswer>;
}

/** A write that the ring has made. */
interface Write {
  readonly lines: readonly ListedFile[];
  readonly stamp: Stamp;
  /** The ID of its command, if it is known. */
  readonly command: string | undefined;
}

/** A link at a path to which a write brings its files. */
interface Arrival {
  readonly link: Link;
  /** For a move, the names that the path may have afterwards. Absent if the files come back. */
  readonly names?: ReadonlySet<string>;
}

/** Lets the links of a ring follow their files, at one server. */
export class LinkTargets implements Job {
  readonly purpose = "check the links";
  readonly pauseMs = sweepMs;
  readonly retryMs = sweepMs;
  readonly #backend: Files;
  readonly #driver: Driver;
  readonly #links: KnownLinks;

  constructor(backend: Files, driver: Driver) {
    this.#backend = backend;
    this.#driver = driver;
    this.#links = new KnownLinks(backend, driver);
  }

  /** The state of the key with this record. */
  stateOf(record: FileRecord): LinkState {
    const link = this.#links.find(record);
    if (link === undefined) return { hasEnded: false };
    const [{ resumed, given } = {}, ended] = [this.#links.noteOf(link), this.#endOf(link)];
    return { hasEnded: ended !== undefined, ended, resumed, given, place: link.place };
  }

  /** See {@linkcode Admin.relink}. The link then is like a new one: it sees no versions from before. */
  async relink(record: FileRecord, place: string): Promise<void> {
    const known = this.#links;
    const failure = new StatusError(503, "The link cannot be changed just now; try again");
    if (!this.#backend.server.isCurrent) throw failure;
    const link = known.find(record);
    const ended = link && this.#endOf(link);
    if (link === undefined || ended === undefined) {
      throw new StatusError(409, "This share link still works, so it cannot be pointed at other files");
    }
    if (place.endsWith("/") !== link.place.endsWith("/")) {
      throw new StatusError(400, "A link to a folder needs a folder, and a link to a file needs a file");
    }
    if (place.endsWith("/")) await markFolder(this.#backend, place);
    else if (!(await this.#filesAt(place))?.length) throw new StatusError(404, "There is no such file");
    // Unlike this server's clock, the stamp of a write is later than all that it has stored.
    const given = await known.note(link, { ...known.noteOf(link), ended });
    if (given === undefined) throw failure;
    const state = { resumed: given, given, pauses: [] };
    if (await known.note(linkAt(link, { place, ...state }), state) === undefined) throw failure;
  }

  /** Ends the links in a folder that another one replaces, as far as the client may delete their paths. */
  async endIn(folder: string, mayWrite: (place: string) => boolean): Promise<FileAnswer> {
    const [known, replaced] = [this.#links, `${toName(folder)}/`];
    const links = known.all.filter((link) =>
      isWithin(link.place, replaced) && mayWrite(link.place) && this.#endOf(link) === undefined
    );
    const ended = stampAt(Date.now());
    await forEachAtOnce(links, { atOnce: linksAtOnce, act: async (link) => void await known.note(link, { ended }) });
    const answer = { type: "REPLACED", item: folder } as const;
    if (links.some((link) => this.#endOf(link) === undefined)) {
      return { ...answer, status: 503, error: "The share links cannot be changed just now; try again" };
    }
    const changes = links.flatMap((link) => this.#changeOf(link, { hasWorked: true, moves: new Moves([]) }));
    return withNews({ ...answer, status: 200 }, describeLinkChanges(changes, audience()));
  }

  /** Call this before a write is sent. Returns a promise only if the write concerns a link that works. */
  prepare<Line extends ListedFile>(lines: readonly Line[]): LinkedWrite<Line> | Promise<LinkedWrite<Line>> {
    const known = this.#links;
    const withLeftKeys = async (answer: FileAnswer) =>
      answer.status < 300 ? withNews(answer, await findLeftKeys(lines, this.#backend)) : answer;
    const concerned = known.all.length === 0 ? undefined : this.#findConcerned(lines);
    if (concerned === undefined || concerned.links.length === 0) return { lines, finish: withLeftKeys };
    const { links, undoes, isRemoved, isLastMove, findBack } = concerned;
    const working = new Set(links.filter((link) => this.#endOf(link) === undefined));
    const moves = new Moves(lines);
    const arrivals = new Map(links.map((link): [Link, Arrival | undefined] => {
      const back = findBack(link);
      return [link, back && { link: back }];
    }));
    const byPath = Map.groupBy(links, ({ place }) => place);
    const sent = undoes === undefined ? lines : lines.map((line) => this.#keepFolder(line, byPath));
    const before = async () => {
      for (const link of working) arrivals.set(link, arrivals.get(link) ?? await this.#findMove(link, moves));
      const ended = stampAt(Date.now());
      for (const link of working) if (this.#bringsOtherFile(link, lines)) await known.note(link, { ended });
    };
    const finish = async (answer: FileAnswer) => {
      const { status, stamp = stampAt(Date.now()) } = answer;
      if (status >= 300) return answer;
      await this.#backend.past.whenReady();
      const deletion = lines.find(({ sha256 }) => sha256 === undefined);
      const write = { lines, stamp, command: originOf(this.#backend.look(deletion?.name ?? "") ?? {}).command };
      const follow = async (link: Link) => {
        const arrival = arrivals.get(link);
        const isOpen = known.noteOf(link)?.ended === undefined;
        if (isOpen && (isRemoved(link) || await this.#hasLostLastFile(link, sent))) {
          await known.note(link, { ended: this.#endOf(link) ?? stamp, command: write.command });
        }
        if (arrival && (this.#endOf(link) !== undefined || isLastMove(link, arrival.link))) {
          await this.#arrive(arrival, write);
        }
        if (!working.has(link) && isSaveByMoves(this.#backend.past.versions(link.place), this.#endOf(link))) {
          await known.note(link, { resumed: stamp });
        }
      };
      await forEachAtOnce(links, { atOnce: linksAtOnce, act: follow });
      const changes = links.flatMap((link) => this.#changeOf(link, { hasWorked: working.has(link), moves }));
      for (const link of links.filter((link) => isRemoved(link) && arrivals.get(link)?.names)) {
        const [from, to] = [link.place, known.currentOf(link).place];
        if (to !== from) await moveLateUploads(this.#backend, { files: await this.#filesAt(from) ?? [], from, to });
      }
      return await withLeftKeys(withNews(answer, describeLinkChanges(changes, audience())));
    };
    return working.size === 0 ? { lines: sent, finish } : before().then(() => ({ lines: sent, finish }));
  }

  /**
   * For each link by its name: the paths that it has left, and those `after` a write, if a restore changes them. A
   * link that follows a move opens the same files, so that is left out.
   */
  async foresee(lines: readonly NamedChange[]): Promise<ReadonlyMap<string, { former: string[]; after?: string[] }>> {
    const [known, { links, isLastMove, findBack }] = [this.#links, this.#findConcerned(lines)];
    const deleted = new Set<string>(
      links.length === 0 ? [] : lines.flatMap(({ name, sha256 }) => sha256 === undefined ? name : []),
    );
    const foreseen = async (link: Link) => {
      const back = findBack(link);
      const isFree = back !== undefined && (this.#endOf(link) !== undefined || isLastMove(link, back) ||
        (await this.#filesAt(link.place))?.every(({ name }) => deleted.has(name)));
      if (isFree && await this.#mayArrive({ link: back }, { lines, stamp: stampLast })) return { after: [back.place] };
      return this.#bringsOtherFile(link, lines) && { after: [] };
    };
    return new Map(
      await Array.fromAsync(known.all, async (link) => {
        const former = known.formerOf(link).map(({ place }) => place);
        return [link.key.name, { former, ...(links.includes(link) && await foreseen(link)) }] as const;
      }),
    );
  }

  /** The links that a write may end, move or bring back, and the tests that decide this. */
  #findConcerned(lines: readonly ListedFile[]) {
    const known = this.#links;
    const { touched, removed, undoes, restores } = summarize(lines);
    const isRemoved = ({ place }: Link) => foldersOf(place).some((folder) => removed.has(`${folder}/`));
    const isUndone = (link: Link) => undoes !== undefined && known.noteOf(link)?.command === undoes;
    const isBack = (link: Link) =>
      (touched.has(link.place) ? this.#isBroughtBack(link, lines) : undefined) ?? isUndone(link);
    // The move of one file has two lines.
    const movedHere = lines.length === 2 ? lines.map(({ name }) => name) : [];
    const isConcerned = (link: Link) =>
      touched.has(link.place) || movedHere.includes(link.place) || isRemoved(link) || isUndone(link);
    const formerOf = (link: Link) =>
      restores ? known.formerOf(link).filter((former) => known.noteOf(former)?.ended !== undefined) : [];
    return {
      links: known.all.filter((link) => isConcerned(link) || formerOf(link).some(isConcerned)),
      undoes,
      isRemoved,
      // While its folder is still there, only the undo of the move that has brought it there takes a link away.
      isLastMove: (link: Link, former: Link) =>
        isUndone(former) && known.noteOf(former)?.ended === known.noteOf(link)?.resumed,
      findBack: (link: Link) =>
        [...formerOf(link), link].findLast((one) => isBack(one) && !this.#bringsOtherFile(one, lines)),
    };
  }

  /**
   * Stores the ends that it has found twice in a row. Removes the links that no undo can bring back, and the unfinished
   * uploads that have ended.
   */
  async run(): Promise<void> {
    const backend = this.#backend;
    for (const link of backend.server.isCurrent && !backend.server.isStopping ? this.#links.all : []) {
      const ended = this.#endOf(link);
      if (ended !== undefined && this.#links.noteOf(link)?.ended === undefined) {
        if (link.swept === ended) await this.#links.note(link, { ended });
      } else if (ended !== undefined && Date.now() - stampMillis(ended) > keepMsDefault) {
        const { name: item, stamp: replaces } = link.record;
        const { answer } = await backend.request({ type: "DELETE", item, replaces });
        for (const item of answer.status < 300 ? [linkNoteOf(link.key.name), moveNotesOf(link.key.name)] : []) {
          await backend.request({ type: "DELETE", item });
        }
      }
      link.swept = ended;
      await nextTurn();
      if (backend.server.isStopping) return;
    }
    await sweepUploads(backend);
  }

  /** The stamp of the deletion that has ended a link. */
  #endOf(link: Link): Stamp | undefined {
    const { ended, resumed } = this.#links.noteOf(link) ?? {};
    if (ended !== undefined) return ended;
    const [version, { repaired }] = [this.#driver.filesVersion, this.#backend.server.activity];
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

  /** Whether the deletions in a write have ended a link by leaving its path without files. */
  async #hasLostLastFile(link: Link, lines: readonly ListedFile[]): Promise<boolean> {
    const backend = this.#backend;
    const deletions = linesAt(link, lines).filter(({ sha256 }) => sha256 === undefined);
    if (deletions.length === 0) return false;
    // The records also have the folder markers that the server has deleted with these files.
    if (backend.server.isCurrent && backend.folderOf(link.place).hasRecords) {
      return this.#endOf(link) !== undefined;
    }
    if (deletions.every((line) => effectOf(line, link) === "none")) return false;
    // A bucket or another server has to be asked.
    const files = await backend.list({ prefix: link.place, limit: 1 });
    return files !== undefined && !files.some(({ name }) => isAt(link, name));
  }

  /**
   * Whether a link has ended, and a write puts only files into its path that were there before the end; `undefined` if
   * it puts no file there.
   */
  #isBroughtBack(link: Link, lines: readonly ListedFile[]): boolean | undefined {
    const ended = this.#endOf(link);
    if (ended === undefined) return false;
    const since = this.#links.noteOf(link)?.resumed ?? link.since;
    const versions = linesAt(link, lines).filter(({ name, sha256 }) => sha256 !== undefined && !isInternalFile(name))
      .map((line) => ({ name: line.name, stamp: restoredAt(link, line) ?? ended }));
    if (versions.length === 0) return undefined;
    // Still older versions belong to an earlier folder of this name.
    const isOfLink = ({ name, stamp }: { name: string; stamp: Stamp }) =>
      (this.#backend.past.versions(name).findLast((next) => next.stamp > stamp)?.stamp ?? "") > since;
    return versions.every(({ stamp }) => stamp < ended) && versions.some(isOfLink);
  }

  /**
   * Whether a write restores a version at the path of a link that was written with its end, or before it came back.
   */
  #bringsOtherFile(link: Link, lines: readonly ListedFile[]): boolean {
    const { pauses = [] } = this.#links.noteOf(link) ?? {};
    return pauses.length > 0 && linesAt(link, lines).some((line) => {
      const stamp = line.sha256 !== undefined && !isInternalFile(line.name) && restoredAt(link, line) || "";
      if (!pauses.some(([ended, resumed]) => ended <= stamp && stamp < resumed)) return false;
      if (stamp > link.record.stamp) return true;
      // The folder may have had this name before it was shared. The past of the files that came with it is its own.
      const { past } = this.#backend;
      const starts = past.versions(line.name).filter((one) => pauses.some(([, resumed]) => one.stamp === resumed));
      return !findStays(past, line.name, { starts }).some(({ versions }) =>
        versions.some((one) => one.stamp === stamp)
      );
    });
  }

  /** Finds the path to which a change moves all files of a link, if that name is unused. */
  async #findMove(link: Link, moves: Moves): Promise<Arrival | undefined> {
    const backend = this.#backend;
    const moved = moves.namesAt(link.place);
    if (moved.length === 0) return undefined;
    const listed = new Set(moved);
    const files = (await this.#filesAt(link.place))?.filter((file) => listed.has(file.name) || !isLateUpload(file));
    if (files === undefined) return undefined;
    const contents: Contents = files.length > 0
      ? new Map(files.map(({ name, sha256 }) => [name, sha256]))
      : new Map(moved.map((folder) => [folder, emptySha256]));
    const place = moves.findTarget(link.place, contents);
    if (place === undefined) return undefined;
    const former = this.#links.formerOf(link).find((other) => other.place === place);
    // A private folder keeps its marker when it is moved away.
    const isMarked = place.endsWith("/") && former === undefined && markerOf(backend, place)?.deleted !== true &&
      markerOf(backend, place) !== undefined;
    const isUsed = isMarked || (await this.#filesAt(place))?.length !== 0 ||
      backend.status().mounts?.some((mount) => isWithin(mount, place)) ||
      this.#links.all.some((other) => isWithin(other.place, place) && this.#endOf(other) === undefined);
    if (isUsed) return undefined;
    const names = new Set(contents.keys().map((name) => place + name.slice(link.place.length)));
    return { link: former ?? linkAt(link, { place, resumed: stampAt(0) }), names };
  }

  /** Whether the path of a link has no other files than those that a write brings there. */
  async #mayArrive({ link, names }: Arrival, { lines, stamp }: Omit<Write, "command">): Promise<boolean> {
    const backend = this.#backend;
    const { ended = this.#endOf(link) ?? stamp, pauses = [] } = this.#links.noteOf(link) ?? {};
    const brought = names ?? new Set(linesAt(link, lines).map(({ name }) => name));
    // An undo leaves a file alone that has the same content as before.
    const isAsBefore = ({ name, sha256 }: ClientFile) =>
      names === undefined && sha256 !== undefined &&
      backend.past.versions(name).find(({ stamp }) => stamp < ended)?.sha256 === sha256;
    const files = await this.#filesAt(link.place);
    if (!files?.every((file) => brought.has(file.name) || isAsBefore(file))) return false;
    const isAsPublic = backend.look(publicationOf(topOf(link.place)))?.stamp === stamp;
    // Beyond the limit the link stays ended: the note has to be a small file.
    return pauses.length < pausesMax && (names === undefined || isAsPublic || isPrivatePath(backend, link.place));
  }

  /** Lets a link open a path, if it may. */
  async #arrive(arrival: Arrival, { lines, stamp, command }: Write): Promise<void> {
    const [backend, known, { link, names }] = [this.#backend, this.#links, arrival];
    const { ended = names ? link.since : this.#endOf(link) ?? stamp, pauses = [] } = known.noteOf(link) ?? {};
    if (!await this.#mayArrive(arrival, { lines, stamp })) return;
    const left = known.currentOf(link);
    if (left.place !== link.place && known.noteOf(left)?.ended === undefined) {
      await known.note(left, { ended: stamp, command });
    }
    if (link.place.endsWith("/")) await markFolder(backend, link.place);
    await known.note(link, { resumed: stamp, pauses: [...pauses, [ended, stamp]] });
  }

  /** All files at a path; `undefined` if no server with all files answers. */
  async #filesAt(place: string): Promise<readonly ClientFile[] | undefined> {
    const found: (readonly ClientFile[])[] = [];
    for (const prefix of searchedForms(place)) {
      const files = place.endsWith("/")
        ? await unlessUnlisted(Array.fromAsync(walk(this.#backend, { prefix })))
        : await this.#backend.list({ prefix, limit: 1 });
      if (files === undefined) return undefined;
      found.push(files.map(withName).filter(({ name }) => isWithin(name, place)));
    }
    return found.flat();
  }

  /** The result of a write for a link, as it was before. A link whose time is over is not worth a word. */
  #changeOf(link: Link, { hasWorked, moves }: { hasWorked: boolean; moves: Moves }): readonly LinkChange[] {
    const { key, record, place: from } = link;
    if (untilOf(this.#backend, { ...key, record }) <= Date.now()) return [];
    const now = this.#links.currentOf(link);
    if (this.#endOf(now) === undefined) {
      return hasWorked && now.place === from ? [] : [{ type: "opens", from, to: now.place }];
    }
    return hasWorked ? [{ type: "ended", from, isMoved: moves.namesAt(from).length > 0 }] : [];
  }

  /** Keeps the folders of links if an undo deletes a file that has come after them, even if it is their only one. */
  #keepFolder<Line extends ListedFile>(line: Line, byPath: ReadonlyMap<string, readonly Link[]>): Line {
    if (line.sha256 !== undefined || factOf(line, "restores") === undefined) return line;
    const around = pathsOf(line.name).flatMap((place) => byPath.get(place) ?? []);
    if (around.length === 0) return line;
    const records = this.#backend.past.versions(line.name);
    const first = records[records.findIndex(({ deleted }) => deleted) - 1] ?? records.at(-1);
    // A file that has brought a link back has not come after it.
    const beginOf = (link: Link) => higherStamp(link.record.stamp, this.#links.noteOf(link)?.resumed ?? link.since);
    const isLater = around.every((link) => (first?.stamp ?? "") > beginOf(link));
    return isLater ? { ...line, more: withFacts(line.more, { removes: 0 }) } : line;
  }
}

/** Over HTTP, the sentences go into a header field for the web UI. */
function audience(): { readonly isForPage: boolean } {
  return { isForPage: currentRequester()?.linkNews !== undefined };
}

/** Adds sentences to the answer, and over HTTP to the reply. Guests learn nothing of others. */
export function withNews(answer: FileAnswer, news: readonly string[]): FileAnswer {
  const client = currentRequester();
  if (news.length === 0 || client?.isGuest) return answer;
  client?.linkNews?.push(...news);
  return { ...answer, linkNews: [...answer.linkNews ?? [], ...news] };
}

/** Whether a write deletes a file or a folder, or brings one back. */
export function concernsLinks(line: ListedFile): boolean {
  return (line.sha256 === undefined || factOf(line, "restores") !== undefined) && placeOf(line.name) !== undefined;
}

/**
 * The files and folders in which a write deletes or restores something, the folders that it removes, whether it
 * restores anything, and the command that it undoes.
 */
function summarize(lines: readonly FileChange[]) {
  const [touched, removed] = [new Set<string>(), new Set<string>()];
  let undoes: string | undefined;
  let restores = false;
  for (const { name, replacesFolder } of lines) if (replacesFolder) removed.add(placeOf(name) ?? "");
  for (const line of lines.filter(concernsLinks)) {
    const place = placeOf(line.name) ?? "";
    const folders = foldersAbove(place);
    for (const name of [place, ...folders]) touched.add(name);
    const folder = folders[(factOf(line, "removes") ?? 0) - 1];
    if (folder !== undefined && line.sha256 === undefined) removed.add(folder);
    // The undo of a key names its command only in a `_headers`, and brings back no link.
    if (!isHeadersFile(line.name)) undoes ??= factOf(line, "restores")?.undoes;
    restores ||= factOf(line, "restores") !== undefined;
  }
  return { touched, removed, undoes, restores };
}

/** The paths of the links that have a name as their file, as a file in their folder, or as its marker. */
function pathsOf(name: string): readonly string[] {
  return isInternalFile(name) ? [placeOf(name) ?? []].flat() : [name, ...foldersAbove(name)];
}

function isAt({ place }: Link, name: string): boolean {
  return pathsOf(name).includes(place);
}

/** The lines of each write by their paths. Otherwise each of a thousand links would read all lines. */
const indexes = new WeakMap<readonly ListedFile[], ReadonlyMap<string, readonly ListedFile[]>>();

function linesAt(link: Link, lines: readonly ListedFile[]): readonly ListedFile[] {
  return indexes.getOrInsertComputed(lines, () => {
    const index = new Map<string, ListedFile[]>();
    for (const line of lines) for (const place of pathsOf(line.name)) index.getOrInsert(place, []).push(line);
    return index;
  }).get(link.place) ?? [];
}

/** The stamp of the version that a line restores, if that version was at the path of a link. */
function restoredAt(link: Link, line: ListedFile): Stamp | undefined {
  const { stamp, name = line.name } = factOf(line, "restores") ?? {};
  return isAt(link, name) ? stamp : undefined;
}

/**
 * The sentences about the keys whose folders a change has moved away. Unlike a link, a key belongs to the name of its
 * folder. A client with a key learns nothing about other keys.
 */
async function findLeftKeys(lines: readonly ListedFile[], backend: Files): Promise<readonly string[]> {
  const folders = new Set<string>();
  await forEachInTurns(lines.filter(({ moved }) => moved), (line) => {
    const folder = foldersAbove(placeOf(line.name) ?? "")[(factOf(line, "removes") ?? 0) - 1];
    if (folder !== undefined) folders.add(folder);
  });
  if (folders.size === 0) return [];
  const { shares = [] } = await listKeys(backend, { isWhole: true }) ?? {};
  const own = shares.find(({ name }) => name === currentRequester()?.by);
  const keys = (own ? [own] : shares).map((key) => ({ ...key, places: [...key.read, ...key.write] }));
  return describeLeftKeys(keys, folders, audience());
}
