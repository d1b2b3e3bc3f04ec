/**
 * The records of a ring that belong in a backup, and their lines in its list. `ring backup` and `ring restore` use
 * them.
 */
import type { RingClient } from "../../client/client.ts";
import { collectFiles } from "../../client/files_limit.ts";
import { RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import { markerLine } from "../../protocol/internal_files/marker.ts";
import { copiedFolders, internalNames, kindOf, placeOf } from "../../protocol/internal_files/names.ts";
import { foldersAbove, isInternalFile } from "../../protocol/records/name.ts";
import { factsWithoutOrigin } from "../../protocol/records/origin.ts";
import type { StatusAnswer } from "../../protocol/requests.ts";
import { emptySha256, type FileRecord, modifiedAt } from "../../ring/file_record.ts";
import { stampZero } from "../../ring/stamp.ts";
import { countText } from "../../runtime/counts.ts";
import { type DiskRules, separatePaths } from "../../sync/folder/disk_paths.ts";
import { isPartName } from "../../sync/folder/part_files.ts";
import { privateListName } from "../../sync/folder/private_list.ts";
import { countLegacyObjects } from "../../sync/ring_files.ts";
import { type BackedFile, backupListName, ownFolder } from "../../sync/folder/backup_list.ts";
import { recordsOfPrivacy } from "./backup_privacy.ts";

/** The files of the ring that belong into a backup. */
export interface RingFiles {
  readonly records: readonly FileRecord[];
  /** Those of the names that were asked for. */
  readonly tombstones: readonly FileRecord[];
  /** The private files and folders, as in a LIST. */
  readonly places: ReadonlySet<string>;
  /** The hashes of the contents that no live server has stored. */
  readonly lost: ReadonlySet<string>;
  /** The names that were asked for, and have another content now, which the server cannot send. */
  readonly unavailable: ReadonlySet<string>;
  /** The status of the server after the listing. */
  readonly status: StatusAnswer;
  /** Whether the server knew during the whole listing that it had everything. */
  readonly isComplete: boolean;
  /** A sentence for each thing that is not in the backup. */
  readonly missing: readonly string[];
}

/** Lists the files whose names begin with `prefix`, and those of the internal files that belong to them. */
export async function listRecords(
  client: RingClient,
  prefix: string,
  found: { readonly places?: Set<string>; readonly lost?: Set<string> } = {},
): Promise<readonly FileRecord[]> {
  const records = await collectFiles(client.list(prefix, found));
  for (const folder of copiedFolders) {
    for await (const record of client.list(folder + prefix, optional("lost", found.lost))) {
      records.push(record);
    }
  }
  return records;
}

/** Lists everything that belongs into a backup, and finds out which of the `known` files were deleted. */
export async function listRing(client: RingClient, known: readonly BackedFile[]): Promise<RingFiles> {
  const statusBefore = await client.status();
  const [places, lost] = [new Set<string>(), new Set<string>()];
  const records = [
    ...await listRecords(client, "", { places, lost }),
    ...await collectFiles(client.list(internalNames.privacy)),
    ...await collectFiles(client.list(internalNames.sites)),
  ];
  const names = new Set(records.map(({ name }) => name));
  const tombstones = await findTombstones(
    client,
    new Set(known.map(({ name }) => name).filter((name) => !names.has(name))),
  );
  const hashes = new Map(lost.size === 0 ? [] : known.map(({ name, sha256 }) => [name, sha256]));
  const unavailable = await findUnavailable(
    client,
    records.filter(({ name, sha256 }) => lost.has(sha256) && (hashes.get(name) ?? sha256) !== sha256),
  );
  const status = await client.status();
  const { mounts = [] } = status;
  const keys = await Array.fromAsync(client.list(internalNames.keys));
  const legacyCount = await countLegacyObjects(client, ["/"]);
  // An earlier backup has reported the keys that are older than one of its files.
  const reportedUpTo = known.reduce((last, { stamp = "" }) => stamp > last ? stamp : last, "");
  const missing = [
    ...mounts.map((folder) =>
      `${folder} is not in the backup, as its files are in a bucket: back up that bucket separately`
    ),
    ...(keys.every(({ stamp }) => stamp < reportedUpTo) ? [] : [
      "Keys and share links are not in the backup: after a restore into a new ring, create them again",
    ]),
    ...(legacyCount === 0 ? [] : [
      `${countText(legacyCount, ["object of S3 is", "objects of S3 are"])} not in the backup: ` +
      "no file can have such a key. Use an S3 client to download or rename them",
    ]),
  ];
  return {
    records: [...records, ...recordsOfPrivacy(status).filter(({ name }) => !names.has(name))],
    tombstones,
    places,
    lost,
    unavailable,
    status,
    // A server that catches up passes a LIST on to another one. Each absence raises its incarnation.
    isComplete: [statusBefore, status].every(({ completeness }) => completeness?.isComplete) &&
      incarnationIn(statusBefore) === incarnationIn(status),
    missing,
  };
}

/** A server may still have a content that it has not stored as a file. */
async function findUnavailable(client: RingClient, records: readonly FileRecord[]): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  for (const { name } of records) {
    try {
      for await (const _ of (await client.get(name, { brief: true })).body);
    } catch (error) {
      if (!(error instanceof RingError) || client.closed) throw error;
      names.add(name);
    }
  }
  return names;
}

