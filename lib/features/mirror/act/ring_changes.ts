/**
 * Passes the changes of the ring to `send`, batch by batch (`transfers.ts`), and notes their results. Files that change
 * together are one command.
 */
import pLimit from "p-limit";
import type { RingClient } from "../../../client/client.ts";
import { ReaderMap } from "../../../client/reader_map.ts";
import type { Remote } from "../../../client/remote.ts";
import { ChangedError, RingError } from "../../../client/ring_error.ts";
import { optional } from "../../../protocol/field.ts";
import { conflictText } from "../../../protocol/records/command_text.ts";
import { isFromGuest } from "../../../protocol/records/guest_files.ts";
import { foldersOf, isHeadersFile, namesText, parentOf, toName } from "../../../protocol/records/name.ts";
import { databaseOf, filesOfDatabase, isLog } from "../../../file_kinds/sqlite_files.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { countText, numberText, sizeText } from "../../../runtime/counts.ts";
import { Turns } from "../../../runtime/turn.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { sendWhereSpace } from "../../../sync/other_server.ts";
import { reportPrivate } from "../../../sync/report.ts";
import { closeFolders, planPrivate } from "../../../sync/send/private_paths.ts";
import { type Changed, type Result, send, type SendOptions } from "../../../sync/send/send.ts";
import type { Step } from "../../../sync/send/step.ts";
import { isOwnLog, rewritesOfDatabases } from "../databases/database_logs.ts";
import { FolderIdentities } from "../folders/folder_identity.ts";
import { findHeld } from "../folders/private_folders.ts";
import { endLinksBefore } from "../folders/replaced_folders.ts";
import { divideBatch } from "../folders/whole_moves.ts";
import type { Bookkeeping, Contents, MirrorParts } from "../note/bookkeeping.ts";
import { closedOnlyHere, unknownChangeTime } from "../note/state.ts";
import { filterByAsking, findVersion, listVersions } from "../observe/ring_versions.ts";
import type { Put, RingStep } from "../plan.ts";
import { hasSwitchedBranch } from "../report/branch_switch.ts";
import { undoText } from "../report/notes.ts";
import { isAddition, tellAdded, tellIgnoredLines, tellNewReaders } from "../report/published_files.ts";
import { keepPrivate, publicText } from "../start/mirrored_path.ts";
import { ConflictCopies, resolveClash } from "./conflict_copies.ts";
import { stepsToSend } from "./ring_steps.ts";
import { type Batch, cutBatches, type Group, groupSteps, type Transfers } from "./transfers.ts";

/** How many files that lose conflicts are downloaded at the same time. */
const losersAtOnceMax = 16;

/** How many bytes at the end of a file are compared with the last printed line. */
const tailBytes = 4096;

/**
 * From this number of files on, a return to older contents is an event. Editors and settings go back in one file all
 * day.
 */
const revertedMin = 2;

/** The plan that a batch is a part of. */
interface Command {
  readonly remote: Remote;
  readonly contents: Contents;
  /** How many new files all its batches have. Its undo would delete them, also in this folder. */
  readonly addedCount: number;
  /** The steps of all its batches that replace a content. The first batch that succeeds takes them for its report. */
  readonly replacing: Put[];
}

/** Changes the ring as the folder has changed. */
export class RingChanges {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #copies: ConflictCopies;
  readonly #transfers: Transfers;
  /** The file whose upload was printed last, and that line. */
  #printed = { name: "", line: "" };

  constructor(parts: MirrorParts, { books, transfers }: { books: Bookkeeping; transfers: Transfers }) {
    this.#parts = parts;
    this.#books = books;
    this.#transfers = transfers;
    this.#copies = new ConflictCopies(parts, books);
  }

