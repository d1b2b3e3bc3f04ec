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

/** @typedef {{ first: number, end: number }} Range `end` is the index after the last entry */

/** The positions of the entries. */
export class ListLayout {
  #body;
  /** Whether the entries are tiles. */
  isTiled = false;
  /** @type {Range} the entries in the document */
  range = { first: 0, end: 0 };

  /** @param {HTMLElement} body the element that has the entries */
  constructor(body) {
    this.#body = body;
  }

  /** How many entries are in a row. */
  get columns() {
    if (!this.isTiled) return 1;
    const gap = this.#pixels("--tile-gap");
    return Math.max(1, Math.floor((this.#width + gap) / (this.#pixels("--tile") + gap)));
  }

  /**
   * Chooses the entries for the document.
   *
   * @param {number} length of the list
   * @param {() => void} renderAgain called when the first entries are on the screen, if they were chosen
   * @returns {Range}
   */
  choose(length, renderAgain) {
    return this.range = this.#choose(length, renderAgain);
  }

  /**
   * @param {number} length
   * @param {() => void} renderAgain
   * @returns {Range}
   */
  #choose(length, renderAgain) {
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
   * @param {number} length of the list
   */
  needsOthers(length) {
    if (length <= wholeMax) return false;
    const { first, end } = this.range;
    const seen = this.#seen();
    const near = this.columns * this.#spareRows / 3;
    return (first > 0 && seen.first < first + near) || (end < length && seen.end > end - near);
  }

  /**
   * The height of this many entries, in pixels.
   *
   * @param {number} entries
   */
  heightOf(entries) {
    return Math.ceil(entries / this.columns) * this.#rowHeight;
  }

  /**
   * How far an entry is from the top of the list, in pixels.
   *
   * @param {number} index
   */
  topOf(index) {
    return Math.floor(index / this.columns) * this.#rowHeight;
  }

  /**
   * How many entries an arrow key moves the focus.
   *
   * @param {string} key
   */
  stepOf(key) {
    const { isTiled, columns } = this;
    const steps = { ArrowDown: columns, ArrowUp: -columns, ...(isTiled ? { ArrowRight: 1, ArrowLeft: -1 } : {}) };
    return /** @type {Record<string, number>} */ (steps)[key] ?? 0;
  }

  get #spareRows() {
    return this.isTiled ? spareTileRows : spareRows;
  }

  /** The visible entries. */
  #seen() {
    const height = this.#rowHeight;
    const top = -this.#body.getBoundingClientRect().top;
    const { columns } = this;
    return { first: columns * Math.floor(top / height), end: columns * Math.ceil((top + innerHeight) / height) };
  }

  /** The height of a row, in pixels. The style sheet sets it for each kind of screen. Tiles are squares. */
  get #rowHeight() {
    if (!this.isTiled) return this.#pixels("--row");
    const gap = this.#pixels("--tile-gap");
    return (this.#width + gap) / this.columns;
  }

  get #width() {
    return this.#body.getBoundingClientRect().width;
  }

  /** @param {string} name of a property in the style sheet */
  #pixels(name) {
    return parseFloat(getComputedStyle(document.documentElement).getPropertyValue(name));
  }
}
