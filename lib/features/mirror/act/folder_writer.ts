/**
 * Writes into the folder of a mirror, so that no program sees a part of a file, and nothing that a program saves is
 * lost.
 *
 * 1. A new file is written in `.ring/tmp`, and then renamed, if its destination is still as the plan expects. It is
 *    first created empty in its destination's folder, so that it inherits the default ACL.
 * 2. A file leaves the folder only through one gate, `#giveUp`, which has to be told where else its content is.
 * 3. If the ring has it (`proofs.ts`), or another file here, it stays in `.ring/tmp` for some seconds, as a program may
 *    still have it open.
 * 4. Otherwise it is set aside (`aside_files.ts`).
 */
import { dirname } from "node:path";
import { originalOf } from "../../../file_kinds/excluded_names.ts";
import { foldersOf } from "../../../protocol/records/name.ts";
import { databaseEndings } from "../../../file_kinds/sqlite_files.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import type { Clock } from "../../../runtime/clock.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { assertSyncUnsupported, isSystemError, readableNames, syncPath } from "../../../runtime/system/files.ts";
import { system } from "../../../runtime/system/system.ts";
import { parseSystemError } from "../../../runtime/system_faults.ts";
import { isShare } from "../../../sync/folder/folder_watcher.ts";
import { createPart, type ModeChange, modeIn, setgidBit } from "../../../sync/folder/owner_only.ts";
import { type CreateFile, isPartName, keptPathIn, partPathIn, removePartsIn } from "../../../sync/folder/part_files.ts";
import { exists, removeIfExists } from "../../../sync/folder/write_file.ts";
import { ifThere, isMissing, LocalError, localFailure, succeeds } from "../../../sync/local_error.ts";
import { FileChangedError } from "../../../sync/send/put_file.ts";
import type { DatabaseFile } from "../databases/aside_databases.ts";
import { type FileFacts, sizeAndDate } from "../note/state.ts";
import { type DiskTraits, factsOf, type LocalTree, type Obstacle } from "../notice/local_tree.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";
import { AsideFiles } from "./aside_files.ts";
import { removeStaged } from "./staged_folder.ts";

const temporaryFolder = `${mirrorFolder}/tmp`;

/** How long a replaced file is kept, in milliseconds. */
const replacedMs = 10_000;

/** A file that has to make way. */
export interface Leaving {
  /** The facts that it must still have. */
  readonly facts: FileFacts;
  /** Where else its content is. The folder has it as a conflict copy, or is about to have it under a new name. */
  readonly keptIn: "ring" | "folder" | "nowhere";
}

/** The mode that a file gets, compared with that of the file here. */
export interface ModeOrder extends Pick<ModeChange, "isOwnerOnly" | "isExecutable"> {
  /** Whether a `chmod` on another computer has opened the file. */
  readonly opens?: boolean;
  /** The file whose mode a new name gets, if it exists. By default, a conflict copy gets that of its original. */
  readonly like?: string;
}

/** A file that was replaced or deleted by the mirror. */
interface Replaced {
  readonly facts: FileFacts;
  /** The record that has replaced it. */
  readonly record: FileRecord;
  readonly until: number;
}

/** Creates the folder for the state and for temporary files. Git leaves it alone, also in `git stash -u`. */
export function makeOwnFolder(root: string): void {
  Deno.mkdirSync(`${root}/${temporaryFolder}`, { recursive: true, mode: 0o700 });
  try {
    const path = `${root}/${mirrorFolder}/.gitignore`;
    if (!exists(path) || Deno.statSync(path).size === 0) Deno.writeTextFileSync(path, "*\n");
  } catch (error) {
    // A mirror starts on a full disk, too. The next start tries again.
    if (!isSystemError(error, "full")) throw error;
  }
}

