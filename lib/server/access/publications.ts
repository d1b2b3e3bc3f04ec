/**
 * Lets the readers of a published folder go with it. This part adds lines to the change that moves, deletes or brings
 * back the folder, so its files and its publication change at one moment, whichever front end has asked.
 *
 * | the change                                                          | the publication           |
 * | ------------------------------------------------------------------- | ------------------------- |
 * | the owner renames the whole folder to an unused name at the top     | goes to that name         |
 * | any other move of the folder, or its deletion                       | ends                      |
 * | the owner undoes one of these                                       | is as it was before       |
 * | one of these for the site folder, a domain's folder, or a mount     | stays with the name       |
 * | files are deleted, even all; or a copy replaces the folder          | stays                     |
 *
 * The fact `removes` tells the deletion of a folder from that of its files (`lib/files/versions/path_removal.ts`). An empty
 * folder is deleted with its marker. A mirror may not say what it removes, but it marks an emptied folder that stays.
 *
 * A name is published only if that shows no file to anybody who could not read it before. Otherwise the change is made
 * all the same, and the folder is private. This server cannot see what others store meanwhile, as behind a partition.
 * So such a publication is **carried**, and shows only files that were written for it (`isUnshown`).
 */
import { usersOf } from "../../files/access/guards.ts";
import { listKeys } from "../../files/access/links.ts";
import { aclOf } from "../../files/access/private_folders.ts";
import { PublicationPast } from "../../files/access/publication_past.ts";
import { isCovered, rulesAfter } from "../../files/access/readers.ts";
import { privacyQuery } from "../../files/access/ring_privacy.ts";
import { SiteRules } from "../../files/access/site_rules.ts";
import type { Files, NamedChange } from "../../files/backend.ts";
import { currentRequester } from "../../files/client_changes.ts";
import { type ClientFile, isInRing } from "../../files/client_file.ts";
import { searchedForms } from "../../files/file_request.ts";
import { lastNameOf } from "../../files/history/recorded_moves.ts";
import { Moves } from "../../files/path_move.ts";
import { withPrivacy } from "../../files/view.ts";
import { unlessUnlisted, walk } from "../../files/walk.ts";
import { listedFilesMax } from "../../protocol/change_list.ts";
import { isClosing, isMarker, markerNameOf, setsPermission } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import {
  isPrivacyLine,
  isPublished,
  isTopFolder,
  privacyAfter,
  privateRingName,
  publicationOf,
  publishedMax,
  publishedPathOf,
} from "../../protocol/internal_files/privacy.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove, isHeadersFile, isWithin, quoteText, withName } from "../../protocol/records/name.ts";
import { depthOf } from "../../protocol/records/removal.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { findUpgradeNeed } from "../../protocol/wire/last_release.ts";
import { emptySha256, pageRecordsMax } from "../../ring/file_record.ts";
import { forEachInTurns, Turns } from "../../runtime/turn.ts";
import { describeFolderChanges, type FolderChange, type Keeper } from "../../status/folder_changes.ts";
import { isLateUpload } from "./late_uploads.ts";

/** The lines that a change needs besides its own, and the sentences for its client. */
export interface PlannedPublications {
  readonly added: readonly ListedFile[];
  readonly news: readonly string[];
}

/** A folder that a change fills, and that may be published. */
interface Arrival {
  readonly past: PublicationPast;
  /** The files that it gets, each with its present name if it is moved. */
  readonly files: readonly { readonly line: ListedFile; readonly from: string | undefined }[];
}

/** The domains of all servers. */
interface Domains {
  showsFilesOf(folder: string): boolean;
}

const unlisted = "this server cannot list its files now";

/** Plans the publications for the changes at one server. */
export class Publications {
  readonly #backend: Files;
  readonly #domains: Domains;

  constructor(backend: Files, domains: Domains) {
    this.#backend = backend;
    this.#domains = domains;
  }

