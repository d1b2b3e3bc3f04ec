/**
 * The files of the next backup. This is the only place that lets a file of the last backup go, and it needs a proof:
 *
 * - The server has a record of the name that is not older: its tombstone, or a file whose content can be fetched.
 * - Or it has no record, knows that it has everything, and `ring gc` has dropped tombstones since the file was written.
 *
 * Every other file is **kept**: the server lacks it, or has an older version. The same goes for the internal files,
 * such as the markers of empty and private folders.
 */
import { join } from "node:path";
import type { RingClient } from "../../client/client.ts";
import { internalNames, placeOf } from "../../protocol/internal_files/names.ts";
import { linesOfPrivacy, privacyOf } from "../../protocol/internal_files/privacy.ts";
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { factOf, factsOf, withFacts } from "../../protocol/records/facts.ts";
import { folderAbove, isHeadersFile, isInternalFile, isWithin } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { exists } from "../../sync/folder/write_file.ts";
import { type BackedFile, stampOf } from "../../sync/folder/backup_list.ts";
import { unpublishedPaths } from "./backup_privacy.ts";
import { backedFile, listRing, missingMarkers, type RingFiles } from "./backup_records.ts";
import { folderBeside } from "../../files/access/guards.ts";
import { readBackupReaders } from "../../sync/folder/backup_readers.ts";

export interface LastBackup {
  readonly files: readonly BackedFile[];
  /** The IDs of the servers of its ring, if its list has them. */
  readonly servers: readonly string[] | undefined;
  /** The folders that may have its files. */
  readonly folders: readonly string[];
}

export interface NextFiles {
  readonly ring: RingFiles;
  /** Whether all servers are others than last time. Then nothing is kept: the stamps of two rings have no order. */
  readonly isOtherRing: boolean;
  /** The files that are as in the ring. Their paths are their names. */
  readonly current: readonly BackedFile[];
  /** The files that stay as they are in the last backup. */
  readonly kept: readonly BackedFile[];
  /** The names of those kept files that have a newer content in the ring, which no live server has. */
  readonly outdated: ReadonlySet<string>;
  /** The private files and folders. */
  readonly places: readonly string[];
}

/** Lists the ring, and chooses the files of the next backup. Writes nothing. */
export async function findNextFiles(client: RingClient, last: LastBackup): Promise<NextFiles> {
  const ring = await listRing(client, last.files);
  const { members, completeness } = ring.status;
  const ids = new Set([...members.map(({ id }) => id), ...completeness?.uncompared ?? []]);
  const isOtherRing = last.servers?.some((id) => ids.has(id)) === false;
  const kept = isOtherRing ? [] : findKept(last, ring);
  const keptStamps = new Map(kept.map((file) => [file.name, stampOf(file)]));
  const listed = ring.records.filter(({ name }) => !keptStamps.has(name))
    .map((record): BackedFile => ({ ...backedFile(record), stamp: record.stamp }));
  const all = [...listed, ...kept];
  // A publication ends when the ring is made private again, and keeps its record.
  const privacy = privacyOf(all);
  const privacyNames = new Set(linesOfPrivacy(privacy).map(({ name }) => name));
  const counts = ({ name }: BackedFile) => !name.startsWith(internalNames.privacy) || privacyNames.has(name);
  // The server knows nothing of the permissions that kept files have, or give.
  const closed = kept.length === 0 ? [] : all.filter((file) => factOf(file, "acl") === "private");
  return {
    ring,
    isOtherRing,
    current: [...listed.filter(counts), ...missingMarkers(all, ring.places)],
    kept: kept.filter(counts),
    outdated: new Set(
      ring.records.filter(({ name, stamp }) => ring.unavailable.has(name) && stamp > (keptStamps.get(name) ?? stamp))
        .map(({ name }) => name),
    ),
    places: [
      ...ring.places,
      ...closed.flatMap(({ name }) => placeOf(name) ?? []),
      ...unpublishedPaths(privacy, all.filter(({ name }) => !isInternalFile(name))),
    ],
  };
}

/** The files of the last backup that may not go. */
function findKept(
  last: LastBackup,
  { records, tombstones, lost, unavailable, status: { completeness }, isComplete }: RingFiles,
): BackedFile[] {
  const byName = new Map([...tombstones, ...records].map((record) => [record.name, record]));
  const { lacking = 0, collectedUpTo = "" } = completeness ?? {};
  const contents = lacking > 0 ? new Set(records.map(({ sha256 }) => sha256)) : undefined;
  const mayGo = (file: BackedFile, record: FileRecord | undefined) => {
    if (record === undefined) return isComplete && !file.isLost && stampOf(file) <= collectedUpTo;
    // A full server stores the tombstone of a moved file, and may have no space for the new name.
    if (record.deleted && contents?.has(file.sha256) === false && isMove(record)) return false;
    const isLacking = unavailable.has(file.name) || (lost.has(record.sha256) && record.stamp === file.stamp);
    if (isLacking && !file.isPending) return false;
    return record.stamp >= stampOf(file) || (file.stamp === undefined && isSame(file, record));
  };
  return last.files.filter((file) => !mayGo(file, byName.get(file.name)) && isThere(file, last))
    .map((file) => isComplete && !byName.has(file.name) ? { ...file, isLost: true } : file);
}

function isMove(tombstone: FileRecord): boolean {
  return commandKindOf(factsOf(tombstone)).type === "move";
}

function isSame(file: BackedFile, record: FileRecord): boolean {
  return file.sha256 === record.sha256 && file.more === backedFile(record).more;
}

/** Whether the last backup has a content for a line. A user may have deleted the file. */
function isThere({ name, path, isPending }: BackedFile, { folders }: LastBackup): boolean {
  return isInternalFile(name) ? !isPending : folders.some((folder) => exists(join(folder, path)));
}

/**
 * Returns the files that the next backup keeps. Those with a password become private if a `_headers` above them
 * changes: the command that removed their password may have deleted them, too. `folder` has the files `before`.
 */
export function protectKept(
  { kept, current }: NextFiles,
  { folder, before }: { readonly folder: string; readonly before: readonly BackedFile[] },
): readonly BackedFile[] {
  if (kept.length === 0) return kept;
  const isRules = ({ name }: BackedFile) => isHeadersFile(name);
  const next = new Map([...kept, ...current].filter(isRules).map(({ name, sha256 }) => [name, sha256]));
  const rules = before.filter(isRules);
  const changed = rules.filter(({ name, sha256 }) => next.get(name) !== sha256).map(({ name }) => folderAbove(name));
  const readersOf = readBackupReaders(folder, rules);
  return kept.map((file) => {
    const { name, more } = file;
    const mayOpen = !isInternalFile(name) && changed.some((place) =>
      isWithin(name, place) || folderBeside(name) === place
    ) &&
      readersOf(file) !== undefined;
    return mayOpen ? { ...file, more: withFacts(more, { acl: "private", aclFrom: name }) } : file;
  });
}
