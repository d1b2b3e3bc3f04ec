/**
 * Versions: the older contents of objects that were replaced or deleted. A ring keeps these for some time, for all
 * files (`../../files/history/history.ts`). The ID of a version is the stamp of its record.
 *
 * Older versions can be listed, read and copied. They can be deleted from the newest one down (`version_stack.ts`).
 */
import type { ClientFile } from "../../files/client_file.ts";
import type { Files } from "../../files/backend.ts";
import { lastCharacter } from "../../files/walk.ts";
import { toName } from "../../protocol/records/name.ts";
import {
  fileOf,
  indexNameOf,
  legacyNameOf,
  nameOfKey,
  type ObjectName,
  objectToIndex,
} from "../../protocol/records/object_key.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { compareName } from "../../storage/store_rules.ts";
import { incompleteListError } from "../../web/files/listing.ts";
import type { Reply } from "../../web/http/reply.ts";
import { owner } from "./buckets.ts";
import { assertStored, describeObject, encoderOf, listReply } from "./key_list.ts";
import { findIndexed, isIndexed, type Keyed, type KeyPage, listKeys, MergedKeys, readKeyFiles } from "./merged_keys.ts";
import { writtenSecond } from "./object_facts.ts";
import { plainName } from "./object_name.ts";
import { errorOfStatus, S3Error } from "./s3_error.ts";
import { numberIn, type S3Request } from "./s3_request.ts";
import { stackOf } from "./version_stack.ts";
import { writeLeaf, writeParent } from "./xml.ts";

/** The most versions in one list. */
const versionsMax = 1000;

/**
 * Finds a version of a file.
 *
 * @throws {S3Error} If this server does not have it.
 */
export async function findVersion(backend: Files, name: string, version: string): Promise<FileRecord> {
  const record = stackOf(backend.past.versions(name)).find(({ stamp }) => stamp === version);
  if (record?.deleted) {
    throw new S3Error("MethodNotAllowed", "This version is a deletion, and has no content");
  }
  const refusal = record && await backend.past.refusePurged(record);
  if (refusal !== undefined && refusal.status !== 404) throw errorOfStatus(refusal.status, refusal.detail);
  if (record !== undefined && refusal === undefined) return record;
  throw new S3Error("NoSuchVersion", "There is no such version, or it is no longer kept");
}

/** The versions of an object, which may be deleted, the newest first. */
interface Versions extends Keyed {
  readonly records: readonly ClientFile[];
}

/** A version in a list, or a common prefix of several keys. */
type Entry =
  | { readonly key: string; readonly record: ClientFile; readonly id: string; readonly isLatest: boolean }
  | { readonly key: string; readonly record?: undefined; readonly id?: undefined };

/** The part of a bucket to be listed. One more than `max` entries are found, to know whether there are more. */
interface VersionQuery {
  readonly bucket: string;
  readonly prefix: string;
  readonly delimiter: string;
  readonly keyMarker: string;
  readonly idMarker: string;
  readonly max: number;
}

/** Answers a list of all versions in a bucket. */
export async function listVersions(backend: Files, ask: S3Request): Promise<Reply> {
  const { query, bucket } = ask;
  const prefix = query.get("prefix") ?? "";
  const delimiter = query.get("delimiter") ?? "";
  const keyMarker = query.get("key-marker") ?? "";
  const idMarker = query.get("version-id-marker") ?? "";
  const max = numberIn(ask, "max-keys", { absent: versionsMax, max: versionsMax });
  const { encoding, encode } = encoderOf(query);
  const listed = { bucket, prefix, delimiter, keyMarker, idMarker, max };
  const entries = await (isInMount(backend, ask) ? findObjects : findVersions)(backend, listed);
  const shown = entries.slice(0, max);
  const isTruncated = max > 0 && entries.length > max;
  const last = isTruncated ? shown.at(-1) : undefined;
  await assertStored(backend, ask, { entries: shown, after: keyMarker, last: last?.key });
  return listReply(ask, "ListVersionsResult", [
    writeLeaf("Name", bucket),
    writeLeaf("Prefix", encode(prefix)),
    writeLeaf("KeyMarker", encode(keyMarker)),
    writeLeaf("VersionIdMarker", idMarker),
    writeLeaf("NextKeyMarker", last && encode(last.key)),
    writeLeaf("NextVersionIdMarker", last?.id),
    delimiter === "" ? "" : writeLeaf("Delimiter", encode(delimiter)),
    writeLeaf("MaxKeys", max),
    writeLeaf("EncodingType", encoding),
    writeLeaf("IsTruncated", isTruncated),
    ...shown.map((entry) => describe(entry, encode(entry.key))),
  ]);
}

/** Whether a list is about a mounted folder. */
export function isInMount(backend: Files, { bucket, query }: S3Request): boolean {
  return !backend.folderOf(plainName(bucket, query.get("prefix") ?? "")).hasRecords;
}

/** The objects of a mounted folder, as in a bucket without versioning. */
async function findObjects(backend: Files, { keyMarker: after, max, ...query }: VersionQuery): Promise<Entry[]> {
  const { entries } = await listKeys(backend, { ...query, after, max: max + 1 });
  return entries.map(({ key, record }) => record === undefined ? { key } : { key, record, id: "null", isLatest: true });
}

