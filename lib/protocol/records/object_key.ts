/**
 * Object keys: S3 allows keys that no file can have, such as `a//b`, `..`, or one with a backslash. The file of such an
 * object has the key as its name, in which other characters replace those that no name may have. So lists, downloads,
 * deletions, moves and backups treat it like any other file, and S3 gets the key back from the name.
 *
 * | in a key                              | in a name                                       |
 * | ------------------------------------- | ----------------------------------------------- |
 * | an empty segment: `a//b`, `a/`        | one `／` (U+FF0F): `a/／/b`, `a/／`              |
 * | the segments `.` and `..`             | `．` and `．．` (U+FF0E)                        |
 * | a backslash                           | `＼` (U+FF3C)                                   |
 * | control characters up to U+007F       | their pictures, such as `␀` (U+2400)            |
 * | control characters from U+0080 on     | `‛` (U+201B) and two hexadecimal digits: `‛85`  |
 * | one of the characters above           | `‛` and the character, if it would be read back |
 *
 * Each key has one name, and each name one key. Source: rclone, "Restricted filenames".
 *
 * S3 lists objects in the order of the bytes of their keys. If that is not the order of the names, an empty internal
 * file has the key in its name (`internalNames.objectIndex`): lists of S3 show the object there.
 */
import { Buffer } from "node:buffer";
import type { FileRecord } from "../../ring/file_record.ts";
import { internalNames, placeOf, subjectOf } from "../internal_files/names.ts";
import { factOf } from "./facts.ts";
import { toName } from "./name.ts";

const quote = "\u201b";
const [slash, dot, backslash] = ["\uff0f", "\uff0e", "\uff3c"];
/** The pictures of the control characters begin here. The one of DEL is not in their order. */
const pictures = 0x2400;
const pictureOfDelete = "\u2421";

/** Whole segments that no file can have, and their names. */
const segments: ReadonlyMap<string, string> = new Map([
  ["", slash],
  [".", dot],
  ["..", dot + dot],
  [slash, quote + slash],
  [dot, quote + dot],
  [dot + dot, quote + dot + dot],
]);
const segmentsByName: ReadonlyMap<string, string> = new Map([...segments].map(([key, name]) => [name, key]));

/** Control characters, the backslash, and the characters that replace or quote them. */
const replaced = /[\p{Cc}\\\u201b\u2400-\u241f\u2421\uff3c]/gu;
const replacing = /\u201b(?:([\u201b\u2400-\u241f\u2421\uff3c])|([89][0-9A-F]))|[\u2400-\u241f\u2421\uff3c]/gu;

/** A quick test: most keys and names are the same. */
const mayDiffer = /[\p{Cc}\\\u201b\u2400-\u241f\u2421\uff3c\uff0e\uff0f]|(?:^|\/)\.{0,2}(?:\/|$)/u;

/** The name of the file with an object, without its bucket. It has the form of Unicode that the key has. */
export function nameOfKey(key: string): string {
  if (!mayDiffer.test(key)) return key;
  return key.split("/").map((segment) => isReplaced(segment) ? replace(segment) : segment).join("/");
}

/** The key of the object in a file. `name` has no bucket. */
export function keyOfName(name: string): string {
  if (!mayDiffer.test(name)) return name;
  return name.split("/").map((segment) => isReplaced(segment) ? restore(segment) : segment).join("/");
}

/**
 * Whether the name of this segment is another one. That is so if no file can have it, or if it is already the name of
 * such a segment. All others stay as they are, also those that have some of the special characters.
 */
function isReplaced(segment: string): boolean {
  if (/^\.{0,2}$|[\p{Cc}\\]/u.test(segment)) return true;
  const restored = restore(segment);
  return restored !== segment && replace(restored) === segment && isReplaced(restored);
}

function replace(segment: string): string {
  return segments.get(segment) ?? segment.replace(replaced, (character) => {
    const code = character.codePointAt(0) ?? 0;
    if (character === "\\") return backslash;
    if (code < 0x20) return String.fromCodePoint(pictures + code);
    if (code === 0x7f) return pictureOfDelete;
    return quote + (code < 0xa0 ? code.toString(16).toUpperCase() : character);
  });
}

