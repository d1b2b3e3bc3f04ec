/** The files that a link holds back, as `ring key` and the web UI report them. */
import type { HeldBackPage } from "../protocol/photo_replies.ts";
import { countText } from "../runtime/counts.ts";

/** The files that a link holds back, sorted by name. There may be more, unless all files were checked. */
export interface HeldBack {
  readonly names: readonly string[];
  readonly isComplete: boolean;
}

/**
 * Reads the pages of the files that a link holds back. Returns `undefined` if the first `readPage` does.
 *
 * @param options `goesOn` is called with the result so far, before each further page
 */
export async function collectHeldBack(
  readPage: (after: string) => Promise<HeldBackPage | undefined>,
  { goesOn }: { readonly goesOn: (found: HeldBack) => boolean },
): Promise<HeldBack | undefined> {
  let found: HeldBack | undefined;
  for (let after = "", unread = 0;;) {
    const page = await readPage(after);
    if (page === undefined) return found;
    unread += page.unread;
    const names = [...found?.names ?? [], ...page.names].sort();
    found = { names, isComplete: page.next === undefined && unread === 0 };
    if (page.next === undefined || !goesOn(found)) return found;
    after = page.next;
  }
}

/** The sentence for the owner and the guests, without its full stop. */
export function describeHeldBack({ names: { length }, isComplete }: HeldBack): string {
  return `This link holds back ${isComplete ? "" : "at least "}${countText(length, "file")}, ` +
    `as it cannot remove GPS locations from ${length === 1 ? "it" : "them"}`;
}
