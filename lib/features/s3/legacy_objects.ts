/**
 * Legacy objects: older releases have stored an object of S3 whose key no file can have in an internal file, which only
 * S3 shows (`legacyNameOf`). This moves such objects to ordinary files, so that lists, backups and versions have them,
 * too. S3 reads an object at either place, so it stays readable while the move waits, or if its key is too long.
 */
import type { Files } from "../../files/backend.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { isLongerThan, isName, quoteText } from "../../protocol/records/name.ts";
import { indexNameOf, objectAbout, type ObjectName } from "../../protocol/records/object_key.ts";
import { type FileRecord, nameBytesMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { logger } from "../../runtime/log.ts";
import type { ObjectIndex } from "./object_index.ts";
import { namesIn } from "./object_name.ts";
import type { ReadPages } from "../../files/walk.ts";

const log = logger("web");

/** Adds the folders to the index that programs have made before it existed. Returns whether none is left. */
export async function indexFolders(objects: Pick<ObjectIndex, "note">, read: ReadPages): Promise<boolean> {
  let isComplete = true;
  for await (const markers of read(internalNames.markers)) {
    for (const marker of markers) if (!await objects.note(marker)) isComplete = false;
  }
  return isComplete;
}

/**
 * Moves all legacy objects that can become files. Returns whether none of them is left.
 *
 * @throws {Error} If the ring does not accept a change now.
 */
export async function moveLegacyObjects(backend: Files, read: ReadPages): Promise<boolean> {
  let isComplete = true;
  for await (const records of read(internalNames.objects)) {
    for (const legacy of records) {
      const object = objectAbout(legacy.name);
      if (object !== undefined && !await move(backend, { legacy, object })) isComplete = false;
    }
  }
  return isComplete;
}

/** Puts the file, unless there is a newer one, and deletes the legacy one at the same moment. `false` if refused. */
async function move(
  backend: Files,
  { legacy, object }: { readonly legacy: FileRecord; readonly object: ObjectName },
): Promise<boolean> {
  const { size, sha256, contentType, modified, more } = legacy;
  const { key, bucket } = object;
  const [file = "", folder] = namesIn(backend, object);
  const marker = size === 0 && factOf(legacy, "acl") === undefined ? folder : undefined;
  const item = marker ?? file;
  // Only S3 can have keys that are so long.
  if ([item, indexNameOf(object)].some((name) => isLongerThan(name, nameBytesMax))) return true;
  const found = backend.look(item);
  const current = found?.deleted ? undefined : found;
  const spelling = marker === undefined ? key : key.slice(0, -1);
  const put = {
    name: item,
    replaces: current?.stamp ?? "",
    sha256,
    size,
    contentType,
    ...(modified !== undefined && { modified }),
    more: withFacts(more, {
      key: isName(spelling) ? undefined : spelling,
      since: stampMillis(legacy.stamp),
    }),
  };
  const isNewer = current === undefined || current.stamp < legacy.stamp;
  const deletion = { name: legacy.name, replaces: legacy.stamp };
  // If the legacy object is gone, another server has moved it, and a client may have deleted the file since.
  const files = isNewer ? [put, { ...deletion, moved: true as const }] : [deletion];
  const { refused } = await backend.changeFiles(files, { isWhole: true, areKeys: true });
  for (const [name, { status, error = String(status) }] of refused) {
    if (status >= 500) throw new Error(error);
    log.debug(() => `Cannot move the object ${quoteText(key)} in ${bucket} to ${name}: ${error}`);
  }
  return refused.size === 0;
}
