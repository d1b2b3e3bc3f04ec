/**
 * A mirror: keeps a folder equal with the ring, both ways.
 *
 * This file has the loop, and `DESIGN.md` lists the steps of a turn. A step is carried out only if both sides are still
 * as the plan expects. Otherwise the name is planned again. A file of the folder is destroyed only with a proof
 * (`proofs.ts`).
 *
 * `empty_folders.ts` does all this for folders without files. `missing_uploads.ts` sends the contents that no live server
 * has.
 */
import { databaseOf, isLog } from "../../file_kinds/sqlite_files.ts";
import { countText } from "../../runtime/counts.ts";
import { forEachInTurns, Turns } from "../../runtime/turn.ts";
import { ignoreFileName } from "../../sync/folder/excluded_files.ts";
import { LocalError } from "../../sync/local_error.ts";
import { FolderChanges } from "./act/folder_changes.ts";
import { MissingUploads } from "./act/missing_uploads.ts";
import { clearObstacles } from "./act/obstacles.ts";
import { RingChanges } from "./act/ring_changes.ts";
import { Transfers } from "./act/transfers.ts";
import { findDatabaseConflicts, findOpenSign, findOpenText, isOwnLog, isSpentLog } from "./databases/database_logs.ts";
import { prepareFolders, receiveFolders, sendFolders } from "./folders/empty_folders.ts";
import { closeLost, noteMissingFiles, noteMissingPaths, notePathPrivacy } from "./folders/private_folders.ts";
import { assertPathExists } from "./folders/renamed_folders.ts";
import { reportSplitFolders } from "./folders/renamed_here.ts";
import { settleReplaced } from "./folders/replaced_folders.ts";
import { holdBackMissing, withCarriedFiles } from "./folders/whole_moves.ts";
import { Bookkeeping, type Content, type Contents, type MirrorParts } from "./note/bookkeeping.ts";
import { Evidence } from "./note/evidence.ts";
import { isSameFile } from "./note/state.ts";
import { withAncestry } from "./observe/ancestry.ts";
import { withDoubts } from "./observe/doubted_files.ts";
import { withFormerNames } from "./observe/former_names.ts";
import { completePlan, decideSteps, type Entry, needsClosed, type Plan, planMirror } from "./plan.ts";
import { BacklogProgress } from "./report/backlog_progress.ts";
import { reportRepositories } from "./report/left_repositories.ts";
import { Reporter } from "./report/reporter.ts";
import { StuckFiles } from "./report/stuck_files.ts";
import { UnsentFiles } from "./report/unsent_files.ts";
import { type Due, DueNames } from "./wait/due_names.ts";
import { endOfTime, folderRestLeftMs } from "./wait/waiting.ts";
import { namesText } from "../../protocol/records/name.ts";

/** A turn looks at all files that wait. With many, the loop pauses for a millisecond for each of so many. */
const pausedFiles = { min: 2000, perMs: 200 };

/**
 * How often the mirror looks at the folder without an event, in milliseconds: while files wait, while a database is set
 * aside, and at rest.
 */
const lookMs = { busy: 1000, withDatabase: 5000, atRest: 30_000 };

/** The pause after a failure, in milliseconds. */
const retryMs = 1000;

/** A plan, and what it was made of. */
export interface Planned extends Pick<Due, "entries" | "contents"> {
  readonly plan: Plan;
}

