/** Keeps the rename of a folder from sending the files that were ignored or withheld under its old name. */
import { foldersOf } from "../../../protocol/records/name.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { FolderIdentities } from "../folders/folder_identity.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { Entry } from "../plan.ts";
import { withPast } from "./doubted_files.ts";
import { askEach } from "./ring_versions.ts";

/** Gives the new files in renamed folders the `past` of their former names. */
export async function withFormerNames(entries: readonly Entry[], parts: MirrorParts): Promise<readonly Entry[]> {
  const { state, selection, remote } = parts;
  const added = entries.filter(({ local, synced, remote }) => local && !synced?.sha256 && (!remote || remote.deleted));
  // A person who renames the ignored folder itself takes it out of its rule.
  const renamings = new FolderIdentities(parts).findRenamings(added.map(({ name }) => name))
    .filter(({ from }) => selection.reasonForFolder(from) !== "ignored");
  if (renamings.length === 0) return entries;
  const byNewName = Map.groupBy(renamings, ({ to }) => to);
  const corrected = new Map<Entry, Entry>();
  const unknown: { entry: Entry; name: string }[] = [];
  const doubtedAt = Number(state.fact("doubted"));
  await forEachInTurns(added, (entry) => {
    const mayBeWithheld = (entry.local?.modified ?? 0) <= doubtedAt;
    const above = foldersOf(entry.name).flatMap((folder) => byNewName.get(folder) ?? []);
    for (const name of new Set(above.map(({ from, to }) => from + entry.name.slice(to.length)))) {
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
