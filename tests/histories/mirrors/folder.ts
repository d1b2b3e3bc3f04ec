/** The real folder of a machine, as its person reads, changes and copies it. */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import { type Content, contentOf, foldersOf, isWithin, textOf } from "../names.ts";

/** A file with all that `cp -a` keeps. */
interface Copied {
  readonly bytes: Uint8Array;
  readonly modified: Date;
}

/** A copy of a folder, by the paths of the files in it. */
export type Copy = ReadonlyMap<string, Copied>;

/** A file that a mirror has set aside, with the name that it had. */
export interface Replaced {
  readonly name: string;
  readonly content: Content;
}

/** The folder with the state of the mirror. */
export const stateFolder = ".ring/";

export const ignoreFile = ".ringignore";

/** The content of a file with these bytes. */
export function contentIn(bytes: Uint8Array): Content {
  return contentOf(hash("sha256", bytes, "hex"));
}

/** The date for a file that is saved now. A whole second would look like a date from FAT, in one of 1,000 runs. */
export function dateOfSave(): Date {
  const now = Date.now();
  return new Date(now % 1000 === 0 ? now + 1 : now);
}

/** The same name with the other encoding of its accents. */
export function twinOf(name: string): string {
  return name.normalize(name === name.normalize() ? "NFD" : "NFC");
}

/** A folder. Its names have composed accents, whatever the disk has, unless it has a name in both encodings. */
export class Folder {
  /** The last bytes at each path: comparing them takes less time than hashing. */
  readonly #lastRead = new Map<string, { readonly bytes: Uint8Array; readonly content: Content }>();

  constructor(readonly root: string) {
    Deno.mkdirSync(root);
  }

  /** The contents of the person's files, by their names. */
  get files(): ReadonlyMap<string, Content> {
    const files = this.filesByPath;
    const nameOf = (path: string) => files.has(path.normalize()) ? path : path.normalize();
    return new Map(files.entries().map(([path, content]) => [nameOf(path), content]));
  }

