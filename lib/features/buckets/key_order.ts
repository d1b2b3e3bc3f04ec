/**
 * Lists the keys of a bucket in the order of their bytes, as Amazon S3 does. All clients rely on this order to continue
 * a list after its last name.
 *
 * SeaweedFS lists folder by folder: `2019/a` comes before `2019-summer/a`, although `-` sorts before `/`. The two
 * orders differ only between a folder `NAME/` and its neighbours, whose names are `NAME` and then a character below
 * `/`. So a page of such a store lacks at most:
 *
 * 1. the folders that the store has already passed, as the list continues in one of their neighbours;
 * 2. the neighbours of the folders in which the page ends.
 *
 * {@linkcode listInAnyStore} asks for both. It is also correct for a store that lists in the order of bytes.
 *
 * MinIO has the right order. But if a list continues within a folder, it counts the keys of the folder's neighbours for
 * the page, and then leaves out others. {@linkcode listLevelByLevel} never asks for such a page.
 */
import { endOf } from "../../files/walk.ts";
import type { StoreHabits } from "../../protocol/requests.ts";
import type { BucketObject, ListOptions, ListPage } from "../../storage/bucket/bucket_types.ts";
import { compareName } from "../../storage/store_rules.ts";

/** Reads one page of a store. */
export type ReadPage = (options: ListOptions) => Promise<ListPage>;

/** Selects keys. */
export interface KeyQuery {
  readonly prefix: string;
  /** Empty for the first keys. */
  readonly after: string;
  readonly limit: number;
  readonly delimiter?: string | undefined;
}

/** An object, or a group of keys that are equal up to the delimiter. */
export type ListedKey = BucketObject | { readonly key: string };

const slashCode = "/".charCodeAt(0);

/** The most keys that a store sends in one page. */
const pageKeysMax = 1000;

/** Lists keys in the order of their bytes, with as few requests as the habits of the store allow. */
export async function listKeys(
  read: ReadPage,
  { habits, ...asked }: KeyQuery & { readonly habits?: StoreHabits | undefined },
): Promise<readonly ListedKey[]> {
  const isWithin = asked.after.startsWith(asked.prefix);
  if (!isWithin && compareName(asked.after, asked.prefix) > 0) return [];
  // Garage lists nothing after a key that comes before the prefix.
  const query = isWithin ? asked : { ...asked, after: "" };
  if (habits?.listsInOrder !== true) return await listInAnyStore(read, query);
  const isPlain = habits.hasFlatKeys || query.delimiter === "/";
  return await (isPlain ? listInOrderedStore : listLevelByLevel)(read, query);
}

/** Lists the keys of a store that has them in the order of their bytes. */
async function listInOrderedStore(
  read: ReadPage,
  { prefix, after, limit, delimiter }: KeyQuery,
): Promise<readonly ListedKey[]> {
  const found: ListedKey[] = [];
  let next: string | undefined;
  do {
    const page = await read({
      prefix,
      max: limit - found.length,
      ...(next === undefined ? { after: after || undefined } : { next }),
      ...(delimiter !== undefined && { delimiter }),
    });
    found.push(...sorted([...page.objects, ...page.folders.map((key) => ({ key }))]));
    next = page.next;
  } while (next !== undefined && found.length < limit);
  return found;
}

/**
 * Lists the rest of the folder in which a list continues, then the rest of the folder above, and so on. It groups no
 * keys.
 */
async function listLevelByLevel(read: ReadPage, { prefix, after, limit }: KeyQuery): Promise<readonly ListedKey[]> {
  const found: ListedKey[] = [];
  while (found.length < limit) {
    const folder = after.slice(0, after.lastIndexOf("/") + 1);
    const level = folder.startsWith(prefix) ? folder : prefix;
    const wanted = Math.min(limit - found.length, pageKeysMax);
    const keys = await listInOrderedStore(read, { prefix: level, after, limit: wanted });
    found.push(...keys);
    if (keys.length === wanted) after = keys.at(-1)?.key ?? after;
    else if (level === prefix) break;
    else {
      // The first key that can follow the folder: `0` is the character after the slash.
      after = `${level.slice(0, -1)}0`;
      const first = await listInOrderedStore(read, { prefix: after, after: "", limit: 1 });
      found.push(...first.filter(({ key }) => key === after));
    }
  }
  return found;
}

