/** Private paths: the folders and files of an upload that a private list names (`lib/sync/folder/private_list.ts`). */
import type { RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { markerLine } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { foldersAbove, isHeadersFile, isWithin, quotePath, quoteText, toName } from "../../protocol/records/name.ts";
import type { ListedFile, Readers } from "../../protocol/requests.ts";
import { findMeantAmong } from "../access/meant_path.ts";
import type { LocalFile, LocalFiles } from "../folder/local_files.ts";
import { privateListName } from "../folder/private_list.ts";
import { readPasswords } from "../folder/site_rule_files.ts";
import { LocalError } from "../local_error.ts";
import { isUpload, type Step } from "./step.ts";

/** How an upload keeps its private parts private. */
export interface PrivateParts {
  /** The lines of a change that makes new folders private, before their files arrive. */
  readonly folders: readonly ListedFile[];
  /** Whether a file has to be private by itself, as its folder in the ring is not. */
  readonly isPrivate: (name: string) => boolean;
  /**
   * The line of a file in the list of a change, with all that keeps it private. Other lines are returned as they are.
   */
  readonly protect: (line: ListedFile) => ListedFile;
}

/** The plan for an upload without private parts. */
export const noPrivateParts: PrivateParts = { folders: [], isPrivate: () => false, protect: (line) => line };

/**
 * Plans how to keep `places` private: files, folders with a slash at their ends, or all files if the name is empty.
 * Nobody may read the files in the `moved` paths, whatever passwords their new path has.
 *
 * @throws {LocalError} If the ring cannot keep them private.
 */
export async function planPrivate(
  remote: Remote,
  { places, moved = [] }: Pick<LocalFiles, "places" | "moved">,
): Promise<PrivateParts> {
  if (places.length === 0) return noPrivateParts;
  const folders: ListedFile[] = [];
  const alone: string[] = [];
  const isPrivate = (name: string) => isAmong(name, alone);
  const protect = (line: ListedFile): ListedFile => {
    const { name, more } = line;
    const readers: Readers = { users: [], place: name, isPrivate: true };
    const closed = isAmong(name, moved) ? { ...line, readers } : line;
    // A permission that the file has stays.
    const acl = factOf(line, "acl") ?? "private";
    return isPrivate(name) ? { ...closed, more: withFacts(more, { acl }) } : closed;
  };
  return await remote.ask(async (client) => {
    for (const place of places) {
      const known = new Set<string>();
      const isNew = place.endsWith("/") &&
        (await Array.fromAsync(client.list(place, { places: known }))).length === 0 &&
        !known.has(place);
      if (isNew) folders.push(markerLine(place, "private"));
      else if (!isAmong(place, [...known])) alone.push(place);
    }
    return { folders, isPrivate, protect };
  });
}

/** A sentence for each line of a private list that matches none of the local files. */
export function findUnmatched({ files, places }: Pick<LocalFiles, "files" | "places">): readonly string[] {
  if (places.length === 0 || files.length === 0) return [];
  const names = files.map(({ name }) => name);
  const matching = new Set(names.flatMap((name) => ["", ...foldersAbove(name), name]));
  return places.filter((place) => !matching.has(place)).map((place) => {
    const meant = findMeantAmong(place, names);
    return `${quoteText(place)} is in ${privateListName}, but matches no file of this upload` +
      (meant === undefined ? "" : `; did you mean ${quoteText(meant)}?`);
  });
}

/** Limits the readers of uploads to those that the `_headers` among the local `files` let in. */
export function withPasswords(
  steps: readonly Step[],
  { files, isInBucket }: { readonly files: readonly LocalFile[]; readonly isInBucket: boolean },
): readonly Step[] {
  // A `_headers` that the ring has already is in force, but one in a bucket is not.
  if (!isInBucket && !steps.some((step) => isUpload(step) && isHeadersFile(step.name))) return steps;
  // An unchanged inner `_headers` still decides for its folder.
  const readersOf = readPasswords(files);
  return steps.map((step) => {
    const readers = isUpload(step) && step.readers === undefined ? readersOf(step.name) : undefined;
    return readers === undefined ? step : { ...step, readers };
  });
}

/** Throws a {@linkcode LocalError} if the ring has no secret, without which nothing is private. */
export function assertHasSecret({ secret }: RingClient): void {
  if (secret === undefined) {
    throw new LocalError(
      "This ring has no secret, so everybody can read and change everything. Start its servers with the " +
        "machine's own address (ring server --ip 10.0.0.1), or with --secret-file FILE",
    );
  }
}

/** Makes the new folders of a plan private. */
export async function closeFolders(remote: Remote, { folders }: PrivateParts): Promise<void> {
  if (folders.length === 0) return;
  await remote.ask((client) => client.change(folders));
  for (const { name } of folders) remote.madePrivate.add(placeOf(name) ?? name);
}

/** The error for a private file that only a single PUT could upload. */
export function cannotHide({ path }: Pick<LocalFile, "path">): LocalError {
  return new LocalError(
    `Cannot put ${quotePath(path)}: it is private by the list in ${privateListName}, and everybody could read it in ` +
      "this folder of a bucket",
    { code: "wouldPublish" },
  );
}

function isAmong(name: string, places: readonly string[]): boolean {
  return places.some((place) => isWithin(toName(name), place));
}
