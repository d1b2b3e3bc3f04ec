/** Purges a file, or all files that a folder has or has had: deletes them with their older versions. */
import type { RingClient } from "../client/client.ts";
import { assertFewEnough } from "../client/files_limit.ts";
import type { Remote } from "../client/remote.ts";
import { RingError, unlessFailed } from "../client/ring_error.ts";
import { movedTo } from "../protocol/records/move.ts";
import { isHeadersFile, isWithin, quotePath, toName } from "../protocol/records/name.ts";
import type { FileRecord } from "../ring/file_record.ts";
import { type Stamp, stampMillis, stampZero } from "../ring/stamp.ts";
import { type NamedFile, splitIntoFiles } from "../storage/versions/named_files.ts";
import { unlessMissing } from "./ring_files.ts";
import { deleteMarked, listMarked } from "./send/marked_folders.ts";

/** The files of a folder that a purge removes. */
export interface PurgedNames {
  /** The names that have a file, a tombstone, an older version, or an upload in a preview. */
  readonly names: readonly string[];
  /** The sizes of those uploads, by their names. */
  readonly previewed: ReadonlyMap<string, number>;
}

/**
 * Lists the files of a folder for a purge. `folder` ends with a slash.
 *
 * @throws {RingError} `notFound` if there are none.
 */
export async function listPurged(client: RingClient, folder: string): Promise<PurgedNames> {
  const prefix = folder === "/" ? "" : folder;
  const previewed = await listPreviewed(client, prefix);
  const names = new Set(previewed.keys());
  // Other servers may have versions of a file that has only a tombstone here.
  for (const options of [{ versions: true }, { tombstones: true }]) {
    for await (const { name } of client.list(prefix, options)) {
      assertFewEnough(names.add(name).size);
    }
  }
  if (names.size > 0) return { names: [...names].sort(), previewed };
  const text = `Cannot find ${quotePath(folder)}: the ring has no such folder, and no older versions of one`;
  throw new RingError("notFound", text);
}

/** The sizes of the files that previews have uploaded to a path, by their names. */
async function listPreviewed(client: RingClient, place: string): Promise<ReadonlyMap<string, number>> {
  const [normal, sizes] = [toName(place), new Map<string, number>()];
  for (const { id, folder } of await client.previews()) {
    if (!isWithin(normal, folder) && !isWithin(folder, normal)) continue;
    const { files = [] } = await unlessMissing(client.preview(id)) ?? {};
    for (const { name, sha256, size = 0 } of files) {
      if (sha256 !== undefined && isWithin(name, normal)) assertFewEnough(sizes.set(name, size).size);
    }
  }
  return sizes;
}

/** A name under which a purged file keeps a copy. */
export interface EarlierName {
  readonly name: string;
  /** Whether it also has a content of another file. */
  readonly isShared: boolean;
  /** When the file has left it, in milliseconds since 1970. */
  readonly leftAt: number;
}

/** The earlier names of these files that have versions of them, and are not among the `names` themselves. */
export async function listEarlierNames(remote: Remote, names: readonly string[]): Promise<readonly EarlierName[]> {
  const found = new Map<string, Set<Stamp>>();
  const describe = async (client: RingClient, name: string): Promise<EarlierName> => {
    const records = await Array.fromAsync(client.versions(name));
    const isOwn = ({ stamp }: FileRecord) => found.get(name)?.has(stamp);
    const isShared = splitIntoFiles(records).some(({ contents, end }) =>
      end.type === "there" || (end.type === "deleted" && end.isReplacedAtOnce) || !contents.every(isOwn)
    );
    return { name, isShared, leftAt: stampMillis(records[records.findIndex(isOwn) - 1]?.stamp ?? stampZero) };
  };
  return await unlessUnlisted(async () => {
    for await (const versions of remote.each(names, { act: listCopies })) {
      for (const { name, stamp } of versions) found.getOrInsert(name, new Set()).add(stamp);
    }
    for (const name of names) found.delete(name);
    const earlier = await Array.fromAsync(remote.each([...found.keys()], { act: describe }));
    return earlier.sort((a, b) => a.name < b.name ? -1 : 1);
  });
}

/** The versions of a file under its earlier names, and those that its saves have moved aside. */
async function listCopies(client: RingClient, name: string): Promise<readonly FileRecord[]> {
  const records = await Array.fromAsync(client.versions(name));
  const copies = [...await client.earlierVersions(name)];
  for (const aside of new Set(records.flatMap((record) => movedTo(record) ?? []))) {
    const files = splitIntoFiles(
      await Array.fromAsync(client.versions(aside)),
      (other) => other === name ? records : [],
    );
    for (const { contents, end } of files) if (end.type === "saved" && end.document === name) copies.push(...contents);
  }
  return copies;
}

/** The files that have had a name, the newest first. */
export function listFilesOf(remote: Remote, name: string): Promise<readonly NamedFile[]> {
  return unlessUnlisted(async () =>
    splitIntoFiles(await remote.ask((client) => Array.fromAsync(client.versions(name))))
  );
}

/** A server that cannot list versions yet can still purge. The purge reports all other failures. */
async function unlessUnlisted<Item>(list: () => Promise<readonly Item[]>): Promise<readonly Item[]> {
  return await unlessFailed(list()) ?? [];
}

/** Counts the contents of a file that the server has, with the current one, and their bytes. */
export async function countVersions(
  client: RingClient,
  name: string,
): Promise<{ readonly name: string; readonly versions: number; readonly size: number }> {
  const found = (await Array.fromAsync(client.versions(name))).filter(({ deleted }) => !deleted);
  return { name, versions: found.length, size: found.reduce((sum, { size }) => sum + size, 0) };
}

/**
 * Purges these files of a folder, and then removes its empty folders. Yields each file that had any content.
 *
 * It stops at the first error. The `_headers` come last, as their passwords protect the other files until then.
 */
export async function* purgeFolder(
  remote: Remote,
  { folder, names, previewed }: PurgedNames & { readonly folder: string },
): AsyncGenerator<{ readonly name: string; readonly copies: number }, void, void> {
  const act = async (client: RingClient, name: string) => {
    const answer = await unlessMissing(client.purge(name, { inPreview: previewed.has(name) }));
    return answer === undefined ? [] : [{ name, copies: answer.copies ?? 1 }];
  };
  for (const part of [names.filter((name) => !isHeadersFile(name)), names.filter(isHeadersFile)]) {
    for await (const purged of remote.each(part, { act })) yield* purged;
  }
  await remote.ask(async (client) => {
    await deleteMarked(client, await listMarked(client, { ...await client.status(), folder }));
  });
}
