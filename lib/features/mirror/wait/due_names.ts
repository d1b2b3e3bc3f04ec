/**
 * Looks at each name that has changed on one side, and reads what `waiting.ts` and the planner need to know of it. The
 * three trees stay as they are.
 */
import pLimit from "p-limit";
import { hash } from "node:crypto";
import { optional } from "../../../protocol/field.ts";
import { foldersOf, nameError, parentOf } from "../../../protocol/records/name.ts";
import { system } from "../../../runtime/system/system.ts";
import { forEachInTurns, Turns } from "../../../runtime/turn.ts";
import { exclusionLines, exclusionSentence, reasonText } from "../../../sync/folder/excluded_files.ts";
import { hashFile, textBytesMax } from "../../../sync/folder/read_file.ts";
import { isMissing } from "../../../sync/local_error.ts";
import type { Blocked } from "../act/obstacles.ts";
import { batchBytesMax, type Transfers } from "../act/transfers.ts";
import { FolderIdentities } from "../folders/folder_identity.ts";
import type { Bookkeeping, Content, Contents, MirrorParts } from "../note/bookkeeping.ts";
import { type FileFacts, isSameFile, sizeAndDate, type SyncedFile } from "../note/state.ts";
import { findChmod, type FoundFile, nextClosedInode, type Obstacle, obstacles } from "../notice/local_tree.ts";
import type { Entry } from "../plan.ts";
import { choiceFor, type LeftOut } from "../report/notes.ts";
import { TurnBudget } from "./turn_budget.ts";
import {
  type Choice,
  chooseDue,
  endOfTime,
  fileRestLeftMs,
  type Observation,
  restMs,
  togetherMin,
  untilEvent,
  waitMsMax,
} from "./waiting.ts";

/** The names that are due, and the contents of their files. */
export interface Due extends Choice {
  readonly contents: Contents;
  readonly blocked: readonly Blocked[];
}

/** One look at all changed names. */
interface Turn {
  readonly now: number;
  readonly budget: TurnBudget;
  /** The contents of the files here that the ring has deleted. It may have moved them. */
  readonly erased: ReadonlySet<string>;
  /** Collects those of them whose files look unchanged, but have yet to be read again. */
  readonly unconfirmed: Set<string>;
  /** The contents that are being sent, and whose files have changed meanwhile. */
  readonly leaving: ReadonlySet<string>;
  /** The renamed folders that are getting the changes of others (`renamed_here.ts`). */
  readonly heldFolders: ReadonlySet<string>;
  /** Whether the folders of new files of the ring are absent here. */
  readonly free: Map<string, boolean>;
  /** Collects the contents of the files that are ready. */
  readonly contents: Map<string, Content>;
  /** Collects the files and folders of the ring that are left out. */
  readonly missed: LeftOut[];
  /** Collects the links and special files of the folder. */
  readonly links: string[];
  readonly blocked: Blocked[];
}

/** The changed names of one mirror. */
export class DueNames {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #transfers: Transfers;
  readonly #hashQueue = pLimit(1);
  /** The files of the folder that the ring has deleted, in lower case. They are collected once in a turn, if needed. */
  #deletedInRing: ReadonlySet<string> | undefined;
  /** Whether the last turn has found deletions in the folder. */
  #hasGone = false;
  /** The small file that was hashed last: it is searched for secrets next. */
  #lastRead: { name: string; sha256: string; bytes: Uint8Array } | undefined;

  constructor(parts: MirrorParts, { books, transfers }: { books: Bookkeeping; transfers: Transfers }) {
    this.#parts = parts;
    this.#transfers = transfers;
    this.#books = books;
  }

