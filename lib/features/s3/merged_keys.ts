/**
 * Merged keys: the objects in a bucket, in the order of the bytes of their keys. Three lists are merged:
 *
 * 1. The files in the folder of the bucket. Most keys are the names of files, and so are in their order.
 * 2. The index of all other objects (`lib/protocol/records/object_key.ts`).
 * 3. The legacy objects that have not become files (`lib/features/s3/legacy_objects.ts`).
 *
 * Keys that are equal up to a delimiter are listed as one common prefix, and skipped in one step.
 */
import type { ClientFile } from "../../files/client_file.ts";
import type { Files } from "../../files/backend.ts";
import { lookHere } from "../../files/find_file.ts";
import { lastCharacter } from "../../files/walk.ts";
import { subjectOf } from "../../protocol/internal_files/names.ts";
import { toName } from "../../protocol/records/name.ts";
import {
  indexNameOf,
  legacyNameOf,
  namesOf,
  objectAbout,
  type ObjectName,
  objectToIndex,
} from "../../protocol/records/object_key.ts";
import { newerOf } from "../../ring/file_record.ts";
import { compareName } from "../../storage/store_rules.ts";
import { Turns } from "../../runtime/turn.ts";
import { incompleteListError } from "../../web/files/listing.ts";
import { plainName } from "./object_name.ts";

/** Something with a key. */
export interface Keyed {
  readonly key: string;
  /** Where it is in the list, if not at the position of its key. */
  readonly position?: string;
}

/** Some successive keys. */
export interface KeyPage<Item extends Keyed> {
  readonly found: readonly Item[];
  /** The list goes on after this; absent at its end. */
  readonly next?: string | undefined;
}

/** Reads the keys after a text. */
export type ReadKeys<Item extends Keyed> = (after: string) => Promise<KeyPage<Item>>;

/** A position in one list. */
class KeyCursor<Item extends Keyed> {
  readonly #read: ReadKeys<Item>;
  #found: readonly Item[] = [];
  #at = 0;
  #next: string | undefined;

  constructor(read: ReadKeys<Item>, after: string) {
    this.#read = read;
    this.#next = after;
  }

  /** The next item; `undefined` if it has to be read, or at the end. */
  get item(): Item | undefined {
    return this.#found[this.#at];
  }

  /** All further items are at this position or later; `undefined` at the end. */
  get position(): string | undefined {
    return this.item === undefined ? this.#next : positionOf(this.item);
  }