  /** Begins to carry out some steps. Those that fail are planned again. */
  async begin(steps: readonly RingStep[], known: Contents): Promise<void> {
    if (steps.length === 0) return;
    const turns = new Turns();
    const rewrites = rewritesOfDatabases(steps, this.#parts);
    const contents = this.#withSynced(known, [...rewrites, ...steps.filter(isCarried)]);
    const command = this.#commandFor(steps, contents);
    const { databases = [], others = [] } = Object.groupBy(
      groupSteps([...steps, ...rewrites], (step) => bytesOf(step, contents)),
      (group) => isDatabase(group) ? "databases" : "others",
    );
    const batchOf = (group: Group<RingStep>, mode: SendOptions["mode"]): Batch => ({
      ...group,
      to: "ring",
      run: () => this.#carryOutDivided(group.steps, { ...command, mode }),
    });
    const batches = [
      ...databases.map((group) => batchOf(group, "whole")),
      ...cutBatches(others).map((group) => batchOf(group, "together")),
    ];
    await turns.share();
    this.#transfers.add(batches);
  }

  /** Adds the contents for these puts from the state. A carried file (`whole_moves.ts`) is hashed again later. */
  #withSynced(known: Contents, puts: readonly Put[]): Contents {
    const contents = new Map(known);
    for (const { name, from = name, successor } of puts) {
      const synced = this.#parts.state.findFile(from);
      if (synced === undefined) continue;
      const facts = successor === undefined ? synced.facts : { ...synced.facts, changed: unknownChangeTime };
      // A file that is carried out of a closed folder must not count as opened.
      const closedInode = successor === undefined ? synced.closedInode : undefined;
      contents.set(name, { sha256: synced.sha256, facts, isExecutable: synced.isExecutable, closedInode });
    }
    return contents;
  }

  #commandFor(steps: readonly RingStep[], contents: Contents): Command {
    const { remote, path } = this.#parts;
    const conflicts = steps.filter((step) => step.type === "put" && step.loser !== undefined).map(({ name }) => name);
    const names = conflicts.join(", ");
    const addedCount =
      steps.filter((step) => step.type === "put" && step.replaces === "" && step.from === undefined).length;
    const replacing = steps.filter((step) => step.type === "put").filter((step) => isWorthUndo(step));
    const what = `mirror ${path}${names && conflictText}${names}`;
    const kind = { type: "mirror", ...(conflicts.length > 0 && { conflicts }) } as const;
    const [carrier, ...others] = new Set(steps.map(({ name }) => this.#books.of(name).carriedBy));
    return {
      remote: carrier && others.length + conflicts.length === 0 ? carrier : remote.another(what, kind),
      contents,
      addedCount,
      replacing,
    };
  }

  /**
   * Turns the moves of files that the key may not delete into plain uploads. The deletions then fail by themselves. An
   * upload whose move has failed gets its old name, too.
   */
  async withAllowedMoves(planned: readonly RingStep[]): Promise<readonly RingStep[]> {
    const { remote, ring, hasKey } = this.#parts;
    const steps = planned.map((step) => {
      const oldName = this.#books.of(step.name).movedFrom;
      const isPlain = step.type === "put" && (step.from ?? step.oldName) === undefined;
      return isPlain && oldName !== undefined ? { ...step, oldName } : step;
    });
    const moves = steps.filter((step) => step.type === "put").filter(({ from }) => from);
    if (!hasKey || moves.length === 0) return steps;
    const isRefused = async (client: RingClient, { from = "" }: Put) =>
      !await listVersions(client, ring.nameInRing(from));
    const refused = new Set(await remote.ask((client) => filterByAsking(moves, (step) => isRefused(client, step))));
    return steps.map((step) => {
      if (step.type !== "put" || !refused.has(step)) return step;
      const { from = "", ...upload } = step;
      return from === step.name ? step : { ...upload, oldName: from };
    });
  }

  /** Keeps the files of the ring that these steps replace in conflicts. Returns the names that have to wait. */
  async #keepLosers(steps: readonly RingStep[]): Promise<ReadonlySet<string>> {
    const conflicts = steps.flatMap((step) =>
      step.type === "put" && step.loser !== undefined ? [{ ...step, record: step.loser }] : []
    );
    const waiting = new Set<string>();
    const keep = async ({ name, record, from, oldName = from }: Put & { record: FileRecord }) => {
      try {
        await this.#copies.keepLoser(name, record);
      } catch (error) {
        // The old name of a renamed file waits, too, so that the next plan still finds it.
        for (const one of new Set([name, oldName ?? name])) {
          waiting.add(one);
          this.#books.postpone(one, error);
        }
      }
    };
    await pLimit(losersAtOnceMax).map(conflicts, keep);
    return waiting;
  }