  /** Collects the names that have come to rest at the time `now`. */
  async collect(now: number): Promise<Due> {
    const { folder, ring, state, notes } = this.#parts;
    // Nothing is awaited before this list: the ring may begin to report the next change of many files.
    const changed = [...folder.changed.keys(), ...ring.changed.keys().filter((name) => !folder.changed.has(name))];
    const turn = await this.#beginTurn(now);
    const names = await this.#observeAll(changed, turn);
    const { contents, blocked, budget: { isCrowded } } = turn;
    notes.reportNotFetched(turn.missed);
    notes.reportLinks(turn.links);
    const gone = names.filter(({ type }) => type === "gone").map(({ name }) => name);
    this.#hasGone = gone.length > 0;
    const observations = {
      names,
      isCrowded,
      fileCount: state.fileCount,
      mayFindMore: folder.mayFindMore,
      hasRenamedFolder: new FolderIdentities(this.#parts).findUnsentRenamings(gone).size > 0,
    };
    return { ...chooseDue(observations, now), contents, blocked };
  }

  async #beginTurn(now: number): Promise<Turn> {
    this.#deletedInRing = undefined;
    const leaving = this.#transfers.findLeaving();
    const load = {
      changedCount: this.#parts.folder.changed.size,
      transferCount: this.#transfers.fileCount,
      hasGone: this.#hasGone,
    };
    const budget = new TurnBudget(now === endOfTime ? undefined : load);
    const { heldFolders } = this.#transfers;
    const erased = await this.#findErased();
    const found = { free: new Map(), contents: new Map(), missed: [], links: [], blocked: [] };
    return { now, budget, leaving, erased, unconfirmed: new Set(), heldFolders, ...found };
  }

