/**
 * The versions of an object as S3 shows them: a stack, from which clients take the newest ones by deleting their IDs.
 *
 * A ring cannot delete a single version. It writes the version below again, or a tombstone, with the fact `uncovers`.
 * S3 then shows that version in place of the new record, and leaves out those in between. They stay in the ring, so
 * `ring undo` brings them back.
 */
import type { ClientFile } from "../../files/client_file.ts";
import { factsToRestore } from "../../files/versions/past_steps.ts";
import { factOf, withFacts } from "../../protocol/records/facts.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampZero } from "../../ring/stamp.ts";

/** The versions that S3 shows of these records. Both lists have the newest one first. */
export function stackOf<Record extends ClientFile>(records: readonly Record[]): readonly Record[] {
  const stamps = new Set(records.map(({ stamp }) => stamp));
  const stack: Record[] = [];
  let newest: string | undefined;
  for (const record of records) {
    if (newest !== undefined && record.stamp > newest) continue;
    newest = factOf(record, "uncovers");
    // The record stands for itself if the version that it has uncovered is no longer kept.
    if (newest === undefined || (!stamps.has(newest) && !record.deleted)) stack.push(record);
  }
  return stack;
}

/** The result of deleting versions by their IDs. */
export interface Uncovering {
  /** The write that makes the newest remaining version the current one; absent if that is so already. */
  readonly line?: ListedFile;
  /** The IDs that stay, as a newer version stays, too. */
  readonly covered: ReadonlySet<string>;
}

/**
 * Plans to delete versions of a file. `records` are all that the ring has, the newest first. Unknown IDs are ignored.
 */
export function planUncovering(records: readonly FileRecord[], ids: ReadonlySet<string>): Uncovering {
  const stack = stackOf(records);
  const count = stack.findIndex(({ stamp }) => !ids.has(stamp));
  const rest = count === -1 ? [] : stack.slice(count);
  const covered = new Set(rest.map(({ stamp }) => stamp)).intersection(ids);
  const [[current], [top]] = [records, rest];
  if (current === undefined || rest.length === stack.length) return { covered };
  const { name } = current;
  const replaces = current.deleted ? "" : current.stamp;
  const uncovers = top?.stamp ?? stampZero;
  if (top === undefined || top.deleted) {
    const line = { name, replaces, more: withFacts(undefined, { uncovers }) };
    return current.deleted ? { covered } : { line, covered };
  }
  const { sha256, size, contentType, modified, stamp } = top;
  const more = withFacts(factsToRestore(top, { stamp }), { uncovers });
  const line = { name, replaces, sha256, size, contentType, more };
  return { line: modified === undefined ? line : { ...line, modified }, covered };
}
