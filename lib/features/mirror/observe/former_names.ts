/** Looks at the names that files had before their folders were renamed. */
import type { RingClient } from "../../../client/client.ts";
import { foldersOf } from "../../../protocol/records/name.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { FolderIdentities, type Renaming } from "../folders/folder_identity.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { Entry } from "../plan.ts";
import { withPast } from "./doubted_files.ts";
import { askEach, findVersion } from "./ring_versions.ts";

/** Gives new files the `past` of their former names, so that a rename sends nothing that was ignored or withheld. */
export async function withFormerNames(entries: readonly Entry[], parts: MirrorParts): Promise<readonly Entry[]> {
  const { state, selection, remote } = parts;
  const added = entries.filter(({ local, synced, remote }) => local && !synced?.sha256 && (!remote || remote.deleted));
  // A person who renames the ignored folder itself takes it out of its rule.
  const renamings = new FolderIdentities(parts).findRenamings(added.map(({ name }) => name))
    .filter(({ from }) => selection.reasonForFolder(from) !== "ignored");
  if (renamings.length === 0) return entries;
  const formerNamesOf = indexFormerNames(renamings);
  const corrected = new Map<Entry, Entry>();
  const unknown: { entry: Entry; name: string }[] = [];
  const doubtedAt = Number(state.fact("doubted"));
  await forEachInTurns(added, (entry) => {
    const mayBeWithheld = (entry.local?.modified ?? 0) <= doubtedAt;
    for (const name of formerNamesOf(entry.name)) {
      if (selection.reasonForFile(name) === "ignored") corrected.set(entry, { ...entry, past: "ignored" });
      else if (mayBeWithheld && state.find(name) === undefined) unknown.push({ entry, name });
    }
  });
  await remote.ask(async (client) => {
    const found = askEach(
      unknown,
      ({ entry: { local }, name }) => withPast({ name, local, doubt: "noState" }, { client, parts }),
    );
    for await (const [{ entry }, { past }] of found) {
      if (past !== undefined) corrected.set(entry, { ...entry, past: past === "had" ? "deleted" : past });
    }
  });
  return entries.map((entry) => corrected.get(entry) ?? entry);
}

/**
 * For each of these files, the former name in the ring that has the version of the state. A file that was edited before
 * its folder was renamed has that version only there.
 */
export async function findFormerVersions<File extends { readonly name: string; readonly sha256: string }>(
  files: readonly File[],
  { client, parts }: { client: RingClient; parts: MirrorParts },
): Promise<ReadonlyMap<File, string>> {
  const found = await Array.fromAsync(askEach(listFormerNames(files, parts), ({ file: { name, sha256 }, item }) => {
    const stamp = parts.state.findFile(name)?.stamp;
    return findVersion(client, item, (one) => one.stamp === stamp && one.sha256 === sha256 && !one.deleted);
  }));
  return new Map(found.flatMap(([{ file }, version]) => version ? [[file, version.name]] : []));
}

/** Pairs each of these files with each of its former names in the ring. */
export function listFormerNames<File extends { readonly name: string }>(
  files: readonly File[],
  parts: MirrorParts,
): readonly { file: File; item: string }[] {
  const formerNamesOf = indexFormerNames(new FolderIdentities(parts).findRenamings(files.map(({ name }) => name)));
  return files.flatMap((file) =>
    [...formerNamesOf(file.name)].map((old) => ({ file, item: parts.ring.nameInRing(old) }))
  );
}

function indexFormerNames(renamings: readonly Renaming[]): (name: string) => ReadonlySet<string> {
  const byNewName = Map.groupBy(renamings, ({ to }) => to);
  const above = (name: string) => foldersOf(name).flatMap((folder) => byNewName.get(folder) ?? []);
  return (name) => new Set(above(name).map(({ from, to }) => from + name.slice(to.length)));
}