  /** Whether a single write may begin or end a publication. It then has to be made as a change. */
  concerns(line: NamedChange): boolean {
    const backend = this.#backend;
    const { isPrivate, published = [] } = backend.privacy.now;
    if (!isPrivate || (line.sha256 !== undefined && undoneBy(line) === undefined)) return false;
    if (!backend.folderOf(line.name).hasRecords) return false;
    const [folders, undone] = [foldersOfLine(line), undoneBy(line)];
    if (undone === undefined) return folders.some((folder) => published.includes(folder) && removes(line, folder));
    return folders.map((folder) => new PublicationPast(folder, backend.look(publicationOf(folder))))
      .some((past) => past.wasBegunBy(undone) || past.wasEndedBy(undone));
  }

  async plan(lines: readonly NamedChange[]): Promise<PlannedPublications> {
    const backend = this.#backend;
    const mayConcern = lines.some((line) => line.sha256 === undefined || factOf(line, "restores") !== undefined);
    if (mayConcern) await backend.privacy.learn();
    // A change with such lines names the public folders itself.
    if (!mayConcern || !backend.privacy.now.isPrivate || lines.some(isPrivacyLine)) return { added: [], news: [] };
    const plan = new Plan(backend, { lines, keeperOf: (folder) => this.#keeperOf(folder) });
    await plan.make();
    return { added: plan.added, news: describeFolderChanges(plan.changes) };
  }

  #keeperOf(folder: string): Keeper | undefined {
    if (folder === this.#backend.privacy.now.site) return "site";
    if (this.#domains.showsFilesOf(folder)) return "domain";
    return this.#backend.folderOf(folder).hasRecords ? undefined : "mount";
  }
}

/** The plan for one change. */
class Plan {
  readonly added: ListedFile[] = [];
  readonly changes: FolderChange[] = [];
  readonly #backend: Files;
  readonly #lines: readonly ListedFile[];
  readonly #keeperOf: (folder: string) => Keeper | undefined;
  /** The lines of files and markers in each folder that is or was published. */
  readonly #linesAt = new Map<string, ListedFile[]>();
  readonly #pasts = new Map<string, PublicationPast>();

  constructor(
    backend: Files,
    { lines, keeperOf }: { lines: readonly ListedFile[]; keeperOf: (folder: string) => Keeper | undefined },
  ) {
    [this.#backend, this.#lines, this.#keeperOf] = [backend, lines, keeperOf];
  }

  async make(): Promise<void> {
    const backend = this.#backend;
    const published = backend.privacy.now.published?.filter((place) => place.endsWith("/")) ?? [];
    for (const record of (await backend.list(privacyQuery) ?? []).filter(isInRing)) {
      const folder = publishedPathOf(record.name);
      if (folder?.endsWith("/")) this.#pasts.set(folder, new PublicationPast(folder, record));
    }
    for (const folder of published) this.#pasts.set(folder, this.#pastOf(folder));
    await forEachInTurns(this.#lines, (line) => {
      for (const folder of foldersOfLine(line)) {
        if (this.#pasts.has(folder)) this.#linesAt.getOrInsert(folder, []).push(line);
      }
    });
    for (const folder of this.#linesAt.keys()) if (published.includes(folder)) await this.#leave(folder);
    for (const folder of this.#linesAt.keys()) {
      if (this.#pastOf(folder).hasEnded && !isPublished(backend.privacy.now, folder)) await this.#bringBack(folder);
    }
  }

  #pastOf(folder: string): PublicationPast {
    return this.#pasts.get(folder) ?? new PublicationPast(folder, this.#backend.look(publicationOf(folder)));
  }

  /** Ends the publication of a folder that the change moves or deletes, and passes it on after a rename. */
  async #leave(folder: string): Promise<void> {
    const lines = this.#linesAt.get(folder) ?? [];
    if (!await this.#isRemoved(folder)) return;
    const keeper = this.#keeperOf(folder);
    if (keeper !== undefined) {
      if (lines.some(({ name }) => !isMarker(name))) this.changes.push({ type: "kept", folder, keeper });
      return;
    }
    this.added.push(this.#pastOf(folder).ending());
    const to = await this.#findNewName(folder);
    if (to === undefined || isPublished(this.#backend.privacy.now, to)) {
      return void this.changes.push({ type: "ended", folder });
    }
    const reason = await this.#rename(folder, to);
    if (reason === undefined) this.changes.push({ type: "renamed", folder, to });
    else this.changes.push({ type: "ended", folder }, { type: "private", folder: to, reason });
  }

  async #isRemoved(folder: string): Promise<boolean> {
    const [lines, past] = [this.#linesAt.get(folder) ?? [], this.#pastOf(folder)];
    if (lines.some((line) => line.sha256 === undefined && past.wasBegunBy(undoneBy(line) ?? "-"))) return true;
    const removals = lines.filter((line) => removes(line, folder));
    if (removals.some(({ moved }) => moved)) return true;
    // Programs deploy by moving or copying a folder over the old one.
    if (lines.some(({ sha256 }) => sha256 !== undefined)) return false;
    if (removals.some((line) => factOf(line, "removes"))) return true;
    const isOfMirror = (line: ListedFile) => factOf(line, "series") && factOf(line, "removes") === undefined;
    const isUnmarked = lines.some(isOfMirror) && (await this.#listMarkers(folder))?.every(({ deleted }) => deleted);
    return (removals.length > 0 || isUnmarked === true) && (await this.#findStaying(folder))?.length === 0;
  }

  /** The name to which the change moves a folder with all its files. */
  async #findNewName(folder: string): Promise<string | undefined> {
    const moves = new Moves(this.#lines);
    const moved = new Set(moves.namesAt(folder));
    const files = moved.size === 0 ? undefined : await this.#list(folder);
    if (files === undefined) return undefined;
    const written = this.#namesWrittenAt(folder);
    const along = files.filter((file) => moved.has(file.name) || !(written.has(file.name) || isLateUpload(file)));
    const contents = along.length > 0
      ? along.map(({ name, sha256 }) => [name, sha256] as const)
      : [...moved].map((name) => [name, emptySha256] as const);
    return moves.findTarget(folder, new Map(contents));
  }

  /** Publishes the new name of a folder, or returns why it stays private. */
  async #rename(folder: string, to: string): Promise<string | undefined> {
    if (!isTopFolder(to)) return "it is not at the top";
    const past = this.#pastOf(to);
    const [there, markers] = [await this.#list(to), await this.#listMarkers(to)];
    if (there === undefined || markers === undefined) return unlisted;
    const isUsed = there.length > 0 || markers.some((marker) => !marker.deleted || isClosing(marker));
    if (isUsed || (!past.hasEnded && await this.#hasKey(to))) return "that name was in use";
    const moved = new Set(this.#linesAt.get(folder)?.flatMap(({ name, moved }) => moved ? name : []));
    const files = this.#lines.filter(({ name, sha256 }) => sha256 !== undefined && name.startsWith(to))
      .map((line) => ({ line, from: folder + line.name.slice(to.length) }));
    const other = files.find(({ from }) => !moved.has(from));
    return other ? `${quoteText(other.line.name)} comes from elsewhere` : await this.#publish({ past, files });
  }

  /** Whether a folder belongs to a key, whose user would not expect it to be public. */
  async #hasKey(folder: string): Promise<boolean> {
    const { shares = [] } = await listKeys(this.#backend, { isWhole: true }) ?? {};
    return shares.some(({ read, write }) => [...read, ...write].some((place) => isWithin(place, folder)));
  }

  /** Publishes a folder again whose move or deletion the change takes back. */
  async #bringBack(folder: string): Promise<void> {
    const [backend, past] = [this.#backend, this.#pastOf(folder)];
    const stored = (this.#linesAt.get(folder) ?? []).filter(({ sha256 }) => sha256 !== undefined);
    if (!stored.some((line) => factOf(line, "restores") !== undefined)) return;
    const deleted = new Set(this.#lines.flatMap(({ name, sha256 }) => sha256 === undefined ? name : []));
    const files: Arrival["files"][number][] = [];
    let unshown: string | undefined;
    await forEachInTurns(stored.filter(({ name }) => !isMarker(name)), (line) => {
      const last = lastNameOf(line.name, (name) => backend.look(name) ?? backend.past.versions(name)[0]);
      files.push({ line, from: deleted.has(last) && last !== line.name ? last : undefined });
      if (!this.#wasShown(line, past)) unshown ??= line.name;
    });
    const isUndo = stored.some((line) => past.wasEndedBy(undoneBy(line) ?? "-"));
    const isRenamedBack = await this.#endLaterName(folder, files);
    const keepPrivate = (reason: string) => void this.changes.push({ type: "private", folder, reason });
    if (!isUndo && !isRenamedBack) {
      return unshown === undefined && files.length > 0 ? keepPrivate("it was moved or deleted") : undefined;
    }
    const reason = await this.#findLaterUse(past) ?? (unshown && `${quoteText(unshown)} was not public`) ??
      await this.#publish({ past, files });
    if (reason === undefined) this.changes.push({ type: "back", folder });
    else keepPrivate(reason);
  }

  /** Whether a line restores a version that was public. */
  #wasShown(line: ListedFile, past: PublicationPast): boolean {
    const { stamp, name } = factOf(line, "restores") ?? {};
    if (stamp === undefined || name !== undefined) return false;
    const end = this.#backend.past.versions(line.name).findLast((record) => record.stamp > stamp);
    // With a site folder, no file in a published folder can keep a mark.
    const isMarked = this.#backend.privacy.now.site !== undefined && aclOf(line) === "private";
    return end !== undefined && past.hasShown(line, end.stamp) && !isMarked;
  }

  /**
   * Ends the publication that renames have passed on, if a restore to an earlier time empties that folder. Unlike an
   * undo, it names no command. Returns whether the files come from such a folder.
   */
  async #endLaterName(folder: string, files: Arrival["files"]): Promise<boolean> {
    const { line, from } = files.find(({ from }) => from !== undefined) ?? {};
    if (line === undefined || from === undefined) return false;
    const later = this.#backend.privacy.now.carried?.find((other) => from === other + line.name.slice(folder.length));
    if (later === undefined || this.#keeperOf(later) !== undefined) return false;
    if (this.added.some(({ name }) => name === publicationOf(later))) return true;
    const isFilled = this.#linesAt.get(later)?.some(({ sha256 }) => sha256 !== undefined);
    if (isFilled || (await this.#findStaying(later))?.length !== 0) return false;
    this.added.push(this.#pastOf(later).ending());
    this.changes.push({ type: "ended", folder: later });
    return true;
  }

  /** Says how a name has been used since its publication has ended; `undefined` if it has not. */
  async #findLaterUse({ folder, record }: PublicationPast): Promise<string | undefined> {
    const [backend, ended] = [this.#backend, record?.stamp ?? ""];
    const [staying, markers] = [await this.#findStaying(folder), await this.#listMarkers(folder)];
    if (staying === undefined || markers === undefined) return unlisted;
    if (staying[0] !== undefined) return `it also has ${quoteText(staying[0].name)}`;
    const isClosed = (backend.look(privateRingName)?.stamp ?? "") > ended ||
      [folder, ...foldersAbove(folder)].flatMap((above) => backend.past.versions(markerNameOf(above)))
        .some((marker) => marker.stamp > ended && setsPermission(marker) && isClosing(marker));
    if (isClosed) return "it was made private since";
    const written = this.#namesWrittenAt(folder);
    const isMade = markers.some(({ name, stamp, deleted }) => !deleted && stamp > ended && !written.has(name));
    return isMade ? "that name is in use again" : undefined;
  }

  /** Adds the line that publishes a folder, or returns why it stays private. */
  async #publish(arrival: Arrival): Promise<string | undefined> {
    const [backend, client] = [this.#backend, currentRequester()];
    if (client === undefined || client.mayRead !== undefined) return "only the owner can publish a folder";
    // An older server would not enforce the rules for a carried publication.
    if (findUpgradeNeed(backend.status().members) !== undefined) return "a server runs an older release";
    const added = [...this.added, arrival.past.beginning()];
    if (this.#lines.length + added.length > listedFilesMax) return "it has too many files for one change";
    const { published = [] } = privacyAfter(backend.privacy.now, this.added);
    if (published.length >= publishedMax) return `a ring has at most ${publishedMax} public folders`;
    const opened = await this.#findOpened(arrival, added);
    if (opened !== undefined) return `${quoteText(opened)} would lose its protection`;
    this.added.push(arrival.past.beginning());
    return undefined;
  }

  /** A file that would get more readers with these lines. The `_headers` of the site names folders by their paths. */
  async #findOpened({ files }: Arrival, added: readonly ListedFile[]): Promise<string | undefined> {
    const [backend, turns] = [this.#backend, new Turns()];
    const privacy = backend.privacy.now;
    const headers = this.#lines.filter(({ name }) => isHeadersFile(name));
    const before = new SiteRules(backend);
    const after = await rulesAfter(withPrivacy(backend, privacyAfter(privacy, added)), headers);
    for (const { line, line: { name }, from } of files) {
      if (turns.isOver) await turns.share();
      const stamp = factOf(line, "restores")?.stamp;
      const end = stamp && backend.past.versions(name).findLast((record) => record.stamp > stamp);
      if (end && factOf(end, "was")?.password && await after.passwordOf(name) === undefined) return name;
      if (from === undefined || !isPublished(privacy, from)) continue;
      // Where the site is `/`, marks move with their files (`marks.ts`).
      const guard = await (privacy.site === undefined ? before.passwordOf(from) : before.guardOf(from));
      if (
        guard === undefined ? await before.isLocked(from) : !isCovered(
          { users: usersOf(guard), place: name },
          await after.passwordOf(name),
        )
      ) return name;
    }
    return undefined;
  }

  #namesWrittenAt(folder: string): ReadonlySet<string> {
    return new Set(this.#linesAt.get(folder)?.map(({ name }) => name));
  }

  /** The files of a folder that the change leaves alone. */
  async #findStaying(folder: string): Promise<readonly ClientFile[] | undefined> {
    const written = this.#namesWrittenAt(folder);
    return (await this.#list(folder))?.filter(({ name }) => !written.has(name));
  }

  /** The markers of a folder and of those in it, with their tombstones. */
  async #listMarkers(folder: string): Promise<readonly ClientFile[] | undefined> {
    const markers = await this.#list(markerNameOf(folder), { tombstones: true });
    return markers?.filter(({ name }) => placeOf(name)?.startsWith(folder));
  }

  /** The records with a prefix; `undefined` if no server with all files answers. */
  async #list(prefix: string, { tombstones = false } = {}): Promise<readonly ClientFile[] | undefined> {
    const listIn = (form: string) =>
      Array.fromAsync(walk(this.#backend, { prefix: form, tombstones, limit: pageRecordsMax }));
    return (await unlessUnlisted(Promise.all(searchedForms(prefix).map(listIn))))?.flat().map(withName);
  }
}

/** The folders that have the file of a line, or its marker. */
function foldersOfLine({ name }: ListedFile): readonly string[] {
  return foldersAbove(placeOf(name) ?? "");
}

/** Whether a line in a folder deletes something because the client removes that folder, or one above it. */
function removes(line: ListedFile, folder: string): boolean {
  if (line.sha256 !== undefined || factOf(line, "restores") !== undefined) return false;
  const depth = factOf(line, "removes") ?? 0;
  return (depth > 0 && depth <= depthOf(folder)) || line.name === markerNameOf(folder);
}

/** The command that a line takes back. */
function undoneBy(line: ListedFile): string | undefined {
  return factOf(line, "restores")?.undoes;
}
