/**
 * A new folder that is filled in `.ring/new`, where nothing watches it, and then renamed to its place. So the system
 * reports one event instead of several for each file. This is only a shortcut: if it fails, the files are placed one by
 * one.
 *
 * - It replaces nothing. The name has to be free, and Linux refuses the rename if a file has appeared there since.
 * - It has only copies of the ring's files. So the next start removes what a crash has left.
 */
import { existsSync } from "node:fs";
import { basename, dirname } from "node:path";
import { ifFound } from "../../../storage/system/data_directory.ts";
import { mayCloseIn, ownerOnlyMode, setgidBit } from "../../folder/owner_only.ts";
import type { FileFacts } from "../note/state.ts";
import { type DiskTraits, factsOf, internalFolder, type LocalTree, withExecutableBits } from "../notice/local_tree.ts";

/** The folder for new folders. `.ring/tmp` has only files. */
const stagingFolder = `${internalFolder}/new`;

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
  readonly #path: string;
  #isPlaced = false;

  constructor(tree: LocalTree) {
    this.#tree = tree;
    this.#path = `${tree.root}/${stagingFolder}/${crypto.randomUUID()}`;
    // Not recursive: `.ring` must not be created again if its disk is gone.
    if (!existsSync(dirname(this.#path))) Deno.mkdirSync(dirname(this.#path), { mode: 0o700 });
    Deno.mkdirSync(this.#path);
  }

  /** Writes the file that will have this name. Returns its facts, which the rename of its folder does not change. */
  add(name: string, { bytes, modified, isExecutable, isOwnerOnly }: NewFile): FileFacts {
    const path = `${this.#path}/${basename(this.#tree.pathOf(name))}`;
    Deno.writeFileSync(path, bytes, {
      createNew: true,
      ...(isOwnerOnly && mayCloseIn(this.#path) && { mode: ownerOnlyMode }),
    });
    if (modified !== undefined) Deno.utimeSync(path, new Date(), new Date(modified));
    if (isExecutable) Deno.chmodSync(path, withExecutableBits(Deno.lstatSync(path).mode ?? 0));
    return factsOf(Deno.lstatSync(path));
  }

  /** Renames the folder to a name whose parent exists. Returns whether that was possible. */
  place(name: string): boolean {
    const target = this.#tree.pathOf(name);
    if (!this.#fitsInto(dirname(target)) || this.#tree.look(name).type !== "absent") return false;
    Deno.renameSync(this.#path, target);
    return this.#isPlaced = true;
  }

  /** Whether the folder is as if it were created in `parent`. A shared one passes on its group, or more permissions. */
  #fitsInto(parent: string): boolean {
    const [own, outer] = [Deno.lstatSync(this.#path), Deno.lstatSync(parent)];
    const [mode, outerMode] = [own.mode ?? 0, outer.mode ?? 0];
    return own.gid === outer.gid && (mode & setgidBit) === (outerMode & setgidBit) && (outerMode & ~mode) === 0;
  }

  [Symbol.dispose](): void {
    if (!this.#isPlaced) ifFound(() => Deno.removeSync(this.#path, { recursive: true }));
  }
}
