/**
 * Keeps a deleted or purged file from returning as a conflict copy.
 *
 * A mirror does not know deletions from before its first start, or from before `ring gc`. If it creates a file with such
 * a name, the mirror that wrote the deleted file sees a conflict (`isOverlooked` in `plan.ts`). So that mirror first
 * searches the versions of the file for a deletion.
 */
import type { RingClient } from "../../client/client.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { MirrorParts } from "./bookkeeping.ts";
import { type Entry, isOverlooked } from "./plan.ts";
import { findPurge, findVersion } from "./ring_versions.ts";

/** The entries for the planner. A write that was deleted or purged loses its series, and so is no change any more. */
export async function withoutDeletedWrites(
  entries: readonly Entry[],
  { remote, ring }: Pick<MirrorParts, "remote" | "ring">,
): Promise<readonly Entry[]> {
  const suspects = entries.filter(isOverlooked);
  if (suspects.length === 0) return entries;
  const act = async (client: RingClient, entry: Entry) =>
    await wasDeleted(client, { ...entry, name: ring.nameInRing(entry.name) }) ? [entry] : [];
  const deleted = new Set((await Array.fromAsync(remote.each(suspects, { act }))).flat());
  return entries.map((entry) => {
    if (!deleted.has(entry) || entry.synced === undefined) return entry;
    const { series: _, ...synced } = entry.synced;
    return { ...entry, synced };
  });
}

/** Whether the write was purged, or deleted by somebody who has not overlooked it. The name is that in the ring. */
async function wasDeleted(client: RingClient, entry: Entry): Promise<boolean> {
  const isLater = (record: FileRecord | undefined) =>
    record?.deleted === true && record.stamp > (entry.synced?.stamp ?? "");
  const isDeletion = (remote: FileRecord) => isLater(remote) && !isOverlooked({ ...entry, remote });
  return await findVersion(client, entry.name, isDeletion) !== undefined ||
    isLater(await findPurge(client, entry.name));
}
