/** Changes a database of the folder together with its logs, by the rules of `database_logs.ts`. */
import { databaseOf, isLog } from "../../../file_kinds/sqlite_files.ts";
import { Turns } from "../../../runtime/turn.ts";
import { localFailure } from "../../../sync/local_error.ts";
import { FileChangedError } from "../../../sync/send/put_file.ts";
import { ConflictCopies } from "../act/conflict_copies.ts";
import type { Bookkeeping, Contents, MirrorParts } from "../note/bookkeeping.ts";
import type { FolderStep, Get } from "../plan.ts";
import {
  findOpenSign,
  findStayingLogs,
  hasUnplannedLog,
  isSentWithDatabase,
  mayHaveLostLock,
} from "./database_logs.ts";

/** The changes of one mirror that concern all files of a database. */
export class DatabaseChanges {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #copies: ConflictCopies;

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
    this.#copies = new ConflictCopies(parts, books);
  }

  /** Prepares the databases that these steps change. Returns the steps that may go on, and postpones the others. */
  async prepare(steps: readonly FolderStep[], contents: Contents): Promise<readonly FolderStep[]> {
    const [parts, turns] = [this.#parts, new Turns()];
    const failed = new Set<string>();
    for (const step of steps) {
      if (turns.isOver) await turns.share();
      const database = databaseOf(step.name);
      if (failed.has(database)) continue;
      try {
        if (mayBelongToDatabase(step.name, contents) && mayHaveLostLock(database, parts)) {
          if (findOpenSign(database, parts) !== undefined) throw new FileChangedError(database);
          await parts.writer.detachDatabase(database);
        }
        if (step.type !== "get") continue;
        for (const log of findStayingLogs(step, parts)) {
          if (await isSentWithDatabase(log, parts)) this.#removeLog(log, { step, contents });
        }
      } catch (error) {
        failed.add(database);
        this.#books.postpone(database, localFailure(error, `set ${database} aside`));
      }
    }
    const hasFailed = (name = "") => failed.has(databaseOf(name));
    return steps.filter((step) => !hasFailed(step.name) && !(step.type === "get" && hasFailed(step.from)));
  }

  /** Sets the log of a replaced database aside. The next plan deletes it in the ring. */
  #removeLog(log: string, { step: { name, record }, contents }: { step: Get; contents: Contents }): void {
    const { tree, writer } = this.#parts;
    const facts = tree.findFacts(log);
    const isErased = facts !== undefined && !this.isInUse(name, contents) &&
      writer.erase(record, { name: log, file: { facts, keptIn: "nowhere" } });
    if (!isErased) throw new FileChangedError(name);
    this.#books.planAgain(log);
  }

  /** Whether a program has opened or written the database of a name since the plan of these `contents`. */
  isInUse(name: string, contents: Contents): boolean {
    const parts = this.#parts;
    if (!mayBelongToDatabase(name, contents)) return false;
    return findOpenSign(name, parts) !== undefined || mayHaveLostLock(name, parts) ||
      (contents.has(name) && hasUnplannedLog(name, { contents, parts }));
  }

  /** Makes a database of the folder a conflict copy, with its logs. */
  async keepConflict(name: string): Promise<void> {
    const { ring, report } = this.#parts;
    try {
      const copy = await this.#copies.setDatabaseAside(name);
      if (copy === undefined) return;
      const what = ring.find(name)?.deleted ? "it was deleted or renamed in the ring" : "the ring's version stays";
      report.warn(`Conflict in the database ${name}: ${what}. Yours is kept: ${copy}`);
    } catch (error) {
      this.#books.postpone(name, error);
    }
  }

  /** Makes conflict copies of the databases that a program has used after they were set aside. */
  async keepLateWrites(): Promise<void> {
    const { writer, report, notes } = this.#parts;
    for (const database of writer.aside.databases.findChanged()) {
      const { name, folder } = database;
      try {
        const copy = await this.#copies.keepAsideDatabase(database);
        report.warn(
          `Conflict in the database ${name}: it has changed in the ring while a program had it open here. ` +
            `Until you close it, that program uses ${copy}`,
        );
      } catch (error) {
        notes.reportFailure(name, localFailure(error, `make a conflict copy of ${name} from ${folder}`));
      }
    }
  }
}

/** A new file needs a free name, so of the new files only a log can belong to a database of the folder. */
function mayBelongToDatabase(name: string, contents: Contents): boolean {
  return contents.has(name) || isLog(name);
}