/** Lists the keys of a store that may list folder by folder. It groups keys only by slashes. */
async function listInAnyStore(read: ReadPage, { prefix, limit, ...query }: KeyQuery): Promise<readonly ListedKey[]> {
  const delimiter = query.delimiter === "/" ? "/" : undefined;
  let { after } = query;
  const found: ListedKey[] = [];
  for (;;) {
    const groupEnd = delimiter === undefined ? -1 : after.indexOf("/", prefix.length);
    if (groupEnd !== -1) after = endOf(after.slice(0, groupEnd + 1));
    const rest = { prefix, after, delimiter, limit: limit - found.length };
    const { keys, last } = await readInStoreOrder(read, rest);
    const isCovered = (key: string) => last === undefined || compareName(key, last) <= 0;
    const missed = await Promise.all([
      ...passedFolders(rest).filter(isCovered).map((folder) => listFolder(read, folder, rest)),
      ...foldersToPass(last, rest).map((folder) => listNeighbours(read, folder, rest)),
    ]);
    const byKey = new Map([...keys, ...missed.flat()].map((entry) => [entry.key, entry]));
    found.push(...sorted([...byKey.values()]).filter(({ key }) => isCovered(key)));
    if (last === undefined || found.length >= limit) return found.slice(0, limit);
    after = last;
  }
}

/**
 * Reads at least one of the wanted keys, if there is any. `last` is the last one in the store's order, unless the list
 * ends.
 */
async function readInStoreOrder(
  read: ReadPage,
  { prefix, after, limit, delimiter }: KeyQuery,
): Promise<{ readonly keys: readonly ListedKey[]; readonly last?: string }> {
  // SeaweedFS loses keys if it has to continue after a key, and the prefix is not a whole folder.
  const asked = after === "" ? prefix : prefix.slice(0, prefix.lastIndexOf("/") + 1);
  let next: string | undefined;
  for (;;) {
    const page = await read({
      prefix: asked,
      ...(next === undefined ? { after: after || undefined, max: limit } : { next }),
      ...(delimiter !== undefined && { delimiter }),
    });
    const all = [...page.objects, ...page.folders.map((key) => ({ key }))];
    const within = all.filter(({ key }) => key.startsWith(prefix));
    const keys = within.filter(({ key }) => compareName(key, after) > 0);
    next = page.next;
    if (next === undefined || within.length < all.length) return { keys };
    const last = keys.map(({ key }) => key).sort(compareByFolder).at(-1);
    if (last !== undefined) return { keys, last };
  }
}

/** The folders that the store lists before `after`, although their keys sort after it. */
function passedFolders({ prefix, after }: KeyQuery): readonly string[] {
  const folders: string[] = [];
  for (let end = Math.max(prefix.length, 1); end <= after.length; end++) {
    const mayEnd = end === after.length || after.charCodeAt(end) < slashCode;
    if (mayEnd && after[end - 1] !== "/") folders.push(`${after.slice(0, end)}/`);
  }
  return folders;
}

/** The folders of the key `last` whose neighbours may sort after `after`. */
function foldersToPass(last: string | undefined, { prefix, after }: KeyQuery): readonly string[] {
  return [...last?.matchAll(/[^/]\//g) ?? []].map(({ index, input }) => input.slice(0, index + 2)).filter((folder) =>
    folder.length > prefix.length && compareName(folder, after) > 0
  );
}

/** The first keys in a folder; with a delimiter, the folder itself if it has any. */
async function listFolder(
  read: ReadPage,
  folder: string,
  { limit, delimiter }: KeyQuery,
): Promise<readonly ListedKey[]> {
  const query = { prefix: folder, after: "" };
  if (delimiter === undefined) return await listInAnyStore(read, { ...query, limit });
  const first = await listInOrderedStore(read, { ...query, limit: 1 });
  return first.map(() => ({ key: folder }));
}

/** The first keys of the neighbours that the store lists after a folder. */
async function listNeighbours(read: ReadPage, folder: string, query: KeyQuery): Promise<readonly ListedKey[]> {
  const name = folder.slice(0, -1);
  const [next] = await listInOrderedStore(read, {
    prefix: name.slice(0, name.lastIndexOf("/") + 1),
    after: endOf(folder),
    delimiter: "/",
    limit: 1,
  });
  if (!next?.key.startsWith(name)) return [];
  const found: ListedKey[] = [];
  let code = next.key.charCodeAt(name.length);
  for (; code < slashCode && found.length < query.limit; code++) {
    const prefix = name + String.fromCharCode(code);
    found.push(...await listKeys(read, { ...query, prefix }));
  }
  return found;
}

function sorted(keys: ListedKey[]): ListedKey[] {
  return keys.sort((a, b) => compareName(a.key, b.key));
}

/** The order of a store that lists folder by folder. */
export function compareByFolder(a: string, b: string): number {
  return compareName(a.replaceAll("/", "\0"), b.replaceAll("/", "\0"));
}
