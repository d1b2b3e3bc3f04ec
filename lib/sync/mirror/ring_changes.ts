/** Passes the changes of the ring to `send`, and notes their results. Files that change together are one command. */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import { conflictText } from "../../protocol/records/command_kind.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { LocalError } from "../local_error.ts";
import { reportPrivate } from "../report.ts";
import { closeFolders, planPrivate } from "../send/private_places.ts";
import { FileChangedError } from "../send/put_file.ts";
import { type Changed, send, type SendOptions } from "../send/send.ts";
import { numberText, sizeText } from "../words.ts";
import type { Bookkeeping, Contents, MirrorParts } from "./bookkeeping.ts";
import { ConflictCopies } from "./conflict_copies.ts";
import { keepPrivate, publicText } from "./mirrored_place.ts";
import type { Put, RingStep } from "./plan.ts";
import { stepsToSend } from "./ring_steps.ts";
import { TaskQueue } from "./task_queue.ts";

/** How many files that lose conflicts are downloaded at the same time. */
const losersAtOnceMax = 16;

/** Changes the ring as the folder has changed. */
export class RingChanges {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #copies: ConflictCopies;

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
    this.#copies = new ConflictCopies(parts, books);
  }

  /** Keeps the files of the ring that these steps replace in conflicts. Returns the names that have to wait. */
  async keepLosers(steps: readonly RingStep[]): Promise<ReadonlySet<string>> {
    const { notes } = this.#parts;
    const conflicts = steps.flatMap((step) =>
      step.type === "put" && step.loser !== undefined ? [{ ...step, record: step.loser }] : []
    );
    const waiting = new Set<string>();
    const keep = async ({ name, record, from, oldName = from }: Put & { record: FileRecord }) => {
      const { by = "somebody else" } = originOf(record);
      try {
        const kept = record.size === 0
          ? "was empty"
          : `is kept: ${await this.#copies.keepRemote(name, record)}`;
        notes.note(`Conflict in ${name}: yours is newer. That of ${by} ${kept}`);
      } catch (error) {
        // The old name of a renamed file waits, too, so that the next plan still finds it.
        for (const one of new Set([name, oldName ?? name])) {
          waiting.add(one);
          if (error instanceof FileChangedError) this.#books.planAgain(one);
          else this.#books.postpone(one, error);
        }
      }
    };
    const queue = new TaskQueue(losersAtOnceMax);
    await Promise.all(conflicts.map((conflict) => queue.run(() => keep(conflict))));
    return waiting;
  }

  /**
   * Puts the renamed files that the ring cannot move, unless their old names are plain public files. Each PUT names the
   * old name as its source, so the file stays private, or keeps its guest mark. Returns whether there were such files.
   */
  async putRenamed(steps: readonly RingStep[], contents: Contents): Promise<boolean> {
    const { remote, ring } = this.#parts;
    const puts = steps.filter((step) => step.type === "put");
    const act = async (client: RingClient, step: Put) =>
      await isPlain(client, ring.nameInRing(step.oldName ?? "")) ? [] : [step];
    const renamed = puts.filter(({ oldName }) => oldName);
    const hidden = (await Array.fromAsync(remote.each(renamed, { act }))).flat();
    if (hidden.length === 0) return false;
    // Moves come first: a renamed private folder becomes private itself only if it has no other files yet.
    const moves = puts.filter(({ from }) => from !== undefined);
    const left = new Set(moves.map(({ from }) => from));
    const removals = steps.filter(({ type, name }) => type === "remove" && left.has(name));
    await this.carryOut([...moves, ...removals], contents);
    await this.carryOut(hidden, contents, { areRenamed: true });
    return true;
  }

  /** Carries out some steps. Those that fail are planned again. */
  async carryOut(
    steps: readonly RingStep[],
    contents: Contents,
    { areRenamed = false } = {},
  ): Promise<void> {
    if (steps.length === 0) return;
    const { path, report, tree, ring, place: { prefix, isPrivate } } = this.#parts;
    const conflicts = steps.filter((step) => step.type === "put" && step.loser !== undefined);
    const names = conflicts.map(({ name }) => name).join(", ");
    const remote = this.#parts.remote.another(`mirror ${path}${names && conflictText}${names}`);
    using _ = remote.keepConnection();
    const puts = steps.filter(({ type }) => type === "put").map(({ name }) => name);
    if (
      isPrivate && puts.length > 0 && !await remote.ask((client) => keepPrivate(client, prefix))
    ) {
      for (const { name } of steps) this.#books.postpone(name, new LocalError(publicText(prefix)));
      return;
    }
    const listed = await this.#parts.selection.findListed(puts);
    const privateParts = await planPrivate(remote, listed);
    await closeFolders(remote, privateParts);
    const sent = await stepsToSend(steps, { remote, tree, ring, contents });
    const options: SendOptions = areRenamed
      ? { mode: "alone", report }
      : { mode: "together", report, privateParts };
    const failed = new Map<string, unknown>();
    const count = { put: 0, remove: 0 };
    for await (const result of send(remote, [...sent.keys()], options)) {
      // The next plan has these steps again.
      if (result.type === "left") continue;
      for (const step of sent.get(result.step) ?? []) {
        if (result.type === "failed") failed.set(step.name, result.error);
        else if (result.answer.status === 412) {
          // Somebody else has put the same content meanwhile. The record is no write of this folder.
          failed.set(step.name, new RingError("conflict", `${step.name} was changed in the ring`));
        } else {
          count[step.type]++;
          this.#noteChanged(step, { answer: result.answer, contents });
        }
        if (areRenamed && step.type === "put") this.#finishRenamed(step, failed);
      }
    }
    reportPrivate(remote, report);
    this.#noteDeletion(steps, remote.commandId);
    if (count.put + count.remove > 1) {
      report.print(
        `${path}: ${numberText(count.put)} put, ${numberText(count.remove)} deleted in the ring; ` +
          `to take this back: ring undo ${remote.commandId}`,
      );
    }
    await this.#reconsider(steps, failed);
  }

  /** Notes the files that a command has deleted, and not only moved. */
  #noteDeletion(steps: readonly RingStep[], command: string | undefined): void {
    const { state, notes } = this.#parts;
    const moved = new Set(steps.map((step) => step.type === "put" ? step.from : undefined));
    const deleted = steps.filter(({ type, name }) =>
      type === "remove" && !moved.has(name) && !state.findFile(name)
    );
    const [first] = deleted;
    if (first !== undefined) {
      notes.noteEvent({
        type: "deletion",
        name: first.name,
        count: deleted.length,
        ...optional("command", command),
      });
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

  /** Notes a step that the ring has carried out, and prints it. */
  #noteChanged(
    step: RingStep,
    { answer: { stamp = "" }, contents }: { answer: Changed; contents: Contents },
  ): void {
    const { report, ring } = this.#parts;
    const { name } = step;
    ring.noteOwnChange();
    if (step.type === "remove") {
      this.#books.noteEqual(name, { stamp });
      return report.print(`deleted ${name} in the ring`);
    }
    const content = contents.get(name);
    if (content === undefined) return;
    this.#books.noteEqual(name, { stamp }, { ...content, isOwn: true, series: step.series });
    report.print(`put ${name} ${sizeText(content.facts.size)}`);
    if (step.from === undefined) this.#books.shareBlocks(name, content);
  }

  /** Plans files again that could not be changed. */
  async #reconsider(
    steps: readonly RingStep[],
    failed: ReadonlyMap<string, unknown>,
  ): Promise<void> {
    const { ring } = this.#parts;
    const changed: string[] = [];
    for (const [name, error] of failed) {
      const kind = error instanceof RingError ? error.kind : undefined;
      if (error instanceof FileChangedError) this.#books.planAgain(name);
      else if (kind === "conflict" || kind === "notFound") changed.push(name);
      else if (kind === "unavailable" || kind === "unknown") throw error;
      else this.#books.postpone(name, error);
    }
    if (changed.length === 0) return;
    await ring.refresh(changed);
    const expected = new Map(steps.map(({ name, replaces }) => [name, replaces]));
    // If the ring still has the expected version, something else has refused the write, such as a lock.
    for (const name of changed) {
      const { stamp = "", deleted } = ring.find(name) ?? {};
      const isAsExpected = (deleted ? "" : stamp) === expected.get(name);
      if (isAsExpected) this.#books.postpone(name, failed.get(name));
    }
  }
}

/** Whether the ring has a file of this name that everybody may read, and that is no guest's. */
async function isPlain(client: RingClient, name: string): Promise<boolean> {
  const places = new Set<string>();
  const { value: record } = await client.list(name, { places }).next();
  return record?.name.normalize() === name && !isFromGuest(record) &&
    !places.values().some((place) => name.startsWith(place.normalize()));
}
