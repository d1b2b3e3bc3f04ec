/**
 * Writes into the folder of a mirror, so that no program sees a part of a file, and nothing that a program saves is lost.
 *
 * 1. A new file is written in `.ring/tmp`, and then renamed, if its destination is still as the plan expects.
 * 2. A replaced or deleted file stays in `.ring/tmp` for a while, as a program may still have it open.
 */
import { foldersOf } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { isSystemError, readableNames, syncPath } from "../../system/files.ts";
import { system } from "../../system/system.ts";
import type { Clock } from "../clock.ts";
import { isPartName, keptPathIn, removePartsIn } from "../folder/part_files.ts";
import { exists } from "../folder/write_file.ts";
import { isMissing, localFailure } from "../local_error.ts";
import {
  type DiskTraits,
  factsOf,
  type LocalTree,
  type Obstacle,
  ownFolder,
} from "./local_tree.ts";
import { isExecutable } from "./plan.ts";
import type { FileFacts } from "./state.ts";

const temporaryFolder = `${ownFolder}/tmp`;

/** How long a replaced file is kept, in milliseconds. */
const replacedMs = 10_000;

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
    const path = `${root}/${ownFolder}/.gitignore`;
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
  const probe = `${folder}/a`;
  Deno.writeTextFileSync(probe, "");
  const keepsModes = [0o700, 0o600].every((mode) => {
    try {
      Deno.chmodSync(probe, mode);
    } catch {
      return false; // some disks refuse it, others ignore it
    }
    return ((Deno.statSync(probe).mode ?? 0) & 0o100) === (mode & 0o100);
  });
  const ignoresCase = exists(`${folder}/A`);
  Deno.removeSync(probe);
  return { ignoresCase, keepsModes };
}

/** Finds out without a write what the disk can probably do, for a dry run. */
export function guessDisk(root: string): DiskTraits {
  const names = new Set(readableNames(root));
  const other = names.values().map((name) =>
    name.replace(/[a-z]/g, (letter) => letter.toUpperCase())
  )
    .find((name) => !names.has(name));
  const ignoresCase = other !== undefined && exists(`${root}/${other}`);
  return { ignoresCase, keepsModes: system.hasModes };
}

/** Gives a file a second name. Returns whether that was possible: FAT has no links. */
function tryLink(path: string, link: string): boolean {
  try {
    Deno.linkSync(path, link);
    return true;
  } catch {
    return false;
  }
}

/** Changes the files of one folder. */
export class FolderWriter {
  readonly #tree: LocalTree;
  readonly #clock: Clock;
  /** By their temporary paths, the oldest first. */
  readonly #replaced = new Map<string, Replaced>();
  #temporaryCount = 0;
  #mayHaveParts = true;

  constructor(tree: LocalTree, clock: Clock) {
    this.#tree = tree;
    this.#clock = clock;
  }

  /** The path for a new temporary file. */
  newTemporaryPath(): string {
    return `${this.#tree.root}/${temporaryFolder}/${++this.#temporaryCount}`;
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
        throw localFailure(error, `create ${path}`);
      }
    }
    return undefined;
  }

  /** Moves a file away to `path`, if it still has these facts. Returns whether it has. */
  take(name: string, { facts, path }: { facts: FileFacts; path: string }): boolean {
    if (!this.#tree.isUnchanged(name, facts)) return false;
    Deno.renameSync(this.#tree.pathOf(name), path);
    return true;
  }

  /**
   * Renames the complete file at `path` to `name`, which must have the facts `replaces`, or else be free. Returns its new facts;
   * `undefined` if somebody has changed the name meanwhile.
   */
  place(
    record: FileRecord,
    { name, path, replaces }: { name: string; path: string; replaces: FileFacts | undefined },
  ): FileFacts | undefined {
    const { modified } = record;
    if (modified !== undefined) Deno.utimeSync(path, new Date(), new Date(modified));
    if (!this.#tree.isUnchanged(name, replaces)) return undefined;
    const target = this.#tree.pathOf(name);
    // A file that only its owner could read stays so.
    this.#setMode(path, { record, like: replaces === undefined ? path : target });
    const facts = factsOf(Deno.lstatSync(path));
    if (replaces !== undefined) {
      const old = this.newTemporaryPath();
      // Without a link, for a moment there is no file. On Windows, the rename fails while a program has the file open.
      if (!system.unlinksOpenFiles || !tryLink(target, old)) Deno.renameSync(target, old);
      this.#keepReplaced(old, { record, facts: replaces });
    }
    Deno.renameSync(path, target);
    try {
      // Only the change time is read now: a program may have written into the file already.
      return { ...facts, changed: factsOf(Deno.lstatSync(target)).changed };
    } catch (error) {
      // A program has moved or deleted the file already. The file counts as placed, so that it does not come back.
      if (isMissing(error)) return facts;
      throw error;
    }
  }

  /** Gives a file the executable bit of a record, if it still has these facts. Returns its new facts. */
  changeMode(
    record: FileRecord,
    { name, facts }: { name: string; facts: FileFacts },
  ): FileFacts | undefined {
    if (!this.#tree.isUnchanged(name, facts)) return undefined;
    const path = this.#tree.pathOf(name);
    this.#setMode(path, { record, like: path });
    return { ...facts, changed: factsOf(Deno.lstatSync(path)).changed };
  }

  /** Gives `path` the permissions of `like`, and the executable bit of `record`. Everybody who may read an executable file may run it, as with git. */
  #setMode(path: string, { record, like }: { record: FileRecord; like: string }): void {
    if (!this.#tree.traits.keepsModes) return;
    const before = (Deno.lstatSync(like).mode ?? 0) & 0o777;
    const isAsWanted = ((before & 0o100) !== 0) === isExecutable(record);
    if (isAsWanted && like === path) return;
    const changed = isExecutable(record) ? before | (before & 0o444) >> 2 : before & 0o666;
    Deno.chmodSync(path, isAsWanted ? before : changed);
  }

  /** Deletes a file, if it still has these facts. Returns whether it has. */
  erase(record: FileRecord, { name, facts }: { name: string; facts: FileFacts }): boolean {
    const old = this.newTemporaryPath();
    if (!this.take(name, { facts, path: old })) return false;
    this.#keepReplaced(old, { record, facts });
    return true;
  }

  /** Removes a folder if it is empty. Returns whether it has. */
  removeFolder(name: string): boolean {
    try {
      // Without the slash, a file that has just taken its place would be removed.
      Deno.removeSync(`${this.#tree.pathOf(name)}/`);
      return true;
    } catch {
      return false; // it is not empty
    }
  }

  /** Makes the entries of a folder durable, if it is still there. */
  async syncFolder(folder: string): Promise<void> {
    try {
      await syncPath(this.#tree.pathOf(folder));
    } catch (error) {
      if (!isMissing(error)) throw error;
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
        Deno.removeSync(path);
      }
      this.#replaced.delete(path);
    }
  }

  /** The replaced files that a program has written to so far, by their paths. The next start removes them. */
  findLateWrites(): readonly (readonly [path: string, record: FileRecord])[] {
    return [...this.#replaced].filter(([path, { facts }]) => exists(path) && isWritten(path, facts))
      .map(([path, { record }]) => [path, record]);
  }
}

function isWritten(path: string, before: FileFacts): boolean {
  const { size, modified } = factsOf(Deno.statSync(path));
  return size !== before.size || modified !== before.modified;
}