/** Removes the temporary files of an earlier run, except for the parts of downloads. Tries out what the disk can do. */
export function prepareDisk(root: string): DiskTraits {
  const folder = `${root}/${temporaryFolder}`;
  for (const { name } of Deno.readDirSync(folder)) {
    if (!isPartName(name)) Deno.removeSync(`${folder}/${name}`);
  }
  removeStaged(root);
  const probe = `${folder}/a`;
  Deno.writeTextFileSync(probe, "");
  const keepsModes = [0o700, 0o600].every((mode) => {
    // Some disks refuse it, others ignore it.
    if (!succeeds(() => Deno.chmodSync(probe, mode))) return false;
    return ((Deno.statSync(probe).mode ?? 0) & 0o100) === (mode & 0o100);
  });
  const ignoresCase = exists(`${folder}/A`);
  Deno.removeSync(probe);
  return { ignoresCase, keepsModes, isLocal: system.name === "Linux" && !isShare(root) };
}

/** Finds out without a write what the disk can probably do, for a dry run. */
export function guessDisk(root: string): DiskTraits {
  const names = new Set(readableNames(root));
  const capitals = names.values().map((name) => name.replace(/[a-z]/g, (letter) => letter.toUpperCase()));
  const other = capitals.find((name) => !names.has(name));
  const ignoresCase = other !== undefined && exists(`${root}/${other}`);
  return { ignoresCase, keepsModes: system.hasModes };
}

/** Changes the files of one folder. */
export class FolderWriter {
  readonly aside: AsideFiles;
  readonly #tree: LocalTree;
  readonly #clock: Clock;
  /** By their temporary paths, the oldest first. */
  readonly #replaced = new Map<string, Replaced>();
  /** The size and date of each copy that {@linkcode detachDatabase} has made, by its name. */
  readonly #detached = new Map<string, string>();
  #temporaryCount = 0;
  #mayHaveParts = true;

  constructor(tree: LocalTree, clock: Clock) {
    this.#tree = tree;
    this.#clock = clock;
    this.aside = new AsideFiles(tree.root, { clock });
  }

  /** The path for a new temporary file. */
  newTemporaryPath(): string {
    return `${this.#tree.root}/${temporaryFolder}/${++this.#temporaryCount}`;
  }

