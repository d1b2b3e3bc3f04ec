/**
 * Where the entries of the list are on the screen: one in each row of a table, or as tiles, several in a row. The
 * document has only the visible entries, so that 5,000 files scroll as fast as 50.
 */

/**
 * A list of up to `wholeMax` entries has all of them; a longer one has only the visible rows, and `spareRows` above and
 * below.
 */
const wholeMax = 100;
const spareRows = 24;

/** How many spare rows of tiles there are: they are higher. */
const spareTileRows = 4;

/** How many entries an empty list renders first. The others follow when these are on the screen. */
const firstEntries = 24;

/** `end` is the index after the last entry. */
type Range = { first: number; end: number };

/** The positions of the entries. */
export class ListLayout {
  #body;
  /** Whether the entries are tiles. */
  isTiled = false;
  /** The entries in the document. */
  range: Range = { first: 0, end: 0 };

  /** @param body the element that has the entries */
  constructor(body: HTMLElement) {
    this.#body = body;
  }

  /** How many entries are in a row. */
  get columns(): number {
    if (!this.isTiled) return 1;
    const gap = this.#pixels("--tile-gap");
    return Math.max(1, Math.floor((this.#width + gap) / (this.#pixels("--tile") + gap)));
  }

  /**
   * Chooses the entries for the document.
   *
   * @param length of the list
   * @param renderAgain called when the first entries are on the screen, if they were chosen
   */
  choose(length: number, renderAgain: () => void): Range {
    return this.range = this.#choose(length, renderAgain);
  }

  #choose(length: number, renderAgain: () => void): Range {
    if (this.isTiled) this.#body.style.setProperty("--columns", `${this.columns}`);
    if (this.#body.childElementCount === 0 && length > firstEntries) {
      requestAnimationFrame(() => setTimeout(renderAgain));
      return { first: 0, end: firstEntries };
    }
    if (length <= wholeMax) return { first: 0, end: length };
    const { columns } = this;
    const spare = columns * this.#spareRows;
    const seen = this.#seen();
    const first = Math.max(0, Math.min(seen.first - spare, length - spare));
    return { first: first - first % columns, end: Math.max(first, Math.min(seen.end + spare, length)) };
  }

  /**
   * Whether the user has scrolled so far that the document needs other entries.
   *
   * @param length of the list
   */
  needsOthers(length: number): boolean {
    if (length <= wholeMax) return false;
    const { first, end } = this.range;
    const seen = this.#seen();
    const near = this.columns * this.#spareRows / 3;
    return (first > 0 && seen.first < first + near) || (end < length && seen.end > end - near);
  }

  /** The height of this many entries, in pixels. */
  heightOf(entries: number): number {
    return Math.ceil(entries / this.columns) * this.#rowHeight;
  }

  /** How far an entry is from the top of the list, in pixels. */
  topOf(index: number): number {
    return Math.floor(index / this.columns) * this.#rowHeight;
  }

  /** How many entries an arrow key moves the focus. */
  stepOf(key: string): number {
    const { isTiled, columns } = this;
    const steps = { ArrowDown: columns, ArrowUp: -columns, ...(isTiled ? { ArrowRight: 1, ArrowLeft: -1 } : {}) };
    return (steps as Record<string, number>)[key] ?? 0;
  }

  get #spareRows(): 4 | 24 {
    return this.isTiled ? spareTileRows : spareRows;
  }

  /** The visible entries. */
  #seen(): { first: number; end: number } {
    const height = this.#rowHeight;
    const top = -this.#body.getBoundingClientRect().top;
    const { columns } = this;
    return { first: columns * Math.floor(top / height), end: columns * Math.ceil((top + innerHeight) / height) };
  }

  /** The height of a row, in pixels. The style sheet sets it for each kind of screen. Tiles are squares. */
  get #rowHeight(): number {
    if (!this.isTiled) return this.#pixels("--row");
    const gap = this.#pixels("--tile-gap");
    return (this.#width + gap) / this.columns;
  }

  get #width(): number {
    return this.#body.getBoundingClientRect().width;
  }

  /** @param name of a property in the style sheet */
  #pixels(name: string): number {
    return parseFloat(getComputedStyle(document.documentElement).getPropertyValue(name));
  }
}