function restore(segment: string): string {
  return segmentsByName.get(segment) ?? segment.replace(replacing, (text, quoted?: string, digits?: string) => {
    if (quoted !== undefined) return quoted;
    if (digits !== undefined) return String.fromCodePoint(parseInt(digits, 16));
    if (text === backslash) return "\\";
    return text === pictureOfDelete ? "\x7f" : String.fromCodePoint((text.codePointAt(0) ?? 0) - pictures);
  });
}

/** An object of S3. */
export interface ObjectName {
  readonly bucket: string;
  readonly key: string;
}

/** The file of an object. Its name can be too long. */
export function fileOf({ bucket, key }: ObjectName): string {
  return `${bucket}/${nameOfKey(key)}`;
}

/**
 * The marker that has an object without content, if its key ends with a slash: it is a folder
 * (`internalNames.markers`). Returns `undefined` for all others.
 */
export function markerOf({ bucket, key }: ObjectName): string | undefined {
  return key.endsWith("/") ? internalNames.markers + fileOf({ bucket, key: key.slice(0, -1) }) : undefined;
}

/** The names under which an object may be stored. */
export function namesOf(object: ObjectName): readonly string[] {
  const marker = markerOf(object);
  return [fileOf(object), ...marker === undefined ? [] : [marker]];
}

/**
 * The file in the index for an object, or the prefix of those for all keys that begin with a text. Without this file,
 * S3 shows the name of the object's file as its key.
 */
export function indexNameOf({ bucket, key }: ObjectName): string {
  return `${internalNames.objectIndex}${bucket}/${Buffer.from(key).toString("hex")}`;
}

/** The internal file of a legacy object, which only S3 shows (`lib/features/s3/legacy_objects.ts`). */
export function legacyNameOf({ bucket, key }: ObjectName): string {
  return `${internalNames.objects}${bucket}/${Buffer.from(key).toString("hex")}`;
}

/** The object that a file in the index is about, or that a legacy file has; `undefined` for all other files. */
export function objectAbout(name: string): ObjectName | undefined {
  const { type, name: object } = subjectOf(name);
  return type === "object" ? splitName(object) : undefined;
}

/** The bucket, which is the first folder, and the rest of a name. */
function splitName(name: string): ObjectName {
  const end = name.indexOf("/");
  return { bucket: name.slice(0, end), key: name.slice(end + 1) };
}

/**
 * The object in a file, if it belongs into the index: its key is not its name, or it is a folder that a program has
 * made (`internalNames.markers`), whose key ends with a slash.
 */
export function objectToIndex(record: Pick<FileRecord, "name" | "more">): ObjectName | undefined {
  const place = placeOf(record.name) ?? "";
  // A fast path for lists.
  if (!mayDiffer.test(place) && factOf(record, "key") === undefined) return undefined;
  const isFolder = place.endsWith("/");
  const path = isFolder ? place.slice(0, -1) : place;
  if (!path.includes("/")) return undefined;
  const { bucket, key: own } = splitName(path);
  const key = uploadedKeyOf(record) ?? keyOfName(own);
  // The permissions of a folder apply to all files in it: S3 must not delete them with an empty object.
  if (isFolder) return factOf(record, "acl") === undefined ? { bucket, key: `${key}/` } : undefined;
  return key === own || key === "" ? undefined : { bucket, key };
}

/** The fact `key` of a file or a marker, unless it is left from an earlier name. A marker's has no slash at its end. */
export function uploadedKeyOf(record: Pick<FileRecord, "name" | "more">): string | undefined {
  const key = factOf(record, "key");
  if (key === undefined) return undefined;
  const { key: own } = splitName((placeOf(record.name) ?? "").replace(/\/$/, ""));
  return toName(nameOfKey(key)) === own ? key : undefined;
}

/** The object in a file. */
export function objectOf(record: Pick<FileRecord, "name" | "more">): ObjectName {
  return objectAbout(record.name) ?? objectToIndex(record) ?? splitName(record.name);
}