/** A folder and a ring that are being kept equal. */
export class Mirror {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #names: DueNames;
  readonly #evidence: Evidence;
  readonly #ringChanges: RingChanges;
  readonly #folderChanges: FolderChanges;
  readonly #missingUploads: MissingUploads;
  readonly #unsent: UnsentFiles;
  readonly #stuck: StuckFiles;
  readonly #reporter: Reporter;
  readonly #progress: BacklogProgress;
  readonly #transfers: Transfers;
  /** The connection to the ring at the last turn. */
  #connection: unknown;
  /** The time at which many files began to change, by the monotonic clock. */
  #togetherSince = 0;
  /**
   * The stuck files when the user was told that the others are equal; `undefined` at the start, and after a failure.
   */
  #toldExceptions: string | undefined;
  /** Whether the mirror has started, or has planned files, since both sides were equal last. */
  #hasWorked = true;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
    this.#books = new Bookkeeping(parts);
    this.#transfers = new Transfers(parts, this.#books);
    const shared = { books: this.#books, transfers: this.#transfers };
    this.#names = new DueNames(parts, shared);
    this.#evidence = new Evidence(parts, this.#books);
    this.#ringChanges = new RingChanges(parts, shared);
    this.#folderChanges = new FolderChanges(parts, shared);
    this.#missingUploads = new MissingUploads(parts, shared);
    this.#unsent = new UnsentFiles(parts);
    this.#stuck = new StuckFiles(parts, { books: this.#books, uploads: this.#missingUploads });
    this.#reporter = new Reporter(parts, this.#unsent);
    this.#progress = new BacklogProgress(parts, this.#books);
  }

