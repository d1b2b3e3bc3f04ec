/**
 * The tree of files in the folder of a mirror: tells what is under a name, without leaving the folder or its disk.
 *
 * All names are those of the ring. The folder may encode their accents in another way, as on a Mac. If it has one
 * name in two encodings, these are twins. Neither is mirrored: either could replace the other, or seem to delete its
 * files.
 */
import { foldersOf, parentOf, toName } from "../../../protocol/records/name.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { system } from "../../../runtime/system/system.ts";
import { infoOf } from "../../../sync/folder/folder_survey.ts";
import { isOwnerOnly, readerBits, readersOf } from "../../../sync/folder/owner_only.ts";
import { isMissing, LocalError, localFailure } from "../../../sync/local_error.ts";
import { closedOnlyHere, type FileFacts, isSameFile, sizeAndDate, type SyncedFile } from "../note/state.ts";
import type { Chmod } from "../plan.ts";

/** A file in the folder. */
export interface FoundFile {
  readonly type: "file";
  readonly facts: FileFacts;
  /** `undefined` if the disk keeps no permissions. */
  readonly isExecutable: boolean | undefined;
  /** Its inode if only its owner may read it (`owner_only.ts`), or else empty; `undefined` on such a disk, too. */
  readonly closedInode: string | undefined;
  /** Whether its own mode closes it, whatever its folders allow. */
  readonly hasClosedMode: boolean;
  /** Whether all users may read it, and not only a group. */
  readonly isForAll: boolean;
  readonly inode: string;
}

/** The result of {@linkcode LocalTree.look}. For the `inode` of a folder, see `folder_identity.ts`. */
export type Found = FoundFile | { readonly type: "folder"; readonly inode: string } | {
  readonly type: "absent" | Exclude<Obstacle, "folder">;
};

/** Why a file of the ring cannot be saved in the folder. */
export const obstacles = {
  folder: "a local folder has this name",
  link: "a local symbolic link has this name",
  belowLink: "a part of its path is a link or a file here",
  otherDisk: "another disk is mounted at its path",
  spelling: "this disk cannot tell its name from that of another file",
  reserved: `${system.name} does not allow this name; rename it on another computer`,
  twin: "two names here differ only by the encoding of an accent; rename one of them",
} as const;

export type Obstacle = keyof typeof obstacles;

/** The properties in which file systems differ. FAT and exFAT ignore case, and keep no permissions. */
export interface DiskTraits {
  readonly ignoresCase: boolean;
  readonly keepsModes: boolean;
  /** Whether the disk is known to be no network share, so that the locks of all its users show. */
  readonly isLocal?: boolean;
}

/** The files below one folder. */
export class LocalTree {
  /** The names that the folder had in two encodings at the last look. */
  readonly twins = new Set<string>();
  readonly #device: number;
  /** All other encodings of the last part of a name that were seen. */
  readonly #spellings = new Map<string, Set<string>>();
  /** The last parts of the names that are encoded in another way here. */
  readonly #spelled = new Map<string, string>();
  /** The folders that were found since {@linkcode refresh}, with the readers who may reach their files. */
  readonly #folders = new Map<string, number>();
  /** The exact names in some folders of a disk that ignores case. */
  readonly #listings = new Map<string, ReadonlySet<string>>();
  /** One entry of each folder, for {@linkcode hasEntry}. */
  readonly #knownEntries = new Map<string, string | undefined>();
  /** The files whose change times only the mirror has changed: their real facts, and those from before. */
  readonly #probed = new Map<string, { readonly real: FileFacts; readonly before: FileFacts }>();

  /** `root` is a path without links. */
  constructor(readonly root: string, readonly traits: DiskTraits) {
    this.#device = Deno.statSync(root).dev;
  }

  /** Clears the caches of folders, as they may have changed. */
  refresh(): void {
    this.#folders.clear();
    this.#listings.clear();
    this.#knownEntries.clear();
  }

