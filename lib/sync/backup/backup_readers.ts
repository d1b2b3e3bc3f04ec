/**
 * The readers of the files in a backup, by the backup's own `_headers` and private folders. The ring may have other rules
 * by now, or none.
 */
import { join } from "node:path";
import { guardAmong, readersAt } from "../../files/access/site_rules.ts";
import { decodeRules } from "../../files/site/path_table.ts";
import { SiteHeaders } from "../../files/site/site_headers.ts";
import { isClosing } from "../../protocol/own_files/marker.ts";
import { placeOf } from "../../protocol/own_files/own_files.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { foldersAbove, foldersOf, headersName, isHeadersFile, isWithin } from "../../protocol/records/name.ts";
import type { Readers } from "../../ring/request.ts";
import { sha256Of } from "../../storage/body.ts";
import { exists } from "../folder/write_file.ts";
import { type BackedFile, backupListName, readBackupList } from "./backup_list.ts";

/** Finds the readers of a file by the rules of a backup; `undefined` for everybody. */
export type ReadersOf = (file: Pick<BackedFile, "name" | "more">) => Readers | undefined;

/** Reads the rules of the backup in `folder`. */
export async function readBackupReaders(folder: string, files: readonly BackedFile[]): Promise<ReadersOf> {
  const rules = new Map<string, SiteHeaders | "damaged">();
  const closed = new Set<string>();
  for (const file of files) {
    const place = placeOf(file.name);
    if (isFromGuest(file)) continue;
    if (isHeadersFile(file.name)) rules.set(file.name, await readHeaders(folder, file));
    else if (place?.endsWith("/") && isClosing(file)) closed.add(place);
  }
  return (file) => {
    const folders = factOf(file, "acl") === undefined ? foldersOf(file.name) : [];
    const guard = guardAmong(file.name, {
      headersIn: (folder) => rules.get(folder + headersName),
      closed: folders.map((folder) => `${folder}/`).findLast((folder) => closed.has(folder)),
    });
    return guard && readersAt(guard);
  };
}

/**
 * The places whose passwords an upload of `part` would leave behind, as their `_headers` is above it. Finds none if `folder`
 * is no backup.
 */
export async function findLeftPasswords(folder: string, part: string): Promise<readonly string[]> {
  const above = part === "" ? [] : foldersAbove(part.replace(/\/$/, "")).concat("").map((name) => name + headersName);
  if (!above.some((name) => isInBackup(folder, name))) return [];
  const files = await readBackupList(folder) ?? [];
  const readersOf = await readBackupReaders(folder, files.filter(({ name }) => above.includes(name)));
  const places = files.flatMap((file) => isWithin(file.path, part) ? readersOf(file)?.place ?? [] : []);
  return [...new Set(places)];
}

function isInBackup(folder: string, name: string): boolean {
  try {
    return exists(join(folder, backupListName)) && exists(join(folder, name));
  } catch (error) {
    // A folder above the uploaded one may be closed to the user.
    if (error instanceof Deno.errors.PermissionDenied) return false;
    throw error;
  }
}

async function readHeaders(folder: string, { path, sha256 }: BackedFile): Promise<SiteHeaders | "damaged"> {
  try {
    const bytes = await Deno.readFile(join(folder, path));
    return sha256Of(bytes) === sha256 ? new SiteHeaders(decodeRules(bytes)) : "damaged";
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "damaged";
    throw error;
  }
}
