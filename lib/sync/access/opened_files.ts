/**
 * The files that `ring public` opens with a folder. A private folder can have all of a person's files. Those that a
 * deploy would leave out as secrets stay private, by the same change that opens the others.
 */
import type { RingClient } from "../../client/client.ts";
import { collectFiles } from "../../client/files_limit.ts";
import { RingError } from "../../client/ring_error.ts";
import { markerLine } from "../../protocol/internal_files/marker.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { quoteText } from "../../protocol/records/name.ts";
import { findSecretPlace } from "../../protocol/records/secret_places.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { confidentialIn } from "../folder/excluded_files.ts";
import { textBytesMax } from "../folder/read_file.ts";
import { LocalError } from "../local_error.ts";
import { currentVersion, pipelined } from "../receive.ts";
import type { Report } from "../report.ts";
import { bytesOf } from "../ring_files.ts";
import { factsChangeOf, type Step, stepOfLine } from "../send/step.ts";

/** The effect of opening a private folder. */
export interface Opening {
  readonly folder: string;
  /** The files that nothing but the privacy of the folder protects, as far as their records tell. */
  readonly files: readonly string[];
  /** The files and folders with secrets. */
  readonly secrets: readonly string[];
  /** The steps that make the secrets private by themselves. */
  readonly steps: readonly Step[];
}

/**
 * Plans to open a folder that is private now. Its name has a slash at its end, or is empty for all files. Downloads the
 * small files, to search them for keys. In a bucket, only their names count. A secret among the `named` places is
 * opened.
 *
 * @throws {LocalError} If a secret cannot stay private.
 * @throws {RingError} `unavailable` if no live server has one of the files.
 */
export async function planOpening(client: RingClient, folder: string, { named, isOpened }: {
  readonly named: readonly string[];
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
  const secrets = new Map<string, Step>();
  const close = (record: FileRecord, place: string) => {
    if (named.includes(place) || named.includes(record.name)) return;
    secrets.set(place, place.endsWith("/") ? stepOfLine(markerLine(place, "private")) : closing(client, record));
  };
  const others: FileRecord[] = [];
  for (const record of records) {
    const place = findSecretPlace(record.name, folder);
    if (place === undefined) others.push(record);
    else close(record, place);
  }
  const small = others.filter((record) => record.size <= textBytesMax && !factOf(record, "mounted"));
  for (const { file, download } of pipelined(client, small, currentVersion)) {
    const bytes = await bytesOf((await download).body);
    if (confidentialIn(bytes, file.name) !== undefined) close(file, file.name);
  }
  const files = others.map(({ name }) => name).filter((name) => !secrets.has(name));
  return { folder, files, secrets: [...secrets.keys()], steps: [...secrets.values()] };
}

/** The step that makes a file private by itself. */
function closing(client: RingClient, record: FileRecord): Step {
  const isMounted = factOf(record, "mounted");
  if (isMounted || client.secret?.user !== undefined) {
    throw new LocalError(
      `Nothing was made public, as ${quoteText(record.name)} may be a secret, and cannot stay private ` +
        `${isMounted ? "in a bucket" : "with a key"}: move it to another folder first`,
    );
  }
  return factsChangeOf(record, { acl: "private" });
}

/** Lists the secrets that were made private when their folder was opened. */
export function reportSecrets(context: Pick<Report, "warn">, { secrets }: Opening): void {
  if (secrets.length === 0) return;
  context.warn("These stay private, as they may be secrets; `ring public NAME` makes one public:");
  for (const name of secrets) context.warn(`  ${name}`);
}
