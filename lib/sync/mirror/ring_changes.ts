/**
 * Carries out the changes of the ring. Several are one change: first the contents are uploaded that the ring does not have,
 * and then all files change at one moment.
 */
import { extname } from "node:path";
import type { KeptFile, RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { RingError } from "../../client/ring_error.ts";
import { UploadLimit } from "../../client/upload_limit.ts";
import { optional } from "../../protocol/field.ts";
import { storedContentType } from "../../protocol/records/content_type.ts";
import { withFacts } from "../../protocol/records/facts.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { factsBesideOrigin, originOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { ListedFile } from "../../ring/request.ts";
import { LocalError } from "../local_error.ts";
import { reportPrivate } from "../report.ts";
import {
  type Changed,
  changeFiles,
  changeInTurn,
  deletionOf,
  type FileChange,
} from "../send/change.ts";
import { putPacks } from "../send/packs.ts";
import type { Upload } from "../send/step.ts";
import { closeFolders, planPrivate, type PrivateParts } from "../send/private_places.ts";
import { numberText, sizeText } from "../words.ts";
import type { Bookkeeping, Contents, MirrorParts } from "./bookkeeping.ts";
import { ConflictCopies } from "./conflict_copies.ts";
import { keepPrivate, publicText } from "./mirrored_place.ts";
import type { Put, RingStep } from "./plan.ts";
import { FileChangedError, inParallel, upload } from "./transfers.ts";

/** The log shows this for a change that has won over another one. */
export const conflictText = ": conflict in ";

/** A change of the ring, and the steps that it carries out. */
interface PlannedChange extends FileChange {
  readonly steps: readonly RingStep[];
}

/** One command in the log of the ring, while it is carried out. */
interface Command {
  readonly remote: Remote;
  readonly contents: Contents;
  readonly privateParts: PrivateParts;
  /** The errors of the files that could not be changed. */
  readonly failed: Map<string, unknown>;
}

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
    const { remote, notes } = this.#parts;
    const conflicts = steps.flatMap((step) =>
      step.type === "put" && step.loser !== undefined ? [{ ...step, record: step.loser }] : []
    );
    const waiting = new Set<string>();
    await inParallel(remote, conflicts, async (client, { name, record, from, oldName = from }) => {
      const { by = "somebody else" } = originOf(record);
      try {
        const kept = record.size === 0
          ? "was empty"
          : `is kept: ${await this.#copies.keepRemote(client, { name, record })}`;
        notes.note(`Conflict in ${name}: yours is newer. That of ${by} ${kept}`);
      } catch (error) {
        // The old name of a renamed file waits, too, so that the next plan still finds it.
        for (const one of new Set([name, oldName ?? name])) {
          waiting.add(one);
          if (error instanceof FileChangedError) this.#books.planAgain(one);
          else this.#books.postpone(one, error);
        }
      }
    });
    return waiting;
  }

  /**
   * Puts the renamed files that the ring cannot move, unless their old names are plain public files. Each PUT names the
   * old name as its source, so the server keeps it private, or a guest's. Returns whether there were such files.
   */
  async putRenamed(steps: readonly RingStep[], contents: Contents): Promise<boolean> {
    const { remote, ring } = this.#parts;
    const puts = steps.filter((step) => step.type === "put");
    const hidden: Put[] = [];
    await inParallel(remote, puts.filter(({ oldName }) => oldName), async (client, step) => {
      if (!await isPlain(client, ring.nameInRing(step.oldName ?? ""))) hidden.push(step);
    });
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
    const [first, second] = steps;
    if (first === undefined) return;
    const { path, report, place: { prefix, isPrivate } } = this.#parts;
    const conflicts = steps.filter((step) => step.type === "put" && step.loser !== undefined);
    const names = conflicts.map(({ name }) => name).join(", ");
    const remote = this.#parts.remote.another(`mirror ${path}${names && conflictText}${names}`);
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
    const command = { remote, contents, privateParts, failed: new Map<string, unknown>() };
    const count = { put: 0, remove: 0 };
    const done = ({ steps }: PlannedChange, answer: Changed) => {
      for (const step of steps) {
        count[step.type]++;
        this.#noteChanged(step, { answer, contents });
      }
    };
    const fail = ({ steps }: PlannedChange, error: unknown) => {
      for (const { name } of steps) command.failed.set(name, error);
    };
    // Only the list of a change can name facts, or a content that the ring has.
    const needsList = first.type === "remove" || first.isExecutable || first.from !== undefined ||
      listed.places.length > 0;
    if (areRenamed) {
      const changes = steps.map((step) => this.#changeOf(step, contents));
      await changeInTurn(remote, changes, { done, fail, report });
      for (const step of steps) if (step.type === "put") this.#finishRenamed(step, command);
    } else if (second === undefined && !needsList) {
      const change = this.#changeOf(first, contents);
      await remote.ask(change.alone).then(
        (answer) => done(change, answer),
        (error) => fail(change, error),
      );
    } else await changeFiles(remote, await this.#prepare(steps, command), { done, fail, report });
    reportPrivate(remote, report);
    if (count.put + count.remove > 1) {
      report.print(
        `${path}: ${numberText(count.put)} put, ${numberText(count.remove)} deleted in the ring; ` +
          `to take this back: ring undo ${remote.commandId}`,
      );
    }
    await this.#reconsider(steps, command.failed);
  }

  /** Handles the result of the PUT of a renamed file. */
  #finishRenamed({ name, oldName = name, isExecutable }: Put, { failed }: Command): void {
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
    // If the ring still has the expected version, the reason is another one, such as a lock.
    for (const name of changed) {
      const { stamp = "", deleted } = ring.find(name) ?? {};
      const isAsExpected = (deleted ? "" : stamp) === expected.get(name);
      if (isAsExpected) this.#books.postpone(name, failed.get(name));
    }
  }

  /** The change for one step. That of a put has no lines yet. */
  #changeOf(step: RingStep, contents: Contents): PlannedChange {
    const { name, replaces, series } = step;
    const item = this.#parts.ring.nameInRing(name);
    if (step.type === "remove") {
      const record = { name: item, stamp: replaces, sha256: "", size: 0, contentType: "" };
      return { ...deletionOf(record), lines: [this.#lineOfRemoval(step)], steps: [step] };
    }
    const source = step.oldName && this.#parts.ring.nameInRing(step.oldName);
    const options = { replaces, series, ...optional("source", source) };
    return {
      ...{ name: item, lines: [], steps: [step] },
      alone: (client) => upload(client, this.#parts, { name, contents, options }),
    };
  }

  #lineOfRemoval({ name, replaces, series }: RingStep): ListedFile {
    return {
      name: this.#parts.ring.nameInRing(name),
      replaces,
      more: withFacts(undefined, { series }),
    };
  }

  /** Makes the changes for some steps, and uploads the contents that the ring does not have. */
  async #prepare(steps: readonly RingStep[], command: Command): Promise<readonly PlannedChange[]> {
    const { remote, contents, privateParts } = command;
    const puts = steps.filter((step) => step.type === "put");
    const removals = new Map(
      steps.filter((step) => step.type === "remove").map((step) => [step.name, step]),
    );
    const sources = await this.#findSources(puts, remote);
    // The ring accepts only contents that a client with a key has sent.
    const hasKey = (await remote.connectOptions()).secret?.user !== undefined;
    const staged = await this.#stage(puts.filter((step) => hasKey || !sources.has(step)), command);
    const moves: PlannedChange[] = [];
    const others: PlannedChange[] = [];
    for (const step of puts) {
      const change = this.#changeOf(step, contents);
      const source = sources.get(step);
      const removal = removals.get(step.from ?? "");
      // A moved file keeps its old name until it has the new one.
      removals.delete(step.from ?? "");
      const file = source === undefined ? staged.get(step) : renamed(source, change.name);
      const size = contents.get(step.name)?.facts.size;
      if (file === undefined || size === undefined || command.failed.has(step.name)) continue;
      const plain = lineOf(step, { ...file, name: change.name, size });
      const line = privateParts.protect(plain);
      // A single PUT can neither move a file, nor make it private.
      const never = () => Promise.reject(new FileChangedError(step.name));
      if (removal === undefined) {
        others.push({ ...change, lines: [line], ...(line !== plain && { alone: never }) });
      } else {
        // With `moved`, the ring keeps a private file private.
        const old = this.#lineOfRemoval(removal);
        const lines = [line, source === undefined ? old : { ...old, moved: true as const }];
        moves.push({ name: change.name, lines, alone: never, steps: [step, removal] });
      }
    }
    const deletions = removals.values().map((step) => this.#changeOf(step, contents));
    return [...moves, ...others, ...deletions];
  }

  /** Reads the records of the files whose contents get another name, or another executable bit. */
  async #findSources(
    steps: readonly Put[],
    remote: Remote,
  ): Promise<ReadonlyMap<Put, FileRecord>> {
    const sources = new Map<Put, FileRecord>();
    const wanted = steps.filter(({ from }) => from !== undefined);
    await inParallel(remote, wanted, async (client, step) => {
      const name = this.#parts.ring.nameInRing(step.from ?? "");
      const { value: record } = await client.list(name).next();
      const isSame = record?.name.normalize() === name && record.sha256 === step.sha256;
      if (isSame) sources.set(step, record);
    });
    return sources;
  }

  /** Uploads contents to the staging area of the ring. */
  async #stage(
    steps: readonly Put[],
    { remote, contents, failed }: Command,
  ): Promise<ReadonlyMap<Put, Described>> {
    const staged = new Map<Put, Described>();
    const left = await this.#stagePacks(steps, { remote, contents }, (step, kept) => {
      if (kept.sha256 === step.sha256) staged.set(step, kept);
      else failed.set(step.name, new FileChangedError(step.name));
    });
    await inParallel(remote, left, async (client, step) => {
      const { name } = step;
      try {
        const options = { beside: true };
        const { contentType, modified } = await upload(client, this.#parts, {
          name,
          contents,
          options,
        });
        staged.set(step, { contentType, modified });
      } catch (error) {
        failed.set(name, error);
      }
    });
    return staged;
  }

  /** Uploads small files together, if the ring supports that, and calls `done` for each. Returns the others. */
  async #stagePacks(
    steps: readonly Put[],
    { remote, contents }: Pick<Command, "remote" | "contents">,
    done: (step: Put, kept: KeptFile) => void,
  ): Promise<readonly Put[]> {
    if (steps.length < 2) return steps;
    const { tree, ring } = this.#parts;
    return await remote.ask(async (client) => {
      if ((await client.status()).packs === undefined) return steps;
      const stepOf = new Map<Upload, Put>(steps.map((step) => {
        const size = contents.get(step.name)?.facts.size ?? 0;
        return [{
          type: "upload",
          path: tree.pathOf(step.name),
          name: ring.nameInRing(step.name),
          size,
        }, step];
      }));
      const left = await putPacks(client, [...stepOf.keys()], {
        limit: new UploadLimit(),
        done: (task, kept) => {
          const step = stepOf.get(task);
          if (step !== undefined) done(step, kept);
        },
      });
      return left.flatMap((task) => stepOf.get(task) ?? []);
    });
  }
}

