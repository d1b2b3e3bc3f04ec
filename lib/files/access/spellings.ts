/**
 * Spellings: the form of Unicode in which a client has named a new file or folder. The ring stores the composed form
 * (`Name`), but WebDAV lists the spelling: a program that syncs has to find the name that it has uploaded.
 *
 * A name keeps its spelling while it has a file, as on a Mac's disk. If an edit changed it, such a program would see
 * a new file and a deleted one.
 */
import { isMarker } from "../../protocol/internal_files/marker.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import { movedTo } from "../../protocol/records/move.ts";
import { folderAbove, isInternalFile, isName, spelledName, toName, withName } from "../../protocol/records/name.ts";
import { exists, type FileRecord } from "../../ring/file_record.ts";
import { forEachInTurns } from "../../runtime/turn.ts";
import { type KeyRecords, withListedKey } from "./listed_keys.ts";
import { isTooLong } from "./permission.ts";
import { recordOfName } from "./put_by.ts";
import type { FileChange, Files, NameOptions, WriteRequest } from "../backend.ts";
import { isAscii } from "../file_request.ts";

type Records = Pick<Files, "look" | "past" | "folderOf"> & KeyRecords;

/** The last part of the name of a file or a marker, as it was uploaded. */
export function spellingOf(record: { readonly name: string; readonly more?: string | undefined }): string {
  const [last, spelling] = [lastPartOf(record.name), factOf(record, "spelling")];
  // A server of an older release copies the fact to other names.
  return spelling !== undefined && toName(spelling) === last ? spelling : last;
}

/** The line of a change, with the spelling that the last part of `name` has. */
export function spelledAs<Line extends { readonly more?: string }>(line: Line, name: string): Line {
  const last = lastPartOf(name);
  const spelling = isName(last) ? undefined : last;
  if (spelling === factOf(line, "spelling")) return line;
  const more = withFacts(line.more, { spelling });
  return isTooLong({ more }) ? line : { ...line, more };
}

/** A single write, with the spelling and the key that its record gets. */
export function requestWithSpelling(backend: Records, ask: WriteRequest, options?: NameOptions): WriteRequest {
  if (ask.type !== "PUT") return ask;
  const line = withSpelling(backend, withName({ ...ask, name: ask.item }));
  const { more } = options?.setsKey ? line : withKey(backend, line);
  return more === undefined || more === ask.more ? ask : { ...ask, more };
}

/** The lines of a change, with the spellings and the keys that their records get. */
export async function withSpellings(backend: Records, lines: readonly FileChange[]): Promise<readonly FileChange[]> {
  const spelled: FileChange[] = [];
  await forEachInTurns(lines, (line) => {
    spelled.push(withKey(backend, withSpelling(backend, line)));
  });
  return spelled;
}

function withSpelling(backend: Records, line: FileChange): FileChange {
  const { name } = line;
  if (line.sha256 === undefined || (isInternalFile(name) && !isMarker(name))) return line;
  if (isAscii(lastPartOf(spelledName(line)))) return spelledAs(line, name);
  if (!backend.folderOf(name).hasRecords) return line;
  const before = fileBefore(backend, line);
  if (before !== undefined) return spelledAs(line, spellingOf(before));
  // A folder exists without a marker, too. One that only gets a permission is not new.
  const isNew = !isMarker(name) || (line.replaces === "" && factOf(line, "acl") === undefined);
  if (!isNew) return spelledAs(line, spellingOf(line));
  // S3 has composed the name already.
  const key = lastPartOf(factOf(line, "key") ?? "");
  return spelledAs(line, toName(key) === lastPartOf(name) ? key : spellingOf({ ...line, name: spelledName(line) }));
}

function withKey(backend: Records, line: FileChange): FileChange {
  // A moved file loses the key of its old name. After a move back, only some files of a folder would have one.
  if (line.sha256 === undefined || (isAscii(line.name) && factOf(line, "key") === undefined)) return line;
  if (!backend.folderOf(line.name).hasRecords) return line;
  return withListedKey(backend, line, fileBefore(backend, line));
}

/** The file that a line edits. */
function fileBefore(backend: Records, line: FileChange): FileRecord | undefined {
  const here = backend.look(line.name);
  // An editor saves by moving the old file away, or by moving a new one to its name.
  const isSave = movedTo(here) !== undefined || line.source !== undefined;
  return exists(here) || isSave ? recordOfName(backend, here) : undefined;
}

function lastPartOf(name: string): string {
  return name.slice(folderAbove(name).length);
}
