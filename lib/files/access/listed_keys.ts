/**
 * Listed keys: the form of Unicode in which S3 lists a file that another program writes. S3 lists each of its own uploads
 * by the uploaded key (the fact `key`). Any other write keeps the key of its file, and a new file joins its folder.
 *
 * Otherwise S3 would list the folder twice, once in each form, and rclone would ignore one of them.
 */
import { isMarker, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { foldersAbove, isName, topOf } from "../../protocol/records/name.ts";
import { keyOfName, uploadedKeyOf } from "../../protocol/records/object_key.ts";
import { exists, type FileRecord } from "../../ring/file_record.ts";
import type { FileChange, Files } from "../backend.ts";
import { isAscii } from "../file_request.ts";
import { isTooLong } from "./permission.ts";

/** The records on this server's disk. */
export interface KeyRecords extends Pick<Files, "look"> {
  /** See `Backend.namesHere`. */
  namesHere(prefix: string, limit: number): readonly string[];
}

/** The line that puts a file or a marker, with the key that its record gets. `before` has or just had its name. */
export function withListedKey(backend: KeyRecords, line: FileChange, before: FileRecord | undefined): FileChange {
  const { name } = line;
  const place = placeOf(name);
  if (place === undefined) return line;
  const parts = keyOf(line).split("/");
  const last = (before === undefined ? parts : keyOf(before).split("/")).slice(-1);
  // The marker of a folder follows the files in it.
  const isEdit = before !== undefined && exists(backend.look(name)) && !isMarker(name);
  const start = isEdit ? keyOf(before).split("/") : foldersListed(backend, place);
  const listed = [...parts.slice(0, -1), ...last].map((part, depth) => start[depth] ?? part).join("/");
  const key = isName(listed) ? undefined : listed;
  if (key === factOf(line, "key")) return line;
  const more = withFacts(line.more, { key });
  return isTooLong({ more }) ? line : { ...line, more };
}

/** The first parts of the key for a new path: the folders that it shares with its nearest neighbour. */
function foldersListed(backend: KeyRecords, place: string): readonly string[] {
  for (const folder of foldersAbove(place).filter((folder) => !isAscii(withoutBucket(folder))).reverse()) {
    const [first] = backend.namesHere(folder, 1);
    const neighbour = backend.look(first === undefined ? markerNameOf(folder) : folder + first);
    if (neighbour === undefined || neighbour.deleted) continue;
    return keyOf(neighbour).split("/").slice(0, foldersAbove(withoutBucket(folder)).length);
  }
  return [];
}

/** The key of a file, or that of a marker without its slash. */
function keyOf(record: Pick<FileRecord, "name" | "more">): string {
  return uploadedKeyOf(record) ?? keyOfName(withoutBucket(placeOf(record.name) ?? "").replace(/\/$/, ""));
}

function withoutBucket(place: string): string {
  return place.slice(topOf(place).length);
}