async function findVersions(
  backend: Files,
  { bucket, prefix, delimiter, keyMarker, idMarker, max }: VersionQuery,
): Promise<Entry[]> {
  // This server may lack versions that the others have.
  if (!backend.server.isCurrent) throw incompleteListError();
  const groupOf = (key: string) => {
    const at = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
    return at === -1 ? undefined : key.slice(0, at + delimiter.length);
  };
  const entries: Entry[] = [];
  for await (const { key, records } of versionsAfter(backend, { bucket, prefix, keyMarker, idMarker, groupOf })) {
    const group = groupOf(key);
    if (group === undefined) {
      const stack = stackOf(records);
      for (const record of stack) {
        const isListed = key !== keyMarker || idMarker === "" || record.stamp < idMarker;
        if (isListed) entries.push({ key, record, id: record.stamp, isLatest: record === stack[0] });
      }
    } else if (group !== entries.at(-1)?.key && compareName(group, keyMarker) > 0) {
      entries.push({ key: group });
    }
    if (entries.length > max) break;
  }
  return entries;
}

function describe(entry: Entry, key: string): string {
  if (entry.record === undefined) return writeParent("CommonPrefixes", writeLeaf("Prefix", key));
  const { record, id, isLatest } = entry;
  const version = writeLeaf("VersionId", id) + writeLeaf("IsLatest", isLatest);
  if (!record.deleted) {
    return writeParent("Version", version + describeObject(key, record, { hasOwner: true }));
  }
  return writeParent(
    "DeleteMarker",
    writeLeaf("Key", key),
    version,
    writeLeaf("LastModified", new Date(writtenSecond(record)).toISOString()),
    writeParent("Owner", owner),
  );
}

/** All versions after a marker, by their keys. */
async function* versionsAfter(backend: Files, { bucket, prefix, keyMarker, idMarker, groupOf }: {
  readonly bucket: string;
  readonly prefix: string;
  readonly keyMarker: string;
  readonly idMarker: string;
  /** The common prefix that stands for a key in the list, if any. */
  readonly groupOf: (key: string) => string | undefined;
}): AsyncGenerator<Versions> {
  const marked = keyMarker === "" ? [] : backend.past.versions(fileOf({ bucket, key: keyMarker }));
  if (idMarker !== "") yield { key: keyMarker, records: marked };
  const limit = versionsMax;
  /**
   * The files in the folder of the bucket. The index has no deleted objects: they are at the positions of their names.
   */
  const readFiles = (start: string) => async (after: string): Promise<KeyPage<Versions>> => {
    await backend.past.whenReady();
    const { files, next } = backend.past.filesAfter({
      prefix: plainName(bucket, start),
      after: plainName(bucket, after),
    });
    const found: Versions[] = [];
    for (const [name, records] of files) {
      const position = name.slice(bucket.length + 1);
      const key = keyOfVersions(records) ?? position;
      if (key !== position && await isCurrent(backend, { bucket, key })) continue;
      if (key.startsWith(prefix)) found.push({ key, position, records });
    }
    return { found, next: next === undefined ? undefined : next.slice(bucket.length + 1) };
  };
  const readIndex = async (after: string): Promise<KeyPage<Versions>> => {
    const { found, next } = await readKeyFiles(backend, indexNameOf, { bucket, prefix, after, limit });
    const items: Versions[] = [];
    for (const { key } of found) {
      const record = await findIndexed(backend, { bucket, key });
      if (record === undefined) continue;
      const records = backend.past.versions(record.name);
      items.push({ key, records: records.length === 0 ? [record] : records });
    }
    return { found: items, next };
  };
  const readLegacy = async (after: string): Promise<KeyPage<Versions>> => {
    const { found, next } = await readKeyFiles(backend, legacyNameOf, { bucket, prefix, after, limit });
    return { found: found.map(({ key, record }) => ({ key, records: [record] })), next };
  };
  const starts = new Set([prefix, nameStart(prefix)]);
  const isAtName = marked.length > 0 && !await isCurrent(backend, { bucket, key: keyMarker });
  const after = isAtName ? toName(fileOf({ bucket, key: keyMarker }).slice(bucket.length + 1)) : keyMarker;
  const lists = [...[...starts].map(readFiles), readIndex, readLegacy];
  const merged = new MergedKeys(lists, after);
  for (let found = await merged.next(); found !== undefined; found = await merged.next()) {
    yield* found;
    const group = groupOf(found[0].key);
    if (group !== undefined) merged.skip(group + lastCharacter);
  }
}

/** The key of a file, of which the newest version may be a deletion. */
function keyOfVersions(records: readonly FileRecord[]): string | undefined {
  const objects = records.map((record) => objectToIndex(record));
  const spelled = records.findIndex(({ deleted }) => !deleted);
  return (objects[spelled] ?? objects[0])?.key;
}

/** Whether an object exists now, and is in the index. */
async function isCurrent(backend: Files, object: ObjectName): Promise<boolean> {
  const record = await findIndexed(backend, object);
  return record !== undefined && await isIndexed(backend, record);
}

/** The beginning of the names of the files whose keys begin with a text. */
function nameStart(prefix: string): string {
  const end = prefix.lastIndexOf("/");
  return end === -1 ? prefix : toName(`${nameOfKey(prefix.slice(0, end))}${prefix.slice(end)}`);
}
