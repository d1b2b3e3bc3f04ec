/**
 * Finds out whether a newer record of the ring descends from the one in the state.
 *
 * A greater stamp does not show that. The servers may have been restored from a backup, and somebody may have changed
 * last week's file there. If the ring lacks the version of the state, and would have kept it, the file of the folder
 * counts as changed: this is a conflict. So it does if the record was written on the other side of a partition, which its
 * lineage shows (`lib/protocol/records/lineage.ts`).
 *
 * This decides only between a conflict and a plain change. It never allows a file to be destroyed: see `proofs.ts`.
 */
import type { RingClient } from "../../../client/client.ts";
import { RingError } from "../../../client/ring_error.ts";
import { bringsBack, commandKindOf } from "../../../protocol/records/command_kind.ts";
import { findFork, follows, stampBefore } from "../../../protocol/records/lineage.ts";
import { originOf } from "../../../protocol/records/origin.ts";
import { emptySha256, type FileRecord } from "../../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../../ring/stamp.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { thinnedTo } from "../../../storage/versions/version_rules.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { type Entry, isOverlooked, seriesOf } from "../plan.ts";
import { findFormerVersions, listFormerNames } from "./former_names.ts";
import { askEach, findPurge, listVersions } from "./ring_versions.ts";

/** An entry whose local file differs from the ring's record. */
type Contested = Entry & { readonly local: object; readonly remote: FileRecord };

/** Adds to the entries what the versions tell, where the three trees do not suffice. */
export async function withAncestry(entries: readonly Entry[], parts: MirrorParts): Promise<readonly Entry[]> {
  const { remote, ring } = parts;
  const corrected = new Map<Entry, Entry>();
  const open: Contested[] = [];
  await forEachInTurns(entries.filter(isContested), (entry) => {
    const { name, local, synced, remote } = entry;
    if (synced !== undefined && remote.stamp < synced.stamp) return;
    // The versions are on the server that is off, too. The name is planned again when that is back.
    if (ring.missing.has(name)) return;
    if (local.sha256 !== synced?.sha256) {
      if (!remote.deleted && remote.stamp !== synced?.stamp) open.push(entry);
    } else {
      const isKnown = ring.hasShown(name) || seriesOf(remote)?.after === synced.stamp;
      const mayBeForked = stampBefore(remote) !== undefined && !follows(remote, synced.stamp);
      if (!isKnown || mayBeForked || isOverlooked(entry)) open.push(entry);
    }
  });
  // A key that may only read cannot send a `chmod`. The mode then changes only here.
  const chmods = parts.hasKey ? entries.filter((entry) => entry.local?.chmod && !isContested(entry)) : [];
  if (open.length + chmods.length > 0) {
    await remote.ask(async (client) => {
      for await (
        const [entry, versions] of askEach(chmods, ({ name }) => listVersions(client, ring.nameInRing(name)))
      ) {
        if (versions === undefined) corrected.set(entry, { ...entry, isReadOnly: true });
      }
      const found = askEach(open, (entry) => checkVersions(client, entry));
      for await (const [entry, checked] of found) corrected.set(entry, checked);
      const unrelated = open.filter((entry) => corrected.get(entry)?.descent === "unrelated")
        .map((entry) => ({ entry, name: entry.name, sha256: entry.local.sha256 }));
      for (const [{ entry }] of await findFormerVersions(unrelated, { client, parts })) corrected.delete(entry);
      const purges = askEach(listFormerNames(unrelated, parts), ({ item }) => findPurge(client, item));
      for await (const [{ file: { entry } }, purge] of purges) if (isPurged(entry, purge)) corrected.delete(entry);
    });
  }
  return entries.map((entry) => corrected.get(entry) ?? entry);
}

function isContested(entry: Entry): entry is Contested {
  const { local, remote } = entry;
  return local !== undefined && remote !== undefined && (remote.deleted === true || remote.sha256 !== local.sha256);
}

/** Compares an entry with the versions of its file. */
async function checkVersions(client: RingClient, entry: Contested): Promise<Entry> {
  const { local, synced, remote } = entry;
  const versions = await listVersions(client, remote.name);
  // A key that gets no versions may not write the file. So it could not send the winner of a conflict.
  if (versions === undefined) return { ...entry, isReadOnly: true };
  if (synced?.sha256 !== local.sha256 || local.sha256 === emptySha256) return entry;
  const later = versions.filter(({ stamp }) => stamp > synced.stamp);
  const isKept = versions.some(({ deleted, sha256 }) => !deleted && sha256 === local.sha256);
  const isForked = isLostEdit(entry, versions);
  if (isKept && !isForked && !isOverlooked(entry)) return entry;
  // A new mirror does not know earlier deletions, and so seems to overlook the write that they have deleted.
  const ended: Entry = { ...entry, descent: "deleted" };
  if (isPurged(entry, await findPurge(client, remote.name))) return ended;
  const isDeleted = later.some((one) =>
    one.deleted && !isOverlooked({ ...entry, remote: one }) &&
    findFork(one, { stamp: synced.stamp, versions }) === undefined
  );
  if (isForked && !isDeleted) return { ...entry, descent: "forked" };
  if (isKept || later.some((one) => seriesOf(one)?.after === synced.stamp)) return isDeleted ? ended : entry;
  // Versions end in the order of their age, unless a file has very many.
  const hasOlder = versions.length < thinnedTo && versions.some(({ stamp }) => stamp < synced.stamp);
  const isUnknown = (hasOlder && !await hasSkipped(client, { stamp: synced.stamp, next: later.at(-1) ?? remote })) ||
    (!remote.deleted && await isComplete(client, { name: remote.name, since: synced.stamp }));
  return isUnknown ? { ...entry, descent: "unrelated" } : isDeleted ? ended : entry;
}

/**
 * Whether the ring's record has not seen the file of the folder, and this mirror has to keep it. Another mirror keeps
 * its own edits, and a deploy, an undo or a restore has made none.
 */
function isLostEdit({ synced, remote }: Contested, versions: readonly FileRecord[]): boolean {
  const fork = synced && findFork(remote, { stamp: synced.stamp, versions });
  if (synced === undefined || fork === undefined) return false;
  const [base, own] = [fork, synced.stamp].map((stamp) => versions.find((version) => version.stamp === stamp));
  if (base?.sha256 === synced.sha256) return false;
  if (synced.series !== undefined) return true;
  const origin = own && originOf(own);
  return origin !== undefined && !["mirror", "deploy"].includes(commandKindOf(origin).type) && !bringsBack(origin);
}

/** Whether a purge has removed the version of the state, so that its absence is no sign of a conflict. */
function isPurged({ synced }: Entry, purge: FileRecord | undefined): boolean {
  return purge !== undefined && synced !== undefined && purge.stamp > synced.stamp;
}

/** Whether the server may lack the version of `stamp` before `next`: a full one skips versions, and keeps older ones. */
async function hasSkipped(
  client: RingClient,
  { stamp, next }: { readonly stamp: Stamp; readonly next: FileRecord },
): Promise<boolean> {
  try {
    // Age is not the reason: the older version has ended at the same time, and is kept.
    if (await client.keptFrom() >= stampMillis(next.stamp)) return true;
    const { steps } = await client.plan({ prefix: next.name, at: stampMillis(stamp), partial: true });
    return steps.some(({ lost }) => lost);
  } catch (error) {
    if (error instanceof RingError && !client.closed) return false;
    throw error;
  }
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
