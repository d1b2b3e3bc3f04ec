/**
 * Decides which contents of the staging area a client may use in a change.
 *
 * A hash proves nothing. So a client with a key gets a large content only if the key has uploaded it, or if a file that the
 * client changes has it already. Small contents are open to all keys that write: a pack does not record who has sent it.
 */
import { currentRequester } from "../../load/client_changes.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { besideFolder, type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import type { Driver } from "../driver.ts";
import type { RefusalToWrite } from "../port/client_access.ts";

/** How many uploads of keys are remembered. The record of a staged content names only one of its uploaders. */
export const uploadsMax = 100_000;

/** Dependencies of {@linkcode StagedFiles}. */
export interface StagedFilesOptions {
  readonly driver: Driver;
  /** How records name a client. */
  readonly machineOf: (client: string) => string;
}

/** The staging area of one server, as the client of the current request may use it. */
export class StagedFiles {
  readonly #options: StagedFilesOptions;
  /** The name of a key and a hash, the oldest first. */
  readonly #uploads = new Set<string>();

  constructor(options: StagedFilesOptions) {
    this.#options = options;
  }

  /** Notes that the key of the current request has sent a content. */
  noteUpload({ sha256, size }: Pick<FileRecord, "sha256" | "size">): void {
    if (size <= inlineBytesMax) return;
    const upload = `${this.#client} ${sha256}`;
    this.#uploads.delete(upload);
    this.#uploads.add(upload);
    const [oldest] = this.#uploads;
    if (oldest !== undefined && this.#uploads.size > uploadsMax) this.#uploads.delete(oldest);
  }

  /** Returns a function that finds a staged content by its hash, for a client that changes these files. */
  finderFor(
    files: readonly { readonly name: string }[],
    refusalToWrite: RefusalToWrite | undefined,
  ): (sha256: string) => FileRecord | undefined {
    const { driver } = this.#options;
    const client = this.#client;
    const mayWrite = (name: string) => refusalToWrite?.(name) === undefined;
    const contentOf = ({ name }: { name: string }) =>
      mayWrite(name) ? driver.look(name)?.sha256 : undefined;
    let current: ReadonlySet<string | undefined> | undefined;
    return (sha256) => {
      const name = besideFolder + sha256;
      const [record] = driver.read((store) => store.versions({ name, limit: 1 }));
      if (record === undefined || record.size <= inlineBytesMax || mayWrite("")) return record;
      const isOwn = factOf(record, "by") === client || this.#uploads.has(`${client} ${sha256}`) ||
        (current ??= new Set(files.map(contentOf))).has(sha256);
      return isOwn ? record : undefined;
    };
  }

  get #client(): string {
    return this.#options.machineOf(currentRequester()?.by ?? "");
  }
}
