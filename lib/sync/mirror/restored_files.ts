/**
 * Notices that the files of a folder were restored from a backup, but its state was not. They would count as saves and
 * deletions, and take all machines back.
 *
 * One older file is a save: a person may want it back. {@linkcode isBackup} has the signs of a whole backup. The state
 * then forgets the files that are older, missing, or back after their deletion, and `lost_state.ts` finds their versions.
 */
import type { FileRecord } from "../../ring/file_record.ts";
import { countText, namesText } from "../words.ts";
import type { Contents, MirrorParts } from "./bookkeeping.ts";
import { doubtFolders } from "./empty_folders.ts";
import { findVersion } from "./ring_versions.ts";
import { type FileFacts, isSameFile, type SyncedFile } from "./state.ts";

/** For how many older files the versions are searched. */
const searchedMax = 100;

/** Archives and FAT round the dates of files by less than this, in milliseconds. */
const roundedMs = 2000;

/** The kinds of changes of files that the state knows. A `rewritten` file has its content and its date. */
type Change = "older" | "newer" | "rewritten" | "missing" | "undeleted";

/** How many files have each kind of change. */
export interface Signs extends Readonly<Partial<Record<Change, number>>> {
  /** The older files that are versions in the ring. */
  readonly versions: number;
  /** All files of the state. */
  readonly files: number;
}

/** Whether these changes come from a backup. */
export function isBackup(
  { versions, files, older = 0, newer = 0, rewritten = 0, missing = 0 }: Signs,
): boolean {
  // `rsync -a`, and with `--delete`.
  if (versions > 1 || (versions > 0 && missing > 0)) return true;
  // `cp -a` and `tar` write the unchanged files again. If the versions have expired, a few of those prove nothing.
  const unchanged = files - older - newer - missing;
  if (older > 0 && rewritten > 0 && (versions > 0 || rewritten > unchanged / 2)) return true;
  // The same into an emptied folder, if files were only added since.
  return missing > 0 && newer === 0 && rewritten > 1 && rewritten >= 0.9 * (files - missing);
}

/** Forgets the changes of a backup. `contents` are the files that are due. Returns whether there was a backup. */
export async function forgetRestored(contents: Contents, parts: MirrorParts): Promise<boolean> {
  const { report, path, folder, ring, state } = parts;
  const isSign = contents.entries().some(([name, content]) => {
    const synced = state.findFile(name);
    return synced !== undefined && ["older", "rewritten"].includes(changeOf(content, synced) ?? "");
  });
  if (!isSign) return false;
  const { older = [], newer = [], rewritten = [], missing = [], undeleted = [] } = findChanges(
    contents,
    parts,
  );
  const isFromBackup = isBackup({
    ...{
      older: older.length,
      newer: newer.length,
      rewritten: rewritten.length,
      missing: missing.length,
    },
    ...{ files: state.fileCount, versions: await countVersions(older, { contents, parts }) },
  });
  if (!isFromBackup) return false;
  const names = [...older, ...missing, ...undeleted];
  report.note(
    `${path} seems to be restored from a backup. ${
      countText(names.length, ["file stays", "files stay"])
    } as in the ring` +
      `${namesText(names)}; to take the ring back instead, use ring restore`,
  );
  state.noteFact("restored", "true");
  doubtFolders(parts);
  for (const name of names) {
    const record = ring.find(name);
    if (record !== undefined) ring.changed.set(name, record);
    state.forget(name);
    folder.changed.set(name, -Infinity);
  }
  return true;
}

/** The change of a file that the state knows. Its hash is absent if the file is not due yet. */
function changeOf(
  file: { readonly facts: FileFacts; readonly sha256: string | undefined } | undefined,
  { facts: before, sha256: oldSha256 }: SyncedFile,
): Change | undefined {
  if (file === undefined) return "missing";
  const { facts, sha256 = oldSha256 } = file;
  if (isSameFile(facts, before)) return undefined;
  const hasOldDate = [before.modified, Math.floor(before.modified / 1000) * 1000].includes(
    facts.modified,
  );
  if (hasOldDate && facts.size === before.size && sha256 === oldSha256) return "rewritten";
  return facts.modified < before.modified ? "older" : "newer";
}

/** The changed names by their kinds. Leaves out renamed files: only the state keeps them private. */
function findChanges(contents: Contents, parts: MirrorParts): Partial<Record<Change, string[]>> {
  const { folder, selection, state } = parts;
  const keyOf = (facts: FileFacts | undefined) => facts && `${facts.size} ${facts.modified}`;
  const files = [...folder.changed.keys()].filter((name) =>
    selection.reasonForFile(name) === undefined
  )
    .map((name) => {
      const [facts, synced] = [parts.tree.findFacts(name), state.findFile(name)];
      const isDeleted = synced === undefined && state.find(name) !== undefined;
      const change = synced === undefined
        ? isDeleted && facts ? "undeleted" as const : undefined
        : changeOf(facts && { facts, sha256: contents.get(name)?.sha256 }, synced);
      return { name, change, key: keyOf(facts), oldKey: keyOf(synced?.facts) };
    });
  const others = files.filter(({ change, key, oldKey }) =>
    change !== "undeleted" && key !== oldKey
  );
  const renamed = new Set(others.flatMap(({ key }) => key ?? []))
    .intersection(new Set(others.map(({ oldKey }) => oldKey)));
  const found: Partial<Record<Change, string[]>> = {};
  for (const { name, change, key = "", oldKey = "" } of files) {
    if (change !== undefined && !renamed.has(key) && !renamed.has(oldKey)) {
      (found[change] ??= []).push(name);
    }
  }
  return found;
}

/** Counts the files that are versions in the ring, up to two. Large files may not be hashed yet. */
async function countVersions(
  names: readonly string[],
  { contents, parts }: { contents: Contents; parts: MirrorParts },
): Promise<number> {
  if (names.length === 0) return 0;
  return await parts.remote.ask(async (client) => {
    let count = 0;
    for (const name of names.slice(0, searchedMax)) {
      const [content, facts, synced] = [
        contents.get(name),
        parts.tree.findFacts(name),
        parts.state.findFile(name),
      ];
      const isSame = ({ sha256, size, modified = 0 }: FileRecord) =>
        sha256 !== synced?.sha256 &&
        (content === undefined
          ? size === facts?.size && Math.abs(modified - facts.modified) < roundedMs
          : sha256 === content.sha256);
      if (await findVersion(client, parts.ring.nameInRing(name), isSame) && ++count === 2) break;
    }
    return count;
  });
}