  async #observeAll(names: readonly string[], turn: Turn): Promise<readonly Observation[]> {
    const observations: Observation[] = [];
    const turns = new Turns();
    for (const name of names) {
      const leftOver = this.#findLeftOver(name, turn);
      if (leftOver !== undefined) {
        observations.push(leftOver);
        continue;
      }
      if (turns.isOver) await turns.share();
      try {
        const observation = this.#recall(name, turn) ?? await this.#observe(name, turn);
        if (observation !== undefined) observations.push(observation);
      } catch (error) {
        if (isMissing(error)) this.#books.planAgain(name);
        else this.#books.postpone(name, error);
      }
    }
    if (turn.unconfirmed.size === 0) return observations;
    // The new name of a moved file waits for the old one. A download would lose the mode of the file.
    const waits = (one: Observation) => one.type === "ready" && turn.unconfirmed.has(one.entry.remote?.sha256 ?? "");
    return observations.map((one) => waits(one) ? unsettled(one.name, untilEvent) : one);
  }

  /** The observation of a new file that waits for a later turn again, as nearly all do in each turn of a first mirror. */
  #findLeftOver(name: string, { budget, erased }: Turn): Observation | undefined {
    const { folder } = this.#parts;
    const { progress } = this.#books.of(name);
    if (progress.type === "unread") {
      return budget.delaysHash(progress.at) && progress.at === folder.changed.get(name) ? progress : undefined;
    }
    const waits = progress.type === "queued" && !budget.admitsLeftOver && erased.size === 0;
    return waits && !folder.changed.has(name) ? { type: "queued", name } : undefined;
  }

  /** The observation of a name that needs no look at the disk in this turn. */
  #recall(name: string, turn: Turn): Observation | undefined {
    const { progress } = this.#books.of(name);
    if (progress.type === "held" && !this.#books.isTouched(name, "folder")) return { type: "held", name };
    if (progress.type === "held" || this.#books.isPostponed(name, turn.now)) return unsettled(name, untilEvent);
    this.#books.end(name, "unread");
    const isInHeld = turn.heldFolders.size > 0 && foldersOf(name).some((folder) => turn.heldFolders.has(folder));
    if (isInHeld && this.#parts.folder.changed.has(name)) return { type: "held", name };
    return this.#queues(name, turn) ? { type: "queued", name } : undefined;
  }

  async #findErased(): Promise<ReadonlySet<string>> {
    const { ring, state } = this.#parts;
    const names: string[] = [];
    ring.changed.forEach(({ deleted }, name) => deleted && names.push(name));
    const erased = new Set<string>();
    await forEachInTurns(names, (name) => {
      const synced = state.findFile(name);
      if (synced !== undefined) erased.add(synced.sha256);
    });
    return erased;
  }

  /**
   * Leaves a new file of the ring for a later turn if the budget is spent, unless it is a moved one. Returns whether it
   * has.
   */
  #queues(name: string, { budget, erased }: Turn): boolean {
    const { folder, ring, state } = this.#parts;
    const [record, wasQueued] = [ring.changed.get(name), this.#books.is(name, "queued")];
    const isQueued = record !== undefined && !record.deleted && !folder.changed.has(name) &&
      !erased.has(record.sha256) && (wasQueued || (this.#books.is(name, "changed") && !state.findFile(name))) &&
      !budget.spendDownload(wasQueued ? "leftOver" : "fresh");
    if (!isQueued) this.#books.end(name, "queued");
    else if (!wasQueued) this.#books.note(name, { progress: { type: "queued" } });
    return isQueued;
  }

  /**
   * Whether more changes are likely to follow: many files have changed, or one has got an older date, as from a backup.
   */
  get expectsMore(): boolean {
    const { folder, tree, state } = this.#parts;
    const names = folder.changed.keys().filter((name) => !this.#books.is(name, "held")).take(togetherMin).toArray();
    const isOlder = (name: string) => {
      const [facts, synced] = [tree.findFacts(name), state.findFile(name)];
      return facts !== undefined && synced !== undefined && facts.modified < synced.facts.modified;
    };
    return names.length === togetherMin || names.some(isOlder);
  }

  /** Whether files of the folder are about to be sent or deleted. Those that may take long do not count. */
  get isBusy(): boolean {
    const { folder, clock } = this.#parts;
    const isSlow = (name: string) =>
      this.#books.is(name, "held") || folder.isWriting(name) || this.#books.isPostponed(name, clock.now());
    return folder.mayFindMore || this.#transfers.isRemoving || !folder.changed.keys().every(isSlow);
  }

  /** Looks at a name on the disk. Returns `undefined` if it takes no part, or needs no plan. */
  async #observe(name: string, turn: Turn): Promise<Observation | undefined> {
    const { tree, selection, folder, ring, state, clock } = this.#parts;
    const leftOut = selection.findLeftOut(name);
    if (leftOut !== undefined) return this.#leaveOut(name, { leftOut, turn });
    if (ring.isInBucket(name)) return this.#passOver(name);
    const last = state.find(name);
    const synced = last?.sha256 === undefined ? undefined : last;
    const entry = { name, synced: last, remote: ring.find(name) };
    // The folder has never had this file.
    if (entry.remote?.deleted && last === undefined && !folder.changed.has(name)) return void this.#books.settle(name);
    if (last === undefined && this.#isInFreeFolder(name, turn)) return { type: "ready", name, entry };
    const found = tree.look(name);
    if (found.type === "reserved") return this.#leaveReserved(name, turn);
    const isChanged = synced !== undefined && (found.type !== "file" || !isSameFile(found.facts, synced.facts));
    // The event of this change has not arrived yet, and may show a rename. The name waits until the event resets its
    // time.
    if (isChanged && !folder.changed.has(name)) folder.noteChanged(name, clock.now() + waitMsMax.event);
    if (found.type === "file") return await this.#observeFile(entry, { found, synced, turn });
    // A folder has taken the place of the file, or only the case of its name has changed.
    const isReplaced = found.type === "folder" || found.type === "spelling";
    if (synced !== undefined && (found.type === "absent" || (isReplaced && !ring.hasNew(name)))) {
      return { type: "gone", name, entry, at: folder.changedAt(name) };
    }
    if (found.type === "absent") return { type: "ready", name, entry };
    return this.#observeObstacle(entry, { obstacle: found.type, turn });
  }

  /**
   * Whether a file of the ring needs no look, as its folder was absent in this turn. Its step checks the name again.
   */
  #isInFreeFolder(name: string, { free }: Turn): boolean {
    const { tree, folder } = this.#parts;
    if (folder.changed.has(name) || !system.allowsName(name)) return false;
    return free.getOrInsertComputed(parentOf(name), (parent) => tree.isFree(parent));
  }

  async #observeFile(
    entry: Entry,
    { found, synced, turn }: { found: FoundFile; synced: SyncedFile | undefined; turn: Turn },
  ): Promise<Observation | undefined> {
    const { folder, ring } = this.#parts;
    const [{ name, remote }, { facts }] = [entry, found];
    if (synced === undefined && nameError(ring.nameInRing(name))) return this.#passOver(name);
    const at = folder.changed.get(name);
    const isUnread = synced === undefined && at !== undefined && !this.#books.of(name).hashed &&
      facts.size <= batchBytesMax;
    if (isUnread && !turn.budget.spendHash(at, facts.size)) {
      const unread = { type: "unread", name, at, facts } as const;
      this.#books.note(name, { progress: unread });
      return unread;
    }
    const content = await this.#read(name, { found, synced, now: turn.now });
    if ("ms" in content) {
      const looksUnchanged = synced !== undefined && sizeAndDate(facts) === sizeAndDate(synced.facts);
      if (remote?.deleted && looksUnchanged) turn.unconfirmed.add(synced.sha256);
      const mayBeMoved = synced === undefined && this.#books.is(name, "hashing");
      return { type: "unsettled", name, ms: content.ms, facts, mayBeMoved };
    }
    const { sha256, isExecutable } = content;
    if (sha256 !== synced?.sha256 && sha256 !== remote?.sha256 && this.#isSecret(name, sha256)) {
      return void folder.passOver(name);
    }
    // A file that is renamed during its upload stays private only if the state has its old name.
    if (turn.leaving.has(sha256)) return unsettled(name, untilEvent);
    turn.contents.set(name, { ...content, closedInode: nextClosedInode(found, synced) });
    const [hasClosedMode, chmod] = [found.hasClosedMode, synced && findChmod(found, synced)];
    const local = { sha256, modified: facts.modified, isExecutable, hasClosedMode, chmod };
    return { type: "ready", name, entry: { name, local, remote, synced: entry.synced }, before: synced?.facts };
  }

  /** Looks at a name that something else than a file has. */
  #observeObstacle(entry: Entry, { obstacle, turn }: { obstacle: Obstacle; turn: Turn }): Observation | undefined {
    const { folder, ring, state } = this.#parts;
    const { name, remote } = entry;
    const isKnown = entry.synced?.sha256 !== undefined;
    const isRespelt = obstacle === "spelling" && !isKnown && ring.hasNew(name);
    if (isRespelt && this.#isLeaving(name)) return { type: "ready", name, entry };
    folder.settle(name);
    if (isKnown && remote?.deleted) {
      // The file may still be there when the obstacle has gone, unless a link has taken its place.
      if (obstacle === "link") turn.blocked.push({ name, deletion: remote });
      else this.#books.noteObstacle(name, obstacle);
    } else if (remote === undefined || remote.deleted || (obstacle === "twin" && !ring.changed.has(name))) {
      // The user is told about the twin, and not about each file below it.
      this.#books.settle(name);
      if (obstacle === "link") turn.links.push(name);
    } else if (obstacle === "folder" && state.names(name).some((file) => ring.changed.has(file))) {
      // The files in the folder may be about to be deleted.
      return unsettled(name, restMs.newFile);
    } else if (obstacle === "folder" || isRespelt) {
      turn.blocked.push({ name, obstacle });
      return unsettled(name, untilEvent);
    } else this.#books.noteObstacle(name, obstacle);
    return undefined;
  }

  /** Whether the ring has deleted a file whose name differs only by case: it was renamed. */
  #isLeaving(name: string): boolean {
    const { ring, state } = this.#parts;
    this.#deletedInRing ??= new Set(
      ring.changed.entries().filter(([name, { deleted }]) => deleted && state.findFile(name)).map(([name]) =>
        name.toLowerCase()
      ),
    );
    return this.#deletedInRing.has(name.toLowerCase());
  }

  /** Skips a name that a rule leaves out. A file of the ring is stuck then, unless it is ignored, or a system file. */
  #leaveOut(name: string, { leftOut, turn }: { leftOut: LeftOut; turn: Turn }): undefined {
    const { ring } = this.#parts;
    const { reason } = leftOut;
    const isInRing = ring.hasNew(name) || (this.#books.is(name, "leftInRing") && !ring.changed.has(name));
    this.#books.settle(name);
    if (!isInRing) return;
    if (reason === "ignored" || reason === "system") return void turn.missed.push(leftOut);
    const text = `${name} stays only in the ring: ${reasonText(reason)}`;
    // `stuck_files.ts` tells what to do about an inner mirror.
    const isInner = reason === "mirror";
    const code = isInner ? "inTheWay" : reason === "unfinished" ? "unfinishedDownload" : undefined;
    const advice = isInner ? "" : `. ${choiceFor(leftOut.name)}`;
    this.#books.note(name, {
      progress: { type: "leftInRing", reason: { reason: text + advice, ...optional("code", code) } },
    });
    if (!isInner) turn.missed.push(leftOut);
  }

  /** Skips a name that this system cannot have. The ring keeps its file, which is stuck, and is not tried again. */
  #leaveReserved(name: string, turn: Turn): undefined {
    const { ring } = this.#parts;
    const remote = ring.find(name);
    const isInRing = remote === undefined ? this.#books.is(name, "leftInRing") : !remote.deleted;
    if (remote?.deleted) turn.blocked.push({ name, deletion: remote });
    else this.#books.settle(name);
    if (!isInRing) return;
    const text = `${name} stays only in the ring: ${obstacles.reserved}`;
    this.#books.note(name, { progress: { type: "leftInRing", reason: { reason: text, code: "badName" } } });
    this.#parts.notes.warn(text);
  }

  /** Skips a file that the ring cannot have. `stuck_files.ts` tells the user. */
  #passOver(name: string): undefined {
    this.#books.settle(name);
    this.#parts.folder.passOver(name);
  }

  /** Finds out the content of a file, unless a program is still writing it. */
  async #read(
    name: string,
    { found, synced, now }: { found: FoundFile; synced: SyncedFile | undefined; now: number },
  ): Promise<Content | { readonly ms: number }> {
    const { folder, clock } = this.#parts;
    const { facts, isExecutable = synced?.isExecutable ?? false } = found;
    const isHashed = (known: { facts: FileFacts }) => isSameFile(facts, known.facts) && !folder.rewritten.has(name);
    const { hashed, progress } = this.#books.of(name);
    if (hashed === undefined && synced !== undefined && isHashed(synced)) {
      return { sha256: synced.sha256, facts, isExecutable };
    }
    if (folder.isWriting(name) || progress.type === "hashing") return { ms: untilEvent };
    const known = hashed !== undefined && isHashed(hashed) ? hashed.sha256 : undefined;
    if (known === undefined && facts.size > batchBytesMax && now !== endOfTime) {
      void this.#hashApart(name, facts);
      return { ms: untilEvent };
    }
    const ageMs = Math.abs(clock.date() - facts.modified);
    const ms = fileRestLeftMs({ at: folder.changedAt(name), ageMs, isNew: synced === undefined }, now);
    if (ms > 0) return { ms };
    return { sha256: known ?? await this.#hash(name, facts), facts, isExecutable };
  }

  /** Hashes a file. If it changes meanwhile, it has other facts, and no step is carried out with this hash. */
  async #hash(name: string, facts: FileFacts): Promise<string> {
    const { tree, folder } = this.#parts;
    folder.noteRead(name);
    const path = tree.pathOf(name);
    const bytes = facts.size <= textBytesMax ? Deno.readFileSync(path) : undefined;
    const sha256 = bytes ? hash("sha256", bytes, "hex") : await hashFile(path);
    this.#lastRead = bytes && { name, sha256, bytes };
    this.#books.note(name, { hashed: { sha256, facts } });
    return sha256;
  }

  async #hashApart(name: string, facts: FileFacts): Promise<void> {
    this.#books.note(name, { progress: { type: "hashing" } });
    try {
      await this.#hashQueue(() => this.#hash(name, facts));
    } catch (error) {
      if (!isMissing(error)) this.#books.postpone(name, error);
    } finally {
      this.#books.end(name, "hashing");
      this.#parts.alarm.ring();
    }
  }

  /** Whether a file must not be sent, because it contains a private key or the like. */
  #isSecret(name: string, sha256: string): boolean {
    const { selection, notes } = this.#parts;
    const last = this.#lastRead;
    this.#lastRead = undefined;
    const isRead = last?.name === name && last.sha256 === sha256;
    const reason = selection.reasonForContent(name, isRead ? last.bytes : undefined);
    if (reason === undefined && isRead) this.#books.contents.keep(name, { sha256, body: last.bytes });
    if (reason === undefined) return false;
    const file = { name, reason };
    const lines = reason === "key" ? exclusionLines([file]) : [exclusionSentence(file)];
    for (const line of lines) notes.warn(line);
    return true;
  }
}

function unsettled(name: string, ms: number): Observation {
  return { type: "unsettled", name, ms };
}
