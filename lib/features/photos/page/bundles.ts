/**
 * Finds all files that a move or a deletion is about (`lib/features/photos/page/shot_files.ts`). It asks the server, because the list
 * may lack them: it can be a search, or the first part of a large folder.
 */
import { collectFacts, isMainPhoto, type PhotoFacts } from "./arrangement.ts";
import { isShot, isVideo, type Named, withoutEnding } from "../../../file_kinds/file_kind.ts";
import { groupByShot, withFollowers } from "./shot_files.ts";
import { folderAbove } from "../../../protocol/records/name.ts";
import { forEachAtOnce } from "../../../runtime/pool.ts";
import { parallelMax } from "../../../page/command.ts";
import { mayWrite } from "../../../page/login/log_in.ts";
import { readJson } from "../../../page/read_json.ts";
import type { Entry } from "../../../page/files/folder.ts";
import { readNames } from "../../../page/files/folder_names.ts";
import { listNames } from "../../../page/files/names.ts";

/** The files of an action. */
export interface Bundles {
  /** Each bundle has the files of one shot, or one other file or folder. */
  readonly bundles: string[][];
  /** The files among them that the user has not chosen one by one. */
  readonly along: string[];
  /** The files of these shots that are in no bundle. */
  readonly left: string[];
}

/** The list in which the user has chosen the files. */
export interface ChosenIn {
  readonly entryOf: (name: string) => Entry | undefined;
  /** The further files of the tiles, by the names of the tiles. */
  readonly companions: ReadonlyMap<string, readonly Entry[]>;
}

/** The error if it is unknown which files belong to a photo. Nothing is changed then. */
export const notListed = { error: "the server did not list the folder" };

/** @param names of the chosen files and folders; with or without the further files of their tiles */
export async function findBundles(
  names: readonly string[],
  { files, isCopy = false }: { files: ChosenIn; isCopy?: boolean },
): Promise<Bundles | { error: string }> {
  const joined = names.flatMap((name) => files.companions.get(name) ?? []);
  const tiled = new Set(joined.map(({ name }) => name));
  const picked = new Set(names.filter((name) => !tiled.has(name)));
  // A copy separates no files, so it takes only the chosen rows and tiles.
  if (isCopy) {
    const filesOf = (tile: string) => [tile, ...files.companions.get(tile)?.map(({ name }) => name) ?? []];
    return { bundles: [...picked].map(filesOf), along: [...tiled], left: [] };
  }
  // A raw file goes along only if it shares the tile: in rows, people delete one of the two on purpose.
  const chosen = new Set([...picked, ...joined.filter((file) => !isVideo(file)).map(({ name }) => name)]);
  const groups = await readGroups([...picked].filter((name) => mayBeShot(name, files)));
  if ("error" in groups) return groups;
  const [bundles, left]: [string[][], string[]] = [[], []];
  let isKnown = true;
  await forEachAtOnce(groups, {
    atOnce: parallelMax,
    async act(group) {
      const mayBeLive = group.some(isMainPhoto) && group.some((file) => isVideo(file) && !chosen.has(file.name));
      const facts = await readFacts(mayBeLive ? group.filter(isShot) : []);
      if (facts === undefined) return void (isKnown = false);
      const bundle = withFollowers(group, { chosen, facts });
      bundles.push(bundle.sort((a, b) => Number(picked.has(b)) - Number(picked.has(a))));
      left.push(...group.map(({ name }) => name).filter((name) => !bundle.includes(name)));
    },
  });
  if (!isKnown) return notListed;
  const bundled = new Set(bundles.flat());
  return {
    bundles: [...bundles, ...[...picked].filter((name) => !bundled.has(name)).map((name) => [name])],
    along: [...bundled].filter((name) => !picked.has(name)).sort(),
    left: left.sort(),
  };
}

/** Sentences about the files that have gone along, and those that have not: guests may still read them. */
export function describeBundles({ along, left }: Pick<Bundles, "along" | "left">): string {
  return [
    along.length > 0 && `${listNames(along)} went along.`,
    left.length > 0 && `${listNames(left)} stayed.`,
  ].filter(Boolean).join(" ");
}

function mayBeShot(name: string, files: ChosenIn): boolean {
  const entry = files.entryOf(name);
  return entry === undefined ? !name.endsWith("/") : isShot(entry);
}

/** Reads the groups that contain these files. */
async function readGroups(names: readonly string[]): Promise<Named[][] | { error: string }> {
  // A visitor's list lacks the private files.
  if (names.length > 0 && !await mayWrite()) return { error: "you are not logged in" };
  const wanted = new Set(names);
  const groups: Named[][] = [];
  for (const folder of new Set(names.map(folderAbove))) {
    const listed = await readNames(folder);
    if (listed === undefined) return notListed;
    groups.push(...groupByShot(listed).filter((group) => group.some(({ name }) => wanted.has(name))));
  }
  return groups;
}

async function readFacts(shots: readonly Named[]): Promise<Map<string, PhotoFacts> | undefined> {
  const facts = new Map<string, PhotoFacts>();
  // The server takes `folder` as a prefix, and so opens only these files.
  for (const folder of new Set(shots.map(({ name }) => `${withoutEnding(name)}.`))) {
    const found = await collectFacts((after) => readJson("taken.json", { folder, after }));
    if (found === undefined) return undefined;
    for (const [name, known] of found) facts.set(name, known);
  }
  return facts;
}
