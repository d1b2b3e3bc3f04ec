/** Makes the tiles of photos that have just arrived, while the server is idle. So the first visitor does not wait. */
import type { Files } from "../../../files/backend.ts";
import { findRecord } from "../../../files/find_file.ts";
import type { Thumbnails } from "./thumbnails.ts";
import { isInternalFile } from "../../../protocol/records/name.ts";
import type { Job } from "../../../server/jobs.ts";

/** The files that count as photos of a camera. The thumbnails of a web site need no tiles. */
const photoType = /^image\/(?:jpeg|hei[cf])/;
const photoBytesMin = 490_000;

/** The most photos that wait. Further ones get their tiles when somebody looks. */
const waitingMax = 10_000;

/** How long a server has to be without a write or an answer to a browser, in milliseconds. */
const idleMs = 3000;

export class NewPhotos implements Job {
  readonly purpose = "make the thumbnails of new photos";
  readonly #backend: Files;
  readonly #findThumbnails: () => Thumbnails | undefined;
  readonly #names = new Set<string>();
  #requests = 0;
  #busyAt = -Infinity;

  /** `findThumbnails` returns `undefined` if the server has no web front. */
  constructor(backend: Files, findThumbnails: () => Thumbnails | undefined) {
    this.#backend = backend;
    this.#findThumbnails = findThumbnails;
    backend.server.activity.storeListeners.add((file) => this.#note(file));
  }

  #note({ name, size, contentType }: { name: string; size: number; contentType: string }): void {
    if (size >= photoBytesMin && photoType.test(contentType) && this.#names.size < waitingMax) this.#names.add(name);
    if (this.#names.size > 0 && !isInternalFile(name)) this.#busyAt = performance.now();
  }

  isDue(): boolean {
    if (this.#names.size === 0) return false;
    const { requests } = this.#backend.server.activity.traffic;
    // One request between two looks is a health check, or an open page.
    if (requests > this.#requests + 1) this.#busyAt = performance.now();
    this.#requests = requests;
    return performance.now() > this.#busyAt + idleMs && !this.#backend.server.isStopping;
  }

  async run(signal: AbortSignal): Promise<void> {
    for (const name of this.#names) {
      if (signal.aborted || !this.isDue()) return;
      this.#names.delete(name);
      const found = await findRecord(this.#backend, name);
      if (found.outcome === "found") await this.#findThumbnails()?.of(found.record, "tile");
    }
  }
}
