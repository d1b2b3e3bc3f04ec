/**
 * The default protection: for a week, no write evicts the last deleted file of a name, the newest older version of a
 * file, or an original. `--keep-at-least` replaces it with a stricter one (`protection.ts`).
 *
 * These copies are exempt, as losing them harms nobody, or the owner has accepted it:
 *
 * 1. The older version of a name, for the write that replaces that name again. An original stays.
 * 2. The history of a site: what a deploy, an undo or a restore has replaced in a published folder.
 * 3. Copies that a larger server protects (`lib/server/repair/larger_server.ts`).
 * 4. Copies in the folders whose evictions the owner had dismissed before this protection existed.
 */
import { isClosing, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { privateRingName, publicationOf } from "../../protocol/internal_files/privacy.ts";
import { bringsBack, commandKindOf } from "../../protocol/records/command_kind.ts";
import { foldersAbove, toName } from "../../protocol/records/name.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { folderOf } from "./dropped_files.ts";

/** How long a last copy is protected after its end, in milliseconds. */
export const lastCopyMs = 7 * 86_400_000;

/** How long an original has stood, in milliseconds. */
export const originalMsMin = 30 * 86_400_000;

/** The facts that a server knows beside its store. It changes them while it runs. */
export class LastCopies {
  /** A larger server protects the copies that have ended up to this time, in milliseconds since 1970. */
  keptElsewhereUntil = 0;
  /** Whether that server is live, so that it also protects the copies that end now. */
  hasLargerServer = false;
  /** The folders of the fourth exemption, as `folderOf` names them. */
  rotatingFolders: readonly string[] = [];
}

/** The parts of a store that decide about the exemptions. */
interface Records {
  readonly lastCopies: LastCopies | undefined;
  look(name: string): FileRecord | undefined;
  recordsOf(name: string): readonly FileRecord[];
}

/** Whether the content of a name is exempt after the record `next` has ended it, by the second or the fourth rule. */
export function isExempt(name: string, { next, kept }: { next: Pick<FileRecord, "more">; kept: Records }): boolean {
  if (kept.lastCopies?.rotatingFolders.includes(folderOf(name))) return true;
  const origin = originOf(next);
  return (commandKindOf(origin).type === "deploy" || bringsBack(origin)) && isPublishedIn(kept, name);
}

/** Whether a name is in a published folder, by the records of a store. */
export function isPublishedIn(kept: Pick<Records, "look">, name: string): boolean {
  const has = (name: string) => kept.look(name)?.deleted !== true && kept.look(name) !== undefined;
  const folders = foldersAbove(toName(name));
  return (!has(privateRingName) || folders.some((folder) => has(publicationOf(folder)))) &&
    !folders.some((folder) => isClosing(kept.look(markerNameOf(folder))));
}

/** The size of the older version that the next write of a name may evict, by the first rule; 0 if there is none. */
export function supersededBytes(kept: Records, name: string): number {
  const [current, ...versions] = kept.recordsOf(name);
  if (current === undefined || current.deleted) return 0;
  const index = versions.findIndex(({ size, sha256, deleted }) => !deleted && size > 0 && sha256 !== current.sha256);
  const [version, next = current] = [versions[index], versions[index - 1]];
  if (version === undefined || next.deleted) return 0;
  return stampMillis(next.stamp) - stampMillis(version.stamp) >= originalMsMin ? 0 : version.size;
}
