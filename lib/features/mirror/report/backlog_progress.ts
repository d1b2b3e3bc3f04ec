/** Shows a progress bar while many files wait, as at a first start. It replaces the line for each file. */
import { forEachInTurns } from "../../../runtime/turn.ts";
import type { Progress } from "../../../sync/report.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";

/** From this number of waiting files on, there is a bar. */
export const backlogFilesMin = 200;

/** A bar, the number of files that it still expects, and the work that it has counted. */
interface Shown {
  readonly bar: Progress;
  leftCount: number;
  counted: Bookkeeping["done"];
}

/** The progress of one mirror. */
export class BacklogProgress {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  #shown: Shown | undefined;

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
  }

  /** Counts the work since the last turn. Begins a new bar if far more files wait than the present one expects. */
  async noteWork(): Promise<void> {
    const { folder, ring } = this.#parts;
    const [shown, { files, bytes }] = [this.#shown, this.#books.done];
    if (shown !== undefined) {
      const count = Math.min(shown.leftCount, files - shown.counted.files);
      shown.bar.add(bytes - shown.counted.bytes, count);
      shown.leftCount -= count;
      shown.counted = { files, bytes };
    }
    const waitingCount = Math.max(folder.changed.size, ring.changed.size);
    if (waitingCount >= backlogFilesMin + 2 * (shown?.leftCount ?? 0)) await this.#begin();
  }

  /** Removes the bar: nothing waits that could go on. */
  end(): void {
    this.#shown?.bar.end();
    this.#shown = undefined;
  }

  async #begin(): Promise<void> {
    const { folder, ring, tree, report } = this.#parts;
    this.end();
    const totals = { totalFiles: 0, totalBytes: 0 };
    const add = (size: number) => {
      totals.totalFiles++;
      totals.totalBytes += size;
    };
    await forEachInTurns(ring.changed, ([name, { size }]) => folder.changed.has(name) || add(size));
    await forEachInTurns(folder.changed.keys(), (name) => {
      const { progress, hashed } = this.#books.of(name);
      add((progress.type === "unread" ? progress.facts : hashed?.facts ?? tree.findFacts(name))?.size ?? 0);
    });
    const bar = report.progress("mirror", totals);
    this.#shown = { bar, leftCount: totals.totalFiles, counted: { ...this.#books.done } };
  }
}
