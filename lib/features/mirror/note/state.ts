/**
 * The state of a mirror: the files that the folder and the ring had in common when they were equal last.
 *
 * It is a small database in the folder itself, `.ring/mirror.db`. So it is gone when the folder is gone, as with a disk
 * that is not mounted, and nothing counts as deleted. And it is as old as the files if the folder is restored from a
 * backup.
 *
 * Only unsaved changes are in memory: a mirror at rest needs no memory for its files.
 */
import type { DatabaseSync, SQLOutputValue, StatementSync } from "node:sqlite";
import { convertMirrorState } from "./old_state.ts";
import { openSqlite } from "../../../runtime/system/sqlite.ts";
import { foldersOf } from "../../../protocol/records/name.ts";
import type { Series } from "../../../protocol/requests.ts";
import type { Stamp } from "../../../ring/stamp.ts";
import { ifFound } from "../../../storage/system/data_directory.ts";

/** How many names are read from the database at a time. */
const pageNames = 1000;

/** If none of these has changed, the content of a file is the same. The times are in milliseconds since 1970. */
export interface FileFacts {
  readonly size: number;
  readonly modified: number;
  /** The change time: programs can set the date of a file, but not this. Deno returns it in whole seconds. */
  readonly changed: number;
}

/** The change time in the state of a file that may be another one now, as its folder was replaced. It is read again. */
export const unknownChangeTime = 0;

/**
 * The `closedInode` of a file whose mode here must not reach other computers. There are two cases:
 *
 * 1. The umask has closed its download. An edit must not close the file elsewhere.
 * 2. Its folder was closed after the ring had marked it. Opening that folder must not open the file elsewhere.
 */
export const closedOnlyHere = "-";

/** A file as it was when both sides were equal last. */
export interface SyncedFile {
  readonly sha256: string;
  readonly stamp: Stamp;
  readonly facts: FileFacts;
  readonly isExecutable: boolean;
  /**
   * The inode of the file if it was closed here (`owner_only.ts`), and empty if it was open. It is not known on a disk
   * without modes, nor before the first scan with a state of 2.0.0.
   */
  readonly closedInode?: string | undefined;
  /**
   * Whether this version was put from this folder; for the log of a database, whether a program here has written it.
   */
  readonly isOwn: boolean;
  /** The series of the record with this stamp, if this folder has written it. */
  readonly series?: Series;
}

/** A file that is deleted on both sides. Its stamp is kept: a server that was away must not bring the file back. */
interface SyncedDeletion {
  readonly sha256?: never;
  readonly stamp: Stamp;
}

/** A folder that is here, and does not depend on its files: see `empty_folders.ts`. */
export interface SyncedFolder {
  /** The stamp of its marker; empty if it has none. */
  readonly stamp: Stamp;
  /** Whether this mirror has put the marker. */
  readonly isOwn: boolean;
}

/** The facts about a whole mirror. */
type FactName =
  /** The digest of the ring. */
  | "digest"
  /** The path: see `mirrored_path.ts`. */
  | "from"
  | "private"
  /** The private folders and conflict copies in a public mirror: see `private_folders.ts`. */
  | "privateFolders"
  /** Whether the folder of a public mirror was private when both sides were equal last. */
  | "closed"
  /** When something private was missing last, in milliseconds since 1970: see `private_folders.ts`. */
  | "missing"
  /** Whether a public mirror has had a file that is private by itself. */
  | "hasPrivate"
  /** Whether the servers have lost files, and perhaps permissions. */
  | "ringRestored"
  /** The path of the folder. A new one is noted when its doubts are over: see `evidence.ts`. */
  | "root"
  /** The version of `.ringignore`. */
  | "rules"
  /** The audiences in the folder of a mirror that is not private: see `mirrored_audiences.ts`. */
  | "audiences"
  /** The lines of `.ringignore`: see `mirrored_names.ts`. */
  | "ignored"
  /** The lines of `.ringignore` that have left out no unsent file: see `unsent_files.ts`. */
  | "checked"
  /** The folders that were renamed to ignored names: see `unsent_files.ts`. */
  | "hidden"
  /** The folders that others have replaced, until their links have ended: see `replaced_folders.ts`. */
  | "replaced"
  /** The repositories that were reported as left out: see `left_repositories.ts`. */
  | "repositories"
  /** The ring: see `known_servers.ts`. */
  | "servers"
  /** When a missing file counts as deleted: see `evidence.ts`. */
  | "trusted"
  /** The stamp of the last write that the original had made when this folder was copied from it. */
  | "copied"
  /**
   * When the state was found to be new or a copy, in milliseconds since 1970. A file with a later date was saved since.
   */
  | "doubted"
  /** One of the {@linkcode firstMerge} values. */
  | "restored";

