/**
 * The folder `.ring/replaced`: it keeps the files that have left a mirror without a proof (`proofs.ts`), or in doubt.
 * Each day has a few folders there, such as `2026-12-19` and `2026-12-19 2`, and a later folder has the later copy of a
 * name.
 *
 * A copy ends for three reasons only: it is 30 days old, its name gets a fourth copy, or the disk is short of space.
 * The first two also end the unchanged databases of `aside_databases.ts`. A program may still have those open.
 */
import { dirname } from "node:path";
import process from "node:process";
import { foldersOf, namesText } from "../../../protocol/records/name.ts";
import type { Clock } from "../../../runtime/clock.ts";
import { countText } from "../../../runtime/counts.ts";
import { readableNames } from "../../../runtime/system/files.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { ifThere, succeeds } from "../../../sync/local_error.ts";
import { AsideDatabases } from "../databases/aside_databases.ts";
import { asideDays, asideFolder } from "../../../sync/folder/mirror_folder.ts";

/** The most copies of one name. */
const copiesMax = 3;

/** The disk is short if less than this share of it is free, and less than these bytes. */
const spare = { share: 1 / 100, bytesMax: 100_000_000 };

/** Downloads leave that share free for the mirror's state, but at most so many bytes. */
const reserveBytesMax = 8_000_000;

/** How often the age of the copies and the free space are checked, in milliseconds. */
const sweepMs = 10_000;

const dayMs = 24 * 60 * 60 * 1000;

/**
 * The size of a disk, and its free space, in bytes. Some file systems in user space report neither: then both are 0.
 */
export interface FreeSpace {
  readonly total: number;
  readonly free: number;
}

interface DayFolder {
  readonly path: string;
  readonly day: string;
  readonly number: number;
}

/** A file in such a folder. `name` is the one that it had in the mirror. */
interface Copy {
  readonly folder: DayFolder;
  readonly name: string;
  readonly size: number;
  /** When it was moved there, in milliseconds since 1970. */
  readonly movedAt: number;
}

/** The copies of one mirror. */
export class AsideFiles {
  readonly databases: AsideDatabases;
  readonly #path: string;
  readonly #clock: Clock;
  readonly #spaceOf: (path: string) => FreeSpace;
  /** The names of the copies that have come or gone since {@linkcode takeLines}. */
  readonly #news: Record<"added" | "surplus" | "givenUp", string[]> = { added: [], surplus: [], givenUp: [] };
  #sweptAt = -Infinity;

  /** `root` is the folder of the mirror. */
  constructor(root: string, { clock, spaceOf = measureDisk }: { clock: Clock; spaceOf?: (path: string) => FreeSpace }) {
    this.#path = `${root}/${asideFolder}`;
    this.databases = new AsideDatabases(root);
    this.#clock = clock;
    this.#spaceOf = spaceOf;
  }

  /** The space for downloads: negative if the reserve is short, and `Infinity` if it is unknown. */
  get freeBytes(): number {
    const { total, free } = this.#spaceOf(dirname(this.#path));
    return total === 0 ? Infinity : free - reserveOf(total);
  }

  /** Adds a copy of a name, and returns its path. `move` has to bring the file to that path. */
  add(name: string, move: (path: string) => void): string {
    const day = new Date(this.#clock.date()).toISOString().slice(0, 10);
    const older = this.#listFolders().filter(({ path }) => isFile(`${path}/${name}`));
    const path = this.#freePath(name, { day, after: older.findLast((folder) => folder.day === day)?.number ?? 0 });
    Deno.mkdirSync(dirname(path), { recursive: true });
    move(path);
    this.#news.added.push(name);
    if (older.length < copiesMax) return path;
    this.#news.surplus.push(name);
    const surplus = older.splice(0, older.length + 1 - copiesMax);
    for (const folder of surplus) Deno.removeSync(`${folder.path}/${name}`);
    // Today's copies move up. Otherwise each further one would need a new folder.
    const today = [...older.filter((folder) => folder.day === day).map((folder) => `${folder.path}/${name}`), path];
    const moved = today.map((from) => {
      const to = this.#freePath(name, { day, after: 0, own: from });
      Deno.mkdirSync(dirname(to), { recursive: true });
      Deno.renameSync(from, to);
      return to;
    });
    for (const left of [...surplus.map((folder) => `${folder.path}/${name}`), ...today]) this.#removeEmptied(left);
    return moved.at(-1) ?? path;
  }

  /**
   * The first free path for a name in the folders of a day whose numbers are above `after`; or `own`, if that comes
   * first.
   */
  #freePath(name: string, { day, after, own }: { day: string; after: number; own?: string }): string {
    for (let number = after + 1;; number++) {
      const folder = `${this.#path}/${day}${number === 1 ? "" : ` ${number}`}`;
      const path = `${folder}/${name}`;
      const isFree = !exists(path) && !foldersOf(name).some((above) => isFile(`${folder}/${above}`));
      if (isFree || path === own) return path;
    }
  }