  /** The function that creates the temporary file for a name. */
  creatorFor(name: string, { isOwnerOnly, like }: ModeOrder = {}): CreateFile {
    const tree = this.#tree;
    if (!tree.traits.keepsModes) return (path) => createPart(path, {});
    return (path) => {
      // A folder that is created later inherits the default ACL and the group, too.
      const beside = partPathIn(tree.pathOf(tree.findNearestFolder(name)));
      const file = createPart(beside, { isOwnerOnly, replacedMode: this.#findModeFor(name, like) });
      try {
        Deno.renameSync(beside, path);
        return file;
      } catch (error) {
        file.close();
        removeIfExists(beside);
        throw error;
      }
    };
  }

  /** Where an interrupted download of a file leaves its part. */
  keptPathOf(name: string): string {
    this.#mayHaveParts = true;
    return keptPathIn(`${this.#tree.root}/${temporaryFolder}`, name);
  }

  /** Removes the parts of all downloads, when no file is missing any more. */
  dropParts(): void {
    const folder = `${this.#tree.root}/${temporaryFolder}`;
    if (this.#mayHaveParts && exists(folder)) removePartsIn(folder);
    this.#mayHaveParts = false;
  }

  /** Creates the folders that a file is in. Returns what is in the way, if that is not possible. */
  makeFolders(name: string): Obstacle | undefined {
    for (const folder of foldersOf(name)) {
      const { type } = this.#tree.look(folder);
      if (type === "file" || type === "link") return "belowLink";
      if (type === "folder") continue;
      if (type !== "absent") return type;
      const path = this.#tree.pathOf(folder);
      try {
        Deno.mkdirSync(path);
      } catch (error) {
        throw localFailure(nameFailure(error, folder), `create ${path}`);
      }
    }
    return undefined;
  }

  /**
   * The gate: takes a file out of the folder, if it still has its facts. Returns the path at which it is now. The file
   * at the path `successor` takes its place.
   */
  #giveUp(
    name: string,
    { facts, keptIn, record, successor }: Leaving & { record: FileRecord; successor?: string },
  ): string | undefined {
    if (!this.#tree.isUnchanged(name, facts)) return undefined;
    const source = this.#tree.pathOf(name);
    const move = (path: string) => {
      // Without a link, as on FAT, for a moment there is no file. On Windows, the rename fails while the file is open.
      const isLinked = successor !== undefined && system.unlinksOpenFiles &&
        succeeds(() => Deno.linkSync(source, path));
      if (!isLinked) Deno.renameSync(source, path);
      try {
        if (successor !== undefined) Deno.renameSync(successor, source);
      } catch (error) {
        if (isLinked) Deno.removeSync(path);
        else Deno.renameSync(path, source);
        throw error;
      }
    };
    if (keptIn === "nowhere") return this.aside.add(name, move);
    const path = this.newTemporaryPath();
    move(path);
    this.#keepReplaced(path, { record, facts });
    return path;
  }

  /**
   * Replaces a database and its logs by copies that no program has open, and keeps the originals
   * (`aside_databases.ts`). The files keep their facts, so the plan stays valid.
   *
   * @throws {FileChangedError} if a program writes one of them meanwhile.
   */
  async detachDatabase(name: string): Promise<void> {
    const [tree, { databases }] = [this.#tree, this.aside];
    const files = databaseEndings.flatMap((ending) => {
      const facts = tree.findFacts(name + ending);
      return facts ? { ending, facts, path: tree.pathOf(name + ending), copy: this.newTemporaryPath() } : [];
    });
    this.aside.makeSpace(files.reduce((sum, { facts }) => sum + facts.size, 0));
    const database = await databases.prepare(name, { files, movedAt: this.#clock.date() });
    try {
      for (const file of files) {
        this.creatorFor(name + file.ending)(file.copy).close();
        await this.#copy(file, file.copy);
      }
      if (files.some(({ ending, facts }) => !tree.isUnchanged(name + ending, facts))) throw new FileChangedError(name);
      for (const file of files) tree.probe(name + file.ending, () => databases.link(database, file));
    } catch (error) {
      databases.remove(database);
      for (const { copy } of files) removeIfExists(copy);
      throw error;
    }
    for (const { ending, facts, copy } of files) {
      tree.probe(name + ending, (path) => Deno.renameSync(copy, path));
      this.#detached.set(name + ending, sizeAndDate(facts));
    }
    await syncPath(database.folder);
  }

  /** Copies a file durably, with its permissions, group and date. */
  async #copy({ path, facts }: DatabaseFile, copy: string): Promise<void> {
    await Deno.copyFile(path, copy);
    this.#setGroup(copy, { target: path, isNew: false });
    Deno.utimeSync(copy, new Date(), new Date(facts.modified));
    await syncPath(copy);
  }

  /** Whether a file is a copy from {@linkcode detachDatabase} that no program has written to. */
  isDetached(name: string): boolean {
    const facts = this.#tree.findFacts(name);
    return facts !== undefined && this.#detached.get(name) === sizeAndDate(facts);
  }

  /** Sets a temporary file aside, for which the folder has no place. Returns its path. */
  setAside(path: string, name: string): string {
    return this.aside.add(name, (aside) => Deno.renameSync(path, aside));
  }

  /**
   * Takes a file away for the name of `record`, if it still has these facts. Returns its temporary path. The caller has
   * to place it at once, or to call {@linkcode putBack}.
   */
  take(record: FileRecord, { name, facts }: { name: string; facts: FileFacts }): string | undefined {
    return this.#giveUp(name, { facts, keptIn: "folder", record });
  }

  /** Gives a file that was taken away its old name again. */
  putBack(path: string, name: string): void {
    if (this.#tree.isUnchanged(name, undefined)) Deno.renameSync(path, this.#tree.pathOf(name));
    else this.setAside(path, name);
  }

  /** Renames a file or a folder to a name that is free. */
  rename(name: string, to: string): void {
    Deno.renameSync(this.#tree.pathOf(name), this.#tree.pathOf(to));
    this.#tree.refresh();
  }

  /** Renames a folder to a free name, which may be inside it. Returns whether nothing was in the way. */
  renameFolder(from: string, to: string): boolean {
    const isInside = to.startsWith(`${from}/`);
    // With a temporary name for the whole folder, a crash would send the files under that name.
    const names = isInside ? this.#tree.list(from).map(({ name }) => name) : [from];
    if (this.makeFolders(isInside ? `${to}/` : to) !== undefined) return false;
    for (const name of names) this.rename(name, to + name.slice(from.length));
    return true;
  }

  /**
   * Renames the complete file at `path` to `name`, which must be the file `replaces`, or else be free. Returns its new
   * facts; `undefined` if somebody has changed the name meanwhile.
   */
  place(
    record: FileRecord,
    { name, path, replaces, ...order }: ModeOrder & {
      readonly name: string;
      readonly path: string;
      readonly replaces: Leaving | undefined;
    },
  ): FileFacts | undefined {
    const { modified } = record;
    if (modified !== undefined) Deno.utimeSync(path, new Date(), new Date(modified));
    if (!this.#tree.isUnchanged(name, replaces?.facts)) return undefined;
    const target = this.#tree.pathOf(name);
    this.#setGroup(path, { target, isNew: replaces === undefined });
    this.#setMode(path, { name, ...order });
    const facts = factsOf(Deno.lstatSync(path));
    try {
      if (replaces === undefined) Deno.renameSync(path, target);
      else if (!this.#giveUp(name, { ...replaces, record, successor: path })) return undefined;
    } catch (error) {
      throw nameFailure(error, name);
    }
    // Only the change time is read now: a program may have written into the file already. If it has moved or deleted
    // the file, that still counts as placed, so that it does not come back.
    const info = ifThere(() => Deno.lstatSync(target));
    return info === undefined ? facts : { ...facts, changed: factsOf(info).changed };
  }

  /** Changes the mode of a file, if it still has these facts. Returns its new facts. */
  changeMode(name: string, { facts, ...order }: ModeOrder & { readonly facts: FileFacts }): FileFacts | undefined {
    if (!this.#tree.isUnchanged(name, facts)) return undefined;
    const path = this.#tree.pathOf(name);
    this.#setMode(path, { name, ...order });
    return { ...facts, changed: factsOf(Deno.lstatSync(path)).changed };
  }

  /** Gives a temporary file the group of the file that it replaces, or that of a folder with the setgid bit. */
  #setGroup(path: string, { target, isNew }: { target: string; isNew: boolean }): void {
    if (!this.#tree.traits.keepsModes) return;
    const { gid, mode } = Deno.lstatSync(isNew ? dirname(target) : target);
    if ((isNew && ((mode ?? 0) & setgidBit) === 0) || Deno.lstatSync(path).gid === gid) return;
    // The user may be no member of that group.
    ignoring([Deno.errors.PermissionDenied], () => Deno.chownSync(path, null, gid));
  }

  /** Gives the file at `path` its mode for a name whose folder exists. */
  #setMode(path: string, { name, like, opens, ...change }: ModeOrder & { readonly name: string }): void {
    if (!this.#tree.traits.keepsModes) return;
    const [folder, own] = [dirname(this.#tree.pathOf(name)), (Deno.lstatSync(path).mode ?? 0) & 0o777];
    const opensTo = opens ? findUsualMode(folder) : undefined;
    const mode = modeIn(folder, { mode: this.#findModeFor(name, like) ?? own, opensTo, ...change });
    if (mode !== own) Deno.chmodSync(path, mode);
  }

  /** The mode of the file with a name, or else of the file `like`; `undefined` if there is neither. */
  #findModeFor(name: string, like = originalOf(name)): number | undefined {
    const existing = [...new Set([name, like])].find((one) => this.#tree.findFile(one));
    return existing === undefined ? undefined : Deno.lstatSync(this.#tree.pathOf(existing)).mode ?? undefined;
  }

  /** Deletes a file, if it still has these facts. Returns whether it has. */
  erase(record: FileRecord, { name, file }: { name: string; file: Leaving }): boolean {
    return this.#giveUp(name, { ...file, record }) !== undefined;
  }

  /** Removes a folder if it is empty. Returns whether it has. */
  removeFolder(name: string): boolean {
    // Fails if it is not empty. Without the slash, a file that has just taken its place would be removed.
    return succeeds(() => Deno.removeSync(`${this.#tree.pathOf(name)}/`));
  }

  /** Makes the entries of a folder durable, if it is still there. */
  async syncFolder(folder: string): Promise<void> {
    try {
      await syncPath(this.#tree.pathOf(folder));
    } catch (error) {
      if (!isMissing(error)) throw error;
    }
  }

  /** As {@linkcode syncFolder}, but nothing else runs meanwhile. */
  syncFolderNow(folder: string): void {
    try {
      using file = Deno.openSync(this.#tree.pathOf(folder), { read: true, write: system.syncNeedsWrite });
      file.syncSync();
    } catch (error) {
      if (!isMissing(error)) assertSyncUnsupported(error);
    }
  }

  #keepReplaced(path: string, replaced: Omit<Replaced, "until">): void {
    this.#replaced.set(path, { ...replaced, until: this.#clock.now() + replacedMs });
  }

  /** Whether replaced files are still kept. */
  get hasReplaced(): boolean {
    return this.#replaced.size > 0;
  }

  /** Removes replaced files after some time. `keep` gets those that a program has written to since. */
  async dropReplaced(keep: (path: string, record: FileRecord) => Promise<void>): Promise<void> {
    const now = this.#clock.now();
    for (const [path, { record, facts, until }] of this.#replaced) {
      if (until > now) return;
      // If `keep` fails, the file is tried again later.
      this.#replaced.delete(path);
      this.#keepReplaced(path, { record, facts });
      if (exists(path)) {
        if (isWritten(path, facts)) await keep(path, record);
        removeIfExists(path);
      }
      this.#replaced.delete(path);
    }
  }

  /** The replaced files that a program has written to so far, by their paths. The next start removes them. */
  findLateWrites(): readonly (readonly [path: string, record: FileRecord])[] {
    const written = [...this.#replaced].filter(([path, { facts }]) => exists(path) && isWritten(path, facts));
    return written.map(([path, { record }]) => [path, record]);
  }
}

/** The mode that a new file gets in a folder: by the umask, or by the default ACL. */
function findUsualMode(folder: string): number {
  const path = partPathIn(folder);
  using file = createPart(path, {});
  Deno.removeSync(path);
  return file.statSync().mode ?? 0;
}

/** `EINVAL`. */
const invalidArgument = 22;

/** Explains the error with which FAT and exFAT refuse some characters. Returns other errors as they are. */
function nameFailure(error: unknown, name: string): unknown {
  const [character] = /["*:<>?\\|]/.exec(name) ?? [];
  const isRefused = isMissing(error) || parseSystemError(error)?.number === invalidArgument;
  if (character === undefined || !isRefused) return error;
  return new LocalError(
    `${name} stays only in the ring: this disk allows no ${character} in a name; rename it on another computer`,
    { code: "badName" },
  );
}

function isWritten(path: string, before: FileFacts): boolean {
  return sizeAndDate(factsOf(Deno.statSync(path))) !== sizeAndDate(before);
}
