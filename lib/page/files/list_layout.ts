/**
 * Where the entries of the list are on the screen: one in each line of a table, or as tiles, several in a line. The
 * document has only the visible entries, so that 5,000 files scroll as fast as 50.
 */

/**
 * A list of up to `wholeMax` entries has all of them; a longer one has only the visible lines, and `spareLines` above
 * and below.
 */
const wholeMax = 100;
const spareLines = 24;

/** How many spare lines of tiles there are: they are higher. */
const spareTileLines = 4;

/** How many entries an empty list renders first. The others follow when these are on the screen. */
const firstEntries = 24;

/** `end` is the index after the last entry. */
type Range = { first: number; end: number };

/** A line of entries. `headed` counts the lines above it that have headings. */
type Line = Range & { hasHeading: boolean; headed: number };

/**
 * Breaks a list into lines. Each heading begins a line, unless all its entries fit beside those of the last heading: so
 * an album with one photo a day fills the screen, too. The styles of `#opening` in `photos.css` break the lines in the
 * same way.
 *
 * @param starts the indexes of the entries that have headings, in ascending order
 */
export function linesOf(length: number, { columns, starts }: { columns: number; starts: readonly number[] }): Line[] {
  const lines: Line[] = [];
  let headed = 0;
  for (const [index, start] of [0, ...starts].entries()) {
    const end = starts[index] ?? length;
    const last = lines.at(-1);
    if (last?.hasHeading && end - last.first <= columns) last.end = end;
    else {
      for (let first = start; first < end; first += columns) {
        const hasHeading = index > 0 && first === start;
        lines.push({ first, end: Math.min(end, first + columns), hasHeading, headed });
        if (hasHeading) headed++;
      }
    }
  }
  return lines;
}

/** The positions of the entries. */
export class ListLayout {
  #body;
  /** Whether the entries are tiles. */
  isTiled = false;
  /** The entries in the document. */
  range: Range = { first: 0, end: 0 };
  #lines: readonly Line[] = [];
  #length = 0;
  /** Of a line, and of the headings above it, in pixels. The style sheet sets them for each kind of screen. */
  #heights = { line: 0, heading: 0 };

  /** @param body the element that has the entries */
  constructor(body: HTMLElement) {
    this.#body = body;
  }

  /**
   * Chooses the entries for the document.
   *
   * @param list `starts` are the entries with headings
   * @param renderAgain called when the first entries are on the screen, if they were chosen
   */
  choose({ length, starts }: { length: number; starts: readonly number[] }, renderAgain: () => void): Range {
    const { isTiled } = this;
    const style = getComputedStyle(this.#body);
    const numberOf = (property: string) => parseFloat(style.getPropertyValue(property));
    const width = isTiled ? this.#body.getBoundingClientRect().width + numberOf("--tile-gap") : 0;
    const columns = isTiled ? numberOf("--columns") : 1;
    // Tiles are squares.
    this.#heights = { line: isTiled ? width / columns : numberOf("--row"), heading: numberOf("--heading") };
    this.#lines = linesOf(this.#length = length, { columns, starts });
    // For its container queries, WebKit lays the tiles out once without the new ones, and scrolls up if that is shorter.
    this.#body.parentElement?.style.setProperty("min-height", isTiled ? `${this.topOf(length)}px` : "");
    if (this.#body.childElementCount === 0 && length > firstEntries) {
      requestAnimationFrame(() => setTimeout(renderAgain));
      return this.range = { first: 0, end: firstEntries };
    }
    return this.range = length <= wholeMax ? { first: 0, end: length } : this.#seen(1);
  }

  /** Whether the user has scrolled so far that the document needs other entries. */
  needsOthers(): boolean {
    if (this.#length <= wholeMax) return false;
    const { first, end } = this.#seen(1 / 3);
    return first < this.range.first || end > this.range.end;
  }

  /** How far an entry is from the top of the list, in pixels. After the last one, that is the height of the list. */
  topOf(index: number): number {
    const last = this.#lines.length - 1;
    if (index < this.#length) return this.#topOfLine(this.#lineOf(index));
    return this.#topOfLine(last) + this.#heights.line + (this.#lines[last]?.hasHeading ? this.#heights.heading : 0);
  }

  /** The classes that put a tile into its line. */
  classesOf(index: number): (string | false)[] {
    const { first, hasHeading = false } = this.#lines[this.#lineOf(index)] ?? {};
    return [hasHeading && "headed", hasHeading && first === index && "first"];
  }

  /** The entry to which an arrow key moves the focus; `undefined` if there is none. */
  neighbourOf(index: number, key: string): number | undefined {
    if (this.isTiled && (key === "ArrowLeft" || key === "ArrowRight")) return index + (key === "ArrowLeft" ? -1 : 1);
    const number = this.#lineOf(index);
    const next = this.#lines[key === "ArrowUp" ? number - 1 : key === "ArrowDown" ? number + 1 : -1];
    return next && Math.min(next.end - 1, next.first + index - (this.#lines[number]?.first ?? 0));
  }

  /** The visible entries, with a share of the spare lines. */
  #seen(share: number): Range {
    const spare = Math.ceil(share * (this.isTiled ? spareTileLines : spareLines));
    const top = -this.#body.getBoundingClientRect().top;
    const lineAt = (y: number) => this.#findLast((number) => this.#topOfLine(number) <= y);
    return {
      first: this.#lines[lineAt(top) - spare]?.first ?? 0,
      end: this.#lines[lineAt(top + innerHeight) + spare]?.end ?? this.#length,
    };
  }

  #topOfLine(number: number): number {
    return number * this.#heights.line + (this.#lines[number]?.headed ?? 0) * this.#heights.heading;
  }

  #lineOf(index: number): number {
    return this.#findLast((number) => (this.#lines[number]?.first ?? 0) <= index);
  }

  /** The number of the last line that passes a test, by binary search; 0 if none does. */
  #findLast(test: (number: number) => boolean): number {
    let [low, high] = [0, this.#lines.length - 1];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (test(middle)) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
