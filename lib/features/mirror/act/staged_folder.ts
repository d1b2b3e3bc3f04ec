/**
 * A new folder that is filled in `.ring/new`, where nothing watches it, and then renamed to its place. So the system
 * reports one event instead of several for each file. This is only a shortcut: if it fails, the files are placed one by
 * one.
 *
 * - It replaces nothing. The name has to be free, and Linux refuses the rename if a file has appeared there since.
 * - It is created beside its place, and moved while it is empty. So it has the default ACL and the group of its parent.
 * - It has only copies of the ring's files. So the next start removes what a crash has left.
 */
import { existsSync } from "node:fs";
import { basename, dirname } from "node:path";
import { ifFound } from "../../../storage/system/data_directory.ts";
import { writeAllSync } from "../../../runtime/write_all.ts";
import { createPart, modeIn } from "../../../sync/folder/owner_only.ts";
import { partPathIn } from "../../../sync/folder/part_files.ts";
import { type DiskTraits, type LocalTree } from "../notice/local_tree.ts";
import { mirrorFolder } from "../../../sync/folder/mirror_folder.ts";

/** The folder for new folders. `.ring/tmp` has only files. */
const stagingFolder = `${mirrorFolder}/new`;

/** A small file of the ring. */
export interface NewFile {
  readonly bytes: Uint8Array;
  /** In milliseconds since 1970. */
  readonly modified: number | undefined;
  readonly isExecutable: boolean;
  readonly isOwnerOnly: boolean;
}

/** Whether a disk renames as Linux does, and keeps all names apart. */
export function canStage({ isLocal, keepsModes, ignoresCase }: DiskTraits): boolean {
  return isLocal === true && keepsModes && !ignoresCase;
}

/** Removes the staged folders of an earlier run. */
export function removeStaged(root: string): void {
  ifFound(() => Deno.removeSync(`${root}/${stagingFolder}`, { recursive: true }));
}

/** One such folder. Disposing of it removes it, unless it was placed. Its methods throw the errors of the system. */
export class StagedFolder implements Disposable {
  readonly #tree: LocalTree;
  readonly #name: string;
  readonly #path: string;
  #isPlaced = false;

  constructor(tree: LocalTree, name: string) {
    this.#tree = tree;
    this.#name = name;
    this.#path = `${tree.root}/${stagingFolder}/${crypto.randomUUID()}`;
    // Not recursive: `.ring` must not be created again if its disk is gone.
    if (!existsSync(dirname(this.#path))) Deno.mkdirSync(dirname(this.#path), { mode: 0o700 });
    const beside = partPathIn(tree.pathOf(tree.findNearestFolder(name)));
    Deno.mkdirSync(beside);
    try {
      Deno.renameSync(beside, this.#path);
    } catch (error) {
      Deno.removeSync(beside);
      throw error;
    }
  }

  /** Writes the file that will have this name. Returns its status, which the rename of its folder does not change. */
  add(name: string, { bytes, modified, isExecutable, isOwnerOnly }: NewFile): Deno.FileInfo {
    const path = `${this.#path}/${basename(this.#tree.pathOf(name))}`;
    using file = createPart(path, { isOwnerOnly });
    writeAllSync(file, bytes);
    if (modified !== undefined) file.utimeSync(new Date(), new Date(modified));
    if (isExecutable) Deno.chmodSync(path, modeIn(this.#path, { mode: file.statSync().mode ?? 0, isExecutable }));
    return file.statSync();
  }

  /** Renames the folder to its name, whose parent has to exist. Returns whether that was possible. */
  place(): boolean {
    if (this.#tree.look(this.#name).type !== "absent") return false;
    Deno.renameSync(this.#path, this.#tree.pathOf(this.#name));
    return this.#isPlaced = true;
  }

  [Symbol.dispose](): void {
    if (!this.#isPlaced) ifFound(() => Deno.removeSync(this.#path, { recursive: true }));
  }
}
