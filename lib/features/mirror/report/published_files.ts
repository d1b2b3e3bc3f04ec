/** Finds out which changes of a mirror publish or share files, and tells the user. */
import { ReaderMap } from "../../../client/reader_map.ts";
import { ruleBytesMax } from "../../../files/site/path_table.ts";
import { isPublished } from "../../../protocol/internal_files/privacy.ts";
import { folderAbove, foldersOf, isHeadersFile, namesText, parentOf } from "../../../protocol/records/name.ts";
import { emptySha256 } from "../../../ring/file_record.ts";
import { askReaders, reportOpened } from "../../../sync/access/readers_report.ts";
import { ignoredLinesIn, isRuleFile, readFile } from "../../../sync/folder/site_rule_files.ts";
import { judge, reportGains } from "../../../sync/send/judge.ts";
import type { Step } from "../../../sync/send/step.ts";
import { FolderIdentities, newName, type Renaming } from "../folders/folder_identity.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { Put, RingStep } from "../plan.ts";

/**
 * Whether the new name of a folder may open it to more visitors, or to another link or key. `isSent` says whether the
 * ring has renamed the folder already.
 */
export async function mayGainReaders(renaming: Renaming, parts: MirrorParts, { isSent = true } = {}): Promise<boolean> {
  // A folder around the new name may be about to arrive, with the links and passwords of its own old name.
  const around = isSent ? [] : new FolderIdentities(parts).findRenamings([renaming.to]);
  const oldNames = around.filter(({ from }) => parts.state.hasFolder(from)).map(({ from, to }) =>
    newName(renaming.to, { from: to, to: from })
  );
  for (const to of [renaming.to, ...oldNames]) {
    if (await hasMoreReaders({ ...renaming, to }, { parts, isSent })) return true;
  }
  return false;
}

async function hasMoreReaders(
  renaming: Renaming,
  { parts, isSent }: { parts: MirrorParts; isSent: boolean },
): Promise<boolean> {
  const { remote, ring, place } = parts;
  const inRing = (folder: string) => ring.nameInRing(`${folder}/`);
  const [from, to, readers] = [inRing(renaming.from), inRing(renaming.to), new ReaderMap()];
  for (const folder of [from, to]) await remote.ask((client) => client.list(folder, { readers }).next());
  const findGains = async (folder: string) => {
    const probe = moveOf({ from: `${from}probe`, to: `${folder}probe` });
    return (await judge(remote, [probe], { onlyGains: true })).gains ?? [];
  };
  // The links to the folder itself have followed it, so only those around it count. Keys never follow.
  if ((await findGains(to)).some(({ name, isLink }) => !isSent || (name !== undefined && !isLink))) return true;
  if (isSent && (await findGains(folderAbove(to.slice(0, -1)))).length > 0) return true;
  // Assumes the worst if the server cannot tell.
  const [before, after] = [readers.places.get(from) ?? "nobody", readers.places.get(to) ?? "everybody"];
  if (place.isPrivate || before === after) return false;
  // In a ring that is public as a whole, the rename of a private folder will close its new name.
  if (before === "nobody") return isSent || (await remote.status()).isPrivate === true;
  return after === "everybody";
}

/** Whether the server confirms that these moves of an unsent rename give no file another reader. */
export async function keepsReaders(
  renaming: Renaming,
  { moves, parts }: { moves: readonly { readonly name: string; readonly from: string }[]; parts: MirrorParts },
): Promise<boolean> {
  const { remote, ring } = parts;
  if (await mayGainReaders(renaming, parts, { isSent: false })) return false;
  const steps = moves.map(({ name, from }) =>
    moveOf({ from: ring.nameInRing(from), to: ring.nameInRing(name) }, ring.find(from))
  );
  const { refusal, gains, opened, otherPasswords } = await judge(remote, steps);
  return (refusal ?? gains ?? opened ?? otherPasswords) === undefined;
}

/** Whether a step puts a content whose origin is not known under a new name. */
export function isAddition(step: RingStep): step is Put {
  return step.type === "put" && step.replaces === "" && (step.from ?? step.oldName) === undefined;
}

