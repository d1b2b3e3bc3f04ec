/** Asks the ring about the past of a file. */
import type { RingClient } from "../../../client/client.ts";
import { RingError, unlessKind } from "../../../client/ring_error.ts";
import { nameError } from "../../../protocol/records/name.ts";
import { type FileRecord, purgedFolder } from "../../../ring/file_record.ts";
import { stampZero } from "../../../ring/stamp.ts";
import { purgedBefore } from "../../../storage/versions/version_rules.ts";

/** How many requests for versions are sent before their answers are read. */
const askedAtOnceMax = 64;

/** The newest version of a file that `isWanted`. It may be a tombstone. */
export function findVersion(
  client: RingClient,
  name: string,
  isWanted: (record: FileRecord) => boolean,
): Promise<FileRecord | undefined> {
  const find = async () => {
    for await (const record of client.versions(name, { anywhere: true })) if (isWanted(record)) return record;
    return undefined;
  };
  return ifAllowed(find());
}

/** All versions of a file, the newest first; `undefined` if the key may not write the file. */
export function listVersions(client: RingClient, name: string): Promise<readonly FileRecord[] | undefined> {
  return ifAllowed(Array.fromAsync(client.versions(name, { anywhere: true })));
}

/**
 * The newest version of a file, or its last deletion. Servers remember that after `ring gc`, and without any version.
 */
export async function findNewest(client: RingClient, name: string): Promise<FileRecord | undefined> {
  return await ifAllowed(client.newestVersion(name)) ?? await findPurge(client, name);
}

/** Asks about many items over one connection, several at a time. Yields each item with its answer. */
export async function* askEach<Item, Answer>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Answer>,
): AsyncGenerator<readonly [Item, Answer], void, void> {
  for (let start = 0; start < items.length; start += askedAtOnceMax) {
    const some = items.slice(start, start + askedAtOnceMax);
    yield* await Promise.all(some.map(async (item) => [item, await ask(item)] as const));
  }
}

/** The items that pass a test, which asks as {@linkcode askEach} does. */
export async function filterByAsking<Item>(
  items: readonly Item[],
  passes: (item: Item) => Promise<boolean>,
): Promise<Item[]> {
  return (await Array.fromAsync(askEach(items, passes))).flatMap(([item, hasPassed]) => hasPassed ? [item] : []);
}

/** A tombstone for the last purge of a file. The mark of a purge stays when `ring gc` drops the real tombstone. */
export async function findPurge(client: RingClient, name: string): Promise<FileRecord | undefined> {
  // A file with a very long name cannot be purged.
  if (nameError(purgedFolder + name) !== undefined) return undefined;
  const mark = await ifAllowed(client.newestVersion(purgedFolder + name));
  return mark === undefined || mark.deleted ? undefined : { ...mark, name, stamp: purgedBefore(mark), deleted: true };
}

/**
 * Whether a name below a folder may have a past although the ring has no record of it. Most rings have never had a GC.
 */
export async function hasDroppedRecords(client: RingClient, prefix: string): Promise<boolean> {
  if ((await client.status()).completeness?.collectedUpTo !== stampZero) return true;
  // A store may have no stamp of an early GC, but it has the marks of its purges.
  return !(await ifAllowed(client.list(purgedFolder + prefix).next()))?.done;
}

/** The names among these that the client's key may not read. In a list they are missing, like lost files. */
export async function findForbidden(client: RingClient, names: readonly string[]): Promise<readonly string[]> {
  const isForbidden = async (name: string) => {
    try {
      for await (const _ of (await client.get(name, { brief: true })).body);
      return false;
    } catch (error) {
      if (error instanceof RingError && ["forbidden", "notFound"].includes(error.kind)) {
        return error.kind === "forbidden";
      }
      throw error;
    }
  };
  return client.secret?.user === undefined ? [] : await filterByAsking(names, isForbidden);
}

/** A key that may only read a file does not get its versions. */
function ifAllowed<Result>(asked: Promise<Result>): Promise<Result | undefined> {
  return unlessKind(["forbidden"], asked);
}
