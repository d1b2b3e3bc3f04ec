/**
 * The job that converts replicated records, once for each data folder.
 *
 * 1. It waits until the server is current, and converts the records in its store. The changes are conditional, so they
 *    never undo what a client has written meanwhile. They reach the other servers like any other write.
 * 2. It composes old names only while no server is down: one that is may have deleted such a file, or made it private.
 * 3. It leaves the file `converted` in the data folder, and later starts skip the work. If a record is left, or a server
 *    is down that may have further ones, the next start looks again instead.
 *
 * Old records that arrive later come from a data folder without that file, such as that of a server that was off, or
 * one from a backup. The server that opens it converts them. A server of 2.0.0 converts no names, so
 * an old name that arrives starts the job again.
 */
import type { Files } from "../../files/backend.ts";
import { indexFolders, moveLegacyObjects, type ObjectIndex } from "../../features/features.ts";
import type { Driver } from "../driver/driver.ts";
import { pagesIn } from "../driver/record_pages.ts";
import type { Job } from "../jobs.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { ifSpace } from "../../storage/system/disk_error.ts";
import { markGuestFiles } from "./guest_files.ts";
import { type ReadPages } from "../../files/walk.ts";
import { composeNames, isOldSpelling } from "./spelled_names.ts";

/** How many records are read, and marked, at once. */
const pageRecords = 1000;

/** The text of the file `converted`. 2.0.0 has left it empty. */
const noteText = "names\n";

interface RecordConversionsOptions {
  readonly backend: Files;
  readonly objects: Pick<ObjectIndex, "note">;
  readonly driver: Pick<Driver, "read">;
  /** The data folder; `undefined` for a server in memory. */
  readonly folder: string | undefined;
}

/** Converts the records of one server. */
export class RecordConversions implements Job {
  readonly purpose = "convert the records of an older release";
  readonly retryMs = 10_000;
  readonly #options: RecordConversionsOptions;
  readonly #notePath: string | undefined;
  #isDone: boolean;
  #hasOldNames: boolean;

  constructor(options: RecordConversionsOptions) {
    this.#options = options;
    const path = this.#notePath = options.folder && `${options.folder}/converted`;
    this.#isDone = path !== undefined && ifFound(() => Deno.readTextFileSync(path)) === noteText;
    this.#hasOldNames = !this.#isDone;
    options.backend.server.activity.storeListeners.add((record) => {
      if (this.#hasOldNames || !isOldSpelling(record) || !options.backend.folderOf(record.name).hasRecords) return;
      this.#hasOldNames = true;
      if (path !== undefined) ifFound(() => Deno.removeSync(path));
    });
  }

  isDue(): boolean {
    return this.#options.backend.server.isReady && (!this.#isDone || (this.#hasOldNames && this.#hasAllServers()));
  }

  #hasAllServers(): boolean {
    return this.#options.backend.status().members.every(({ status }) => status !== "dead" && status !== "suspect");
  }

  async run(signal: AbortSignal): Promise<void> {
    const { backend, objects, driver } = this.#options;
    const read: ReadPages = (prefix) => pagesIn(driver, { prefix, limit: pageRecords, signal });
    const hasAllServers = this.#hasAllServers();
    const results = [
      await markGuestFiles(backend, read),
      await indexFolders(objects, read),
      await moveLegacyObjects(backend, read),
    ];
    // The tombstones of a conversion count as arrivals, so a second run finds what has arrived during the first.
    if (hasAllServers) await this.#composeNames(signal);
    this.#isDone = true;
    const path = this.#notePath;
    if (path === undefined || signal.aborted || !hasAllServers || this.#hasOldNames || results.includes(false)) return;
    ifSpace("note the conversion", () => Deno.writeTextFileSync(path, noteText, { mode: 0o600 }));
  }

  async #composeNames(signal: AbortSignal): Promise<void> {
    const { backend, driver } = this.#options;
    this.#hasOldNames = false;
    try {
      for await (const page of pagesIn(driver, { prefix: "", limit: pageRecords, signal, tombstones: true })) {
        await composeNames(backend, page, (name) => driver.read((store) => store.look(name)));
      }
    } catch (error) {
      this.#hasOldNames = true;
      throw error;
    }
  }
}
