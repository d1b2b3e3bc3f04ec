/**
 * Ends the share links of a folder that another one has replaced on this machine, as in `rm -r trip; mkdir trip`. The
 * ring would see only edits, deletions and new files, and the old guests would read the new folder.
 *
 * 1. A folder is replaced if it has another identity (`folder_identity.ts`) while the state has its files or its marker.
 *    A disk without identities has no replaced folders, and neither has a mirror that was copied as a whole.
 * 2. If the old folder has a new name, it moves first, and its links follow it.
 * 3. The links that are left end before the ring gets a file of the new folder, or else when its changes are dealt with.
 * 4. A folder with exactly the files of the old one is a copy of it, and keeps the links.
 *
 * The files are synced as usual. So their versions, marks and passwords stay, and a published folder stays public.
 */
import { foldersOf, foldersOfAll } from "../../../protocol/records/name.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { Entry, RingStep } from "../plan.ts";
import { FolderIdentities, isExact, newName, type Renaming } from "./folder_identity.ts";

/** A folder whose links may still open the one that has replaced it. */
interface Replacement {
  /** The identity of the folder that the ring has. */
  readonly original: string;
  /** Whether the new folder is known to be no copy. */
  readonly differs?: true;
}

/** The replaced folders of one mirror. */
export class ReplacedFolders {
  readonly #parts: Pick<MirrorParts, "state" | "selection">;
  readonly #folders: Map<string, Replacement>;
  #isSaved = true;

  constructor(parts: Pick<MirrorParts, "state" | "selection">) {
    this.#parts = parts;
    this.#folders = new Map(JSON.parse(parts.state.fact("replaced") || "[]"));
  }

  get all(): ReadonlyMap<string, Replacement> {
    return this.#folders;
  }

  /** Notes the identity of a folder in the state. Returns whether another folder has had its name. */
  noteIdentity(folder: string, inode: string): boolean {
    const { state } = this.#parts;
    const [last] = state.inodesOf(folder);
    if (last === inode) return false;
    const known = this.#folders.get(folder);
    if (known?.original === inode) this.#set(folder, undefined);
    else if (known === undefined && last !== undefined && isExact(last) && isExact(inode) && this.#isInRing(folder)) {
      this.#set(folder, { original: last });
    }
    state.noteInode(folder, inode);
    return last !== undefined;
  }

  #isInRing(folder: string): boolean {
    const { state, selection } = this.#parts;
    return state.names(folder).some((name) => selection.reasonForFile(name) === undefined) ||
      state.folders(folder).some((name) => state.findFolder(name)?.stamp);
  }

  /** The replaced folders above a name, the outermost first. */
  above(name: string): readonly string[] {
    return this.#folders.size === 0 ? [] : foldersOf(name).filter((folder) => this.#folders.has(folder));
  }

  /** Notes which folders are no copies, as they have one of these changes. */
  noteChanges(entries: readonly Entry[]): void {
    for (const { name, local, synced, remote, doubt } of this.#folders.size === 0 ? [] : entries) {
      const isKnown = [synced, remote].some((other) => (other?.sha256 || undefined) === local?.sha256);
      if (isKnown || (local === undefined && doubt !== undefined)) continue;
      for (const folder of this.above(name)) {
        const known = this.#folders.get(folder);
        if (known && !known.differs) this.#set(folder, { ...known, differs: true });
      }
    }
  }

  /** Follows a folder that the ring has renamed, with its links. */
  rename(renaming: Renaming): void {
    for (const [folder, known] of [...this.#folders]) {
      if (!`${folder}/`.startsWith(`${renaming.from}/`)) continue;
      this.#set(folder, undefined);
      this.#set(newName(folder, renaming), known);
    }
  }

  /** Forgets these folders and those in them. Without an argument, forgets all. */
  forget(folders?: ReadonlySet<string>): void {
    for (const folder of this.#folders.keys()) {
      if (foldersOf(`${folder}/`).some((outer) => folders?.has(outer) ?? true)) this.#set(folder, undefined);
    }
  }

  /** Writes the list. Call this before the state saves the new identities. */
  save(): void {
    if (this.#isSaved) return;
    this.#parts.state.noteFact("replaced", this.#folders.size === 0 ? "" : JSON.stringify([...this.#folders]));
    this.#isSaved = true;
  }

  #set(folder: string, replacement: Replacement | undefined): void {
    if (replacement === undefined) this.#folders.delete(folder);
    else this.#folders.set(folder, replacement);
    this.#isSaved = false;
  }
}

/** Ends the links that would open another folder than their own after one change with these steps. */
export async function endLinksBefore(steps: readonly RingStep[], parts: MirrorParts): Promise<void> {
  const { folder, folder: { replaced } } = parts;
  const puts = steps.filter((step) => step.type === "put").filter(({ name, from }) => from !== name);
  // The event of a new folder may be late or lost.
  folder.identify(foldersOfAll(puts.map(({ name }) => name)));
  const identities = new FolderIdentities(parts);
  const renamings = await identities.findRenamingsOf(puts);
  const ended = new Set<string>();
  for (const put of puts) {
    const { name: to, from = "" } = put;
    const renaming = renamings.get(put);
    // `trip/` may have become `trip/2026/`.
    const [entered] = replaced.above(to).filter((one) => renaming === undefined || !from.startsWith(`${one}/`));
    if (entered !== undefined) ended.add(entered);
    // The links of all folders in a renamed one follow their files.
    for (const left of renaming ? foldersOf(from).filter((one) => one.length >= renaming.from.length) : []) {
      const original = replaced.all.get(left)?.original;
      if (identities.entersOther({ from, to }, { folder: left, original })) ended.add(left);
    }
  }
  await endLinks(ended, parts);
}

/** Decides about the replaced folders whose changes are dealt with. */
export async function settleReplaced(parts: MirrorParts): Promise<void> {
  const { folder, folder: { replaced }, state } = parts;
  if (replaced.all.size === 0 || folder.mayFindMore) return;
  const busy = foldersOfAll(folder.changed.keys());
  const settled = replaced.all.keys().filter((name) => !busy.has(name) && replaced.above(name).length === 0);
  const { copies = [], others = [] } = Object.groupBy(
    settled,
    (name) => state.hasFolder(name) && !replaced.all.get(name)?.differs ? "copies" : "others",
  );
  if (copies.length > 0) replaced.forget(new Set(copies));
  await endLinks(new Set(others), parts);
  replaced.save();
}

async function endLinks(folders: ReadonlySet<string>, parts: MirrorParts): Promise<void> {
  const { remote, ring, path, notes, folder: { replaced } } = parts;
  if (folders.size === 0) return;
  const command = remote.another(`mirror ${path}`, { type: "mirror" });
  using _ = command.keepConnection();
  for (const name of folders) {
    if (await command.ask((client) => client.endLinks(ring.nameInRing(name)))) continue;
    notes.warn(
      "The server's release of ring cannot end the share links of a folder that you have replaced. " +
        "Upgrade it, and revoke such links: `ring key list` shows all",
    );
    break;
  }
  replaced.forget(folders);
  replaced.save();
}