  /** Keeps both sides equal until the folder is gone, or `signal` aborts. The process may end at any moment. */
  async run(signal: AbortSignal): Promise<void> {
    const { path, selection, folder, ring, notes, alarm, clock } = this.#parts;
    const fail = (error: unknown) => {
      // The command has closed the state meanwhile, or a backup has overwritten it.
      if (signal.aborted || !folder.isThere) return alarm.ring();
      notes.reportFailure(path, error);
      this.#toldExceptions = undefined;
    };
    folder.open();
    const end = new AbortController();
    const stop = () => {
      this.#transfers.stop();
      alarm.ring();
    };
    signal.addEventListener("abort", stop, { signal: end.signal });
    const following = ring.follow(AbortSignal.any([end.signal, signal]), {
      onFailure: fail,
      onAnswer: () => this.#reporter.report(),
    });
    while (folder.isThere && !signal.aborted) {
      let nextMs = lookMs.busy;
      try {
        if (ring.isReady) {
          nextMs = Math.min(await this.#work(), folder.nextLookMs(clock.now()));
        } else {
          await selection.refresh();
          this.#evidence.noteRules();
          await folder.watch();
          await this.#unsent.refresh();
        }
      } catch (error) {
        // The rules may be unreadable, or the folder gone in the ring.
        this.#transfers.dropOutdated({ all: true });
        fail(error);
        this.#reporter.noteTurn({ isIdle: false, stuck: new Map([["", notes.explain(path, error)]]) });
        nextMs = retryMs;
      }
      const fileCount = folder.changed.size + ring.changed.size;
      if (fileCount >= pausedFiles.min && nextMs > 0) await clock.sleep(fileCount / pausedFiles.perMs, signal);
      await alarm.sleep(nextMs);
    }
    end.abort();
    await following;
  }

  /** Saves what was done so far, at the end of the mirror. */
  async save(): Promise<void> {
    this.#progress.end();
    await this.#folderChanges.keepLateWritesHere();
    this.#tellSetAside();
    await this.#books.save();
  }

  /** Plans the first comparison, and changes nothing. */
  async compare(): Promise<Plan> {
    const { selection, folder } = this.#parts;
    await selection.refresh();
    await folder.findChanges();
    // Otherwise `doubtFolders` would change the state.
    for (const [name, at] of folder.changedFolders) folder.settleFolder(name, at);
    await this.#evidence.collect();
    const due = await this.#names.collect(endOfTime);
    for (const blocked of due.blocked) {
      if ("obstacle" in blocked) this.#books.noteObstacle(blocked.name, blocked.obstacle);
    }
    return (await this.#plan(due)).plan;
  }

  /** Plans the due names. Returns their entries as the planner has seen them. */
  async #plan({ entries: due, waiting, contents }: Due): Promise<Planned> {
    const parts = this.#parts;
    const turns = new Turns();
    const doubted = await withDoubts(due, { contents, books: this.#books, parts });
    const checked = (await withAncestry(await withFormerNames(doubted, parts), parts)).map((entry) =>
      entry.local && isSpentLog(entry.name, parts) ? { ...entry, isSpent: true } : entry
    );
    const options = {
      copied: parts.state.fact("copied"),
      waiting: waiting.map((name) => ({ name, synced: parts.state.findFile(name) })),
    };
    await turns.share();
    const decisions = decideSteps(checked, options);
    await turns.share();
    const plan = completePlan(decisions, options);
    await turns.share();
    const open = await this.#findOpen(plan, contents);
    if (open.size === 0) return { plan, entries: checked, contents };
    const entries = checked.map((entry) => ({ ...entry, isOpen: open.has(databaseOf(entry.name)) }));
    return { plan: planMirror(entries, options), entries, contents };
  }

  /** The open databases among the files that a plan would replace. */
  async #findOpen({ ring, folder }: Plan, contents: Contents): Promise<ReadonlySet<string>> {
    const steps = [...ring, ...folder].filter((step) =>
      needsClosed(step) && (contents.has(step.name) || isLog(step.name))
    );
    const open = new Set<string>();
    await forEachInTurns(new Set(steps.map(({ name }) => databaseOf(name))), (name) => {
      if (findOpenSign(name, this.#parts) !== undefined) open.add(name);
    });
    return open;
  }

  /** Does what is due. Returns after how many milliseconds there is more to do. */
  async #work(): Promise<number> {
    const { tree, selection, folder, writer, ring, state, clock } = this.#parts;
    tree.refresh();
    await selection.refresh();
    await this.#unsent.refresh();
    this.#applyRules();
    for (const name of ring.takeLost()) this.#books.planAgain(name);
    if (ring.connection !== this.#connection) this.#books.endWaits();
    this.#connection = ring.connection;
    this.#books.retryFailures(clock.now());
    await folder.findChanges();
    await this.#evidence.collect();
    // With only a part of the rules, ignored files would be sent.
    const hasRules = !folder.isWriting(ignoreFileName);
    this.#transfers.dropOutdated({ all: !hasRules });
    // With only a part of the ring's changes, a renamed folder would seem deleted.
    if (!hasRules || !ring.isReady) return lookMs.busy;
    assertPathExists(this.#parts);
    await closeLost(this.#parts);
    await noteMissingPaths(this.#parts);
    await receiveFolders(this.#parts);
    const now = clock.now();
    if (!this.#names.expectsMore) this.#togetherSince = now;
    const leftMs = folderRestLeftMs({ since: this.#togetherSince, at: folder.touchedAt }, now);
    if (leftMs > 0) return leftMs;
    if (!ring.isReady) return lookMs.busy;
    const due = await this.#names.collect(now);
    await this.#progress.noteWork();
    // The disk may have been taken away meanwhile.
    if (!folder.isThere) return 0;
    await clearObstacles(due.blocked, { parts: this.#parts, books: this.#books });
    if (due.entries.length > 0) await this.#carryOut(await this.#plan(due));
    this.#hasWorked ||= due.entries.length > 0;
    // Downloads and replaced files may take space only for a moment.
    writer.aside.sweep({ checksSpace: !this.#transfers.isReceiving && !writer.hasReplaced });
    // More files may be about to be set aside.
    if (!this.#transfers.isReceiving) this.#tellSetAside();
    await writer.dropReplaced((path, record) => this.#folderChanges.keepLateWrite(path, record));
    await this.#folderChanges.databases.keepLateWrites();
    await this.#books.save();
    this.#evidence.settle();
    await settleReplaced(this.#parts);
    const foldersMs = await sendFolders(this.#parts, this.#names);
    if (ring.isReady) this.#missingUploads.begin();
    const isOpen = (name: string) => !this.#books.waitsForOthers(name);
    const isEqual = !folder.changed.keys().some(isOpen) && !ring.changed.keys().some(isOpen) &&
      this.#transfers.fileCount + folder.changedFolders.size + ring.markers.size === 0 &&
      ring.isReady && !ring.hasLost && !this.#missingUploads.isBusy;
    const isUnsent = (name: string) => folder.isWriting(name) || !this.#books.is(name, "held");
    this.#stuck.refresh(due.waiting.filter((name) => folder.changed.has(name) && isOpen(name) && isUnsent(name)));
    const stuck = this.#stuck.reasons;
    this.#reporter.noteTurn({ isIdle: isEqual, stuck, busyCount: this.#stuck.busyCount });
    if (stuck.keys().some((name) => folder.changed.has(name) && isOpen(name))) {
      this.#toldExceptions = undefined;
    }
    if (isEqual || stuck.size >= folder.changed.size + ring.changed.size) this.#progress.end();
    if (!isEqual) return Math.min(due.nextMs, foldersMs, lookMs.busy);
    if (this.#hasWorked && ring.connection !== undefined) {
      await notePathPrivacy(this.#parts);
      this.#hasWorked = false;
    }
    if (stuck.size === 0) writer.dropParts();
    // The next start has to list the ring again to find the files that are left there.
    const hasLeft = ring.missing.size > 0 ||
      this.#books.namesIn("leftInRing").length + this.#books.namesIn("withheld").length > 0;
    state.noteFact("digest", hasLeft ? "" : ring.digest);
    if (ring.connection !== undefined) this.#tellEqual([...stuck.keys()]);
    if (writer.hasReplaced || this.#stuck.hasUndecided) return lookMs.busy;
    return writer.aside.databases.isEmpty ? lookMs.atRest : lookMs.withDatabase;
  }

  /** Compares all files of both sides again if `.ringignore` or an audience has changed: others may take part now. */
  #applyRules(): void {
    const { selection, folder, ring, state } = this.#parts;
    state.noteFact("ignored", selection.ignored);
    this.#evidence.noteRules();
    if (selection.version === state.fact("rules") && selection.audiences === state.fact("audiences")) return;
    state.noteFact("audiences", selection.audiences);
    state.noteFact("digest", "");
    state.noteFact("rules", selection.version);
    for (const name of this.#books.namesIn("leftInRing")) this.#books.end(name, "leftInRing");
    this.#transfers.dropOutdated({ all: true });
    folder.noteNewRules();
    ring.requireComparison();
  }

  /** Says that nothing is left to do, unless it has said that with the same stuck files. */
  #tellEqual(stuck: readonly string[]): void {
    const { report, path, state, ring } = this.#parts;
    const word = stuck.every((name) => ring.missing.has(name)) ? "missing" : "stuck";
    const exceptions = stuck.length === 0
      ? ""
      : `, except for ${countText(stuck.length, [`that is ${word}`, `that are ${word}`])}${
        namesText(stuck.toSorted())
      }`;
    if (exceptions === this.#toldExceptions) return;
    this.#toldExceptions = exceptions;
    report.print(`${path}: ${countText(state.fileCount, "file")}, equal with the ring${exceptions}`);
  }

  /** Says which files were set aside, and which of those were given up. */
  #tellSetAside(): void {
    const { report, path, writer } = this.#parts;
    for (const line of writer.aside.takeLines(path)) report.warn(line);
  }

  async #carryOut({ plan: whole, entries, contents: read }: Planned): Promise<void> {
    const [contents, turns] = [new Map(read), new Turns()];
    const { ring, folder, state, alarm } = this.#parts;
    folder.replaced.noteChanges(entries);
    // A save would split a folder whose rename the mirror has missed.
    if (whole.ring.length > 0 && !await ring.confirmCurrent()) return;
    // The next plan has the other changes, under their new names.
    if (await this.#folderChanges.renameFolders({ plan: whole, entries, contents })) return alarm.ring();
    if (await this.#folderChanges.beginFollowing({ plan: whole, entries, contents })) return alarm.ring();
    await this.#folderChanges.closeEdited({ plan: whole, entries, contents });
    // A withheld log is one that the ring lacks.
    for (const name of whole.withheld) contents.delete(name);
    const databases = findDatabaseConflicts(whole, { contents, parts: this.#parts });
    for (const name of databases) await this.#folderChanges.databases.keepConflict(name);
    if (databases.length > 0) return alarm.ring();
    await turns.share();
    const carried = await withCarriedFiles(whole.ring, { entries, parts: this.#parts, books: this.#books });
    const plan = { ...whole, ring: await this.#ringChanges.withAllowedMoves(carried) };
    await noteMissingFiles({ steps: plan.ring, entries }, this.#parts);
    await this.#unsent.findHidden(plan.ring);
    reportSplitFolders(plan, this.#parts);
    await reportRepositories(entries, { parts: this.#parts });
    const allowed = holdBackMissing(plan.ring, { parts: this.#parts, books: this.#books });
    // These come first, as the other steps overwrite the state of their old names. The next plan has the rest.
    if (await this.#ringChanges.beginRenamed(allowed, contents)) return alarm.ring();
    await forEachInTurns(plan.notes, ({ name, record }) => {
      const content = contents.get(name);
      const before = state.findFile(name);
      const isNew = content !== undefined && content.sha256 !== before?.sha256;
      const isOwn = (!isNew && before?.isOwn === true) ||
        (content !== undefined && isOwnLog(name, { facts: content.facts, synced: before }));
      this.#books.noteEqual(name, record, content && { ...content, isOwn });
      if (isNew) this.#books.shareBlocks(name, content);
    });
    const planned = new Set(
      [...whole.ring, ...plan.ring, ...plan.folder, ...plan.notes].map(({ name }) => name).concat(plan.withheld),
    );
    const withheld = new Set(plan.withheld);
    for (const { name, past = "had" } of entries) {
      if (withheld.has(name)) this.#books.withhold(name, past === "had" ? "deleted" : past);
    }
    for (const entry of entries) {
      const { name } = entry;
      if (!planned.has(name) && !plan.open.has(databaseOf(name))) this.#settle(entry, contents.get(name));
    }
    this.#evidence.noteWithheld(plan.withheld);
    this.#evidence.reportSteps(plan.folder);
    this.#evidence.forgetMissing(plan.folder);
    await turns.share();
    await prepareFolders(plan.ring, this.#parts);
    await this.#folderChanges.begin(plan.folder, contents);
    for (const name of plan.open) {
      const text = findOpenText(name, this.#parts);
      if (text !== undefined) this.#books.postpone(name, new LocalError(text, { code: "inUse" }));
    }
    await turns.share();
    if (!folder.isThere || !ring.isReady) return;
    await this.#ringChanges.begin(allowed, contents);
  }

  /** Notes that the plan has nothing to do for a name. If only the facts of its file are new, it is not read again. */
  #settle({ name, local, remote }: Entry, content: Content | undefined): void {
    const { state } = this.#parts;
    const synced = state.findFile(name);
    const isTouched = synced !== undefined && content?.sha256 === synced.sha256 &&
      (!isSameFile(content.facts, synced.facts) || content.closedInode !== synced.closedInode);
    // A `chmod` has no step while the server is behind. The next scan finds it again.
    if (isTouched && local?.chmod === undefined) {
      const { facts, closedInode } = content;
      state.noteFile(name, { ...synced, facts, closedInode, isOwn: synced.isOwn || isOwnLog(name, { facts, synced }) });
    }
    this.#books.settle(name, remote?.stamp ?? "");
  }
}
