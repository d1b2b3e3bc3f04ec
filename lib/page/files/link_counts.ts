/** How many links open each folder and file. Only the owner may ask. */
import type { Share } from "../../protocol/http_replies.ts";
import { type Name, toName } from "../../protocol/records/name.ts";
import { countText } from "../../runtime/counts.ts";
import { readJson } from "../read_json.ts";

/** The shortest and the longest time until the links are read again, in milliseconds. */
const askMs = { min: 5000, max: 60 * 60_000 };

/** The folder or the file of a link. */
export function placeOf({ read, write, add = [], files = [] }: Share): string {
  return [...read, ...write, ...add, ...files][0] ?? "";
}

export class LinkCounts {
  /** The links that work. */
  #links: Share[] = [];
  /** Counts the requests: the answer to an earlier one may arrive later. */
  #requests = 0;
  #expiry: ReturnType<typeof setTimeout> | undefined;
  #onChange;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  async load(): Promise<void> {
    const request = ++this.#requests;
    const { shares } = await readJson("shares.json") ?? {};
    const links = shares?.filter(({ isLink }) => isLink);
    if (links === undefined || request < this.#requests) return;
    // No event reports that a link has expired.
    const leftMs = links.reduce((min, { until = Infinity }) => Math.min(min, until - Date.now()), askMs.max);
    clearTimeout(this.#expiry);
    this.#expiry = setTimeout(() => this.load(), Math.max(askMs.min, leftMs));
    if (JSON.stringify(links) === JSON.stringify(this.#links)) return;
    this.#links = links;
    this.#onChange();
  }

  /** For example `3 links`; empty if there is none. With `isOpenFolder`, those of the folders around it count, too. */
  describe(path: string, { isOpenFolder = false } = {}): string {
    const name = toName(path);
    const { length } = this.#links.filter((link) => isOpenFolder ? opens(link, name) : placeOf(link) === name);
    return length === 0 ? "" : countText(length, "link");
  }
}

/** Whether a link is for this file or folder, or for a folder around it. */
function opens(link: Share, name: Name): boolean {
  const place = placeOf(link);
  return place === name || (/(^|\/)$/.test(place) && name.startsWith(place));
}