  async read(): Promise<void> {
    if (this.item !== undefined || this.#next === undefined) return;
    const { found, next } = await this.#read(this.#next);
    [this.#found, this.#at, this.#next] = [found, 0, next];
  }

  /** Returns the next item, and skips all at its position. */
  take(): Item | undefined {
    const { item } = this;
    if (item === undefined) return undefined;
    // Faster than `skip`. The page ends at its last item or later, so `#next` stays.
    do this.#at++; while (this.item !== undefined && positionOf(this.item) === positionOf(item));
    return item;
  }

  skip(last: string): void {
    while (this.item !== undefined && compareName(positionOf(this.item), last) <= 0) this.#at++;
    if (this.#next !== undefined && compareName(this.#next, last) < 0) this.#next = last;
  }
}

function hasEnded({ position }: { readonly position: string | undefined }): boolean {
  return position === undefined;
}

function positionOf({ key, position = key }: Keyed): string {
  return position;
}

/** Several lists as one. */
export class MergedKeys<Item extends Keyed> {
  /** The lists that have not ended. */
  #cursors: readonly KeyCursor<Item>[];
  readonly #turns = new Turns();

  constructor(lists: readonly ReadKeys<Item>[], after: string) {
    this.#cursors = lists.map((read) => new KeyCursor(read, after));
  }

  /** As {@linkcode next}, but only if nothing has to be read or merged. In most buckets, all keys are in one list. */
  take(): readonly [Item] | undefined {
    const only = this.#cursors.length === 1 ? this.#cursors[0]?.take() : undefined;
    return only && [only];
  }

  /** The items at the next position, at least one; `undefined` at the end. */
  async next(): Promise<readonly [Item, ...Item[]] | undefined> {
    for (;;) {
      const cursors = this.#cursors;
      if (cursors.some(hasEnded)) this.#cursors = cursors.filter((cursor) => !hasEnded(cursor));
      const only = this.take();
      if (only !== undefined) return only;
      const positions = this.#cursors.map(({ position }) => position).filter((position) => position !== undefined);
      const [first] = positions.sort(compareName);
      if (first === undefined) return undefined;
      const here = this.#cursors.filter(({ position }) => position === first);
      const [item, ...others] = here.map(({ item }) => item).filter((item) => item !== undefined);
      // The items of a list that has to be read come after its position.
      if (item !== undefined) {
        this.skip(first);
        return [item, ...others];
      }
      await this.#turns.share();
      await Promise.all(here.map((cursor) => cursor.read()));
    }
  }

  /** Goes on after a text. */
  skip(last: string): void {
    for (const cursor of this.#cursors) cursor.skip(last);
  }
}

/**
 * How many records are read at once with a delimiter: most records may have the same common prefix, and are skipped.
 */
const groupedRecords = 32;

/** An object, or a common prefix of several keys. */
interface Entry {
  readonly key: string;
  /** Absent for a prefix. */
  readonly record?: ClientFile;
}

/** The part of a bucket to be listed. */
interface KeyQuery {
  readonly bucket: string;
  readonly prefix: string;
  /** Empty for none. */
  readonly delimiter: string;
  /** The last key or prefix of the list before; empty for the first. */
  readonly after: string;
  readonly max: number;
}

/** Lists keys. `isTruncated` is true if there are more. */
export async function listKeys(
  backend: Files,
  { bucket, prefix, delimiter, after, max }: KeyQuery,
): Promise<{ readonly entries: readonly Entry[]; readonly isTruncated: boolean }> {
  const entries: Entry[] = [];
  if (max === 0) return { entries, isTruncated: false };
  const prefixOf = (key: string) => {
    const at = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
    return at === -1 ? undefined : key.slice(0, at + delimiter.length);
  };
  const isPrefix = after.startsWith(prefix) && prefixOf(after) === after;
  const objects = objectsAfter(backend, {
    bucket,
    prefix,
    delimiter,
    max,
    prefixOf,
    after: isPrefix ? after + lastCharacter : after,
  });
  for (let found = await objects.next(); found !== undefined; found = objects.take() ?? await objects.next()) {
    const { 0: { key, record }, 1: other } = found;
    const group = prefixOf(key);
    if (group !== undefined) objects.skip(group + lastCharacter);
    if (group !== undefined && compareName(group, after) <= 0) continue;
    if (entries.length === max) return { entries, isTruncated: true };
    const newest = newerOf(other?.record, record) ?? record;
    entries.push(group === undefined ? { key, record: newest } : { key: group });
  }
  return { entries, isTruncated: false };
}

/** The objects in a bucket, in the order of their keys. */
function objectsAfter(
  backend: Files,
  { bucket, prefix, delimiter, after, max, prefixOf }: KeyQuery & {
    readonly prefixOf: (key: string) => string | undefined;
  },
): MergedKeys<Required<Entry>> {
  const { groupsNames } = backend.folderOf(plainName(bucket, prefix));
  // One more than asked for, to know whether there are more.
  const limit = delimiter === "" || groupsNames ? max + 1 : groupedRecords;
  const readFiles = async (after: string) => {
    const files = await backend.list({
      prefix: plainName(bucket, prefix),
      after: plainName(bucket, after),
      limit,
      areKeys: true,
      ...delimiter !== "" && { delimiter },
    });
    if (files === undefined) throw incompleteListError();
    const found: Required<Entry>[] = [];
    for (const record of files) {
      // The first test spares most files an `await`.
      if (objectToIndex(record) !== undefined && await isIndexed(backend, record)) continue;
      found.push({ key: keyOf(bucket, record.name), record });
    }
    const last = files.length < limit ? undefined : files.at(-1);
    if (last === undefined) return { found };
    const key = keyOf(bucket, last.name);
    // All files in a folder like `／` are in the index.
    const isSkipped = found.at(-1)?.record !== last;
    const group = isSkipped ? prefixOf(key) : undefined;
    return { found, next: group === undefined ? key : group + lastCharacter };
  };
  const readIndex = async (after: string) => {
    const { found, next } = await readKeyFiles(backend, indexNameOf, { bucket, prefix, after, limit });
    const items: Required<Entry>[] = [];
    for (const { key } of found) {
      const record = await findIndexed(backend, { bucket, key });
      if (record !== undefined) items.push({ key, record });
    }
    return { found: items, next };
  };
  const readLegacy = (after: string) => readKeyFiles(backend, legacyNameOf, { bucket, prefix, after, limit });
  return new MergedKeys([readFiles, readIndex, readLegacy], after);
}

/** The text after the bucket in a name. */
function keyOf(bucket: string, name: string): string {
  return name.slice(bucket.length + 1);
}

/** The internal files that have the keys of objects in their names. */
export async function readKeyFiles(
  backend: Files,
  nameOf: typeof indexNameOf | typeof legacyNameOf,
  { bucket, prefix, after, limit }: {
    readonly bucket: string;
    readonly prefix: string;
    readonly after: string;
    readonly limit: number;
  },
): Promise<KeyPage<{ readonly key: string; readonly record: ClientFile }>> {
  const found = await backend.list({
    prefix: nameOf({ bucket, key: prefix }),
    after: nameOf({ bucket, key: after }),
    limit,
  });
  if (found === undefined) throw incompleteListError();
  const items = found.map((record) => ({ key: objectAbout(record.name)?.key ?? "", record }));
  return { found: items, next: found.length < limit ? undefined : items.at(-1)?.key };
}

/** The file, or the marker of a folder, that the index has under this key. */
export async function findIndexed(backend: Files, object: ObjectName): Promise<ClientFile | undefined> {
  for (const name of namesOf(object)) {
    const record = await findNamed(backend, name);
    // A file that was replaced can have another key now.
    if (record !== undefined && objectToIndex(record)?.key === object.key) return record;
  }
  return undefined;
}

/** Whether the index has the object in a file. */
export async function isIndexed(backend: Files, record: Pick<ClientFile, "name" | "more">): Promise<boolean> {
  const object = objectToIndex(record);
  return object !== undefined && await findNamed(backend, indexNameOf(object)) !== undefined;
}

/** A file that the client may see. */
async function findNamed(backend: Files, name: string): Promise<ClientFile | undefined> {
  // Lists have no folders that the client may not see.
  const here = subjectOf(name).type === "path" ? "unknown" : lookHere(backend, name, { isGuess: true });
  if (here !== "unknown") return here === "missing" ? undefined : here;
  const stored = toName(name);
  const found = await backend.list({ prefix: stored, limit: 1 });
  if (found === undefined) throw incompleteListError();
  return found.find((record) => record.name === stored);
}