function incarnationIn({ id, members }: StatusAnswer): number | undefined {
  return members.find((member) => member.id === id)?.incarnation;
}

async function findTombstones(client: RingClient, names: ReadonlySet<string>): Promise<readonly FileRecord[]> {
  const found: FileRecord[] = [];
  for (const prefix of new Set(names.values().map((name) => kindOf(name)?.prefix ?? ""))) {
    for await (const record of client.list(prefix, { tombstones: true })) {
      if (record.deleted && names.has(record.name)) found.push(record);
    }
  }
  return found;
}

/**
 * Creates markers for private folders that have files although their marker is deleted. That happens if a file is
 * uploaded while its folder is deleted or moved, or if the backup keeps it.
 */
export function missingMarkers(files: readonly BackedFile[], places: ReadonlySet<string>): BackedFile[] {
  const unmarked = new Set(places.values().filter((place) => place.endsWith("/")));
  for (const { name } of files) unmarked.delete(placeOf(name) ?? "");
  const markers: BackedFile[] = [];
  for (const { name, modified } of unmarked.size === 0 ? [] : files) {
    for (const folder of foldersAbove(name)) {
      if (!unmarked.delete(folder)) continue;
      const { name, more = "" } = markerLine(folder, "private");
      // With the lowest stamp, every record of the ring replaces it.
      markers.push({
        name,
        path: name,
        stamp: stampZero,
        sha256: emptySha256,
        size: 0,
        contentType: "",
        modified,
        more,
      });
    }
  }
  return markers;
}

/** The lines of the list for these files, with their paths. If two files need the same path, the first one gets it. */
export function placeFiles(files: readonly BackedFile[], disk: DiskRules): readonly BackedFile[] {
  const { own = [], site = [] } = Object.groupBy(files, ({ name }) => isInternalFile(name) ? "own" : "site");
  return [
    ...separatePaths(site, {
      disk,
      taken: [backupListName, ownFolder, privateListName, ...site.map(({ path }) => path).filter(isPartName)],
    }),
    // The ring's internal files are only text in the list.
    ...own.map((file) => ({ text: "", ...file })),
  ];
}

/** The line of a file in the list of a backup. */
export function backedFile(record: FileRecord): BackedFile {
  const { name, size, sha256, contentType } = record;
  return {
    name,
    path: name,
    size,
    sha256,
    contentType,
    modified: modifiedAt(record, Date.now()),
    ...optional("more", factsWithoutOrigin(record)),
  };
}
