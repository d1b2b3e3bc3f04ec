/** Lets only those downloads begin that fit on the disk. The others would fill it at each try. */
import { chunkedBytesMin } from "../../../protocol/chunks.ts";
import { ifFound } from "../../../storage/system/data_directory.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import type { FolderStep } from "../plan.ts";
import { batchBytesMax, type Group, groupSteps } from "./transfers.ts";

/** A file takes a multiple of so many bytes on most disks. */
const blockBytes = 4096;

/** The error of a file that does not fit. `stuck_files.ts` tells the user about all of them at once. */
export class NoSpaceError extends Error {
  constructor(readonly file: string, readonly neededBytes: number) {
    super(`Cannot get ${file}: no space left on this computer's disk`);
  }
}

/** The groups that do not fit. The others hold their space until this is disposed of. */
interface Reservation extends Disposable {
  readonly refused: readonly Group<FolderStep>[];
}

/** The space for the downloads of one mirror. */
export class DownloadSpace {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  /** The running batches, by the promises of their ends. */
  readonly #running = new Map<Promise<void>, { readonly bytes: number; readonly isLarge: boolean }>();

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
  }

  /** Postpones the downloads that do not fit. A log waits together with its database. */
  async admit(planned: readonly FolderStep[]): Promise<Disposable & { readonly steps: readonly FolderStep[] }> {
    const space = await this.#reserve(groupSteps(planned, (step) => this.#bytesOf(step)));
    const refused = new Set(space.refused.flatMap(({ steps }) => steps));
    for (const step of refused) this.#books.postpone(step.name, new NoSpaceError(step.name, this.#bytesOf(step)));
    return { ...space, steps: planned.filter((step) => !refused.has(step)) };
  }

  /** Holds the space for the download of a conflict copy, or throws a {@linkcode NoSpaceError}. */
  async admitCopy(name: string, bytes: number): Promise<Disposable> {
    const space = await this.#reserve([{ steps: [], bytes }]);
    if (space.refused.length > 0) throw new NoSpaceError(name, bytes);
    return space;
  }

  async #reserve(groups: readonly Group<FolderStep>[]): Promise<Reservation> {
    const { aside } = this.#parts.writer;
    const wanted = groups.reduce((sum, { bytes }) => sum + bytes, 0);
    const isLarge = groups.some(({ bytes }) => bytes > batchBytesMax);
    // Two batches may each fit, but not both. The free space tells only when the first has arrived. Small files never
    // wait for a video.
    const mustWait = () => {
      const others = [...this.#running.values()].filter((other) => isLarge || !other.isLarge);
      return others.length > 0 && others.reduce((sum, { bytes }) => sum + bytes, wanted) > aside.freeBytes;
    };
    while (wanted > 0 && mustWait()) await Promise.race(this.#running.keys());
    if (wanted > 0) aside.makeSpace(wanted);
    const freeBytes = Math.max(0, aside.freeBytes);
    const refused: Group<FolderStep>[] = [];
    let taken = 0;
    for (const { steps, bytes } of groups) {
      if (taken + bytes <= freeBytes) taken += bytes;
      else refused.push({ steps, bytes });
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    if (taken > 0) this.#running.set(promise, { bytes: taken, isLarge });
    const end = () => {
      this.#running.delete(promise);
      resolve();
    };
    return { refused, [Symbol.dispose]: end };
  }

  /** The space that a step needs. The file that it replaces stays until the new one is complete. */
  #bytesOf(step: FolderStep): number {
    const [{ writer, bodies, tree }, { name, sha256, record }] = [this.#parts, step];
    if (step.type === "erase" || sha256 === record.sha256) return 0;
    const copyBytes = step.keep ? tree.findFacts(name)?.size ?? 0 : 0;
    if (step.from !== undefined || bodies.canShare(record)) return copyBytes;
    // An interrupted download has left a part, which takes its space already.
    const part = record.size >= chunkedBytesMin ? ifFound(() => Deno.statSync(writer.keptPathOf(name))) : undefined;
    return copyBytes + Math.ceil(Math.max(0, record.size - (part?.size ?? 0)) / blockBytes) * blockBytes;
  }
}
