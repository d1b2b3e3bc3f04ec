/**
 * Moves files whose names are not composed to their `Name`. The first release (298c1a5) has stored each spelling as it
 * came. Later ones did that for a name that is too long when it is composed.
 *
 * - The file keeps its facts, and so its readers: the checks compose every name. WebDAV lists its old spelling.
 * - If another content has the name, or the name is too long, the file becomes a private one in a subfolder.
 * - Each change is conditional, and its names depend only on the records. So all servers come to the same result.
 */
import { hash } from "node:crypto";
import { spelledAs } from "../../files/access/spellings.ts";
import type { Files } from "../../files/backend.ts";
import { sendChange } from "../../files/change.ts";
import { lineOfRecord } from "../../protocol/change_list.ts";
import { factOf, type Facts, withFacts } from "../../protocol/records/facts.ts";
import { foldersAbove, isInternalFile, isLongerThan, isName, quotePath, toName } from "../../protocol/records/name.ts";
import { isHiddenFromGuests } from "../../file_kinds/secret_paths.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { type FileRecord, nameBytesMax } from "../../ring/file_record.ts";
import { logger } from "../../runtime/log.ts";

/** The most characters in the last part of a new name: disks allow 255 bytes. */
const lastPartLengthMax = 60;

const log = logger("web");

/** The record or the tombstone of exactly one spelling. */
type Look = (name: string) => FileRecord | undefined;

/** Whether a record has a name that this file converts. */
export function isOldSpelling({ name }: { readonly name: string }): boolean {
  return !isName(name) && !isInternalFile(name);
}

/**
 * Converts the old spellings among some records and tombstones.
 *
 * @throws {Error} If the ring does not accept the change now.
 */
export async function composeNames(backend: Files, page: readonly FileRecord[], look: Look): Promise<void> {
  const old = page.filter(isOldSpelling);
  await change(backend, planMoves(old.filter(({ deleted }) => !deleted), look));
  // A mirror takes both spellings for one file, and would delete it unless it is newer than the tombstone.
  const outdated = old.flatMap(({ name }) => {
    const file = look(toName(name));
    return file === undefined || file.deleted || file.stamp > (look(name)?.stamp ?? "") ? [] : file;
  });
  const lines = new Map(outdated.map((file) => [file.name, { ...lineOf(file), replaces: file.stamp }]));
  await change(backend, [...lines.values()]);
}

function planMoves(files: readonly FileRecord[], look: Look): readonly ListedFile[] {
  const puts = new Map<string, ListedFile>();
  for (const file of files) {
    const name = toName(file.name);
    const there = puts.get(name)?.sha256 ?? look(name)?.sha256;
    if (there === file.sha256) continue;
    const isKeptAside = Boolean(there) || isLongerThan(name, nameBytesMax);
    // A rule of `_headers` may protect only the old path.
    const line = isKeptAside
      ? { ...lineOf(file, { acl: "private" }), name: asideName(file) }
      : spelledAs({ ...lineOf(file), name }, file.name);
    if (isKeptAside) log.warn(`Keeping the file ${quotePath(file.name)} as the private file ${quotePath(line.name)}`);
    if (look(line.name)?.sha256 !== file.sha256) puts.set(line.name, { ...line, replaces: "" });
  }
  return [...puts.values(), ...files.map(({ name, stamp }) => ({ name, replaces: stamp, moved: true as const }))];
}

/** The line that stores a file again. It keeps its age, which decides whether it is locked (`password_notes.ts`). */
function lineOf(file: FileRecord, facts: Facts = {}): ListedFile {
  const [line, writtenAt] = [lineOfRecord(file), factOf(file, "writtenAt") ?? file.stamp];
  return { ...line, more: withFacts(line.more, { guarded: factOf(file, "guarded"), writtenAt, ...facts }) };
}

/** `a/spelling-1f0c6b2e/é.txt` for `a/é.txt`, shortened if necessary. A file that links hide stays hidden. */
function asideName({ name: spelled, stamp }: FileRecord): string {
  const name = toName(spelled);
  const last = [...name.slice(name.lastIndexOf("/") + 1)].slice(-lastPartLengthMax).join("");
  const rest = `${isHiddenFromGuests(name) ? "." : ""}spelling-${hash("sha256", spelled + stamp).slice(0, 8)}/${last}`;
  return toName((foldersAbove(name).findLast((folder) => !isLongerThan(folder + rest, nameBytesMax)) ?? "") + rest);
}

async function change(backend: Files, lines: readonly ListedFile[]): Promise<void> {
  if (lines.length === 0) return;
  const { status, error = "Somebody else has changed the files" } = await sendChange(backend, lines);
  if (status >= 300) throw new Error(error);
}
