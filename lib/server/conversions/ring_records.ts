/**
 * The job that converts replicated records, once for each data folder.
 *
 * 1. It waits until the server is current, and converts the records in its store. The changes are conditional, so they
 *    never undo what a client has written meanwhile. They reach the other servers like any other write.
 * 2. It leaves the empty file `converted` in the data folder, and later starts skip the work. If a record is left, or a
 *    server is down that may have further ones, the next start looks again instead.
 *
 * Old records that arrive later come from a data folder without that file, such as that of a server that was off, or
 * one from a backup. The server that opens it converts them.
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

/** How many records are read, and marked, at once. */
const pageRecords = 1000;

interface RecordConversionsOptions {
  readonly backend: Files & { readonly server: { readonly isReady: boolean } };
  readonly objects: Pick<ObjectIndex, "note">;
  readonly driver: Pick<Driver, "read">;
  /** The data folder; `undefined` for a server in memory. */
  readonly folder: string | undefined;
}

/** Converts the records of one server. */
export class RecordConversions implements Job {
  readonly purpose = "convert the records of an older release";
  readonly retryMs = 60_000;
  readonly #options: RecordConversionsOptions;
  readonly #notePath: string | undefined;
  #isDone: boolean;

  constructor(options: RecordConversionsOptions) {
    this.#options = options;
    const path = this.#notePath = options.folder && `${options.folder}/converted`;
    this.#isDone = path !== undefined && ifFound(() => Deno.statSync(path)) !== undefined;
  }

  isDue(): boolean {
    return !this.#isDone && this.#options.backend.server.isReady;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { backend, objects, driver } = this.#options;
    const read: ReadPages = (prefix) => pagesIn(driver, { prefix, limit: pageRecords, signal });
    const hasAllServers = backend.status().members.every(({ status }) => status !== "dead" && status !== "suspect");
    const results = [
      await markGuestFiles(backend, read),
      await indexFolders(objects, read),
      await moveLegacyObjects(backend, read),
    ];
    this.#isDone = true;
    const path = this.#notePath;
    if (path === undefined || signal.aborted || !hasAllServers || results.includes(false)) return;
    ifSpace("note the conversion", () => Deno.writeTextFileSync(path, "", { mode: 0o600 }));
  }
}