/** Whether the ring has a file of this name that everybody may read, and that is no guest's. */
async function isPlain(client: RingClient, name: string): Promise<boolean> {
  const places = new Set<string>();
  const { value: record } = await client.list(name, { places }).next();
  return record?.name.normalize() === name && !isFromGuest(record) &&
    !places.values().some((place) => name.startsWith(place.normalize()));
}

/** The fields of a file that the ring has found out, or has stored before. */
interface Described {
  readonly contentType?: string | undefined;
  readonly modified?: number | undefined;
  readonly more?: string | undefined;
}

/** The fields of a file of the ring under another name. */
function renamed(record: FileRecord, name: string): Described {
  const contentType = extname(name) === extname(record.name)
    ? record.contentType
    : storedContentType(name, { isUtf8: record.contentType.endsWith("utf-8") });
  return { contentType, modified: record.modified, more: factsBesideOrigin(record) };
}

/** The line for a put in the list of a change. */
function lineOf(
  { sha256, replaces, series, isExecutable }: Put,
  { name, size, contentType, modified, more }: Described & { name: string; size: number },
): ListedFile {
  const facts = withFacts(more, { executable: isExecutable || undefined, putBy: "mirror", series });
  return {
    ...{ name, replaces, sha256, size, more: facts },
    ...{ ...optional("contentType", contentType), ...optional("modified", modified) },
  };
}
