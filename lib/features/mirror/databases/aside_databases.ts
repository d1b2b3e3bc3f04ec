/**
 * The folder `.ring/databases`: it keeps the databases that a program may still have open, each with its logs.
 *
 * A free lock proves nothing: a program loses its POSIX locks on a file when it closes any handle of that file. Its
 * database then looks like one that a crash has left. So the mirror does not decide between the two:
 *
 * 1. Before it changes such a database, the original files move here together. Copies take their names.
 * 2. A program that has the originals open goes on writing here, and cannot damage the ring's database.
 * 3. If an original changes, all become a conflict copy (`conflict_copies.ts`). Otherwise they end like other files
 *    that were set aside (`aside_files.ts`).
 *
 * Each database has a numbered folder, with `db`, its logs such as `db-wal`, and the JSON file `note`.
 */
import { nameError } from "../../../protocol/records/name.ts";
import { databaseEndings } from "../../../file_kinds/sqlite_files.ts";
import { readableNames, syncPath } from "../../../runtime/system/files.ts";
import { ifFound } from "../../../storage/system/data_directory.ts";
import { isMissing } from "../../../sync/local_error.ts";
import { type FileFacts, sizeAndDate } from "../note/state.ts";
import { factsOf } from "../notice/local_tree.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";

const databasesFolder = `${mirrorFolder}/databases`;

/** A database or a log. `ending` is one of {@linkcode databaseEndings}. */
export interface DatabaseFile {
  readonly ending: string;
  readonly path: string;
  readonly facts: FileFacts;
}

/** A database that was set aside. All fields but `folder` are in its note. */
export interface AsideDatabase {
  readonly folder: string;
  /** The name that it had in the mirror. */
  readonly name: string;
  /** In milliseconds since 1970. */
  readonly movedAt: number;
  /** The sizes and dates of its files at that time. */
  readonly fingerprint: string;
}

/** The databases that one mirror has set aside. */
export class AsideDatabases {
  readonly #root: string;
  readonly #all: Set<AsideDatabase>;
  #lastNumber: number;

  /** `root` is the folder of the mirror. */
  constructor(root: string) {
    this.#root = root;
    const path = `${root}/${databasesFolder}`;
    const numbers = readableNames(path).map(Number).filter(Number.isInteger).sort((a, b) => a - b);
    this.#all = new Set(numbers.flatMap((number) => readNote(`${path}/${number}`) ?? []));
    this.#lastNumber = numbers.at(-1) ?? 0;
  }

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /** Makes a folder with a durable note for these files. The caller has to link them into it, or to remove it. */
  async prepare(
    name: string,
    { files, movedAt }: { files: readonly DatabaseFile[]; movedAt: number },
  ): Promise<AsideDatabase> {
    const note = { name, movedAt, fingerprint: fingerprintOf(files) };
    const database = { ...note, folder: `${this.#root}/${databasesFolder}/${++this.#lastNumber}` };
    try {
      Deno.mkdirSync(database.folder, { recursive: true });
      Deno.writeTextFileSync(`${database.folder}/note`, JSON.stringify({ format: 1, ...note }));
      await syncPath(`${database.folder}/note`);
    } catch (error) {
      this.remove(database);
      throw error;
    }
    return database;
  }

  /** Gives a file a second name in the folder of a database. The logs have to come first. */
  link(database: AsideDatabase, { ending, path }: DatabaseFile): void {
    Deno.linkSync(path, `${database.folder}/db${ending}`);
    this.#all.add(database);
  }

  /** The databases that a program has written to since they were set aside. */
  findChanged(): readonly AsideDatabase[] {
    return [...this.#all].filter(hasChanged);
  }

  /** All others, the oldest first. Only these may be given up. */
  findUnchanged(): readonly AsideDatabase[] {
    return [...this.#all].filter((database) => !hasChanged(database));
  }

  remove(database: AsideDatabase): void {
    // The database goes first: without its logs, it would look changed after a crash.
    for (const path of [`${database.folder}/db`, database.folder]) {
      ifFound(() => Deno.removeSync(path, { recursive: true }));
    }
    this.#all.delete(database);
  }
}

/** The files of a database as they are now, the logs first. */
export function filesOf({ folder }: AsideDatabase): readonly DatabaseFile[] {
  return databaseEndings.flatMap((ending) => {
    const path = `${folder}/db${ending}`;
    return ifFound(() => ({ ending, path, facts: factsOf(Deno.lstatSync(path)) })) ?? [];
  });
}

function hasChanged(database: AsideDatabase): boolean {
  const files = filesOf(database);
  return files.some(({ ending }) => ending === "") && fingerprintOf(files) !== database.fingerprint;
}

function fingerprintOf(files: readonly DatabaseFile[]): string {
  return files.map(({ ending, facts }) => `db${ending} ${sizeAndDate(facts)}`).join(", ");
}

/** Returns `undefined` if a crash has cut the note off. The folder has no other file then. */
function readNote(folder: string): AsideDatabase | undefined {
  try {
    const { name, movedAt, fingerprint }: Record<string, unknown> = Object(
      JSON.parse(Deno.readTextFileSync(`${folder}/note`)),
    );
    const isValid = typeof name === "string" && nameError(name) === undefined && typeof movedAt === "number" &&
      typeof fingerprint === "string";
    return isValid ? { folder, name, movedAt, fingerprint } : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || isMissing(error)) return undefined;
    throw error;
  }
}
