/**
 * Spared files: a deploy deletes no personal files. Of the files that its local folder lacks, these stay in the ring:
 *
 * 1. All files of a private folder, unless the local folder has that folder, too.
 * 2. Files that a mirror or a link has put, and no deploy (the fact `putBy`).
 * 3. Files that are private by themselves, unless a deploy has put them.
 *
 * The privacy of a whole ring spares nothing: its site is private, too.
 */
import type { RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { RingError } from "../../client/ring_error.ts";
import { decodeKey, keyFileOf, keyNameError } from "../../protocol/own_files/access_key.ts";
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove } from "../../protocol/records/name.ts";
import { originOf, putByOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Report } from "../report.ts";
import { findRecord, readText } from "../ring_files.ts";
import { countText, namesText, shellWord } from "../words.ts";

/** The longest `ring delete` that is printed, in characters. */
const commandLengthMax = 300;

/** Returns a test for the files of the ring: whether one is in a private folder that the local `files` do not have. */
export function inAbsentFolder(
  privateFolders: ReadonlySet<string>,
  files: readonly { readonly name: string }[],
): (name: string) => boolean {
  if (privateFolders.size === 0) return () => false;
  const absent = privateFolders.difference(foldersWith(files));
  return (name) => !foldersWith([{ name }]).isDisjointFrom(absent);
}

/** Finds the files that a deploy spares among those that it would delete. `isAbsent` is from {@linkcode inAbsentFolder}. */
export async function findSpared(
  remote: Remote,
  { missing, isAbsent }: {
    readonly missing: readonly FileRecord[];
    readonly isAbsent: (name: string) => boolean;
  },
): Promise<readonly FileRecord[]> {
  const fromOlderLinks = await findFromOlderLinks(remote, missing);
  return missing.filter((record) => {
    if (isAbsent(record.name)) return true;
    const putBy = putByOf(record);
    if (putBy !== undefined) return putBy !== "sync";
    return factOf(record, "acl") === "private" || fromOlderLinks.has(record);
  });
}

/**
 * Finds the files that a link may have put at an older server, which has only noted the name of its key. A key that is
 * gone, or that this client cannot read, counts as a link unless it has deployed the file.
 */
async function findFromOlderLinks(
  remote: Remote,
  records: readonly FileRecord[],
): Promise<ReadonlySet<FileRecord>> {
  const found: FileRecord[][] = [];
  for (const [by, written] of Map.groupBy(records, (record) => originOf(record).by ?? "")) {
    const others = written.filter((record) =>
      putByOf(record) === undefined &&
      !["deploy", "put"].includes(commandKindOf(originOf(record)).type)
    );
    const isKey = others.length > 0 && keyNameError(by) === undefined;
    if (isKey && await remote.ask((client) => mayBeLink(client, by))) found.push(others);
  }
  return new Set(found.flat());
}

async function mayBeLink(client: RingClient, name: string): Promise<boolean> {
  if (name === client.secret?.user) return false;
  try {
    const record = await findRecord(client, keyFileOf(name));
    const key = record && decodeKey(name, await readText(client, record.name), record);
    return key === undefined || key.isLink === true;
  } catch (error) {
    if (error instanceof RingError && ["forbidden", "notFound"].includes(error.kind)) return true;
    throw error;
  }
}

/**
 * Prints one line about the spared files, with the command that would delete them, and no others. Returns their names
 * for `--json`. `files` are the local files, and `listed` all files in the folder of the ring.
 */
export function reportSpared(
  report: Report,
  { spared, action: { folder, prefix, all }, files, listed }: {
    readonly spared: readonly FileRecord[];
    readonly action: { readonly folder: string; readonly prefix: string; readonly all: boolean };
    readonly files: readonly { readonly name: string }[];
    readonly listed: readonly FileRecord[];
  },
): { readonly kept?: readonly string[] } {
  if (spared.length === 0) return {};
  const used = foldersWith([...files, ...new Set(listed).difference(new Set(spared))]);
  const outermost = ({ name }: FileRecord) =>
    foldersAbove(name)
      .find((place) => place.length > prefix.length && !used.has(place.normalize())) ?? name;
  const places = [...new Set(spared.map(outermost))];
  // With a slash, a name is no flag.
  const names = places.map((place) => shellWord(place.startsWith("-") ? `/${place}` : place));
  const command = `ring delete ${names.join(" ")}`;
  const kept = `Kept ${countText(spared.length, ["file that is", "files that are"])} private, ` +
    "or from a mirror or a link";
  const sync = [folder, ...prefix === "" ? [] : ["--to", prefix], ...all ? ["--all"] : []];
  report.remarkOnce(
    command.length <= commandLengthMax
      ? `${kept}; to delete them: ${command}`
      : `${kept}${namesText(places)}; to delete them: ` +
        `ring sync ${sync.map(shellWord).join(" ")} --delete-private`,
  );
  return { kept: spared.map(({ name }) => name) };
}

/** The folders that these files are in, each with a slash at its end. */
function foldersWith(files: readonly { readonly name: string }[]): ReadonlySet<string> {
  return new Set(
    files.flatMap(({ name }) => foldersAbove(name.normalize())),
  );
}
