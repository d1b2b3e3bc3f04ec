/**
 * A mirror: keeps a folder equal with the ring, both ways.
 *
 * 1. `mirrored_folder.ts` and `mirrored_ring.ts` collect the names that may have changed.
 * 2. `due_names.ts` waits until they have come to rest. Files that change together are one change of the ring.
 * 3. `plan.ts` decides what to do.
 * 4. `ring_changes.ts` and `folder_changes.ts` carry out each step, if both sides are still as the plan expects. Otherwise
 *    the name is planned again.
 * 5. `state.ts` remembers what both sides have in common then.
 * 6. `stuck_files.ts` finds what stays behind, and `reporter.ts` tells the ring.
 *
 * `empty_folders.ts` does all this for folders without files.
 */
import { ignoreFileName } from "../folder/excluded_files.ts";
import { countText, namesText } from "../words.ts";
import { Bookkeeping, type Content, type Contents, type MirrorParts } from "./bookkeeping.ts";
import { withoutDeletedWrites } from "./deleted_writes.ts";
import { DoubtedFiles } from "./doubted_files.ts";
import { apartBytesMin, type Due, DueNames, togetherMin } from "./due_names.ts";
import { doubtFolders, prepareFolders, receiveFolders, sendFolders } from "./empty_folders.ts";
import { ExposedFiles } from "./exposed_files.ts";
import { FolderChanges } from "./folder_changes.ts";
import { LastingDeletions } from "./lasting_deletions.ts";
import { withOlderVersions } from "./lost_state.ts";
import { type FolderStep, type Plan, planMirror, type RingStep } from "./plan.ts";
import { Reporter } from "./reporter.ts";
import { forgetRestored } from "./restored_files.ts";
import { RingChanges } from "./ring_changes.ts";
import { isSameFile } from "./state.ts";
import { StuckFiles } from "./stuck_files.ts";
import { TaskQueue } from "./task_queue.ts";

/** Many files are changed together when nothing has changed for `togetherRestMs`, or after `togetherMsMax`. */
const togetherRestMs = 300;
const togetherMsMax = 10_000;

/**
 * A file that has got an older date may come from a backup, whose other files follow. The mirror waits until nothing has
 * changed for `olderRestMs`, or for `olderMsMax`.
 */
const olderRestMs = 1000;
const olderMsMax = 60_000;

/** How many large files are transferred at the same time. */
const apartAtOnceMax = 4;

/** How often the mirror looks at the folder without an event, in milliseconds: while files wait, and at rest. */
const lookMs = { busy: 1000, atRest: 30_000 };

/** The pause after a failure, in milliseconds. */
const retryMs = 1000;

/** A folder and a ring that are being kept equal. */
export class Mirror {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #names: DueNames;
  readonly #doubted: DoubtedFiles;
  readonly #lasting: LastingDeletions;
  readonly #ringChanges: RingChanges;
  readonly #folderChanges: FolderChanges;
  readonly #exposed: ExposedFiles;
  readonly #stuck: StuckFiles;
  readonly #reporter: Reporter;
  readonly #apartQueue = new TaskQueue(apartAtOnceMax);
  /** The time at which many files began to change, by the monotonic clock. */
  #togetherSince = 0;
  /** The time at which files began to get older dates. */
  #olderSince = Infinity;
  /** The stuck files when the user was told that the others are equal; `undefined` at the start, and after a failure. */
  #toldExceptions: string | undefined;

  constructor(parts: MirrorParts) {
    this.#parts = parts;
    this.#books = new Bookkeeping(parts);
    this.#names = new DueNames(parts, this.#books);
    this.#doubted = new DoubtedFiles(parts);
    this.#lasting = new LastingDeletions(parts, this.#books);
    this.#ringChanges = new RingChanges(parts, this.#books);
    this.#folderChanges = new FolderChanges(parts, this.#books);
    this.#exposed = new ExposedFiles(parts);
    this.#stuck = new StuckFiles(parts, this.#books);
    this.#reporter = new Reporter(parts);
  }