  get filesByPath(): ReadonlyMap<string, Content> {
    const paths = this.#paths("").filter((path) => path !== ignoreFile);
    return new Map(paths.map((path) => [path, this.#contentAt(path)]));
  }

  /** The files in `.ring/replaced/`, in the order of its folders. */
  get replaced(): readonly Replaced[] {
    const aside = `${stateFolder}replaced/`;
    if (!existsSync(this.#at(aside))) return [];
    const days = Array.from(Deno.readDirSync(this.#at(aside)), ({ name }) => name).sort();
    return days.map((day) => `${aside}${day}/`).flatMap((day) =>
      this.#paths(day).map((path) => ({
        name: path.slice(day.length),
        content: this.#contentAt(path),
      }))
    );
  }

  /** The lines of `.ringignore`: folders, and files at the top. */
  get ignored(): readonly string[] {
    const text = existsSync(this.#at(ignoreFile)) ? Deno.readTextFileSync(this.#at(ignoreFile)) : "";
    return text.split("\n").filter(Boolean).map((line) => line.slice(1).normalize());
  }

  set ignored(places: readonly string[]) {
    const bytes = new TextEncoder().encode(places.map((place) => `/${place}\n`).join(""));
    this.#write(ignoreFile, { bytes, modified: dateOfSave() });
  }

  isIgnored(path: string): boolean {
    const name = path.normalize();
    const [, database] = /^(.*)-wal$/.exec(name) ?? [];
    if (database && this.typeOf(database) === "file" && this.isIgnored(database)) return true;
    return this.ignored.some((place) => isWithin(name, place) || isWithin(name, `${place}/`));
  }

  /** The type of the thing at a place. */
  typeOf(place: string): "file" | "folder" | undefined {
    const path = this.#at(this.pathOf(place));
    const parent = dirname(place);
    if (parent !== "." && this.typeOf(parent) !== "folder") return undefined;
    const info = ifFound(() => Deno.lstatSync(path));
    return info && (info.isFile ? "file" : "folder");
  }

  /** Whether the folders of a place exist, or can be made. */
  canContain(place: string): boolean {
    return foldersOf([place.replace(/\/$/, "")]).every((folder) => this.typeOf(folder) !== "file");
  }

  /** The path of a place below the root. A file that exists keeps the encoding of its accents. */
  pathOf(place: string): string {
    const name = place.replace(/\/$/, "");
    if (twinOf(name) === name) return name;
    const paths = this.#paths("");
    return !paths.includes(name) && paths.includes(twinOf(name)) ? twinOf(name) : name;
  }

  /** Saves a file at exactly this path: by writing into it, or with `isAtomic` by renaming a new one. */
  save(
    path: string,
    { content, isAtomic, keepsDate }: { content: Content; isAtomic: boolean; keepsDate: boolean },
  ): void {
    const date = keepsDate ? Deno.statSync(this.#at(path)).mtime : undefined;
    if (isAtomic) this.remove(path);
    const bytes = new TextEncoder().encode(textOf(content));
    this.#write(path, { bytes, modified: date ?? dateOfSave() });
  }

  move(place: string, to: string): void {
    const target = this.#at(this.pathOf(to));
    Deno.mkdirSync(dirname(target), { recursive: true });
    Deno.renameSync(this.#at(this.pathOf(place)), target);
  }

  /** Copies a file to a free name, with a new date. */
  duplicate(name: string, to: string): void {
    const bytes = Deno.readFileSync(this.#at(this.pathOf(name)));
    this.#write(to, { bytes, modified: dateOfSave() });
  }

  /** Removes a file or a folder, if it exists. */
  remove(place: string): void {
    ifFound(() => Deno.removeSync(this.#at(this.pathOf(place)), { recursive: true }));
  }

  /** Copies all files, or only those of the state. */
  copy({ onlyState = false } = {}): Copy {
    const state = this.typeOf(stateFolder) === undefined ? [] : this.#paths(stateFolder);
    return new Map([...onlyState ? [] : this.#paths(""), ...state].map((path) => {
      const modified = Deno.statSync(this.#at(path)).mtime ?? new Date(0);
      return [path, { bytes: Deno.readFileSync(this.#at(path)), modified }];
    }));
  }

  /** Writes into the files of a copy, and leaves the others, as `cp -a` does. */
  overwrite(copy: Copy): void {
    for (const [path, file] of copy) {
      // Whatever is in the way goes first.
      for (const folder of foldersOf([path])) {
        if (this.typeOf(folder) === "file") this.remove(folder);
      }
      if (this.typeOf(path) === "folder") this.remove(path);
      this.#write(path, file);
    }
  }

  /** Replaces the files that differ from a copy, and deletes the others, as `rsync -a --delete` does. */
  equalize(copy: Copy): void {
    const factsOf = (file?: Copied) => `${file?.bytes.length} ${file?.modified.getTime()}`;
    const changed = new Map(copy);
    for (const [path, file] of this.copy()) {
      if (factsOf(file) === factsOf(copy.get(path))) changed.delete(path);
      else Deno.removeSync(this.#at(path));
    }
    this.overwrite(changed);
  }

  /** Puts a new folder with the files of a copy in its place. */
  replace(copy: Copy): void {
    Deno.renameSync(this.root, `${Deno.makeTempDirSync({ dir: dirname(this.root) })}/old`);
    Deno.mkdirSync(this.root);
    this.overwrite(copy);
  }

  #contentAt(path: string): Content {
    const [bytes, last] = [Deno.readFileSync(this.#at(path)), this.#lastRead.get(path)];
    if (last !== undefined && Buffer.compare(bytes, last.bytes) === 0) return last.content;
    const content = contentIn(bytes);
    this.#lastRead.set(path, { bytes, content });
    return content;
  }

  #write(path: string, { bytes, modified }: Copied): void {
    Deno.mkdirSync(dirname(this.#at(path)), { recursive: true });
    Deno.writeFileSync(this.#at(path), bytes);
    Deno.utimeSync(this.#at(path), modified, modified);
  }

  /** The paths of all files below a folder, sorted. Those of the state are only below its own folder. */
  #paths(folder: string): string[] {
    return [...Deno.readDirSync(this.#at(folder))].flatMap(({ name, isDirectory }) => {
      if (!isDirectory) return folder + name;
      return `${folder}${name}/` === stateFolder ? [] : this.#paths(`${folder}${name}/`);
    }).sort();
  }

  #at(path: string): string {
    return `${this.root}/${path}`;
  }
}
