/**
 * Object names: the object `a.jpg` in the bucket `photos` is the file `photos/a.jpg`. Keys that no file can have become
 * other names (`lib/protocol/records/object_key.ts`).
 */
import type { Files } from "../../files/backend.ts";
import { isInternalFile, isLongerThan, nameError, toName } from "../../protocol/records/name.ts";
import { fileOf, indexNameOf, namesOf, type ObjectName } from "../../protocol/records/object_key.ts";
import { nameBytesMax } from "../../ring/file_record.ts";
import { S3Error } from "./s3_error.ts";

/**
 * Checks the name of a bucket that a client has sent. The internal files, such as certificates, are in no bucket.
 *
 * @throws {S3Error} If no bucket can have this name.
 */
export function checkBucketName(bucket: string): void {
  const isValid = nameError(bucket) === undefined && !bucket.includes("/") && !isInternalFile(`${bucket}/`);
  if (!isValid) throw new S3Error("NoSuchBucket", "No bucket can have this name");
}

/**
 * The name of the file for a new object. Checks it before the client sends the content.
 *
 * @throws {S3Error} If the key is too long, or no bucket can have this name.
 */
export function nameOf(backend: Files, bucket: string, key: string): string {
  checkBucketName(bucket);
  const name = fileOf({ bucket, key });
  const isIndexed = toName(name) !== plainName(bucket, key) && backend.folderOf(name).hasRecords;
  const entry = isIndexed ? indexNameOf({ bucket, key }) : "";
  if (isLongerThan(name, nameBytesMax) || entry.length > nameBytesMax) {
    const most = Math.floor((nameBytesMax - indexNameOf({ bucket, key: "" }).length) / 2);
    const message = `The key is too long: with its bucket it may have ${nameBytesMax} bytes, ` +
      `or ${most} without the bucket if no file can have such a name`;
    throw new S3Error("KeyTooLongError", message);
  }
  return name;
}

/**
 * The names under which an object may be stored: its file, and if the ring has it, the marker of a folder. The ring has
 * one form of Unicode, a bucket has that of the key.
 */
export function namesIn(backend: Pick<Files, "folderOf">, object: ObjectName): readonly string[] {
  const names = namesOf(object);
  if (!backend.folderOf(fileOf(object)).hasRecords) return names.slice(0, 1);
  return names.map(toName);
}

/** The name of a file with this key. It may be invalid. */
export function plainName(bucket: string, key: string): string {
  return `${bucket}/${key}`;
}
