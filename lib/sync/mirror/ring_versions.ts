/** Asks the ring about the past of a file. */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { nameError } from "../../protocol/records/name.ts";
import { type FileRecord, purgedFolder } from "../../ring/file_record.ts";

/** The newest version of a file that `isWanted`, or the newest of all. It may be a tombstone. */
export async function findVersion(
  client: RingClient,
  name: string,
  isWanted: (record: FileRecord) => boolean = () => true,
): Promise<FileRecord | undefined> {
  try {
    for await (const record of client.versions(name)) if (isWanted(record)) return record;
  } catch (error) {
    // A key that may only read a file does not get its versions.
    if (!(error instanceof RingError && error.kind === "forbidden")) throw error;
  }
  return undefined;
}

/** A tombstone for the last purge of a file. The mark of a purge stays when `ring gc` drops the real tombstone. */
export async function findPurge(client: RingClient, name: string): Promise<FileRecord | undefined> {
  // A file with a very long name cannot be purged.
  if (nameError(purgedFolder + name) !== undefined) return undefined;
  const mark = await findVersion(client, purgedFolder + name);
  return mark === undefined || mark.deleted ? undefined : { ...mark, name, deleted: true };
}
