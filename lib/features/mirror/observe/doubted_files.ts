/**
 * Sets the fields `doubt` and `past` of entries, from the evidence (`evidence.ts`) and the ring's versions. It changes
 * nothing else: the planner has the one rule.
 */
import { createHash } from "node:crypto";
import type { RingClient } from "../../../client/client.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { stampMillis } from "../../../ring/stamp.ts";
import { Turns } from "../../../runtime/turn.ts";
import { contentOf } from "../../../sync/receive_chunks.ts";
import type { Bookkeeping, Content, Contents, MirrorParts } from "../note/bookkeeping.ts";
import { type FileFacts, firstMerge } from "../note/state.ts";
import type { Doubt, Entry } from "../plan.ts";
import { beforeStart } from "../wait/waiting.ts";
import { askEach, findNewest, findPurge, hasDroppedRecords, listVersions } from "./ring_versions.ts";

interface Sources {
  readonly contents: Contents;
  readonly books: Pick<Bookkeeping, "of">;
  readonly parts: MirrorParts;
}

/** Adds the doubts to the entries for the planner, and the past of the doubted contents. */
export async function withDoubts(entries: readonly Entry[], sources: Sources): Promise<readonly Entry[]> {
  const { parts } = sources;
  const marked: Entry[] = [];
  const turns = new Turns();
  for (const entry of entries) {
    if (turns.isOver) await turns.share();
    const doubt = await findDoubt(entry, sources);
    marked.push(doubt === undefined ? entry : { ...entry, doubt });
  }
  const differing = marked.filter(({ doubt, local, remote }) => doubt && local && local.sha256 !== remote?.sha256);
  if (differing.length === 0) return marked;
  const found = await parts.remote.ask(async (client) => {
    // A first upload would take twice as long with these requests for each new file.
    const asksAll = await hasDroppedRecords(client, parts.ring.nameInRing(""));
    const asked = differing.filter(({ remote }) => asksAll || remote !== undefined);
    return new Map(await Array.fromAsync(askEach(asked, (entry) => withPast(entry, { client, parts }))));
  });
  return marked.map((entry) => found.get(entry) ?? entry);
}

/** Looks for the content of a file among its versions, and for a later purge or deletion of its name. */
export async function withPast(
  entry: Entry,
  { client, parts }: { client: RingClient; parts: MirrorParts },
): Promise<Entry> {
  const { sha256, modified = 0 } = entry.local ?? {};
  const { ring, state, clock } = parts;
  const name = ring.nameInRing(entry.name);
  // `ring gc` may have dropped the tombstone.
  const remote = entry.remote ?? await findNewest(client, name);
  if (remote === undefined) return entry;
  const isSavedSince = Number(state.fact("doubted")) < modified && modified <= clock.date();
  const mayLose = remote.deleted
    ? state.fact("restored") !== firstMerge.filling && !isSavedSince
    : entry.remote !== undefined;
  const contents = mayLose ? (await listVersions(client, name))?.filter(({ deleted }) => !deleted) : undefined;
  if (contents?.some((version) => version.sha256 === sha256)) return { ...entry, remote, past: "had" };
  const isOlderThan = (record: FileRecord | undefined) => record !== undefined && modified <= stampMillis(record.stamp);
  if (isOlderThan(await findPurge(client, name))) return { ...entry, past: "purged" };
  // The contents of a deleted file are dropped after 30 days. Without a state, nothing tells whether this was one of
  // them.
  const isUnknown = entry.doubt === "noState" && remote.deleted && contents?.length === 0;
  return isUnknown && isOlderThan(remote) ? { ...entry, past: "deleted" } : entry;
}

async function findDoubt(entry: Entry, { contents, books, parts }: Sources): Promise<Doubt | undefined> {
  const content = contents.get(entry.name);
  const { folder, state } = parts;
  // A short file may have been renamed since its doubt was raised, and a missing one may have arrived in part.
  const { doubt: raised } = books.of(entry.name);
  // The first upload of a file ends this doubt, also if the file is saved or deleted meanwhile.
  if (raised === "noState") return entry.synced === undefined ? raised : undefined;
  if (content === undefined) return raised;
  const { sha256, facts: before } = state.findFile(entry.name) ?? {};
  if (before !== undefined && content.facts.size < before.size) {
    // A power failure comes before a start, so only the first scan can find its damage.
    const isScanned = folder.changed.get(entry.name) === beforeStart;
    if (isScanned && isDamaged(content.facts, { before, wasInterrupted: state.wasInterrupted })) return "cut";
    if (raised !== undefined && await mayBeCut(entry, { content, parts })) return "cut";
  }
  return raised === "copy" && content.sha256 !== sha256 ? raised : undefined;
}

/**
 * Whether a shorter file may be cut off: it is the start of the ring's file, or the ring's file has changed and cannot
 * tell.
 */
async function mayBeCut(
  { synced, remote }: Entry,
  { content, parts }: { content: Content; parts: MirrorParts },
): Promise<boolean> {
  if (remote === undefined || remote.sha256 !== synced?.sha256) {
    return true;
  }
  return await parts.remote.ask(async (client) => {
    const source = { remote: parts.remote, client };
    const hash = createHash("sha256");
    let leftBytes = content.facts.size;
    for await (const chunk of contentOf(await client.get(remote.name), source)) {
      hash.update(chunk.subarray(0, leftBytes));
      leftBytes = Math.max(0, leftBytes - chunk.length);
    }
    return hash.digest("hex") === content.sha256;
  });
}

/**
 * Whether a power failure has shortened a file, rather than a program that saved it. `before` are its facts in the
 * state. A program can shorten a file and keep its date, too, but then the change time is a later one.
 */
export function isDamaged(
  { size, modified, changed }: FileFacts,
  { before, wasInterrupted }: { readonly before: FileFacts; readonly wasInterrupted: boolean },
): boolean {
  if (size >= before.size) return false;
  // Dates in whole seconds can be the same for two saves.
  const hasOldDate = modified === before.modified && (wasInterrupted || modified % 1000 !== 0);
  return size === 0 ? wasInterrupted || hasOldDate : hasOldDate && changed <= before.changed;
}
