/**
 * Files that only their owner may read, such as a key with the mode 600.
 *
 * 1. An upload records that in the fact `ownerOnly`, the **mark**. No command compares it, so it causes no write.
 * 2. The server passes the mark on to later contents and to copies (`lib/files/access/owner_marks.ts`).
 * 3. A marked file is closed to other users when a download creates it. An existing file keeps its mode.
 * 4. The mark is ignored if the file is published, and in a folder with the setgid bit: those are meant to be shared.
 */
import { dirname } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { factOf } from "../../protocol/records/facts.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { system } from "../../runtime/system/system.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { findPublic } from "../public_places.ts";

/** The bit of a folder that passes its group on to new files. */
export const setgidBit = 0o2000;

/** The modes of a new file before the umask is applied: without the mark, and with it. */
export const usualMode = 0o666;
export const ownerOnlyMode = 0o600;

/** Whether neither the group nor other users may read a file; `undefined` if the system has no modes. */
export function isOwnerOnly({ mode }: Pick<Deno.FileInfo, "mode">): boolean | undefined {
  return system.hasModes && mode !== null ? (mode & 0o044) === 0 : undefined;
}

/** The names of the records that have the mark, and are not published. Asks the ring only if one has the mark. */
export async function findOwnerOnly(
  remote: Pick<Remote, "ask">,
  records: readonly Pick<FileRecord, "name" | "more">[],
): Promise<ReadonlySet<string>> {
  const marked = records.filter((record) => factOf(record, "ownerOnly") && factOf(record, "acl") !== "public-read");
  const names = marked.flatMap((record) => factOf(record, "acl") === "private" ? [] : record.name);
  const published = names.length === 0 ? [] : await remote.ask((client) => findPublic(client, names));
  return new Set(marked.map(({ name }) => name)).difference(new Set(published));
}

/** Whether the mark applies to a new file in this folder. */
export function mayCloseIn(folder: string): boolean {
  return ((Deno.statSync(folder).mode ?? 0) & setgidBit) === 0;
}

/** The mode for the part of a download to `path`. So nobody reads the part who may not read the complete file. */
export function partModeFor(path: string, { isOwnerOnly }: { readonly isOwnerOnly: boolean }): number {
  const existing = ifFound(() => Deno.statSync(path));
  if (existing !== undefined) return ((existing.mode ?? usualMode) & usualMode) | ownerOnlyMode;
  return isOwnerOnly && mayCloseIn(dirname(path)) ? ownerOnlyMode : usualMode;
}
