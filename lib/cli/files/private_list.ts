/**
 * The private list: a small text file in a backup. It names the folders and files that only clients with the ring's
 * secret may read, one a line, relative to its own folder:
 *
 *     # Only clients with the ring's secret may read these folders and files.
 *     payroll/
 *     docs/salaries.txt
 *
 * `ring get` writes it. When files from there are uploaded again, also into another ring, these parts are private before
 * they arrive (`../client/private_places.ts`). The list itself is never uploaded.
 */
import { join, relative, resolve, sep } from "node:path";
import { foldersOf } from "../../protocol/name.ts";
import { readTextFile } from "./read_file.ts";

/** The name of the file. */
export const privateListName = ".ringprivate";

const introduction = "# Only clients with the ring's secret may read these folders and files. " +
  "`ring put` and `ring sync`\n# keep them private. `./` is this whole folder.\n";

/**
 * Writes the list for a folder. `places` are private, relative to it; the name of a folder ends with a slash, and is
 * empty for all files. With `got`, the lines about other files than these stay.
 */
export async function writePrivateList(
  folder: string,
  { places, got }: { readonly places: readonly string[]; readonly got?: readonly string[] },
): Promise<void> {
  const path = join(folder, privateListName);
  const before = await readPlaces(path);
  const others = got === undefined
    ? []
    : before.filter((place) => !got.some((name) => isWithin(name, place)));
  const all = new Set([...others, ...places]);
  const shortest = [...all].sort().filter((place) =>
    place === "" ||
    !(all.has("") || foldersOf(place.replace(/\/$/, "")).some((folder) => all.has(`${folder}/`)))
  );
  if (shortest.length === 0) {
    if (before.length > 0) await Deno.remove(path);
    return;
  }
  await Deno.writeTextFile(path, `${introduction}${shortest.map(lineOf).join("")}`);
}

/**
 * Finds the private parts of a folder or a file that is uploaded, relative to it: empty if all of it is private. The list
 * may be in a folder above it. `lists` caches the lists by their folders.
 *
 * @throws {LocalError} If a list cannot be read.
 */
export async function findPrivate(
  path: string,
  isFolder: boolean,
  { lists = new Map() }: { readonly lists?: Map<string, readonly string[]> } = {},
): Promise<readonly string[]> {
  const found: string[] = [];
  const whole = resolve(path);
  for (let folder = isFolder ? whole : resolve(whole, "..");; folder = resolve(folder, "..")) {
    const places = lists.get(folder) ?? await readPlaces(join(folder, privateListName));
    lists.set(folder, places);
    const inside = relative(folder, whole).split(sep).join("/");
    const name = (inside === "" || !isFolder ? inside : `${inside}/`).normalize();
    for (const place of places) {
      if (isWithin(name, place)) return [""];
      if (isFolder && place.startsWith(name)) found.push(place.slice(name.length));
    }
    if (folder === resolve(folder, "..")) return found;
  }
}

/** Whether a file or a folder is a private place, or in one. */
export function isWithin(name: string, place: string): boolean {
  return name === place || ((place === "" || place.endsWith("/")) && name.startsWith(place));
}

function lineOf(place: string): string {
  // A name may begin with the mark of a comment.
  return place === "" || place.startsWith("#") ? `./${place}\n` : `${place}\n`;
}

async function readPlaces(path: string): Promise<readonly string[]> {
  try {
    await Deno.lstat(path);
  } catch (error) {
    // A folder above this one may be closed to the user.
    const isAbsent = error instanceof Deno.errors.NotFound ||
      error instanceof Deno.errors.PermissionDenied;
    if (isAbsent) return [];
    throw error;
  }
  const text = await readTextFile(path, "private list");
  return text.replace(/^\ufeff/, "").split(/\r\n?|\n/)
    .filter((line) => line.trim() !== "" && !line.startsWith("#"))
    .map((line) => line.replace(/^\.\//, "").normalize());
}
