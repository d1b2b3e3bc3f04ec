/**
 * Names a `.git` when the mirror first finds it, and when it stays behind while the files around it go: its folder then
 * looks empty, and people delete those.
 */
import { basename } from "node:path";
import { effectOf } from "../../../files/versions/path_removal.ts";
import { exclusionReason } from "../../../file_kinds/excluded_names.ts";
import { foldersOf } from "../../../protocol/records/name.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { newName, type Renaming } from "../folders/folder_identity.ts";
import { findNewName } from "../folders/ring_moves.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";

/** How many reported repositories the state remembers. */
const reportedMax = 1000;

/** Filters the names that are left out: drops the repositories that were reported before, and remembers the others. */
export function withoutReported(
  names: readonly string[],
  { tree, state, notes }: Pick<MirrorParts, "tree" | "state" | "notes">,
): readonly string[] {
  const repositories = names.filter((name) => exclusionReason(basename(name)) === "versionControl");
  if (repositories.length === 0) return names;
  const identify = (name: string) => {
    const found = tree.look(name.replace(/\/$/, ""));
    // An inode survives a rename. Without its time of creation, it may be that of a deleted folder.
    return found.type === "folder" && found.inode.includes(" ") ? found.inode : name;
  };
  try {
    const ids = new Map(repositories.map((name) => [name, identify(name)]));
    const reported = new Set(state.fact("repositories").split("\n").filter(Boolean));
    state.noteFact("repositories", [...new Set([...reported, ...ids.values()])].slice(-reportedMax).join("\n"));
    return names.filter((name) => !reported.has(ids.get(name) ?? ""));
  } catch (error) {
    notes.reportFailure(repositories.join(", "), error);
    return names;
  }
}

/** The entry of a version control in a folder, unless it is mirrored. */
export function findRepository(folder: string, { tree, state }: MirrorParts): string | undefined {
  // The search for files has reported a folder that cannot be read.
  return ignoring([LocalError], () => tree.list(folder))?.find(({ name }) =>
    exclusionReason(basename(name)) === "versionControl" && !state.hasFolder(name) && !state.findFile(name)
  )?.name;
}

/**
 * Names the repositories whose folders the ring has moved or deleted with these files. Call this before the files go.
 * With `inside`, only the folders in that one count, which is about to be renamed.
 */
export async function reportRepositories(
  files: readonly { readonly name: string }[],
  { parts, inside }: { parts: MirrorParts; inside?: Renaming },
): Promise<void> {
  const { ring, state, notes } = parts;
  /** The last deletion in each folder. */
  const deletions = new Map<string, FileRecord>();
  await forEachInTurns(files, ({ name }) => {
    const record = ring.changed.get(name);
    for (const folder of record?.deleted && state.findFile(name) ? foldersOf(name) : []) {
      if (record && record.stamp > (deletions.get(folder)?.stamp ?? "")) deletions.set(folder, record);
    }
  });
  const leaves = (name: string) => ring.changed.get(name)?.deleted && !(inside && ring.hasNew(newName(name, inside)));
  await forEachInTurns(deletions, ([folder, deletion]) => {
    if (inside && !folder.startsWith(`${inside.from}/`)) return;
    const effect = effectOf(deletion, { place: ring.nameInRing(`${folder}/`) });
    const [moved, rest] = [findNewName(deletion, parts), `/${ring.localName(deletion).slice(folder.length + 1)}`];
    const to = !inside && `/${moved}`.endsWith(rest) ? moved?.slice(0, 1 - rest.length) || "./" : undefined;
    // An undo does not say whether it moves a whole folder, and leaves the files that were edited since.
    const haveLeft = (names: IteratorObject<string>) =>
      to !== undefined && effect === "endsIfLast"
        ? names.reduce((lead, name) => lead + (leaves(name) ? 1 : -1), 0) >= 0
        : names.every(leaves);
    if ((inside || effect !== "ends") && !haveLeft(state.names(folder))) return;
    const repository = findRepository(folder, parts);
    if (repository === undefined) return;
    const isRefilled = () => ring.changed.keys().some((name) => name.startsWith(`${folder}/`) && ring.hasNew(name));
    if (to === undefined && effect !== "ends" && isRefilled()) return;
    const fate = to === undefined ? "were moved or deleted in the ring" : `have moved to ${to}`;
    notes.warn(
      `${inside ? newName(repository, inside) : repository} stays behind, as it is not mirrored, while the ` +
        `files next to it ${fate}`,
    );
  });
}