  /** Keeps both sides equal until the folder is gone, or `signal` aborts. The process may end at any moment. */
  async run(signal: AbortSignal): Promise<void> {
    const { path, selection, folder, ring, notes, alarm, clock } = this.#parts;
    const fail = (error: unknown) => {
      // The command has closed the state meanwhile, or a backup has overwritten it.
      if (signal.aborted || !folder.isThere) return alarm.ring();
      notes.noteFailure(path, error);
      this.#toldExceptions = undefined;
    };
    folder.open();
    const end = new AbortController();
    signal.addEventListener("abort", () => alarm.ring(), { signal: end.signal });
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
          await folder.watch();
        }
      } catch (error) {
        fail(error);
        this.#reporter.noteTurn({
          isIdle: false,
          stuck: new Map([["", notes.explain(path, error)]]),
        });
        nextMs = retryMs;
      }
      await alarm.sleep(nextMs);
    }
    end.abort();
    await following;
  }

  /** Saves what was done so far, at the end of the mirror. */
  async save(): Promise<void> {
    await this.#folderChanges.keepLateWritesHere();
    await this.#books.save();
  }

  /** Plans the first comparison, and changes nothing. */
  async compare(): Promise<Plan> {
    await this.#parts.selection.refresh();
    await this.#parts.folder.findChanges();
    // Otherwise `doubtFolders` would change the state.
    this.#parts.folder.changedFolders.clear();
    this.#doubted.collect();
    return await this.#plan(await this.#withOlderVersions(await this.#names.collect(Infinity)));
  }

  async #withOlderVersions(due: Due): Promise<Due> {
    const entries = await withOlderVersions(due.entries, {
      parts: this.#parts,
      books: this.#books,
    });
    return { ...due, entries };
  }

  async #plan({ entries, contents, waiting, leftCount }: Due): Promise<Plan> {
    const corrected = await this.#doubted.correct(entries, contents);
    return planMirror(await withoutDeletedWrites(corrected, this.#parts), {
      leftCount,
      doubted: this.#doubted.names,
      copied: this.#parts.state.fact("copied"),
      waiting: waiting.map((name) => ({ name, synced: this.#parts.state.findFile(name) })),
    });
  }

  /** Does what is due. Returns after how many milliseconds there is more to do. */
  async #work(): Promise<number> {
    const { tree, selection, folder, writer, ring, state, clock } = this.#parts;
    tree.refresh();
    await selection.refresh();
    this.#applyRules();
    for (const name of ring.lost) this.#books.planAgain(name);
    ring.lost.clear();
    this.#books.retryFailures(clock.now());
    await folder.findChanges();
    this.#doubted.collect();
    // With only a part of the rules, ignored files would be sent.
    if (folder.isWriting(ignoreFileName)) return lookMs.busy;
    await receiveFolders(this.#parts);
    const now = clock.now();
    if (folder.changed.size < togetherMin) this.#togetherSince = now;
    const leftMs = togetherRestMs - folder.restMs(now);
    if (leftMs > 0 && now > this.#togetherSince && now < this.#togetherSince + togetherMsMax) {
      return leftMs;
    }
    const due = await this.#names.collect(now);
    // The disk may have been taken away meanwhile.
    if (!folder.isThere) return 0;
    const olderMs = this.#waitForOlder(due.contents);
    if (olderMs > 0) return olderMs;
    if (await forgetRestored(due.contents, this.#parts)) return 0;
    if (due.entries.length > 0) await this.#carryOut(await this.#withOlderVersions(due));
    await writer.dropReplaced((path, record) => this.#folderChanges.keepLateWrite(path, record));
    await this.#books.save();
    this.#doubted.settle();
    await this.#exposed.warn();
    const foldersMs = await sendFolders(this.#parts, this.#names);
    const isEqual = folder.changed.size + ring.changed.size + this.#names.apart.size === 0 &&
      folder.changedFolders.size + ring.markers.size === 0 && ring.isReady;
    this.#stuck.refresh(
      due.waiting.filter((name) => folder.changed.has(name) && !this.#names.apart.has(name)),
    );
    const stuck = this.#stuck.reasons;
    this.#reporter.noteTurn({ isIdle: isEqual, stuck });
    if (stuck.keys().some((name) => folder.changed.has(name))) this.#toldExceptions = undefined;
    if (!isEqual) return Math.min(due.nextMs, foldersMs, lookMs.busy);
    if (stuck.size === 0) writer.dropParts();
    state.noteFact("restored", "");
    // The next start has to list the ring again to find the files that are left there.
    state.noteFact("digest", this.#books.leftInRing.size === 0 ? ring.digest : "");
    if (ring.connection !== undefined) this.#tellEqual([...stuck.keys()]);
    return writer.hasReplaced || this.#stuck.hasUndecided ? lookMs.busy : lookMs.atRest;
  }

  /** The milliseconds that all changes have to wait because files have got older dates. */
  #waitForOlder(contents: Contents): number {
    const { state, folder, clock } = this.#parts;
    const isOlder = ([name, { sha256, facts }]: [string, Content]) => {
      const synced = state.findFile(name);
      return synced !== undefined && synced.sha256 !== sha256 &&
        facts.modified < synced.facts.modified;
    };
    const now = clock.now();
    const leftMs = contents.entries().some(isOlder) ? olderRestMs - folder.restMs(now) : 0;
    this.#olderSince = leftMs > 0 ? Math.min(this.#olderSince, now) : Infinity;
    return now < this.#olderSince + olderMsMax ? leftMs : 0;
  }

  /** Compares all files of both sides again if `.ringignore` has changed: other files may take part now. */
  #applyRules(): void {
    const { selection, folder, ring, state } = this.#parts;
    state.noteFact("ignored", selection.ignored);
    if (selection.version === state.fact("rules")) return;
    state.noteFact("digest", "");
    state.noteFact("rules", selection.version);
    this.#books.leftInRing.clear();
    folder.noteNewRules();
    ring.requireComparison();
  }

  /** Says that nothing is left to do, unless it has said that with the same stuck files. */
  #tellEqual(stuck: readonly string[]): void {
    const { report, path, state } = this.#parts;
    const exceptions = stuck.length === 0
      ? ""
      : `, except for ${countText(stuck.length, ["that is stuck", "that are stuck"])}${
        namesText(stuck.toSorted())
      }`;
    if (exceptions === this.#toldExceptions) return;
    this.#toldExceptions = exceptions;
    report.print(
      `${path}: ${countText(state.fileCount, ["file", "files"])}, equal with the ring${exceptions}`,
    );
  }

  async #carryOut(due: Due): Promise<void> {
    const { entries, contents, waiting } = due;
    const { ring, folder, state } = this.#parts;
    const plan = await this.#plan(due);
    const unkept = await this.#ringChanges.keepLosers(plan.ring);
    if (unkept.size > 0) {
      const others = entries.filter(({ name }) => !unkept.has(name));
      return await this.#carryOut({ ...due, entries: others, waiting: [...waiting, ...unkept] });
    }
    // These come first, as the other steps overwrite the state of their old names. The next plan has the rest.
    if (await this.#ringChanges.putRenamed(plan.ring, contents)) return;
    for (const { name, record } of plan.notes) {
      const content = contents.get(name);
      const before = state.findFile(name);
      const isNew = content !== undefined && content.sha256 !== before?.sha256;
      const isOwn = !isNew && before?.isOwn === true;
      this.#books.noteEqual(name, record, content && { ...content, isOwn });
      if (isNew) this.#books.shareBlocks(name, content);
    }
    const planned = new Set([...plan.ring, ...plan.folder, ...plan.notes].map(({ name }) => name));
    for (const { name, remote } of entries) {
      if (!planned.has(name)) {
        this.#settle(name, { content: contents.get(name), stamp: remote?.stamp });
      }
    }
    if (plan.held.length > 0) this.#bringBack(plan.held);
    await this.#exposed.noteSteps(plan.ring);
    await prepareFolders(plan.ring, this.#parts);
    // Moved files are quick, and belong to one change with their deletions.
    const isApart = (step: RingStep | FolderStep) => {
      if (step.type === "get") return step.from === undefined && step.record.size > apartBytesMin;
      if (step.type !== "put" || step.from !== undefined) return false;
      return (contents.get(step.name)?.facts.size ?? 0) > apartBytesMin;
    };
    for (const step of plan.folder.filter(isApart)) {
      void this.#runApart(step.name, () => this.#folderChanges.carryOut([step], contents));
    }
    for (const step of plan.ring.filter(isApart)) {
      void this.#runApart(step.name, () => this.#ringChanges.carryOut([step], contents));
    }
    await this.#folderChanges.carryOut(plan.folder.filter((step) => !isApart(step)), contents);
    if (!folder.isThere || !ring.isReady) return;
    const steps = await this.#lasting.holdBack(plan.ring, entries);
    await this.#ringChanges.carryOut(steps.filter((step) => !isApart(step)), contents);
  }

  /** Notes that the plan has nothing to do for a name. If only the facts of its file are new, it is not read again. */
  #settle(
    name: string,
    { content, stamp = "" }: { content: Content | undefined; stamp: string | undefined },
  ): void {
    const { state } = this.#parts;
    const synced = state.findFile(name);
    const isTouched = synced !== undefined && content?.sha256 === synced.sha256 &&
      !isSameFile(content.facts, synced.facts);
    if (isTouched) state.noteFile(name, { ...synced, facts: content.facts });
    this.#books.settle(name, stamp);
  }

  /** Transfers a large file while others change, too. After a failure, waits before it is planned again. */
  async #runApart(name: string, change: () => Promise<void>): Promise<void> {
    const { folder, alarm, clock } = this.#parts;
    const begunAt = clock.now();
    this.#names.apart.add(name);
    try {
      await this.#apartQueue.run(() => folder.isThere ? change() : Promise.resolve());
    } catch (error) {
      this.#books.postpone(name, error);
    } finally {
      this.#names.apart.delete(name);
      // Somebody may have saved the file meanwhile.
      if (!folder.changed.has(name)) folder.changed.set(name, begunAt);
      alarm.ring();
    }
  }

  /** Downloads files again that may be missing by accident. */
  #bringBack(names: readonly string[]): void {
    const { report, path, ring, state, folder } = this.#parts;
    const files = countText(names.length, ["file", "files"]);
    const what = names.every((name) => this.#doubted.names.has(name))
      ? `${path} lacks ${files}${
        namesText(names)
      }. Perhaps nobody has deleted them, so they come back`
      : `All ${files} of ${path} were gone, and come back`;
    report.note(`${what} from the ring; to delete them, use ring delete`);
    doubtFolders(this.#parts);
    for (const name of names) {
      const record = ring.find(name);
      state.forget(name);
      folder.changed.delete(name);
      if (record !== undefined) ring.changed.set(name, record);
    }
  }
}