  /**
   * Begins to put the renamed files that the ring cannot move, unless their old names are plain public files. Each PUT
   * names the old name as its source, so the file stays private, or keeps its guest mark. Returns whether there were
   * such files.
   */
  async beginRenamed(steps: readonly RingStep[], contents: Contents): Promise<boolean> {
    const { remote, ring } = this.#parts;
    const puts = steps.filter((step) => step.type === "put");
    const act = async (client: RingClient, step: Put) =>
      await isPlain(client, ring.nameInRing(step.oldName ?? "")) ? [] : [step];
    const renamed = puts.filter(({ oldName }) => oldName);
    const dotSteps = (await Array.fromAsync(remote.each(renamed, { act }))).flat();
    if (dotSteps.length === 0) return false;
    // Moves come first: a renamed private folder becomes private itself only if it has no other files yet.
    const moves = puts.filter(({ from }) => from !== undefined);
    const left = new Set(moves.map(({ from }) => from));
    const renamings = await new FolderIdentities(this.#parts).findRenamingsOf(moves);
    const folders = new Set(renamings.values().map(({ from }) => from));
    const sources = new Set(renamed.map(({ oldName }) => oldName));
    const leavesFirst = (name: string) => !sources.has(name) && foldersOf(name).some((folder) => folders.has(folder));
    const removals = steps.filter(({ type, name }) => type === "remove" && (left.has(name) || leavesFirst(name)));
    const all = [...moves, ...removals, ...dotSteps];
    const command = this.#commandFor(all, this.#withSynced(contents, moves.filter(isCarried)));
    const run = async () => {
      await this.#carryOutDivided([...moves, ...removals], { ...command, mode: "together" });
      await this.#carryOut(dotSteps, { ...command, mode: "alone" });
    };
    const bytes = all.reduce((sum, step) => sum + bytesOf(step, contents), 0);
    this.#transfers.add([{ to: "ring", steps: all, bytes, run }]);
    return true;
  }

  /** Postpones a new file of a folder whose `_headers` has failed to move along. Returns whether it has. */
  #waitsForPasswords(step: RingStep): boolean {
    if (this.#parts.place.isPrivate || !isAddition(step) || isHeadersFile(step.name)) return false;
    const rules = foldersOf(step.name).map((folder) => `${folder}/_headers`).find((name) =>
      this.#books.of(name).movedFrom
    );
    if (rules === undefined) return false;
    this.#books.postpone(
      step.name,
      new LocalError(
        `New files are not uploaded until the ring has ${rules}, which may protect them. The mirror tries again`,
      ),
    );
    return true;
  }

