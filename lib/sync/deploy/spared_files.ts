/**
 * Spared files. There is one rule: in a claimed place, a deploy deletes only what a deploy of the same folder has put.
 *
 * A file or a folder is claimed if it is private, or if a mirror, a link or a program has made it. The marker of a folder
 * records that (`isClaiming`). A folder without a marker is claimed by the files in it: mirrors mark only their own
 * folder, and older releases have marked fewer.
 *
 * The privacy of a whole ring claims nothing: its site is private, too.
 */
import type { RingClient } from "../../client/client.ts";
import { isClaiming, markerNameOf } from "../../protocol/own_files/marker.ts";
import { ownNames, placeOf } from "../../protocol/own_files/own_files.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove, foldersOf } from "../../protocol/records/name.ts";
import { deployDepthOf, putByOf } from "../../protocol/records/origin.ts";
import { repositoryOf, repositoryParts } from "../../protocol/records/program_files.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Report } from "../report.ts";
import { countText } from "../words.ts";

/** The folder of the ring that a deploy changes. */
export interface DeployedFolder {
  /** Empty for all files, or with a slash at its end. */
  readonly prefix: string;
  /** All its files. */
  readonly listed: readonly FileRecord[];
  /** The result of {@linkcode listMarkers}. */
  readonly markers: readonly FileRecord[];
}

/** Lists the markers of a folder, of those in it, and of those above it; also the deleted ones. */
export async function listMarkers(client: RingClient, prefix: string): Promise<readonly FileRecord[]> {
  const markers = await Array.fromAsync(client.list(ownNames.markers + prefix, { tombstones: true }));
  for (const name of foldersAbove(prefix.normalize()).map(markerNameOf)) {
    const { value: first } = await client.list(name, { tombstones: true }).next();
    if (first?.name.normalize() === name) markers.push(first);
  }
  return markers;
}

/** The claimed files and folders that a deploy meets. */
export class ClaimedPlaces {
  readonly #places = new Set<string>();
  readonly #prefix: string;

  constructor({ prefix, listed, markers }: DeployedFolder) {
    this.#prefix = prefix.normalize();
    const places = markers.filter(isClaiming).flatMap(({ name }) => placeOf(name) ?? []);
    // git makes only the inner folders of a bare repository that somebody has uploaded.
    const bare = places.flatMap(foldersAbove).filter((folder) => folder.endsWith(".git/"));
    for (const place of [...places, ...bare]) this.#places.add(place.normalize());
    for (const record of listed) {
      for (const place of placesClaimedBy(record)) this.#places.add(place.normalize());
    }
  }

  /** Whether the deploy must leave a file that its local folder lacks. */
  spares(record: FileRecord): boolean {
    const name = record.name.normalize();
    const places = [...foldersAbove(name), name].filter((place) => this.#places.has(place));
    // A mounted bucket does not store who has put a file. There, the folder that the user has named is the deploy's.
    if (factOf(record, "mounted")) return places.some((place) => this.#isInside(place));
    const isOwn = (deployDepthOf(record) ?? Infinity) <= foldersOf(this.#prefix).length;
    return places.length > 0 && !isOwn;
  }

  /** Returns a test for names: whether one is in a claimed folder that the local `files` lack altogether. */
  inAbsentFolder(files: readonly { readonly name: string }[]): (name: string) => boolean {
    if (this.#places.size === 0) return () => false;
    const present = new Set(files.values().flatMap(({ name }) => foldersAbove(name.normalize())));
    return (name) =>
      foldersAbove(name.normalize()).some((folder) =>
        this.#isInside(folder) && this.#places.has(folder) && !present.has(folder)
      );
  }

  #isInside(place: string): boolean {
    return place.length > this.#prefix.length;
  }
}

/** The places that a file claims: itself, or folders above it. */
function placesClaimedBy(record: FileRecord): readonly string[] {
  const { name } = record;
  const repository = repositoryOf(name);
  if (repository !== undefined) return repository === "" ? repositoryParts : [repository];
  if (factOf(record, "mounted")) return [];
  const putBy = putByOf(record);
  // Only S3 stores an entity tag.
  const isMade = putBy === undefined ? factOf(record, "etag") !== undefined : putBy !== "sync";
  if (isMade) return name.includes("/") ? foldersAbove(name) : [name];
  return factOf(record, "acl") === "private" ? [name] : [];
}

/** Says how many files were spared, and with `isVerbose` which. Returns their names for `--json`. */
export function reportSpared(
  report: Report,
  { spared, isVerbose }: { readonly spared: readonly FileRecord[]; readonly isVerbose: boolean },
): { readonly kept?: readonly string[] } {
  if (spared.length === 0) return {};
  const kept = spared.map(({ name }) => name);
  for (const name of isVerbose ? kept : []) report.print(`kept ${name}`);
  report.remarkOnce(
    `Kept ${countText(kept.length, ["file that is", "files that are"])} private, or from a ` +
      `mirror, a link or a program${isVerbose ? "" : "; --verbose lists them"}`,
  );
  return { kept };
}