/**
 * The stages of the first comparison of a new state, with their stored texts. Until it is done, unknown files are
 * doubted.
 */
export const firstMerge = {
  /** The mirror has not seen the ring yet. */
  undecided: "first",
  /** The folder of the ring had no files, and gets all. */
  filling: "filling",
  /** The ring had files, or the state was lost. */
  merging: "true",
  done: "",
} as const;

/** Whether a file is unchanged. */
export function isSameFile(a: FileFacts, b: FileFacts): boolean {
  return a.size === b.size && a.modified === b.modified && a.changed === b.changed;
}

/** The facts that a file keeps when it is renamed. */
export function sizeAndDate({ size, modified }: FileFacts): string {
  return `${size} ${modified}`;
}

/** The third tree of the planner (`plan.ts`). Changes are on the disk after {@linkcode save}. */
export class MirrorState {
  /** Whether the last mirror of this folder was killed, or lost its power. */
  readonly wasInterrupted: boolean;
  /** Whether the file of the database was created after its last change: it is a copy that has kept its date. */
  readonly hasCopiedDate: boolean;
  readonly #database: DatabaseSync;
  readonly #get: StatementSync;
  readonly #statements = new Map<string, StatementSync>();
  readonly #unsavedInodes = new Map<string, string>();
  /** `undefined` stands for a name that was forgotten. */
  readonly #unsaved = new Map<string, SyncedFile | SyncedDeletion | undefined>();
  /** The names below each folder that were noted since all were saved. Each event asks for one folder. */
  readonly #unsavedBelow = new Map<string, string[]>();
  #fileCount: number;

