/**
 * The private list: a small text file in a backup. It names the folders and files that are
 * private, one a line, relative to its own folder:
 *
 *     # These folders and files are private.
 *     # They come from /hr/
 *     payroll/
 *     docs/salaries.txt
 *
 * `ring get` writes it. When files from there are uploaded again, also into another ring, these parts are private
 * before they arrive (`lib/sync/send/private_paths.ts`). The list itself is never uploaded.
 *
 * People edit the list, too. A slip must not open anything: a line that names nothing as it stands counts for each file
 * or folder that it probably means.
 *
 * The list does not tell private paths from those with a password. So only the folder that they come from may protect
 * them with a password: at any other path they become private.
 */
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import { foldersAbove, isWithin, nameError, quotePath, quoteText, toName } from "../../protocol/records/name.ts";
import { ignoring } from "../../runtime/errors.ts";
import { isInvalidText } from "../../runtime/text.ts";
import { LeftPasswords } from "./backup_readers.ts";
import { LocalError } from "../local_error.ts";
import { outermostOf } from "../ring_paths.ts";
import { leadsToFolder } from "./folder_links.ts";
import { readTextFile } from "./read_file.ts";

/** The name of the file. */
export const privateListName = ".ringprivate";

const introduction = "# These folders and files are private. " +
  "`ring put`, `sync` and `mirror`\n# keep them private. `./` is this whole folder.\n";

/** The beginning of the line that names the folder of the ring that was downloaded. */
const originStart = "# They come from ";

/** The origin of a list for several downloads, which is no folder. */
const several = "several places";

/** The errors if a path is missing, or is closed to the user. */
const unreadable = [Deno.errors.NotFound, Deno.errors.PermissionDenied];

/** A list as it was read. */
export interface PrivateList {
  readonly places: readonly string[];
  /** The downloaded folder of the ring, with a slash at both ends; absent if the list does not say it. */
  readonly origin?: string | undefined;
}

/**
 * Writes the list for a folder. `places` are private, relative to it; the name of a folder ends with a slash, and is
 * empty for all files. With `got`, the lines about other files than these stay. `from` is the folder of the ring that
 * was downloaded, if it is one; empty for all files.
 */
export async function writePrivateList(
  folder: string,
  { places, got, from }: {
    readonly places: readonly string[];
    readonly got?: readonly string[];
    readonly from?: string | undefined;
  },
): Promise<void> {
  const path = join(folder, privateListName);
  const { places: before, origin: lastOrigin } = await readList(path);
  const others = got === undefined ? [] : before.filter((place) => !got.some((name) => isWithin(name, place)));
  const shortest = outermostOf([...others, ...places]).toSorted();
  if (shortest.length === 0) {
    if (before.length > 0) await Deno.remove(path);
    return;
  }
  const isOne = from !== undefined && (others.length === 0 || lastOrigin === `/${from}`);
  const origin = `${originStart}${isOne ? `/${from}` : several}\n`;
  await Deno.writeTextFile(path, `${introduction}${origin}${shortest.map(lineOf).join("")}`);
}

/** A private part of an upload. */
export interface PrivatePart {
  /** Relative to the uploaded folder or file; empty for all of it. */
  readonly place: string;
  /** Whether it goes to another path of the ring than it has come from. */
  readonly isMoved: boolean;
}

/**
 * Finds the private parts of a folder or a file that is uploaded as `to`: a folder has a slash at its end, or is empty.
 * The list may be in a folder above it. `lists` and `backups` cache what was read in each folder.
 *
 * @throws {LocalError} If a list cannot be read.
 */
export async function findPrivate(
  path: string,
  { to, lists = new Map(), backups = new Map() }: {
    readonly to: string;
    readonly lists?: Map<string, PrivateList>;
    readonly backups?: Map<string, LeftPasswords | undefined>;
  },
): Promise<readonly PrivatePart[]> {
  const isFolder = to === "" || to.endsWith("/");
  const found: PrivatePart[] = [];
  const whole = resolve(path);
  for (let folder = isFolder ? whole : resolve(whole, "..");; folder = resolve(folder, "..")) {
    const list = lists.get(folder) ?? await readList(join(folder, privateListName));
    lists.set(folder, list);
    const inside = relative(folder, whole).split(sep).join("/");
    const name = toName(inside === "" || !isFolder ? inside : `${inside}/`);
    const isMoved = list.origin !== undefined && list.origin + name !== `/${toName(to)}`;
    const backup = name === "" ? undefined : backups.getOrInsertComputed(folder, LeftPasswords.in);
    for (const place of [...list.places, ...await backup?.placesIn(name) ?? []]) {
      if (isWithin(name, place)) return [{ place: "", isMoved }];
      if (isFolder && place.startsWith(name)) {
        found.push({ place: place.slice(name.length), isMoved });
      }
    }
    if (folder === resolve(folder, "..")) return found;
  }
}

/** Collects the private paths of an upload, by their names in the ring. An empty name means all files. */
export class ListedPaths {
  readonly places = new Set<string>();
  /** The paths whose files were downloaded from another folder of the ring. No password may open them. */
  readonly moved = new Set<string>();
  readonly #lists = new Map<string, PrivateList>();
  readonly #backups = new Map<string, LeftPasswords | undefined>();

