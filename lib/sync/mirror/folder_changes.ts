/** Carries out the changes of the folder. */
import type { RingClient } from "../../client/client.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { hashFile, openFile } from "../folder/read_file.ts";
import { numberText, sizeText } from "../words.ts";
import type { Bookkeeping, Contents, MirrorParts } from "./bookkeeping.ts";
import { ConflictCopies } from "./conflict_copies.ts";
import { removeEmptied } from "./empty_folders.ts";
import { exists } from "./local_tree.ts";
import { type Erase, type FolderStep, type Get, isExecutable } from "./plan.ts";
import { conflictText } from "./ring_changes.ts";
import type { FileFacts } from "./state.ts";
import { download, FileChangedError, inParallel, upload } from "./transfers.ts";

/** Changes the folder as the ring has changed. */
export class FolderChanges {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #copies: ConflictCopies;

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
    this.#copies = new ConflictCopies(parts, books);
  }

  /** Carries out some steps. Those that fail are planned again later. */
  async carryOut(steps: readonly FolderStep[], contents: Contents): Promise<void> {
    const { remote, report, path } = this.#parts;
    const gets = steps.filter((step) => step.type === "get");
    const erasures = steps.filter((step) => step.type === "erase");
    const sources = new Set(gets.map(({ from }) => from));
    const isAlone = erasures.length === 1;
    const done = { get: 0, erase: 0 };
    const attempt = async (step: FolderStep, change: () => boolean | Promise<boolean>) => {
      try {
        if (await change()) done[step.type]++;
      } catch (error) {
        if (error instanceof FileChangedError) this.#books.planAgain(step.name);
        else this.#books.postpone(step.name, error);
      }
    };
    // Deleted files go first, as a new folder may need the name of one. Moved ones are needed for their new places.
    const { first = [], last = [] } = Object.groupBy(
      erasures,
      ({ name }) => sources.has(name) ? "last" : "first",
    );
    for (const step of first) await attempt(step, () => this.#erase(step, { contents, isAlone }));
    await inParallel(
      remote,
      gets,
      (client, step) => attempt(step, () => this.#get(client, step, contents)),
    );
    for (const step of last) {
      await attempt(step, () => this.#erase(step, { contents, isAlone: false }));
    }
    if (done.get + done.erase > 1) {
      report.print(`${path}: ${numberText(done.get)} got, ${numberText(done.erase)} deleted`);
    }
  }

  /** Returns whether the folder has the file now. */
  async #get(client: RingClient, step: Get, contents: Contents): Promise<boolean> {
    const { report, writer, state } = this.#parts;
    const { name, record, keep } = step;
    const here = contents.get(name);
    if (keep) await this.#keepLoser(step, contents);
    const facts = here?.sha256 === record.sha256
      ? writer.changeMode(record, { name, facts: here.facts })
      : await this.#replace(client, step, contents);
    if (facts === undefined) return false;
    const wasOwn = state.findFile(name)?.isOwn === true;
    const file = { sha256: record.sha256, facts, isExecutable: isExecutable(record), isOwn: false };
    this.#books.noteEqual(name, record, file);
    report.printFile(`got ${name} ${sizeText(record.size)}`);
    const { what = "" } = wasOwn && !keep ? originOf(record) : {};
    if (what.includes(conflictText) && isConflictIn(name, what)) {
      // The mirror of the winner has made the copy.
      this.#noteConflict(step, `ring versions ${record.name}`);
    }
    return true;
  }

  /** Keeps the file of the folder as a copy, and as the version before the one that wins. */
  async #keepLoser(step: Get, contents: Contents): Promise<void> {
    const { remote, path, tree, notes } = this.#parts;
    const { name, record } = step;
    const here = contents.get(name);
    if (here === undefined || here.facts.size === 0) {
      return notes.note(
        `${name} is empty here, as after a power failure: it comes back from the ring`,
      );
    }
    const copy = await this.#copies.keepLocal(name, {
      ...{ source: tree.pathOf(name), winner: record },
      ...{ sha256: here.sha256, modified: here.facts.modified },
    });
    const command = remote.another(`mirror ${path}${conflictText}${name}`);
    const options = { before: record.stamp };
    await command.ask((client) => upload(client, this.#parts, { name, contents, options }));
    this.#noteConflict(step, copy);
  }

  #noteConflict({ name, record }: Get, kept: string): void {
    const { by = "somebody else" } = originOf(record);
    this.#parts.report.note(`Conflict in ${name}: that of ${by} is newer. Yours is kept: ${kept}`);
  }

  /** Puts the file of the ring in its place, and returns its facts; `undefined` if that is not possible now. */
  async #replace(
    client: RingClient,
    { name, record, from }: Get,
    contents: Contents,
  ): Promise<FileFacts | undefined> {
    const { writer, bodies } = this.#parts;
    const path = writer.newTemporaryPath();
    try {
      const source = contents.get(from ?? "");
      const isMoved = from !== undefined && source !== undefined &&
        writer.take(from, { facts: source.facts, path });
      const obstacle = writer.makeFolders(name);
      if (obstacle !== undefined) return void this.#books.noteObstacle(name, obstacle);
      const isThere = isMoved || await bodies.copyBody(record, path) ||
        await download(client, record, path);
      if (!isThere) return undefined;
      const facts = writer.place(record, { name, path, replaces: contents.get(name)?.facts });
      // Somebody has changed the file meanwhile. The ring still has the other content.
      if (facts === undefined) throw new FileChangedError(name);
      return facts;
    } finally {
      if (exists(path)) Deno.removeSync(path);
    }
  }

  #erase(
    { name, record }: Erase,
    { contents, isAlone }: { contents: Contents; isAlone: boolean },
  ): true {
    const { report, tree, writer } = this.#parts;
    const facts = contents.get(name)?.facts;
    const isErased = tree.look(name).type !== "file" ||
      (facts !== undefined && writer.erase(record, { name, facts }));
    if (!isErased) throw new FileChangedError(name);
    removeEmptied({ name, record, isAlone }, this.#parts);
    this.#books.noteEqual(name, record);
    report.printFile(`deleted ${name}`);
    return true;
  }

  /** Keeps what a program has written into a file after the mirror has replaced or deleted it. */
  async keepLateWrite(path: string, winner: FileRecord): Promise<void> {
    const remote = this.#parts.remote.another(`mirror ${this.#parts.path}`);
    const name = this.#parts.ring.localName(winner);
    using source = await openFile(path);
    const { size, body, modified = 0 } = source;
    const sha256 = await hashFile(path);
    const copy = await this.#copies.keepLocal(name, { source: path, winner, sha256, modified })
      .catch((error) => {
        // The program is still writing, or the folder of the file has become something else.
        if (error instanceof FileChangedError) return `ring versions ${winner.name}`;
        throw error;
      });
    const before = winner.stamp;
    await remote.ask((client) => client.put(winner.name, { size, body, modified, before }));
    this.#parts.report.note(`${name} was changed after it was replaced; this is kept: ${copy}`);
  }
}

/** Whether a command in the log has won a conflict in this file. A shortened list of names may have had it. */
function isConflictIn(name: string, what: string): boolean {
  const names = what.slice(what.indexOf(conflictText) + conflictText.length);
  return `, ${names}, `.includes(`, ${name}, `) || names.endsWith("…");
}
