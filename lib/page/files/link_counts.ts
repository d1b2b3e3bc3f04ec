/** How many links open each folder and file. Only the owner may ask. */
import { formatCount } from "../../status/units.ts";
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
  /** One for each link that works. */
  #places: string[] = [];
  #onChange;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  async load(): Promise<void> {
    const { shares }: { shares?: Share[] } = await readJson("shares.json") ?? {};
    const places = shares?.filter(({ isLink }) => isLink).map(placeOf);
    if (places === undefined || `${places.length}${places}` === `${this.#places.length}${this.#places}`) return;
    this.#places = places;
    this.#onChange();
  }

  /** For example `3 links`; empty if there is none. With `isOpenFolder`, those of the folders around it count, too. */
  describe(name: string, { isOpenFolder = false } = {}): string {
    const own = name.normalize();
    const { length } = this.#places.filter((place) =>
      place === own || (isOpenFolder && /(^|\/)$/.test(place) && own.startsWith(place))
    );
    return length === 0 ? "" : formatCount(length, "link");
  }
}
