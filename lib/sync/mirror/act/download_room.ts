/** Lets only those downloads begin that fit on the disk. The others would fill it at each try. */
import { piecedBytesMin } from "../../../protocol/pieces.ts";
import { ifFound } from "../../../storage/disk/data_directory.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import type { FolderStep } from "../plan.ts";
import { batchBytesMax, groupSteps } from "./transfers.ts";

/** A file takes a multiple of so many bytes on most disks. */
const blockBytes = 4096;

/** The steps that may go on. They hold their room until this is disposed of. */
export interface Admitted extends Disposable {
  readonly steps: readonly FolderStep[];
}

/** The room for the downloads of one mirror. */
export class DownloadRoom {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  /** The running batches, by the promises of their ends. */
  readonly #running = new Map<Promise<void>, { readonly bytes: number; readonly isLarge: boolean }>();

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
  }

  /** Postpones the downloads that do not fit. A log waits together with its database. */
  async admit(planned: readonly FolderStep[]): Promise<Admitted> {
    const { aside } = this.#parts.writer;
    const groups = groupSteps(planned, (step) => this.#bytesOf(step));
    const wanted = groups.reduce((sum, { bytes }) => sum + bytes, 0);
    const isLarge = groups.some(({ bytes }) => bytes > batchBytesMax);
    // Two batches may each fit, but not both. The free room tells only when the first has arrived. Small files never
    // wait for a film.
    const mustWait = () => {
      const others = [...this.#running.values()].filter((other) => isLarge || !other.isLarge);
      return others.length > 0 && others.reduce((sum, { bytes }) => sum + bytes, wanted) > aside.freeBytes;
    };
    while (wanted > 0 && mustWait()) await Promise.race(this.#running.keys());
    if (wanted > 0) aside.makeRoom(wanted);
    const { freeBytes } = aside;
    const refused = new Set<FolderStep>();
    let taken = 0;
    for (const { steps, bytes } of groups) {
      if (taken + bytes <= freeBytes) taken += bytes;
      else for (const step of steps) refused.add(step);
    }
    for (const step of refused) this.#books.waitForRoom(step.name, this.#bytesOf(step));
    const { promise, resolve } = Promise.withResolvers<void>();
    if (taken > 0) this.#running.set(promise, { bytes: taken, isLarge });
    const end = () => {
      this.#running.delete(promise);
      resolve();
    };
    return { steps: planned.filter((step) => !refused.has(step)), [Symbol.dispose]: end };
  }

  /** The room that a step needs. The file that it replaces stays until the new one is complete. */
  #bytesOf(step: FolderStep): number {
    const [{ writer, bodies }, { name, sha256, record }] = [this.#parts, step];
    if (step.type === "erase" || step.from !== undefined || sha256 === record.sha256 || bodies.canShare(record)) {
      return 0;
    }
    // An interrupted download has left a part, which takes its room already.
    const part = record.size >= piecedBytesMin ? ifFound(() => Deno.statSync(writer.keptPathOf(name))) : undefined;
    return Math.ceil(Math.max(0, record.size - (part?.size ?? 0)) / blockBytes) * blockBytes;
  }
}