  /** Whether somebody may have published or shared the folders of these files since they were selected. */
  async #hasOtherAudiences(names: readonly string[], remote: Remote): Promise<boolean> {
    const { ring: { audiences }, selection, state } = this.#parts;
    if (names.some((name) => selection.isClosed(name))) await remote.ask((client) => audiences.ask(client));
    return audiences.text !== state.fact("audiences");
  }

  async #carryOutDivided(batch: readonly RingStep[], options: Command & Pick<SendOptions, "mode">): Promise<void> {
    for (const steps of await divideBatch(batch, this.#parts)) await this.#carryOut(steps, options);
  }

  /** Carries out one change. Only renamed files go `alone`. */
  async #carryOut(
    planned: readonly RingStep[],
    { remote, contents, addedCount, replacing, mode }: Command & Pick<SendOptions, "mode">,
  ): Promise<void> {
    const { path, report, tree, place: { prefix, isPrivate } } = this.#parts;
    const unkept = await this.#keepLosers(planned);
    const names = planned.filter(isAddition).map(({ name }) => name);
    const moved = planned.filter((step) => step.type === "put" && step.from !== undefined).map(({ name }) => name);
    const held = await findHeld({ names, moved }, this.#parts);
    for (const [name, reason] of held) this.#books.postpone(name, reason);
    const steps = planned.filter((step) =>
      !unkept.has(step.name) && !held.has(step.name) && !this.#waitsForPasswords(step)
    );
    if (steps.length === 0) return;
    const areRenamed = mode === "alone";
    using _ = remote.keepConnection();
    const puts = steps.filter(({ type }) => type === "put").map(({ name }) => name);
    if (isPrivate && puts.length > 0 && !await remote.ask((client) => keepPrivate(client, prefix))) {
      for (const { name } of steps) {
        this.#books.postpone(name, new LocalError(publicText(prefix), { code: "wouldPublish" }));
      }
      return;
    }
    // The next plan has the files that still take part.
    if (await this.#hasOtherAudiences(puts, remote)) return this.#parts.alarm.ring();
    for (const step of steps) {
      if (step.type === "put" && (step.from ?? step.name) !== step.name) {
        this.#books.note(step.name, { movedFrom: step.from });
      }
    }
    await endLinksBefore(steps, this.#parts);
    const exposure = await tellNewReaders(steps, this.#parts);
    const listed = await this.#parts.selection.findListed(puts);
    const privateParts = await planPrivate(remote, listed);
    try {
      await closeFolders(remote, privateParts);
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
      return await this.#reconsider(steps, new Map(steps.map(({ name }) => [name, error])));
    }
    const { sent, onlyHere } = await stepsToSend(steps, {
      ...this.#parts,
      remote,
      contents,
      kept: this.#books.contents,
    });
    // A renamed folder has taken its password away from the old name.
    const hasLeft = (name: string) => !exists(tree.pathOf(parentOf(this.#parts.ring.localName({ name }))));
    const options: SendOptions = { mode, report, ...(!areRenamed && { privateParts }), ...(!isPrivate && { hasLeft }) };
    const failed = new Map<string, unknown>();
    const done: RingStep[] = [];
    // Closing a database deletes its logs. The summary does not count that as a deletion.
    const isBesideDatabase = ({ name }: RingStep) => isLog(name) && tree.findFacts(databaseOf(name)) !== undefined;
    const renamings = await new FolderIdentities(this.#parts).findRenamingsOf(steps);
    const renameLines = new Set<string>();
    const turns = new Turns();
    for await (const result of withRefusals([...sent.keys()], { remote, options })) {
      if (turns.isOver) await turns.share();
      // The next plan has these steps again.
      if (result.type === "left") continue;
      const ofFile = sent.get(result.step) ?? [];
      const renaming = ofFile[0] && renamings.get(ofFile[0]);
      for (const step of ofFile) {
        if (result.type === "failed") failed.set(step.name, result.error);
        else if (result.answer.status === 412) {
          // Somebody else has put the same content meanwhile. The record is no write of this folder.
          failed.set(step.name, new RingError("conflict", `${step.name} was changed in the ring`));
        } else {
          if (step.type === "put" || !isBesideDatabase(step)) done.push(step);
          this.#handleChanged(step, { answer: result.answer, contents, remote, isOnlyHere: onlyHere.has(step.name) });
          if (renaming !== undefined) renameLines.add(`renamed ${renaming.from}/ to ${renaming.to}/ in the ring`);
          else if (step.type === "remove") report.print(`deleted ${step.name} in the ring`);
          else this.#printPut(step.name, contents.get(step.name)?.facts.size ?? 0);
        }
        if (areRenamed && step.type === "put") this.#finishRenamed(step, failed);
      }
    }
    if (exposure !== undefined && done.length > 0) this.#parts.notes.forget(exposure);
    for (const line of renameLines) report.print(line);
    reportPrivate(remote, report);
    this.#noteDeletion(steps, remote.commandId);
    if (done.length > 1) {
      const putCount = done.filter(({ type }) => type === "put").length;
      const counts = `${numberText(putCount)} put, ${numberText(done.length - putCount)} deleted in the ring`;
      const also = addedCount === 0 ? "" : `, and delete ${countText(addedCount, "new file")} everywhere`;
      const undo = done.some(isWorthUndo) ? `; to undo this${also}: ${undoText(remote.commandId, this.#parts)}` : "";
      report.print(`${path}: ${counts}${undo}`);
    }
    await this.#reconsider(steps, failed);
    tellIgnoredLines(done, this.#parts);
    await tellAdded(done, this.#parts);
    if (done.length > 0) await this.#reportReverted(replacing.splice(0), remote);
  }

  /**
   * Reports the files to which a command gives the contents of older versions. A backup may have been copied by
   * mistake.
   */
  async #reportReverted(puts: readonly Put[], remote: Remote): Promise<void> {
    const { ring, notes, report } = this.#parts;
    if (puts.length < revertedMin) return;
    const isOlder = async (client: RingClient, { name, sha256, replaces }: Put) => {
      const isSame = (one: FileRecord) => one.sha256 === sha256 && one.size > 0 && one.stamp < replaces;
      return await findVersion(client, ring.nameInRing(name), isSame) !== undefined;
    };
    const reverted = await remote.ask((client) => filterByAsking(puts, (put) => isOlder(client, put)));
    const names = reverted.map(({ name }) => name).sort();
    const { length: count, 0: name = "" } = names;
    if (count < revertedMin || names.every((name) => hasSwitchedBranch(name, this.#parts))) return;
    const command = remote.commandId;
    notes.noteEvent({ type: "revert", name, count, ...optional("command", command) });
    report.warn(
      `${numberText(count)} files went back to older contents${namesText(names)}; ` +
        `to undo this: ${undoText(command, this.#parts)}`,
    );
  }

  /** Notes the files that a command has deleted, and not only moved. */
  #noteDeletion(steps: readonly RingStep[], command: string | undefined): void {
    const { state, notes } = this.#parts;
    const moved = new Set(steps.map((step) => step.type === "put" ? step.from : undefined));
    const deleted = steps.filter(({ type, name }) => type === "remove" && !moved.has(name) && !state.findFile(name));
    const [first] = deleted;
    if (first !== undefined && !deleted.every(({ name }) => hasSwitchedBranch(name, this.#parts))) {
      notes.noteEvent({ type: "deletion", name: first.name, count: deleted.length, ...optional("command", command) });
    }
  }

  /** Handles the result of the PUT of a renamed file. */
  #finishRenamed({ name, oldName = name, isExecutable }: Put, failed: Map<string, unknown>): void {
    // The old name waits, too, so that the next plan still finds it.
    if (failed.has(name)) return void failed.set(oldName, failed.get(name));
    const { state } = this.#parts;
    const synced = state.findFile(name);
    if (!isExecutable || synced === undefined) return;
    // A PUT cannot set the executable bit. The next plan does.
    state.noteFile(name, { ...synced, isExecutable: false });
    this.#books.planAgain(name);
  }

  /** Notes a step that the ring has carried out. */
  #handleChanged(
    step: RingStep,
    { answer: { stamp = "" }, contents, remote, isOnlyHere }:
      & { answer: Changed; isOnlyHere: boolean }
      & Pick<Command, "contents" | "remote">,
  ): void {
    const { writer, tree, ring, state } = this.#parts;
    const { name } = step;
    ring.noteOwnChange();
    if (step.type === "remove") this.#books.noteEqual(name, { stamp, isSent: true });
    const content = contents.get(name);
    if (content === undefined) return;
    if (step.type === "remove") {
      // A new folder uses the name again (`whole_moves.ts`).
      this.#books.note(name, { carriedBy: remote });
      return this.#books.planAgain(name);
    }
    const { isExecutable, series, from } = step;
    // Somebody else may have changed the executable bit.
    const facts = isExecutable === content.isExecutable
      ? content.facts
      : writer.changeMode(name, { facts: content.facts, isExecutable }) ?? content.facts;
    // A rename does not turn a downloaded log into that of an open database.
    const isOwn = from === undefined || !isLog(from) || isOwnLog(from, { facts, synced: state.findFile(from) });
    const closedInode = isOnlyHere ? closedOnlyHere : content.closedInode;
    const file = { ...content, facts, isExecutable, closedInode, isOwn, series };
    this.#books.noteEqual(name, { stamp, isSent: true }, file);
    // The folder of the file may have been renamed meanwhile. That event covers only the files that the state had.
    if (step.successor !== undefined || tree.findFacts(name) === undefined) this.#books.planAgain(name);
    for (const one of step.successor ? [name, step.successor] : []) this.#books.note(one, { carriedBy: remote });
    if (from === undefined) this.#books.shareBlocks(name, content);
    else if (step.successor) ring.lastCarrier = remote.commandId ?? "";
  }

  /** Prints an upload, unless the file is the mirror's own output: the line would change it, and so on for ever. */
  #printPut(name: string, size: number): void {
    const { report, tree } = this.#parts;
    const { name: last, line } = this.#printed;
    if (name === last && readTail(tree.pathOf(name)).includes(line)) return;
    this.#printed = { name, line: `put ${name} ${sizeText(size)}` };
    report.printFile(this.#printed.line);
  }

  /** Plans files again that could not be changed. */
  async #reconsider(steps: readonly RingStep[], failed: ReadonlyMap<string, unknown>): Promise<void> {
    const { ring } = this.#parts;
    const changed: string[] = [];
    for (const [name, error] of failed) {
      const kind = error instanceof RingError ? error.kind : undefined;
      if (kind === "conflict" || kind === "notFound") changed.push(name);
      else if (kind === "unavailable" || kind === "unknown") throw error;
      else this.#books.postpone(name, error);
    }
    if (changed.length === 0) return;
    await ring.refresh(new Set(changed.flatMap(filesOfDatabase)));
    const expected = new Map(steps.map(({ name, replaces }) => [name, replaces]));
    // If the ring still has the expected version, something else has refused the write, such as a lock.
    const puts = new Set(steps.filter(({ type }) => type === "put").map(({ name }) => name));
    let hasResolved = false;
    for (const name of changed) {
      const { stamp = "", deleted } = ring.find(name) ?? {};
      const isAsExpected = (deleted ? "" : stamp) === expected.get(name);
      if (!isAsExpected) continue;
      try {
        // One clash may be the reason for all refusals. The next plan shows that.
        hasResolved ||= puts.has(name) && await resolveClash(name, { parts: this.#parts, copies: this.#copies });
        if (!hasResolved) this.#books.postpone(name, failed.get(name));
      } catch (error) {
        this.#books.postpone(name, error);
      }
    }
    if (hasResolved) this.#books.endWaits();
  }
}

function isCarried(step: RingStep): step is Put {
  return step.type === "put" && step.successor !== undefined;
}

/** Whether a step deletes a file, or replaces a content that no conflict copy keeps. */
function isWorthUndo(step: RingStep): boolean {
  return step.type === "remove" || (step.replaces !== "" && step.from !== step.name && step.loser === undefined);
}

/** The bytes that travel for a step. */
function bytesOf(step: RingStep, contents: Contents): number {
  if (step.type === "remove") return 0;
  const sent = step.from === undefined ? contents.get(step.name)?.facts.size ?? 0 : 0;
  return sent + (step.loser?.size ?? 0);
}

/** Whether a group changes a log together with its database, and moves nothing. */
function isDatabase({ steps }: Group<RingStep>): boolean {
  const isMove = (step: RingStep) => step.type === "put" && (step.from ?? step.name) !== step.name;
  return steps.length > 1 && steps.some(({ name }) => isLog(name)) && !steps.some(isMove);
}

/** Sends steps. If the ring refuses a whole change because a file has changed, all its steps fail. */
async function* withRefusals(
  steps: readonly Step[],
  { remote, options }: { remote: Remote; options: SendOptions },
): AsyncGenerator<Result, void, void> {
  try {
    yield* sendWhereSpace(remote, { steps, send: (steps) => send(remote, steps, options) });
  } catch (error) {
    if (options.mode !== "whole" || !(error instanceof ChangedError)) throw error;
    for (const step of steps) yield { type: "failed", step, error };
  }
}

/** The end of a file as a text; empty if the file cannot be read. */
function readTail(path: string): string {
  try {
    using file = Deno.openSync(path);
    file.seekSync(Math.max(0, file.statSync().size - tailBytes), Deno.SeekMode.Start);
    const bytes = new Uint8Array(tailBytes);
    return new TextDecoder().decode(bytes.subarray(0, file.readSync(bytes) ?? 0));
  } catch {
    return ""; // the next plan reports that
  }
}

/** Whether the ring has a file of this name that everybody may read, and that is no guest's. */
async function isPlain(client: RingClient, name: string): Promise<boolean> {
  const places = new Set<string>();
  const { value: record } = await client.list(name, { places }).next();
  // The paths leave out the passwords of a `_headers` beside the file.
  const readers = new ReaderMap();
  await client.list(name, { readers }).next();
  return record !== undefined && toName(record.name) === name && !isFromGuest(record) &&
    readers.files.get(name) !== "password" &&
    !places.values().some((place) => name.startsWith(toName(place)));
}
