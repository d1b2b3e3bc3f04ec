/** Carries out the changes of the folder. */
import { conflictText, hasWonConflict } from "../../protocol/records/command_kind.ts";
import { piecedBytesMin } from "../../protocol/pieces.ts";
import { foldersOf } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import { type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import { hashFile } from "../folder/read_file.ts";
import { exists } from "../folder/write_file.ts";
import { currentVersion, receive, type Received } from "../receive.ts";
import { FileChangedError } from "../send/put_file.ts";
import { sendAll } from "../send/send.ts";
import { numberText, sizeText } from "../words.ts";
import type { Bookkeeping, Contents, MirrorParts } from "./bookkeeping.ts";
import { ConflictCopies } from "./conflict_copies.ts";
import { removeEmptied } from "./empty_folders.ts";
import { type Erase, type FolderStep, type Get, isExecutable } from "./plan.ts";
import { uploadOf } from "./ring_steps.ts";
import type { FileFacts } from "./state.ts";
import { TaskQueue } from "./task_queue.ts";

/** How many files are copied on this machine at the same time. */
const copiesAtOnceMax = 16;

/** How many connections get large files at the same time: each waits for the disk after a file. Small files share one more. */
const lanesMax = 8;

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
    const { report, path } = this.#parts;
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
    // Deleted files go first, as a new folder may need the name of one. The sources of moves go last.
    const { first = [], last = [] } = Object.groupBy(
      erasures,
      ({ name }) => sources.has(name) ? "last" : "first",
    );
    for (const step of first) await attempt(step, () => this.#erase(step, { contents, isAlone }));
    const wanted: Get[] = [];
    const queue = new TaskQueue(copiesAtOnceMax);
    await Promise.all(gets.map((step) =>
      queue.run(() =>
        attempt(step, async () => {
          const result = await this.#getHere(step, contents);
          if (result === "wanted") wanted.push(step);
          return result === true;
        })
      )
    ));
    await this.#download(wanted, (result) =>
      attempt(result.file, () => {
        if (result.type === "failed") throw result.error;
        const { file: step, path, answer } = result;
        // If the ring has a newer version by now, the next plan gets that.
        return answer.sha256 === step.record.sha256 && this.#place(step, { path, contents });
      }));
    for (const step of last) {
      await attempt(step, () => this.#erase(step, { contents, isAlone: false }));
    }
    if (done.get + done.erase > 1) {
      report.print(`${path}: ${numberText(done.get)} got, ${numberText(done.erase)} deleted`);
    }
  }

  /** Gets a file without a download. Returns whether the folder has it now, or that its content is `wanted` from the ring. */
  async #getHere(step: Get, contents: Contents): Promise<boolean | "wanted"> {
    const { tree, writer, bodies } = this.#parts;
    const { name, record, keep, from } = step;
    const here = contents.get(name);
    if (keep) await this.#keepLoser(step, contents);
    if (here?.sha256 === record.sha256) {
      const facts = writer.changeMode(record, { name, facts: here.facts });
      return facts !== undefined && this.#noteGot(step, facts);
    }
    const path = writer.newTemporaryPath();
    try {
      const source = contents.get(from ?? "");
      const isMoved = from !== undefined && source !== undefined &&
        writer.take(from, { facts: source.facts, path });
      // Creates no folder yet: the download may not happen.
      const isBlocked = (folder: string) => !["folder", "absent"].includes(tree.look(folder).type);
      if (foldersOf(name).some(isBlocked) && !this.#makeFolders(name)) return false;
      if (!isMoved && !await bodies.copyBody(record, path)) return "wanted";
      return this.#place(step, { path, contents });
    } finally {
      if (exists(path)) Deno.removeSync(path);
    }
  }

  /** Downloads files, and calls `use` for each. After a failure, waits for all connections: the next plan must not overlap with them. */
  async #download(
    steps: readonly Get[],
    use: (result: Received<Get>) => Promise<void>,
  ): Promise<void> {
    const { remote, writer, state, tree } = this.#parts;
    const isPieced = ({ record }: Get) => record.size >= piecedBytesMin;
    const copies = state.findContents(steps.filter(isPieced).map(({ record }) => record.sha256));
    const basesOf = (step: Get) => {
      if (!isPieced(step)) return undefined;
      const older = tree.pathOf(copies.get(step.record.sha256) ?? step.name);
      return { older, kept: writer.keptPathOf(step.name) };
    };
    let largeCount = 0;
    const lanes = Map.groupBy(
      steps,
      ({ record }) => record.size <= inlineBytesMax ? "small" : largeCount++ % lanesMax,
    );
    const results = await Promise.allSettled(
      lanes.values().map(async (files) => {
        const received = receive(remote, files, {
          request: (client, { record }, options) => currentVersion(client, record, options),
          basesOf,
          temporaryPath: () => writer.newTemporaryPath(),
          syncsLarge: true,
        });
        for await (const result of received) await use(result);
      }),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Renames the complete file at `path` to its name in the folder. Returns whether that was possible. */
  #place(step: Get, { path, contents }: { path: string; contents: Contents }): boolean {
    const { name, record } = step;
    if (!this.#makeFolders(name)) return false;
    const facts = this.#parts.writer.place(record, {
      name,
      path,
      replaces: contents.get(name)?.facts,
    });
    // Somebody has changed the file meanwhile. The ring still has the other content.
    if (facts === undefined) throw new FileChangedError(name);
    return this.#noteGot(step, facts);
  }

  /** Creates the folders of a file. Returns whether nothing is in the way. */
  #makeFolders(name: string): boolean {
    const obstacle = this.#parts.writer.makeFolders(name);
    if (obstacle !== undefined) this.#books.noteObstacle(name, obstacle);
    return obstacle === undefined;
  }

  /** Notes that the folder has the file of the ring, and prints it. */
  #noteGot(step: Get, facts: FileFacts): true {
    const { report, state } = this.#parts;
    const { name, record, keep } = step;
    const wasOwn = state.findFile(name)?.isOwn === true;
    const file = { sha256: record.sha256, facts, isExecutable: isExecutable(record), isOwn: false };
    this.#books.noteEqual(name, record, file);
    report.printFile(`got ${name} ${sizeText(record.size)}`);
    const { what = "" } = wasOwn && !keep ? originOf(record) : {};
    if (hasWonConflict(what, name)) {
      // The mirror of the winner has made the copy.
      this.#noteConflict(step, `ring versions ${record.name}`);
    }
    return true;
  }

  /** Keeps the file of the folder as a copy, and as the version before the one that wins. */
  async #keepLoser(step: Get, contents: Contents): Promise<void> {
    const { remote, report, path, tree, ring, notes } = this.#parts;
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
    const upload = { ...uploadOf(name, { tree, ring, content: here }), before: record.stamp };
    await sendAll(command, [upload], { mode: "alone", report });
    this.#noteConflict(step, copy);
  }

  #noteConflict({ name, record }: Get, kept: string): void {
    const { by = "somebody else" } = originOf(record);
    this.#parts.report.note(`Conflict in ${name}: that of ${by} is newer. Yours is kept: ${kept}`);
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
    const { size } = Deno.statSync(path);
    const copy = await this.#copyLateWrite(path, winner)
      .catch((error) => {
        // The program is still writing, or the folder of the file has become something else.
        if (error instanceof FileChangedError) return `ring versions ${winner.name}`;
        throw error;
      });
    const { report } = this.#parts;
    const upload = { type: "upload", name: winner.name, path, size, before: winner.stamp } as const;
    await sendAll(remote, [upload], { mode: "alone", report });
    report.note(lateWriteText(name, copy));
  }

  /** Keeps the late writes at the end of the mirror. They become only copies: the end does not wait for the ring. */
  async keepLateWritesHere(): Promise<void> {
    const { writer, ring, notes } = this.#parts;
    for (const [path, winner] of writer.findLateWrites()) {
      const name = ring.localName(winner);
      try {
        notes.note(lateWriteText(name, await this.#copyLateWrite(path, winner)));
      } catch (error) {
        notes.noteFailure(name, error);
      }
    }
  }

  async #copyLateWrite(path: string, winner: FileRecord): Promise<string> {
    const name = this.#parts.ring.localName(winner);
    const modified = Math.max(0, Deno.statSync(path).mtime?.getTime() ?? 0);
    const sha256 = await hashFile(path);
    return await this.#copies.keepLocal(name, { source: path, winner, sha256, modified });
  }
}

function lateWriteText(name: string, copy: string): string {
  return `${name} was changed after it was replaced; this is kept: ${copy}`;
}