  /**
   * Adds the private parts of a folder or a file that is uploaded as `to`. Call it again for each folder inside that
   * has a list of its own.
   *
   * @throws {LocalError} If a list cannot be read.
   */
  async add(path: string, to: string): Promise<void> {
    const parts = await findPrivate(path, { to, lists: this.#lists, backups: this.#backups });
    for (const { place, isMoved } of parts) {
      const name = toName(to + place);
      if (isMoved) this.moved.add(name);
      const folders = ["", ...foldersAbove(name)];
      if (!folders.some((folder) => this.places.has(folder))) this.places.add(name);
    }
  }
}

function lineOf(place: string): string {
  // A name may begin with the mark of a comment.
  return place === "" || place.startsWith("#") ? `./${place}\n` : `${place}\n`;
}

async function readList(path: string): Promise<PrivateList> {
  // A folder above this one may be closed to the user.
  if (ignoring(unreadable, () => Deno.lstatSync(path)) === undefined) return { places: [] };
  const text = await readTextFile(path, "private list");
  if (isInvalidText(text)) {
    throw new LocalError(`Cannot read the private list in ${quotePath(path)}: save it as UTF-8`);
  }
  const lines = toName(text).split(/\r\n?|\n/);
  const reader = new LineReader(dirname(path));
  return {
    places: lines.filter((line) => line.trim() !== "" && !line.startsWith("#")).flatMap((line) => reader.pathsOf(line)),
    origin: lines.find((line) => line.startsWith(originStart))?.slice(originStart.length),
  };
}

/** Finds the files and folders that the lines of a list mean. */
class LineReader {
  readonly #folder: string;
  /** The entries of the folders that were read, by their paths and then by {@linkcode looseName}. */
  readonly #entries = new Map<string, ReadonlyMap<string, readonly Deno.DirEntry[]>>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /**
   * The paths of a line. If the folder has nothing like it, that is the line itself: its file may come later.
   *
   * @throws {LocalError} If the line is a pattern, or leads out of the folder.
   */
  pathsOf(line: string): readonly string[] {
    const exact = line.replace(/^\.\//, "");
    const similar = this.#findSimilar(exact.split("/").filter((part) => part !== ""));
    if (similar.includes(exact)) return [exact];
    // Spaces, quotes, a comment, the backslashes of Windows, and a star for all files of a folder.
    const plain = line.replace(/(^|\s)#\s.*/, "").trim().replace(/^["'](.*)["']$/, "$1");
    if (plain === "") return [];
    const path = plain.replaceAll("\\", "/").replace(/(^|\/)\*+$/, "/");
    const parts = path.split("/").filter((part) => part !== "" && part !== ".");
    const meant = new Set([...similar, ...this.#findSimilar(parts)]);
    if (meant.size > 0) return [...meant];
    const inside = this.#withoutOwnPath(parts);
    const found = inside.length < parts.length ? this.#findSimilar(inside) : [];
    if (found.length > 0) return found;
    const isPattern = path.includes("*");
    if (!isPattern && !parts.includes("..")) {
      const isFolder = path.endsWith("/");
      if (nameError(exact.replace(/\/$/, "")) === undefined) return [exact];
      return [inside.join("/") + (isFolder ? "/" : "")];
    }
    throw new LocalError(
      `Cannot use the line ${quoteText(line)} in ${join(this.#folder, privateListName)}: ` +
        (isPattern
          ? "patterns do not work there; name each file or folder"
          : "name a file or a folder inside the folder of that list"),
    );
  }

  /** The parts of a path after the folder of the list: Tab offers `site/members/`, and people paste absolute paths. */
  #withoutOwnPath(parts: readonly string[]): readonly string[] {
    const own = looseName(basename(this.#folder));
    return parts.slice(parts.slice(0, -1).map(looseName).lastIndexOf(own) + 1);
  }

  /** The files and folders whose paths have these parts, apart from case, accents and spaces at their ends. */
  #findSimilar(parts: readonly string[]): readonly string[] {
    const found = parts.reduce(
      (folders, part) =>
        folders.filter((path) => path === "" || path.endsWith("/")).flatMap((folder) =>
          (this.#entriesOf(folder).get(looseName(part)) ?? []).map(({ name, isDirectory }) =>
            `${folder}${name}${isDirectory ? "/" : ""}`
          )
        ),
      [""],
    );
    return found.map(toName);
  }

  #entriesOf(folder: string): ReadonlyMap<string, readonly Deno.DirEntry[]> {
    return this.#entries.getOrInsertComputed(folder, () => {
      const path = join(this.#folder, folder);
      // Nothing is uploaded from a folder that cannot be read. A deploy follows links to folders.
      const entries = (ignoring(unreadable, () => [...Deno.readDirSync(path)]) ?? [])
        .map((entry) => ({ ...entry, isDirectory: leadsToFolder(join(path, entry.name), entry) }));
      return Map.groupBy(entries, ({ name }) => looseName(name));
    });
  }
}

function looseName(name: string): string {
  return toName(name).trim().toLowerCase();
}
