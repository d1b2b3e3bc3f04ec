/** Finds the spelling that a disk has for a name of the ring: `ü` can be one character, or `u` and an accent. */
import { join } from "node:path";
import { ignoring } from "../../runtime/errors.ts";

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
      const hasOneForm = part.normalize("NFD") === part.normalize();
      const others = hasOneForm ? undefined : this.#folders.getOrInsertComputed(folder, () => this.#read(folder));
      return (index === 0 ? "" : `${folder}/`) + (others?.get(part.normalize()) ?? part);
    }, "");
  }

  #read(folder: string): ReadonlyMap<string, string> {
    // The write reports a folder that cannot be used.
    const entries = ignoring([Error], () => Array.from(Deno.readDirSync(join(this.#root, folder)))) ?? [];
    const names = new Set(entries.map(({ name }) => name));
    return new Map(
      names.values().filter((name) => !names.has(name.normalize())).map((name) => [name.normalize(), name]),
    );
  }
}
