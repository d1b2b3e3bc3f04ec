/**
 * Guesses that the files of a folder were restored from a backup, but its state was not. They would count as saves and
 * deletions, and take all machines back.
 *
 * The sign is that several files have gone back to older versions, with older dates. A person may want that, so the guess
 * destroys nothing. The state only forgets these files, the missing ones, and those that are back after their deletion.
 * So the older files lose conflicts and are kept, and the missing ones are fetched. `lost_state.ts` holds back the others.
 */
import { countText, namesText } from "../words.ts";
import type { Content, Contents, MirrorParts } from "./bookkeeping.ts";
import { doubtFolders } from "./empty_folders.ts";
import { askEach, findVersion } from "./ring_versions.ts";
import { type MirrorState, sizeAndDate } from "./state.ts";

/** From this number of older versions on, a folder seems to be a backup. */
const olderMin = 2;

/** For how many older files the versions are searched. */
const searchedMax = 100;

/** The files that have got another content with an older date. */
export function findOlder(contents: Contents, state: MirrorState): [string, Content][] {
  return [...contents].filter(([name, { sha256, facts }]) => {
    const synced = state.findFile(name);
    return synced !== undefined && synced.sha256 !== sha256 && facts.modified < synced.facts.modified;
  });
}

/** Forgets the changes of a backup. `contents` are the files that are due. Returns whether there seems to be a backup. */
export async function forgetRestored(contents: Contents, parts: MirrorParts): Promise<boolean> {
  const { remote, report, path, folder, ring, state } = parts;
  const suspects = findOlder(contents, state).slice(0, searchedMax);
  if (suspects.length < olderMin) return false;
  const versions = await remote.ask((client) =>
    Array.fromAsync(
      askEach(
        suspects,
        ([name, { sha256 }]) => findVersion(client, ring.nameInRing(name), (one) => one.sha256 === sha256),
      ),
    )
  );
  const older = new Set(versions.flatMap(([[name], version]) => version ? [name] : []));
  if (older.size < olderMin) return false;
  const names = findUndone(parts);
  // Otherwise all these files were renamed.
  if (!names.some((name) => older.has(name))) return false;
  report.note(
    `${path} seems to be restored from a backup. ${
      countText(names.length, ["file stays", "files stay"])
    } as in the ring${namesText(names)}. ` +
      "Older contents are kept as conflict copies; to take the ring back instead, use ring restore",
  );
  state.noteFact("restored", "guessed");
  doubtFolders(parts);
  for (const name of names) {
    const record = ring.find(name);
    if (record !== undefined) ring.changed.set(name, record);
    state.forget(name);
    folder.changed.set(name, -Infinity);
  }
  return true;
}

/** The files that are older, missing, or back after their deletion. Leaves out renamed ones: only the state keeps them private. */
function findUndone({ folder, selection, state, tree }: MirrorParts): readonly string[] {
  const files = [...folder.changed.keys()].filter((name) => selection.reasonForFile(name) === undefined).map((name) => {
    const [now, before] = [tree.findFacts(name), state.findFile(name)?.facts];
    const isUndone = before === undefined
      ? now !== undefined && state.find(name) !== undefined
      : now === undefined || now.modified < before.modified;
    return { name, isUndone, key: now && sizeAndDate(now), oldKey: before && sizeAndDate(before) };
  }).filter(({ key, oldKey }) => key !== oldKey);
  const renamed = new Set(files.flatMap(({ key }) => key ?? [])).intersection(
    new Set(files.map(({ oldKey }) => oldKey)),
  );
  return files.filter(({ isUndone, key = "", oldKey = "" }) => isUndone && !renamed.has(key) && !renamed.has(oldKey))
    .map(({ name }) => name);
}
