/** How many links open each folder and file. Only the owner may ask. */
import { countText } from "../../runtime/counts.ts";
import { readJson } from "../read_json.ts";

/** A link or another key, as `shares.json` has it. */
export interface Share {
  name: string;
  /** The name as it was typed. */
  label?: string;
  isLink?: boolean;
  read: readonly string[];
  write: readonly string[];
  add?: readonly string[];
  files?: readonly string[];
  bytes?: number;
  /** In milliseconds since 1970. */
  made?: number;
  until?: number;
  /** When it has lost its place, and when the owner has given it that place. */
  lost?: number;
  given?: number;
  hidesPlaces?: boolean;
}

/** The folder or the file of a link. */
export function placeOf({ read, write, add = [], files = [] }: Share): string {
  return [...read, ...write, ...add, ...files][0]?.normalize() ?? "";
}

export class LinkCounts {
  /** The links that work. */
  #links: Share[] = [];
  /** Counts the requests: the answer to an earlier one may arrive later. */
  #requests = 0;
  #onChange;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  async load(): Promise<void> {
    const request = ++this.#requests;
    const { shares }: { shares?: Share[] } = await readJson("shares.json") ?? {};
    const links = shares?.filter(({ isLink }) => isLink);
    if (links === undefined || request < this.#requests || JSON.stringify(links) === JSON.stringify(this.#links)) {
      return;
    }
    this.#links = links;
    this.#onChange();
  }

  /** For example `3 links`; empty if there is none. With `isOpenFolder`, those of the folders around it count, too. */
  describe(name: string, { isOpenFolder = false } = {}): string {
    const { length } = this.#links.filter((link) =>
      isOpenFolder ? opens(link, name) : placeOf(link) === name.normalize()
    );
    return length === 0 ? "" : countText(length, "link");
  }

  /** The names of the links that show a file or a folder. */
  readersOf(name: string): string[] {
    return this.#links.filter((link) => link.read.length + link.write.length > 0 && opens(link, name))
      .map(({ name, label = name }) => label);
  }
}

/** Whether a link is for this file or folder, or for a folder around it. */
function opens(link: Share, name: string): boolean {
  const [place, own] = [placeOf(link), name.normalize()];
  return place === own || (/(^|\/)$/.test(place) && own.startsWith(place));
}
