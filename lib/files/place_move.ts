/**
 * Finds out from the lines of one change where a folder moves as a whole. Clients do not name the new folder: they put
 * each content under a new name, and mark the deletion of its old name as `moved`, with the fact `removes`.
 */
import { placeOf } from "../protocol/internal_files/names.ts";
import { factOf } from "../protocol/records/facts.ts";
import { foldersAbove, isWithin } from "../protocol/records/name.ts";
import { depthOf } from "../protocol/records/removal.ts";
import type { ListedFile } from "../protocol/requests.ts";

/** How many new names of one content are tried. */
const candidatesMax = 16;

/**
 * The contents at a place by their names, which are normalized. The name of a folder without files ends with a slash.
 */
export type Contents = ReadonlyMap<string, string | undefined>;

/** The moves in the lines of a change. */
export class Moves {
  /** The contents that are put, and the folders that get a marker. */
  readonly #puts = new Map<string, string>();
  /** The files and folders that are moved away, each with the depth of the folder that the client removes. */
  readonly #moved = new Map<string, number>();

  /** The same names, by each place that they are at. Filled on demand: a change may concern a thousand links. */
  readonly #movedByPlace = new Map<string, string[]>();
  #putsByContent: ReadonlyMap<string | undefined, readonly string[]> | undefined;

  constructor(lines: readonly ListedFile[]) {
    for (const line of lines.some(({ moved }) => moved) ? lines : []) {
      const name = placeOf(line.name);
      if (name === undefined) continue;
      if (line.sha256 !== undefined) this.#puts.set(name, line.sha256);
      else if (line.moved) this.#moved.set(name, factOf(line, "removes") ?? 0);
    }
  }

  /** The names at a place that are moved away. */
  namesAt(place: string): readonly string[] {
    if (this.#movedByPlace.size === 0) {
      for (const name of this.#moved.keys()) {
        for (const at of new Set(["", ...foldersAbove(name), name])) this.#movedByPlace.getOrInsert(at, []).push(name);
      }
    }
    return this.#movedByPlace.get(place) ?? [];
  }

  /**
   * The new name of a folder, or of a file in a folder, that has these `contents`. Returns `undefined` unless all of
   * them move with their folder to one place.
   */
  findTarget(place: string, contents: Contents): string | undefined {
    const names = [...contents.keys()];
    const isRemoved = (depth = 0) => depth > 0 && depth <= depthOf(place);
    if (names.length === 0 || !names.every((name) => isRemoved(this.#moved.get(name)))) return undefined;
    const sample = names.reduce((a, b) => b.length > a.length ? b : a);
    this.#putsByContent ??= Map.groupBy(this.#puts.keys(), (name) => this.#puts.get(name));
    const copies = this.#putsByContent.get(contents.get(sample)) ?? [];
    const isTarget = (to: string) =>
      !isWithin(to, place) && !isWithin(place, to) &&
      names.every((name) => this.#puts.get(to + name.slice(place.length)) === contents.get(name));
    // The outermost folder comes first: two folders in it may have equal contents.
    for (const folder of foldersAbove(sample).slice((this.#moved.get(sample) ?? 1) - 1, depthOf(place))) {
      const end = `/${sample.slice(folder.length)}`;
      const found = copies.filter((name) => name.endsWith(end)).slice(0, candidatesMax + 1)
        .map((name) => name.slice(0, name.length - (sample.length - place.length)));
      const targets = found.filter(isTarget);
      if (targets.length === 0) continue;
      // A subfolder may have equal files of the same names. The other files of the move decide then.
      const outerOf = (to: string) => to.slice(0, to.length - (place.length - folder.length));
      const left = targets.length === 1 ? targets : targets.filter((to) => this.#hasAll(folder, outerOf(to)));
      return left.length === 1 && found.length <= candidatesMax ? left[0] : undefined;
    }
    return undefined;
  }

  /** Whether each file that is moved away from the folder `from` is put under its name in the folder `to`. */
  #hasAll(from: string, to: string): boolean {
    return this.namesAt(from).every((name) => name.endsWith("/") || this.#puts.has(to + name.slice(from.length)));
  }
}
