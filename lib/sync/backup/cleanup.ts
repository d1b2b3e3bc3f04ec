/** Recognises a large cleanup between two backups. It may be a mistake, so the earlier backup must not go unasked. */
import { isHashedName } from "../../protocol/records/hashed_name.ts";
import { countText, numberText } from "../../runtime/counts.ts";
import { isDrasticDeletion } from "../plan.ts";
import type { BackedFile } from "./backup_list.ts";

/** Fewer files may be replaced by others without a question, such as the daily dumps of a database. */
const replacedMin = 4;

/**
 * Describes the loss if most files were deleted, also if the ring has others instead: perhaps the wrong folder was
 * deployed. Renamed files are not lost, and neither are the assets of a site's earlier build.
 */
export function describeCleanup(before: readonly BackedFile[], after: readonly BackedFile[]): string | undefined {
  const [old = [], files = []] = [before, after].map((list) => list.filter(({ text }) => text === undefined));
  const known = new Set(files.flatMap(({ name, sha256 }) => [name, sha256]));
  const lost = old.filter(({ name, sha256 }) => !known.has(name) && !known.has(sha256) && !isHashedName(name));
  const isDrastic = (deleted: number) =>
    isDrasticDeletion({ deleted, ringFiles: old.length, localFiles: files.length });
  const hasShrunk = isDrastic(old.length - files.length);
  if (!hasShrunk && !(lost.length >= replacedMin && isDrastic(lost.length))) return undefined;
  const loss = hasShrunk ? `only ${numberText(files.length)}` : `lacks ${numberText(lost.length)} of them`;
  return `it has ${countText(old.length, "file")}, and the ring ${loss}`;
}
