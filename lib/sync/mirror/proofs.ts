/**
 * Finds the proofs that the mirror needs before it replaces or deletes a file of the folder (`folder_writer.ts`).
 *
 * A greater stamp is no proof. The servers may have been restored from a backup, and somebody may have changed last week's
 * file there. So the ring's record has to descend from the one in the state:
 *
 * | the ring                                                        | the file of the folder                |
 * | --------------------------------------------------------------- | ------------------------------------- |
 * | has a write that replaced exactly this content, or has purged it | is replaced                           |
 * | has this content as a version                                   | is replaced                           |
 * | lacks that version, and would have kept it                      | counts as changed: this is a conflict |
 * | may have dropped that version, or shows none to this key        | is set aside for 30 days              |
 */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../ring/stamp.ts";
import { thinnedTo } from "../../storage/version_rules.ts";
import type { MirrorParts } from "./bookkeeping.ts";
import { type Entry, isOverlooked, seriesOf } from "./plan.ts";
import { askEach, findPurge, listVersions } from "./ring_versions.ts";

/** The reason why a content may leave the folder. */
export type Proof =
  /** The ring has it, as a file or as a version. */
  | "inRing"
  /** A write has replaced exactly this content, or its name was purged. */
  | "replaced"
  /** It is a conflict copy now, or it is empty. */
  | "copied";

/** An entry for the planner, with the proof for its local content. */
export interface ProvenEntry extends Entry {
  readonly proof?: Proof;
}

/** An entry whose local file differs from the ring's record. */
type Contested = Entry & { readonly local: object; readonly remote: FileRecord };

/** Adds the proofs to some entries, and corrects those whose history is not the one that the state has. */
export async function withProofs(
  entries: readonly Entry[],
  { remote, ring }: Pick<MirrorParts, "remote" | "ring">,
): Promise<readonly ProvenEntry[]> {
  const proven = new Map<Entry, ProvenEntry>();
  const open: Contested[] = [];
  for (const entry of entries.filter(isContested)) {
    const { name, local, synced, remote } = entry;
    if (synced !== undefined && remote.stamp < synced.stamp) continue;
    if (local.sha256 !== synced?.sha256) {
      if (!remote.deleted && remote.stamp !== synced?.stamp) open.push(entry);
    } else if (isOverlooked(entry)) open.push(entry);
    else if (ring.hasShown(name) || seriesOf(remote)?.after === synced.stamp) {
      proven.set(entry, { ...entry, proof: "replaced" });
    } else open.push(entry);
  }
  if (open.length > 0) {
    await remote.ask(async (client) => {
      const found = askEach(open, (entry) => checkVersions(client, entry));
      for await (const [entry, checked] of found) proven.set(entry, checked);
    });
  }
  return entries.map((entry) => proven.get(entry) ?? entry);
}

function isContested(entry: Entry): entry is Contested {
  const { local, remote } = entry;
  return local !== undefined && remote !== undefined && (remote.deleted === true || remote.sha256 !== local.sha256);
}

/** Compares an entry with the versions of its file. */
async function checkVersions(client: RingClient, entry: Contested): Promise<ProvenEntry> {
  const { local, synced, remote } = entry;
  const versions = await listVersions(client, remote.name);
  // A key that gets no versions may not write the file. So it could not send the winner of a conflict.
  if (versions === undefined) return { ...entry, local: { ...local, modified: -Infinity } };
  if (synced?.sha256 !== local.sha256) return entry;
  if (local.sha256 === emptySha256) return { ...entry, proof: "copied" };
  const later = versions.filter(({ stamp }) => stamp > synced.stamp);
  const isKept = versions.some(({ deleted, sha256 }) => !deleted && sha256 === local.sha256);
  if (isKept && !isOverlooked(entry)) return { ...entry, proof: "inRing" };
  // A new mirror does not know earlier deletions, and so seems to overlook the write that they have deleted.
  const { series: _, ...withoutSeries } = synced;
  const ended = { ...entry, synced: withoutSeries };
  const purge = await findPurge(client, remote.name);
  if (purge !== undefined && purge.stamp > synced.stamp) return { ...ended, proof: "replaced" };
  const isDeleted = later.some((one) => one.deleted && !isOverlooked({ ...entry, remote: one }));
  if (isKept) return isDeleted ? { ...ended, proof: "inRing" } : entry;
  if (later.some((one) => seriesOf(one)?.after === synced.stamp)) {
    return { ...isDeleted ? ended : entry, proof: "replaced" };
  }
  // Versions end in the order of their age, unless a file has very many.
  const hasOlder = versions.length < thinnedTo && versions.some(({ stamp }) => stamp < synced.stamp);
  const isUnknown = hasOlder ||
    (!remote.deleted && await isComplete(client, { name: remote.name, since: synced.stamp }));
  return isUnknown ? { ...entry, synced: undefined } : isDeleted ? ended : entry;
}

/** Whether the ring has dropped no version of a file since a stamp. It tells that only to a client with the secret. */
async function isComplete(
  client: RingClient,
  { name, since }: { readonly name: string; readonly since: Stamp },
): Promise<boolean> {
  try {
    const { steps } = await client.plan({ prefix: name, at: stampMillis(since), partial: true });
    return steps.every(({ lost }) => !lost);
  } catch (error) {
    if (error instanceof RingError && error.kind !== "unavailable") return false;
    throw error;
  }
}
