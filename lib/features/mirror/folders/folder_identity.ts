/**
 * Recognizes the folders that were renamed on this machine, and tells the ring what has become of a folder that loses a
 * file: the fact `removes` decides whether its links stay, follow or end (`lib/files/versions/path_removal.ts`).
 *
 * A folder is the same only if its inode and its time of creation are: ext4 gives the inode of a deleted folder to the
 * next one. The state has both in one text. Where the disk does not tell them, only the moves of the files count.
 */
import { foldersOf, foldersOfAll } from "../../../protocol/records/name.ts";
import { removalFacts } from "../../../protocol/records/removal.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { unknownChangeTime } from "../note/state.ts";
import type { RingStep } from "../plan.ts";

/** The old and the new name of a folder or a file. */
export interface Renaming {
  readonly from: string;
  readonly to: string;
}

type Parts = Pick<MirrorParts, "tree" | "state" | "ring">;

/** The folders of a mirror at one moment. Each is looked at once. */
export class FolderIdentities {
  readonly #parts: Parts;
  readonly #seen = new Map<string, { readonly now: string | undefined; readonly noted: readonly string[] }>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The facts for the old name of a moved file. There are none if its folder is gone, and the new one is another. */
  factsOfMove(move: Renaming): string | undefined {
    const gone = foldersOf(move.from).find((folder) =>
      this.#look(folder).now === undefined || this.#findNewName(folder, move) !== undefined
    );
    if (gone === undefined) return removalFacts(move.from);
    const renamed = isExact(this.#look(gone).noted[0]) ? this.#findRenaming(move)?.from : gone;
    return renamed && removalFacts(this.#parts.ring.nameInRing(`${renamed}/`));
  }

  /** The facts for those of the `removed` files that are the last ones below a folder that stays. */
  factsOfLast(removed: ReadonlySet<string>): ReadonlyMap<string, string> {
    const { state, ring } = this.#parts;
    const keptAbove = (name: string) => foldersOf(name).filter((folder) => this.#look(folder).now !== undefined);
    const facts = new Map<string, string>();
    for (const [kept, names] of Map.groupBy(removed, (name) => keptAbove(name).at(-1) ?? "")) {
      if (!state.names(kept).every((name) => removed.has(name))) continue;
      for (const name of names) {
        if (state.findFile(name)?.facts.changed === unknownChangeTime) continue;
        const gone = foldersOf(name)[keptAbove(name).length];
        facts.set(name, removalFacts(ring.nameInRing(gone === undefined ? name : `${gone}/`)));
      }
    }
    return facts;
  }

  /** For each of these steps that moves a file with its folder, the outermost such folder. */
  async findRenamingsOf(steps: readonly RingStep[]): Promise<ReadonlyMap<RingStep, Renaming>> {
    const renamings = new Map<RingStep, Renaming>();
    await forEachInTurns(steps, (step) => {
      const renaming = step.type === "put" && step.from && this.#findRenaming({ from: step.from, to: step.name });
      if (renaming) renamings.set(step, renaming);
    });
    return renamings;
  }

  /** The renames that have led to the folders of these files, at any time. */
  findRenamings(names: readonly string[]): readonly Renaming[] {
    const folders = new Map(foldersOfAll(names).values().map((folder) => [this.#look(folder).now ?? "", folder]));
    const inodes = new Set(folders.keys().filter(isExact));
    if (inodes.size === 0) return [];
    return this.#parts.state.findInodes(inodes).flatMap(({ folder: from, inode }) => {
      const to = folders.get(inode) ?? from;
      return to === from ? [] : { from, to };
    });
  }

  /**
   * The folders of these files that have got names under which the state has no files, by their old names. Another
   * folder may have taken an old name.
   */
  findUnsentRenamings(names: readonly string[]): ReadonlyMap<string, Renaming> {
    const { state } = this.#parts;
    const oldNames = this.findMissing(names);
    if (oldNames.size === 0) return new Map();
    const found = state.findInodes(new Set(oldNames.keys())).flatMap(({ folder: to, inode }) => {
      const from = oldNames.get(inode);
      return from !== undefined && this.#look(to).now === inode && !state.hasFolder(to) ? { from, to } : [];
    });
    return new Map(found.map((renaming) => [renaming.from, renaming]));
  }

  /** The folders of these files that have left their names, by their inodes. */
  findMissing(names: readonly string[]): ReadonlyMap<string, string> {
    const { state } = this.#parts;
    // Most folders of a first download have no inode yet, and need no look at the disk.
    const missing = foldersOfAll(names).values().flatMap((folder) => {
      const [last, earlier] = state.inodesOf(folder);
      const inode = isExact(last) && this.#look(folder).now === undefined ? last : earlier;
      return inode !== undefined && isExact(inode) ? [[inode, folder] as const] : [];
    });
    return new Map(missing);
  }

  /**
   * Notes the inodes of folders in a renamed one under their new names, so that a later plan finds out what has become
   * of them. Returns `false`, and notes nothing, if another folder has one of these names.
   */
  carryInodes(folders: readonly string[], renaming: Renaming): boolean {
    const carried = folders.map((folder) => ({ to: newName(folder, renaming), noted: this.#look(folder).noted }));
    const isTaken = ({ to, noted }: (typeof carried)[number]) => ![undefined, ...noted].includes(this.#look(to).now);
    if (carried.some(isTaken)) return false;
    for (const { to, noted: [inode] } of carried) {
      if (inode !== undefined && this.#look(to).now === undefined) this.#parts.state.noteInode(to, inode);
    }
    return true;
  }

  /**
   * Whether a move keeps the path of its file below one of its folders, and leads into another folder than that one.
   * `original` is the identity of that folder, if it is not the last one in the state.
   */
  entersOther(move: Renaming, { folder, original }: { folder: string; original: string | undefined }): boolean {
    const rest = move.from.slice(folder.length);
    if (!move.to.endsWith(rest)) return false;
    const [{ now }, own] = [this.#look(move.to.slice(0, -rest.length)), original ?? this.#look(folder).noted[0]];
    return isExact(now) && isExact(own) && now !== own;
  }

  /** The outermost folder that has certainly moved with a file. */
  #findRenaming(move: Renaming): Renaming | undefined {
    for (const from of foldersOf(move.from)) {
      const to = this.#findNewName(from, move);
      if (to !== undefined && isExact(this.#look(to).now)) return { from, to };
    }
    return undefined;
  }

  /** The folder above the new name of a file that has the inode of `folder`. */
  #findNewName(folder: string, { from, to }: Renaming): string | undefined {
    const { noted: [last, earlier] } = this.#look(folder);
    const wasInEarlier = () => this.#parts.state.findFile(from)?.facts.changed === unknownChangeTime;
    return foldersOf(to).find((other) => {
      const { now } = this.#look(other);
      return other !== folder && now && (now === last || (now === earlier && wasInEarlier()));
    });
  }

  #look(folder: string) {
    return this.#seen.getOrInsertComputed(folder, () => {
      const found = this.#parts.tree.look(folder);
      return { now: found.type === "folder" ? found.inode : undefined, noted: this.#parts.state.inodesOf(folder) };
    });
  }
}

/** Whether an inode comes with its time of creation. */
export function isExact(inode: string | undefined): boolean {
  return inode?.includes(" ") === true;
}

/** The name that a file or a folder gets with the renamed folder above it. */
export function newName(name: string, { from, to }: Renaming): string {
  return to + name.slice(from.length);
}