  /** Opens the database at a path, or `:memory:`. Throws an error of SQLite if another process has it open. */
  constructor(path: string) {
    // SQLite removes its log when it closes the database.
    this.wasInterrupted = path !== ":memory:" && ifFound(() => Deno.statSync(`${path}-wal`)) !== undefined;
    const { birthtime, mtime } = ifFound(() => Deno.statSync(path)) ?? {};
    this.hasCopiedDate = (birthtime ?? -Infinity) > (mtime ?? Infinity);
    const database = this.#database = openSqlite(path);
    // A row with an empty hash is that of a deleted file. New fields get new tables, so the last release can return.
    database.exec(`
      PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
      PRAGMA cache_size = -512;
      CREATE TABLE IF NOT EXISTS files (
        name TEXT PRIMARY KEY, sha256 TEXT, stamp TEXT, size INTEGER, modified INTEGER, changed INTEGER,
        executable INTEGER DEFAULT 0, own INTEGER DEFAULT 0
      ) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS series (
        name TEXT PRIMARY KEY, stamp TEXT, after_stamp TEXT, first_write TEXT
      ) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS modes (name TEXT PRIMARY KEY, closed_inode TEXT) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS folders (name TEXT PRIMARY KEY, stamp TEXT, own INTEGER) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS inodes (name TEXT PRIMARY KEY, inode TEXT) WITHOUT ROWID;
      CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY, value TEXT);`);
    convertMirrorState(database);
    this.#get = database.prepare(`
      SELECT sha256, stamp, size, modified, changed, executable, own, closed_inode, after_stamp, first_write
      FROM files LEFT JOIN series USING (name, stamp) LEFT JOIN modes USING (name) WHERE name = ?`);
    // An object takes half as long again to read.
    this.#get.setReturnArrays(true);
    this.#fileCount = Number(this.#sql("SELECT count(*) AS count FROM files WHERE sha256 != ''").get()?.count);
  }

  /** Prepares a statement at its first use. */
  #sql(text: string): StatementSync {
    return this.#statements.getOrInsertComputed(text, () => this.#database.prepare(text));
  }

  /** How many files both sides have. */
  get fileCount(): number {
    return this.#fileCount;
  }

  /** The file that both sides had under a name, or the stamp of its deletion. */
  find(name: string): SyncedFile | SyncedDeletion | undefined {
    if (this.#unsaved.has(name)) return this.#unsaved.get(name);
    const row = this.#get.get(name);
    return Array.isArray(row) ? decodeRow(row) : undefined;
  }

  /** The file that both sides had under a name. */
  findFile(name: string): SyncedFile | undefined {
    const found = this.find(name);
    return found?.sha256 === undefined ? undefined : found;
  }

  /** The names of the files that both sides have, in no order; with `folder`, only of those below it. */
  *names(folder = ""): Generator<string, void, void> {
    const prefix = folder && `${folder}/`;
    const end = endOf(folder);
    // These come first: a caller that pauses would miss those that are saved meanwhile.
    const below = this.#unsavedBelow.get(folder)?.filter((name) => this.#unsaved.has(name));
    const unsaved = new Set(folder === "" ? this.#unsaved.keys() : below);
    yield* [...unsaved].filter((name) => this.#unsaved.get(name)?.sha256 !== undefined);
    const query = this.#sql(
      "SELECT name FROM files WHERE name > ? AND name < ? AND sha256 != '' ORDER BY name LIMIT ?",
    );
    for (let after: string | undefined = prefix; after !== undefined;) {
      const page: string[] = query.all(after, end, pageNames).map(({ name }) => String(name));
      yield* page.filter((name) => !unsaved.has(name));
      after = page[pageNames - 1];
    }
  }

  /** For each of these contents that both sides have, the name of a file with it. Reads all rows. */
  findContents(hashes: readonly string[]): ReadonlyMap<string, string> {
    if (hashes.length === 0) return new Map();
    const rows = this.#sql(
      "SELECT sha256, name FROM files WHERE sha256 IN (SELECT value FROM json_each(?)) GROUP BY sha256",
    )
      .all(JSON.stringify(hashes));
    const names = new Map(rows.map(({ sha256, name }) => [String(sha256), String(name)]));
    for (const [name, synced] of this.#unsaved) {
      if (synced?.sha256 !== undefined) names.set(synced.sha256, name);
    }
    return names;
  }

  /** The stamp of this folder's last write that has a series; empty if there is none. */
  lastWrite(): Stamp {
    return String(this.#sql("SELECT max(stamp) AS stamp FROM series").get()?.stamp ?? "");
  }

  /** Whether both sides have files below a folder. */
  hasFolder(folder: string): boolean {
    return !this.names(folder).next().done;
  }

  /** Notes that both sides have the same file. */
  noteFile(name: string, file: SyncedFile): void {
    this.#note(name, file);
  }

  /** Notes that a file is deleted on both sides. */
  noteDeleted(name: string, stamp: Stamp): void {
    this.#note(name, { stamp });
  }

  /** Forgets a name, as if both sides had never been equal. */
  forget(name: string): void {
    this.#note(name, undefined);
  }

  #note(name: string, synced: SyncedFile | SyncedDeletion | undefined): void {
    if (this.findFile(name) !== undefined) this.#fileCount--;
    if (synced?.sha256 !== undefined) this.#fileCount++;
    if (!this.#unsaved.has(name)) {
      for (const folder of foldersOf(name)) this.#unsavedBelow.getOrInsert(folder, []).push(name);
    }
    this.#unsaved.set(name, synced);
  }

  findFolder(name: string): SyncedFolder | undefined {
    const row = this.#sql("SELECT stamp, own FROM folders WHERE name = ?").get(name);
    return row && { stamp: String(row.stamp), isOwn: row.own === 1 };
  }

  /** The noted folders, outer ones first; with `folder`, only that one and those below it. */
  folders(folder = ""): readonly string[] {
    const query = this.#sql("SELECT name FROM folders WHERE name >= ? AND name < ? ORDER BY name");
    const names = query.all(folder, endOf(folder)).map(({ name }) => String(name));
    return names.filter((name) => folder === "" || `${name}/`.startsWith(`${folder}/`));
  }

  /** Notes a folder. Unlike a file, it is saved at once. */
  noteFolder(name: string, { stamp, isOwn }: SyncedFolder): void {
    this.#sql("REPLACE INTO folders VALUES (?, ?, ?)").run(name, stamp, Number(isOwn));
  }

  forgetFolder(name: string): void {
    if (this.findFolder(name) === undefined) return;
    this.#sql("DELETE FROM folders WHERE name = ?").run(name);
  }

  /**
   * Notes the inode of a folder. If another folder had this name, its files have to be read again: a renamed folder
   * leaves all their facts as they are, and two folders may have files of the same names, sizes and dates.
   */
  noteInode(folder: string, inode: string): void {
    const before = this.#findInode(folder);
    if (before === inode) return;
    this.#unsavedInodes.set(folder, inode);
    // A stored inode may lack its time of creation.
    if (before === undefined || inode.startsWith(`${before} `)) return;
    this.#unsavedInodes.set(`${folder}/`, before);
    for (const name of [...this.names(folder)]) {
      const file = this.findFile(name);
      if (file !== undefined) this.noteFile(name, { ...file, facts: { ...file.facts, changed: unknownChangeTime } });
    }
  }

  /** The inodes of the last two folders of this name. The row of the earlier one has a slash at the end of its name. */
  inodesOf(folder: string): readonly string[] {
    return [folder, `${folder}/`].flatMap((name) => this.#findInode(name) ?? []);
  }

  /** The names that the folders with these inodes have, or have had. Reads all rows. */
  findInodes(inodes: ReadonlySet<string>): readonly { readonly folder: string; readonly inode: string }[] {
    const rows = this.#sql("SELECT * FROM inodes WHERE inode IN (SELECT value FROM json_each(?))")
      .all(JSON.stringify([...inodes])).map(({ name, inode }) => [String(name), String(inode)] as const);
    return [...rows, ...this.#unsavedInodes].filter(([, inode]) => inodes.has(inode))
      .map(([name, inode]) => ({ folder: name.replace(/\/$/, ""), inode }));
  }

  #findInode(name: string): string | undefined {
    return this.#unsavedInodes.get(name) ??
      this.#sql("SELECT inode FROM inodes WHERE name = ?").get(name)?.inode?.toString();
  }

  /** Reads a fact about the whole folder; empty if it is not known. */
  fact(name: FactName): string {
    return String(this.#sql("SELECT value FROM facts WHERE name = ?").get(name)?.value ?? "");
  }

  noteFact(name: FactName, value: string): void {
    if (value === this.fact(name)) return;
    this.#sql("REPLACE INTO facts VALUES (?, ?)").run(name, value);
  }

  /** Whether {@linkcode save} has something to write. */
  get hasUnsaved(): boolean {
    return this.#unsaved.size + this.#unsavedInodes.size > 0;
  }

  /** Writes the changes, or the oldest ones. If that fails, as on a full disk, they are kept for the next call. */
  save({ namesMax = Infinity } = {}): void {
    if (!this.hasUnsaved) return;
    const oldest = this.#unsaved.entries().take(namesMax).toArray();
    const isLast = oldest.length === this.#unsaved.size;
    this.#database.exec("BEGIN");
    try {
      for (const [name, synced] of oldest) {
        if (synced === undefined) this.#sql("DELETE FROM files WHERE name = ?").run(name);
        else this.#sql("REPLACE INTO files VALUES (?, ?, ?, ?, ?, ?, ?, ?)").run(name, ...encodeRow(synced));
        const { stamp = "", series, closedInode } = synced?.sha256 === undefined ? {} : synced;
        if (series === undefined) this.#sql("DELETE FROM series WHERE name = ?").run(name);
        else this.#sql("REPLACE INTO series VALUES (?, ?, ?, ?)").run(name, stamp, series.after, series.first);
        if (closedInode === undefined) this.#sql("DELETE FROM modes WHERE name = ?").run(name);
        else this.#sql("REPLACE INTO modes VALUES (?, ?)").run(name, closedInode);
      }
      // The new inode of a folder must not be saved before its files are marked as unread.
      for (const row of isLast ? this.#unsavedInodes : []) this.#sql("REPLACE INTO inodes VALUES (?, ?)").run(...row);
      // The digest is that of a ring with the files of the old state.
      this.noteFact("digest", "");
      this.#database.exec("COMMIT");
    } finally {
      if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
    }
    for (const [name] of oldest) this.#unsaved.delete(name);
    if (!isLast) return;
    this.#unsavedBelow.clear();
    this.#unsavedInodes.clear();
  }

  /** Closes the database without saving. */
  close(): void {
    this.#database.close();
  }
}

/** A text that is sorted after all names below a folder. "0" is the character after the slash. */
function endOf(folder: string): string {
  return folder === "" ? "\u{10ffff}".repeat(2) : `${folder}0`;
}

function encodeRow(synced: SyncedFile | SyncedDeletion): readonly (string | number)[] {
  if (synced.sha256 === undefined) return ["", synced.stamp, 0, 0, 0, 0, 0];
  const { sha256, stamp, facts: { size, modified, changed }, isExecutable, isOwn } = synced;
  return [sha256, stamp, size, modified, changed, Number(isExecutable), Number(isOwn)];
}

function decodeRow(row: readonly SQLOutputValue[]): SyncedFile | SyncedDeletion {
  const [sha256, stamp, size, modified, changed, executable, own, closedInode, after, first] = row;
  if (sha256 === "") return { stamp: String(stamp) };
  const file = {
    sha256: String(sha256),
    stamp: String(stamp),
    facts: { size: Number(size), modified: Number(modified), changed: Number(changed) },
    isExecutable: executable === 1,
    isOwn: own === 1,
    ...(closedInode !== null && { closedInode: String(closedInode) }),
  };
  return after === null ? file : Object.assign(file, { series: { after: String(after), first: String(first) } });
}
