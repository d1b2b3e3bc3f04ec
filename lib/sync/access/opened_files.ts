/**
 * The files that `ring public` opens with a folder. A private folder can have all of a person's files, so the command
 * looks for those that a deploy would leave out as secrets.
 */
import type { RingClient } from "../../client/client.ts";
import { collectFiles } from "../../client/files_limit.ts";
import { RingError } from "../../client/ring_error.ts";
import { confidentialIn } from "../../protocol/records/confidential.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { quoteText } from "../../protocol/records/name.ts";
import { findSecretPlace } from "../../protocol/records/secret_places.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { textBytesMax } from "../folder/read_file.ts";
import { currentVersion, pipelined } from "../receive.ts";
import { bytesOf } from "../ring_files.ts";

/** The effect of opening a private folder. */
export interface Opening {
  readonly folder: string;
  /** The files that nothing but the privacy of the folder protects, as far as their records tell. */
  readonly files: readonly string[];
  /** The files and folders with secrets. */
  readonly secrets: readonly string[];
}

/**
 * Plans to open a folder that is private now. Its name has a slash at its end, or is empty for all files. Downloads the
 * small files, to search them for keys. In a bucket, only their names count.
 *
 * @throws {RingError} `unavailable` if no live server has one of the files.
 */
export async function planOpening(client: RingClient, folder: string, { isOpened }: {
  /** Whether the change would let more people read a file in the folder. */
  readonly isOpened: (file: FileRecord) => boolean;
}): Promise<Opening> {
  const lost = new Set<string>();
  const records = (await collectFiles(client.list(folder, { lost }))).filter(isOpened);
  // Nobody could search it for secrets, and visitors might get the content that it has replaced.
  const lacking = records.find(({ sha256 }) => lost.has(sha256));
  if (lacking !== undefined) {
    const text = `Nothing was made public, as no live server has ${quoteText(lacking.name)}. See: ring status`;
    throw new RingError("unavailable", text);
  }
  const secrets = new Set<string>();
  const others: FileRecord[] = [];
  for (const record of records) {
    const place = findSecretPlace(record.name, folder);
    if (place === undefined) others.push(record);
    else secrets.add(place);
  }
  const small = others.filter((record) => record.size <= textBytesMax && !factOf(record, "mounted"));
  for (const { file, download } of pipelined(client, small, currentVersion)) {
    const bytes = await bytesOf((await download).body);
    if (confidentialIn(bytes, file.name) !== undefined) secrets.add(file.name);
  }
  const files = others.map(({ name }) => name).filter((name) => !secrets.has(name));
  return { folder, files, secrets: [...secrets] };
}
