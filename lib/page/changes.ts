/**
 * Tells the parts of the page about changes at the server. The events go through `window`, as each script has a copy of
 * this module.
 */
import type { Topic } from "../protocol/page_topics.ts";

/** A topic of the server, or `file` for a file that was stored or deleted. */
export type Change = Topic | "file";

/** How long to collect the changes of one command, in milliseconds. */
const collectMs = 100;

/** The pause after a reading: at least `pauseMsMin`, in milliseconds, and `pauseFactor` times as long as it took. */
const pauseMsMin = 500;
const pauseFactor = 5;

/** The longest time for which the next reading waits for one that may hang, in milliseconds. */
const readMsMax = 5000;

export function reportChange(change: Change): void {
  dispatchEvent(new Event(`ring-${change}`));
}

/**
 * Calls `read` after these changes, once for all that arrive meanwhile.
 *
 * @param dialog ends the calls when it closes
 */
export function followChanges(changes: readonly Change[], read: () => unknown, dialog?: HTMLDialogElement): void {
  const end = new AbortController();
  let [isStale, isReading] = [false, false];
  dialog?.addEventListener("close", () => end.abort());
  async function handleChange(): Promise<void> {
    isStale = true;
    if (isReading) return;
    isReading = true;
    try {
      await wait(collectMs);
      while (isStale && !end.signal.aborted) {
        isStale = false;
        const startedAt = performance.now();
        await Promise.race([read(), wait(readMsMax)]);
        await wait(Math.max(pauseMsMin, pauseFactor * (performance.now() - startedAt)));
      }
    } finally {
      isReading = false;
    }
  }
  for (const change of changes) addEventListener(`ring-${change}`, handleChange, { signal: end.signal });
}

function wait(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}
