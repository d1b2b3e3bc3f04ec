/**
 * A key may undo its own deploy, so that CI can roll back.
 *
 * The owner's undo also brings back what only the owner can grant: links, and the permissions of files and folders. The
 * undo of a key does not. It stores the older versions like the lines of a backup, which every key may send. The key
 * may read those versions, so the server does not ask it to upload them.
 */
import { lineOfRecord } from "../../protocol/change_list.ts";
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { factOf, type Facts, withFacts } from "../../protocol/records/facts.ts";
import { isHeadersFile } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Files } from "../backend.ts";
import { ResourceError } from "../problem.ts";
import type { KeyRights } from "../key_rights.ts";

/** Throws a {@linkcode ResourceError} unless a key may undo this write. */
export function assertMayUndo(key: KeyRights, write: FileRecord): void {
  if (mayUndo(key, write)) return;
  throw new ResourceError(403, key.refuse("undo this: it can undo only its own deploys, in its folders").detail);
}

function mayUndo(key: KeyRights, write: FileRecord): boolean {
  const origin = originOf(write);
  return !key.isLink && origin.by === key.name && commandKindOf(origin).type === "deploy" && key.mayWrite(write.name) &&
    // A removed key may have had the same name.
    write.stamp >= key.pastFrom(write.name);
}

/**
 * The line to store for a line of a key's undo; `undefined` if that does not revert a write of the key's own deploy.
 */
export function lineOfKeyUndo(
  line: ListedFile,
  { key, files }: { readonly key: KeyRights; readonly files: Pick<Files, "past"> },
): ListedFile | undefined {
  const { name, replaces } = line;
  const { stamp, undoes, name: earlier } = factOf(line, "restores") ?? {};
  if (undoes === undefined || earlier !== undefined || replaces === undefined) return undefined;
  const records = files.past.versions(name);
  const index = records.findLastIndex((record) => originOf(record).command === undoes);
  const [write, before] = [records[index], records[index + 1]];
  const version = before?.deleted ? undefined : before;
  if (write === undefined || !mayUndo(key, write)) return undefined;
  if (version?.stamp !== stamp || version?.sha256 !== line.sha256) return undefined;
  // A password that the deploy has added may go again. The key could also remove it with "! Basic-Auth".
  return lineForKey({ item: name, replaces, to: version }, isHeadersFile(name) ? { undoes } : {});
}

/** The line with which a key stores a version again, or deletes a file. */
export function lineForKey(
  { item: name, replaces, to }: {
    readonly item: string;
    readonly replaces: string;
    readonly to: FileRecord | undefined;
  },
  restores: Facts["restores"] = {},
): ListedFile {
  const stored = to && lineOfRecord(to);
  const acl = to && factOf(to, "acl") === "private" ? "private" : undefined;
  return { ...stored, name, replaces, more: withFacts(stored?.more, { restores, acl }) };
}