  /**
   * Removes the copies that are too old, and with `checksSpace` the oldest ones if the disk is short. Call this
   * regularly.
   */
  sweep({ checksSpace }: { readonly checksSpace: boolean }): void {
    if (this.#clock.now() < this.#sweptAt + sweepMs) return;
    this.#sweptAt = this.#clock.now();
    for (const { path, day } of this.#listFolders()) {
      if (Date.parse(day) + (asideDays + 1) * dayMs < this.#clock.date()) Deno.removeSync(path, { recursive: true });
    }
    for (const copies of Map.groupBy(this.databases.findUnchanged(), ({ name }) => name).values()) {
      for (const [newerCount, copy] of copies.toReversed().entries()) {
        if (newerCount >= copiesMax || copy.movedAt + asideDays * dayMs < this.#clock.date()) {
          this.databases.remove(copy);
        }
      }
    }
    if (checksSpace) this.makeSpace(0);
  }

  /** Gives up the oldest copies if the disk is too short for so many new bytes. Keeps all if that would not help. */
  makeSpace(bytes: number): void {
    if (this.#listFolders().length === 0) return;
    const { total, free } = this.#spaceOf(dirname(this.#path));
    const spareBytes = Math.min(total * spare.share, spare.bytesMax);
    if (total === 0 || free >= bytes + spareBytes) return;
    // With twice the spare space, the disk is not short again at once.
    const copies = this.#findOldest(bytes + 2 * spareBytes - free) ??
      this.#findOldest(bytes + reserveOf(total) - free) ?? [];
    for (const copy of copies) {
      Deno.removeSync(`${copy.folder.path}/${copy.name}`);
      this.#removeEmptied(`${copy.folder.path}/${copy.name}`);
      this.#news.givenUp.push(copy.name);
    }
  }

  /** The fewest of the oldest copies that have so many bytes; `undefined` if all together have less. */
  #findOldest(bytes: number): readonly Copy[] | undefined {
    const found: Copy[] = [];
    let leftBytes = bytes;
    for (const folders of Map.groupBy(this.#listFolders(), ({ day }) => day).values()) {
      if (leftBytes <= 0) break;
      for (const copy of folders.flatMap((folder) => listCopies(folder, "")).sort((a, b) => a.movedAt - b.movedAt)) {
        if (leftBytes <= 0) break;
        found.push(copy);
        leftBytes -= copy.size;
      }
    }
    return leftBytes <= 0 ? found : undefined;
  }

  /** The lines for the user about the copies that have come or gone since the last call. `path` names the mirror. */
  takeLines(path: string): readonly string[] {
    const folder = `${path}/${asideFolder}`;
    const line = (names: string[], describe: (files: string) => string) =>
      names.length === 0 ? [] : [describe(countText(names.length, "file")) + namesText(names.splice(0))];
    const { added, surplus, givenUp } = this.#news;
    return [
      ...line(
        added,
        (files) => `The mirror has replaced or deleted ${files}, and ${folder} keeps a copy for ${asideDays} days`,
      ),
      ...line(
        surplus,
        (files) =>
          `${folder} keeps ${copiesMax} copies of a name, so the mirror has deleted the oldest copy of ${files}`,
      ),
      ...line(
        givenUp,
        (files) => `This computer is low on disk space, so ${folder} no longer keeps its oldest ${files}`,
      ),
    ];
  }

  /** The folders of all days, the oldest first. */
  #listFolders(): readonly DayFolder[] {
    return readableNames(this.#path).flatMap((name) => {
      const [, day, number = "1"] = /^(\d{4}-\d\d-\d\d)(?: (\d+))?$/.exec(name) ?? [];
      return day === undefined ? [] : [{ path: `${this.#path}/${name}`, day, number: Number(number) }];
    }).sort((a, b) => Date.parse(a.day) - Date.parse(b.day) || a.number - b.number);
  }

  /** Removes the empty folders above the path of a copy. */
  #removeEmptied(path: string): void {
    for (let folder = dirname(path); folder.length > this.#path.length; folder = dirname(folder)) {
      // Fails if it is not empty.
      if (!succeeds(() => Deno.removeSync(folder))) return;
    }
  }
}

function isFile(path: string): boolean {
  return ifThere(() => Deno.lstatSync(path))?.isDirectory === false;
}

/** The copies in a folder of a day whose names begin with `prefix`, which is empty or ends in a slash. */
function listCopies(folder: DayFolder, prefix: string): readonly Copy[] {
  return readableNames(`${folder.path}/${prefix}`).flatMap((last) => {
    const name = prefix + last;
    const { isDirectory, size, ctime } = Deno.lstatSync(`${folder.path}/${name}`);
    return isDirectory ? listCopies(folder, `${name}/`) : [{ folder, name, size, movedAt: ctime?.getTime() ?? 0 }];
  });
}

function measureDisk(path: string): FreeSpace {
  try {
    // An import of `node:fs` would make every client start 20 ms later.
    const { blocks, bavail, bsize } = process.getBuiltinModule("node:fs").statfsSync(path);
    return { total: blocks * bsize, free: bavail * bsize };
  } catch {
    return { total: 0, free: 0 }; // the next write reports a disk that has failed
  }
}

function reserveOf(diskBytes: number): number {
  return Math.min(diskBytes * spare.share, reserveBytesMax);
}
