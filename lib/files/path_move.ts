/**
 * Finds where a change moves a folder as a whole. Its command may state both names, as `ring move` does. Otherwise
 * they follow from the source of each line: a mirror moves many folders at once, and a client of 2.0.0 states nothing.
 * Either way the lines have to put each content under its new name, and delete the old one as `moved`, with `removes`.
 */
import { placeOf } from "../protocol/internal_files/names.ts";
import { factOf } from "../protocol/records/facts.ts";
import { foldersAbove, isWithin, toName } from "../protocol/records/name.ts";
import { depthOf } from "../protocol/records/removal.ts";
import type { FileChange, Source } from "./backend.ts";
import { currentRequester } from "./client_changes.ts";

/**
 * The contents at a path by their names, which are normalized. The name of a folder without files ends with a slash.
 */
export type Contents = ReadonlyMap<string, string | undefined>;

/** The moves in the lines of a change. */
export class Moves {
  /** The contents that are put, and the folders that get a marker. */
  readonly #puts = new Map<string, string>();
  /** The files and folders that are moved away, each with the depth of the folder that the client removes. */
  readonly #moved = new Map<string, number>();

  /** The same names, by each path that they are at. Filled on demand: a change may concern a thousand links. */
  readonly #movedByPlace = new Map<string, string[]>();
  /** The folders that the lines move, and their new names. */
  readonly #oldFolders = new Set<string>();
  readonly #newFolders = new Set<string>();

  constructor(lines: readonly FileChange[]) {
    const sources = new Map<string, string>();
    for (const [index, line] of lines.some(({ moved }) => moved) ? lines.entries() : []) {
      const name = placeOf(line.name);
      if (name === undefined) continue;
      if (line.sha256 !== undefined) {
        this.#puts.set(name, line.sha256);
        sources.set(name, placeOf(toName(sourcesOf(lines, index)[0]?.name ?? "")) ?? "");
      } else if (line.moved) this.#moved.set(name, factOf(line, "removes") ?? 0);
    }
    for (const [to, from] of sources) {
      const depth = this.#moved.get(from);
      const folder = depth &&
        foldersAbove(from).slice(depth - 1).find(({ length }) => to.endsWith(from.slice(length - 1)));
      if (!folder) continue;
      this.#oldFolders.add(folder);
      this.#newFolders.add(to.slice(0, to.length - (from.length - folder.length)));
    }
  }

  /** The names at a path that are moved away. */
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
   * them move with their folder to one path.
   */
  findTarget(place: string, contents: Contents): string | undefined {
    const names = [...contents.keys()];
    const isRemoved = (depth = 0) => depth > 0 && depth <= depthOf(place);
    if (names.length === 0 || !names.every((name) => isRemoved(this.#moved.get(name)))) return undefined;
    const isTarget = (to: string) =>
      !isWithin(to, place) && !isWithin(place, to) &&
      names.every((name) => this.#puts.get(to + name.slice(place.length)) === contents.get(name));
    const stated = statedTargetOf(place);
    if (stated !== undefined && isTarget(stated)) return stated;
    for (const folder of foldersAbove(place).filter((folder) => this.#oldFolders.has(folder))) {
      // A mirror cannot tell equal files apart. If several new folders fit, the other files of the move decide.
      const rest = place.slice(folder.length);
      const fitting = [...this.#newFolders].filter((to) => isTarget(to + rest));
      const left = fitting.length > 1 ? fitting.filter((to) => this.#hasAll(folder, to)) : fitting;
      if (fitting.length > 0) return left.length === 1 ? left[0] + rest : undefined;
    }
    return undefined;
  }

  /** Whether each file that is moved away from the folder `from` is put under its name in the folder `to`. */
  #hasAll(from: string, to: string): boolean {
    return this.namesAt(from).every((name) => name.endsWith("/") || this.#puts.has(to + name.slice(from.length)));
  }
}

/** The new name of a file or a folder, if the current command says that it moves that folder, or one above it. */
function statedTargetOf(place: string): string | undefined {
  const { kind } = currentRequester() ?? {};
  const [from, to] = kind?.type === "move" ? [kind.from, kind.to].map((path) => path && toName(path)) : [];
  return from?.endsWith("/") && to?.endsWith("/") && place.startsWith(from) ? to + place.slice(from.length) : undefined;
}

/** The file that a line of a change copies. Clients move a file with two lines, of which the second one deletes it. */
export function sourcesOf(files: readonly FileChange[], index: number): readonly Source[] {
  const { sha256, source, more = "" } = files[index] ?? {};
  if (source !== undefined) return [source];
  // A version under an earlier name has the readers of that name.
  const { name: earlier, stamp } = factOf({ more }, "restores") ?? {};
  if (earlier !== undefined && stamp !== undefined) return [{ name: earlier, stamp, more }];
  const next = files[index + 1];
  return sha256 !== undefined && next?.moved === true ? [{ name: next.name }] : [];
}