/**
 * Names the readers that moves and copies give to files: a file manager does not show which folders are public or
 * shared. Call this before the steps are carried out. Returns the note about public files, which a retry does
 * not repeat.
 */
export async function tellNewReaders(steps: readonly RingStep[], parts: MirrorParts): Promise<string | undefined> {
  const { remote, ring, place, notes } = parts;
  const edited = findEditedMoves(steps, parts);
  // A list names each file once, but a file may have several copies. Its folder decides about its readers.
  const moves = steps.filter((step) => step.type === "put").flatMap(
    ({ name, oldName = edited.get(name) ?? name, from = oldName }, index) => {
      if (parentOf(from) === parentOf(name)) return [];
      const source = `${folderAbove(ring.nameInRing(from))}source-${index}`;
      const rules = isHeadersFile(name) ? ring.find(from) : undefined;
      return moveOf({ from: source, to: ring.nameInRing(name) }, rules?.deleted ? undefined : rules);
    },
  );
  if (moves.length === 0) return undefined;
  const status = await remote.status();
  // Only a mirror of the whole ring can move a file into a public folder.
  const mayPublish = status.site !== undefined && !place.isPrivate && place.prefix === "" &&
    moves.some(({ name }) => isPublished(status, name));
  const { opened, ...verdict } = await judge(remote, moves, { onlyGains: !mayPublish });
  reportGains(notes, verdict);
  if (!mayPublish || opened === undefined) return undefined;
  const { names, count } = opened;
  const text = `Everybody can read what was moved or copied into a public folder${namesText(names, count)}`;
  if (!notes.isRecent(text)) notes.noteEvent({ type: "exposure", name: names[0] ?? "", count });
  notes.warn(text);
  return text;
}

/** The old names of the files that have moved with their folder, and are uploaded as they were edited, too. */
function findEditedMoves(steps: readonly RingStep[], parts: MirrorParts): ReadonlyMap<string, string> {
  const names = steps.filter(isAddition).map(({ name }) => name).filter((name) => !parts.ring.find(name));
  const renamings = Map.groupBy(new FolderIdentities(parts).findRenamings(names), ({ to }) => to);
  return new Map(names.flatMap((name) =>
    foldersOf(name).flatMap((folder) => renamings.get(folder) ?? [])
      .map(({ from, to }) => [name, newName(name, { from: to, to: from })] as const)
      .filter(([, oldName]) => parts.ring.find(oldName))
  ));
}

/** A move for a verdict. The gains of links and keys need only the names. */
function moveOf({ from, to }: Renaming, { sha256, size } = { sha256: emptySha256, size: 0 }): Step {
  return {
    type: "copy",
    name: to,
    content: { sha256, size },
    old: { type: "delete", name: from, isMoved: true },
  };
}

/**
 * Names the new files that a mirror of the whole ring has published, as a local folder has the name of a public one.
 */
export async function tellAdded(done: readonly RingStep[], { remote, place, report }: MirrorParts): Promise<void> {
  const added = done.filter(isAddition).map(({ name }) => name).filter((name) => name.includes("/"));
  if (place.prefix !== "" || added.length === 0) return;
  const status = await remote.status();
  if (status.site === undefined) return;
  const { files } = await askReaders(remote, added.filter((name) => isPublished(status, name)));
  reportOpened(report, { opened: added.filter((name) => files.get(name) === "everybody") });
}

/** Names the lines that the servers ignore in the `_headers` and `_redirects` that a public mirror has uploaded. */
export function tellIgnoredLines(done: readonly RingStep[], { place, tree, report }: MirrorParts): void {
  for (const { name } of place.isPrivate ? [] : done.filter((step) => step.type === "put" && isRuleFile(step))) {
    const size = tree.findFacts(name)?.size ?? 0;
    const bytes = size > ruleBytesMax ? undefined : readFile(tree.pathOf(name));
    for (const line of ignoredLinesIn({ path: name, name, size }, bytes)) report.warn(line);
  }
}
