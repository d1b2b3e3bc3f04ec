/** The three causes for which a server lacks private files. */
import type { FetchTask } from "../../../lib/server/peers/bodies/body_fetches.ts";
import { Fetcher } from "../../../lib/server/peers/bodies/fetcher.ts";
import { DiskSpace } from "../../../lib/storage/space/disk_space.ts";
import { replaceMethod } from "../../server/double.ts";
import { sha256Of } from "../../storage/sample.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import type { Server } from "../servers.ts";

/** The server is in the reserve of its site, its disk is full, or the bodies that it has missed do not arrive. */
export type Cause = "reserve" | "disk" | "catchUp";

/** A disk that is 92 % full: the reserve is a tenth. */
const almostFull = { freeBytes: 8_000_000, bytesInAll: 100_000_000, isReported: true };

/**
 * A disk that has given up its reserve. Another program takes the space of deleted files, but the reserve is enough for
 * all that brings no content.
 */
const full = { isFull: true, missingBytes: 4_000_000, borrow: () => true };

/** Keeps files from one server, until it is disposed of. */
export class Shortage implements Disposable {
  readonly #replaced = new DisposableStack();
  /** The hashes of the bodies that do not arrive. */
  readonly #withheld = new Set<string>();
  #stall = Promise.withResolvers<void>();

  /** `holder` is the server that has the files. */
  constructor(server: Server, { cause, holder }: { readonly cause: Cause; readonly holder: Server }) {
    if (cause === "reserve") this.#replaced.use(new SmallDisk(server.directory, almostFull));
    else if (cause === "disk") this.#fillDisk(server);
    else this.#stallFetches(server, holder);
  }

  /** Stalls the fetches of a large content, if the cause is `catchUp`. */
  withhold(text: string): void {
    this.#withheld.add(sha256Of(text));
  }

  /** Lets the fetches of a content pass. */
  allow(text: string): void {
    if (this.#withheld.delete(sha256Of(text))) this.endFetches();
  }

  /** Lets the stalled fetches fail, as they do when one of the two servers stops. */
  endFetches(): void {
    this.#stall.resolve();
    this.#stall = Promise.withResolvers();
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
    this.endFetches();
  }

  #fillDisk({ directory }: Server): void {
    for (const [name, value] of Object.entries(full)) {
      const original = Object.getOwnPropertyDescriptor(DiskSpace.prototype, name) ?? {};
      Object.defineProperty(DiskSpace.prototype, name, {
        get(this: DiskSpace) {
          return this.directory === directory ? value : original.get?.call(this) ?? original.value;
        },
      });
      this.#replaced.defer(() => Object.defineProperty(DiskSpace.prototype, name, original));
    }
  }

  #stallFetches(server: Server, holder: Server): void {
    const isWithheld = ({ record, sources }: FetchTask) =>
      !this.#replaced.disposed && this.#withheld.has(record.sha256) && !sources.includes(server.address);
    const wait = ({ signal }: FetchTask) =>
      Promise.race([this.#stall.promise, new Promise((resolve) => signal?.addEventListener("abort", resolve))]);
    this.#replaced.use(
      replaceMethod(Fetcher.prototype, "fetch", (fetch) =>
        async function (this: Fetcher, task, onMoving) {
          // A fetch from a server that is off fails at once.
          if (isWithheld(task) && holder.isRunning) await wait(task);
          return isWithheld(task) ? { ok: false } : await fetch.call(this, task, onMoving);
        }),
    );
  }
}
