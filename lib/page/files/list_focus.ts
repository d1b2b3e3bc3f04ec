/** The focus in the list of files. It stays in the list while rows are replaced, deleted or scrolled away. */
import { find } from "../shared/element.ts";
import type { ListRows } from "./list_rows.ts";

export class ListFocus {
  readonly #rows: ListRows;
  /** The index of the row that had the focus before the rows were replaced; absent after the focus was restored. */
  #lostFocus: number | undefined;
  /** The folder that the user has left for its parent folder. Its row gets the focus there. */
  left = "";

  constructor(rows: ListRows) {
    this.#rows = rows;
  }

  /** Keeps the focus while `replace` changes the rows. */
  keep(replace: () => void): void {
    const focused = this.#focusedRow();
    replace();
    if (focused === undefined) this.#regainFocus();
    else this.#restoreFocus(focused);
  }

  /** Focuses a row that may not be visible. If the table does not have this row yet, scrolls to it first. */
  moveFar(index: number): void {
    const { first, end } = this.#rows.layout.range;
    if (index < first || index >= end) {
      const top = this.#rows.body.getBoundingClientRect().top + this.#rows.layout.topOf(index);
      scrollBy({ top: top - innerHeight / 2, behavior: "instant" });
      this.#rows.render();
    }
    this.move(index);
  }

  move(index: number): void {
    const link = () => {
      const found = this.#rows.body.querySelector(`tr[data-index="${index}"] a`);
      return found instanceof HTMLElement ? found : undefined;
    };
    link()?.focus({ preventScroll: true });
    link()?.scrollIntoView({ block: "nearest" });
  }

  /** Focuses the row at the former index of the focused one, as soon as the folder is loaded. */
  #regainFocus(): void {
    if (this.#lostFocus === undefined || !this.#rows.isComplete) return;
    const index = Math.min(this.#lostFocus, this.#rows.view.tiles.length - 1);
    const left = this.#rows.view.tiles.findIndex(({ name }) => name === this.left);
    this.#lostFocus = undefined;
    if (document.activeElement !== document.body) return;
    if (left >= 0) this.moveFar(left);
    else if (index < 0) find("files-search", HTMLElement).focus({ preventScroll: true });
    else this.move(index);
  }

  /** Finds the row and the control that have the focus, to restore the focus after rendering. */
  #focusedRow() {
    const { activeElement } = document;
    const row = activeElement?.closest("tr");
    if (!row || !activeElement || !this.#rows.body.contains(row)) return undefined;
    const all = [...row.querySelectorAll("a, button, input")];
    const { name, index } = row.dataset;
    return { name, index: Number(index), place: all.indexOf(activeElement) };
  }

  #restoreFocus(focused: { name: string | undefined; index: number; place: number }): void {
    const row = [...this.#rows.body.rows].find(({ dataset }) => dataset.name === focused.name);
    const target = row?.querySelectorAll("a, button, input")[focused.place];
    if (target instanceof HTMLElement) return target.focus({ preventScroll: true });
    // The row does not exist any more. Focuses the next row. In a folder that was just opened, focuses the first row,
    // or the subfolder that the user came from.
    const isLoaded = this.#rows.isComplete;
    if (isLoaded) this.left = "";
    this.#lostFocus = isLoaded ? focused.index : 0;
    this.#regainFocus();
  }
}