  /**
   * Finds out whether a name is a file, is absent, or is blocked by an obstacle.
   *
   * @throws {LocalError} if that cannot be read.
   */
  look(name: string): Found {
    // Never "absent": the file would count as deleted. Windows would also take `a.` for the file `a`.
    if (!system.allowsName(name)) return { type: "reserved" };
    const parent = parentOf(name);
    if (parent !== "" && !this.#folders.has(parent)) {
      const { type } = this.look(parent);
      if (type !== "folder") {
        if (type !== "twin") this.twins.delete(name);
        return { type: type === "file" ? "absent" : type === "link" ? "belowLink" : type };
      }
    }
    if (this.#spellings.has(name)) this.#chooseSpelling(name);
    if (this.twins.has(name)) return { type: "twin" };
    const path = this.pathOf(name);
    try {
      const info = Deno.lstatSync(path);
      if (this.traits.ignoresCase && !this.#hasSpelling(name)) return { type: "spelling" };
      if (info.isFile) {
        const isExecutable = this.traits.keepsModes ? ((info.mode ?? 0) & 0o100) !== 0 : undefined;
        const [real, probed] = [factsOf(info), this.#probed.get(name)];
        const facts = probed && isSameFile(real, probed.real) ? probed.before : real;
        const isForAll = (readersOf(info) & this.#readersAbove(name) & readerBits.others) !== 0;
        const [closedInode, hasClosedMode] = [this.closedInodeOf(name, info), isOwnerOnly(info)];
        return { type: "file", facts, isExecutable, closedInode, hasClosedMode, isForAll, inode: inodeOf(info) };
      }
      if (!info.isDirectory) return { type: "link" };
      // The files of another disk would count as deleted whenever it is not mounted.
      if (info.dev !== this.#device) return { type: "otherDisk" };
      this.#folders.set(name, readersOf(info) & this.#readersAbove(name));
      // FAT has other inodes after each mount.
      return { type: "folder", inode: this.traits.keepsModes ? inodeOf(info) : "" };
    } catch (error) {
      // A name that is not UTF-8 is listed with replacement characters, and cannot be opened.
      const isUnreadable = name.includes("\ufffd") && this.#hasSpelling(name);
      if (isMissing(error) && !isUnreadable) return { type: "absent" };
      throw localFailure(error, `read ${path}`);
    }
  }

  /** The file with a name; `undefined` if there is none, or it cannot be read. */
  findFile(name: string): FoundFile | undefined {
    const found = ignoring([LocalError], () => this.look(name));
    return found?.type === "file" ? found : undefined;
  }

  /** The facts of {@linkcode findFile}. */
  findFacts(name: string): FileFacts | undefined {
    return this.findFile(name)?.facts;
  }

  /** The `closedInode` of a file whose folder was just looked at. */
  closedInodeOf(name: string, info: Deno.FileInfo): string | undefined {
    if (!this.traits.keepsModes) return undefined;
    return isOwnerOnly(info, this.#readersAbove(name)) ? inodeOf(info) : "";
  }

  #readersAbove(name: string): number {
    const parent = parentOf(name);
    return parent === "" ? readerBits.all : this.#folders.get(parent) ?? readerBits.all;
  }

  /** The innermost folder of a name that exists; empty for the mirrored folder itself. */
  findNearestFolder(name: string): string {
    return foldersOf(name).findLast((folder) => this.look(folder).type === "folder") ?? "";
  }

  /** Whether a folder is absent, and nothing is in the way of creating it. */
  isFree(folder: string): boolean {
    const unknown = [...foldersOf(folder), folder].values().filter((name) => !this.#folders.has(name));
    const types = unknown.map((name) => this.look(name).type);
    return ignoring([LocalError], () => types.find((type) => type !== "folder")) === "absent";
  }

  /** Runs `ask`, which gives a file a new change time, and changes nothing else. The file keeps its facts. */
  probe<Result>(name: string, ask: (path: string) => Result): Result {
    const before = this.findFacts(name);
    const result = ask(this.pathOf(name));
    this.#probed.delete(name);
    const real = this.findFacts(name);
    if (before && real && sizeAndDate(before) === sizeAndDate(real)) this.#probed.set(name, { real, before });
    return result;
  }

  /** Whether a name is still as it was: a file with these facts, or nothing. */
  isUnchanged(name: string, facts: FileFacts | undefined): boolean {
    const found = this.look(name);
    if (found.type === "file") return facts !== undefined && isSameFile(found.facts, facts);
    return found.type === "absent" && facts === undefined;
  }

  /**
   * Lists the entries of a folder, with their whole names; none if it is gone.
   *
   * @throws {LocalError} if it cannot be read.
   */
  list(folder: string): readonly { readonly name: string; readonly isDirectory: boolean }[] {
    const prefix = folder && `${folder}/`;
    try {
      return Array.from(Deno.readDirSync(this.pathOf(folder)), ({ name, isDirectory }) => ({
        name: this.#nameIn(prefix, name),
        isDirectory,
      }));
    } catch (error) {
      if (isMissing(error)) return [];
      throw localFailure(error, `read ${this.pathOf(folder)}`);
    }
  }

  /**
   * Whether a folder has an entry that `counts`. Remembers one from the middle of the list, so that a folder is seldom
   * listed while its files are deleted one by one.
   *
   * @throws {LocalError} if it cannot be read.
   */
  hasEntry(folder: string, counts: (name: string) => boolean): boolean {
    const known = this.#knownEntries.get(folder);
    if (known !== undefined && this.look(known).type !== "absent") return true;
    const names = this.list(folder).map(({ name }) => name).filter(counts);
    this.#knownEntries.set(folder, names[names.length >> 1]);
    return names.length > 0;
  }

  /** Whether the folder of a name lists exactly this name. */
  #hasSpelling(name: string): boolean {
    const parent = parentOf(name);
    if (this.#listings.get(parent)?.has(name)) return true;
    const names = new Set(this.list(parent).map((entry) => entry.name));
    this.#listings.set(parent, names);
    return names.has(name);
  }

  /** The path of a file, as the folder encodes it. */
  pathOf(name: string): string {
    if (name === "") return this.root;
    if (this.#spelled.size === 0) return `${this.root}/${name}`;
    const parent = parentOf(name);
    const last = this.#spelled.get(name) ?? name.slice(parent === "" ? 0 : parent.length + 1);
    return `${this.pathOf(parent)}/${last}`;
  }

  /** The name for a path in the folder; empty for the folder itself. */
  nameOf(path: string): string {
    return path.slice(this.root.length + 1).split("/").reduce(
      (folder, part) => this.#nameIn(folder && `${folder}/`, part),
      "",
    );
  }

  #nameIn(prefix: string, part: string): string {
    const composed = toName(part);
    const name = prefix + composed;
    if (composed !== part) this.#spellings.getOrInsert(name, new Set()).add(part);
    if (this.#spellings.has(name)) this.#chooseSpelling(name);
    return name;
  }

  /** Finds out in which encodings the folder has a name. A Mac finds the same file under all of them. */
  #chooseSpelling(name: string): void {
    const folder = this.pathOf(parentOf(name));
    const parts = [...this.#spellings.get(name) ?? [], name.slice(name.lastIndexOf("/") + 1)];
    const found = parts.flatMap((part) => {
      // `look` reports other errors than a missing file.
      const info = infoOf(`${folder}/${part}`);
      return info === undefined ? [] : [{ part, inode: info.ino }];
    });
    const [first] = found;
    if (found.some(({ inode }) => inode !== first?.inode)) {
      this.twins.add(name);
      return this.refresh();
    }
    this.twins.delete(name);
    if (first !== undefined) this.#spelled.set(name, first.part);
  }
}

export function factsOf({ size, mtime, ctime }: Deno.FileInfo): FileFacts {
  return { size, modified: mtime?.getTime() ?? 0, changed: ctime?.getTime() ?? 0 };
}

/** The identity of a file or a folder. The number of an inode is soon used again, so its time of creation is added. */
function inodeOf({ ino, birthtime }: Deno.FileInfo): string {
  const born = birthtime?.getTime();
  return born ? `${ino} ${born}` : `${ino}`;
}

/**
 * The `chmod` of a file, or of a folder above it, since the state had this `closedInode`. A file with another inode was
 * saved by renaming, copied or restored. That may close it, but nobody has chosen to open it.
 */
export function findChmod(
  { closedInode, isForAll, inode }: FoundFile,
  { closedInode: before }: Pick<SyncedFile, "closedInode">,
): Chmod | undefined {
  if (closedInode === "") return isForAll && before === inode ? "opens" : undefined;
  return closedInode !== undefined && before === "" ? "closes" : undefined;
}

/** The `closedInode` for the state. It stays while a file is opened only to a group, so that a later `chmod` counts. */
export function nextClosedInode(found: FoundFile, synced: SyncedFile | undefined): string | undefined {
  const { closedInode, isForAll, inode } = found;
  if (closedInode && synced?.closedInode === closedOnlyHere) return closedOnlyHere;
  return closedInode === "" && !isForAll && synced?.closedInode === inode ? inode : closedInode;
}
