/**
 * Paths on a local disk for the files of a ring. Most have their names as paths. A disk cannot hold all names, so some
 * files get another path:
 *
 * | in the ring                                     | on the disk                                   |
 * | ----------------------------------------------- | --------------------------------------------- |
 * | a file `about`, and a folder `about/`           | `about.file`, and `about/`                    |
 * | `Readme.md` and `README.md`, if they are equal  | `README.md` and `Readme~5f0c9a41.md`          |
 * | a part of a name that is longer than 255 bytes  | its beginning, with such digits               |
 * | `12:30.txt` on Windows, or on a disk for it     | `12_30~5f0c9a41.txt`                          |
 *
 * The digits are the beginning of the SHA-256 of the name, so a file has the same path each time.
 *
 * A disk may also have another spelling for a name: `ü` can be one character, or `u` and an accent.
 */
import { hash } from "node:crypto";
import { join } from "node:path";
import { decomposed, foldersOf, isLongerThan, toName } from "../../protocol/records/name.ts";
import { ignoring } from "../../runtime/errors.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { system } from "../../runtime/system/system.ts";
import { withoutReserved } from "../../runtime/system/windows.ts";
import { attemptAsync, succeeds } from "../local_error.ts";

/** How a disk treats names. */
export interface DiskRules {
  /** Whether names that differ only in case are the same, as on macOS and Windows. */
  readonly foldsCase: boolean;
  /** Whether the disk refuses some characters, as on Windows. */
  readonly isStrict: boolean;
}

/** The rules of Linux. */
const openRules: DiskRules = { foldsCase: false, isStrict: false };

/** The most bytes in one part of a path. */
const partBytesMax = 255;

const digitsLength = 8;

/** The rules that every disk of this system has. */
export function systemRules(): DiskRules {
  return { ...openRules, isStrict: !system.allowsName("?") };
}

/** Finds out how the disk with this folder treats names. */
export async function findDiskRules(folder: string): Promise<DiskRules> {
  const [odd = "", plain = ""] = [".ring-Aa?.part", ".ring-Aa.part"];
  // Other errors, such as a full disk, are reported when the next file is written.
  const isStrict = systemRules().isStrict || !succeeds(() => Deno.writeTextFileSync(join(folder, odd), ""));
  const name = isStrict ? plain : odd;
  return await attemptAsync(`write in ${JSON.stringify(folder)}`, async () => {
    await Deno.writeTextFile(join(folder, name), "");
    try {
      return { isStrict, foldsCase: ifFound(() => Deno.lstatSync(join(folder, name.toLowerCase()))) !== undefined };
    } finally {
      await Deno.remove(join(folder, name));
    }
  });
}

/** Gives each file a path that the disk can hold. `taken` are paths that no file may have. */
export function separatePaths<File extends { readonly name: string; readonly path: string }>(
  files: readonly File[],
  { disk = openRules, taken = [] }: { readonly disk?: DiskRules; readonly taken?: readonly string[] } = {},
): File[] {
  const keyOf = (path: string) => disk.foldsCase ? toName(path).toLowerCase() : path;
  const besideTaken = (path: string) =>
    path.replace(/^[^/]+(?=\/)/, (top) => taken.map(keyOf).includes(keyOf(top)) ? withDigits(top, top) : top);
  const usable = files.map((file) => ({ ...file, path: besideTaken(pathOn(disk, file.path)) }));
  const folders = new Set(usable.flatMap(({ path }) => foldersOf(keyOf(path))));
  const wanted = new Set(usable.map(({ path }) => keyOf(path)));
  const names = new Map(taken.map((path) => [keyOf(path), ""]));
  return usable.map((file) => {
    const { name } = file;
    let { path } = file;
    if (folders.has(keyOf(path))) {
      while (folders.has(keyOf(path)) || wanted.has(keyOf(path))) path += ".file";
      wanted.add(keyOf(path));
    }
    if ((names.get(keyOf(path)) ?? name) !== name) path = withDigits(path, name);
    names.set(keyOf(path), name);
    return { ...file, path };
  });
}

/** The path of a file or a folder on a disk, unless it collides with another path. */
export function pathOn(disk: DiskRules, name: string): string {
  if (!disk.isStrict && !isLongerThan(name, partBytesMax)) return name;
  return name.split("/").map((part) => {
    const clean = disk.isStrict ? withoutReserved(part) : part;
    return clean === part && !isLongerThan(part, partBytesMax) ? part : withDigits(clean, part);
  }).join("/");
}

/** Adds digits from the hash of `name` to the last part of a path, before its ending. */
function withDigits(path: string, name: string): string {
  const start = path.slice(0, path.lastIndexOf("/") + 1);
  const [ending = ""] = /\.\w{1,16}$/.exec(path) ?? [];
  let stem = path.slice(start.length, path.length - ending.length);
  const bytesMax = partBytesMax - digitsLength - 1 - ending.length;
  while (isLongerThan(stem, bytesMax) || !stem.isWellFormed()) stem = stem.slice(0, -1);
  return `${start}${stem}~${hash("sha256", name, "hex").slice(0, digitsLength)}${ending}`;
}

/** The spellings in one local folder. It reads each folder in there at most once. */
export class DiskSpellings {
  readonly #root: string;
  /** The entries of each folder that exist only in another form than the composed one, by that form. */
  readonly #folders = new Map<string, ReadonlyMap<string, string>>();

  constructor(root: string) {
    this.#root = root;
  }

  /** A path below the root, with each part that exists spelled as on the disk. */
  of(path: string): string {
    return path.split("/").reduce((folder, part, index) => {
      const name = toName(part);
      const hasOneForm = decomposed(part) === name;
      const others = hasOneForm ? undefined : this.#folders.getOrInsertComputed(folder, () => this.#read(folder));
      return (index === 0 ? "" : `${folder}/`) + (others?.get(name) ?? part);
    }, "");
  }

  #read(folder: string): ReadonlyMap<string, string> {
    // The write reports a folder that cannot be used.
    const entries = ignoring([Error], () => Array.from(Deno.readDirSync(join(this.#root, folder)))) ?? [];
    const names = new Set(entries.map(({ name }) => name));
    return new Map(names.values().map((part) => [toName(part), part] as const).filter(([name]) => !names.has(name)));
  }
}
